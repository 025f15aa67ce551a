/* ChangeDiscovery: applies Cloud Map's write operations and builds their responses. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/limits/cloud_map.h"
#include "server/api/cloudmap/api.h"
#include "server/api/cloudmap/names.h"
#include "server/api/cloudmap/tables.h"
#include "server/api/cloudmap/tables_write.h"
#include "server/api/ec2/lookup.h"
#include "server/api/ec2/map/map_write.h"
#include "server/api/ecs/connect/apply.h"
#include "server/api/kit/tags.h"
#include "server/api/state/quota.h"
#include "server/base/text.h"
#include "server/model/task/task_network.h"

enum {
    SOA_TTL_S = 15, /* Cloud Map's default. */
    REGISTRY_BYTES_MAX = 256 << 10,
};

static int invalid(struct apply *a, const char *text)
{
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT, "%s", text);
}

/* Return a unique number for the resource that this command creates, scrambled so that it does not
 * look like a counter. */
static uint64_t new_seq(const struct apply *a)
{
    return (a->index + 1) * UINT64_C(0x9e3779b97f4a7c15);
}

/* Respond with an operation id. `instance_id` may be "". The id omits time and instance for a new
 * namespace, because clients derive the namespace id from the operation id. */
static int respond_operation(struct apply *a, ProtobufCMessage *response,
                             enum discovery_operation operation, uint64_t seq,
                             const char *instance_id)
{
    scope(text_free) char *id = NULL;
    const bool is_plain =
        operation == DISCOVERY_CREATE_NAMESPACE || apply_is_before(a, LEVEL_OPERATION_DETAILS);

    id = discovery_operation_id(operation, seq, is_plain ? 0 : a->now_ms, instance_id);
    message_member(response, char *, response->descriptor->fields[0].offset) = id;
    apply_answer(a, response);
    return 0;
}

/* ---- namespaces */

/* Members common to the requests for both kinds of namespace. */
struct namespace_request {
    const char *name, *description, *creator;
    const void *tagged; /* The message that has its tags, or NULL. */
    const Discovery__NamespaceProperties *properties;
    bool dns;
    ProtobufCMessage *response; /* NULL if ECS creates the namespace. */
    const char *vpc_id;
};

static uint32_t soa_ttl(const Discovery__NamespaceProperties *properties, uint32_t fallback)
{
    const Discovery__DnsProperties *dns = properties ? properties->dns_properties : NULL;

    return dns && dns->soa && dns->soa->has_ttl && dns->soa->ttl >= 0 && dns->soa->ttl <= INT32_MAX
               ? (uint32_t)dns->soa->ttl
               : fallback;
}

/* Handle a name that is already taken. The request may be a retry whose first response was lost. */
static int handle_existing_namespace(struct apply *a, const State__Namespace *existing,
                                     const struct namespace_request *request)
{
    if (!request->creator || !*request->creator ||
        strcmp(request->creator, existing->creator_request_id) != 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_NAMESPACE_ALREADY_EXISTS,
                            "The namespace %.253s already exists.", existing->name);
    return respond_operation(a, request->response, DISCOVERY_CREATE_NAMESPACE, existing->seq, "");
}

/* Add a namespace whose name is not in use. The caller frees *out. */
static int add_namespace(struct apply *a, const struct namespace_request *request,
                         State__Namespace **out)
{
    scope(namespace_record_free) State__Namespace *record = NULL;
    size_t count = 0;
    int r = txn_count(a->txn, TABLE_NAMESPACE, &count);

    if (r < 0)
        return err_up(r);
    if (count >= LIMIT_NAMESPACES)
        return apply_refuse(a,
                            request->response ? COMMAND__ERROR_CODE__ERROR_RESOURCE_LIMIT_EXCEEDED
                                              : COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "The limit of %u namespaces has been reached.", LIMIT_NAMESPACES);
    record = mem_new(State__Namespace);
    state__namespace__init(record);
    record->seq = new_seq(a);
    text_set(&record->name, request->name);
    text_set(&record->description, request->description);
    text_set(&record->creator_request_id, request->creator);
    text_set(&record->vpc_id, request->vpc_id);
    record->dns = request->dns;
    record->ttl_s = soa_ttl(request->properties, SOA_TTL_S);
    record->created_ms = a->now_ms;
    r = request->tagged ? tags_change(a, NULL, record, request->tagged) : 0;
    if (r == 0)
        r = table_put_namespace(a->txn, record);
    if (r == 0)
        r = map_record_layout_change(a);
    if (r == 0)
        *out = steal(record);
    return out_up(r);
}

