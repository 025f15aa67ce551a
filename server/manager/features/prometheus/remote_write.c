#include "server/manager/features/prometheus/remote_write.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/manager/core_loop.h"
#include "server/manager/features/metrics/broadcast.h"
#include "server/manager/features/metrics/metric_answers.h"
#include "server/manager/features/prometheus/exposition.h"
#include "server/manager/features/prometheus/write_request.h"
#include "server/system/log.h"

enum {
    MINUTE_S = 60,
    LATE_S = 60,            /* How long to wait for late samples after a minute ends. */
    FIRST_S = 10 * 60,      /* How far back the very first write starts. */
    OLDEST_S = 3 * 60 * 60, /* Older minutes are dropped. */
    POLL_MS = 1000,
    BACKOFF_MIN_MS = 250,
    BACKOFF_MAX_MS = 30000,
    REQUEST_SAMPLES = 2000,  /* A request is sent once it has this many samples. */
    REQUEST_BYTES = 1 << 20, /* A request is also sent once it has this many bytes. */
};

struct remote_write {
    struct controller controller;
    struct remote_write_config config;
    struct receiver *receiver;
    bool has_position; /* next_s was loaded from the previous leader's position. */
    uint32_t next_s;   /* The start of the first minute that has not been sent. */
    struct log_quota failures, refusals, clashes, losses;
};

static uint32_t wall_s(void)
{
    return (uint32_t)(core_loop_wall_ms() / 1000);
}

/* A new leader's store may still have gaps. */
static bool may_write(struct remote_write *writer)
{
    return controller_leads(&writer->controller) && metrics_are_caught_up(writer->config.metrics);
}

static bool is_too_old(const struct remote_write *writer)
{
    return writer->next_s + OLDEST_S < wall_s();
}

/* ---- one request */

static void record_outcome(struct remote_write *writer, enum receiver_outcome outcome,
                           size_t samples)
{
    struct remote_write_counts *counts = writer->config.counts;
    uint64_t suppressed;

    if (outcome == RECEIVER_ACCEPTED) {
        counts->sent += samples;
    } else if (outcome == RECEIVER_REFUSED) {
        counts->refused += samples;
        if (log_quota_admits(&writer->refusals, core_loop_now_ms(), &suppressed))
            log_error("prometheus.refused samples=%zu unsaid=%" PRIu64 " error=\"%s\"", samples,
                      suppressed, receiver_error(writer->receiver));
    } else {
        counts->failures++;
        if (log_quota_admits(&writer->failures, core_loop_now_ms(), &suppressed))
            log_warning("prometheus.failed unsaid=%" PRIu64 " error=\"%s\"", suppressed,
                        receiver_error(writer->receiver));
    }
}

/* Send the request until it is accepted or refused, and clear it. Return false if the minute was
 * aborted. */
static bool deliver(struct remote_write *writer, struct write_request *request)
{
    const struct bytes packed = {request->packed.base, request->packed.len};
    unsigned backoff_ms = BACKOFF_MIN_MS;

    while (may_write(writer) && !is_too_old(writer)) {
        enum receiver_outcome outcome = receiver_write(writer->receiver, packed);

        if (!receiver_sleep(writer->receiver, 0))
            return false;
        record_outcome(writer, outcome, request->sample_count);
        if (outcome != RECEIVER_FAILED) {
            write_request_clear(request);
            return true;
        }
        if (!receiver_sleep(writer->receiver, backoff_ms))
            return false;
        backoff_ms = 2 * backoff_ms < BACKOFF_MAX_MS ? 2 * backoff_ms : BACKOFF_MAX_MS;
    }
    return false;
}

/* ---- one minute */

/* The keys of the series that have samples since `since_s`, each prefixed with its length. */
struct keys {
    uint32_t since_s;
    struct buffer all;
};

static void add_key(void *context, struct bytes key, uint32_t newest_s)
{
    struct keys *keys = context;

    if (newest_s < keys->since_s)
        return;
    buffer_append(&keys->all, &key.len, sizeof key.len);
    buffer_append(&keys->all, key.base, key.len);
}

static struct bytes next_key(const struct keys *keys, size_t *at)
{
    struct bytes key = {.base = keys->all.base + *at + sizeof key.len};

    memcpy(&key.len, keys->all.base + *at, sizeof key.len);
    *at += sizeof key.len + key.len;
    return key;
}

static void record_clash(struct remote_write *writer)
{
    uint64_t suppressed;

    writer->config.counts->clashes++;
    if (log_quota_admits(&writer->clashes, core_loop_now_ms(), &suppressed))
        log_warning("prometheus.clash unsaid=%" PRIu64
                    " help=\"names of metrics or dimensions must differ in more than case and "
                    "punctuation\"",
                    suppressed);
}

/* A series that has a point in the previous minute, but none in this one, has ended. */
static void add_series(struct remote_write *writer, struct bytes key, struct write_request *request)
{
    const uint32_t at_s = writer->next_s;
    const struct metric_range range = {at_s - MINUTE_S, at_s + MINUTE_S, MINUTE_S, at_s};
    scope(metric_sets_fini) struct metric_sets sets = {0};
    const struct metric_set *last;

    metric_store_read(metrics_store(writer->config.metrics), key, &range, &sets);
    if (sets.count == 0)
        return;
    last = &sets.items[sets.count - 1];
    if (!write_request_add(request, key, last->at_s == at_s ? last : NULL))
        record_clash(writer);
}

