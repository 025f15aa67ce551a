#include "scheduler/placement/filter.h"

#include <string.h>

static bool ports_taken(const struct worker *worker, const struct need *need)
{
    return port_set_intersects(&need->ports, &worker->ports_used) ||
           port_set_intersects(&need->ports, &worker->ports_held);
}

/* Return the first resource that the worker is short of, or NULL. */
static const struct resource_amount *find_short_resource(const struct worker *worker,
                                                         const struct need *need)
{
    for (size_t i = 0; i < need->resources.count; i++) {
        const struct resource_amount *amount = &need->resources.resources[i];

        int64_t taken = resource_set_get(&worker->resources_used, amount->name) +
                        resource_set_get(&worker->resources_held, amount->name);

        if (resource_set_get(&worker->resources, amount->name) - taken < amount->count)
            return amount;
    }
    return NULL;
}

static enum place_reason check_capacity(const struct worker *worker, const struct need *need)
{
    if (worker_cpu_left(worker) < need->cpu)
        return PLACE_CPU;
    if (worker_memory_left(worker) < need->memory)
        return PLACE_MEMORY;
    if (need->resources.count && find_short_resource(worker, need))
        return PLACE_RESOURCES;
    if (need->ports.count && ports_taken(worker, need))
        return PLACE_PORTS;
    return PLACE_OK;
}

bool filter_has_capacity(const struct worker *worker, const struct need *need)
{
    return check_capacity(worker, need) == PLACE_OK;
}

static uint32_t in_group(const struct group_counts *group_counts, const struct worker *worker)
{
    const struct presence *presence = group_counts_on(group_counts, worker);

    return presence ? presence->tasks + presence->leaving + presence->in_flight : 0;
}

/* Count the tasks of the service or task group on the worker, including those in flight. */
static uint32_t count_group_tasks(const struct place_group *group, const struct worker *worker)
{
    uint32_t count = 0;

    if (group->task_group)
        return in_group(&group->task_group->group_counts, worker);
    if (!group->service)
        return 0;
    list_each (link, &group->service->deployments)
        count += in_group(&list_entry(link, struct deployment, link)->group_counts, worker);
    return count;
}

static bool is_member(const struct view *view, const struct rules *rules,
                      const struct worker *worker)
{
    for (size_t i = 0; i < rules->member_count; i++)
        if (!expression_allows(view, rules->members[i], worker))
            return false;
    return true;
}

static enum place_reason check_attributes(const struct view *view, const struct rules *rules,
                                          const struct worker *worker)
{
    if (rules->platform && !expression_allows(view, rules->platform, worker))
        return PLACE_ATTRIBUTE;
    return is_member(view, rules, worker) ? PLACE_OK : PLACE_MEMBER_OF;
}

static enum place_reason check_rules(const struct view *view, const struct place_group *group,
                                     const struct worker *worker)
{
    enum place_reason reason = check_attributes(view, group->rules, worker);

    if (reason == PLACE_OK && group->volumes.count && volumes_lack_pool(&group->volumes, worker))
        return PLACE_VOLUME_POOL;
    if (reason == PLACE_OK && group->volumes.count && volumes_exclude(&group->volumes, worker->seq))
        return PLACE_VOLUME;
    if (reason == PLACE_OK && group->volumes.holds &&
        volumes_are_elsewhere(&group->volumes, worker->seq))
        return PLACE_VOLUME_HOME;
    if (reason == PLACE_OK && group->rules->distinct && count_group_tasks(group, worker) > 0)
        return PLACE_DISTINCT;
    return reason;
}

static bool is_in_pools(const struct shares *shares, const struct worker *worker)
{
    if (shares->count == 0)
        return pool_matches(POOL_COMMON, worker->pool);
    for (size_t i = 0; i < shares->count; i++)
        if (shares->items[i].pool == worker->pool)
            return true;
    return false;
}

bool filter_is_eligible(const struct view *view, const struct service *service,
                        const struct worker *worker)
{
    return worker->active && worker->connected && is_in_pools(&service->shares, worker) &&
           check_attributes(view, &service->primary->rules, worker) == PLACE_OK;
}

/* The cheap checks come first. */
bool filter_allows(const struct view *view, const struct place_group *group,
                   const struct worker *worker)
{
    return worker->active && worker->connected && pool_matches(group->need->pool, worker->pool) &&
           filter_has_capacity(worker, group->need) && check_rules(view, group, worker) == PLACE_OK;
}

bool filter_avoids(const struct place_group *group, const struct worker *worker)
{
    const struct deployment *deployment = group->deployment;

    if (worker->impaired && worker->cluster->healthy_workers > 0)
        return true;
    for (size_t i = 0; deployment && i < deployment->avoided_count; i++)
        if (deployment->avoided[i].worker_seq == worker->seq)
            return group->now_ms < deployment->avoided[i].until_ms;
    return false;
}

