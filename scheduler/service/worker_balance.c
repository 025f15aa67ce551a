#include "scheduler/service/worker_balance.h"

#include <stdlib.h>

#include "scheduler/placement/capacity_split.h"
#include "scheduler/placement/filter.h"
#include "scheduler/service/zone_balance.h"
#include "scheduler/view/worker_class.h"
#include "server/base/mem.h"

enum {
    PACKED_MAX = 4, /* A worker with more tasks of the service is left alone. */
};

/* Tasks of one worker that may be moved. */
struct trial {
    struct view *view;
    struct service *service;
    uint64_t now_ms;
    const struct presence *from;
    const struct task *tasks[PACKED_MAX];
    size_t count;
};

/* ---- trial placement */

/* Count the tasks as leaving, or undo that, so that the trial ignores where they are. */
static void pretend_to_leave(const struct trial *trial, bool leave)
{
    for (size_t i = 0; i < trial->count; i++) {
        struct presence *presence = task_presence(trial->tasks[i]);

        presence->tasks += leave ? UINT32_MAX : 1; /* UINT32_MAX subtracts 1. */
        presence->leaving += leave ? 1 : UINT32_MAX;
    }
}

static void place_replacements(const struct trial *trial, struct place_result *out)
{
    struct place_group group = place_group_of(trial->service->primary, trial->now_ms, trial->count);

    group.never_avoided = !filter_avoids_all(trial->view, &group);
    pretend_to_leave(trial, true);
    place_by_shares(trial->view, &group, &trial->service->shares, out);
    pretend_to_leave(trial, false);
}

/* ---- evaluating a move */

/* Return the resource by which the service packs, or ORDER_GROUP_TASKS if it spreads over
 * workers. */
static enum order_part measure_of(const struct service *service)
{
    return service->primary->rules.order.parts[0];
}

static uint32_t use_of(const struct worker *worker, enum order_part measure)
{
    return measure == ORDER_CPU ? worker->cpu_used : worker->memory_used;
}

static bool is_better(const struct trial *trial, const struct worker *to)
{
    enum order_part measure = measure_of(trial->service);
    const struct presence *on_target = group_counts_on(&trial->service->primary->group_counts, to);

    if (to == trial->from->worker)
        return false;
    if (measure == ORDER_GROUP_TASKS)
        return (on_target ? on_target->tasks : 0) + 2 <= trial->from->tasks;
    return use_of(to, measure) >= use_of(trial->from->worker, measure);
}

/* Account for a move between two zones. Returns false if it would make them less even. */
static bool keeps_even(uint32_t *zones, uint32_t from, uint32_t to)
{
    if (from == to)
        return true;
    if (zones[from] <= zones[to])
        return false;
    zones[from]--;
    zones[to]++;
    return true;
}

/* Count the service's tasks by zone index. The caller frees the result. */
static uint32_t *count_zones(const struct trial *trial)
{
    uint32_t *zones = mem_new_array(uint32_t, trial->view->zone_count);

    for (uint32_t i = 0; i < trial->service->primary->group_counts.count; i++) {
        const struct presence *presence = &trial->service->primary->group_counts.presences[i];

        zones[presence->worker->class->zone] += presence->tasks;
    }
    return zones;
}

static bool helps(const struct trial *trial, const struct place_result *places)
{
    bool by_zone = trial->service->primary->rules.order.level_count > 0;
    uint32_t *zones = count_zones(trial);
    bool good = places->unplaced == 0;

    for (size_t i = 0; i < places->placed && good; i++) {
        const struct worker *to = seqmap_get(&trial->view->workers, places->workers[i]);

        good = is_better(trial, to) &&
               (!by_zone || keeps_even(zones, trial->from->worker->class->zone, to->class->zone));
    }
    free(zones);
    return good;
}

/* ---- tasks to move */

/* For a service that spreads, select the newest task on the zone's fullest worker. */
static void try_fullest(struct trial *trial, uint32_t zone)
{
    const struct task *best = NULL;

    list_each (link, &trial->service->primary->tasks) {
        const struct task *task = list_entry(link, struct task, link);

        if (task->worker->class->zone != zone || task_presence(task)->tasks < 2 ||
            !balance_may_move(task, trial->now_ms))
            continue;
        if (!best || task_moves_before(task, best))
            best = task;
    }
    if (!best)
        return;
    trial->from = task_presence(best);
    trial->tasks[0] = best;
    trial->count = 1;
}

