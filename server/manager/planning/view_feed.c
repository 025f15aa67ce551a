#include "server/manager/planning/view_feed.h"

#include <stdlib.h>

#include "server/api/ecs/instance/flapping.h"
#include "server/api/ecs/instance/shutdown.h"
#include "server/api/ecs/task/layout/records.h"
#include "server/api/operator/tables.h"
#include "server/api/state/tables.h"
#include "server/api/volumes/pool.h"
#include "server/api/volumes/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/manager/planning/capacity.h"
#include "server/manager/planning/task_needs.h"
#include "server/manager/planning/view_service.h"
#include "server/model/task/attributes.h"
#include "server/model/task/provider.h"
#include "server/model/task/target_health.h"
#include "server/model/task/task_network.h"
#include "server/model/task/task_phase.h"

/* ---- workers */

/* Set whether tasks may start on the worker, and until when its tasks may stay. */
static void set_availability(struct view_worker *put, const State__Worker *worker,
                             State__ZoneStatus zone)
{
    put->active = worker->status == STATE__WORKER_STATUS__WORKER_ACTIVE &&
                  zone == STATE__ZONE_STATUS__ZONE_OPEN;
    put->leaving = !put->active;
    put->only_drains = worker_only_drains(worker) && zone == STATE__ZONE_STATUS__ZONE_OPEN;
    if (worker->status == STATE__WORKER_STATUS__WORKER_INACTIVE) {
        put->emptying = VIEW_DEREGISTERED;
    } else if (zone == STATE__ZONE_STATUS__ZONE_FENCED) {
        put->emptying = VIEW_FENCED;
    } else if (worker->drain_deadline_ms != 0) {
        put->emptying = VIEW_DRAINED;
        put->empty_by_ms = worker->drain_deadline_ms;
    }
}

static void put_worker(struct view *view, const State__Worker *worker,
                       const State__WorkerUsage *usage, State__ZoneStatus zone)
{
    struct view_port *ports = ports_of(usage->ports, usage->n_ports);
    struct view_quantity *used = quantities_of(usage->resources, usage->n_resources);
    struct view_worker put = {
        .seq = worker->seq,
        .cluster_seq = provider_is_fargate(worker->capacity_provider) ? VIEW_EVERY_CLUSTER
                                                                      : worker->cluster_seq,
        .id = worker->id,
        .zone = worker->zone,
        .pool = worker->capacity_provider,
        .connected = usage->connected,
        .silent_ms = worker->silent_ms,
        .grace_ms = worker->grace_ms,
        .impaired = *worker->impairment || worker_is_flapping(worker),
        .flapping = worker_is_flapping(worker),
        .cpu = worker->cpu,
        .memory = worker->memory,
        .cpu_used = usage->cpu,
        .memory_used = usage->memory,
        .ports_used = ports,
        .port_count = usage->n_ports,
        .resources_used = used,
        .resource_used_count = usage->n_resources,
        .name = worker->name,
        .version = worker->version,
        .pools_volumes = pool_is_on_worker(worker),
        .registered_ms = worker->registered_ms,
    };
    scope(text_free) char *subnet = subnet_id_of_zone(worker->zone);
    struct query_attribute *attributes = attributes_with(
        worker, &(struct query_attribute){SUBNET_ATTRIBUTE, subnet}, &put.attribute_count);
    struct view_quantity *resources = worker_resources_of(worker, &put.resource_count);

    put.resources = resources;
    put.attributes = attributes;
    set_availability(&put, worker, zone);
    view_put_worker(view, &put);
    free(attributes);
    free(used);
    free(resources);
    free(ports);
}

static int feed_worker(struct view *view, struct txn *txn, uint64_t seq)
{
    State__Worker *worker = NULL;
    State__WorkerUsage *usage = NULL;
    State__ZoneStatus zone;
    int r = table_worker(txn, seq, &worker);

    if (r == 0)
        r = table_worker_usage(txn, seq, &usage);
    if (r == 0)
        r = table_zone_status(txn, worker->zone, &zone);
    if (r == 0) {
        put_worker(view, worker, usage, zone);
    } else if (r == TABLE_ABSENT) {
        view_remove_worker(view, seq);
        r = 0;
    }
    if (worker)
        state__worker__free_unpacked(worker, NULL);
    if (usage)
        state__worker_usage__free_unpacked(usage, NULL);
    return err_up(r);
}