int namespace_create(struct apply *a, const char *name, State__Namespace **out)
{
    return out_up(
        add_namespace(a, &(struct namespace_request){.name = name, .creator = name}, out));
}

static int create_namespace(struct apply *a, const struct namespace_request *request)
{
    scope(namespace_record_free) State__Namespace *record = NULL;
    int r;

    if (!request->name || !*request->name || strlen(request->name) > LIMIT_DISCOVERY_NAME_CHARS)
        return invalid(a, "Name is missing or invalid.");
    r = table_namespace_by_name(a->txn, request->name, &record);
    if (r <= 0)
        return r < 0 ? err_up(r) : out_up(handle_existing_namespace(a, record, request));
    r = add_namespace(a, request, &record);
    return r != 0 ? out_up(r)
                  : respond_operation(a, request->response, DISCOVERY_CREATE_NAMESPACE, record->seq,
                                      "");
}

static int create_http(struct apply *a, const Discovery__CreateHttpNamespaceRequest *request)
{
    Discovery__CreateHttpNamespaceResponse response =
        DISCOVERY__CREATE_HTTP_NAMESPACE_RESPONSE__INIT;

    return out_up(
        create_namespace(a, &(struct namespace_request){request->name, request->description,
                                                        request->creator_request_id, request, NULL,
                                                        false, &response.base, NULL}));
}

/* Templates written for AWS name VPCs that are unknown here. Such an id stands for all VPCs. */
static bool is_known_vpc(const char *id)
{
    return id && (strcmp(id, VPC_ID) == 0 || vpc_id_is_user_created(id));
}

static int check_vpc(struct apply *a, const char *id)
{
    char group_id[VPC_ID_BYTES];
    int r = vpc_default_group(a->txn, id, group_id);

    if (r != TABLE_ABSENT)
        return err_up(r);
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                        "The VPC %.64s does not exist. Specify one that DescribeVpcs lists.", id);
}

static int create_dns(struct apply *a, const Discovery__CreatePrivateDnsNamespaceRequest *request)
{
    Discovery__CreatePrivateDnsNamespaceResponse response =
        DISCOVERY__CREATE_PRIVATE_DNS_NAMESPACE_RESPONSE__INIT;
    const char *vpc_id;
    int r;

    if (!discovery_name_is_valid(request->name))
        return invalid(a, "Name is not a valid DNS name.");
    vpc_id = !apply_is_before(a, LEVEL_NAMESPACE_VPCS) && is_known_vpc(request->vpc) ? request->vpc
                                                                                     : NULL;
    r = vpc_id ? check_vpc(a, vpc_id) : 0;
    if (r != 0)
        return out_up(r);
    return out_up(create_namespace(
        a, &(struct namespace_request){request->name, request->description,
                                       request->creator_request_id, request, request->properties,
                                       true, &response.base, vpc_id}));
}

static int update_namespace(struct apply *a, const char *id,
                            const Discovery__NamespaceChange *change, ProtobufCMessage *response)
{
    scope(namespace_record_free) State__Namespace *record = NULL;
    int r = apply_find(a, &namespace_kind, id, &record);

    if (r != 0)
        return out_up(r);
    if (change && change->description)
        text_set(&record->description, change->description);
    record->ttl_s = soa_ttl(change ? change->properties : NULL, record->ttl_s);
    r = respond_operation(a, response, DISCOVERY_UPDATE_NAMESPACE, record->seq, "");
    return err_up(r < 0 ? r : table_put_namespace(a->txn, record));
}

static int update_http(struct apply *a, const Discovery__UpdateHttpNamespaceRequest *request)
{
    Discovery__UpdateHttpNamespaceResponse response =
        DISCOVERY__UPDATE_HTTP_NAMESPACE_RESPONSE__INIT;

    return out_up(update_namespace(a, request->id, request->namespace_, &response.base));
}