/* A minute without samples is sent as an empty request, so that it does not count as done while the
 * receiver is down: samples for it may still arrive. Return false if it was aborted. */
static bool write_minute(struct remote_write *writer)
{
    scope(write_request_fini) struct write_request request = {
        .job = writer->config.job, .at_ms = (uint64_t)(writer->next_s + MINUTE_S) * 1000};
    struct keys keys = {.since_s = writer->next_s - MINUTE_S};
    bool ok = true;

    metric_store_each(metrics_store(writer->config.metrics), add_key, &keys);
    for (size_t at = 0; ok && at < keys.all.len;) {
        if (request.sample_count >= REQUEST_SAMPLES || request.packed.len >= REQUEST_BYTES)
            ok = deliver(writer, &request);
        else
            add_series(writer, next_key(&keys, &at), &request);
    }
    buffer_fini(&keys.all);
    return ok && deliver(writer, &request);
}

/* ---- the controller */

/* If the other managers miss this, the next leader resends some minutes. */
static void set_position(struct remote_write *writer, uint32_t next_s)
{
    struct broadcast broadcast = {0};

    writer->next_s = next_s;
    writer->config.counts->written_s = next_s;
    broadcast_add(&broadcast, METRICS_WRITTEN, NULL, (uint64_t)next_s * 1000);
    (void)broadcast_send(&broadcast, writer->controller.host.inquiries);
}

static void load_position(struct remote_write *writer)
{
    uint32_t written_s = metrics_written_s(writer->config.metrics, wall_s());

    writer->has_position = true;
    set_position(writer, written_s > 0 ? written_s : (wall_s() - FIRST_S) / MINUTE_S * MINUTE_S);
}

static void give_up_old_minutes(struct remote_write *writer)
{
    uint32_t minutes = (wall_s() - OLDEST_S - writer->next_s) / MINUTE_S + 1;
    uint64_t suppressed;

    writer->config.counts->lost_minutes += minutes;
    if (log_quota_admits(&writer->losses, core_loop_now_ms(), &suppressed))
        log_error("prometheus.given_up minutes=%u unsaid=%" PRIu64, minutes, suppressed);
    set_position(writer, writer->next_s + minutes * MINUTE_S);
}

static struct remote_write *writer_of(struct controller *controller)
{
    return list_entry(controller, struct remote_write, controller);
}

static void remote_write_stop(struct controller *controller)
{
    writer_of(controller)->has_position = false;
    writer_of(controller)->config.counts->written_s = 0;
}

static uint64_t remote_write_run(struct controller *controller)
{
    struct remote_write *writer = writer_of(controller);

    if (!may_write(writer)) {
        remote_write_stop(controller);
        return controller->now_ms + POLL_MS;
    }
    if (!writer->has_position)
        load_position(writer);
    if (is_too_old(writer))
        give_up_old_minutes(writer);
    if (wall_s() < writer->next_s + MINUTE_S + LATE_S || !write_minute(writer))
        return core_loop_now_ms() + POLL_MS;
    set_position(writer, writer->next_s + MINUTE_S);
    return 0;
}

static void remote_write_interrupt(struct controller *controller)
{
    receiver_stop(writer_of(controller)->receiver);
}

static void remote_write_free(struct controller *controller)
{
    receiver_free(writer_of(controller)->receiver);
    free(writer_of(controller));
}

char *remote_write_new(const struct remote_write_config *config, struct controller **out)
{
    static const struct controller_type type = {
        .name = "remote-write",
        .run = remote_write_run,
        .stop = remote_write_stop,
        .free = remote_write_free,
        .interrupt = remote_write_interrupt,
    };
    struct remote_write *writer;
    struct receiver *receiver;
    scope(text_free) char *error = receiver_open(&config->receiver, &receiver);

    if (error)
        return mem_format("--prometheus: %s", error);
    writer = mem_new(struct remote_write);
    writer->controller.type = &type;
    writer->config = *config;
    writer->receiver = receiver;
    *out = &writer->controller;
    return NULL;
}

void remote_write_print(const struct remote_write_counts *counts, struct buffer *out)
{
    if (!counts)
        return;
    exposition_counter(out, "cais_remote_write_samples_total",
                       "Samples that Prometheus has accepted.", counts->sent);
    exposition_counter(out, "cais_remote_write_samples_refused_total",
                       "Samples in requests that Prometheus has refused.", counts->refused);
    exposition_counter(out, "cais_remote_write_retries_total",
                       "Failed requests that will be retried.", counts->failures);
    exposition_counter(out, "cais_remote_write_clashes_total",
                       "Points omitted because another metric has the same name.", counts->clashes);
    exposition_counter(out, "cais_remote_write_minutes_lost_total",
                       "Minutes that were dropped after three hours.", counts->lost_minutes);
    exposition_gauge(out, "cais_remote_write_until_seconds",
                     "The end of the last completed minute; 0 except on the leader.",
                     counts->written_s);
}
