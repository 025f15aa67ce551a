/* Handles AWS Cloud Map's read operations. Apply builds the responses of the others. */
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/cloudmap/api.h"
#include "server/api/cloudmap/endpoints.h"
#include "server/api/cloudmap/names.h"
#include "server/api/cloudmap/tables.h"
#include "server/api/kit/paging.h"
#include "server/api/kit/tag_list.h"
#include "server/base/text.h"
#include "storage/log.h"

enum {
    PAGE = 100, /* Default MaxResults of list operations and, below, of DiscoverInstances. */
    DISCOVER_DEFAULT_MAX = 100,
};

/* ---- namespaces */

static Discovery__NamespaceProperties *properties_of(const State__Namespace *record)
{
    Discovery__NamespaceProperties *properties = mem_new(Discovery__NamespaceProperties);

    discovery__namespace_properties__init(properties);
    properties->http_properties = mem_new(Discovery__HttpProperties);
    discovery__http_properties__init(properties->http_properties);
    properties->http_properties->http_name = mem_string(record->name);
    if (!record->dns)
        return properties;
    properties->dns_properties = mem_new(Discovery__DnsProperties);
    discovery__dns_properties__init(properties->dns_properties);
    properties->dns_properties->soa = mem_new(Discovery__Soa);
    discovery__soa__init(properties->dns_properties->soa);
    SET(properties->dns_properties->soa, ttl, record->ttl_s);
    /* Terraform requires a hosted zone id. It has no other use, as there is no Route 53. */
    properties->dns_properties->hosted_zone_id = discovery_id(DISCOVERY_NAMESPACE, record->seq);
    return properties;
}

static Discovery__Namespace *namespace_of(const struct render *render,
                                          const State__Namespace *record)
{
    Discovery__Namespace *shown = mem_new(Discovery__Namespace);

    discovery__namespace__init(shown);
    shown->id = discovery_id(DISCOVERY_NAMESPACE, record->seq);
    shown->arn = discovery_arn(render->settings, DISCOVERY_NAMESPACE, record->seq);
    shown->name = mem_string(record->name);
    shown->type = mem_string(record->dns ? "DNS_PRIVATE" : "HTTP");
    if (*record->description)
        shown->description = mem_string(record->description);
    if (*record->creator_request_id)
        shown->creator_request_id = mem_string(record->creator_request_id);
    SET(shown, service_count, as_count(record->service_count));
    shown->properties = properties_of(record);
    SET_TIME(shown, create_date, record->created_ms);
    return shown;
}

int render_get_namespace(struct render *render)
{
    const Discovery__GetNamespaceRequest *request = render->request;
    Discovery__GetNamespaceResponse *response = render->response;
    scope(namespace_record_free) State__Namespace *record = NULL;
    int r = render_find(render, &namespace_kind, request->id, &record);

    if (r == 0)
        response->namespace_ = namespace_of(render, record);
    return render_up(r);
}

/* ---- list operations */

static bool filters_match(size_t count, Discovery__Filter *const *filters, const char *name,
                          const char *value)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(filters[i]->name, name) == 0 &&
            !text_in_array(value, filters[i]->values, filters[i]->n_values))
            return false;
    return true;
}

/* Remove a member that Cloud Map's list responses do not include. */
static void omit_member(char **member)
{
    free(*member);
    *member = NULL;
}

static bool namespace_matches(const void *message, const void *item)
{
    const Discovery__ListNamespacesRequest *request = message;
    const State__Namespace *record = item;

    return filters_match(request->n_filters, request->filters, "NAME", record->name) &&
           filters_match(request->n_filters, request->filters, "HTTP_NAME", record->name) &&
           filters_match(request->n_filters, request->filters, "TYPE",
                         record->dns ? "DNS_PRIVATE" : "HTTP");
}