static int update_dns(struct apply *a, const Discovery__UpdatePrivateDnsNamespaceRequest *request)
{
    Discovery__UpdatePrivateDnsNamespaceResponse response =
        DISCOVERY__UPDATE_PRIVATE_DNS_NAMESPACE_RESPONSE__INIT;

    return out_up(update_namespace(a, request->id, request->namespace_, &response.base));
}

static int delete_namespace(struct apply *a, const Discovery__DeleteNamespaceRequest *request)
{
    Discovery__DeleteNamespaceResponse response = DISCOVERY__DELETE_NAMESPACE_RESPONSE__INIT;
    scope(namespace_record_free) State__Namespace *record = NULL;
    int r = apply_find(a, &namespace_kind, request->id, &record);

    if (r != 0)
        return out_up(r);
    if (record->service_count > 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_IN_USE,
                            "The namespace %.253s has services: delete them first.", record->name);
    r = respond_operation(a, &response.base, DISCOVERY_DELETE_NAMESPACE, record->seq, "");
    if (r == 0)
        r = table_del_namespace(a->txn, record);
    return err_up(r < 0 ? r : map_record_layout_change(a));
}

/* ---- services */

static int put_registry(struct apply *a, const State__Registry *record)
{
    if (state__registry__get_packed_size(record) > REGISTRY_BYTES_MAX)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_LIMIT_EXCEEDED,
                            "The service and its instances are too large to store.");
    return err_up(table_put_registry(a->txn, record));
}

static int respond_service(struct apply *a, const State__Registry *record)
{
    Discovery__CreateServiceResponse response = DISCOVERY__CREATE_SERVICE_RESPONSE__INIT;
    const State__Settings *settings;
    int r = apply_settings(a, &settings);

    if (r < 0)
        return err_up(r);
    response.service = discovery_service(settings, record);
    apply_answer(a, &response.base);
    discovery__service__free_unpacked(response.service, NULL);
    return 0;
}

static int handle_existing_registry(struct apply *a, const State__Registry *existing,
                                    const char *creator)
{
    if (!creator || !*creator || strcmp(creator, existing->creator_request_id) != 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_REGISTRY_ALREADY_EXISTS,
                            "The service %.253s already exists in this namespace.", existing->name);
    return out_up(respond_service(a, existing));
}

static State__Registry *registry_new(const struct apply *a,
                                     const State__Namespace *namespace_record,
                                     const Discovery__CreateServiceRequest *request)
{
    State__Registry *record = mem_new(State__Registry);

    state__registry__init(record);
    record->seq = new_seq(a);
    record->namespace_seq = namespace_record->seq;
    record->created_ms = a->now_ms;
    text_set(&record->name, request->name);
    text_set(&record->description, request->description);
    text_set(&record->creator_request_id, request->creator_request_id);
    if (request->dns_config)
        record->dns = (Discovery__DnsConfig *)message_copy(&request->dns_config->base);
    if (request->health_check_custom_config)
        record->health = (Discovery__HealthCheckCustomConfig *)message_copy(
            &request->health_check_custom_config->base);
    return record;
}

static int check_fits_namespace(struct apply *a, const State__Namespace *namespace_record,
                                const Discovery__CreateServiceRequest *request)
{
    if (!discovery_name_is_valid(request->name) ||
        strlen(request->name) + 1 + strlen(namespace_record->name) > LIMIT_DISCOVERY_NAME_CHARS)
        return invalid(a, "Name is invalid, or too long together with the namespace's name.");
    if (request->dns_config && !namespace_record->dns)
        return invalid(a, "DnsConfig: the namespace is not a DNS namespace.");
    return 0;
}

