#include "server/manager/features/metrics/missed.h"

#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "proto/metrics.pb-c.h"
#include "server/api/render.h"
#include "server/base/crc32c.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/consensus/core/call.h"
#include "server/manager/core_loop.h"
#include "server/system/log.h"
#include "storage/metrics/columns.h"

enum {
    SLICES = 64,
    TICK_MS = 1000,
    AWAY_MS = 2500, /* Samples may have been missed if no tick has found a leader for this long. */
    /* Attempts, one tick apart, to get responses from a majority. After that, any responses are
     * used. */
    TRIES = 3,
    MINUTE_S = 60,
    /* Samples that arrived during the outage may have timestamps this much older. */
    LATE_S = 15 * 60,
    OLDEST_S = 3 * 60 * 60,
    OLDEST_SECONDS_S = 60 * 60, /* Max age for one-second sets. */
};

/* ---- responding */

struct slice {
    const Metrics__Missed *request;
    struct buffer *keys; /* Keys of the series in the slice. */
    size_t count;
};

static void collect_series(void *context, struct bytes key, uint32_t newest_s)
{
    struct slice *slice = context;

    if (newest_s < slice->request->from_s ||
        crc32c(0, key.base, key.len) % SLICES != slice->request->slice ||
        metrics_key_is_per_task(key))
        return;
    slice->keys = mem_resize(slice->keys, slice->count + 1, sizeof *slice->keys);
    slice->keys[slice->count] = (struct buffer){0};
    buffer_append(&slice->keys[slice->count++], key.base, key.len);
}

static struct metric_range range_of(const Metrics__Missed *request, uint32_t step_s)
{
    struct metric_range range = {request->from_s, request->to_s, step_s, request->to_s};

    if (step_s < MINUTE_S && range.to_s - range.from_s > OLDEST_SECONDS_S)
        range.from_s = range.to_s - OLDEST_SECONDS_S;
    return range;
}

/* The caller frees the result, which is empty if there are no sets. */
static ProtobufCBinaryData pack_sets(struct metric_store *store, const struct buffer *key,
                                     struct metric_range range)
{
    scope(metric_sets_fini) struct metric_sets sets = {0};
    struct buffer packed = {0};

    metric_store_read(store, (struct bytes){key->base, key->len}, &range, &sets);
    if (sets.count > 0)
        columns_append(&sets, &packed);
    return (ProtobufCBinaryData){packed.len, packed.base};
}

/* Takes ownership of `key`. */
static void add_series(struct metrics *metrics, const Metrics__Missed *request, struct buffer *key,
                       Metrics__MissedSamples *out)
{
    ProtobufCBinaryData minutes =
        pack_sets(metrics_store(metrics), key, range_of(request, MINUTE_S));
    Metrics__MissedSeries *series;

    if (minutes.len == 0) {
        buffer_fini(key);
        return;
    }
    series = mem_new(Metrics__MissedSeries);
    metrics__missed_series__init(series);
    SET(series, key, ((ProtobufCBinaryData){key->len, key->base}));
    SET(series, sets, minutes);
    series->seconds = pack_sets(metrics_store(metrics), key, range_of(request, 1));
    series->has_seconds = series->seconds.len > 0;
    ADD(out, series, series);
}

static void add_usage(struct metric_store *usage_store, const Metrics__Missed *request,
                      Metrics__MissedSamples *out)
{
    const struct metric_range range = {request->from_s, request->to_s, 1, request->to_s};
    struct slice slice = {.request = request};

    metric_store_each(usage_store, collect_series, &slice);
    for (size_t i = 0; i < slice.count; i++) {
        Metrics__MissedSeries *series = (void *)message_new(&metrics__missed_series__descriptor);

        SET(series, seconds, pack_sets(usage_store, &slice.keys[i], range));
        SET(series, key, ((ProtobufCBinaryData){slice.keys[i].len, slice.keys[i].base}));
        ADD(out, ledger, series);
    }
    free(slice.keys);
}

static Metrics__Missed *unpack_query(const struct peer_query *query)
{
    Metrics__Missed *request =
        metrics__missed__unpack(&unpacking, query->request.len, query->request.base);

    if (request && (request->from_s >= request->to_s || request->from_s % MINUTE_S != 0 ||
                    request->to_s - request->from_s > 2 * OLDEST_S)) {
        message_free(&request->base);
        return NULL;
    }
    return request;
}

int missed_answer(struct metrics *metrics, const struct peer_query *query, struct buffer *out)
{
    Metrics__Missed *request = unpack_query(query);
    Metrics__MissedSamples *samples;
    struct slice slice = {.request = request};

    if (!request)
        return err_new(-EPROTO);
    samples = (Metrics__MissedSamples *)message_new(&metrics__missed_samples__descriptor);
    metric_store_each(metrics_store(metrics), collect_series, &slice);
    for (size_t i = 0; i < slice.count; i++)
        add_series(metrics, request, &slice.keys[i], samples);
    free(slice.keys);
    add_usage(metrics_usage_store(metrics), request, samples);
    peer_query_pack(&samples->base, out);
    message_free(&samples->base);
    message_free(&request->base);
    return 0;
}

