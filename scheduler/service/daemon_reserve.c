/*
 * Reserves capacity for daemons. The resources of a worker's missing daemons are added to cpu_held
 * and the related fields, as for flights, so that placement needs no special case.
 */
#include "scheduler/placement/filter.h"
#include "scheduler/service/daemon_internal.h"

static const struct need no_need;

/* Add `need` to the worker's held resources, or subtract it if `times` is -1. */
static void hold(struct worker *worker, const struct need *need, int times)
{
    worker->cpu_held += (uint64_t)(times * (int64_t)need->cpu);
    worker->memory_held += (uint64_t)(times * (int64_t)need->memory);
    if (times > 0)
        port_set_add(&worker->ports_held, &need->ports);
    else
        port_set_remove(&worker->ports_held, &need->ports);
    resource_set_add(&worker->resources_held, &need->resources, times);
    worker_index_touch(worker);
}

static void reserve_for(struct worker *worker, const struct need *need)
{
    worker->reserved.cpu += need->cpu;
    worker->reserved.memory += need->memory;
    port_set_add(&worker->reserved.ports, &need->ports);
    resource_set_add(&worker->reserved.resources, &need->resources, 1);
}

/* Return whether the worker could run this daemon and those already reserved for, if it had no
 * other tasks. */
static bool could_fit(const struct worker *worker, const struct need *need)
{
    return (uint64_t)worker->reserved.cpu + need->cpu <= worker->cpu &&
           (uint64_t)worker->reserved.memory + need->memory <= worker->memory &&
           !port_set_intersects(&worker->reserved.ports, &need->ports);
}

bool daemon_matches(const struct view *view, struct service *service, const struct worker *worker)
{
    struct place_group group;
    enum place_reason reason;

    if (!service->primary || service->status != VIEW_SERVICE_ACTIVE)
        return false;
    group = place_group_of(service->primary, 0, 1);
    group.need = &no_need;
    reason = filter_worker(view, &group, worker);
    /* Ignore a lack of capacity, and distinctInstance: the task there may be this daemon's own. */
    return reason == PLACE_OK || reason >= PLACE_DISTINCT;
}

static bool has_task(const struct service *service, const struct worker *worker)
{
    list_each (link, &service->deployments)
        if (group_counts_on(&list_entry(link, struct deployment, link)->group_counts, worker))
            return true;
    return false;
}

static bool is_missing_task(const struct view *view, struct service *service,
                            const struct worker *worker)
{
    return daemon_matches(view, service, worker) && !has_task(service, worker);
}

/* Reserve capacity for missing daemons that are older than `before_seq`. */
static void reserve(const struct view *view, struct worker *worker, uint64_t before_seq)
{
    hold(worker, &worker->reserved, -1);
    need_fini(&worker->reserved);
    worker->reserved = no_need;
    if (!worker->cluster)
        return;
    list_each (link, &worker->cluster->daemons) {
        struct service *service = list_entry(link, struct service, daemon);

        if (service->seq < before_seq && is_missing_task(view, service, worker) &&
            could_fit(worker, &service->primary->need))
            reserve_for(worker, &service->primary->need);
    }
    hold(worker, &worker->reserved, 1);
}

enum place_reason daemon_fits(const struct view *view, struct service *service,
                              struct worker *worker)
{
    struct place_group group = place_group_of(service->primary, 0, 1);
    enum place_reason reason;

    reserve(view, worker, service->seq);
    reason = filter_worker(view, &group, worker);
    reserve(view, worker, UINT64_MAX);
    return reason;
}

bool daemon_stays(const struct worker *worker)
{
    if (!worker->leaving)
        return false;
    list_each (link, &worker->residents) {
        const struct task *task = list_entry(link, struct task, on_worker);

        if (!task->deployment || !service_is_daemon(task->deployment->service))
            return true;
    }
    return false;
}

/* Whether the service has to start or stop a task on this worker. */
static bool needs_action(const struct view *view, struct service *service, struct worker *worker)
{
    if (has_task(service, worker))
        return !daemon_matches(view, service, worker) && !daemon_stays(worker);
    return is_missing_task(view, service, worker) && daemon_fits(view, service, worker) == PLACE_OK;
}

void daemon_on_worker_changed(struct view *view, struct worker *worker)
{
    uint32_t matched = worker->daemons;

    if (worker->cluster && list_is_empty(&worker->cluster->daemons) && matched == 0)
        return; /* The usual case. */
    reserve(view, worker, UINT64_MAX);
    worker->daemons = 0;
    if (!worker->cluster)
        return;
    list_each (link, &worker->cluster->daemons)
        worker->daemons += daemon_matches(view, list_entry(link, struct service, daemon), worker);
    list_each (link, &worker->cluster->daemons) {
        struct service *service = list_entry(link, struct service, daemon);

        if (worker->daemons != matched || needs_action(view, service, worker))
            work_queue_add(view, service);
    }
}

/* Insert by seq. */
static void link_in_order(struct cluster *cluster, struct service *service)
{
    struct list *before = cluster->daemons.next;

    while (before != &cluster->daemons &&
           list_entry(before, struct service, daemon)->seq < service->seq)
        before = before->next;
    list_append(before, &service->daemon);
}

void daemon_on_service_changed(struct view *view, struct service *service, bool is_daemon)
{
    struct cluster *cluster = service->cluster;
    uint64_t reserve_for = is_daemon && service->primary && service->status == VIEW_SERVICE_ACTIVE
                               ? service->primary->seq
                               : 0;

    if (!is_daemon && !service_is_daemon(service))
        return;
    if (!is_daemon)
        list_remove(&service->daemon);
    else if (!service_is_daemon(service))
        link_in_order(cluster, service);
    else if (service->reserved_for == reserve_for)
        return; /* Nothing has changed. */
    service->reserved_for = reserve_for;
    for (size_t i = 0; i < cluster->worker_count; i++)
        daemon_on_worker_changed(view, cluster->workers[i]);
}
