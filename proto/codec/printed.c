#include "proto/codec/printed.h"

#include <string.h>

#include "proto/acm.pb-c.h"
#include "proto/application_autoscaling.pb-c.h"
#include "proto/cloudwatch.pb-c.h"
#include "proto/codec/type_cache.h"
#include "proto/ecs.pb-c.h"
#include "proto/fis.pb-c.h"
#include "proto/logs.pb-c.h"
#include "proto/scheduler.pb-c.h"
#include "proto/secrets.pb-c.h"
#include "proto/sqs.pb-c.h"
#include "server/base/mem.h"

enum { KEPT_MAX = 5 };

/* A type whose empty lists and maps are omitted, with exceptions. */
struct terse_type {
    const ProtobufCMessageDescriptor *type;
    const char *kept[KEPT_MAX]; /* Fields that are still printed as [] or {}. */
};

/* The parts of a task definition, which is returned as it was registered. */
static const struct terse_type as_given[] = {
    {&ecs__container_definition__descriptor,
     {"port_mappings", "environment", "mount_points", "volumes_from"}},
    {&ecs__express_gateway_container__descriptor, {"environment", "secrets"}},
    {&ecs__linux_parameters__descriptor, {NULL}},
    {&ecs__kernel_capabilities__descriptor, {NULL}},
    {&ecs__device__descriptor, {NULL}},
    {&ecs__tmpfs__descriptor, {NULL}},
    {&ecs__health_check__descriptor, {NULL}},
    {&ecs__container_restart_policy__descriptor, {NULL}},
    {&ecs__log_configuration__descriptor, {NULL}},
    {&ecs__firelens_configuration__descriptor, {NULL}},
    {&ecs__docker_volume_configuration__descriptor, {NULL}},
    {&ecs__proxy_configuration__descriptor, {NULL}},
};

/* Messages whose lists and maps appear only if they have elements. All other messages print every
 * empty list, and no empty map. */
static const struct terse_type terse[] = {
    {&ecs__task_definition__descriptor, {"volumes", "placement_constraints", "compatibilities"}},
    {&ecs__container_override__descriptor, {NULL}},
    {&ecs__container__descriptor, {"network_bindings", "network_interfaces"}},
    {&ecs__deployment__descriptor, {NULL}},
    {&ecs__service_managed_ebs_volume__descriptor, {NULL}},
    {&acm__certificate_detail__descriptor,
     {"subject_alternative_names", "in_use_by", "key_usages", "extended_key_usages"}},
    {&events__ecs_parameters__descriptor, {NULL}},
    {&events__aws_vpc_configuration__descriptor, {NULL}},
    {&events__connection_http_parameters__descriptor, {NULL}},
    {&fis__target__descriptor, {NULL}},
    {&fis__template_action__descriptor, {NULL}},
    {&fis__experiment_action__descriptor, {NULL}},
    {&fis__experiment_template__descriptor, {NULL}},
    {&fis__experiment__descriptor, {NULL}},
    {&logs__list_tags_log_group_response__descriptor, {"tags"}},
    {&logs__list_tags_for_resource_response__descriptor, {"tags"}},
    {&scheduler__ecs_parameters__descriptor, {NULL}},
    {&scaling__customized_metric_specification__descriptor, {NULL}},
    {&sqs__list_queues_response__descriptor, {NULL}},
    {&sqs__receive_message_response__descriptor, {NULL}},
    {&cloudwatch__metric_alarm__descriptor,
     {"ok_actions", "alarm_actions", "insufficient_data_actions", "dimensions"}},
};

bool field_is_keyed(const ProtobufCFieldDescriptor *field)
{
    const void *type = field->descriptor;

    return field->label == PROTOBUF_C_LABEL_REPEATED &&
           (type == &sqs__message_attribute__descriptor || type == &fis__named_target__descriptor ||
            type == &fis__named_template_action__descriptor ||
            type == &fis__named_experiment_action__descriptor ||
            type == &fis__named_parameter__descriptor ||
            type == &fis__named_action_target__descriptor);
}

static const struct terse_type *find(const struct terse_type *rows, size_t count,
                                     const ProtobufCMessageDescriptor *type)
{
    for (size_t i = 0; i < count; i++)
        if (rows[i].type == type)
            return &rows[i];
    return NULL;
}

static bool is_kept(const struct terse_type *row, const ProtobufCFieldDescriptor *field)
{
    for (size_t i = 0; i < KEPT_MAX && row->kept[i]; i++)
        if (strcmp(row->kept[i], field->name) == 0)
            return true;
    return false;
}

static bool is_object(const ProtobufCFieldDescriptor *field)
{
    return field->descriptor == &ecs__map_entry__descriptor ||
           field->descriptor == &cloudwatch__number__descriptor || field_is_keyed(field) ||
           field->descriptor == &secrets__stages__descriptor;
}

static enum printed_list list_rule(const ProtobufCMessageDescriptor *type,
                                   const ProtobufCFieldDescriptor *field)
{
    const struct terse_type *row = find(as_given, sizeof as_given / sizeof *as_given, type);

    if (type == &ecs__register_task_definition_request__descriptor &&
        strcmp(field->name, "empty_lists") == 0)
        return PRINTED_NEVER;
    if (row)
        return is_kept(row, field) ? PRINTED_ALWAYS : PRINTED_IF_GIVEN;
    row = find(terse, sizeof terse / sizeof *terse, type);
    return (row ? is_kept(row, field) : !is_object(field)) ? PRINTED_ALWAYS : PRINTED_IF_FILLED;
}

static void *list_rules_new(const ProtobufCMessageDescriptor *type)
{
    enum printed_list *lists = mem_new_array(enum printed_list, type->n_fields);

    for (unsigned i = 0; i < type->n_fields; i++)
        lists[i] = list_rule(type, &type->fields[i]);
    return lists;
}

static struct type_cache list_rules_cache;

const enum printed_list *printed_lists(const ProtobufCMessageDescriptor *type)
{
    return type_cache_get(&list_rules_cache, type, list_rules_new);
}
