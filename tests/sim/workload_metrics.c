#include "tests/sim/workload_metrics.h"

#include <string.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "server/api/cloudwatch/metric.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/manager/features/metrics/measurer.h"
#include "server/manager/features/metrics/metric_answers.h"
#include "server/manager/features/prometheus/remote_write.h"
#include "tests/sim/idmap.h"
#include "tests/sim/sim_manager_internal.h"
#include "tests/sim/world.h"

enum {
    MINUTE_S = 60,
    RESPONSE_US = 500 * SIM_MS, /* On average. */
    FAILS_PPM = 200000,
    POSITION_LOST_PPM = 200000,
};

struct minute {
    bool is_measured;
    bool is_position; /* All minutes before this one were sent. */
};

struct monitor {
    struct workload workload;
    struct buffer key;    /* Of the series; empty until it has a point. */
    struct idmap minutes; /* struct minute, by its start in seconds. */
    struct remote_write_counts counts[PLAN_MANAGERS + 1]; /* By the manager's number. */
};

static struct minute *minute_at(struct monitor *monitor, uint64_t at_s)
{
    return idmap_find_or_add(&monitor->minutes, id_of_number(at_s));
}

static struct monitor *current_monitor(void)
{
    return (struct monitor *)sim_controller_workload();
}

/* ---- broadcasts */

static void store_point(struct monitor *monitor, char *space, const Cloudwatch__MetricDatum *datum)
{
    const Cloudwatch__Metric metric = {.namespace_ = space,
                                       .metric_name = datum->metric_name,
                                       .n_dimensions = datum->n_dimensions,
                                       .dimensions = datum->dimensions};
    const uint64_t at_s = (uint64_t)datum->timestamp / 1000;

    if (strcmp(datum->metric_name, "CPUReservation") != 0 ||
        strcmp(datum->dimensions[0]->value, "default") != 0)
        return;
    if (monitor->key.len == 0)
        metric_key(&metric, datum->unit, &monitor->key);
    minute_at(monitor, at_s)->is_measured = true;
    manager_report_fact(sim_controller_manager(),
                        (struct fact){.kind = FACT_MEASURED, .minute.at_s = at_s});
}

static void store_points(struct monitor *monitor, struct bytes packed)
{
    scope(message_free) ProtobufCMessage *message = protobuf_c_message_unpack(
        &cloudwatch__put_metric_data_request__descriptor, &unpacking, packed.len, packed.base);
    const Cloudwatch__PutMetricDataRequest *request = (Cloudwatch__PutMetricDataRequest *)message;

    must(request);
    for (size_t i = 0; i < request->n_metric_data; i++)
        store_point(monitor, request->namespace_, request->metric_data[i]);
}

static bool store(struct workload *workload, const struct peer_query *query)
{
    struct monitor *monitor = (struct monitor *)workload;

    if (strcmp(query->action, METRICS_MEASURED) == 0)
        store_points(monitor, query->request);
    else if (strcmp(query->action, METRICS_WRITTEN) == 0 &&
             !workload_injects(workload, POSITION_LOST_PPM))
        minute_at(monitor, query->at_ms / 1000)->is_position = true;
    return true;
}

/* ---- the store, as remote write reads it */

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names. */
__typeof__(metrics_store) __wrap_metrics_store;
__typeof__(metrics_written_s) __wrap_metrics_written_s;
__typeof__(metric_store_each) __wrap_metric_store_each;
__typeof__(metric_store_read) __wrap_metric_store_read;

struct metric_store *__wrap_metrics_store(struct metrics *metrics)
{
    (void)metrics;
    return NULL;
}

uint32_t __wrap_metrics_written_s(struct metrics *metrics, uint32_t now_s)
{
    const struct idmap *minutes = &current_monitor()->minutes;
    uint32_t written_s = 0;

    (void)metrics;
    for (size_t i = 0; i < minutes->count; i++) {
        struct fact_id at_s;
        const struct minute *minute = idmap_at(minutes, i, &at_s);

        if (minute->is_position && at_s.low > written_s && at_s.low < now_s)
            written_s = (uint32_t)at_s.low;
    }
    return written_s;
}

