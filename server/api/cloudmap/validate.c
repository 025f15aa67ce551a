/* Validates AWS Cloud Map requests (discovery.proto) and the serviceRegistries of ECS services. */
#include <arpa/inet.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/discovery.pb-c.h"
#include "proto/limits/cloud_map.h"
#include "server/api/cloudmap/api.h"
#include "server/api/cloudmap/names.h"
#include "server/api/validate_check.h"

enum {
    PAGE_MAX = 100,
    DISCOVER_MAX = 1000,
    PORT_MAX = 65535,
};

#define check_input(check, ...)                                                                    \
    check_refuse((check), COMMAND__ERROR_CODE__ERROR_INVALID_INPUT, __VA_ARGS__)

/* ---- members shared by several requests */

static void check_text(struct check *check, const char *member, const char *text, size_t max)
{
    if (text && strlen(text) > max)
        check_input(check, "%s must have at most %zu bytes.", member, max);
}

static void check_required_id(struct check *check, const char *member, const char *text)
{
    if (!text || !*text)
        check_input(check, "%s is missing.", member);
    check_text(check, member, text, LIMIT_DISCOVERY_ID_CHARS);
}

static void check_common_members(struct check *check, const char *creator, const char *description,
                                 size_t tag_count, Secrets__Tag *const *tags)
{
    check_text(check, "CreatorRequestId", creator, LIMIT_DISCOVERY_ID_CHARS);
    check_text(check, "Description", description, LIMIT_DISCOVERY_DESCRIPTION_CHARS);
    check_plain_tags(check, tag_count, tags);
}

static void check_ttl(struct check *check, bool has, int64_t ttl)
{
    if (!has || ttl < 0 || ttl > INT32_MAX)
        check_input(check, "TTL must be from 0 to %d seconds.", INT32_MAX);
}

static void check_properties(struct check *check, const Discovery__NamespaceProperties *properties)
{
    const Discovery__DnsProperties *dns = properties ? properties->dns_properties : NULL;

    if (dns && dns->soa)
        check_ttl(check, dns->soa->has_ttl, dns->soa->ttl);
}

/* ---- namespaces */

void validate_create_http_namespace(struct check *check, const void *message)
{
    const Discovery__CreateHttpNamespaceRequest *request = message;

    if (!request->name || !*request->name)
        check_input(check, "Name is missing.");
    check_text(check, "Name", request->name, LIMIT_DISCOVERY_NAME_CHARS);
    check_common_members(check, request->creator_request_id, request->description, request->n_tags,
                         request->tags);
}

void validate_create_private_dns_namespace(struct check *check, const void *message)
{
    const Discovery__CreatePrivateDnsNamespaceRequest *request = message;

    if (!discovery_name_is_valid(request->name))
        check_input(check, "Name must be a domain name, not '" QUOTED "'.",
                    request->name ? request->name : "");
    check_text(check, "Name", request->name, LIMIT_DISCOVERY_NAME_CHARS);
    check_common_members(check, request->creator_request_id, request->description, request->n_tags,
                         request->tags);
    check_properties(check, request->properties);
}

static void check_namespace_change(struct check *check, const char *id,
                                   const Discovery__NamespaceChange *change)
{
    check_required_id(check, "Id", id);
    if (!change) {
        check_input(check, "Namespace is missing.");
        return;
    }
    check_text(check, "Description", change->description, LIMIT_DISCOVERY_DESCRIPTION_CHARS);
    check_properties(check, change->properties);
}

void validate_update_http_namespace(struct check *check, const void *message)
{
    const Discovery__UpdateHttpNamespaceRequest *request = message;

    check_namespace_change(check, request->id, request->namespace_);
}

void validate_update_private_dns_namespace(struct check *check, const void *message)
{
    const Discovery__UpdatePrivateDnsNamespaceRequest *request = message;

    check_namespace_change(check, request->id, request->namespace_);
}

/* Validate any request whose only member is an id. */
void validate_id_only(struct check *check, const void *message)
{
    const ProtobufCMessage *request = message;

    check_required_id(check, "Id",
                      message_const_member(message, char *, request->descriptor->fields[0].offset));
}

/* ---- services */

static void check_record(struct check *check, const Discovery__DnsRecord *record)
{
    const char *type = record->type ? record->type : "";

    if (strcmp(type, DISCOVERY_A) != 0 && strcmp(type, DISCOVERY_AAAA) != 0 &&
        strcmp(type, DISCOVERY_SRV) != 0)
        check_input(
            check, "DnsRecords: Type must be A, AAAA or SRV; '" QUOTED "' is not supported.", type);
    check_ttl(check, record->has_ttl, record->ttl);
}

