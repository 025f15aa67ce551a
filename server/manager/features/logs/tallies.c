#include "server/manager/features/logs/tallies.h"

#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <string.h>
#include <time.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "server/api/cloudwatch/put.h"
#include "server/api/logs/metric_filter.h"
#include "server/base/err.h"
#include "server/base/fnv.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/manager/core_loop.h"
#include "server/manager/features/logs/counted.h"
#include "server/system/clock.h"
#include "server/system/log.h"

#define TALLIES_ACTION "cais.Tallies"

enum {
    SEND_MS = 100,
    RETRY_MS = 1000, /* Retry delay when no majority has acknowledged. */
    MINUTE_MS = 60000,
    TALLY_LINES = 256, /* Limits a tally to 1 MiB. All managers must use the same number. */
    SEND_BYTES = 1 << 20,
    WAITING_BYTES = 32 << 20,
    REMEMBERED_IDS = 1 << 19, /* Number of ids; they take at most 16 MiB. */
};

/* A tally that has not been broadcast yet. Concatenated packed messages form one message with all
 * their tallies. */
struct waiting_tally {
    struct list link;
    struct buffer packed; /* A Logs__Tallies message. */
};

struct tallies {
    struct inquiries *inquiries;
    struct metrics *metrics;
    bool is_fine;

    uv_async_t wake;  /* Starts the timer, which runs only while there is something to send. */
    uv_timer_t timer; /* This and the next four fields belong to the loop. */
    struct inquiry inquiry;
    struct buffer in_flight; /* Kept until a majority has it. */
    bool is_sending;
    uint64_t retry_ms;

    pthread_mutex_t lock; /* Guards the fields below. */
    bool is_closed;
    struct list waiting;
    size_t waiting_bytes;
    struct counted *counted;
    struct log_quota uncounted;
    uint64_t uncounted_samples; /* Since the last log message. */
};

static uint64_t count_samples(const Cloudwatch__PutMetricDataRequest *samples)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < samples->n_metric_data; i++)
        for (size_t j = 0; j < samples->metric_data[i]->n_counts; j++) {
            double count = samples->metric_data[i]->counts[j];

            sum += count > 0 && count <= TALLY_LINES ? (uint64_t)count : 0;
        }
    return sum;
}

static void log_uncounted(struct tallies *tallies, uint64_t count, const char *reason)
{
    uint64_t samples, suppressed;
    bool should_log;

    pthread_mutex_lock(&tallies->lock);
    tallies->uncounted_samples += count;
    samples = tallies->uncounted_samples;
    should_log = log_quota_admits(&tallies->uncounted, core_loop_now_ms(), &suppressed);
    if (should_log)
        tallies->uncounted_samples = 0;
    pthread_mutex_unlock(&tallies->lock);
    if (should_log)
        log_warning("logs.uncounted samples=%" PRIu64 " reason=\"%s\"", samples, reason);
}

/* ---- building tallies */

static uint64_t mix(uint64_t hash, uint64_t more)
{
    hash ^= more; /* The finalizer of SplitMix64 follows. */
    hash = (hash ^ hash >> 30) * 0xbf58476d1ce4e5b9u;
    hash = (hash ^ hash >> 27) * 0x94d049bb133111ebu;
    return hash ^ hash >> 31;
}

static void waiting_free(struct waiting_tally *waiting)
{
    buffer_fini(&waiting->packed);
    free(waiting);
}

static void add_waiting(struct tallies *tallies, Logs__Tally *tally)
{
    struct waiting_tally *waiting = mem_new(struct waiting_tally);
    Logs__Tallies one = LOGS__TALLIES__INIT;
    bool fits;

    one.n_tallies = 1;
    one.tallies = &tally;
    peer_query_pack(&one.base, &waiting->packed);
    list_init(&waiting->link);
    pthread_mutex_lock(&tallies->lock);
    fits = tallies->waiting_bytes + waiting->packed.cap <= WAITING_BYTES;
    if (fits) {
        list_append(&tallies->waiting, &waiting->link);
        tallies->waiting_bytes += waiting->packed.cap;
    }
    if (!tallies->is_closed)
        uv_async_send(&tallies->wake);
    pthread_mutex_unlock(&tallies->lock);
    if (fits)
        return;
    waiting_free(waiting);
    log_uncounted(tallies, count_samples(tally->samples),
                  "too many are waiting to be sent to a majority of managers");
}

/* One filter and the lines that it must count. */
struct filter_run {
    struct tallies *tallies;
    const struct metric_filter *filter;
    uint64_t name_hash; /* Hash of the filter's name. */
    const struct log_batch *lines;
    uint64_t until_us;    /* Deadline in the thread's CPU time. */
    uint64_t earliest_ms; /* The deadline cannot pass before this time on the core's clock. */
    bool is_late;
    size_t missed; /* Lines that were not counted. */
};