int render_list_namespaces(struct render *render)
{
    const Discovery__ListNamespacesRequest *request = render->request;
    Discovery__ListNamespacesResponse *response = render->response;
    scope(page_fini) struct page page =
        page_begin(render, scan_all(render->txn, &namespace_table), request->next_token,
                   PAGE_SIZE_OR(request, PAGE));
    const State__Namespace *record;

    page.filter = namespace_matches;
    while (page_next(&page, &record)) {
        Discovery__Namespace *shown = namespace_of(render, record);

        omit_member(&shown->creator_request_id);
        ADD(response, namespaces, shown);
    }
    return page_end(&page, &response->next_token);
}

static bool registry_matches(const void *message, const void *item)
{
    const Discovery__ListServicesRequest *request = message;
    const State__Registry *record = item;
    scope(text_free) char *namespace_id = discovery_id(DISCOVERY_NAMESPACE, record->namespace_seq);

    return filters_match(request->n_filters, request->filters, "NAMESPACE_ID", namespace_id);
}

int render_list_registries(struct render *render)
{
    const Discovery__ListServicesRequest *request = render->request;
    Discovery__ListServicesResponse *response = render->response;
    static const struct page_format format = {.listing = "ListDiscoveryServices"};
    scope(page_fini) struct page page =
        page_begin_as(render, &format, scan_all(render->txn, &registry_table), request->next_token,
                      PAGE_SIZE_OR(request, PAGE));
    const State__Registry *record;

    page.filter = registry_matches;
    while (page_next(&page, &record)) {
        Discovery__Service *shown = discovery_service(render->settings, record);

        omit_member(&shown->namespace_id);
        omit_member(&shown->creator_request_id);
        ADD(response, services, shown);
    }
    return page_end(&page, &response->next_token);
}

/* ---- services and their instances */

int render_get_registry(struct render *render)
{
    const Discovery__GetServiceRequest *request = render->request;
    Discovery__GetServiceResponse *response = render->response;
    scope(registry_record_free) State__Registry *record = NULL;
    scope(endpoints_fini) struct endpoints endpoints = {0};
    int r = render_find(render, &registry_kind, request->id, &record);

    if (r == 0)
        r = endpoints_read(render->txn, render->settings, record, &endpoints);
    if (r != 0)
        return render_up(r);
    response->service = discovery_service(render->settings, record);
    SET(response->service, instance_count, (int32_t)endpoints.count);
    return 0;
}

int render_get_instance(struct render *render)
{
    const Discovery__GetInstanceRequest *request = render->request;
    Discovery__GetInstanceResponse *response = render->response;
    scope(registry_record_free) State__Registry *record = NULL;
    scope(endpoints_fini) struct endpoints endpoints = {0};
    int r = render_find(render, &registry_kind, request->service_id, &record);

    if (r == 0)
        r = endpoints_read(render->txn, render->settings, record, &endpoints);
    if (r != 0)
        return render_up(r);
    for (size_t i = 0; i < endpoints.count && !response->instance; i++)
        if (strcmp(endpoints.items[i].instance->id, request->instance_id) == 0)
            response->instance = steal(endpoints.items[i].instance);
    return response->instance ? 0
                              : render_refuse(render, COMMAND__ERROR_CODE__ERROR_INSTANCE_NOT_FOUND,
                                              "There is no instance %.64s.", request->instance_id);
}

static int by_id(const void *one, const void *other)
{
    return strcmp(((const struct endpoint *)one)->instance->id,
                  ((const struct endpoint *)other)->instance->id);
}

/* Instances come and go between requests, so a list of several pages is sorted by id. */
static const struct page_format by_instance = {.holds_next = true};

/* Read a service's instances, and advance *first to the index at which the page starts. */
static int read_instances(const struct page *page, const char *service_id, struct endpoints *all,
                          size_t *first)
{
    scope(registry_record_free) State__Registry *record = NULL;
    int r = render_find(page->render, &registry_kind, service_id, &record);

    if (r == 0)
        r = endpoints_read(page->render->txn, page->render->settings, record, all);
    if (r != 0 || all->count == 0 || (page->after.len == 0 && all->count <= page->size))
        return render_up(r);
    qsort(all->items, all->count, sizeof *all->items, by_id);
    while (*first < all->count &&
           strcmp(all->items[*first].instance->id, page_after_text(page)) < 0)
        ++*first;
    return 0;
}

