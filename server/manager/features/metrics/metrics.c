#include "server/manager/features/metrics/metrics.h"

#include <errno.h>
#include <inttypes.h>
#include <math.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "proto/limits/cloudwatch.h"
#include "server/api/cloudwatch/metric.h"
#include "server/api/cloudwatch/put.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/manager/core_loop.h"
#include "server/manager/features/cost/usage_store.h"
#include "server/manager/features/prometheus/exposition.h"
#include "server/system/clock.h"
#include "server/system/log.h"

enum { MAINTENANCE_MS = 1000, TASK_SERIES_MAX = 400000, MINUTE_S = 60, DAY_S = 24 * 60 * 60 };

struct metrics {
    struct metric_store *store, *usage_store;
    struct keyring *keys; /* NULL if nothing was ever encrypted. */
    char *dir, *usage_dir;
    _Atomic uint64_t caught_up_until_ms;
    _Atomic uint64_t copied_ms;
    _Atomic uint64_t failing_until_ms;
    pthread_t maintenance_thread;
    pthread_mutex_t lock; /* Guards the fields below. */
    pthread_cond_t wake;
    bool closing;
    struct log_quota dropped, failures, damages;
};

/* ---- logging */

static bool may_log(struct metrics *metrics, struct log_quota *quota, uint64_t *out_suppressed)
{
    bool may;

    pthread_mutex_lock(&metrics->lock);
    may = log_quota_admits(quota, core_loop_now_ms(), out_suppressed);
    pthread_mutex_unlock(&metrics->lock);
    return may;
}

static void log_damaged(struct metrics *metrics, const char *dir, const char *file, int r)
{
    uint64_t suppressed;

    if (may_log(metrics, &metrics->damages, &suppressed))
        log_warning("metrics.damaged file=\"%s/%s\" unsaid=%" PRIu64
                    " error=\"%s\" help=\"it is skipped\"",
                    dir, file, suppressed, strerror(-r));
}

static void on_damaged(void *context, const char *file, int r)
{
    struct metrics *metrics = context;

    log_damaged(metrics, metrics->dir, file, r);
}

static void on_usage_damaged(void *context, const char *file, int r)
{
    struct metrics *metrics = context;

    log_damaged(metrics, metrics->usage_dir, file, r);
}

static void log_dropped(struct metrics *metrics, size_t count)
{
    uint64_t suppressed;

    if (may_log(metrics, &metrics->dropped, &suppressed))
        log_warning("metrics.dropped samples=%zu unsaid=%" PRIu64
                    " error=\"the limit of %d metrics or %d per-task metrics is reached, or the "
                    "disk is full\"",
                    count, suppressed, LIMIT_METRICS, TASK_SERIES_MAX);
}

/* ---- maintenance */

static void maintain(struct metrics *metrics, struct metric_store *store, const char *dir)
{
    enum { FAILING_MS = 60000 }; /* Longer than the store waits to retry a flush. */
    int r = metric_store_maintain(store, (uint32_t)(core_loop_wall_ms() / 1000));
    uint64_t suppressed;

    if (r < 0)
        metrics->failing_until_ms = core_loop_now_ms() + FAILING_MS;
    if (r < 0 && may_log(metrics, &metrics->failures, &suppressed))
        log_error("metrics.unwritten dir=\"%s\" unsaid=%" PRIu64 " error=\"%s\"", dir, suppressed,
                  strerror(-r));
}

static void *maintenance_main(void *context)
{
    struct metrics *metrics = context;
    struct timespec next;
    bool closing = false;

    while (!closing) {
        next = clock_deadline(MAINTENANCE_MS);
        pthread_mutex_lock(&metrics->lock);
        while (!metrics->closing &&
               pthread_cond_timedwait(&metrics->wake, &metrics->lock, &next) != ETIMEDOUT)
            ;
        closing = metrics->closing;
        pthread_mutex_unlock(&metrics->lock);
        maintain(metrics, metrics->store, metrics->dir);
        maintain(metrics, metrics->usage_store, metrics->usage_dir);
    }
    return NULL;
}

/* ---- samples */

static int put_datum(struct metrics *metrics, const char *name,
                     const Cloudwatch__MetricDatum *datum, uint64_t now_ms)
{
    Cloudwatch__Metric metric = CLOUDWATCH__METRIC__INIT;
    scope(metric_sets_fini) struct metric_sets sets = {0};
    scope(buffer_fini) struct buffer key = {0};
    int r = 0;

    metric.namespace_ = (char *)(uintptr_t)name;
    metric.metric_name = datum->metric_name;
    metric.n_dimensions = datum->n_dimensions;
    metric.dimensions = datum->dimensions;
    metric_key(&metric, datum->unit, &key);
    metric_datum_set(datum, now_ms, &sets);
    for (size_t i = 0; r == 0 && i < sets.count; i++)
        r = metric_store_add(metrics->store, (struct bytes){key.base, key.len}, &sets.items[i],
                             datum->has_storage_resolution && datum->storage_resolution == 1);
    return r;
}

