#include "server/api/redact.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/codec/type_cache.h"
#include "server/api/access.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/arn/arn.h"

/* Fields that hold names, kinds and the like, in any message. Must be sorted. */
static const char *const shown[] = {
    "action",
    "actions",
    "alarm_actions",
    "alarm_rule",
    "arn",
    "assume_role_policy_document",
    "availability_zone",
    "capacity_provider",
    "capacity_providers",
    "cidr_block",
    "cidr_ip",
    "cidr_ipv4",
    "cidr_ipv6",
    "cluster",
    "comparison_operator",
    "compute_platform",
    "container",
    "container_instance",
    "container_instances",
    "cpu",
    "created_by",
    "currency",
    "db_instance_class",
    "db_instance_identifier",
    "db_snapshot_identifier",
    "deleted_parameters",
    "deployment_option",
    "description",
    "desired_status",
    "destination_cidr_block",
    "destination_ipv6_cidr_block",
    "engine",
    "engine_version",
    "expression",
    "family",
    "field",
    "final_db_snapshot_identifier",
    "group",
    "group_description",
    "id",
    "image",
    "image_tag",
    "image_tag_mutability",
    "insufficient_data_actions",
    "invalid_parameters",
    "ip_protocol",
    "ipv6_cidr_block",
    "key",
    "label",
    "last_status",
    "leader",
    "links",
    "memory",
    "name",
    "names",
    "namespace",
    "ok_actions",
    "path",
    "platform_version",
    "policy",
    "policy_document",
    "primary_task_set",
    "protocol",
    "public_ip",
    "queue_url",
    "reason",
    "region",
    "repository_uri",
    "role",
    "rule_action",
    "scalable_dimension",
    "scheme",
    "security_groups",
    "service",
    "service_namespace",
    "source_db_instance_identifier",
    "source_dbi_resource_id",
    "started_by",
    "statistic",
    "status",
    "subnets",
    "tag_keys",
    "target_db_instance_identifier",
    "task",
    "task_definition",
    "task_definitions",
    "task_set",
    "tasks",
    "tier",
    "type",
    "unit",
    "user",
    "value_from",
    "version_stage",
    "version_stages",
    "zone",
};

/* Fields with generic names, which are shown only in these messages. */
static const struct {
    const char *message, *field;
} shown_here[] = {
    {"acm.RequestCertificateRequest", "key_algorithm"},
    {"acm.RequestCertificateRequest", "validation_method"},
    {"asg.CreateAutoScalingGroupRequest", "availability_zones"},
    {"asg.CreateAutoScalingGroupRequest", "vpc_zone_identifier"},
    {"asg.LaunchTemplateSpecification", "version"},
    {"asg.ResumeProcessesRequest", "scaling_processes"},
    {"asg.SuspendProcessesRequest", "scaling_processes"},
    {"asg.Tag", "value"},
    {"ec2.Tag", "value"},
    {"ecs.Attribute", "value"},
    {"ecs.ClusterSetting", "value"},
    {"ecs.PutAccountSettingDefaultRequest", "value"},
    {"ecs.PutAccountSettingRequest", "value"},
    {"ecs.Setting", "value"},
    {"ecs.Tag", "value"},
    {"events.PutRuleRequest", "event_pattern"},
    {"events.PutRuleRequest", "schedule_expression"},
    {"events.PutRuleRequest", "state"},
    {"events.PutTargetsRequest", "rule"},
    {"events.RemoveTargetsRequest", "ids"},
    {"events.RemoveTargetsRequest", "rule"},
    {"fis.ExperimentAction", "start_after"},
    {"fis.ExperimentOptions", "actions_mode"},
    {"fis.StartOptions", "actions_mode"},
    {"fis.StopCondition", "source"},
    {"fis.Target", "selection_mode"},
    {"fis.TemplateAction", "start_after"},
    {"ecr.PutLifecyclePolicyRequest", "lifecycle_policy_text"},
    {"ecr.SetRepositoryPolicyRequest", "policy_text"},
    {"iam.CreateOpenIdConnectProviderRequest", "client_id_list"},
    {"iam.CreateOpenIdConnectProviderRequest", "url"},
    {"operator.AddAddressRequest", "address"},
    {"operator.FloatingAddress", "address"},
    {"operator.MoveVolumeRequest", "worker"},
    {"operator.RemoveAddressRequest", "address"},
    {"operator.RestoreVolumeRequest", "snapshot"},
    {"operator.RestoreVolumeRequest", "worker"},
    {"operator.UpdateSettingsRequest", "unset"},
    {"operator.VolumeJob", "kind"},
    {"operator.VolumeJob", "source"},
    {"operator.VolumeJob", "target"},
    {"scheduler.CreateScheduleRequest", "schedule_expression"},
    {"scheduler.CreateScheduleRequest", "state"},
    {"scheduler.UpdateScheduleRequest", "schedule_expression"},
    {"scheduler.UpdateScheduleRequest", "state"},
    {"secrets.Tag", "value"},
    {"secrets.PutResourcePolicyRequest", "resource_policy"},
    {"sts.AssumeRoleWithWebIdentityResponse", "audience"},
    {"sts.AssumeRoleWithWebIdentityResponse", "provider"},
    {"sts.AssumeRoleWithWebIdentityResponse", "subject_from_web_identity_token"},
};