bool filter_avoids_all(const struct view *view, const struct place_group *group)
{
    const struct deployment *deployment = group->deployment;
    uint32_t count = 0;

    for (size_t i = 0; i < deployment->avoided_count; i++) {
        const struct worker *worker = seqmap_get(&view->workers, deployment->avoided[i].worker_seq);

        count += worker && worker->cluster == group->cluster && worker->active &&
                 worker->connected && !worker->impaired &&
                 group->now_ms < deployment->avoided[i].until_ms;
    }
    return count > 0 && count >= group->cluster->healthy_workers;
}

bool filter_is_open(const struct place_group *group, const struct worker *worker)
{
    const bool may_resume = worker->only_drains && group->deployment &&
                            group->deployment->policy == VOLUMES_HOLD &&
                            (worker->emptying == VIEW_STAYS || group->now_ms < worker->empty_by_ms);

    for (size_t i = 0; may_resume && i < group->volumes.tying; i++)
        if (group->volumes.items[i]->resumes &&
            seqmap_get(&group->volumes.items[i]->copies, worker->seq))
            return true;
    return worker->active;
}

enum place_reason filter_worker(const struct view *view, const struct place_group *group,
                                const struct worker *worker)
{
    enum place_reason reason;

    if (!pool_matches(group->need->pool, worker->pool))
        return PLACE_POOL;
    if (!filter_is_open(group, worker))
        return PLACE_INACTIVE;
    if (!worker->connected)
        return PLACE_AGENT;
    reason = check_rules(view, group, worker);
    return reason != PLACE_OK ? reason : check_capacity(worker, group->need);
}

enum place_reason filter_named_worker(const struct view *view, const struct place_group *group,
                                      const struct shares *shares, const struct worker *worker)
{
    struct place_group named = *group;
    struct need need = *group->need; /* Shallow copy. */

    if (worker->cluster != group->cluster || !is_in_pools(shares, worker))
        return PLACE_POOL;
    need.pool = worker->pool;
    named.need = &need;
    return filter_worker(view, &named, worker);
}

/* Return how much the worker has left of the resource that `reason` names. */
static int64_t resource_left(const struct worker *worker, enum place_reason reason)
{
    switch (reason) {
    case PLACE_CPU:
        return worker_cpu_left(worker);
    case PLACE_MEMORY:
        return worker_memory_left(worker);
    default:
        return 0;
    }
}

static bool is_closer(const struct worker *a, const struct worker *b, enum place_reason reason)
{
    int64_t left_a = resource_left(a, reason), left_b = resource_left(b, reason);

    return left_a != left_b ? left_a > left_b : a->seq < b->seq;
}

const char *filter_missing_resource(const struct view *view, const struct worker *worker,
                                    const struct need *need)
{
    const struct resource_amount *amount = find_short_resource(worker, need);

    return amount ? view->resource_names[amount->name] : NULL;
}

bool filter_lacks_subnet(const struct view *view, const struct place_group *group)
{
    const struct cluster *cluster = group->cluster;

    for (size_t i = 0; group->rules->subnets && cluster && i < cluster->worker_count; i++) {
        const struct worker *worker = cluster->workers[i];

        if (worker->active && worker->connected &&
            expression_allows(view, group->rules->subnets, worker))
            return false;
    }
    return group->rules->subnets != NULL;
}

void filter_explain(const struct view *view, const struct place_group *group,
                    struct place_result *out)
{
    const struct cluster *cluster = group->cluster;
    enum place_reason best_reason =
        group->need->pool == POOL_COMMON ? PLACE_NO_WORKERS : PLACE_POOL;
    const struct worker *best = NULL, *member = NULL;

    for (size_t i = 0; cluster && i < cluster->worker_count; i++) {
        const struct worker *worker = cluster->workers[i];
        enum place_reason reason = filter_worker(view, group, worker);

        if (reason == PLACE_POOL)
            continue;
        if (reason == PLACE_OK) /* It just got a task, and may not take a second one. */
            reason = PLACE_DISTINCT;
        if (reason == PLACE_ATTRIBUTE && (!member || worker->seq < member->seq) &&
            is_member(view, group->rules, worker))
            member = worker;
        if (!best || reason > best_reason ||
            (reason == best_reason && is_closer(worker, best, reason))) {
            best = worker;
            best_reason = reason;
        }
    }
    /* The constraints are not to blame if they select a worker. */
    if (best_reason == PLACE_MEMBER_OF && member) {
        best = member;
        best_reason = PLACE_ATTRIBUTE;
    }
    out->reason = best_reason;
    out->missing =
        best_reason == PLACE_RESOURCES ? filter_missing_resource(view, best, group->need) : NULL;
    if (best_reason == PLACE_ATTRIBUTE)
        out->missing = expression_text(group->rules->platform);
    if (best_reason == PLACE_MEMBER_OF && filter_lacks_subnet(view, group))
        out->missing = expression_text(group->rules->subnets);
    out->closest_seq = best ? best->seq : 0;
    memcpy(out->closest_id, best ? best->id : "", best ? sizeof best->id : 1);
}
