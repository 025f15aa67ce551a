#include "scheduler/view/view.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "scheduler/placement/capacity_split.h"
#include "scheduler/placement/filter.h"
#include "scheduler/placement/place_group.h"
#include "scheduler/service/daemon.h"
#include "scheduler/service/zone_balance.h"
#include "scheduler/view/in_flight.h"
#include "scheduler/view/view_internal.h"
#include "scheduler/view/worker_class.h"
#include "server/base/mem.h"
#include "server/base/must.h"

/* ---- clusters */

struct cluster *view_cluster_at(struct view *view, uint64_t seq)
{
    struct cluster *cluster = seqmap_get(&view->clusters, seq);

    if (cluster)
        return cluster;
    cluster = mem_new(struct cluster);
    cluster->seq = seq;
    list_init(&cluster->waiting);
    list_init(&cluster->daemons);
    seqmap_add(&view->clusters, seq, cluster);
    return cluster;
}

void view_cluster_drop(struct view *view, struct cluster *cluster)
{
    if (!cluster || cluster->worker_count || cluster->service_count)
        return;
    must(list_is_empty(&cluster->waiting));
    seqmap_remove(&view->clusters, cluster->seq);
    for (size_t i = 0; i < cluster->worker_index_count; i++)
        worker_index_free(cluster->worker_indexes[i]);
    free(cluster->worker_indexes);
    free(cluster->workers);
    balance_cluster_fini(cluster);
    free(cluster);
}

static void join(struct cluster *cluster, struct worker *worker)
{
    mem_reserve(cluster->workers, cluster->worker_count, cluster->worker_cap);
    worker->cluster = cluster;
    worker->slot = cluster->worker_count;
    cluster->workers[cluster->worker_count++] = worker;
    worker_index_add(worker);
}

static void count_healthy(struct worker *worker)
{
    bool is_healthy = worker->active && worker->connected && !worker->impaired;
    struct cluster *cluster = is_healthy ? worker->cluster : NULL;

    if (worker->healthy_in)
        worker->healthy_in->healthy_workers--;
    if (cluster)
        cluster->healthy_workers++;
    worker->healthy_in = cluster;
}

static void leave(struct view *view, struct worker *worker)
{
    struct cluster *cluster = worker->cluster;
    struct worker *last;

    if (!cluster)
        return;
    worker_index_remove(worker);
    last = cluster->workers[--cluster->worker_count];
    cluster->workers[worker->slot] = last;
    last->slot = worker->slot;
    worker->cluster = NULL;
    count_healthy(worker);
    balance_on_worker_changed(view, worker);
    view_cluster_drop(view, cluster);
}

/* ---- workers */

static uint32_t index_of(char ***names, size_t *count, const char *name)
{
    for (size_t i = 0; i < *count; i++)
        if (strcmp((*names)[i], name) == 0)
            return (uint32_t)i;
    *names = mem_resize(*names, *count + 1, sizeof(char *));
    (*names)[*count] = mem_string(name);
    return (uint32_t)(*count)++;
}

uint32_t view_zone_at(struct view *view, const char *name)
{
    return index_of(&view->zones, &view->zone_count, name);
}

uint32_t view_resource_at(struct view *view, const char *name)
{
    return index_of(&view->resource_names, &view->resource_name_count, name);
}

uint32_t view_pool_at(struct view *view, const char *name)
{
    return index_of(&view->pools, &view->pool_count, name);
}

struct worker *view_worker_at(struct view *view, uint64_t seq)
{
    struct worker *worker = seqmap_get(&view->workers, seq);

    if (worker)
        return worker;
    worker = mem_new(struct worker);
    worker->seq = seq;
    worker->class = worker_class_hold(view, NULL, &(struct view_worker){.zone = ""});
    list_init(&worker->residents);
    list_init(&worker->emptying_link);
    list_init(&worker->silent_link);
    list_init(&worker->touched);
    seqmap_add(&view->workers, seq, worker);
    return worker;
}

static void worker_free(struct view *view, struct worker *worker)
{
    port_set_fini(&worker->ports_used);
    port_set_fini(&worker->ports_held);
    resource_set_fini(&worker->resources);
    resource_set_fini(&worker->resources_used);
    resource_set_fini(&worker->resources_held);
    need_fini(&worker->reserved);
    worker_class_release(view, worker->class);
    free(worker->name);
    free(worker->version);
    free(worker);
}

void view_worker_drop(struct view *view, struct worker *worker)
{
    if (worker->known || !list_is_empty(&worker->residents) || worker->in_flight)
        return;
    seqmap_remove(&view->workers, worker->seq);
    list_remove(&worker->emptying_link);
    list_remove(&worker->silent_link);
    view->impaired -= worker->impaired;
    worker_free(view, worker);
}

void view_worker_changed(struct view *view, struct worker *worker)
{
    if (!worker->cluster)
        return;
    worker_index_touch(worker);
    list_each (link, &view->blocked)
        work_queue_add(view, list_entry(link, struct service, blocked));
    list_each (link, &worker->cluster->waiting) {
        struct deployment *deployment = list_entry(link, struct deployment, waiting);
        struct place_group group = place_group_of(deployment, 0, 1);

        if (deployment->shortage.may_fit || !filter_allows(view, &group, worker) ||
            (deployment->service->shares.count && !share_missing(deployment, worker->pool)))
            continue; /* Already known to have capacity, or the worker cannot take its tasks. */
        deployment->shortage.may_fit = true;
        work_queue_add(view, deployment->service);
    }
}

