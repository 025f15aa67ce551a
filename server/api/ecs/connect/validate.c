/* Validates a service's serviceConnectConfiguration and serviceRegistries. */
#include <string.h>

#include "proto/limits/ecs.h"
#include "server/api/cloudmap/names.h"
#include "server/api/ecs/checks.h"
#include "server/api/ecs/connect/connect.h"
#include "server/model/task/service_connect.h"

#define SERVICES_PREFIX "serviceConnectConfiguration.services."

enum { DISCOVERY_NAME_CHARS = 63 /* The length of a DNS label. */, DNS_NAME_CHARS = 127 };

bool connect_is_discovery_name(const char *name)
{
    return discovery_name_is_valid(name) && *name != '-' && !strchr(name, '.');
}

bool connect_is_dns_name(const char *name)
{
    return discovery_name_is_valid(name) && *name != '-' && strlen(name) <= DNS_NAME_CHARS;
}

static bool is_alias(const char *name)
{
    return !*name || connect_is_dns_name(name);
}

static const struct field_rule alias_rules[] = {
    {"port", .missing = SERVICES_PREFIX "clientAliases.port can not be null."},
    {"port", .name = SERVICES_PREFIX "clientAliases.port", .min = 1, .max = UINT16_MAX},
    {"dns_name", .max = DNS_NAME_CHARS, .valid = is_alias,
     .error = "The dnsName {value} must be a DNS name of up to {max} letters, numbers, "
              "underscores, hyphens and periods, and must not begin with a hyphen."},
    {0},
};

static const struct field_rule timeout_rules[] = {
    {"idle_timeout_seconds", .name = SERVICES_PREFIX "timeout.idleTimeoutSeconds",
     .max = INT32_MAX},
    {"per_request_timeout_seconds", .name = SERVICES_PREFIX "timeout.perRequestTimeoutSeconds",
     .max = INT32_MAX},
    {0},
};

/* The name defaults to portName. */
static void check_discovery_name(struct check *check, const void *service)
{
    if (!connect_is_discovery_name(connect_discovery_name(service)))
        check_parameter(check,
                        "The discoveryName " QUOTED
                        " must have up to %d letters, numbers, underscores and hyphens, and must "
                        "not begin with a hyphen.",
                        connect_discovery_name(service), DISCOVERY_NAME_CHARS);
}

static const struct field_rule endpoint_rules[] = {
    {"port_name", .name = SERVICES_PREFIX "portName", .required = true},
    {.check = check_discovery_name},
    {"client_aliases", .name = SERVICES_PREFIX "clientAliases", .max = 1, .rules = alias_rules},
    {"timeout", .rules = timeout_rules},
    {"ingress_port_override", .name = SERVICES_PREFIX "ingressPortOverride", .unsupported = true},
    {0},
};

static const struct field_rule proxy_log_rules[] = {
    {"log_driver", .choices = CHOICES("awslogs", "json-file", "journald"),
     NOT_SUPPORTED("serviceConnectConfiguration.logConfiguration.logDriver other than awslogs, "
                   "json-file and journald")},
    {"secret_options", .name = "serviceConnectConfiguration.logConfiguration.secretOptions",
     .unsupported = true},
    {.rules = ecs_log_rules},
    {0},
};

static const struct field_rule enabled_rules[] = {
    {"namespace", .name = "serviceConnectConfiguration.namespace", .max = LIMIT_NAMESPACE_CHARS},
    {"services", .name = "serviceConnectConfiguration.services", .max = CONNECT_ENDPOINTS_MAX,
     .rules = endpoint_rules},
    {"log_configuration", .rules = proxy_log_rules},
    {0},
};

static bool is_enabled(const void *message)
{
    const Ecs__ServiceConnectConfiguration *config = message;

    return config->enabled;
}

const struct field_rule ecs_connect_rules[] = {{.when = is_enabled, .rules = enabled_rules}, {0}};

/* ---- serviceRegistries */

static bool is_registry_arn(const char *arn)
{
    enum discovery_kind kind;

    return discovery_parse_arn(arn, &kind) != 0 && kind == DISCOVERY_SERVICE;
}

static void check_port_has_container(struct check *check, const void *message)
{
    const Ecs__ServiceRegistry *registry = message;

    if (registry->has_container_port && !registry->container_name)
        check_parameter(check, "serviceRegistries: containerPort needs a containerName.");
}

const struct field_rule ecs_registry_rules[] = {
    {"registry_arn", .required = true, .valid = is_registry_arn,
     .error = "serviceRegistries: registryArn must be the ARN of a Cloud Map service."},
    {.check = check_port_has_container},
    {"port", .min = 1, .max = UINT16_MAX},
    {"container_port", .min = 1, .max = UINT16_MAX},
    {0},
};
