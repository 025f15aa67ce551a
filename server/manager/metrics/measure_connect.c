/* The metrics of Service Connect, from the sums that the proxies of client tasks have counted. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/err.h"
#include "proto/base/hex.h"
#include "proto/base/mem.h"
#include "proto/task/service_connect.h"
#include "scheduler/view/textmap.h"
#include "server/api/cloudmap/tables.h"
#include "server/manager/core/visibility.h"
#include "server/manager/metrics/measure.h"
#include "server/manager/remote/usage_internal.h"

enum {
    CLASSES = 4,
    /* A proxy that is new to us and younger than this has counted nothing that was published. */
    YOUNG_MS = 60000,
    KEPT_MS = 2 * YOUNG_MS + USAGES_FRESH_MS, /* A proxy that nobody reports is forgotten then. */
};

struct sums {
    uint64_t connections, requests, received, sent, answers[CLASSES];
};

/* One proxy's sums for one endpoint at the last look. */
struct counted {
    char *key;
    struct sums sums;
    uint64_t seen_ms;
};

/* Which proxies we know, and their sums. Both are in `by_key`. */
struct measured_proxies {
    struct textmap by_key;
    uint64_t since_ms; /* Our first look. */
};

/* A client service's calls of an endpoint, since the last look. */
struct calls {
    char *key, *cluster, *service;
    uint64_t registry_seq;
    struct sums sums;
    uint64_t open_connections;
    double response_ms; /* Of all requests. */
    bool is_http;
};

struct look {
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

static void forget_before(struct measured_proxies *proxies, uint64_t before_ms)
{
    size_t at = 0;

    while (at < proxies->by_key.cap) {
        const struct textmap_slot *slot = &proxies->by_key.slots[at];
        struct counted *counted = slot->key ? slot->value : NULL;

        if (!counted || counted->seen_ms >= before_ms) {
            at++;
            continue;
        }
        textmap_remove(&proxies->by_key, counted->key); /* This may move another entry to `at`. */
        free(counted->key);
        free(counted);
    }
}

void measured_proxies_free(struct measured_proxies *proxies)
{
    if (!proxies)
        return;
    forget_before(proxies, UINT64_MAX);
    textmap_fini(&proxies->by_key);
    free(proxies);
}

/* ---- what was counted since the last look */

/* Find or add an entry. *out_was_known may be NULL. */
static struct counted *meet(struct look *look, const char *key, bool *out_was_known)
{
    struct counted *counted = textmap_get(&look->proxies->by_key, key);

    if (out_was_known)
        *out_was_known = counted != NULL;
    if (!counted) {
        counted = mem_new(struct counted);
        counted->key = mem_string(key);
        textmap_add(&look->proxies->by_key, counted->key, counted);
    }
    counted->seen_ms = look->walk.now_ms;
    return counted;
}

static struct calls *calls_of(struct look *look, const Worker__Group *group, uint64_t registry_seq)
{
    char *key = mem_format("%" PRIx64 " %s %s", registry_seq, group->cluster, group->name);
    struct calls *calls = textmap_get(&look->calls, key);

    if (calls) {
        free(key);
        return calls;
    }
    calls = mem_new(struct calls);
    calls->key = key;
    calls->cluster = mem_string(group->cluster);
    calls->service = mem_string(group->name + strlen("service:"));
    calls->registry_seq = registry_seq;
    textmap_add(&look->calls, key, calls);
    return calls;
}

static struct sums sums_of(const Worker__EndpointUsage *usage)
{
    struct sums sums = {usage->connections, usage->requests, usage->received, usage->sent, {0}};

