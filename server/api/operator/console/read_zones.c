/* The zones of an overview, with their workers and the tasks on them. */
#include <errno.h>
#include <stdlib.h>

#include "proto/codec/message.h"
#include "server/api/ecs/render_shared.h"
#include "server/api/operator/api.h"
#include "server/api/operator/console/api.h"
#include "server/api/operator/console/summaries.h"
#include "server/api/operator/tables.h"
#include "server/base/mem.h"
#include "server/model/task/task_phase.h"

enum {
    WORKER_TASKS_MAX = 48, /* Tasks per worker whose groups are reported. */
    ALL_TASKS_MAX = 5000,  /* The same limit for all workers together. */
};

struct zones {
    const Operator__GetOverviewRequest *request;
    Operator__GetOverviewResponse *response;
    State__Cluster *cluster;
};

/* ---- counting */

/* Return a zone's entry, creating it if necessary. The result is borrowed. */
static Operator__ZoneSummary *zone_named(Operator__GetOverviewResponse *response, const char *name)
{
    Operator__ZoneSummary *zone;

    for (size_t i = 0; i < response->n_zones; i++)
        if (strcmp(response->zones[i]->name, name) == 0)
            return response->zones[i];
    zone = (Operator__ZoneSummary *)message_new(&operator__zone_summary__descriptor);
    zone->name = mem_string(name);
    zone->has_worker_count = zone->has_lost_workers = zone->has_matching_workers = true;
    zone->has_running_tasks = zone->has_pending_tasks = true;
    ADD(response, zones, zone);
    return zone;
}

static Operator__WorkerSummary *summary_of(const State__Worker *worker,
                                           const State__WorkerUsage *usage)
{
    Operator__WorkerSummary *out =
        (Operator__WorkerSummary *)message_new(&operator__worker_summary__descriptor);

    out->name = mem_string(worker->name);
    out->id = mem_string(worker->id);
    out->status = mem_string(render_worker_status(worker->status));
    out->capacity_provider =
        *worker->capacity_provider ? mem_string(worker->capacity_provider) : NULL;
    out->impairment = *worker->impairment ? mem_string(worker->impairment) : NULL;
    SET(out, connected, usage->connected);
    SET(out, running_tasks, as_count(usage->running_tasks));
    SET(out, pending_tasks, as_count(usage->pending_tasks));
    SET(out, cpu, as_count(worker->cpu));
    SET(out, memory, as_count(worker->memory));
    SET(out, reserved_cpu, as_count(usage->cpu));
    SET(out, reserved_memory, as_count(usage->memory));
    return out;
}

static int add_worker(void *context, struct txn *txn, uint64_t seq)
{
    struct zones *zones = context;
    scope(worker_record_free) State__Worker *worker = NULL;
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    const char *match = zones->request->match;
    Operator__WorkerSummary *summary;
    Operator__ZoneSummary *zone;
    int r = table_worker(txn, seq, &worker);

    if (r == 0 && worker->status == STATE__WORKER_STATUS__WORKER_INACTIVE)
        return WALK_CONTINUE;
    if (r == 0)
        r = table_worker_usage(txn, seq, &usage);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    zone = zone_named(zones->response, worker->zone);
    zone->worker_count++;
    zone->lost_workers += !usage->connected;
    zone->running_tasks += as_count(usage->running_tasks);
    zone->pending_tasks += as_count(usage->pending_tasks);
    if (!summary_matches(worker->name, match) && strcmp(worker->id, match) != 0)
        return WALK_CONTINUE;
    zone->matching_workers++;
    summary = summary_of(worker, usage);
    zone->workers = mem_grow(zone->workers, zone->n_workers, sizeof *zone->workers);
    zone->workers[zone->n_workers++] = summary;
    return err_up(summary_cluster(txn, worker->cluster_seq, &zones->cluster, &summary->cluster));
}

/* ---- selecting workers */

static bool is_in_trouble(const Operator__WorkerSummary *worker)
{
    return !worker->connected || worker->impairment || strcmp(worker->status, "ACTIVE") != 0;
}

