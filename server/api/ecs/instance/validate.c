/* Validates requests for container instances and their attributes. */
#include "proto/limits/api.h"
#include "proto/limits/ecs.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/checks.h"
#include "server/base/text.h"
#include "server/model/task/attributes.h"

static void check_filter(struct check *check, const char *filter)
{
    if (filter && *filter)
        check_expression(check, "filter", filter);
}

const struct field_rule ecs_instance_rules[] = {
    {"cluster", .text = check_cluster},
    {"max_results", .min = 1, .max = LIMIT_PAGE},
    {"filter", .text = check_filter},
    {"container_instance", .present = true, .error = "Container instance cannot be empty.",
     .text = check_container_instance},
    {"container_instances", .only = "UpdateContainerInstancesState",
     .max = LIMIT_UPDATE_CONTAINER_INSTANCES},
    {"container_instances", .missing = "Container instance cannot be empty.",
     .max = LIMIT_DESCRIBE_CONTAINER_INSTANCES, .text = check_container_instance},
    {"status", .only = "UpdateContainerInstancesState", .required = true,
     .choices = CHOICES("ACTIVE", "DRAINING"),
     .error = "Container instances status should be one of [ACTIVE, DRAINING]"},
    {0},
};

/* ---- attributes */

#define ATTRIBUTE_NAME                                                                             \
    .max = LIMIT_ATTRIBUTE_CHARS, .valid = attribute_name_is_valid,                                \
    .error = "Invalid attribute name: '{value}'. It should have 1 to {max} letters, numbers and "  \
             "- _ . / \\"

static bool has_short_target(const void *message)
{
    const Ecs__Attribute *attribute = message;

    return !text_starts_with(attribute->target_id, "arn:");
}

static const struct field_rule attribute_rules[] = {
    {"name", .required = true, ATTRIBUTE_NAME},
    {"target_id", .required = true},
    {"target_type", .when = has_short_target,
     .missing = "targetType can not be blank when targetId is not an ARN."},
    {"target_id", .text = check_container_instance},
    {0},
};

static bool is_custom_attribute(const char *name)
{
    return !attribute_is_built_in(name);
}

static const struct field_rule new_attribute_rules[] = {
    {"value", .max = LIMIT_ATTRIBUTE_CHARS, .valid = attribute_value_is_valid,
     .error = "Invalid attribute value: '{value}'. It should have 1 to {max} letters, numbers, - _ "
              ". @ / \\ : and spaces, with no leading or trailing space."},
    {"name", .valid = is_custom_attribute,
     .error = "Invalid attribute name: '{value}'. Names that begin with ecs. are reserved."},
    {0},
};

static void check_value_has_name(struct check *check, const void *message)
{
    const Ecs__ListAttributesRequest *request = message;

    if (request->attribute_value && !request->attribute_name)
        check_parameter(check, "attributeName can not be blank when attributeValue is given.");
}

const struct field_rule ecs_attribute_rules[] = {
    {"cluster", .text = check_cluster},
    {"attributes", .missing = "attributes cannot be empty.", .max = LIMIT_PUT_ATTRIBUTES,
     .rules = attribute_rules},
    {"attributes", .only = "PutAttributes", .rules = new_attribute_rules},
    {"target_type", .required = true},
    {"attribute_name", ATTRIBUTE_NAME},
    {.only = "ListAttributes", .check = check_value_has_name},
    {"max_results", .min = 1, .max = LIMIT_PAGE},
    {0},
};