static int create_service(struct apply *a, const Discovery__CreateServiceRequest *request)
{
    const char *id = !request->namespace_id && request->dns_config
                         ? request->dns_config->namespace_id
                         : request->namespace_id;
    scope(namespace_record_free) State__Namespace *namespace_record = NULL;
    scope(registry_record_free) State__Registry *record = NULL;
    int r = apply_find(a, &namespace_kind, id, &namespace_record);

    if (r == 0)
        r = check_fits_namespace(a, namespace_record, request);
    if (r != 0)
        return out_up(r);
    r = table_registry_by_name(a->txn, namespace_record->seq, request->name, &record);
    if (r <= 0)
        return r < 0 ? err_up(r)
                     : out_up(handle_existing_registry(a, record, request->creator_request_id));
    r = quota_check(a, &registry_table);
    if (r != 0)
        return out_up(r);
    record = registry_new(a, namespace_record, request);
    r = tags_change(a, NULL, record, request);
    if (r == 0)
        r = put_registry(a, record);
    if (r == 0)
        r = respond_service(a, record);
    if (r != 0)
        return out_up(r);
    namespace_record->service_count++;
    return err_up(table_put_namespace(a->txn, namespace_record));
}

/* Only the DNS records can be changed; the namespace and routing policy are kept. */
static void change_dns(State__Registry *record, const Discovery__DnsConfig *change)
{
    Discovery__DnsConfig *dns = (Discovery__DnsConfig *)message_copy(&change->base);

    message_set_text(&dns->namespace_id, mem_string(record->dns->namespace_id));
    message_set_text(&dns->routing_policy, mem_string(record->dns->routing_policy));
    discovery__dns_config__free_unpacked(record->dns, NULL);
    record->dns = dns;
}

static int check_dns_change(struct apply *a, const State__Registry *record,
                            const Discovery__DnsConfig *change)
{
    if (!record->dns)
        return invalid(a, "DnsConfig: the service was created without DNS.");
    if (!discovery_record(change, DISCOVERY_CNAME) !=
        !discovery_record(record->dns, DISCOVERY_CNAME))
        return invalid(a, "DnsConfig: a CNAME record cannot be added or removed.");
    if (record->virtual_address && !discovery_record(change, DISCOVERY_A))
        return invalid(
            a, "DnsConfig: an ECS service with the tag cais:virtual-address needs the A record.");
    return 0;
}

static int update_service(struct apply *a, const Discovery__UpdateServiceRequest *request)
{
    Discovery__UpdateServiceResponse response = DISCOVERY__UPDATE_SERVICE_RESPONSE__INIT;
    const Discovery__ServiceChange *change = request->service;
    scope(registry_record_free) State__Registry *record = NULL;
    int r = apply_find(a, &registry_kind, request->id, &record);

    if (r == 0 && change && change->dns_config)
        r = check_dns_change(a, record, change->dns_config);
    if (r != 0)
        return out_up(r);
    if (change && change->description)
        text_set(&record->description, change->description);
    if (change && change->dns_config)
        change_dns(record, change->dns_config);
    r = put_registry(a, record);
    return r != 0 ? out_up(r)
                  : respond_operation(a, &response.base, DISCOVERY_UPDATE_SERVICE, record->seq, "");
}

static int delete_service(struct apply *a, const Discovery__DeleteServiceRequest *request)
{
    scope(registry_record_free) State__Registry *record = NULL;
    scope(namespace_record_free) State__Namespace *namespace_record = NULL;
    int r = apply_find(a, &registry_kind, request->id, &record);

    if (r != 0)
        return out_up(r);
    if (record->owner_seq != 0 || record->n_service_seqs > 0 || record->n_instances > 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_IN_USE,
                            "The service %.253s has instances: %s", record->name,
                            record->n_instances == 0 || record->n_service_seqs > 0
                                ? "delete the ECS service first."
                                : "deregister them first.");
    r = table_get(a->txn, &namespace_table, key_number(record->namespace_seq), &namespace_record);
    if (r != 0 || namespace_record->service_count == 0)
        return r < 0 ? err_up(r) : err_new(-EUCLEAN);
    namespace_record->service_count--;
    r = table_put_namespace(a->txn, namespace_record);
    return r < 0 ? err_up(r) : err_up(table_del_registry(a->txn, record));
}

/* ---- instances */

static size_t find_instance_at(const State__Registry *record, const char *id)
{
    size_t at = 0;

    while (at < record->n_instances && strcmp(record->instances[at]->id, id) != 0)
        at++;
    return at;
}

static Discovery__Instance *instance_new(const Discovery__RegisterInstanceRequest *request)
{
    Discovery__Instance instance = DISCOVERY__INSTANCE__INIT;

    instance.id = request->instance_id;
    instance.creator_request_id = request->creator_request_id;
    instance.attributes = request->attributes;
    instance.n_attributes = request->n_attributes;
    return (Discovery__Instance *)message_copy(&instance.base);
}

