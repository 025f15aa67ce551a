#include "server/worker/logs/log_shipper.h"

#include <inttypes.h>
#include <stdlib.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/system/clock.h"
#include "server/system/log.h"
#include "server/worker/logs/log_destinations.h"
#include "server/worker/logs/log_gather.h"

enum {
    IDLE_MS = 5000,    /* Interval between polls while no task ships logs. */
    POLL_MS = 250,     /* Interval between polls of the files. */
    RETRY_MS = 500,    /* Delay after no manager has accepted the lines. */
    SLOW_MS = 400,     /* After this long without a response, another manager is tried as well. */
    TIMEOUT_MS = 5000, /* Per call. */
    AVOID_MS = 2000,   /* How long a manager that did not respond is tried last. */
    MAX_CALLS = 4,     /* Concurrent calls to one manager. */
};

struct call {
    struct log_shipper *shipper;
    struct log_destination *destination;
    uint64_t round;
};

struct log_shipper {
    struct log_shipper_config config;
    uv_loop_t *loop;
    uv_timer_t timer;
    uv_work_t work;
    struct log_gather *gather;
    struct buffer lines; /* The lines in flight; empty if there are none. */
    uint64_t round;      /* Incremented whenever a round of sending ends. */
    uint64_t polled_ms;  /* In the loop's time. */
    struct log_destinations destinations;
    unsigned calls;
    struct log_quota refused, unsent, behind;
    uint64_t dropped; /* The total when it was last logged. */
    bool is_idle;     /* The last poll found no task that ships logs. */
    bool is_gathering, is_closed, is_timer_open;
};

static void continue_sending(struct log_shipper *shipper);

/* ---- lifecycle */

static void free_if_done(struct log_shipper *shipper)
{
    if (!shipper->is_closed || shipper->is_gathering || shipper->calls > 0 ||
        shipper->is_timer_open)
        return;
    log_destinations_fini(&shipper->destinations);
    log_gather_free(shipper->gather);
    buffer_fini(&shipper->lines);
    free(shipper);
}

/* ---- gathering, in a thread of the loop's pool */

static void gather(uv_work_t *work)
{
    struct log_shipper *shipper = work->data;

    log_gather_next(shipper->gather, clock_wall_ms(), &shipper->lines);
}

static void on_poll_timer(uv_timer_t *timer);

static void poll_after(struct log_shipper *shipper, uint64_t ms)
{
    if (!shipper->is_closed)
        uv_timer_start(&shipper->timer, on_poll_timer, ms, 0);
}

/* Schedule the next poll relative to the last one, or at once if lines are waiting. */
static void schedule_poll(struct log_shipper *shipper)
{
    uint64_t since_ms = uv_now(shipper->loop) - shipper->polled_ms;
    bool is_due = since_ms >= POLL_MS || log_gather_is_behind(shipper->gather);

    poll_after(shipper, is_due ? 0 : POLL_MS - since_ms);
}

static void warn_behind(struct log_shipper *shipper)
{
    uint64_t dropped = log_gather_dropped(shipper->gather), suppressed;

    if (dropped == shipper->dropped ||
        !log_quota_admits(&shipper->behind, clock_steady_ms(), &suppressed))
        return;
    log_warning("logs.behind lines=%" PRIu64
                " help=\"log files were rotated away before a manager had them: raise the log "
                "option max-buffer-size to buffer more lines\"",
                dropped - shipper->dropped);
    shipper->dropped = dropped;
}

static void on_gathered(uv_work_t *work, int status)
{
    struct log_shipper *shipper = work->data;

    (void)status;
    shipper->is_gathering = false;
    warn_behind(shipper);
    if (shipper->is_closed)
        free_if_done(shipper);
    else if (shipper->lines.len > 0)
        continue_sending(shipper);
    else
        schedule_poll(shipper);
}

static void on_poll_timer(uv_timer_t *timer)
{
    struct log_shipper *shipper = timer->data;

    log_destinations_prune(&shipper->destinations);
    if (shipper->lines.len > 0) { /* No manager has accepted them yet. */
        continue_sending(shipper);
        return;
    }
    shipper->is_idle = log_gather_is_idle(shipper->gather); /* Cheaper than waking a thread. */
    if (shipper->is_idle) {
        poll_after(shipper, IDLE_MS);
        return;
    }
    shipper->is_gathering = true;
    shipper->polled_ms = uv_now(shipper->loop);
    must_succeed(uv_queue_work(shipper->loop, &shipper->work, gather, on_gathered));
}

