#include <stdlib.h>

#include "server/api/elbv2/attributes.h"
#include "server/api/elbv2/names.h"
#include "server/api/elbv2/tables.h"
#include "server/api/render.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/core_loop.h"
#include "server/manager/features/balancing/group_metrics.h"
#include "server/manager/features/balancing/request_errors.h"
#include "server/manager/features/metrics/broadcast.h"
#include "server/manager/features/metrics/measure.h"
#include "server/model/balancing/measurements.h"

#define APPLICATION "AWS/ApplicationELB"
#define NETWORK     "AWS/NetworkELB"

struct measured_group {
    uint64_t seq;
    struct traffic_sums sums;
    struct error_window window;
    struct error_reading recent;
};

struct sampling {
    const struct measure_sources *sources;
    const struct measured_groups *before;
    struct measured_groups now;
    struct measured *measured;
    struct txn *txn;
    Balancer__Measurements *measurements; /* From all nodes, since the last reading. */
    /* Connections to targets, stored as one "group" per load balancer. */
    Balancer__Measurements *targets;
};

static bool is_network(const State__LoadBalancer *balancer)
{
    return attributes_of_balancer(balancer->spec->type) == OF_NETWORK;
}

/* ---- target groups */

/* Return the increase since the last reading. The counters restart if another manager led in
 * between. */
static struct traffic_sums traffic_delta(struct sampling *sampling, uint64_t seq)
{
    struct traffic_sums now = group_traffic_sums(sampling->sources->traffic, seq), before;
    struct measured_group group = {.seq = seq};

    for (size_t i = 0; i < sampling->before->count; i++)
        if (sampling->before->items[i].seq == seq &&
            sampling->before->items[i].sums.requests <= now.requests)
            group = sampling->before->items[i];
    before = group.sums;
    group.sums = now;
    group.recent =
        error_window_add(&group.window, (struct error_reading){now.requests - before.requests,
                                                               now.failed - before.failed});
    sampling->now.items =
        mem_resize(sampling->now.items, sampling->now.count + 1, sizeof *sampling->now.items);
    sampling->now.items[sampling->now.count++] = group;
    now.requests -= before.requests;
    now.connection_errors -= before.connection_errors;
    for (size_t i = 0; i < TRAFFIC_CLASSES; i++)
        now.responses[i] -= before.responses[i];
    return now;
}

/* Add a counter for the load balancer with one target group, and for the load balancer alone. */
static void count(struct sampling *sampling, const struct measured_name *base_name,
                  const char *metric, uint64_t number)
{
    struct measured_name name = *base_name;

    name.metric = metric;
    name.unit = "Count";
    measured_count(sampling->measured, &name, (double)number);
    name.dimensions[1][0] = NULL;
    measured_count(sampling->measured, &name, (double)number);
}

static void add_gauge(struct sampling *sampling, const struct measured_name *base_name,
                      const char *metric, double number)
{
    struct measured_name name = *base_name;

    name.metric = metric;
    name.unit = "Count";
    measured_gauge(sampling->measured, &name,
                   &(struct metric_set){.count = 1, .sum = number, .min = number, .max = number});
}

static void add_traffic(struct sampling *sampling, const struct measured_name *name,
                        const struct traffic_sums *sums, const struct target_counts *targets)
{
    static const char *const answers[TRAFFIC_CLASSES] = {
        "HTTPCode_Target_2XX_Count", "HTTPCode_Target_3XX_Count", "HTTPCode_Target_4XX_Count",
        "HTTPCode_Target_5XX_Count"};
    struct measured_name each = *name;

    count(sampling, name, "RequestCount", sums->requests);
    count(sampling, name, "TargetConnectionErrorCount", sums->connection_errors);
    for (size_t i = 0; i < TRAFFIC_CLASSES; i++)
        count(sampling, name, answers[i], sums->responses[i]);
    each.metric = "RequestCountPerTarget";
    each.unit = "Count";
    if (targets->healthy > 0)
        measured_count(sampling->measured, &each,
                       (double)sums->requests / (double)targets->healthy);
}

