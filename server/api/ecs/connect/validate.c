/* Validates the syntax of a serviceConnectConfiguration. */
#include <string.h>

#include "proto/limits/ecs.h"
#include "proto/task/service_connect.h"
#include "server/api/cloudmap/names.h"
#include "server/api/ecs/checks.h"
#include "server/api/ecs/connect/connect.h"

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

static void check_alias(struct check *check, const Ecs__ServiceConnectClientAlias *alias)
{
    if (!alias->has_port)
        check_parameter(check, SERVICES_PREFIX "clientAliases.port can not be null.");
    check_range(check, SERVICES_PREFIX "clientAliases.port", alias->has_port, alias->port, 1,
                UINT16_MAX);
    if (alias->dns_name && *alias->dns_name && !connect_is_dns_name(alias->dns_name))
        check_parameter(check,
                        "The dnsName " QUOTED
                        " must be a DNS name of up to %d letters, numbers, underscores, hyphens "
                        "and periods, and must not begin with a hyphen.",
                        alias->dns_name, DNS_NAME_CHARS);
}

static void check_timeout(struct check *check, const Ecs__TimeoutConfiguration *timeout)
{
    if (!timeout)
        return;
    check_range(check, SERVICES_PREFIX "timeout.idleTimeoutSeconds",
                timeout->has_idle_timeout_seconds, timeout->idle_timeout_seconds, 0, INT32_MAX);
    check_range(check, SERVICES_PREFIX "timeout.perRequestTimeoutSeconds",
                timeout->has_per_request_timeout_seconds, timeout->per_request_timeout_seconds, 0,
                INT32_MAX);
}

static void check_endpoint(struct check *check, const Ecs__ServiceConnectService *service)
{
    if (!service->port_name || !*service->port_name)
        check_parameter(check, SERVICES_PREFIX "portName can not be blank.");
    else if (!connect_is_discovery_name(connect_discovery_name(service)))
        check_parameter(check,
                        "The discoveryName " QUOTED
                        " must have up to %d letters, numbers, underscores and hyphens, and must "
                        "not begin with a hyphen.",
                        connect_discovery_name(service), DISCOVERY_NAME_CHARS);
    check_count(check, SERVICES_PREFIX "clientAliases", service->n_client_aliases, 1);
    for (size_t i = 0; i < service->n_client_aliases; i++)
        check_alias(check, service->client_aliases[i]);
    check_timeout(check, service->timeout);
    check_unsupported(check, service->ingress_port_override != 0,
                      SERVICES_PREFIX "ingressPortOverride");
}

static void check_proxy_log(struct check *check, const Ecs__LogConfiguration *logging)
{
    if (!logging)
        return;
    check_unsupported(check,
                      logging->has_log_driver &&
                          logging->log_driver != ECS__LOG_DRIVER__VALUE__awslogs &&
                          logging->log_driver != ECS__LOG_DRIVER__VALUE__json_file &&
                          logging->log_driver != ECS__LOG_DRIVER__VALUE__journald,
                      "serviceConnectConfiguration.logConfiguration.logDriver other than awslogs, "
                      "json-file and journald");
    check_unsupported(check, logging->n_secret_options > 0,
                      "serviceConnectConfiguration.logConfiguration.secretOptions");
    check_log_configuration(check, logging);
}

void check_service_connect(struct check *check, const Ecs__ServiceConnectConfiguration *config)
{
    if (!config || !config->enabled)
        return;
    check_length(check, "serviceConnectConfiguration.namespace", config->namespace_,
                 LIMIT_NAMESPACE_CHARS);
    check_count(check, "serviceConnectConfiguration.services", config->n_services,
                CONNECT_ENDPOINTS_MAX);
    for (size_t i = 0; i < config->n_services; i++)
        check_endpoint(check, config->services[i]);
    check_proxy_log(check, config->log_configuration);
}