/* ---- merging */

/* Reduce another manager's set to the part that is missing locally. Which samples those are is
 * unknown, so they are assumed to be distributed like the whole set. */
static void subtract(struct metric_set *set, const struct metric_set *own)
{
    double share = (set->count - own->count) / set->count;

    for (uint32_t i = 0; i < set->bucket_count; i++)
        set->buckets[i].count *= share;
    set->count -= own->count;
    set->sum -= own->sum;
}

/* Return whether anything in these sets was missing. */
static bool merge_sets(struct metrics *metrics, struct bytes key, const ProtobufCBinaryData *packed,
                       struct metric_range range)
{
    scope(metric_sets_fini) struct metric_sets own = {0}, sets = {0};
    bool was_missed = false;
    size_t at = 0;

    if (packed->len == 0 || !columns_read((struct bytes){packed->data, packed->len}, &sets))
        return false;
    metric_sets_clip(&sets, range.from_s, range.to_s);
    metric_store_read(metrics_store(metrics), key, &range, &own);
    for (size_t i = 0; i < sets.count; i++) {
        struct metric_set *set = &sets.items[i];

        while (at < own.count && own.items[at].at_s < set->at_s)
            at++;
        if (at < own.count && own.items[at].at_s == set->at_s)
            subtract(set, &own.items[at]);
        if (set->count > 0 && isfinite(set->sum)) {
            metrics_mark_copied(metrics);
            was_missed |=
                metric_store_add(metrics_store(metrics), key, set, range.step_s < MINUTE_S) == 0;
        }
    }
    return was_missed;
}

/* Merge seconds first, since they also count in their minutes. */
static bool merge_series(struct metrics *metrics, const Metrics__Missed *request,
                         const Metrics__MissedSeries *series)
{
    const struct bytes key = {series->key.data, series->key.len};
    bool was_missed;

    if (key.len == 0)
        return false;
    was_missed = merge_sets(metrics, key, &series->seconds, range_of(request, 1));
    return merge_sets(metrics, key, &series->sets, range_of(request, MINUTE_S)) || was_missed;
}

/* The usage store's sets are complete or absent, so nothing is subtracted. */
static bool merge_usage(struct metric_store *usage_store, const Metrics__Missed *request,
                        const Metrics__MissedSeries *series)
{
    const struct bytes key = {series->key.data, series->key.len};
    scope(metric_sets_fini) struct metric_sets sets = {0};
    bool was_missed = false;

    if (key.len == 0 || series->seconds.len == 0 ||
        !columns_read((struct bytes){series->seconds.data, series->seconds.len}, &sets))
        return false;
    metric_sets_clip(&sets, request->from_s, request->to_s);
    for (size_t i = 0; i < sets.count; i++)
        was_missed |= metric_store_add_once(usage_store, key, &sets.items[i]) == 0;
    return was_missed;
}

size_t missed_merge(struct metrics *metrics, const struct peer_query *query,
                    const struct inquiry_part *parts, size_t count)
{
    Metrics__Missed *request = unpack_query(query);
    size_t merged = 0;

    for (size_t i = 0; request && i < count; i++) {
        const struct buffer *response = &parts[i].response;
        Metrics__MissedSamples *samples =
            parts[i].has_answered
                ? metrics__missed_samples__unpack(&unpacking, response->len, response->base)
                : NULL;

        for (size_t n = 0; samples && n < samples->n_series; n++)
            merged += merge_series(metrics, request, samples->series[n]);
        for (size_t n = 0; samples && n < samples->n_ledger; n++)
            merged += merge_usage(metrics_usage_store(metrics), request, samples->ledger[n]);
        if (samples)
            message_free(&samples->base);
    }
    if (request)
        message_free(&request->base);
    return merged;
}

/* ---- querying */

struct missed {
    struct core *core;
    struct metrics *metrics;
    struct inquiries *inquiries;
    uv_timer_t timer;
    uv_work_t work;
    struct inquiry inquiry;
    struct buffer packed_request;

    uint64_t seen_ms;    /* When a tick last found a leader; 0 if never. */
    uint32_t complete_s; /* Unix time before which nothing is missing. */
    bool is_behind;      /* Samples between complete_s and to_s may be missing. */
    uint32_t to_s;       /* End of the gap. */
    uint32_t slice;      /* The next slice to request. */
    unsigned tries;      /* Attempts to which too few managers responded. */
    size_t series;       /* Series that were missing something. */
    bool is_busy, is_closing, is_closed;
};

static void missed_free(struct missed *missed)
{
    buffer_fini(&missed->packed_request);
    free(missed);
}

static uint32_t wall_s(void)
{
    return (uint32_t)(core_loop_wall_ms() / 1000);
}

static uint32_t gap_begin_s(const struct missed *missed)
{
    uint32_t from_s = missed->complete_s < missed->to_s ? missed->complete_s : missed->to_s - 1;

    from_s = from_s + OLDEST_S < missed->to_s ? missed->to_s - OLDEST_S : from_s - LATE_S;
    return from_s - from_s % MINUTE_S;
}

