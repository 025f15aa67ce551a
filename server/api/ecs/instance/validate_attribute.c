#include <string.h>

#include "proto/limits/ecs.h"
#include "proto/task/attributes.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/checks.h"

/* Check a target. Its type may be omitted if it is an ARN, which implies the type. */
static void check_target(struct check *check, const Ecs__Attribute *attribute)
{
    if (!attribute->target_id || !*attribute->target_id)
        check_parameter(check, "targetId can not be blank.");
    else if (!attribute->has_target_type && strncmp(attribute->target_id, "arn:", 4) != 0)
        check_parameter(check, "targetType can not be blank when targetId is not an ARN.");
    else
        check_container_instance(check, attribute->target_id);
}

static void check_attribute_name(struct check *check, const char *name)
{
    if (!name || !attribute_name_is_valid(name))
        check_parameter(check,
                        "Invalid attribute name: '" QUOTED "'. It should have 1 to %u letters, "
                        "numbers and - _ . / \\",
                        name ? name : "", LIMIT_ATTRIBUTE_CHARS);
}

static void check_attribute_value(struct check *check, const char *value)
{
    if (value && !attribute_value_is_valid(value))
        check_parameter(check,
                        "Invalid attribute value: '" QUOTED
                        "'. It should have 1 to %u letters, numbers, - _ . @ / \\ : and spaces, "
                        "with no leading or trailing space.",
                        value, LIMIT_ATTRIBUTE_CHARS);
}

static void check_attributes(struct check *check, size_t count, Ecs__Attribute *const *attributes)
{
    if (count == 0)
        check_parameter(check, "attributes cannot be empty.");
    check_count(check, "attributes", count, LIMIT_PUT_ATTRIBUTES);
    for (size_t i = 0; i < count && !check->problem; i++) {
        check_attribute_name(check, attributes[i]->name);
        check_target(check, attributes[i]);
    }
}

void validate_put_attributes(struct check *check, const void *message)
{
    const Ecs__PutAttributesRequest *request = message;

    check_cluster(check, request->cluster);
    check_attributes(check, request->n_attributes, request->attributes);
    for (size_t i = 0; i < request->n_attributes && !check->problem; i++) {
        check_attribute_value(check, request->attributes[i]->value);
        if (attribute_is_built_in(request->attributes[i]->name))
            check_parameter(check,
                            "Invalid attribute name: '" QUOTED "'. Names that begin with ecs. are "
                            "reserved.",
                            request->attributes[i]->name);
    }
}

void validate_delete_attributes(struct check *check, const void *message)
{
    const Ecs__DeleteAttributesRequest *request = message;

    check_cluster(check, request->cluster);
    check_attributes(check, request->n_attributes, request->attributes);
}

void validate_list_attributes(struct check *check, const void *message)
{
    const Ecs__ListAttributesRequest *request = message;

    check_cluster(check, request->cluster);
    if (!request->has_target_type)
        check_parameter(check, "targetType can not be blank.");
    if (request->attribute_name)
        check_attribute_name(check, request->attribute_name);
    if (request->attribute_value && !request->attribute_name)
        check_parameter(check, "attributeName can not be blank when attributeValue is given.");
    check_page(check, request->has_max_results, request->max_results);
}