/* Unlike reading the core's clock, this is a system call. */
static uint64_t thread_time_us(void)
{
    return clock_read_us(CLOCK_THREAD_CPUTIME_ID);
}

static bool is_late(void *context)
{
    struct filter_run *filter_run = context;

    if (!filter_run->is_late && core_loop_now_ms() >= filter_run->earliest_ms)
        filter_run->is_late = thread_time_us() >= filter_run->until_us;
    return filter_run->is_late;
}

/* A tally is built completely or not at all: a partial one would mask another manager's complete
 * one. */
static void count_run(struct filter_run *filter_run, size_t from, const struct tally_run *run)
{
    for (; from < run->until; from += TALLY_LINES) {
        const struct log_id first = filter_run->lines->items[from].id;
        const size_t until = run->until - from > TALLY_LINES ? from + TALLY_LINES : run->until;
        Logs__Tally tally = LOGS__TALLY__INIT;

        tally.samples = metric_filter_samples(filter_run->filter, filter_run->lines, from, until,
                                              is_late, filter_run);
        if (filter_run->is_late)
            filter_run->missed += until - from;
        if (!tally.samples)
            continue;
        SET(&tally, id, mix(mix(filter_run->name_hash, first.high), first.low));
        SET(&tally, made_ms, run->sent_ms);
        add_waiting(filter_run->tallies, &tally);
        message_free(&tally.samples->base);
    }
}

static void log_missed(const struct filter_run *filter_run, const State__LogGroup *group)
{
    scope(text_free) char *reason = mem_format(
        "the metric filters of %s took too long; use fewer or simpler filters", group->name);

    log_uncounted(filter_run->tallies, filter_run->missed, reason);
}

void tallies_count(struct tallies *tallies, const State__LogGroup *group,
                   const struct log_batch *lines, const struct tally_run *runs, size_t run_count,
                   uint64_t *left_us)
{
    for (size_t i = 0; i < group->n_metric_filters; i++) {
        const uint64_t begun_us = thread_time_us(), share_us = *left_us / 2;
        const Logs__MetricFilter *record = group->metric_filters[i];
        scope(metric_filter_free) struct metric_filter *filter =
            metric_filter_new(record, tallies->is_fine);
        struct filter_run filter_run = {.tallies = tallies,
                                        .filter = filter,
                                        .name_hash = text_hash(record->filter_name),
                                        .lines = lines,
                                        .until_us = begun_us + share_us,
                                        .earliest_ms = core_loop_now_ms() + share_us / 1000};
        uint64_t used_us;

        for (size_t j = 0; filter && j < run_count; j++)
            count_run(&filter_run, j > 0 ? runs[j - 1].until : 0, &runs[j]);
        if (filter_run.missed > 0)
            log_missed(&filter_run, group);
        used_us = thread_time_us() - begun_us;
        *left_us -= used_us < *left_us ? used_us : *left_us;
    }
}

/* ---- broadcasting tallies */

/* Without a majority, the same tallies are sent again. Managers that already have them do not count
 * them twice. */
static void on_sent(struct inquiry *inquiry)
{
    struct tallies *tallies = list_entry(inquiry, struct tallies, inquiry);
    size_t answered = 0;

    for (size_t i = 0; i < inquiry->part_count; i++)
        answered += inquiry->parts[i].has_answered;
    if (answered > inquiry->part_count / 2)
        buffer_clear(&tallies->in_flight);
    else
        tallies->retry_ms = core_loop_now_ms() + RETRY_MS;
    inquiry_fini(inquiry);
    tallies->is_sending = false;
}

static void collect_waiting(struct tallies *tallies)
{
    pthread_mutex_lock(&tallies->lock);
    while (tallies->in_flight.len < SEND_BYTES && !list_is_empty(&tallies->waiting)) {
        struct waiting_tally *waiting =
            list_entry(tallies->waiting.next, struct waiting_tally, link);

        buffer_append(&tallies->in_flight, waiting->packed.base, waiting->packed.len);
        tallies->waiting_bytes -= waiting->packed.cap;
        list_remove(&waiting->link);
        waiting_free(waiting);
    }
    pthread_mutex_unlock(&tallies->lock);
}