static void mark_caught_up(struct missed *missed)
{
    missed->is_behind = false;
    metrics_set_caught_up(missed->metrics, missed->seen_ms + AWAY_MS);
}

static void request_slice(struct missed *missed);

static void merge_work(uv_work_t *work)
{
    struct missed *missed = work->data;
    const struct inquiry *inquiry = &missed->inquiry;

    missed->series +=
        missed_merge(missed->metrics, &inquiry->query, inquiry->parts, inquiry->part_count);
}

static void on_merged(uv_work_t *work, int status)
{
    struct missed *missed = work->data;

    must(status == 0);
    inquiry_fini(&missed->inquiry);
    missed->is_busy = false;
    if (missed->is_closed) {
        missed_free(missed);
        return;
    }
    if (missed->is_closing)
        return;
    if (missed->slice < SLICES) {
        request_slice(missed);
        return;
    }
    if (missed->series > 0)
        log_info("metrics.caught_up minutes=%u series=%zu",
                 (missed->to_s - gap_begin_s(missed)) / MINUTE_S, missed->series);
    missed->series = 0;
    mark_caught_up(missed);
}

/* A majority of managers has each sample, so any responding majority includes one of them. */
static bool has_majority(const struct inquiry *inquiry)
{
    size_t answer_count = 0;

    for (size_t i = 0; i < inquiry->part_count; i++)
        answer_count += inquiry->parts[i].has_answered;
    return answer_count > inquiry->part_count / 2;
}

static void on_answered(struct inquiry *inquiry)
{
    struct missed *missed = list_entry(inquiry, struct missed, inquiry);

    if (!missed->is_closing && (has_majority(inquiry) || ++missed->tries > TRIES)) {
        if (missed->tries == TRIES + 1 && !has_majority(inquiry))
            log_warning("metrics.incomplete help=\"no majority of managers sent the samples that "
                        "this one missed: its alarms may treat them as missing data\"");
        must_succeed(uv_queue_work(missed->timer.loop, &missed->work, merge_work, on_merged));
        return;
    }
    inquiry_fini(inquiry);
    missed->is_busy = false;
    missed->slice -= missed->slice > 0; /* The next tick requests it again. */
    if (missed->is_closed)
        missed_free(missed);
}

static void request_slice(struct missed *missed)
{
    Metrics__Missed query = METRICS__MISSED__INIT;

    SET(&query, from_s, gap_begin_s(missed));
    SET(&query, to_s, missed->to_s);
    SET(&query, slice, missed->slice);
    buffer_clear(&missed->packed_request);
    peer_query_pack(&query.base, &missed->packed_request);
    missed->inquiry = (struct inquiry){
        .query = {.action = METRICS_MISSED,
                  .request = {missed->packed_request.base, missed->packed_request.len},
                  .at_ms = core_loop_wall_ms()},
        .is_broadcast = true, /* So that a hung manager is not waited for. */
        .done = on_answered};
    missed->is_busy = inquiries_submit(missed->inquiries, &missed->inquiry);
    missed->slice += missed->is_busy;
}

static void tick(uv_timer_t *timer)
{
    struct missed *missed = timer->data;
    uint64_t now_ms = core_loop_now_ms();
    struct core_status status;

    core_status(missed->core, &status);
    if (status.leader == 0)
        return;
    if (missed->seen_ms == 0 || now_ms >= missed->seen_ms + AWAY_MS) {
        missed->is_behind = true;
        missed->to_s = wall_s() + 1;
        missed->slice = missed->tries = 0;
    }
    missed->seen_ms = now_ms;
    if (!missed->is_behind) {
        missed->complete_s = wall_s();
        mark_caught_up(missed);
    } else if (!missed->is_busy) {
        request_slice(missed);
    }
}

/* Samples may have future timestamps, which say nothing about when this manager last ran. */
struct newest {
    uint32_t at_s, now_s;
};

static void find_newest(void *context, struct bytes key, uint32_t newest_s)
{
    struct newest *newest = context;

    (void)key;
    if (newest_s > newest->at_s && newest_s <= newest->now_s)
        newest->at_s = newest_s;
}

struct missed *missed_open(uv_loop_t *loop, struct core *core, struct metrics *metrics,
                           struct inquiries *inquiries)
{
    struct missed *missed = mem_new(struct missed);
    struct newest newest = {.now_s = wall_s()};

    missed->core = core;
    missed->metrics = metrics;
    missed->inquiries = inquiries;
    missed->timer.data = missed->work.data = missed;
    metric_store_each(metrics_store(metrics), find_newest, &newest);
    missed->complete_s = newest.at_s;
    metrics_set_caught_up(metrics, 0);
    must_succeed(uv_timer_init(loop, &missed->timer));
    must_succeed(uv_timer_start(&missed->timer, tick, TICK_MS, TICK_MS));
    return missed;
}

static void timer_closed(uv_handle_t *handle)
{
    struct missed *missed = handle->data;

    missed->is_closed = true;
    if (!missed->is_busy)
        missed_free(missed);
}

void missed_close(struct missed *missed)
{
    if (!missed)
        return;
    missed->is_closing = true;
    uv_close((uv_handle_t *)&missed->timer, timer_closed);
}
