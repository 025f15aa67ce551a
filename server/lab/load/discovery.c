#include "server/lab/load/discovery.h"

#include <ldns/ldns.h>
#include <string.h>
#include <uv.h>

#include "server/base/mem.h"
#include "server/base/must.h"

enum { POLL_INTERVAL_MS = 250, API_TIMEOUT_MS = 1000, DNS_TIMEOUT_US = 300 * 1000 };
enum { DNS_PORT_OFFSET = 3 }; /* From the port of a manager's API. */

struct discovery {
    char *endpoint, *service;    /* For tasks. */
    const struct layout *layout; /* For nodes; otherwise NULL. */
    struct service_entry entry;
    uv_thread_t thread;
    uv_mutex_t mutex; /* Guards the fields below. */
    uv_cond_t stop_cond;
    bool stopping;
    struct sockaddr_in *addresses;
    size_t count;
};

bool discovery_parse_address(const char *text, struct sockaddr_in *out)
{
    const char *colon = strchr(text, ':');
    scope(text_free) char *host = mem_format("%.*s", (int)strcspn(text, ":"), text);
    long port = colon ? strtol(colon + 1, NULL, 10) : 0;

    return port > 0 && port <= UINT16_MAX && uv_ip4_addr(host, (int)port, out) == 0;
}

/* Both of these return NULL if no manager responds. The caller frees the result. */

static struct sockaddr_in *query_tasks(const struct discovery *discovery, size_t *out_count)
{
    const struct service_api api = {discovery->endpoint, API_TIMEOUT_MS, true};
    struct sockaddr_in *addresses;
    struct service_tasks tasks;

    if (!service_tasks_list(&api, discovery->service, &tasks))
        return NULL;
    addresses = mem_new_array(struct sockaddr_in, tasks.count + 1);
    *out_count = 0;
    for (size_t i = 0; i < tasks.count; i++)
        if (tasks.all[i].address &&
            discovery_parse_address(tasks.all[i].address, &addresses[*out_count]))
            ++*out_count;
    service_tasks_fini(&tasks);
    return addresses;
}

static struct sockaddr_in *query_nodes(const struct layout *layout,
                                       const struct service_entry *entry, size_t *out_count)
{
    ldns_resolver *resolver = ldns_resolver_new();
    ldns_rdf *name = ldns_dname_new_frm_str(entry->dns_name);
    struct sockaddr_in *addresses = NULL;
    ldns_pkt *response = NULL;

    mem_must_have(resolver);
    ldns_resolver_set_port(resolver, (uint16_t)(layout->options.api_port + DNS_PORT_OFFSET));
    ldns_resolver_set_timeout(resolver, (struct timeval){.tv_usec = DNS_TIMEOUT_US});
    ldns_resolver_set_retry(resolver, 1);
    for (size_t i = 0; i < layout->manager_count; i++) {
        ldns_rdf *server =
            ldns_rdf_new_frm_data(LDNS_RDF_TYPE_A, sizeof(struct in_addr), &layout->nodes[i].real);

        mem_must_have(server);
        ldns_resolver_push_nameserver(resolver, server);
        ldns_rdf_deep_free(server);
    }
    if (name)
        response = ldns_resolver_query(resolver, name, LDNS_RR_TYPE_A, LDNS_RR_CLASS_IN, 0);
    *out_count = 0;
    for (size_t i = 0; response && i < ldns_rr_list_rr_count(ldns_pkt_answer(response)); i++) {
        const ldns_rdf *host = ldns_rr_a_address(ldns_rr_list_rr(ldns_pkt_answer(response), i));

        if (!host || ldns_rdf_size(host) != sizeof(struct in_addr))
            continue;
        addresses = mem_resize(addresses, *out_count + 1, sizeof *addresses);
        addresses[*out_count] = entry->address;
        memcpy(&addresses[(*out_count)++].sin_addr, ldns_rdf_data(host), sizeof(struct in_addr));
    }
    ldns_pkt_free(response);
    ldns_rdf_deep_free(name);
    ldns_resolver_deep_free(resolver);
    return addresses;
}

bool discovery_resolve(const struct layout *layout, struct service_entry *entry)
{
    size_t count = 0;
    struct sockaddr_in *nodes = entry->is_contested ? query_nodes(layout, entry, &count) : NULL;

    if (count > 0)
        entry->address = nodes[0];
    free(nodes);
    return count > 0 || !entry->is_contested;
}

/* ---- polling */

static void refresh(struct discovery *discovery)
{
    size_t count;
    struct sockaddr_in *addresses = discovery->layout
                                        ? query_nodes(discovery->layout, &discovery->entry, &count)
                                        : query_tasks(discovery, &count);

    if (!addresses)
        return;
    uv_mutex_lock(&discovery->mutex);
    free(discovery->addresses);
    discovery->addresses = addresses;
    discovery->count = count;
    uv_mutex_unlock(&discovery->mutex);
}

/* Sleep until the next poll. Returns false if the thread must stop. */
static bool wait_interval(struct discovery *discovery)
{
    bool keep_running;

    uv_mutex_lock(&discovery->mutex);
    if (!discovery->stopping)
        (void)uv_cond_timedwait(&discovery->stop_cond, &discovery->mutex,
                                POLL_INTERVAL_MS * UINT64_C(1000000));
    keep_running = !discovery->stopping;
    uv_mutex_unlock(&discovery->mutex);
    return keep_running;
}

static void run(void *context)
{
    while (wait_interval(context))
        refresh(context);
}

static struct discovery *start_polling(struct discovery *discovery)
{
    must_succeed(uv_mutex_init(&discovery->mutex));
    must_succeed(uv_cond_init(&discovery->stop_cond));
    refresh(discovery);
    must_succeed(uv_thread_create(&discovery->thread, run, discovery));
    return discovery;
}

struct discovery *discovery_new(const char *endpoint, const char *service)
{
    struct discovery *discovery = mem_new(struct discovery);

    discovery->endpoint = mem_string(endpoint);
    discovery->service = mem_string(service);
    return start_polling(discovery);
}

struct discovery *discovery_new_for_nodes(const struct layout *layout,
                                          const struct service_entry *entry)
{
    struct discovery *discovery = mem_new(struct discovery);

    discovery->layout = layout;
    discovery->entry = *entry;
    return start_polling(discovery);
}

void discovery_free(struct discovery *discovery)
{
    if (!discovery)
        return;
    uv_mutex_lock(&discovery->mutex);
    discovery->stopping = true;
    uv_cond_signal(&discovery->stop_cond);
    uv_mutex_unlock(&discovery->mutex);
    must_succeed(uv_thread_join(&discovery->thread));
    uv_cond_destroy(&discovery->stop_cond);
    uv_mutex_destroy(&discovery->mutex);
    free(discovery->addresses);
    free(discovery->endpoint);
    free(discovery->service);
    free(discovery);
}

size_t discovery_pick(struct discovery *discovery, size_t turn, struct sockaddr_in *out)
{
    size_t count;

    uv_mutex_lock(&discovery->mutex);
    count = discovery->count;
    if (count > 0)
        *out = discovery->addresses[turn % count];
    uv_mutex_unlock(&discovery->mutex);
    return count;
}