static int feed_usage(struct view *view, struct txn *txn, uint64_t seq)
{
    State__WorkerUsage *usage = NULL;
    struct view_port *ports;
    struct view_quantity *resources;
    int r = table_worker_usage(txn, seq, &usage);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    ports = ports_of(usage->ports, usage->n_ports);
    resources = quantities_of(usage->resources, usage->n_resources);
    view_use_worker(view, seq,
                    &(struct view_use){.cpu = usage->cpu,
                                       .memory = usage->memory,
                                       .ports = ports,
                                       .port_count = usage->n_ports,
                                       .resources = resources,
                                       .resource_count = usage->n_resources});
    free(ports);
    free(resources);
    state__worker_usage__free_unpacked(usage, NULL);
    return 0;
}

static int feed_service(struct view *view, struct txn *txn, uint64_t seq)
{
    State__Service *service = NULL;
    int r = table_service(txn, seq, &service);

    if (r == TABLE_ABSENT) {
        view_remove_service(view, seq);
        return 0;
    }
    if (r < 0)
        return err_up(r);
    r = view_service_put(view, txn, service);
    state__service__free_unpacked(service, NULL);
    return err_up(r);
}

/* ---- tasks */

static const enum view_phase view_phases[TASK_PHASE_COUNT] = {
    [TASK_PHASE_STARTING] = VIEW_TASK_PENDING,
    [TASK_PHASE_STARTING_SILENT] = VIEW_TASK_PENDING,
    [TASK_PHASE_RUNNING] = VIEW_TASK_RUNNING,
    [TASK_PHASE_RUNNING_SILENT] = VIEW_TASK_RUNNING,
    [TASK_PHASE_ABSENT] = VIEW_TASK_STOPPING,
    [TASK_PHASE_DRAINING] = VIEW_TASK_STOPPING,
    [TASK_PHASE_DRAINING_SILENT] = VIEW_TASK_STOPPING,
    [TASK_PHASE_STOPPING] = VIEW_TASK_STOPPING,
    [TASK_PHASE_STOPPING_SILENT] = VIEW_TASK_STOPPING,
    [TASK_PHASE_STOPPED] = VIEW_TASK_STOPPED,
};

struct health_report {
    State__HealthState checks; /* From the containers' own health checks. */
    State__HealthState targets;
    uint64_t started_ms, restarted_ms;
    bool silent;
};

/* Compute view_task.healthy_ms. The load balancers' verdict counts together with the task's checks;
 * if there is one, the time that the task has run is ignored. */
static uint64_t healthy_ms(const struct health_report *report, const struct feed_time *time)
{
    uint64_t at_ms =
        (report->restarted_ms ? report->restarted_ms : report->started_ms) + time->healthy_after_ms;

    if (report->silent)
        return VIEW_NEVER;
    if (report->targets != STATE__HEALTH_STATE__HEALTH_NONE &&
        report->targets != STATE__HEALTH_STATE__HEALTH_HEALTHY)
        return VIEW_NEVER;
    if (report->checks == STATE__HEALTH_STATE__HEALTH_HEALTHY)
        return 0;
    if (report->checks != STATE__HEALTH_STATE__HEALTH_NONE)
        return VIEW_NEVER;
    if (report->targets == STATE__HEALTH_STATE__HEALTH_HEALTHY)
        return 0;
    return time->healthy_after_ms == 0 || at_ms <= time->now_ms ? 0 : at_ms;
}

/* Put the task's reported health into the view. Without load balancers an unhealthy task is
 * replaced immediately; otherwise the scheduler chooses when
 * (scheduler/service/unhealthy.h). */
