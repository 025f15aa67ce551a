#include "server/manager/remote/usage.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/unpacking.h"
#include "scheduler/view/textmap.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/manager/remote/usage_internal.h"

enum { KIB = 1024 };

struct report {
    struct buffer usage; /* A packed worker.Usage; empty if there is none. */
    uint64_t at_ms;
};

struct worker_reports {
    char *worker;
    struct report last, before;
};

struct usages {
    pthread_mutex_t lock;
    struct textmap workers;
    atomic_uint every_ms[USAGES_FOR_ALL];
};

struct usages *usages_new(void)
{
    struct usages *usages = mem_new(struct usages);

    must_succeed(pthread_mutex_init(&usages->lock, NULL));
    return usages;
}

static void reports_fini(struct worker_reports *worker_reports)
{
    buffer_fini(&worker_reports->last.usage);
    buffer_fini(&worker_reports->before.usage);
}

static void worker_reports_free(struct worker_reports *worker_reports)
{
    reports_fini(worker_reports);
    free(worker_reports->worker);
    free(worker_reports);
}

void usages_sweep(struct usages *usages, uint64_t now_ms)
{
    size_t at = 0;

    pthread_mutex_lock(&usages->lock);
    while (at < usages->workers.cap) {
        const struct textmap_slot *slot = &usages->workers.slots[at];
        struct worker_reports *worker_reports = slot->key ? slot->value : NULL;

        if (!worker_reports || now_ms < worker_reports->last.at_ms + USAGES_FRESH_MS) {
            at++;
            continue;
        }
        textmap_remove(&usages->workers,
                       worker_reports->worker); /* This may move another entry to `at`. */
        worker_reports_free(worker_reports);
    }
    pthread_mutex_unlock(&usages->lock);
}

void usages_free(struct usages *usages)
{
    if (!usages)
        return;
    usages_sweep(usages, UINT64_MAX);
    textmap_fini(&usages->workers);
    pthread_mutex_destroy(&usages->lock);
    free(usages);
}

void usages_put(struct usages *usages, const char *worker_id, struct bytes usage, uint64_t now_ms)
{
    struct worker_reports *worker_reports;
    struct report oldest;

    if (usage.len > USAGES_BYTES_MAX)
        return;
    pthread_mutex_lock(&usages->lock);
    worker_reports = textmap_get(&usages->workers, worker_id);
    if (!worker_reports) {
        worker_reports = mem_new(struct worker_reports);
        worker_reports->worker = mem_string(worker_id);
        textmap_add(&usages->workers, worker_reports->worker, worker_reports);
    }
    oldest = worker_reports->before;
    worker_reports->before = worker_reports->last;
    worker_reports->last = (struct report){oldest.usage, now_ms};
    buffer_clear(&worker_reports->last.usage);
    buffer_append(&worker_reports->last.usage, usage.base, usage.len);
    pthread_mutex_unlock(&usages->lock);
}

bool usages_has(struct usages *usages, const char *worker_id, uint64_t now_ms)
{
    const struct worker_reports *worker_reports;
    bool has;

    pthread_mutex_lock(&usages->lock);
    worker_reports = textmap_get(&usages->workers, worker_id);
    has = worker_reports && now_ms < worker_reports->last.at_ms + USAGES_FRESH_MS;
    pthread_mutex_unlock(&usages->lock);
    return has;
}

void usages_want(struct usages *usages, enum usages_for what, unsigned every_ms)
{
    atomic_store(&usages->every_ms[what], every_ms);
}

unsigned usages_wanted_ms(struct usages *usages)
{
    unsigned wanted_ms = 0;

    for (size_t i = 0; i < USAGES_FOR_ALL; i++) {
        unsigned every_ms = atomic_load(&usages->every_ms[i]);

        if (every_ms > 0 && (wanted_ms == 0 || every_ms < wanted_ms))
            wanted_ms = every_ms;
    }
    return wanted_ms;
}

/* ---- reading the reports */

static double rate_of(uint64_t now, uint64_t before, double elapsed_s)
{
    return now > before ? (double)(now - before) / elapsed_s : 0;
}

void usages_add(struct usages_rate *sum, const struct usages_rate *other)
{
    sum->cpu += other->cpu;
    sum->memory += other->memory;
    sum->received += other->received;
    sum->sent += other->sent;
    sum->read += other->read;
    sum->written += other->written;
}

static const Worker__TaskUsage *same_task(const Worker__Usage *before,
                                          const Worker__TaskUsage *task, size_t at)
{
    /* The task usually has the same index in both reports. */
    for (size_t i = 0; before && i < before->n_tasks; i++) {
        const Worker__TaskUsage *other = before->tasks[(at + i) % before->n_tasks];

        if (other->id.len == USAGES_ID_BYTES &&
            memcmp(other->id.data, task->id.data, USAGES_ID_BYTES) == 0)
            return other;
    }
    return NULL;
}

static const Worker__ContainerUsage *same_container(const Worker__TaskUsage *before,
                                                    const Worker__ContainerUsage *container)
{
    for (size_t i = 0; before && i < before->n_containers; i++)
        if (strcmp(before->containers[i]->name, container->name) == 0)
            return before->containers[i];
    return NULL;
}