static void set_emptying(struct view *view, struct worker *worker, const struct view_worker *from)
{
    worker->emptying = from->emptying;
    worker->empty_by_ms = from->empty_by_ms;
    list_remove(&worker->emptying_link);
    if (from->emptying != VIEW_STAYS)
        list_append(&view->emptying, &worker->emptying_link);
}

/* Move the worker to the index of its new cluster and zone. */
static void move_to(struct view *view, struct worker *worker, uint64_t cluster_seq,
                    struct worker_class *class)
{
    bool stays = worker->cluster && worker->cluster->seq == cluster_seq &&
                 worker->class->zone == class->zone;

    if (!stays)
        leave(view, worker);
    worker_class_release(view, worker->class);
    worker->class = class;
    if (!stays)
        join(view_cluster_at(view, cluster_seq), worker);
}

static void set_text(char **kept, const char *text)
{
    if (*kept && text && strcmp(*kept, text) == 0)
        return;
    free(*kept);
    *kept = mem_string(text);
}

static void set_silent(struct view *view, struct worker *worker, const struct view_worker *from)
{
    if (from->connected || worker->silent_ms != from->silent_ms)
        worker->silent_check_ms = 0;
    worker->silent_ms = from->silent_ms;
    worker->grace_ms = from->grace_ms;
    list_remove(&worker->silent_link);
    if (!from->connected)
        list_append(&view->silent, &worker->silent_link);
}

void view_put_worker(struct view *view, const struct view_worker *from)
{
    struct worker *worker = view_worker_at(view, from->seq);

    snprintf(worker->id, sizeof worker->id, "%s", from->id);
    set_text(&worker->name, from->name);
    set_text(&worker->version, from->version);
    worker->pools_volumes = from->pools_volumes;
    worker->registered_ms = from->registered_ms;
    worker->pool = view_pool_at(view, from->pool ? from->pool : "");
    worker->active = from->active;
    worker->only_drains = from->only_drains;
    worker->connected = from->connected;
    view->impaired += from->impaired;
    view->impaired -= worker->impaired;
    worker->impaired = from->impaired;
    view_worker_flapping(view, worker, from->flapping);
    worker->cpu = from->cpu;
    worker->memory = from->memory;
    worker->cpu_used = from->cpu_used;
    worker->memory_used = from->memory_used;
    port_set_copy(&worker->ports_used, from->ports_used, from->port_count);
    set_emptying(view, worker, from);
    set_silent(view, worker, from);
    resource_set_copy(view, &worker->resources, from->resources, from->resource_count);
    resource_set_copy(view, &worker->resources_used, from->resources_used,
                      from->resource_used_count);
    move_to(view, worker, from->cluster_seq, worker_class_hold(view, worker->class, from));
    worker->known = true;
    view_worker_leaving(view, worker, from->leaving);
    daemon_on_worker_changed(view, worker);
    count_healthy(worker);
    balance_on_worker_changed(view, worker);
    view_worker_changed(view, worker);
}

void view_use_worker(struct view *view, uint64_t worker_seq, const struct view_use *use)
{
    struct worker *worker = seqmap_get(&view->workers, worker_seq);

    if (!worker)
        return;
    worker->cpu_used = use->cpu;
    worker->memory_used = use->memory;
    port_set_copy(&worker->ports_used, use->ports, use->port_count);
    resource_set_copy(view, &worker->resources_used, use->resources, use->resource_count);
    view_worker_changed(view, worker);
}

void view_remove_worker(struct view *view, uint64_t worker_seq)
{
    struct worker *worker = seqmap_get(&view->workers, worker_seq);

    if (!worker)
        return;
    leave(view, worker);
    daemon_on_worker_changed(view, worker);
    worker->known = false;
    view_worker_drop(view, worker);
}

/* ---- the view */

struct view *view_new(void)
{
    struct view *view = mem_new(struct view);

    list_init(&view->emptying);
    must(view_pool_at(view, "") == POOL_COMMON);
    must(view_pool_at(view, "FARGATE") == POOL_FARGATE);
    must(view_pool_at(view, "FARGATE_SPOT") == POOL_SPOT);
    list_init(&view->silent);
    list_init(&view->blocked);
    return view;
}

static void workers_free(struct view *view)
{
    struct worker *worker;

    for (size_t at = 0; (worker = seqmap_next(&view->workers, &at));) {
        leave(view, worker);
        worker_free(view, worker);
    }
    seqmap_fini(&view->workers);
}

static void names_free(char **names, size_t count)
{
    for (size_t i = 0; i < count; i++)
        free(names[i]);
    free(names);
}

void view_free(struct view *view)
{
    if (!view)
        return;
    view_release_all(view);
    view_tasks_free(view);
    view_services_free(view);
    view_volumes_free(view);
    workers_free(view);
    must(view->clusters.count == 0); /* Clusters are freed with their last worker or service. */
    seqmap_fini(&view->clusters);
    work_queue_fini(&view->work_queue);
    expressions_fini(view);
    must(view->worker_class_map.count == 0);
    textmap_fini(&view->worker_class_map);
    free(view->worker_classes);
    must(view->task_groups.count == 0);
    textmap_fini(&view->task_groups);
    names_free(view->zones, view->zone_count);
    names_free(view->resource_names, view->resource_name_count);
    names_free(view->pools, view->pool_count);
    free(view);
}

void view_size(const struct view *view, struct view_size *out)
{
    *out = (struct view_size){
        .clusters = view->clusters.count,
        .workers = view->workers.count,
        .services = view->services.count,
        .tasks = view->tasks.count,
        .flights = view->flights.count,
        .queued = view->work_queue.queued,
    };
}