static void add_response_times(struct sampling *sampling, const struct measured_name *base_name,
                               const Balancer__Measurement *group)
{
    struct measured_name name = *base_name, whole;

    name.metric = "TargetResponseTime";
    name.unit = "Seconds";
    whole = name;
    whole.dimensions[1][0] = NULL;
    for (size_t i = 0; i < group->n_times_ms; i++) {
        double seconds = group->times_ms[i] / 1000.0, times = (double)group->time_counts[i];

        measured_value(sampling->measured, &name, seconds, times);
        measured_value(sampling->measured, &whole, seconds, times);
    }
}

static void add_connections(Balancer__Measurement *to, const Balancer__Measurement *from)
{
    to->open_connections += from->open_connections;
    to->new_connections += from->new_connections;
}

static int add_group(struct sampling *sampling, const State__TargetGroup *record)
{
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    scope(text_free) char *balancer_name = NULL, *group_name = NULL;
    const Balancer__Measurement *group = measurements_group(sampling->measurements, record->seq);
    struct measured_name name = {.dimensions = {{"LoadBalancer"}, {"TargetGroup"}}};
    struct target_counts targets;
    struct traffic_sums sums;
    int r = record->load_balancer_seq ? table_get(sampling->txn, &load_balancer_table,
                                                  key_number(record->load_balancer_seq), &balancer)
                                      : TABLE_ABSENT;

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    r = target_counts_read(sampling->txn, record, &targets);
    if (r < 0)
        return err_up(r);
    sums = traffic_delta(sampling, record->seq);
    balancer_name = balancer_path(balancer);
    group_name = target_group_path(record);
    name.dimensions[0][1] = balancer_name;
    name.dimensions[1][1] = group_name;
    name.space = is_network(balancer) ? NETWORK : APPLICATION;
    add_gauge(sampling, &name, "HealthyHostCount", (double)targets.healthy);
    add_gauge(sampling, &name, "UnHealthyHostCount", (double)targets.unhealthy);
    if (is_network(balancer))
        return 0;
    add_traffic(sampling, &name, &sums, &targets);
    add_response_times(sampling, &name, group);
    add_connections(measurements_group(sampling->targets, balancer->seq), group);
    return 0;
}

/* ---- load balancers */

struct listeners {
    Balancer__Measurements *measurements;
    Balancer__Measurement connections;
    uint64_t bytes;
    uint64_t own_answers[LOCAL_RESPONSE_KINDS];
};

static void add_listener(struct listeners *sum, const State__Listener *record)
{
    const Balancer__Measurement *listener = measurements_listener(sum->measurements, record->seq);

    add_connections(&sum->connections, listener);
    sum->bytes += listener->bytes;
    for (size_t i = 0; i < listener->n_own_answers; i++)
        sum->own_answers[i] += listener->own_answers[i];
}

static void add_connection_metrics(struct sampling *sampling, const State__LoadBalancer *balancer,
                                   const char *path, const struct listeners *sum)
{
    bool has_flows = is_network(balancer);
    struct measured_name name = {.space = has_flows ? NETWORK : APPLICATION,
                                 .metric = has_flows ? "NewFlowCount" : "NewConnectionCount",
                                 .unit = "Count",
                                 .dimensions = {{"LoadBalancer", path}}};

    measured_count(sampling->measured, &name, (double)sum->connections.new_connections);
    add_gauge(sampling, &name, has_flows ? "ActiveFlowCount" : "ActiveConnectionCount",
              (double)sum->connections.open_connections);
    name.metric = "ProcessedBytes";
    name.unit = "Bytes";
    measured_amount(sampling->measured, &name, (double)sum->bytes);
}