void __wrap_metric_store_each(struct metric_store *metric_store,
                              void (*each)(void *context, struct bytes key, uint32_t newest_s),
                              void *context)
{
    const struct buffer *key = &current_monitor()->key;

    (void)metric_store;
    if (key->len > 0)
        each(context, (struct bytes){key->base, key->len}, UINT32_MAX);
}

void __wrap_metric_store_read(struct metric_store *metric_store, struct bytes key,
                              const struct metric_range *range, struct metric_sets *out)
{
    (void)metric_store, (void)key;
    for (uint32_t at_s = range->from_s; at_s < range->to_s; at_s += MINUTE_S)
        if (minute_at(current_monitor(), at_s)->is_measured)
            metric_sets_add_value(out, at_s, 1, 1);
}

/* ---- the receiver */

__typeof__(receiver_open) __wrap_receiver_open;
__typeof__(receiver_free) __wrap_receiver_free;
__typeof__(receiver_write) __wrap_receiver_write;
__typeof__(receiver_error) __wrap_receiver_error;
__typeof__(receiver_sleep) __wrap_receiver_sleep;
__typeof__(receiver_stop) __wrap_receiver_stop;

char *__wrap_receiver_open(const struct receiver_config *config, struct receiver **out)
{
    (void)config;
    *out = NULL;
    return NULL;
}

void __wrap_receiver_free(struct receiver *receiver)
{
    (void)receiver;
}

/* An empty request does not say which minute it is for, so that comes from the writer's counters.
 */
enum receiver_outcome __wrap_receiver_write(struct receiver *receiver, struct bytes request)
{
    struct monitor *monitor = current_monitor();
    struct sim_manager *manager = sim_controller_manager();
    const bool fails = workload_injects(&monitor->workload, FAILS_PPM);

    (void)receiver;
    if (!fails)
        manager_report_fact(
            manager, (struct fact){.kind = FACT_EXPORTED,
                                   .minute = {monitor->counts[manager->config.number].written_s,
                                              request.len > 0}});
    if (!sim_controller_sleep(sim_around(&monitor->workload.rng, RESPONSE_US)) || fails)
        return RECEIVER_FAILED;
    return RECEIVER_ACCEPTED;
}

const char *__wrap_receiver_error(const struct receiver *receiver)
{
    (void)receiver;
    return "simulated failure";
}

bool __wrap_receiver_sleep(struct receiver *receiver, unsigned ms)
{
    (void)receiver;
    return sim_controller_sleep((uint64_t)ms * SIM_MS);
}

void __wrap_receiver_stop(struct receiver *receiver)
{
    (void)receiver; /* sim_controller_sleep() returns when the manager stops. */
}
/* NOLINTEND(bugprone-reserved-identifier) */

/* ---- the workload */

static void add_controllers(struct workload *workload, struct sim_manager *manager)
{
    struct monitor *monitor = (struct monitor *)workload;
    const struct measurer_config measurer = {.sources = sim_controllers_sources(manager),
                                             .every_ms = MINUTE_S * 1000};
    const struct remote_write_config config = {.job = "sim",
                                               .counts = &monitor->counts[manager->config.number]};
    struct controller *writer = NULL;
    char *problem = remote_write_new(&config, &writer);

    must(!problem);
    sim_controllers_add(manager, workload, measurer_new(&measurer));
    sim_controllers_add(manager, workload, writer);
}

static void monitor_free(struct workload *workload)
{
    struct monitor *monitor = (struct monitor *)workload;

    buffer_fini(&monitor->key);
    idmap_fini(&monitor->minutes);
    free(monitor);
}

struct workload *workload_metrics_new(struct world *world)
{
    static const struct workload_type type = {
        .add_controllers = add_controllers, .store = store, .free = monitor_free};
    struct monitor *monitor = mem_new(struct monitor);

    (void)world;
    monitor->workload.type = &type;
    monitor->minutes.size = sizeof(struct minute);
    return &monitor->workload;
}
