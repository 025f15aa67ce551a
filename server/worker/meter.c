#include "server/worker/meter.h"

#include <inttypes.h>
#include <stdlib.h>

#include "proto/codec/unpacking.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/machine_checks/pool_replica.h"
#include "server/system/clock.h"
#include "server/system/log.h"
#include "server/worker/check.h"
#include "server/worker/images/prefetch.h"
#include "server/worker/leader_clock.h"
#include "server/worker/oci/oci_choice.h"
#include "server/worker/usage.h"

enum {
    FIRST_DELAY_MS = 1000, /* Delay after registering; after that the leader sets the interval. */
    INTERVAL_MS = 10000,
    MIN_INTERVAL_MS = 500,
    TIMEOUT_MS = 5000,
    SKEW_CLEAR_MS = 4000, /* A wrong clock is right again once it differs by less than this. */
};

struct meter {
    struct meter_config config;
    char *dir; /* `dir` and `oci` are copies for the pool thread. */
    char *oci;
    uv_timer_t timer;
    uv_work_t work;
    Worker__Usage *usage;
    char *problem;        /* Why containers cannot be started, from check_impaired(). */
    char *clock_problem;  /* Description of the clock skew, or NULL if there is none. */
    uint64_t reported_ms; /* When the last report was sent (steady clock). */
    bool is_disk_low;     /* This and `is_impaired` are the states that were last logged. */
    bool is_impaired;
    bool is_registered;
    bool is_busy; /* A measurement or report is in progress. */
    bool is_closed;
    bool is_timer_open;
};

static void free_if_done(struct meter *meter)
{
    if (!meter->is_closed || meter->is_busy || meter->is_timer_open)
        return;
    free(meter->dir);
    free(meter->oci);
    free(meter->problem);
    free(meter->clock_problem);
    free(meter);
}

static void measure_after(struct meter *meter, uint64_t ms);

static void notify_health(struct meter *meter)
{
    scope(text_free) char *disk =
        meter->is_disk_low ? mem_format("less than %d MiB are free", CHECK_DISK_MIB) : NULL;
    const char *impairment = meter->problem ? meter->problem : disk ? disk : meter->clock_problem;

    if (meter->config.on_checked)
        meter->config.on_checked(meter->config.context, impairment ? impairment : "");
}

/* Check the clock against the leader's. The message omits the amount, so that it stays the same
 * while the clock drifts: every change to it is replicated to all managers. */
static void check_clock_skew(struct meter *meter, uint64_t leader_ms)
{
    const uint64_t now_ms = clock_wall_ms();
    int64_t ahead_ms = clock_ahead_ms(now_ms, clock_steady_ms() - meter->reported_ms, leader_ms);
    uint64_t skew_ms = ahead_ms < 0 ? -(uint64_t)ahead_ms : (uint64_t)ahead_ms;
    bool is_off = skew_ms > (meter->clock_problem ? SKEW_CLEAR_MS : LEADER_CLOCK_SKEW_MS);
    const char *side = ahead_ms < 0 ? "behind" : "ahead of";

    leader_clock_note(meter->dir, now_ms - (uint64_t)ahead_ms);
    if (is_off && !meter->clock_problem)
        log_warning("worker.clock_off ahead_ms=%" PRId64
                    " help=\"the clock differs from the leader's: synchronize the clocks of all "
                    "machines, for example with chrony\"",
                    ahead_ms);
    if (!is_off && meter->clock_problem)
        log_info("worker.clock_right");
    free(meter->clock_problem);
    meter->clock_problem =
        is_off ? mem_format("the clock is %s the managers' by seconds", side) : NULL;
    notify_health(meter);
}

static void on_report_response(void *context, enum grpc_status status, const char *text,
                               struct bytes reply)
{
    struct meter *meter = context;
    Worker__MeasureResponse *response =
        status == GRPC_OK ? worker__measure_response__unpack(&unpacking, reply.len, reply.base)
                          : NULL;
    uint64_t again_ms =
        response && response->again_ms >= MIN_INTERVAL_MS ? response->again_ms : INTERVAL_MS;

    (void)text;
    if (response && response->wall_ms && !meter->is_closed)
        check_clock_skew(meter, response->wall_ms);
    if (response)
        worker__measure_response__free_unpacked(response, NULL);
    meter->is_busy = false;
    measure_after(meter, again_ms);
    free_if_done(meter);
}

