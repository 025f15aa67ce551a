/* Validates AWS Cloud Map requests (discovery.proto). */
#include <arpa/inet.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/discovery.pb-c.h"
#include "proto/limits/cloud_map.h"
#include "server/api/cloudmap/api.h"
#include "server/api/cloudmap/names.h"

enum {
    PAGE_MAX = 100,
    DISCOVER_MAX = 1000,
    PORT_MAX = 65535,
};

#define check_input(check, ...)                                                                    \
    check_refuse((check), COMMAND__ERROR_CODE__ERROR_INVALID_INPUT, __VA_ARGS__)

/* The contents of rows, with Cloud Map's messages. */
#define REQUIRED(Name)     .required = true, .error = Name " is missing."
#define BYTES(Name, count) .max = (count), .error = Name " must have at most {max} bytes."
#define ID_BYTES(Name)     BYTES(Name, LIMIT_DISCOVERY_ID_CHARS)
#define DESCRIPTION_BYTES  BYTES("Description", LIMIT_DISCOVERY_DESCRIPTION_CHARS)
#define TTL                .required = true, .max = INT32_MAX, .error = "TTL must be from 0 to {max} seconds."
#define MAX_RESULTS(count) .min = 1, .max = (count), .error = "MaxResults must be from 1 to {max}."

/* ---- namespaces */

static void check_domain(struct check *check, const char *name)
{
    if (!discovery_name_is_valid(name))
        check_input(check, "Name must be a domain name, not '" QUOTED "'.", name ? name : "");
}

static const struct field_rule properties_rules[] = {
    {"dns_properties", .rules = RULES({"soa", .rules = RULES({"ttl", TTL})})},
    {0},
};

static const struct field_rule namespace_change_rules[] = {
    {"description", DESCRIPTION_BYTES},
    {"properties", .rules = properties_rules},
    {0},
};

/* ---- services */

static void check_service_name(struct check *check, const char *name)
{
    if (!discovery_name_is_valid(name))
        check_input(check,
                    "Name must consist of dot-separated labels of letters, digits, - and _.");
}

static void check_namespace_id(struct check *check, const void *message)
{
    const Discovery__CreateServiceRequest *request = message;
    const char *id = request->namespace_id || !request->dns_config
                         ? request->namespace_id
                         : request->dns_config->namespace_id;

    if (!id || !*id)
        check_input(check, "NamespaceId is missing.");
    else if (strlen(id) > LIMIT_DISCOVERY_ID_CHARS)
        check_input(check, "NamespaceId must have at most %u bytes.", LIMIT_DISCOVERY_ID_CHARS);
}

static void check_health(struct check *check, const void *service)
{
    if (message_has_non_default(service, "health_check_config"))
        check_input(check, "HealthCheckConfig is not supported by Cais: it is for public "
                           "namespaces. A task's health comes from its containers.");
}

static void check_dns_conflicts(struct check *check, const void *message)
{
    const Discovery__CreateServiceRequest *request = message;

    if (request->type && request->dns_config)
        check_input(
            check,
            "Type: an HTTP service is not discoverable by DNS and must not have a DnsConfig.");
    if (request->namespace_id && request->dns_config && request->dns_config->namespace_id &&
        strcmp(request->namespace_id, request->dns_config->namespace_id) != 0)
        check_input(check, "DnsConfig.NamespaceId differs from NamespaceId: omit it.");
}

static void check_cname_is_alone(struct check *check, const void *message)
{
    const Discovery__DnsConfig *dns = message;

    if (dns->n_dns_records > 1 && discovery_record(dns, DISCOVERY_CNAME))
        check_input(check, "DnsRecords: a CNAME record must be the only one.");
}

static const struct field_rule record_rules[] = {
    {"type", .required = true,
     .choices = CHOICES(DISCOVERY_A, DISCOVERY_AAAA, DISCOVERY_SRV, DISCOVERY_CNAME),
     .error = "DnsRecords: Type must be A, AAAA, SRV or CNAME; '{value}' is not supported."},
    {"ttl", TTL},
    {0},
};

static const struct field_rule dns_rules[] = {
    {"routing_policy", .choices = CHOICES("MULTIVALUE", "WEIGHTED"),
     .error = "RoutingPolicy must be MULTIVALUE or WEIGHTED."},
    {"dns_records", .required = true, .max = 3,
     .error = "DnsRecords must have one to three records.", .rules = record_rules},
    {.check = check_cname_is_alone},
    {0},
};

static const struct field_rule service_change_rules[] = {
    {"description", DESCRIPTION_BYTES},
    {"dns_config", .rules = dns_rules},
    {.check = check_health},
    {0},
};

/* ---- instances */