/* Select all of the service's tasks on a worker if they are few and movable, otherwise none. */
static void select_all(struct trial *trial, const struct presence *presence)
{
    trial->from = presence;
    trial->count = 0;
    list_each (link, &presence->worker->residents) {
        const struct task *task = list_entry(link, struct task, on_worker);

        if (task->deployment != trial->service->primary)
            continue;
        if (trial->count == PACKED_MAX || !balance_may_move(task, trial->now_ms)) {
            trial->count = 0;
            return;
        }
        trial->tasks[trial->count++] = task;
    }
}

/* For a service that packs, select its tasks on the zone's least used worker that has any. */
static void try_emptiest(struct trial *trial, uint32_t zone)
{
    enum order_part measure = measure_of(trial->service);
    const struct presence *best = NULL;

    for (uint32_t i = 0; i < trial->service->primary->group_counts.count; i++) {
        const struct presence *presence = &trial->service->primary->group_counts.presences[i];
        uint32_t use = use_of(presence->worker, measure);

        if (presence->worker->class->zone != zone || presence->tasks == 0)
            continue;
        if (!best || use < use_of(best->worker, measure) ||
            (use == use_of(best->worker, measure) && presence->worker->seq > best->worker->seq))
            best = presence;
    }
    if (best)
        select_all(trial, best);
}

/* ---- moving */

static void move(const struct trial *trial, uint64_t token, struct plan *plan)
{
    struct rebalancing *state = &trial->service->rebalancing;
    struct plan_item *item = plan_add(plan, PLAN_MOVE, trial->service->seq, token);

    item->seqs = mem_new_array(uint64_t, trial->count);
    item->count = trial->count;
    for (size_t i = 0; i < trial->count; i++)
        item->seqs[i] = trial->tasks[i]->seq;
    item->reason = state->reported ? mem_string("")
                                   : mem_format("(service %s) is not balanced over its container "
                                                "instances. Rebalancing in progress.",
                                                trial->service->name);
    state->reported = true;
    state->from_seq = trial->from->worker->seq;
    state->tasks_before = trial->from->tasks;
    state->desired_count = trial->service->desired_count;
}

/* If the move helps, the replacements' capacity stays reserved until the command is applied. */
static bool try_zone(struct trial *trial, uint32_t zone, struct plan *plan)
{
    struct place_result places;
    bool good;

    trial->count = 0;
    if (measure_of(trial->service) == ORDER_GROUP_TASKS)
        try_fullest(trial, zone);
    else
        try_emptiest(trial, zone);
    if (trial->count == 0 || trial->count > balance_headroom(trial->service))
        return false;
    place_replacements(trial, &places);
    good = helps(trial, &places);
    if (good)
        move(trial, places.token, plan);
    else
        view_release(trial->view, places.token, 0);
    place_result_fini(&places);
    return good;
}

static bool try_all(struct view *view, struct service *service, uint64_t now_ms, struct plan *plan)
{
    struct trial trial = {.view = view, .service = service, .now_ms = now_ms};

    for (uint32_t zone = 0; zone < view->zone_count; zone++)
        if (try_zone(&trial, zone, plan))
            return true;
    return false;
}

/* Whether the last move did not help: the worker has as many tasks as before. */
static bool was_ineffective(const struct view *view, const struct service *service)
{
    const struct rebalancing *state = &service->rebalancing;
    const struct worker *from = seqmap_get(&view->workers, state->from_seq);
    const struct presence *presence =
        from ? group_counts_on(&service->primary->group_counts, from) : NULL;

    return presence && presence->tasks >= state->tasks_before &&
           state->desired_count == service->desired_count;
}

static uint64_t try_rebalance(struct view *view, struct service *service, uint64_t now_ms,
                              struct plan *plan)
{
    struct rebalancing *state = &service->rebalancing;

    if (was_ineffective(view, service)) {
        state->from_seq = 0;
        return now_ms + BALANCE_PAUSE_MS;
    }
    if (try_all(view, service, now_ms, plan))
        return now_ms + REBALANCE_DELAY_MS;
    state->from_seq = 0;
    state->reported = false;
    return now_ms + REBALANCE_REPEAT_MS;
}

uint32_t rebalance_workers(struct view *view, struct service *service, uint64_t now_ms,
                           struct plan *plan)
{
    struct rebalancing *state = &service->rebalancing;
    uint32_t cost = 0;

    if (!service->tags.rebalance || measure_of(service) == ORDER_RANDOM) {
        *state = (struct rebalancing){0};
        return 0;
    }
    if (state->check_ms == 0) {
        state->check_ms = now_ms + REBALANCE_DELAY_MS;
    } else if (now_ms >= state->check_ms) {
        state->check_ms = try_rebalance(view, service, now_ms, plan);
        cost = service->desired_count / 16 + 1;
    }
    work_queue_add_at(view, service, state->check_ms);
    return cost;
}
