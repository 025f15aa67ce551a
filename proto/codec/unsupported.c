#include "proto/codec/unsupported.h"

#include <string.h>

#include "proto/acm.pb-c.h"
#include "proto/codec/json_name.h"
#include "proto/ecs.pb-c.h"
#include "proto/elbv2.pb-c.h"
#include "proto/unsupported.pb-c.h"

/* Maps a message to the message in unsupported.proto that declares its additional members. */
static const struct {
    const ProtobufCMessageDescriptor *type, *extension;
} extensions[] = {
    {&ecs__create_capacity_provider_request__descriptor,
     &unsupported__capacity_provider__descriptor},
    {&ecs__update_capacity_provider_request__descriptor,
     &unsupported__capacity_provider__descriptor},
    {&ecs__create_service_request__descriptor, &unsupported__service__descriptor},
    {&ecs__update_service_request__descriptor, &unsupported__service__descriptor},
    {&ecs__run_task_request__descriptor, &unsupported__task__descriptor},
    {&ecs__start_task_request__descriptor, &unsupported__task__descriptor},
    {&ecs__container_definition__descriptor, &unsupported__container__descriptor},
    {&ecs__volume__descriptor, &unsupported__volume__descriptor},
    {&ecs__list_tasks_request__descriptor, &unsupported__listing__descriptor},
};

/* Values of unsupported members that match what Cais does anyway. */
static const struct {
    const ProtobufCMessageDescriptor *type;
    const char *member;
    const char *value;
} defaults[] = {
    {&elbv2__create_load_balancer_request__descriptor, "EnablePrefixForIpv6SourceNat", "off"},
    {&elbv2__set_subnets_request__descriptor, "EnablePrefixForIpv6SourceNat", "off"},
    {&elbv2__set_security_groups_request__descriptor,
     "EnforceSecurityGroupInboundRulesOnPrivateLinkTraffic", "off"},
};

/* ECS's operations that have UnsupportedFeatureException. The others have ClientException. */
static const ProtobufCMessageDescriptor *const with_own_code[] = {
    &ecs__continue_service_deployment_request__descriptor,
    &ecs__create_capacity_provider_request__descriptor,
    &ecs__create_express_gateway_service_request__descriptor,
    &ecs__create_service_request__descriptor,
    &ecs__create_task_set_request__descriptor,
    &ecs__delete_capacity_provider_request__descriptor,
    &ecs__delete_express_gateway_service_request__descriptor,
    &ecs__delete_task_set_request__descriptor,
    &ecs__describe_capacity_providers_request__descriptor,
    &ecs__describe_express_gateway_service_request__descriptor,
    &ecs__describe_service_deployments_request__descriptor,
    &ecs__describe_service_revisions_request__descriptor,
    &ecs__describe_task_sets_request__descriptor,
    &ecs__get_task_protection_request__descriptor,
    &ecs__list_service_deployments_request__descriptor,
    &ecs__run_task_request__descriptor,
    &ecs__start_task_request__descriptor,
    &ecs__stop_service_deployment_request__descriptor,
    &ecs__update_capacity_provider_request__descriptor,
    &ecs__update_express_gateway_service_request__descriptor,
    &ecs__update_service_request__descriptor,
    &ecs__update_service_primary_task_set_request__descriptor,
    &ecs__update_task_protection_request__descriptor,
    &ecs__update_task_set_request__descriptor,
};

/* Error codes of the other services, by schema package. */
static const struct {
    const char *package;
    Command__ErrorCode code;
} services[] = {
    {"acm", COMMAND__ERROR_CODE__ERROR_VALIDATION},
    {"cloudtrail", COMMAND__ERROR_CODE__ERROR_VALIDATION},
    {"cloudwatch", COMMAND__ERROR_CODE__ERROR_VALIDATION},
    {"codedeploy", COMMAND__ERROR_CODE__ERROR_VALIDATION},
    {"discovery", COMMAND__ERROR_CODE__ERROR_INVALID_INPUT},
    {"efs", COMMAND__ERROR_CODE__ERROR_VALIDATION},
    {"elbv2", COMMAND__ERROR_CODE__ERROR_VALIDATION},
    {"events", COMMAND__ERROR_CODE__ERROR_VALIDATION},
    {"fis", COMMAND__ERROR_CODE__ERROR_VALIDATION},
    {"asg", COMMAND__ERROR_CODE__ERROR_VALIDATION},
    {"iam", COMMAND__ERROR_CODE__ERROR_VALIDATION},
    {"kms", COMMAND__ERROR_CODE__ERROR_VALIDATION},
    {"parameters", COMMAND__ERROR_CODE__ERROR_VALIDATION},
    {"route53", COMMAND__ERROR_CODE__ERROR_INVALID_INPUT},
    {"scaling", COMMAND__ERROR_CODE__ERROR_VALIDATION},
    {"scheduler", COMMAND__ERROR_CODE__ERROR_VALIDATION},
    {"sts", COMMAND__ERROR_CODE__ERROR_VALIDATION},
};

static bool is_set(const json_t *value);

/* A number inside an object counts as set, even if it is 0. */
static bool any_member_set(const json_t *value)
{
    for (void *at = json_object_iter((json_t *)value); at;
         at = json_object_iter_next((json_t *)value, at)) {
        const json_t *inner = json_object_iter_value(at);

        if (json_is_number(inner) || is_set(inner))
            return true;
    }
    return false;
}

static bool is_set(const json_t *value)
{
    switch (json_typeof(value)) {
    case JSON_NULL:
    case JSON_FALSE:
        return false;
    case JSON_TRUE:
        return true;
    case JSON_STRING:
        return json_string_length(value) > 0;
    case JSON_INTEGER:
        return json_integer_value(value) != 0;
    case JSON_REAL:
        return json_real_value(value) != 0;
    case JSON_ARRAY:
        return json_array_size(value) > 0;
    default:
        return any_member_set(value);
    }
}

static bool is_default(const ProtobufCMessageDescriptor *type, const char *member,
                       const json_t *value)
{
    const char *text = json_string_value(value);

    for (size_t i = 0; text && i < sizeof defaults / sizeof defaults[0]; i++)
        if (defaults[i].type == type && strcmp(defaults[i].member, member) == 0 &&
            strcmp(defaults[i].value, text) == 0)
            return true;
    return false;
}

bool unsupported_is_requested(const ProtobufCMessageDescriptor *type, const char *member,
                              const json_t *value)
{
    return is_set(value) && !is_default(type, member, value);
}

const ProtobufCMessageDescriptor *unsupported_extension(const ProtobufCMessageDescriptor *type,
                                                        const char *member)
{
    for (size_t i = 0; i < sizeof extensions / sizeof extensions[0]; i++)
        if (extensions[i].type == type && json_name_field(extensions[i].extension, member))
            return extensions[i].extension;
    return NULL;
}

Command__ErrorCode unsupported_code(const ProtobufCMessageDescriptor *request)
{
    for (size_t i = 0; i < sizeof with_own_code / sizeof with_own_code[0]; i++)
        if (with_own_code[i] == request)
            return COMMAND__ERROR_CODE__ERROR_UNSUPPORTED_FEATURE;
    if (request == &acm__request_certificate_request__descriptor) /* No ValidationException. */
        return COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER;
    for (size_t i = 0; i < sizeof services / sizeof services[0]; i++)
        if (strcmp(request->package_name, services[i].package) == 0)
            return services[i].code;
    return strcmp(request->package_name, "ecs") == 0 ? COMMAND__ERROR_CODE__ERROR_CLIENT
                                                     : COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER;
}
