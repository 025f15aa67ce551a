#include "server/manager/features/logs/log_service.h"

#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "server/api/logs/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/core_loop.h"
#include "server/manager/features/logs/log_service_internal.h"
#include "server/system/clock.h"
#include "server/system/log.h"
#include "storage/env/seal.h"

enum {
    CLEANUP_S = 60,
    /* Finish files this often, however small: only finished files drop expired lines. */
    FINISH_S = 3600,
    RETRY_S = 5, /* Retry delay after finishing a file failed. */
    DAY_MS = 86400000,
};

/* ---- retention */

struct retention {
    uint64_t id, from_ms;
};

struct retention_list {
    struct retention *items;
    size_t count;
    uint64_t now_ms;
};

static uint64_t oldest_retained_ms(const State__LogGroup *group, uint64_t now_ms)
{
    uint64_t span_ms = (uint64_t)group->retention_days * DAY_MS;

    return span_ms > 0 && span_ms < now_ms ? now_ms - span_ms : 0;
}

static int read_retentions(struct txn *txn, struct retention_list *all)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &log_group_table);
    const State__LogGroup *record;

    while (scan_next(&scan, &record)) {
        all->items = mem_resize(all->items, all->count + 1, sizeof *all->items);
        all->items[all->count++] =
            (struct retention){record->id, oldest_retained_ms(record, all->now_ms)};
    }
    return err_up(scan.error);
}

static uint64_t retention_start_ms(void *context, uint64_t group)
{
    const struct retention_list *all = context;

    for (size_t i = 0; i < all->count; i++)
        if (all->items[i].id == group)
            return all->items[i].from_ms;
    return UINT64_MAX;
}

/* Lines are appended only while this manager knows their group, so a missing group was deleted.
 * Without settings there is no state yet. The caller frees out->items, also after a failure. */
static int list_retentions(const struct log_service *service, struct retention_list *out)
{
    scope(settings_record_free) State__Settings *settings = NULL;
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(service->env, &txn);

    *out = (struct retention_list){.now_ms = core_loop_wall_ms()};
    if (r == 0)
        r = table_settings(txn, &settings);
    return r > 0 ? err_new(-ENOENT) : err_up(r < 0 ? r : read_retentions(txn, out));
}

int log_service_retention(const struct log_service *service, uint64_t group, uint64_t *out_ms)
{
    struct retention_list all;
    int r = list_retentions(service, &all);

    if (r == 0)
        *out_ms = retention_start_ms(&all, group);
    free(all.items);
    return err_up(r);
}

static void clean_up(struct log_service *service)
{
    struct retention_list all;

    if (list_retentions(service, &all) == 0)
        log_store_expire(service->store, retention_start_ms, &all);
    free(all.items);
}

static int inspect_groups(struct log_service *service, struct txn *txn,
                          Operator__Inspection *inspection)
{
    static const struct finding_kind missed = {
        SEVERITY_PROBLEM, "logs",
        "Raise the manager's logs-mb and restart it, or shorten the retention of the largest "
        "groups."};
    scope(scan_fini) struct scan scan = scan_all(txn, &log_group_table);
    const uint64_t now_ms = core_loop_wall_ms();
    const State__LogGroup *group;

    while (scan_next(&scan, &group))
        if (log_store_dropped_until_ms(service->store, group->id) >
            oldest_retained_ms(group, now_ms))
            inspection_add(inspection, &missed, NULL,
                           "for lack of space, it has dropped lines that the log group %s should "
                           "retain",
                           group->name);
    return err_up(scan.error);
}

int log_service_inspect(struct log_service *service, Operator__Inspection *inspection)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r;

    if (!service)
        return 0;
    r = read_stale(service->env, &txn);
    return err_up(r < 0 ? r : inspect_groups(service, txn, inspection));
}

static void log_losses(struct log_service *service)
{
    struct log_store_counts counts;

    log_store_counts(service->store, &counts);
    if (counts.dropped > service->logged.dropped)
        log_warning("logs.dropped lines=%" PRIu64 " bytes=%" PRIu64
                    " help=\"the largest groups lost their oldest lines: raise --logs-mb, or set "
                    "how long lines are needed with put-retention-policy\"",
                    counts.dropped - service->logged.dropped, counts.bytes);
    if (counts.damaged > service->logged.damaged)
        log_warning("logs.damaged chunks=%" PRIu64, counts.damaged - service->logged.damaged);
    service->logged = counts;
}

static time_t steady_s(void)
{
    return (time_t)(clock_steady_ms() / 1000);
}

/* Wait until `until_s` or, with `wakes_to_finish`, until the store is full or a finish is
 * requested, which sets *finish_s to 0. Return false if the service is closing. */