int render_list_instances(struct render *render)
{
    const Discovery__ListInstancesRequest *request = render->request;
    Discovery__ListInstancesResponse *response = render->response;
    scope(endpoints_fini) struct endpoints endpoints = {0};
    struct page page;
    size_t i = 0;
    int r =
        page_open(&page, render, &by_instance, request->next_token, PAGE_SIZE_OR(request, PAGE));

    if (r == 0)
        r = read_instances(&page, request->service_id, &endpoints, &i);
    for (; i < endpoints.count && !page.more; i++) {
        struct endpoint *endpoint = &endpoints.items[i];

        omit_member(&endpoint->instance->creator_request_id);
        if (page_accept_text(&page, endpoint->instance->id))
            ADD(response, instances, steal(endpoint->instance));
    }
    return r != 0 ? render_up(r) : page_end(&page, &response->next_token);
}

/* ---- GetInstancesHealthStatus */

static char *health_text(const struct endpoint *endpoint)
{
    return mem_string(endpoint->is_healthy ? "HEALTHY" : "UNHEALTHY");
}

int render_get_instances_health_status(struct render *render)
{
    const Discovery__GetInstancesHealthStatusRequest *request = render->request;
    Discovery__GetInstancesHealthStatusResponse *response = render->response;
    scope(endpoints_fini) struct endpoints endpoints = {0};
    struct page page;
    size_t i = 0;
    int r =
        page_open(&page, render, &by_instance, request->next_token, PAGE_SIZE_OR(request, PAGE));

    if (r == 0)
        r = read_instances(&page, request->service_id, &endpoints, &i);
    for (; i < endpoints.count && !page.more; i++) {
        const struct endpoint *endpoint = &endpoints.items[i];

        if (request->n_instances > 0 &&
            !text_in_array(endpoint->instance->id, request->instances, request->n_instances))
            continue;
        if (page_accept_text(&page, endpoint->instance->id))
            ADD(response, status, render_entry(endpoint->instance->id, health_text(endpoint)));
    }
    if (r == 0 && response->n_status == 0 && request->n_instances > 0)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INSTANCE_NOT_FOUND,
                             "There is no instance %.64s.", request->instances[0]);
    return r != 0 ? render_up(r) : page_end(&page, &response->next_token);
}

/* ---- DiscoverInstances */

#define OR_ELSE_ALL "HEALTHY_OR_ELSE_ALL"

static bool has_all(const Discovery__Instance *instance, size_t count, Ecs__MapEntry *const *wanted)
{
    for (size_t i = 0; i < count; i++) {
        const char *value = discovery_attribute(instance, wanted[i]->key);

        if (!value || strcmp(value, wanted[i]->value) != 0)
            return false;
    }
    return true;
}

static bool has_health(const struct endpoint *endpoint, const char *health)
{
    if (strcmp(health, "HEALTHY") == 0)
        return endpoint->is_healthy;
    return strcmp(health, "UNHEALTHY") != 0 || !endpoint->is_healthy;
}

static bool is_wanted(const struct endpoint *endpoint,
                      const Discovery__DiscoverInstancesRequest *request, bool with_optional)
{
    return has_health(endpoint, request->health_status ? request->health_status : OR_ELSE_ALL) &&
           has_all(endpoint->instance, request->n_query_parameters, request->query_parameters) &&
           (!with_optional || has_all(endpoint->instance, request->n_optional_parameters,
                                      request->optional_parameters));
}

/* Moves the attributes out of the instance. */
static Discovery__HttpInstance *http_instance(const struct endpoint *endpoint,
                                              const State__Namespace *namespace_record,
                                              const State__Registry *record)
{
    Discovery__HttpInstance *shown = mem_new(Discovery__HttpInstance);

    discovery__http_instance__init(shown);
    shown->instance_id = mem_string(endpoint->instance->id);
    shown->namespace_name = mem_string(namespace_record->name);
    shown->service_name = mem_string(record->name);
    shown->health_status = health_text(endpoint);
    MOVE_LIST(shown, attributes, endpoint->instance, attributes);
    return shown;
}

