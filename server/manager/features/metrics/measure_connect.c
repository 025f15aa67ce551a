/* Service Connect metrics, derived from the counters of the client tasks' proxies. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "scheduler/view/textmap.h"
#include "server/api/cloudmap/tables.h"
#include "server/base/err.h"
#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/features/metrics/measure.h"
#include "server/manager/remote/usage_internal.h"
#include "server/model/task/service_connect.h"

enum {
    CLASSES = 4,
    /* A newly seen proxy younger than this has counted nothing that was already published. */
    YOUNG_MS = 60000,
    /* A proxy that is no longer reported is dropped after this time. */
    EXPIRY_MS = 2 * YOUNG_MS + USAGES_FRESH_MS,
};

struct sums {
    uint64_t connections, requests, received, sent, answers[CLASSES];
};

/* One proxy's counters for one endpoint at the last reading. */
struct proxy_entry {
    char *key;
    struct sums sums;
    uint64_t seen_ms;
};

/* The known proxies and their counters, both in `by_key`. */
struct measured_proxies {
    struct textmap by_key;
    uint64_t since_ms; /* Time of the first reading. */
};

/* A client service's calls to an endpoint since the last reading. */
struct calls {
    char *key, *cluster, *service;
    uint64_t registry_seq;
    struct sums sums;
    uint64_t open_connections;
    double response_ms; /* Sum over all requests. */
    bool is_http;
};

struct sampling {
    struct usages_walk walk;
    struct measured_proxies *proxies;
    struct textmap calls;
};

struct measured_proxies *measured_proxies_new(uint64_t now_ms)
{
    struct measured_proxies *proxies = mem_new(struct measured_proxies);

    proxies->since_ms = now_ms;
    return proxies;
}

static void expire_before(struct measured_proxies *proxies, uint64_t before_ms)
{
    size_t at = 0;

    while (at < proxies->by_key.cap) {
        const struct textmap_slot *slot = &proxies->by_key.slots[at];
        struct proxy_entry *proxy_entry = slot->key ? slot->value : NULL;

        if (!proxy_entry || proxy_entry->seen_ms >= before_ms) {
            at++;
            continue;
        }
        textmap_remove(&proxies->by_key,
                       proxy_entry->key); /* This may move another entry to `at`. */
        free(proxy_entry->key);
        free(proxy_entry);
    }
}

void measured_proxies_free(struct measured_proxies *proxies)
{
    if (!proxies)
        return;
    expire_before(proxies, UINT64_MAX);
    textmap_fini(&proxies->by_key);
    free(proxies);
}

/* ---- increases since the last reading */

/* Find or add an entry. *out_was_known may be NULL. */
static struct proxy_entry *find_or_add(struct sampling *sampling, const char *key,
                                       bool *out_was_known)
{
    struct proxy_entry *proxy_entry = textmap_get(&sampling->proxies->by_key, key);

    if (out_was_known)
        *out_was_known = proxy_entry != NULL;
    if (!proxy_entry) {
        proxy_entry = mem_new(struct proxy_entry);
        proxy_entry->key = mem_string(key);
        textmap_add(&sampling->proxies->by_key, proxy_entry->key, proxy_entry);
    }
    proxy_entry->seen_ms = sampling->walk.now_ms;
    return proxy_entry;
}

static struct calls *calls_of(struct sampling *sampling, const Worker__Group *group,
                              uint64_t registry_seq)
{
    char *key = mem_format("%" PRIx64 " %s %s", registry_seq, group->cluster, group->name);
    struct calls *calls = textmap_get(&sampling->calls, key);

    if (calls) {
        free(key);
        return calls;
    }
    calls = mem_new(struct calls);
    calls->key = key;
    calls->cluster = mem_string(group->cluster);
    calls->service = mem_string(group->name + strlen("service:"));
    calls->registry_seq = registry_seq;
    textmap_add(&sampling->calls, key, calls);
    return calls;
}

static struct sums sums_of(const Worker__EndpointUsage *usage)
{
    struct sums sums = {usage->connections, usage->requests, usage->received, usage->sent, {0}};

    for (size_t i = 0; i < usage->n_answers && i < CLASSES; i++)
        sums.answers[i] = usage->answers[i];
    return sums;
}

static uint64_t delta(uint64_t now, uint64_t before)
{
    return now > before ? now - before : 0;
}

static void add_delta(struct calls *calls, const Worker__EndpointUsage *usage,
                      const struct sums *before)
{
    struct sums now = sums_of(usage);

    calls->is_http |= usage->n_answers > 0;
    calls->open_connections += usage->open_connections;
    calls->response_ms += (double)delta(now.requests, before->requests) * usage->response_ms;
    calls->sums.connections += delta(now.connections, before->connections);
    calls->sums.requests += delta(now.requests, before->requests);
    calls->sums.received += delta(now.received, before->received);
    calls->sums.sent += delta(now.sent, before->sent);
    for (size_t i = 0; i < CLASSES; i++)
        calls->sums.answers[i] += delta(now.answers[i], before->answers[i]);
}

/* What a proxy counted before this manager led is for the previous leader to publish. */
static void add_proxy(struct sampling *sampling, const Worker__Group *group, const char *task_id,
                      const Worker__ProxyUsage *proxy)
{
    scope(text_free) char *name = mem_format("%s %u", task_id, proxy->pid);
    uint64_t age_ms = (uint64_t)proxy->age_s * 1000;
    bool should_count;

    find_or_add(sampling, name, &should_count);
    should_count |=
        age_ms < YOUNG_MS && sampling->proxies->since_ms + age_ms < sampling->walk.now_ms;
    for (size_t i = 0; i < proxy->n_endpoints && i < CONNECT_ENDPOINTS_MAX; i++) {
        const Worker__EndpointUsage *usage = proxy->endpoints[i];
        scope(text_free) char *key = mem_format("%s %" PRIx64, name, usage->registry_seq);
        struct proxy_entry *proxy_entry = find_or_add(sampling, key, NULL);

        if (!should_count)
            proxy_entry->sums = sums_of(usage);
        add_delta(calls_of(sampling, group, usage->registry_seq), usage, &proxy_entry->sums);
        proxy_entry->sums = sums_of(usage);
    }
}

