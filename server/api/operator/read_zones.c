/* The operator's operations on zones: ListZones, SetZone. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/operator.pb-c.h"
#include "server/api/operator/api.h"
#include "server/api/operator/tables.h"
#include "server/api/render.h"
#include "server/model/task/task_phase.h"

/* The zones that have workers, sorted by name. */
struct zones {
    const char *only; /* Only this zone; NULL for all. */
    Operator__Zone **items;
    size_t count;
};

const char *zone_status_name(State__ZoneStatus status)
{
    switch (status) {
    case STATE__ZONE_STATUS__ZONE_EVACUATING:
        return "EVACUATING";
    case STATE__ZONE_STATUS__ZONE_FENCED:
        return "FENCED";
    default:
        return "OPEN";
    }
}

/* Create a zone entry with all counts at 0. The caller frees *out. */
static int zone_new(struct txn *txn, const char *name, Operator__Zone **out)
{
    State__Zone *stored = NULL;
    Operator__Zone *zone;
    int r = table_get(txn, &zone_table, key_text(name), &stored);

    if (r < 0)
        return err_up(r);
    zone = mem_new(Operator__Zone);
    operator__zone__init(zone);
    zone->name = mem_string(name);
    zone->status =
        mem_string(zone_status_name(stored ? stored->status : STATE__ZONE_STATUS__ZONE_OPEN));
    SET_TIME(zone, since, stored ? stored->changed_ms : 0);
    SET(zone, workers, 0);
    SET(zone, connected_workers, 0);
    SET(zone, tasks, 0);
    zone->has_service_tasks = stored && stored->status != STATE__ZONE_STATUS__ZONE_OPEN;
    state__zone__free_unpacked(stored, NULL);
    *out = zone;
    return 0;
}

/* Get a zone's entry, creating it if necessary. *out is borrowed. */
static int zone_at(struct zones *zones, struct txn *txn, const char *name, Operator__Zone **out)
{
    size_t at = 0;
    int r;

    while (at < zones->count && strcmp(zones->items[at]->name, name) < 0)
        at++;
    if (at < zones->count && strcmp(zones->items[at]->name, name) == 0) {
        *out = zones->items[at];
        return 0;
    }
    r = zone_new(txn, name, out);
    if (r < 0)
        return err_up(r);
    zones->items = mem_resize(zones->items, zones->count + 1, sizeof *zones->items);
    memmove(zones->items + at + 1, zones->items + at, (zones->count - at) * sizeof *zones->items);
    zones->items[at] = *out;
    zones->count++;
    return 0;
}

static int count_service_task(void *context, struct txn *txn, uint64_t seq)
{
    Operator__Zone *zone = context;
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    scope(task_record_free) State__Task *task = NULL;
    int r = table_task(txn, seq, &task);

    if (r == 0)
        r = table_task_status(txn, seq, &status);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    zone->service_tasks += task->service_seq != 0 && !task_is_absent(status);
    return WALK_CONTINUE;
}

/* Add a worker to its zone's counts. Service tasks are counted only in closed zones, because that
 * requires reading each task. */
static int count_worker(struct txn *txn, const State__Worker *worker, Operator__Zone *zone)
{
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    int r = table_worker_usage(txn, worker->seq, &usage);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    zone->workers += worker->status != STATE__WORKER_STATUS__WORKER_INACTIVE;
    zone->connected_workers += usage->connected;
    zone->tasks += as_count(usage->running_tasks + usage->pending_tasks);
    if (!zone->has_service_tasks)
        return 0;
    return err_up(table_tasks_of_worker(txn, worker->seq, 0, count_service_task, zone));
}

static int each_worker(void *context, struct txn *txn, uint64_t seq)
{
    struct zones *zones = context;
    scope(worker_record_free) State__Worker *worker = NULL;
    Operator__Zone *zone;
    int r = table_worker(txn, seq, &worker);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (zones->only && strcmp(zones->only, worker->zone) != 0)
        return WALK_CONTINUE;
    r = zone_at(zones, txn, worker->zone, &zone);
    return r < 0 ? err_up(r) : err_up(count_worker(txn, worker, zone));
}

int render_list_zones(struct render *render)
{
    Operator__ListZonesResponse *response = render->response;
    struct zones zones = {0};
    int r = table_all_workers(render->txn, 0, each_worker, &zones);

    response->zones = zones.items;
    response->n_zones = zones.count;
    return err_up(r);
}

int render_set_zone(struct render *render)
{
    const Operator__SetZoneRequest *request = render->request;
    Operator__SetZoneResponse *response = render->response;
    struct zones zones = {.only = request->name};
    int r = table_all_workers(render->txn, 0, each_worker, &zones);

    if (r == 0) /* Show the zone even if all its workers are gone. */
        r = zone_at(&zones, render->txn, zones.only, &response->zone);
    free(zones.items);
    return err_up(r);
}