static int compare(const void *name, const void *row)
{
    return strcmp(name, *(const char *const *)row);
}

/* Return whether the field's suffix marks it as an identifier or a list of them. */
static bool has_identifier_suffix(const char *field)
{
    static const char *const ends[] = {"_arn",  "_arns",  "_id",   "_ids",
                                       "_name", "_names", "_type", "_status"};
    size_t len = strlen(field);

    for (size_t i = 0; i < sizeof ends / sizeof *ends; i++)
        if (len > strlen(ends[i]) && strcmp(field + len - strlen(ends[i]), ends[i]) == 0)
            return true;
    return false;
}

bool is_shown(const ProtobufCMessageDescriptor *type, const ProtobufCFieldDescriptor *field)
{
    if (field->type != PROTOBUF_C_TYPE_STRING && field->type != PROTOBUF_C_TYPE_BYTES)
        return true;
    for (size_t i = 0; i < sizeof shown_here / sizeof *shown_here; i++)
        if (strcmp(shown_here[i].field, field->name) == 0 &&
            strcmp(shown_here[i].message, type->name) == 0)
            return true;
    return field->type == PROTOBUF_C_TYPE_STRING &&
           (has_identifier_suffix(field->name) ||
            bsearch(field->name, shown, sizeof shown / sizeof *shown, sizeof *shown, compare));
}

/* Compute which fields of a type are redacted. */
static void *redacted_fields_new(const ProtobufCMessageDescriptor *type)
{
    bool *redacted = mem_new_array(bool, type->n_fields + 1);

    for (unsigned i = 0; i < type->n_fields; i++)
        redacted[i] = !is_shown(type, &type->fields[i]);
    return redacted;
}

static struct type_cache redacted_fields_cache;

/* ---- a message's values */

static bool may_hold_text(const ProtobufCFieldDescriptor *field)
{
    return field->type == PROTOBUF_C_TYPE_STRING || field->type == PROTOBUF_C_TYPE_BYTES ||
           field->type == PROTOBUF_C_TYPE_MESSAGE;
}

/* Call each() for every string, bytes and message value in a message, including list elements. */
static bool walk(ProtobufCMessage *message, void *context,
                 bool (*each)(void *context, void *value, const ProtobufCFieldDescriptor *field,
                              bool is_redacted))
{
    const ProtobufCMessageDescriptor *type = message->descriptor;
    const bool *redacted = type_cache_get(&redacted_fields_cache, type, redacted_fields_new);

    for (unsigned i = 0; i < type->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &type->fields[i];
        bool is_list = field->label == PROTOBUF_C_LABEL_REPEATED;
        size_t count;
        char *values;

        if (!may_hold_text(field))
            continue;
        count = is_list ? message_member(message, size_t, field->quantifier_offset)
                        : message_has(message, field);
        values = is_list ? message_member(message, char *, field->offset)
                         : &message_member(message, char, field->offset);
        for (size_t n = 0; n < count; n++)
            if (each(context, values + n * message_value_size(field->type), field, redacted[i]))
                return true;
    }
    return false;
}

/* ---- redacting */

static void redact_text(char **text, bool is_redacted)
{
    if (*text && is_redacted)
        message_set_text(text, mem_string(REDACTED_TEXT));
    else if (*text && strlen(*text) > SHOWN_TEXT_MAX)
        message_set_text(text, mem_format("%.*s...", SHOWN_TEXT_MAX, *text));
}

static bool redact_value(void *context, void *value, const ProtobufCFieldDescriptor *field,
                         bool is_redacted)
{
    (void)context;
    if (field->type == PROTOBUF_C_TYPE_MESSAGE)
        redact_secrets(*(ProtobufCMessage **)value);
    else if (field->type == PROTOBUF_C_TYPE_STRING)
        redact_text(value, is_redacted);
    else if (field->type == PROTOBUF_C_TYPE_BYTES && is_redacted)
        ((ProtobufCBinaryData *)value)->len = 0; /* Its memory is freed with the message. */
    return false;
}

void redact_secrets(ProtobufCMessage *message)
{
    walk(message, NULL, redact_value);
}

/* Fields that hold a string, or messages with a `value`. */
static const char *const configuration[] = {
    "driver_opts",
    "environment",
    "header_parameters",
    "input",
    "input_template",
    "options",
    "query_string_parameters",
    "user_data",
    NULL,
};