/* ---- sending */

static grpc_called_fn on_response;

static void call_destination(struct log_shipper *shipper, struct log_destination *destination,
                             const struct buffer *lines)
{
    Worker__KeepLinesRequest request = WORKER__KEEP_LINES_REQUEST__INIT;
    scope(buffer_fini) struct buffer packed = {0};
    const struct call call = {shipper, destination, shipper->round};
    size_t len;

    request.worker_id = shipper->config.identity->worker_id;
    request.session = shipper->config.identity->session;
    request.lines = (ProtobufCBinaryData){lines->len, lines->base};
    len = worker__keep_lines_request__get_packed_size(&request);
    worker__keep_lines_request__pack(&request, buffer_extend(&packed, len));
    destination->calls++;
    shipper->calls++;
    grpc_client_call(destination->client, "/worker.Dispatcher/KeepLines",
                     (struct bytes){packed.base, len}, TIMEOUT_MS, on_response,
                     mem_copy(&call, sizeof call));
}

/* Tell a manager that substituted for another that it will get no more lines. */
static void dismiss(struct log_shipper *shipper, struct log_destination *destination)
{
    scope(buffer_fini) struct buffer none = {0};

    if (!destination->expects_more || destination->state != DESTINATION_NOT_TRIED ||
        !destination->client || destination->calls > 0)
        return;
    destination->expects_more = false;
    log_gather_empty(&none);
    call_destination(shipper, destination, &none);
}

/* Responses that arrive after this are for earlier lines. */
static void end_round(struct log_shipper *shipper)
{
    shipper->round++;
    log_destinations_reset(&shipper->destinations);
}

static void warn_refused(struct log_shipper *shipper, const Worker__RefusedLines *refused,
                         uint64_t lines_lost)
{
    const char *task, *container;
    uint64_t suppressed;

    log_gather_name(shipper->gather, refused, &task, &container);
    if (log_quota_admits(&shipper->refused, clock_steady_ms(), &suppressed))
        log_warning("logs.refused task=%s container=%s reason=\"%s\" lost=%" PRIu64
                    " unsaid=%" PRIu64,
                    task, container, refused->reason, lines_lost, suppressed);
}

/* Finish the round: all lines in flight were stored or refused. With enough copies, refusals by
 * other managers are ignored. */
static void commit_round(struct log_shipper *shipper, bool has_enough)
{
    Worker__RefusedLines **refused = NULL;
    size_t count = 0;
    uint64_t lines_lost;

    for (size_t i = 0; i < shipper->destinations.count; i++) {
        const struct log_destination *destination = shipper->destinations.items[i];

        if (!destination->response ||
            (has_enough && !log_destinations_is_copy(&shipper->destinations, destination)))
            continue;
        refused =
            mem_resize(refused, count + destination->response->n_refused + 1, sizeof *refused);
        for (size_t j = 0; j < destination->response->n_refused; j++)
            refused[count++] = destination->response->refused[j];
    }
    log_gather_commit(shipper->gather, clock_wall_ms(), refused, count, &lines_lost);
    for (size_t i = 0; i < count; i++)
        warn_refused(shipper, refused[i], lines_lost);
    free(refused);
    for (size_t i = 0; i < shipper->destinations.count; i++)
        dismiss(shipper, shipper->destinations.items[i]);
    buffer_clear(&shipper->lines);
    end_round(shipper);
    schedule_poll(shipper);
}

static void retry_later(struct log_shipper *shipper)
{
    uint64_t suppressed;

    if (log_quota_admits(&shipper->unsent, clock_steady_ms(), &suppressed))
        log_warning("logs.unsent unsaid=%" PRIu64
                    " help=\"no manager accepts the tasks' output: it waits in their log files, "
                    "and the oldest files are deleted when these are full\"",
                    suppressed);
    end_round(shipper);
    poll_after(shipper, RETRY_MS);
}