/* For a container that is missing from the earlier report, only the memory is known. */
static struct usages_rate container_rate(const Worker__ContainerUsage *container,
                                         const Worker__ContainerUsage *before, double elapsed_s)
{
    struct usages_rate rate = {.memory = container->memory_kib * KIB};

    if (!before)
        return rate;
    rate.cpu = rate_of(container->cpu_ms, before->cpu_ms, elapsed_s);
    rate.received = rate_of(container->received, before->received, elapsed_s);
    rate.sent = rate_of(container->sent, before->sent, elapsed_s);
    rate.read = rate_of(container->read_kib, before->read_kib, elapsed_s) * KIB;
    rate.written = rate_of(container->written_kib, before->written_kib, elapsed_s) * KIB;
    return rate;
}

static void walk_task(struct usages_walk *walk, const char *worker, const Worker__Usage *usage,
                      const Worker__TaskUsage *task, const Worker__TaskUsage *before,
                      double elapsed_s)
{
    const Worker__Group *group = usage->groups[task->group];
    struct usages_rate all = {0};

    walk->is_new = before == NULL;
    for (size_t i = 0; i < task->n_containers; i++) {
        const Worker__ContainerUsage *container = task->containers[i];
        struct usages_rate rate =
            container_rate(container, same_container(before, container), elapsed_s);

        usages_add(&all, &rate);
        walk->each(walk, worker, group, task, container, &rate);
    }
    if (before) { /* Not the sum: containers may share a network. */
        all.received = rate_of(task->received, before->received, elapsed_s);
        all.sent = rate_of(task->sent, before->sent, elapsed_s);
    }
    walk->each(walk, worker, group, task, NULL, &all);
}

static Worker__Usage *unpack(const struct report *report)
{
    return report->usage.len > 0
               ? worker__usage__unpack(&unpacking, report->usage.len, report->usage.base)
               : NULL;
}

static void walk_worker(struct usages_walk *walk, const struct worker_reports *worker_reports)
{
    Worker__Usage *usage = unpack(&worker_reports->last), *before = unpack(&worker_reports->before);
    double elapsed_s = (double)(worker_reports->last.at_ms - worker_reports->before.at_ms) / 1000;

    walk->workers++;
    walk->disk_short += usage && usage->disk_short;
    walk->images_missing += usage && usage->images_missing > 0;
    if (usage && walk->pool)
        pool_reports_add(walk->pool, usage->pool_replica);
    for (size_t i = 0; usage && walk->each && i < usage->n_tasks; i++)
        if (usage->tasks[i]->id.len == USAGES_ID_BYTES && usage->tasks[i]->group < usage->n_groups)
            walk_task(walk, worker_reports->worker, usage, usage->tasks[i],
                      elapsed_s > 0 ? same_task(before, usage->tasks[i], i) : NULL, elapsed_s);
    if (usage)
        worker__usage__free_unpacked(usage, NULL);
    if (before)
        worker__usage__free_unpacked(before, NULL);
}

/* Copy a worker's reports, so that the lock is held only briefly. Return false if they were
 * dropped. */
static bool copy_reports(struct usages *usages, const char *worker, struct worker_reports *out)
{
    const struct worker_reports *from;

    pthread_mutex_lock(&usages->lock);
    from = textmap_get(&usages->workers, worker);
    if (from) {
        *out = (struct worker_reports){.worker = (char *)(uintptr_t)worker,
                                       .last.at_ms = from->last.at_ms,
                                       .before.at_ms = from->before.at_ms};
        buffer_append(&out->last.usage, from->last.usage.base, from->last.usage.len);
        buffer_append(&out->before.usage, from->before.usage.base, from->before.usage.len);
    }
    pthread_mutex_unlock(&usages->lock);
    return from != NULL;
}

/* Return the ids of the workers that have reported. The caller frees the array and each id. */
static char **list_workers(struct usages *usages, size_t *out_count)
{
    size_t count = 0;
    char **all;

    pthread_mutex_lock(&usages->lock);
    all = mem_new_array(char *, usages->workers.count + 1);
    for (size_t i = 0; i < usages->workers.cap; i++)
        if (usages->workers.slots[i].key)
            all[count++] = mem_string(usages->workers.slots[i].key);
    pthread_mutex_unlock(&usages->lock);
    *out_count = count;
    return all;
}

void usages_walk(struct usages *usages, struct usages_walk *walk)
{
    size_t count;
    char **all = list_workers(usages, &count);

    for (size_t i = 0; i < count; i++) {
        struct worker_reports worker_reports = {0};

        if (copy_reports(usages, all[i], &worker_reports) &&
            walk->now_ms < worker_reports.last.at_ms + USAGES_FRESH_MS)
            walk_worker(walk, &worker_reports);
        reports_fini(&worker_reports);
        free(all[i]);
    }
    free(all);
}

/* ---- the pool */

static bool has_serving_replica(struct usages *usages, const char *worker_id)
{
    struct worker_reports worker_reports = {0};
    Worker__Usage *usage =
        copy_reports(usages, worker_id, &worker_reports) ? unpack(&worker_reports.last) : NULL;
    const bool serves = usage && pool_replica_serves(usage->pool_replica);

    if (usage)
        worker__usage__free_unpacked(usage, NULL);
    reports_fini(&worker_reports);
    return serves;
}

char *usages_pool_obstacle(struct usages *usages, const char *worker_id, uint64_t now_ms)
{
    scope(pool_reports_fini) struct pool_reports pool = {0};

    if (!usages_has(usages, worker_id, now_ms))
        return mem_string("this worker has not reported on it yet");
    if (!has_serving_replica(usages, worker_id))
        return NULL;
    usages_walk(usages, &(struct usages_walk){.now_ms = now_ms, .pool = &pool});
    return pool_judge(&pool, false).text;
}