/* Clear the instance's unhealthy status. */
static void clear_unhealthy(State__Registry *record, const char *id)
{
    size_t kept = 0;

    for (size_t i = 0; i < record->n_unhealthy; i++) {
        if (strcmp(record->unhealthy[i], id) == 0)
            free(record->unhealthy[i]);
        else
            record->unhealthy[kept++] = record->unhealthy[i];
    }
    record->n_unhealthy = kept;
}

/* Return 0 if the name is directly in a namespace, and the cluster's level allows an alias of it.
 */
static int find_other_namespace(struct apply *a, const char *name)
{
    scope(namespace_record_free) State__Namespace *domain = NULL;
    const char *dot = discovery_name_is_valid(name) ? strchr(name, '.') : NULL;
    int r = dot ? table_namespace_by_name(a->txn, dot + 1, &domain) : TABLE_ABSENT;

    if (r < 0)
        return err_up(r);
    return r == 0 && domain->dns && !apply_is_before(a, LEVEL_FOREIGN_ALIASES) ? 0 : TABLE_ABSENT;
}

/* Clients' resolvers do not follow a CNAME, and managers can follow only their own names. */
static int check_alias(struct apply *a, const State__Registry *record,
                       const Discovery__RegisterInstanceRequest *request)
{
    const Discovery__Instance instance = {.attributes = request->attributes,
                                          .n_attributes = request->n_attributes};
    const char *target = discovery_attribute(&instance, DISCOVERY_ALIAS);
    scope(namespace_record_free) State__Namespace *domain = NULL;
    int r = table_get(a->txn, &namespace_table, key_number(record->namespace_seq), &domain);

    if (r != 0)
        return r < 0 ? err_up(r) : err_new(-EUCLEAN);
    if (discovery_name_is_valid(target) && discovery_name_is_in(target, domain->name) &&
        strlen(target) > strlen(domain->name))
        return 0;
    r = find_other_namespace(a, target);
    if (r <= 0)
        return err_up(r);
    return apply_refuse(
        a, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT,
        DISCOVERY_ALIAS " must be a name in the same namespace, such as web.%.253s.", domain->name);
}

static int register_instance(struct apply *a, const Discovery__RegisterInstanceRequest *request)
{
    Discovery__RegisterInstanceResponse response = DISCOVERY__REGISTER_INSTANCE_RESPONSE__INIT;
    scope(registry_record_free) State__Registry *record = NULL;
    size_t at;
    int r = apply_find(a, &registry_kind, request->service_id, &record);

    if (r == 0 && (!request->instance_id || !*request->instance_id))
        r = invalid(a, "The instance has no id.");
    if (r == 0 && record->owner_seq != 0)
        r = invalid(a, "The service is managed by ECS: its instances are the tasks of a Service "
                       "Connect endpoint.");
    if (r == 0 && record->virtual_address)
        r = invalid(a, "The service is the name of an ECS service with the tag "
                       "cais:virtual-address, and can have no other instances.");
    if (r == 0 && discovery_record(record->dns, DISCOVERY_CNAME))
        r = check_alias(a, record, request);
    if (r != 0)
        return out_up(r);
    at = find_instance_at(record, request->instance_id);
    if (at == LIMIT_INSTANCES)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_LIMIT_EXCEEDED,
                            "A service can have at most %u manually registered instances.",
                            LIMIT_INSTANCES);
    if (at == record->n_instances)
        record->instances =
            mem_resize(record->instances, ++record->n_instances, sizeof *record->instances);
    else
        discovery__instance__free_unpacked(record->instances[at], NULL);
    record->instances[at] = instance_new(request);
    clear_unhealthy(record, request->instance_id);
    r = put_registry(a, record);
    return r != 0 ? out_up(r)
                  : respond_operation(a, &response.base, DISCOVERY_REGISTER_INSTANCE, record->seq,
                                      request->instance_id);
}