static void measure(uv_work_t *work)
{
    struct meter *meter = work->data;

    meter->usage = mem_new(Worker__Usage);
    worker__usage__init(meter->usage);
    usage_of_worker(meter->dir, meter->usage);
    if (meter->config.has_pool)
        meter->usage->pool_replica = pool_replica_measure("");
    free(meter->problem);
    meter->problem = meter->oci ? check_impaired(meter->dir, meter->oci) : NULL;
}

static void update_disk_state(struct meter *meter)
{
    bool is_low = meter->usage->disk_short;

    if (is_low && !meter->is_disk_low)
        log_warning("worker.disk_short dir=\"%s\" help=\"less than %d MiB are free: images, logs "
                    "and new tasks may not fit\"",
                    meter->dir, CHECK_DISK_MIB);
    if (!is_low && meter->is_disk_low)
        log_info("worker.disk_has_space dir=\"%s\"", meter->dir);
    meter->is_disk_low = is_low;
}

static void update_container_state(struct meter *meter)
{
    const char *trial_problem =
        meter->config.choice ? oci_choice_problem(meter->config.choice) : NULL;

    if (!meter->problem && trial_problem)
        meter->problem = mem_string(trial_problem);
    if (meter->problem && !meter->is_impaired)
        log_warning("worker.impaired reason=\"%s\"", meter->problem);
    if (!meter->problem && meter->is_impaired)
        log_info("worker.unimpaired");
    meter->is_impaired = meter->problem != NULL;
}

static bool send_report(struct meter *meter)
{
    scope(buffer_fini) struct buffer packed = {0};
    Worker__MeasureRequest request = WORKER__MEASURE_REQUEST__INIT;
    size_t len = worker__usage__get_packed_size(meter->usage);

    worker__usage__pack(meter->usage, buffer_extend(&packed, len));
    request.worker_id = meter->config.identity->worker_id;
    request.session = meter->config.identity->session;
    request.usage = (ProtobufCBinaryData){len, packed.base};
    meter->reported_ms = clock_steady_ms();
    return manager_link_grpc_call(meter->config.link, "/worker.Dispatcher/Measure", &request.base,
                                  TIMEOUT_MS, on_report_response, meter);
}

static void on_measured(uv_work_t *work, int status)
{
    struct meter *meter = work->data;

    (void)status;
    if (!meter->is_closed) {
        update_disk_state(meter);
        update_container_state(meter);
        notify_health(meter);
        meter->usage->images_missing = prefetch_missing_count(meter->config.prefetch);
    }
    meter->is_busy = !meter->is_closed && meter->is_registered && send_report(meter);
    worker__usage__free_unpacked(steal(meter->usage), NULL);
    if (!meter->is_busy)
        measure_after(meter, INTERVAL_MS);
    free_if_done(meter);
}

static void on_timer(uv_timer_t *timer)
{
    struct meter *meter = timer->data;

    if (meter->is_busy || !meter->is_registered)
        return;
    meter->is_busy = true;
    free(meter->oci);
    meter->oci = meter->config.choice ? mem_string(oci_choice_program(meter->config.choice)) : NULL;
    must_succeed(uv_queue_work(timer->loop, &meter->work, measure, on_measured));
}

static void measure_after(struct meter *meter, uint64_t ms)
{
    if (!meter->is_closed)
        uv_timer_start(&meter->timer, on_timer, ms, 0);
}

void meter_turn(struct meter *meter, bool is_registered)
{
    if (is_registered && !meter->is_registered)
        measure_after(meter, FIRST_DELAY_MS);
    meter->is_registered = is_registered;
}

struct meter *meter_new(uv_loop_t *loop, const struct meter_config *config)
{
    struct meter *meter = mem_new(struct meter);

    meter->config = *config;
    meter->dir = mem_string(config->dir);
    uv_timer_init(loop, &meter->timer);
    meter->timer.data = meter->work.data = meter;
    meter->is_timer_open = true;
    return meter;
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct meter *meter = handle->data;

    meter->is_timer_open = false;
    free_if_done(meter);
}

void meter_close(struct meter *meter)
{
    if (!meter)
        return;
    meter->is_closed = true;
    uv_close((uv_handle_t *)&meter->timer, on_timer_closed);
}
