/* Validates the form of a serviceConnectConfiguration. */
#include <string.h>

#include "proto/limits/ecs.h"
#include "proto/task/service_connect.h"
#include "server/api/cloudmap/names.h"
#include "server/api/ecs/connect/connect.h"
#include "server/api/validate_check.h"

#define OF_SERVICES "serviceConnectConfiguration.services."

enum { DISCOVERY_NAME_CHARS = 63 /* A label of DNS. */, DNS_NAME_CHARS = 127 };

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
        check_parameter(check, OF_SERVICES "clientAliases.port can not be null.");
    check_range(check, OF_SERVICES "clientAliases.port", alias->has_port, alias->port, 1,
                UINT16_MAX);
    if (alias->dns_name && *alias->dns_name && !connect_is_dns_name(alias->dns_name))
        check_parameter(check,
                        "The dnsName " QUOTED " is not a DNS name of up to %d letters, numbers, "
                        "underscores, hyphens and periods that begins with no hyphen.",
                        alias->dns_name, DNS_NAME_CHARS);
}

static void check_timeout(struct check *check, const Ecs__TimeoutConfiguration *timeout)
{
    if (!timeout)
        return;
    check_range(check, OF_SERVICES "timeout.idleTimeoutSeconds", timeout->has_idle_timeout_seconds,
                timeout->idle_timeout_seconds, 0, INT32_MAX);
    check_range(check, OF_SERVICES "timeout.perRequestTimeoutSeconds",
                timeout->has_per_request_timeout_seconds, timeout->per_request_timeout_seconds, 0,
                INT32_MAX);
}

static void check_endpoint(struct check *check, const Ecs__ServiceConnectService *service)
{
    if (!service->port_name || !*service->port_name)
        check_parameter(check, OF_SERVICES "portName can not be blank.");
    else if (!connect_is_discovery_name(connect_discovery_name(service)))
        check_parameter(check,
                        "The discoveryName " QUOTED " is not a name of up to %d letters, numbers, "
                        "underscores and hyphens that begins with no hyphen.",
                        connect_discovery_name(service), DISCOVERY_NAME_CHARS);
    check_count(check, OF_SERVICES "clientAliases", service->n_client_aliases, 1);
    for (size_t i = 0; i < service->n_client_aliases; i++)
        check_alias(check, service->client_aliases[i]);
    check_timeout(check, service->timeout);
    check_unsupported(check, service->ingress_port_override != 0,
                      OF_SERVICES "ingressPortOverride");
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

void check_service_connect(struct check *check, const Ecs__ServiceConnectConfiguration *asked)
{
    if (!asked || !asked->enabled)
        return;
    check_length(check, "serviceConnectConfiguration.namespace", asked->namespace_,
                 LIMIT_NAMESPACE_CHARS);
    check_count(check, "serviceConnectConfiguration.services", asked->n_services,
                CONNECT_ENDPOINTS_MOST);
    for (size_t i = 0; i < asked->n_services; i++)
        check_endpoint(check, asked->services[i]);
    check_proxy_log(check, asked->log_configuration);
}