static void each_task(struct usages_walk *walk, const char *worker, const Worker__Group *group,
                      const Worker__TaskUsage *task, const Worker__ContainerUsage *container,
                      const struct usages_rate *rate)
{
    char id[2 * USAGES_ID_BYTES + 1];

    (void)worker, (void)rate;
    if (!container && task->proxy && text_starts_with(group->name, "service:"))
        add_proxy((struct sampling *)walk, group, hex_put(task->id.data, USAGES_ID_BYTES, id),
                  task->proxy);
}

/* ---- metrics */

static void add_amount(struct measured *measured, struct measured_name name, const char *metric,
                       const char *unit, uint64_t amount)
{
    name.metric = metric;
    name.unit = unit;
    measured_amount(measured, &name, (double)amount);
}

/* Add the metrics that AWS has for both the client and the server side. */
static void add_traffic(struct measured *measured, struct measured_name name,
                        const struct calls *calls)
{
    if (calls->is_http)
        add_amount(measured, name, "RequestCount", "Count", calls->sums.requests);
    add_amount(measured, name, "NewConnectionCount", "Count", calls->sums.connections);
    add_amount(measured, name, "ProcessedBytes", "Bytes", calls->sums.received + calls->sums.sent);
}

static void add_responses(struct measured *measured, struct measured_name name,
                          const struct calls *calls)
{
    static const char *const answers[CLASSES] = {
        "HTTPCode_Target_2XX_Count", "HTTPCode_Target_3XX_Count", "HTTPCode_Target_4XX_Count",
        "HTTPCode_Target_5XX_Count"};
    double requests = (double)calls->sums.requests;

    add_amount(measured, name, "TargetProcessedBytes", "Bytes",
               calls->sums.received + calls->sums.sent);
    for (size_t i = 0; i < CLASSES && calls->is_http; i++)
        add_amount(measured, name, answers[i], "Count", calls->sums.answers[i]);
    name.metric = "TargetResponseTime";
    name.unit = "Milliseconds";
    if (requests > 0)
        measured_value(measured, &name, calls->response_ms / requests, requests);
}

static void add_open_connections(struct measured *measured, struct measured_name name,
                                 uint64_t count)
{
    double open = (double)count;

    name.metric = "ActiveConnectionCount";
    name.unit = "Count";
    measured_gauge(measured, &name,
                   &(struct metric_set){.count = 1, .sum = open, .min = open, .max = open});
}

static struct measured_name name_of(const char *side, const char *discovery_name,
                                    const char *service, const char *cluster)
{
    return (struct measured_name){.space = "AWS/ECS",
                                  .dimensions = {{side, discovery_name},
                                                 {service ? "ServiceName" : NULL, service},
                                                 {service ? "ClusterName" : NULL, cluster}}};
}

static void add_calls(struct measured *measured, const struct calls *calls, const char *name,
                      const char *server, const char *server_cluster)
{
    const struct measured_name names[] = {
        name_of("TargetDiscoveryName", name, NULL, NULL),
        name_of("TargetDiscoveryName", name, calls->service, calls->cluster),
        name_of("DiscoveryName", name, NULL, NULL),
        name_of("DiscoveryName", name, server, server_cluster),
    };

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        add_traffic(measured, names[i], calls);
        add_open_connections(measured, names[i], calls->open_connections);
    }
    add_responses(measured, names[0], calls);
    add_responses(measured, names[1], calls);
}

/* Calls to a deleted endpoint are skipped, since it no longer has a name. */
static int publish(struct txn *txn, const struct calls *calls, struct measured *measured)
{
    scope(registry_record_free) State__Registry *registry = NULL;
    scope(service_record_free) State__Service *service = NULL;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    int r = table_get(txn, &registry_table, key_number(calls->registry_seq), &registry);

    if (r == 0)
        r = table_service(txn, registry->owner_seq, &service);
    if (r == 0)
        r = table_cluster(txn, service->cluster_seq, &cluster);
    if (r == 0)
        add_calls(measured, calls, registry->name, service->name, cluster->name);
    return r < 0 ? err_up(r) : 0;
}

int measure_connect(const struct measure_sources *sources, struct measured_proxies *proxies,
                    uint64_t now_ms, struct measured *measured)
{
    struct sampling sampling = {.walk = {.now_ms = now_ms, .each = each_task}, .proxies = proxies};
    scope(txn_abort) struct txn *txn = NULL;
    int r;

    usages_walk(sources->usages, &sampling.walk);
    expire_before(proxies, now_ms > EXPIRY_MS ? now_ms - EXPIRY_MS : 0);
    r = read_stale(sources->env, &txn);
    for (size_t i = 0; i < sampling.calls.cap; i++) {
        struct calls *calls = sampling.calls.slots[i].key ? sampling.calls.slots[i].value : NULL;

        if (!calls)
            continue;
        if (r == 0)
            r = publish(txn, calls, measured);
        free(calls->key);
        free(calls->cluster);
        free(calls->service);
        free(calls);
    }
    textmap_fini(&sampling.calls);
    return err_up(r);
}