static void set_health(struct view_task *put, struct health_report *report,
                       const struct feed_time *time)
{
    bool fails = report->checks == STATE__HEALTH_STATE__HEALTH_UNHEALTHY;
    bool balanced = report->targets != STATE__HEALTH_STATE__HEALTH_NONE;

    /* A standby fails the checks of a load balancer that routes to the primary. */
    if (put->member && balanced && report->checks != STATE__HEALTH_STATE__HEALTH_NONE)
        report->targets = report->checks;
    put->healthy_ms = healthy_ms(report, time);
    put->leaving |= fails && !balanced;
    put->unhealthy = fails || report->targets == STATE__HEALTH_STATE__HEALTH_UNHEALTHY;
    put->started_ms = balanced ? report->started_ms : 0;
}

static void put_task(struct view *view, const struct feed_time *time, const State__Task *task,
                     const State__TaskStatus *status)
{
    const enum task_phase phase = task_phase(status);
    struct view_task put = {
        .seq = task->seq,
        .worker_seq = task->worker_seq,
        .service_seq = task->service_seq,
        .deployment_seq = task->deployment_seq,
        .phase = view_phases[phase],
        .leaving = status->leaving,
        .absent = phase == TASK_PHASE_ABSENT,
        .cluster_seq = task->cluster_seq,
        .group = task->group,
        .member = task->member ? task->member->number + 1 : 0,
        .protected_until_ms = status->protected_until_ms,
    };

    set_health(&put,
               &(struct health_report){status->health, targets_health(status), status->started_ms,
                                       status->restarted_ms, task_phase_is_silent(phase)},
               time);
    view_put_task(view, &put);
}

static int feed_task(struct view *view, struct txn *txn, const struct feed_time *time, uint64_t seq)
{
    State__Task *task = NULL;
    State__TaskStatus *status = NULL;
    int r = table_task(txn, seq, &task);

    if (r == 0)
        r = table_task_status(txn, seq, &status);
    if (r == 0) {
        put_task(view, time, task, status);
    } else if (r == TABLE_ABSENT) {
        view_remove_task(view, seq);
        r = 0;
    }
    if (task)
        state__task__free_unpacked(task, NULL);
    if (status)
        state__task_status__free_unpacked(status, NULL);
    return err_up(r);
}

/* Update a service's task from the change alone. A standalone task is read from the tables instead,
 * which have its group. */
static void update_from_change(struct view *view, const struct change *change,
                               const struct feed_time *time)
{
    const struct changed_task *task = &change->task;
    struct view_task put = {
        .seq = change->seq,
        .worker_seq = task->worker_seq,
        .service_seq = task->service_seq,
        .deployment_seq = task->deployment_seq,
        .phase = view_phases[task->phase],
        .leaving = task->leaving,
        .absent = task->phase == TASK_PHASE_ABSENT,
        .member = task->member,
        .protected_until_ms = task->protected_until_ms,
    };

    set_health(&put,
               &(struct health_report){task->health, task->targets, task->started_ms,
                                       task->restarted_ms, task_phase_is_silent(task->phase)},
               time);
    view_put_task(view, &put);
}

/* ---- volumes */

static void put_volume(struct view *view, const Volume__Volume *volume)
{
    struct view_volume put = {volume->seq,   volume->cluster_seq,      volume->name,
                              VIEW_UNLOCKED, volume_is_pooled(volume), volume->resumes};

    if (volume_is_locked(volume))
        put.lock =
            volume->job->kind == VOLUME__JOB_KIND__JOB_RESTORE ? VIEW_RESTORING : VIEW_MOVING;
    view_put_volume(view, &put);
}

static void put_copy(struct view *view, const Volume__Copy *copy)
{
    struct view_copy put = {VIEW_COPY_USABLE, copy->started_empty, copy->used_ms, copy->service};

    if (!copy_is_usable(copy))
        put.state =
            copy->state == VOLUME__COPY_STATE__COPY_MISSING ? VIEW_COPY_MISSING : VIEW_COPY_RETIRED;
    view_put_copy(view, copy->volume_seq, copy->worker_seq, &put);
}