size_t metrics_put(struct metrics *metrics, const Cloudwatch__PutMetricDataRequest *request,
                   uint64_t now_ms)
{
    size_t dropped = 0;

    if (!request->namespace_ ||
        metric_data_first_out_of_range(request, now_ms) < request->n_metric_data)
        return 0;
    for (size_t i = 0; i < request->n_metric_data; i++)
        if (metric_datum_is_complete(request->metric_data[i]))
            dropped += put_datum(metrics, request->namespace_, request->metric_data[i], now_ms) ==
                       METRIC_STORE_FULL;
    if (dropped > 0)
        log_dropped(metrics, dropped);
    return dropped;
}

size_t metrics_free_bytes(struct metrics *metrics)
{
    enum { RESERVE_BYTES = 32 << 20 }; /* For the cluster's own metrics, which alarms read. */
    size_t free_bytes;

    if (!metrics || core_loop_now_ms() < metrics->failing_until_ms)
        return SIZE_MAX;
    free_bytes = metric_store_free_bytes(metrics->store);
    return free_bytes > RESERVE_BYTES ? free_bytes - RESERVE_BYTES : 0;
}

static bool is_valid_table(const Metrics__Table *table)
{
    for (size_t i = 0; i < table->n_columns; i++)
        if (!table->columns[i]->metric)
            return false;
    for (size_t i = 0; i < table->n_rows; i++) {
        const Metrics__Row *row = table->rows[i];

        if (row->n_values != table->n_columns || row->n_dimensions % 2 != 0 ||
            row->n_dimensions / 2 > METRIC_DIMENSIONS)
            return false;
    }
    return table->space != NULL;
}

/* Return how many samples did not fit. `key` is a scratch buffer. */
static size_t put_row(struct metrics *metrics, const Metrics__Table *table, const Metrics__Row *row,
                      struct buffer *key)
{
    Cloudwatch__Dimension dimensions[METRIC_DIMENSIONS], *list[METRIC_DIMENSIONS];
    Cloudwatch__Metric metric = {
        .namespace_ = table->space, .n_dimensions = row->n_dimensions / 2, .dimensions = list};
    size_t dropped = 0;

    for (size_t i = 0; i < metric.n_dimensions; i++) {
        dimensions[i] = (Cloudwatch__Dimension){.name = row->dimensions[2 * i],
                                                .value = row->dimensions[2 * i + 1]};
        list[i] = &dimensions[i];
    }
    metric_sort_dimensions(metric.n_dimensions, list);
    for (size_t i = 0; i < row->n_values; i++) {
        struct metric_set set = {.at_s = table->at_s};

        if (!isfinite(row->values[i]))
            continue;
        metric_set_add_sample(&set, row->values[i]);
        metric.metric_name = table->columns[i]->metric;
        buffer_clear(key);
        metric_key(&metric, table->columns[i]->unit, key);
        dropped += metric_store_add(metrics->store, (struct bytes){key->base, key->len}, &set,
                                    table->is_fine) == METRIC_STORE_FULL;
    }
    return dropped;
}

int metrics_put_table(struct metrics *metrics, const Metrics__Table *table)
{
    scope(buffer_fini) struct buffer key = {0};
    size_t dropped = 0;

    if (!is_valid_table(table))
        return err_new(-EPROTO);
    for (size_t i = 0; i < table->n_rows; i++)
        dropped += put_row(metrics, table, table->rows[i], &key);
    if (dropped > 0)
        log_dropped(metrics, dropped);
    return 0;
}

int metrics_put_usage(struct metrics *metrics, const Metrics__Ledger *usage)
{
    int r = usage_store_add(metrics->usage_store, usage);
    uint64_t suppressed;

    if (r == -ENOSPC && may_log(metrics, &metrics->dropped, &suppressed))
        log_warning("cost.unrecorded unsaid=%" PRIu64 " error=\"there are too many services and "
                    "families, or the disk is full\"",
                    suppressed);
    return err_up(r);
}

bool metrics_key_is_per_task(struct bytes key)
{
    return metric_key_has(key, METRICS_INSIGHTS, "TaskId");
}

static void find_in(struct metrics *metrics, const Cloudwatch__Metric *metric, const char *unit,
                    const struct metric_range *range, struct metric_sets *out)
{
    scope(buffer_fini) struct buffer key = {0};

    metric_key(metric, unit, &key);
    metric_store_read(metrics->store, (struct bytes){key.base, key.len}, range, out);
}

void metrics_find(struct metrics *metrics, const Cloudwatch__Metric *metric, const char *unit,
                  const struct metric_range *range, struct metric_sets *out)
{
    const char *each;

    if (unit)
        find_in(metrics, metric, unit, range, out);
    for (size_t i = 0; !unit && (each = metric_unit(i)); i++)
        find_in(metrics, metric, each, range, out);
}

struct metric_store *metrics_store(struct metrics *metrics)
{
    return metrics->store;
}

struct metric_store *metrics_usage_store(struct metrics *metrics)
{
    return metrics->usage_store;
}