static void check_address(struct check *check, const Discovery__Instance *instance,
                          const char *name, int family)
{
    const char *text = discovery_attribute(instance, name);
    uint8_t address[16];

    if (text && inet_pton(family, text, address) != 1)
        check_input(check, "%s must be an IP address, not '" QUOTED "'.", name, text);
}

static void check_endpoint(struct check *check, const void *message)
{
    const Discovery__RegisterInstanceRequest *request = message;
    Discovery__Instance instance = DISCOVERY__INSTANCE__INIT;

    instance.n_attributes = request->n_attributes;
    instance.attributes = request->attributes;
    check_address(check, &instance, DISCOVERY_IPV4, AF_INET);
    check_address(check, &instance, DISCOVERY_IPV6, AF_INET6);
    if (discovery_attribute(&instance, DISCOVERY_PORT) && discovery_port(&instance) == 0)
        check_input(check, DISCOVERY_PORT " must be from 1 to %d.", PORT_MAX);
}

static const struct field_rule attribute_rules[] = {
    {"key", BYTES("An attribute name", 255)},
    {"value", BYTES("An attribute value", LIMIT_INSTANCE_ATTRIBUTE_CHARS)},
    {0},
};

/* ---- read operations */

static void check_owner(struct check *check, const char *account)
{
    if (account && *account)
        check_input(check, "OwnerAccount is not supported by Cais: there is only one account.");
}

static void check_names_given(struct check *check, const void *message)
{
    const Discovery__DiscoverInstancesRequest *request = message;

    if (!request->namespace_name || !request->service_name)
        check_input(check, "NamespaceName and ServiceName are required.");
}

/* The rules for a filter that has one of these names. */
#define FILTER_RULES(...)                                                                          \
    RULES({"name", .required = true, .choices = CHOICES(__VA_ARGS__),                              \
           .error = "Filters: the Name '{value}' is not known."},                                  \
          {"condition", .choices = CHOICES("EQ", "IN"),                                            \
           .error = "Filters: Condition must be EQ or IN; '{value}' is not supported."},           \
          {"values", REQUIRED("Filters: Values")})

/* ---- all requests. An unknown ARN is refused later, as not found. */

const struct field_rule discovery_rules[] = {
    {"id", REQUIRED("Id")},
    {"id", ID_BYTES("Id")},
    {"operation_id", REQUIRED("Id")},
    {"operation_id", ID_BYTES("Id")},
    {"service_id", REQUIRED("ServiceId")},
    {"service_id", ID_BYTES("ServiceId")},
    {"instance_id", REQUIRED("InstanceId")},
    {"instance_id", ID_BYTES("InstanceId")},

    {"name", .only = "CreateHttpNamespace", REQUIRED("Name")},
    {"name", .only = "CreatePrivateDnsNamespace", .text = check_domain},
    {"name", .only = "CreateService", .text = check_service_name},
    {"name", .except = "CreateService", BYTES("Name", LIMIT_DISCOVERY_NAME_CHARS)},
    {.only = "CreateService", .check = check_namespace_id},
    {"creator_request_id", .except = "RegisterInstance", ID_BYTES("CreatorRequestId")},
    {"description", DESCRIPTION_BYTES},
    {"tags", .tags = true},
    {"properties", .rules = properties_rules},
    {"dns_config", .rules = dns_rules},
    {.only = "CreateService", .check = check_health},
    {"type", .choices = CHOICES("HTTP"), .error = "Type must be HTTP or omitted."},
    {.only = "CreateService", .check = check_dns_conflicts},
    {"namespace", REQUIRED("Namespace"), .rules = namespace_change_rules},
    {"service", REQUIRED("Service"), .rules = service_change_rules},

    {"attributes", .required = true, .max = LIMIT_INSTANCE_ATTRIBUTES,
     .error = "Attributes must have 1 to {max} members.", .rules = attribute_rules},
    {.only = "RegisterInstance", .check = check_endpoint},
    {"status", .required = true, .choices = CHOICES("HEALTHY", "UNHEALTHY"),
     .error = "Status must be HEALTHY or UNHEALTHY."},

    {.only = "DiscoverInstances", .check = check_names_given},
    {"max_results", .only = "DiscoverInstances", MAX_RESULTS(DISCOVER_MAX)},
    {"max_results", .except = "DiscoverInstances", MAX_RESULTS(PAGE_MAX)},
    {"filters", .only = "ListNamespaces", .rules = FILTER_RULES("TYPE", "NAME", "HTTP_NAME")},
    {"filters", .only = "ListServices", .rules = FILTER_RULES("NAMESPACE_ID")},
    {"owner_account", .text = check_owner},
    {"health_status", .choices = CHOICES("HEALTHY", "UNHEALTHY", "ALL", "HEALTHY_OR_ELSE_ALL"),
     .error = "HealthStatus must be HEALTHY, UNHEALTHY, ALL or HEALTHY_OR_ELSE_ALL."},
    {0},
};