static void on_response(void *context, enum grpc_status status, const char *text,
                        struct bytes reply)
{
    struct call *call = context;
    struct log_destination *destination = call->destination;
    struct log_shipper *shipper = call->shipper;
    bool is_current = call->round == shipper->round && !shipper->is_closed;
    Worker__KeepLinesResponse *response =
        status == GRPC_OK ? worker__keep_lines_response__unpack(&unpacking, reply.len, reply.base)
                          : NULL;

    (void)text;
    free(call);
    shipper->calls--;
    destination->calls--;
    destination->avoid_until_ms = response ? 0 : clock_steady_ms() + AVOID_MS;
    if (response) {
        free(destination->zone);
        destination->zone = mem_string(response->zone);
    }
    if (!is_current) {
        message_free((ProtobufCMessage *)response);
        free_if_done(shipper);
        return;
    }
    destination->state = response ? DESTINATION_RESPONDED : DESTINATION_FAILED;
    destination->response = response;
    continue_sending(shipper);
}

static void on_slow_timer(uv_timer_t *timer)
{
    struct log_shipper *shipper = timer->data;

    for (size_t i = 0; i < shipper->destinations.count; i++)
        if (shipper->destinations.items[i]->state == DESTINATION_PENDING)
            shipper->destinations.items[i]->state = DESTINATION_SLOW;
    continue_sending(shipper);
}

static void on_connection_lost(void *context, int reason, const char *text)
{
    struct log_destination *destination = context;

    (void)reason;
    (void)text;
    grpc_client_close(steal(destination->client));
}

static void send_to(struct log_shipper *shipper, struct log_destination *destination)
{
    if (destination->calls == MAX_CALLS ||
        (!destination->client &&
         manager_link_grpc_open(shipper->config.link, destination->address, on_connection_lost,
                                destination, &destination->client) < 0)) {
        destination->state = DESTINATION_FAILED;
        destination->avoid_until_ms = clock_steady_ms() + AVOID_MS;
        return;
    }
    destination->state = DESTINATION_PENDING;
    destination->expects_more = true;
    call_destination(shipper, destination, &shipper->lines);
    uv_timer_start(&shipper->timer, on_slow_timer, SLOW_MS, 0);
}

/* Send to as many more managers as are needed. Finish the round if there are enough copies or no
 * managers are left. */
static void continue_sending(struct log_shipper *shipper)
{
    struct log_destination *destination;
    enum log_destinations_verdict verdict;

    while ((destination = log_destinations_choose(&shipper->destinations)))
        send_to(shipper, destination);
    verdict = log_destinations_evaluate(&shipper->destinations);
    if (verdict == COPIES_NONE)
        retry_later(shipper);
    else if (verdict != COPIES_PENDING)
        commit_round(shipper, verdict == COPIES_ENOUGH);
}

struct log_shipper *log_shipper_new(uv_loop_t *loop, const struct log_shipper_config *config)
{
    struct log_shipper *shipper = mem_new(struct log_shipper);

    shipper->config = *config;
    shipper->loop = loop;
    shipper->destinations =
        (struct log_destinations){.managers = config->managers, .identity = config->identity};
    shipper->gather = log_gather_new(config->dir);
    uv_timer_init(loop, &shipper->timer);
    shipper->timer.data = shipper->work.data = shipper;
    shipper->is_timer_open = true;
    poll_after(shipper, POLL_MS);
    return shipper;
}

void log_shipper_turn(struct log_shipper *shipper)
{
    if (!shipper || !shipper->is_idle || log_gather_is_idle(shipper->gather))
        return;
    shipper->is_idle = false;
    poll_after(shipper, POLL_MS);
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct log_shipper *shipper = handle->data;

    shipper->is_timer_open = false;
    free_if_done(shipper);
}

void log_shipper_close(struct log_shipper *shipper)
{
    if (!shipper)
        return;
    shipper->is_closed = true;
    for (size_t i = 0; i < shipper->destinations.count; i++)
        if (shipper->destinations.items[i]->client)
            grpc_client_close(steal(shipper->destinations.items[i]->client));
    uv_close((uv_handle_t *)&shipper->timer, on_timer_closed);
}