static bool sleep_until(struct log_service *service, time_t until_s, bool wakes_to_finish,
                        time_t *finish_s)
{
    const struct timespec until = {.tv_sec = until_s};
    bool is_running;

    pthread_mutex_lock(&service->lock);
    while (!service->closing &&
           !(wakes_to_finish && (service->is_full || service->should_finish)) &&
           pthread_cond_clockwait(&service->wake, &service->lock, CLOCK_MONOTONIC, &until) == 0)
        continue;
    if (service->should_finish)
        *finish_s = 0;
    service->should_finish = service->is_full = false;
    is_running = !service->closing;
    pthread_mutex_unlock(&service->lock);
    return is_running;
}

static bool finish(struct log_service *service)
{
    int r = log_store_finish(service->store);

    if (r < 0)
        log_warning("logs.unfinished error=\"%s\"", strerror(-r));
    service->is_failing = r < 0;
    return r == 0;
}

static void *maintenance_main(void *context)
{
    struct log_service *service = context;
    time_t cleanup_s = 0, finish_s = steady_s() + FINISH_S;
    bool ok;

    do {
        ok = true;
        if (log_store_is_full(service->store) || steady_s() >= finish_s) {
            ok = finish(service);
            finish_s = steady_s() + FINISH_S;
        }
        if (steady_s() >= cleanup_s) {
            clean_up(service);
            log_losses(service);
            cleanup_s = steady_s() + CLEANUP_S;
        }
    } while (sleep_until(service, ok ? cleanup_s : steady_s() + RETRY_S, ok, &finish_s));
    return NULL;
}

/* ---- lifecycle */

int log_service_append(struct log_service *service, uint64_t group, const struct log_batch *lines)
{
    int r = log_store_append(service->store, group, lines);

    if (log_store_is_full(service->store)) {
        pthread_mutex_lock(&service->lock);
        service->is_full = true;
        pthread_cond_signal(&service->wake);
        pthread_mutex_unlock(&service->lock);
    }
    return err_up(r);
}

void log_service_finish_soon(struct log_service *service)
{
    pthread_mutex_lock(&service->lock);
    service->should_finish = true;
    pthread_cond_signal(&service->wake);
    pthread_mutex_unlock(&service->lock);
}

size_t log_service_free_bytes(struct log_service *service)
{
    return !service || service->is_failing ? SIZE_MAX : log_store_free_bytes(service->store);
}

void log_service_record_progress(struct log_service *service, const struct log_progress *progress)
{
    log_writers_update(service->writers, progress, core_loop_wall_ms());
}

void log_service_count(struct log_service *service, const State__LogGroup *group,
                       const struct log_batch *lines, const struct tally_run *runs,
                       size_t run_count, uint64_t *left_us)
{
    tallies_count(service->tallies, group, lines, runs, run_count, left_us);
}

int log_service_open(const struct log_service_config *config, struct log_service **out)
{
    scope(text_free) char *dir = mem_format("%s/logs", config->manager_dir);
    struct log_store_config store = {.dir = dir, .max_bytes = config->max_bytes};
    struct log_service *service = mem_new(struct log_service);
    int r;

    if (config->key) {
        service->keys = keyring_new();
        keyring_add(service->keys, 1, config->key);
    }
    store.keys = service->keys;
    store.encrypts = config->encrypts;
    r = log_store_open(&store, &service->store);
    service->env = config->env;
    service->tallies = config->tallies;
    must_succeed(pthread_mutex_init(&service->lock, NULL));
    must_succeed(pthread_cond_init(&service->wake, NULL));
    if (r == 0)
        r = -pthread_create(&service->maintenance_thread, NULL, maintenance_main, service);
    if (r < 0) {
        log_store_close(service->store);
        keyring_free(service->keys);
        free(service);
        return err_up(r);
    }
    service->core = config->core;
    service->dir = steal(dir);
    service->zone = mem_string(config->zone);
    service->writers = log_writers_new();
    *out = service;
    return 0;
}

void log_service_close(struct log_service *service)
{
    if (!service)
        return;
    pthread_mutex_lock(&service->lock);
    service->closing = true;
    pthread_cond_signal(&service->wake);
    pthread_mutex_unlock(&service->lock);
    pthread_join(service->maintenance_thread, NULL);
    log_store_close(service->store);
    keyring_free(service->keys);
    log_writers_free(service->writers);
    pthread_cond_destroy(&service->wake);
    pthread_mutex_destroy(&service->lock);
    free(service->dir);
    free(service->zone);
    free(service);
}

struct log_sizes *log_service_sizes(struct log_service *service)
{
    return service ? log_store_sizes(service->store) : NULL;
}