/* Select the instances that also match the optional parameters, or ignore those parameters if no
 * instance matches. */
static void select_instances(Discovery__DiscoverInstancesResponse *response,
                             const Discovery__DiscoverInstancesRequest *request,
                             struct endpoints *endpoints, const State__Namespace *namespace_record,
                             const State__Registry *record)
{
    size_t max = PAGE_SIZE_OR(request, DISCOVER_DEFAULT_MAX);
    bool with_optional = false;

    if (!request->health_status || strcmp(request->health_status, OR_ELSE_ALL) == 0)
        endpoints_prefer_healthy(endpoints);
    for (size_t i = 0; i < endpoints->count; i++)
        with_optional |= is_wanted(&endpoints->items[i], request, true);
    for (size_t i = 0; i < endpoints->count && response->n_instances < max; i++) {
        struct endpoint *endpoint = &endpoints->items[i];

        if (is_wanted(endpoint, request, with_optional))
            ADD(response, instances, http_instance(endpoint, namespace_record, record));
    }
}

int render_discover_instances(struct render *render)
{
    const Discovery__DiscoverInstancesRequest *request = render->request;
    Discovery__DiscoverInstancesResponse *response = render->response;
    struct log_applied applied = {0};
    scope(namespace_record_free) State__Namespace *namespace_record = NULL;
    scope(registry_record_free) State__Registry *record = NULL;
    scope(endpoints_fini) struct endpoints endpoints = {0};
    int r = table_namespace_by_name(render->txn, request->namespace_name, &namespace_record);

    if (r > 0)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_NAMESPACE_NOT_FOUND,
                             "There is no namespace %.253s.", request->namespace_name);
    if (r == 0)
        r = table_registry_by_name(render->txn, namespace_record->seq, request->service_name,
                                   &record);
    if (r > 0)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_REGISTRY_NOT_FOUND,
                             "There is no service %.253s in %.253s.", request->service_name,
                             namespace_record->name);
    if (r == 0)
        r = endpoints_read(render->txn, render->settings, record, &endpoints);
    if (r == 0)
        r = log_applied_get(render->txn, &applied);
    if (r < 0)
        return err_up(r);
    select_instances(response, request, &endpoints, namespace_record, record);
    SET(response, instances_revision, (int64_t)applied.index); /* Increases with every change. */
    return 0;
}

/* ---- GetOperation, ListTagsForResource */

/* The id of a CREATE_NAMESPACE operation has no time, so take it from the namespace's record. */
static int set_creation_dates(struct txn *txn, Discovery__Operation *operation)
{
    scope(namespace_record_free) State__Namespace *record = NULL;
    int r = namespace_kind.find(txn, operation->targets[0]->value, &record);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    SET_TIME(operation, create_date, record->created_ms);
    SET_TIME(operation, update_date, record->created_ms);
    return 0;
}

int render_get_operation(struct render *render)
{
    const Discovery__GetOperationRequest *request = render->request;
    Discovery__GetOperationResponse *response = render->response;

    response->operation = discovery_operation(request->operation_id);
    if (!response->operation)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_OPERATION_NOT_FOUND,
                             "There is no operation %.64s.", request->operation_id);
    if (strcmp(response->operation->type, "CREATE_NAMESPACE") == 0)
        return err_up(set_creation_dates(render->txn, response->operation));
    return 0;
}

int render_list_discovery_tags(struct render *render)
{
    const Discovery__ListTagsForResourceRequest *request = render->request;
    scope(message_free) ProtobufCMessage *record = NULL;
    int r = discovery_find_tagged(render->txn, request->resource_arn, &record, &render->problem);

    if (r != 0)
        return r > 0 ? RENDER_PROBLEM : err_up(r);
    tags_move(render->response, record);
    return 0;
}