static void send_tallies(uv_timer_t *timer)
{
    struct tallies *tallies = timer->data;

    if (tallies->is_sending || core_loop_now_ms() < tallies->retry_ms)
        return;
    collect_waiting(tallies);
    if (tallies->in_flight.len == 0) {
        uv_timer_stop(timer);
        return;
    }
    tallies->inquiry =
        (struct inquiry){.query = {.action = TALLIES_ACTION,
                                   .request = {tallies->in_flight.base, tallies->in_flight.len},
                                   .at_ms = core_loop_wall_ms()},
                         .is_broadcast = true,
                         .done = on_sent};
    tallies->is_sending = inquiries_submit(tallies->inquiries, &tallies->inquiry);
}

static void on_wake(uv_async_t *wake)
{
    struct tallies *tallies = wake->data;

    if (!uv_is_active((uv_handle_t *)&tallies->timer))
        must_succeed(uv_timer_start(&tallies->timer, send_tallies, SEND_MS, SEND_MS));
}

/* ---- counting received tallies */

/* Store the data one by one, because a request with an out-of-range timestamp is rejected as a
 * whole. */
static void store_samples(struct tallies *tallies, const Cloudwatch__PutMetricDataRequest *samples,
                          uint64_t now_ms)
{
    Cloudwatch__PutMetricDataRequest one = *samples;
    uint64_t out_of_range = 0;

    one.n_metric_data = 1;
    for (size_t i = 0; i < samples->n_metric_data; i++) {
        one.metric_data = &samples->metric_data[i];
        if (metric_data_first_out_of_range(&one, now_ms) == 0)
            out_of_range += count_samples(&one);
        else
            (void)metrics_put(tallies->metrics, &one, now_ms); /* It logs what does not fit. */
    }
    if (out_of_range > 0)
        log_uncounted(tallies, out_of_range,
                      "their events are over 14 days old or two hours ahead");
}

static void count_tally(struct tallies *tallies, const Logs__Tally *tally, uint64_t now_ms)
{
    enum counted_result result;

    pthread_mutex_lock(&tallies->lock);
    counted_move_horizon(tallies->counted, metrics_copied_ms(tallies->metrics));
    result = counted_add(tallies->counted, tally->id, tally->made_ms, now_ms);
    pthread_mutex_unlock(&tallies->lock);
    if (result == COUNTED_NOT_YET)
        store_samples(tallies, tally->samples, now_ms);
    else if (result == COUNTED_UNKNOWN)
        log_uncounted(
            tallies, count_samples(tally->samples),
            "their events were first sent long ago, or before this manager started or caught up");
}

int tallies_answer(void *context, const struct peer_query *query, struct buffer *out)
{
    struct tallies *tallies = context;
    Logs__Tallies *received;

    (void)out; /* The response is only an acknowledgement. */
    if (strcmp(query->action, TALLIES_ACTION) != 0)
        return -ENOSYS;
    if (!tallies)
        return err_new(-ENOENT);
    received = logs__tallies__unpack(&unpacking, query->request.len, query->request.base);
    if (!received)
        return err_new(-EPROTO);
    for (size_t i = 0; tallies->metrics && i < received->n_tallies; i++)
        if (received->tallies[i]->samples)
            count_tally(tallies, received->tallies[i], query->at_ms);
    message_free(&received->base);
    return 0;
}

/* ---- lifecycle */

struct tallies *tallies_open(uv_loop_t *loop, struct inquiries *inquiries, struct metrics *metrics,
                             unsigned metrics_every_ms)
{
    struct tallies *tallies = mem_new(struct tallies);

    tallies->inquiries = inquiries;
    tallies->metrics = metrics;
    tallies->is_fine = metrics_every_ms < MINUTE_MS;
    tallies->counted = counted_new(REMEMBERED_IDS, core_loop_wall_ms());
    list_init(&tallies->waiting);
    must_succeed(pthread_mutex_init(&tallies->lock, NULL));
    must_succeed(uv_timer_init(loop, &tallies->timer));
    must_succeed(uv_async_init(loop, &tallies->wake, on_wake));
    tallies->timer.data = tallies->wake.data = tallies;
    return tallies;
}

void tallies_close(struct tallies *tallies)
{
    if (!tallies)
        return;
    pthread_mutex_lock(&tallies->lock);
    tallies->is_closed = true;
    pthread_mutex_unlock(&tallies->lock);
    uv_close((uv_handle_t *)&tallies->wake, NULL);
    uv_close((uv_handle_t *)&tallies->timer, NULL);
}

void tallies_free(struct tallies *tallies)
{
    if (!tallies)
        return;
    list_each (link, &tallies->waiting)
        waiting_free(list_entry(link, struct waiting_tally, link));
    buffer_fini(&tallies->in_flight);
    counted_free(tallies->counted);
    pthread_mutex_destroy(&tallies->lock);
    free(tallies);
}