static void check_dns(struct check *check, const Discovery__DnsConfig *dns)
{
    const char *policy = dns && dns->routing_policy ? dns->routing_policy : "MULTIVALUE";

    if (!dns)
        return;
    if (strcmp(policy, "MULTIVALUE") != 0 && strcmp(policy, "WEIGHTED") != 0)
        check_input(check, "RoutingPolicy must be MULTIVALUE or WEIGHTED.");
    if (dns->n_dns_records == 0 || dns->n_dns_records > 3)
        check_input(check, "DnsRecords must have one to three records.");
    for (size_t i = 0; i < dns->n_dns_records; i++)
        check_record(check, dns->dns_records[i]);
}

static void check_health(struct check *check, const ProtobufCMessage *service)
{
    if (message_has_non_default(service, "health_check_config"))
        check_input(check, "HealthCheckConfig is not supported by Cais: it is for public "
                           "namespaces. A task's health comes from its containers.");
}

void validate_create_registry(struct check *check, const void *message)
{
    const Discovery__CreateServiceRequest *request = message;
    const char *namespace_id = request->namespace_id || !request->dns_config
                                   ? request->namespace_id
                                   : request->dns_config->namespace_id;

    if (!discovery_name_is_valid(request->name))
        check_input(check,
                    "Name must consist of dot-separated labels of letters, digits, - and _.");
    check_required_id(check, "NamespaceId", namespace_id);
    check_common_members(check, request->creator_request_id, request->description, request->n_tags,
                         request->tags);
    check_dns(check, request->dns_config);
    check_health(check, &request->base);
    if (request->type && strcmp(request->type, "HTTP") != 0)
        check_input(check, "Type must be HTTP or omitted.");
    if (request->type && request->dns_config)
        check_input(
            check,
            "Type: an HTTP service is not discoverable by DNS and must not have a DnsConfig.");
    if (request->namespace_id && request->dns_config && request->dns_config->namespace_id &&
        strcmp(request->namespace_id, request->dns_config->namespace_id) != 0)
        check_input(check, "DnsConfig.NamespaceId differs from NamespaceId: omit it.");
}

void validate_update_registry(struct check *check, const void *message)
{
    const Discovery__UpdateServiceRequest *request = message;

    check_required_id(check, "Id", request->id);
    if (!request->service) {
        check_input(check, "Service is missing.");
        return;
    }
    check_text(check, "Description", request->service->description,
               LIMIT_DISCOVERY_DESCRIPTION_CHARS);
    check_dns(check, request->service->dns_config);
    check_health(check, &request->service->base);
}

/* ---- instances */

static void check_address(struct check *check, const Discovery__Instance *instance,
                          const char *name, int family)
{
    const char *text = discovery_attribute(instance, name);
    uint8_t address[16];

    if (text && inet_pton(family, text, address) != 1)
        check_input(check, "%s must be an IP address, not '" QUOTED "'.", name, text);
}

static void check_instance_port(struct check *check, const Discovery__Instance *instance)
{
    if (discovery_attribute(instance, DISCOVERY_PORT) && discovery_port(instance) == 0)
        check_input(check, DISCOVERY_PORT " must be from 1 to %d.", PORT_MAX);
}

void validate_register_instance(struct check *check, const void *message)
{
    const Discovery__RegisterInstanceRequest *request = message;
    Discovery__Instance instance = DISCOVERY__INSTANCE__INIT;

    instance.n_attributes = request->n_attributes;
    instance.attributes = request->attributes;
    check_required_id(check, "ServiceId", request->service_id);
    check_required_id(check, "InstanceId", request->instance_id);
    if (request->n_attributes == 0 || request->n_attributes > LIMIT_INSTANCE_ATTRIBUTES)
        check_input(check, "Attributes must have 1 to %u members.", LIMIT_INSTANCE_ATTRIBUTES);
    for (size_t i = 0; i < request->n_attributes; i++) {
        check_text(check, "An attribute name", request->attributes[i]->key, 255);
        check_text(check, "An attribute value", request->attributes[i]->value,
                   LIMIT_INSTANCE_ATTRIBUTE_CHARS);
    }
    check_address(check, &instance, DISCOVERY_IPV4, AF_INET);
    check_address(check, &instance, DISCOVERY_IPV6, AF_INET6);
    check_instance_port(check, &instance);
}

void validate_one_instance(struct check *check, const void *message)
{
    /* DeregisterInstance has the same layout. */
    const Discovery__GetInstanceRequest *request = message;

    check_required_id(check, "ServiceId", request->service_id);
    check_required_id(check, "InstanceId", request->instance_id);
}

void validate_custom_health(struct check *check, const void *message)
{
    const Discovery__UpdateInstanceCustomHealthStatusRequest *request = message;
    const char *status = request->status ? request->status : "";

    check_required_id(check, "ServiceId", request->service_id);
    check_required_id(check, "InstanceId", request->instance_id);
    if (strcmp(status, "HEALTHY") != 0 && strcmp(status, "UNHEALTHY") != 0)
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT,
                     "Status must be HEALTHY or UNHEALTHY.");
}