/* Feed a volume, and its copy on `worker_seq` unless that is 0. */
static int feed_volume(struct view *view, struct txn *txn, uint64_t seq, uint64_t worker_seq)
{
    scope(volume_record_free) Volume__Volume *volume = NULL;
    scope(copy_record_free) Volume__Copy *copy = NULL;
    int r = table_get(txn, &volume_table, key_number(seq), &volume);

    if (r == 0 && worker_seq != 0)
        r = table_get(txn, &volume_copy_table, key_numbers(seq, worker_seq), &copy);
    if (r < 0)
        return err_up(r);
    if (volume)
        put_volume(view, volume);
    else
        view_remove_volume(view, seq);
    if (copy)
        put_copy(view, copy);
    else
        view_put_copy(view, seq, worker_seq, NULL);
    return 0;
}

static int feed_volumes(struct view *view, struct txn *txn)
{
    scope(scan_fini) struct scan volumes = scan_all(txn, &volume_table);
    scope(scan_fini) struct scan copies = scan_all(txn, &volume_copy_table);
    const Volume__Volume *volume;
    const Volume__Copy *copy;

    while (scan_next(&volumes, &volume))
        put_volume(view, volume);
    while (scan_next(&copies, &copy))
        put_copy(view, copy);
    return err_up(volumes.error < 0 ? volumes.error : copies.error);
}

/* ---- all workers and services */

static int each_worker(void *context, struct txn *txn, uint64_t seq)
{
    return feed_worker(context, txn, seq);
}

struct service_walk {
    struct view *view;
    struct txn *txn;
};

static int each_service(void *context, const State__Service *service)
{
    struct service_walk *walk = context;

    return view_service_put(walk->view, walk->txn, service);
}

static int feed_workers_and_services(struct view *view, struct txn *txn)
{
    struct service_walk walk = {view, txn};
    int r = table_all_workers(txn, 0, each_worker, view);

    if (r == 0)
        r = table_services(txn, 0, 0, each_service, &walk);
    return err_up(r);
}

int view_feed(struct view *view, struct txn *txn, const struct feed_time *time,
              const struct changes *changes)
{
    for (size_t i = 0; i < changes->count; i++) {
        const struct change *change = &changes->items[i];
        int r = 0;

        switch (change->kind) {
        case CHANGE_CLUSTER:
            break;
        case CHANGE_SERVICE:
            r = feed_service(view, txn, change->seq);
            break;
        case CHANGE_TASK:
            if (change->task.service_seq != 0)
                update_from_change(view, change, time);
            else
                r = feed_task(view, txn, time, change->seq);
            break;
        case CHANGE_TASK_GONE:
            view_remove_task(view, change->seq);
            break;
        case CHANGE_WORKER:
            r = feed_worker(view, txn, change->seq);
            break;
        case CHANGE_USAGE:
            if (change->usage.is_complete)
                view_use_worker(
                    view, change->seq,
                    &(struct view_use){.cpu = change->usage.cpu, .memory = change->usage.memory});
            else
                r = feed_usage(view, txn, change->seq);
            break;
        case CHANGE_LEVEL:
        case CHANGE_WORKER_LOST:
        case CHANGE_DIFFERS:
        case CHANGE_QUEUE:
        case CHANGE_QUEUE_FILLING:
        case CHANGE_QUEUE_UNDELIVERED:
            break;
        case CHANGE_VOLUME:
        case CHANGE_VOLUME_COPY:
            r = feed_volume(view, txn, change->seq, change->worker_seq);
            break;
        }
        if (r < 0)
            return err_up(r);
    }
    return 0;
}

/* ---- everything, when a manager starts */

struct task_walk {
    struct view *view;
    const struct feed_time *time;
};

static int each_task(void *context, struct txn *txn, const State__Task *task,
                     const State__TaskStatus *status)
{
    const struct task_walk *walk = context;

    (void)txn;
    put_task(walk->view, walk->time, task, status);
    return WALK_CONTINUE;
}

int view_feed_all(struct view *view, struct txn *txn, const struct feed_time *time)
{
    struct task_walk tasks = {view, time};
    int r = feed_workers_and_services(view, txn);

    if (r == 0)
        r = feed_volumes(view, txn);
    if (r == 0)
        r = task_records_walk(txn, each_task, &tasks);
    return err_up(r);
}