static int deregister_instance(struct apply *a, const Discovery__DeregisterInstanceRequest *request)
{
    Discovery__DeregisterInstanceResponse response = DISCOVERY__DEREGISTER_INSTANCE_RESPONSE__INIT;
    scope(registry_record_free) State__Registry *record = NULL;
    const char *id = request->instance_id ? request->instance_id : "";
    size_t at;
    int r = apply_find(a, &registry_kind, request->service_id, &record);

    if (r != 0)
        return out_up(r);
    at = find_instance_at(record, id);
    if (at == record->n_instances)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INSTANCE_NOT_FOUND,
                            "The instance %.64s is not registered.", id);
    clear_unhealthy(record, id);
    discovery__instance__free_unpacked(record->instances[at], NULL);
    record->n_instances--;
    memmove(record->instances + at, record->instances + at + 1,
            (record->n_instances - at) * sizeof *record->instances);
    r = respond_operation(a, &response.base, DISCOVERY_DEREGISTER_INSTANCE, record->seq,
                          request->instance_id);
    return err_up(r < 0 ? r : table_put_registry(a->txn, record));
}

/* Applies only to manually registered instances. A task's health comes from its containers. */
static int update_health(struct apply *a,
                         const Discovery__UpdateInstanceCustomHealthStatusRequest *request)
{
    scope(registry_record_free) State__Registry *record = NULL;
    const char *id = request->instance_id ? request->instance_id : "";
    int r = apply_find(a, &registry_kind, request->service_id, &record);

    if (r != 0)
        return out_up(r);
    if (!record->health)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_CUSTOM_HEALTH_NOT_FOUND,
                            "The service was created without HealthCheckCustomConfig.");
    if (find_instance_at(record, id) == record->n_instances)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INSTANCE_NOT_FOUND,
                            "The instance %.64s is not registered.", id);
    clear_unhealthy(record, id);
    if (text_equals(request->status, "UNHEALTHY"))
        ADD(record, unhealthy, mem_string(id));
    return out_up(put_registry(a, record));
}

/* ---- tags */

/* Apply TagResource or UntagResource. */
static int change_tags(struct apply *a, const void *request)
{
    scope(message_free) ProtobufCMessage *record = NULL;
    int r = discovery_find_tagged(a->txn, field_text(request, "resource_arn"), &record,
                                  &a->result->problem);

    if (r == 0)
        r = tags_change(a, "TooManyTagsException", record, request);
    if (r != 0)
        return r > 0 ? APPLY_REFUSED : err_up(r);
    return record->descriptor == namespace_table.type
               ? err_up(table_put_namespace(a->txn, (State__Namespace *)record))
               : out_up(put_registry(a, (State__Registry *)record));
}

int apply_change_discovery(struct apply *a, const void *message)
{
    const Command__ChangeDiscovery *body = message;

#define CHANGE(CASE, member, change)                                                               \
    case COMMAND__CHANGE_DISCOVERY__REQUEST_##CASE:                                                \
        return out_up(change(a, body->member));

    switch (body->request_case) {
        CHANGE(CREATE_HTTP_NAMESPACE, create_http_namespace, create_http)
        CHANGE(CREATE_PRIVATE_DNS_NAMESPACE, create_private_dns_namespace, create_dns)
        CHANGE(UPDATE_HTTP_NAMESPACE, update_http_namespace, update_http)
        CHANGE(UPDATE_PRIVATE_DNS_NAMESPACE, update_private_dns_namespace, update_dns)
        CHANGE(DELETE_NAMESPACE, delete_namespace, delete_namespace)
        CHANGE(CREATE_SERVICE, create_service, create_service)
        CHANGE(UPDATE_SERVICE, update_service, update_service)
        CHANGE(DELETE_SERVICE, delete_service, delete_service)
        CHANGE(REGISTER_INSTANCE, register_instance, register_instance)
        CHANGE(DEREGISTER_INSTANCE, deregister_instance, deregister_instance)
        CHANGE(UPDATE_INSTANCE_CUSTOM_HEALTH_STATUS, update_instance_custom_health_status,
               update_health)
        CHANGE(TAG_RESOURCE, tag_resource, change_tags)
        CHANGE(UNTAG_RESOURCE, untag_resource, change_tags)
    default:
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SERVER,
                            "The command has an unknown request type.");
    }
#undef CHANGE
}