static int compare_workers(const void *a, const void *b)
{
    const Operator__WorkerSummary *first = *(Operator__WorkerSummary *const *)a;
    const Operator__WorkerSummary *second = *(Operator__WorkerSummary *const *)b;
    int order = is_in_trouble(second) - is_in_trouble(first);

    if (order == 0)
        order = strverscmp(first->name, second->name);
    return order ? order : strcmp(first->id, second->id);
}

static int compare_zones(const void *a, const void *b)
{
    return strcmp((*(Operator__ZoneSummary *const *)a)->name,
                  (*(Operator__ZoneSummary *const *)b)->name);
}

static void keep_first(Operator__ZoneSummary *zone, size_t max_rows)
{
    if (zone->n_workers > 1)
        qsort(zone->workers, zone->n_workers, sizeof *zone->workers, compare_workers);
    while (zone->n_workers > max_rows)
        message_free(&zone->workers[--zone->n_workers]->base);
}

/* ---- tasks */

struct grouping {
    Operator__WorkerSummary *worker;
    size_t left;
};

static Operator__TaskGroup *group_named(Operator__WorkerSummary *worker, const char *name)
{
    Operator__TaskGroup *group;

    for (size_t i = 0; i < worker->n_tasks; i++)
        if (strcmp(worker->tasks[i]->name, name) == 0)
            return worker->tasks[i];
    group = (Operator__TaskGroup *)message_new(&operator__task_group__descriptor);
    group->name = mem_string(name);
    group->has_count = true;
    ADD(worker, tasks, group);
    return group;
}

static int add_task(void *context, struct txn *txn, uint64_t seq)
{
    struct grouping *grouping = context;
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    scope(task_record_free) State__Task *task = NULL;
    int r = table_task(txn, seq, &task);

    if (r == 0)
        r = table_task_status(txn, seq, &status);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (!task_is_absent(status))
        group_named(grouping->worker, task->group)->count++;
    return --grouping->left > 0 ? WALK_CONTINUE : WALK_STOP;
}

/* *left is the number of tasks that may still be read. */
static int add_tasks(struct txn *txn, const Operator__ZoneSummary *zone, size_t *left)
{
    for (size_t i = 0; i < zone->n_workers && *left >= WORKER_TASKS_MAX; i++) {
        struct grouping grouping = {zone->workers[i], WORKER_TASKS_MAX};
        uint64_t seq;
        int r = table_worker_seq(txn, grouping.worker->id, &seq);

        if (r == 0)
            r = table_tasks_of_worker(txn, seq, 0, add_task, &grouping);
        if (r != 0)
            return r > 0 ? err_new(-EUCLEAN) : err_up(r);
        *left -= WORKER_TASKS_MAX - grouping.left;
    }
    return 0;
}

/* ---- zones */

static int add_status(struct txn *txn, Operator__ZoneSummary *zone)
{
    State__Zone *stored = NULL;
    int r = table_get(txn, &zone_table, key_text(zone->name), &stored);

    if (r < 0)
        return err_up(r);
    zone->status =
        mem_string(zone_status_name(stored ? stored->status : STATE__ZONE_STATUS__ZONE_OPEN));
    state__zone__free_unpacked(stored, NULL);
    return 0;
}

int summarize_zones(struct txn *txn, const Operator__GetOverviewRequest *request,
                    Operator__GetOverviewResponse *response)
{
    struct zones zones = {.request = request, .response = response};
    size_t max_rows =
        request->has_max_workers ? (size_t)request->max_workers : OVERVIEW_ROWS_DEFAULT;
    size_t tasks_left = request->tasks ? ALL_TASKS_MAX : 0;
    int r = table_all_workers(txn, 0, add_worker, &zones);

    cluster_record_free(zones.cluster);
    if (response->n_zones > 1)
        qsort(response->zones, response->n_zones, sizeof *response->zones, compare_zones);
    for (size_t i = 0; i < response->n_zones && r == 0; i++) {
        keep_first(response->zones[i], max_rows);
        r = add_status(txn, response->zones[i]);
        if (r == 0)
            r = add_tasks(txn, response->zones[i], &tasks_left);
    }
    return err_up(r);
}