bool metrics_are_caught_up(struct metrics *metrics)
{
    return core_loop_now_ms() < atomic_load(&metrics->caught_up_until_ms);
}

void metrics_set_caught_up(struct metrics *metrics, uint64_t until_ms)
{
    atomic_store(&metrics->caught_up_until_ms, until_ms);
}

uint64_t metrics_copied_ms(struct metrics *metrics)
{
    return atomic_load(&metrics->copied_ms);
}

void metrics_mark_copied(struct metrics *metrics)
{
    atomic_store(&metrics->copied_ms, core_loop_wall_ms());
}

/* ---- remote write */

static const struct bytes written_key = {"remote write", sizeof "remote write" - 1};

int metrics_put_written(struct metrics *metrics, uint32_t until_s)
{
    const struct metric_set set = {.at_s = until_s, .count = 1};

    return metric_store_add(metrics->store, written_key, &set, false) == 0 ? 0 : err_new(-ENOSPC);
}

uint32_t metrics_written_s(struct metrics *metrics, uint32_t now_s)
{
    const struct metric_range range = {(now_s - DAY_S) / MINUTE_S * MINUTE_S, now_s, MINUTE_S,
                                       now_s};
    scope(metric_sets_fini) struct metric_sets sets = {0};

    metric_store_read(metrics->store, written_key, &range, &sets);
    return sets.count > 0 ? sets.items[sets.count - 1].at_s : 0;
}

/* ---- /metrics */

void metrics_print(struct metrics *metrics, struct buffer *out)
{
    struct metric_store_size size;

    if (!metrics)
        return;
    metric_store_size(metrics->store, &size);
    exposition_gauge(out, "cais_metric_series",
                     "Metrics that this manager stores, counted once per unit.", size.series);
    exposition_gauge(out, "cais_metric_store_bytes", "Size of the metric store's files.",
                     size.bytes);
    exposition_gauge(out, "cais_metric_store_limit_bytes",
                     "Size above which the oldest files are deleted (--metrics-mb).",
                     size.max_bytes);
    exposition_counter(out, "cais_metric_samples_dropped_total",
                       "Samples dropped because the store was full.", size.dropped);
}

/* ---- lifecycle */

static void metrics_free(struct metrics *metrics)
{
    metric_store_close(metrics->store);
    metric_store_close(metrics->usage_store);
    keyring_free(metrics->keys);
    pthread_cond_destroy(&metrics->wake);
    pthread_mutex_destroy(&metrics->lock);
    free(metrics->dir);
    free(metrics->usage_dir);
    free(metrics);
}

static int open_usage_store(struct metrics *metrics, const struct metrics_config *config)
{
    const struct metric_store_config store = {.tiers = &usage_store_ladder,
                                              .dir = metrics->usage_dir,
                                              .max_bytes = config->max_bytes / 4,
                                              .max_series = USAGE_STORE_SERIES_MAX,
                                              .keys = metrics->keys,
                                              .encrypts = config->encrypts,
                                              .on_damaged = on_usage_damaged,
                                              .context = metrics};

    return err_up(metric_store_open(&store, &metrics->usage_store));
}

int metrics_open(const struct metrics_config *config, struct metrics **out)
{
    struct metrics *metrics = mem_new(struct metrics);
    struct metric_store_config store = {.max_bytes = config->max_bytes,
                                        .max_series = LIMIT_METRICS,
                                        .max_transient = TASK_SERIES_MAX,
                                        .is_transient = metrics_key_is_per_task,
                                        .encrypts = config->encrypts,
                                        .on_damaged = on_damaged,
                                        .context = metrics};
    pthread_condattr_t clock;
    int r;

    must_succeed(pthread_condattr_init(&clock));
    must_succeed(pthread_condattr_setclock(&clock, CLOCK_MONOTONIC));
    must_succeed(pthread_mutex_init(&metrics->lock, NULL));
    must_succeed(pthread_cond_init(&metrics->wake, &clock));
    pthread_condattr_destroy(&clock);
    metrics_set_caught_up(metrics, UINT64_MAX);
    store.dir = metrics->dir = mem_format("%s/metrics", config->manager_dir);
    metrics->usage_dir = mem_format("%s/cost", config->manager_dir);
    if (config->key) {
        store.keys = metrics->keys = keyring_new();
        keyring_add(metrics->keys, 0, config->key);
    }
    r = metric_store_open(&store, &metrics->store);
    if (r == 0)
        r = open_usage_store(metrics, config);
    if (r == 0)
        r = -pthread_create(&metrics->maintenance_thread, NULL, maintenance_main, metrics);
    if (r < 0) {
        metrics_free(metrics);
        return err_up(r);
    }
    *out = metrics;
    return 0;
}

void metrics_close(struct metrics *metrics)
{
    if (!metrics)
        return;
    pthread_mutex_lock(&metrics->lock);
    metrics->closing = true;
    pthread_cond_signal(&metrics->wake);
    pthread_mutex_unlock(&metrics->lock);
    pthread_join(metrics->maintenance_thread, NULL);
    metrics_free(metrics);
}