/* `parent` is the field that holds the value's message, or NULL. */
static bool redact_configured(void *parent, void *value, const ProtobufCFieldDescriptor *field,
                              bool is_redacted)
{
    const ProtobufCFieldDescriptor *named =
        parent && text_equals(field->name, "value") ? parent : field;

    (void)is_redacted;
    if (field->type == PROTOBUF_C_TYPE_MESSAGE)
        walk(*(ProtobufCMessage **)value, (void *)(uintptr_t)field, redact_configured);
    else if (field->type == PROTOBUF_C_TYPE_STRING && text_in_list(named->name, configuration))
        redact_text(value, true);
    return false;
}

void redact_configuration(ProtobufCMessage *message)
{
    walk(message, NULL, redact_configured);
}

/* ---- containers' output */

/* The fields that hold a service's event, or a part of one. */
static const struct {
    const char *message, *field;
} event_fields[] = {
    {"ecs.ServiceEvent", "message"},
    {"operator.Finding", "text"},
    {"operator.ServiceCondition", "last_error"},
    {"operator.ServiceProblem", "text"},
    {"operator.ServiceSummary", "problem"},
    {"rds.DBInstanceStatusInfo", "message"},
};

struct output_search {
    logs_test *may_read;
    void *context;
    const ProtobufCMessage *message; /* The one whose fields are visited. */
    const ProtobufCMessage *service; /* The nearest that describes a service, or NULL. */
};

/* Return where the output starts in "... (container NAME[, exit code N]: OUTPUT)", or NULL. */
static const char *find_output(const char *text)
{
    static const char opening[] = "(container ";

    for (const char *at = strstr(text, opening); at; at = strstr(at + 1, opening)) {
        const char *end = at + strcspn(at, ":)");

        if (*end == ':')
            return end;
    }
    return NULL;
}

static bool describes_service(const ProtobufCMessage *message)
{
    static const char *const types[] = {"ecs.Service", "operator.ServiceCondition",
                                        "operator.ServiceSummary", NULL};

    return text_in_list(message->descriptor->name, types);
}

static bool may_read_output(const struct output_search *search)
{
    const ProtobufCMessage *service = search->service;
    const char *arn = service ? access_text_in(service, "service_arn") : NULL;
    const char *resource = arn ? arn_resource_part(arn, "ecs") : NULL;
    const char *cluster = service ? access_text_in(service, "cluster") : NULL;
    const char *name = service ? access_text_in(service, "name") : NULL;
    scope(text_free) char *path = cluster && name ? mem_format("%s/%s", cluster, name) : NULL;

    if (resource && text_starts_with(resource, "service/"))
        return search->may_read(search->context, resource + strlen("service/"));
    return search->may_read(search->context, path);
}

static bool holds_event(const ProtobufCMessage *message, const ProtobufCFieldDescriptor *field)
{
    for (size_t i = 0; i < sizeof event_fields / sizeof *event_fields; i++)
        if (text_equals(field->name, event_fields[i].field) &&
            text_equals(message->descriptor->name, event_fields[i].message))
            return true;
    return false;
}

static bool redact_event(void *context, void *value, const ProtobufCFieldDescriptor *field,
                         bool is_redacted)
{
    struct output_search search = *(struct output_search *)context;
    char **text = value;
    const char *output;

    (void)is_redacted;
    if (field->type == PROTOBUF_C_TYPE_MESSAGE) {
        search.message = *(ProtobufCMessage **)value;
        search.service = describes_service(search.message) ? search.message : search.service;
        return walk(*(ProtobufCMessage **)value, &search, redact_event);
    }
    output = holds_event(search.message, field) ? find_output(*text) : NULL;
    if (output && !may_read_output(&search))
        message_set_text(text, mem_format("%.*s).", (int)(output - *text), *text));
    return false;
}

void redact_output(ProtobufCMessage *message, logs_test *may_read, void *context)
{
    walk(message, &(struct output_search){may_read, context, message, NULL}, redact_event);
}

/* ---- finding quoted secrets */

/* Messages quote at most QUOTED_MAX characters of a value. Values shorter than QUOTED_MIN would
 * match by accident. */
enum { QUOTED_MAX = 32, QUOTED_MIN = 4 };

static bool is_quoted(void *text, void *value, const ProtobufCFieldDescriptor *field,
                      bool is_redacted)
{
    const char *secret;
    size_t len;

    if (field->type == PROTOBUF_C_TYPE_MESSAGE)
        return quotes_secret(*(ProtobufCMessage **)value, text);
    if (field->type != PROTOBUF_C_TYPE_STRING || !is_redacted)
        return false;
    secret = *(char **)value;
    len = secret ? strnlen(secret, QUOTED_MAX) : 0;
    return len >= QUOTED_MIN && memmem(text, strlen(text), secret, len);
}

bool quotes_secret(const ProtobufCMessage *message, const char *text)
{
    return walk((ProtobufCMessage *)(uintptr_t)message, (void *)(uintptr_t)text, is_quoted);
}