/* ---- read operations */

static void check_owner(struct check *check, const char *account)
{
    if (account && *account)
        check_input(check, "OwnerAccount is not supported by Cais: there is only one account.");
}

void validate_get_operation(struct check *check, const void *message)
{
    validate_id_only(check, message);
    check_owner(check, ((const Discovery__GetOperationRequest *)message)->owner_account);
}

static void check_max(struct check *check, bool has, int32_t value, int32_t max)
{
    if (has && (value < 1 || value > max))
        check_input(check, "MaxResults must be from 1 to %d.", max);
}

/* Each filter must have one of `names`, an equality condition, and values. */
static void check_filters(struct check *check, size_t count, Discovery__Filter *const *filters,
                          const char *const *names)
{
    for (size_t i = 0; i < count; i++) {
        const char *name = filters[i]->name ? filters[i]->name : "";
        const char *condition = filters[i]->condition ? filters[i]->condition : "EQ";
        size_t at = 0;

        while (names[at] && strcmp(names[at], name) != 0)
            at++;
        if (!names[at])
            check_input(check, "Filters: the Name '" QUOTED "' is not known.", name);
        if (strcmp(condition, "EQ") != 0 && strcmp(condition, "IN") != 0)
            check_input(check,
                        "Filters: Condition must be EQ or IN; '" QUOTED "' is not supported.",
                        condition);
        if (filters[i]->n_values == 0)
            check_input(check, "Filters: Values is missing.");
    }
}

void validate_list_namespaces(struct check *check, const void *message)
{
    static const char *const names[] = {"TYPE", "NAME", "HTTP_NAME", NULL};
    const Discovery__ListNamespacesRequest *request = message;

    check_max(check, request->has_max_results, request->max_results, PAGE_MAX);
    check_filters(check, request->n_filters, request->filters, names);
}

void validate_list_registries(struct check *check, const void *message)
{
    static const char *const names[] = {"NAMESPACE_ID", NULL};
    const Discovery__ListServicesRequest *request = message;

    check_max(check, request->has_max_results, request->max_results, PAGE_MAX);
    check_filters(check, request->n_filters, request->filters, names);
}

void validate_list_instances(struct check *check, const void *message)
{
    const Discovery__ListInstancesRequest *request = message;

    check_required_id(check, "ServiceId", request->service_id);
    check_max(check, request->has_max_results, request->max_results, PAGE_MAX);
}

void validate_get_instances_health_status(struct check *check, const void *message)
{
    const Discovery__GetInstancesHealthStatusRequest *request = message;

    check_required_id(check, "ServiceId", request->service_id);
    check_max(check, request->has_max_results, request->max_results, PAGE_MAX);
}

void validate_discover_instances(struct check *check, const void *message)
{
    static const char *const wanted[] = {"HEALTHY", "UNHEALTHY", "ALL", "HEALTHY_OR_ELSE_ALL"};
    const Discovery__DiscoverInstancesRequest *request = message;
    bool known = !request->health_status;

    if (!request->namespace_name || !request->service_name)
        check_input(check, "NamespaceName and ServiceName are required.");
    check_max(check, request->has_max_results, request->max_results, DISCOVER_MAX);
    for (size_t i = 0; i < sizeof wanted / sizeof *wanted && !known; i++)
        known = strcmp(wanted[i], request->health_status) == 0;
    check_owner(check, request->owner_account);
    if (!known)
        check_input(check, "HealthStatus must be HEALTHY, UNHEALTHY, ALL or HEALTHY_OR_ELSE_ALL.");
}

void validate_discovery_tag(struct check *check, const void *message)
{
    const Discovery__TagResourceRequest *request = message;

    check_plain_tags(check, request->n_tags, request->tags);
}

void validate_discovery_arn_only(struct check *check, const void *message)
{
    (void)check, (void)message; /* An unknown ARN is refused later, as not found. */
}

/* ---- ECS services */

void check_registries(struct check *check, size_t count, Ecs__ServiceRegistry *const *registries)
{
    const Ecs__ServiceRegistry *registry = count ? registries[0] : NULL;
    enum discovery_kind kind;

    if (!registry)
        return;
    if (count > 1)
        check_parameter(check, "serviceRegistries must have at most one entry.");
    if (discovery_parse_arn(registry->registry_arn, &kind) == 0 || kind != DISCOVERY_SERVICE)
        check_parameter(check,
                        "serviceRegistries: registryArn must be the ARN of a Cloud Map service.");
    if (registry->has_container_port && !registry->container_name)
        check_parameter(check, "serviceRegistries: containerPort needs a containerName.");
    check_range(check, "port", registry->has_port, registry->port, 1, PORT_MAX);
    check_range(check, "containerPort", registry->has_container_port, registry->container_port, 1,
                PORT_MAX);
}