    for (size_t i = 0; i < usage->n_answers && i < CLASSES; i++)
        sums.answers[i] = usage->answers[i];
    return sums;
}

static uint64_t grown(uint64_t now, uint64_t before)
{
    return now > before ? now - before : 0;
}

static void add_grown(struct calls *calls, const Worker__EndpointUsage *usage,
                      const struct sums *before)
{
    struct sums now = sums_of(usage);

    calls->is_http |= usage->n_answers > 0;
    calls->open_connections += usage->open_connections;
    calls->response_ms += (double)grown(now.requests, before->requests) * usage->response_ms;
    calls->sums.connections += grown(now.connections, before->connections);
    calls->sums.requests += grown(now.requests, before->requests);
    calls->sums.received += grown(now.received, before->received);
    calls->sums.sent += grown(now.sent, before->sent);
    for (size_t i = 0; i < CLASSES; i++)
        calls->sums.answers[i] += grown(now.answers[i], before->answers[i]);
}

/* What a proxy had counted before we led is the former leader's to publish. */
static void add_proxy(struct look *look, const Worker__Group *group, const char *task_id,
                      const Worker__ProxyUsage *proxy)
{
    scope(text_free) char *name = mem_format("%s %u", task_id, proxy->pid);
    uint64_t age_ms = (uint64_t)proxy->age_s * 1000;
    bool counts;

    meet(look, name, &counts);
    counts |= age_ms < YOUNG_MS && look->proxies->since_ms + age_ms < look->walk.now_ms;
    for (size_t i = 0; i < proxy->n_endpoints && i < CONNECT_ENDPOINTS_MOST; i++) {
        const Worker__EndpointUsage *usage = proxy->endpoints[i];
        scope(text_free) char *key = mem_format("%s %" PRIx64, name, usage->registry_seq);
        struct counted *counted = meet(look, key, NULL);

        if (!counts)
            counted->sums = sums_of(usage);
        add_grown(calls_of(look, group, usage->registry_seq), usage, &counted->sums);
        counted->sums = sums_of(usage);
    }
}

static void each_task(struct usages_walk *walk, const char *worker, const Worker__Group *group,
                      const Worker__TaskUsage *task, const Worker__ContainerUsage *container,
                      const struct usages_rate *rate)
{
    char id[2 * USAGES_ID_BYTES + 1];

    (void)worker, (void)rate;
    if (!container && task->proxy && strncmp(group->name, "service:", strlen("service:")) == 0)
        add_proxy((struct look *)walk, group, hex_put(task->id.data, USAGES_ID_BYTES, id),
                  task->proxy);
}

/* ---- metrics */

static void note_amount(struct measured *measured, struct measured_name name, const char *metric,
                        const char *unit, uint64_t amount)
{
    name.metric = metric;
    name.unit = unit;
    measured_amount(measured, &name, (double)amount);
}

/* What AWS has of both sides. */
static void note_traffic(struct measured *measured, struct measured_name name,
                         const struct calls *calls)
{
    if (calls->is_http)
        note_amount(measured, name, "RequestCount", "Count", calls->sums.requests);
    note_amount(measured, name, "NewConnectionCount", "Count", calls->sums.connections);
    note_amount(measured, name, "ProcessedBytes", "Bytes", calls->sums.received + calls->sums.sent);
}

static void note_answers(struct measured *measured, struct measured_name name,
                         const struct calls *calls)
{
    static const char *const answers[CLASSES] = {
        "HTTPCode_Target_2XX_Count", "HTTPCode_Target_3XX_Count", "HTTPCode_Target_4XX_Count",
        "HTTPCode_Target_5XX_Count"};
    double requests = (double)calls->sums.requests;

    note_amount(measured, name, "TargetProcessedBytes", "Bytes",
                calls->sums.received + calls->sums.sent);
    for (size_t i = 0; i < CLASSES && calls->is_http; i++)
        note_amount(measured, name, answers[i], "Count", calls->sums.answers[i]);
    name.metric = "TargetResponseTime";
    name.unit = "Milliseconds";
    if (requests > 0)
        measured_value(measured, &name, calls->response_ms / requests, requests);
}

static void note_open(struct measured *measured, struct measured_name name, uint64_t count)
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

static void note_calls(struct measured *measured, const struct calls *calls, const char *name,
                       const char *server, const char *server_cluster)
{
    const struct measured_name names[] = {
        name_of("TargetDiscoveryName", name, NULL, NULL),
        name_of("TargetDiscoveryName", name, calls->service, calls->cluster),
        name_of("DiscoveryName", name, NULL, NULL),
        name_of("DiscoveryName", name, server, server_cluster),
    };

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        note_traffic(measured, names[i], calls);
        note_open(measured, names[i], calls->open_connections);
    }
    note_answers(measured, names[0], calls);
    note_answers(measured, names[1], calls);
}

/* Calls of an endpoint that is gone have no name any more. */
static int publish(struct txn *txn, const struct calls *calls, struct measured *measured)
{
    scope(registry_record_free) State__Registry *registry = NULL;
    scope(service_record_free) State__Service *service = NULL;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    int r = table_registry(txn, calls->registry_seq, &registry);

    if (r == 0)
        r = table_service(txn, registry->owner_seq, &service);
    if (r == 0)
        r = table_cluster(txn, service->cluster_seq, &cluster);
    if (r == 0)
        note_calls(measured, calls, registry->name, service->name, cluster->name);
    return r < 0 ? err_up(r) : 0;
}

int measure_connect(const struct measure_sources *sources, struct measured_proxies *proxies,
                    uint64_t now_ms, struct measured *measured)
{
    struct look look = {.walk = {.now_ms = now_ms, .each = each_task}, .proxies = proxies};
    scope(txn_abort) struct txn *txn = NULL;
    int r;

    usages_walk(sources->usages, &look.walk);
    forget_before(proxies, now_ms > KEPT_MS ? now_ms - KEPT_MS : 0);
    r = read_stale(sources->env, &txn);
    for (size_t i = 0; i < look.calls.cap; i++) {
        struct calls *calls = look.calls.slots[i].key ? look.calls.slots[i].value : NULL;

        if (!calls)
            continue;
        if (r == 0)
            r = publish(txn, calls, measured);
        free(calls->key);
        free(calls->cluster);
        free(calls->service);
        free(calls);
    }
    textmap_fini(&look.calls);
    return err_up(r);
}