static void add_status_counts(struct sampling *sampling, const char *path,
                              const struct listeners *sum)
{
    static const char *const answers[LOCAL_RESPONSE_KINDS] = {
        [LOCAL_3XX] = "HTTPCode_ELB_3XX_Count", [LOCAL_4XX] = "HTTPCode_ELB_4XX_Count",
        [LOCAL_5XX] = "HTTPCode_ELB_5XX_Count", [LOCAL_500] = "HTTPCode_ELB_500_Count",
        [LOCAL_502] = "HTTPCode_ELB_502_Count", [LOCAL_503] = "HTTPCode_ELB_503_Count",
        [LOCAL_504] = "HTTPCode_ELB_504_Count"};
    struct measured_name name = {
        .space = APPLICATION, .unit = "Count", .dimensions = {{"LoadBalancer", path}}};

    for (size_t i = 0; i < LOCAL_RESPONSE_KINDS; i++) {
        name.metric = answers[i];
        measured_count(sampling->measured, &name, (double)sum->own_answers[i]);
    }
}

static int add_balancer(struct sampling *sampling, const State__LoadBalancer *record)
{
    struct listeners sum = {.measurements = sampling->measurements};
    scope(text_free) char *path = NULL;
    scope(scan_fini) struct scan scan = scan_listeners(sampling->txn, record->seq);
    const State__Listener *listener;

    while (scan_next(&scan, &listener))
        add_listener(&sum, listener);
    if (scan.error < 0)
        return err_up(scan.error);
    add_connections(&sum.connections, measurements_group(sampling->targets, record->seq));
    path = balancer_path(record);
    add_connection_metrics(sampling, record, path, &sum);
    if (!is_network(record))
        add_status_counts(sampling, path, &sum);
    return 0;
}

/* Target groups come first, because they add up the connections to each load balancer's targets. */
static int add_all(struct sampling *sampling)
{
    scope(scan_fini) struct scan groups = scan_all(sampling->txn, &target_group_table);
    const State__TargetGroup *group;
    scope(scan_fini) struct scan balancers = scan_all(sampling->txn, &load_balancer_table);
    const State__LoadBalancer *balancer;

    while (scan_next(&groups, &group))
        groups.error = add_group(sampling, group);
    if (groups.error < 0)
        return err_up(groups.error);
    while (scan_next(&balancers, &balancer))
        balancers.error = add_balancer(sampling, balancer);
    return err_up(balancers.error);
}

/* ---- failed requests */

static bool has_errors(const struct measured_groups *groups)
{
    for (size_t i = 0; i < groups->count; i++)
        if (groups->items[i].recent.failed > 0)
            return true;
    return false;
}

static void broadcast_errors(const struct measured_groups *groups, struct broadcast *out)
{
    Operator__RequestErrors *errors =
        (Operator__RequestErrors *)message_new(&operator__request_errors__descriptor);

    for (size_t i = 0; i < groups->count; i++) {
        const struct measured_group *group = &groups->items[i];
        Operator__GroupErrors *item;

        if (group->recent.failed == 0)
            continue;
        item = (Operator__GroupErrors *)message_new(&operator__group_errors__descriptor);
        SET(item, group_seq, group->seq);
        SET(item, requests, group->recent.requests);
        SET(item, failed, group->recent.failed);
        ADD(errors, groups, item);
    }
    broadcast_add(out, REQUEST_ERRORS_ACTION, &errors->base, core_loop_wall_ms());
    message_free(&errors->base);
}

/* ---- entry points */

int measure_balancers(const struct measure_sources *sources, struct measured_groups *groups,
                      struct measured *measured, struct broadcast *out)
{
    scope(measurements_free) Balancer__Measurements *measurements =
        group_traffic_take(sources->traffic, core_loop_now_ms());
    scope(measurements_free) Balancer__Measurements *targets = measurements_new();
    struct sampling sampling = {.sources = sources,
                                .before = groups,
                                .measured = measured,
                                .measurements = measurements,
                                .targets = targets};
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(sources->env, &txn);

    sampling.txn = txn;
    if (r == 0)
        r = add_all(&sampling);
    if (has_errors(groups) || has_errors(&sampling.now))
        broadcast_errors(&sampling.now, out);
    measured_groups_fini(groups);
    *groups = sampling.now;
    return err_up(r);
}

void measured_groups_fini(struct measured_groups *groups)
{
    free(groups->items);
    *groups = (struct measured_groups){0};
}
