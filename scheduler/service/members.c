#include "scheduler/service/members.h"

#include <string.h>

#include "scheduler/placement/capacity_split.h"
#include "scheduler/placement/filter.h"
#include "scheduler/placement/home.h"
#include "scheduler/service/event_text.h"
#include "scheduler/view/in_flight.h"
#include "scheduler/view/worker_class.h"
#include "server/base/mem.h"

enum { MEMBER_RETRY_MS = 5000 }; /* Between trials for a member that has nowhere to go. */

/* The state of members_reconcile(). */
struct round {
    struct view *view;
    struct service *service;
    uint64_t now_ms;
    struct plan *plan;
    struct waits *waits;
    const struct task **tasks;  /* By number, below the desired count. NULL: it has none. */
    const struct task *surplus; /* The highest above the desired count that is not settled. */
    uint32_t *in_zone;          /* By zone: members that run there, or will. */
    uint32_t present, healthy;
    uint32_t changing; /* Tasks that start or stop, or whose health is not known yet. */
    bool has_surplus;
};

/* ---- the members */

static bool is_healthy(const struct task *task)
{
    return task && task->phase == VIEW_TASK_RUNNING && task->healthy && task->worker->connected;
}

/* Also queues the service for the end of the task's grace period. */
static bool has_failed(const struct round *round, const struct task *task)
{
    uint64_t grace_ends_ms = task->started_ms + round->service->grace_ms;

    if (task->phase != VIEW_TASK_RUNNING || !task->unhealthy || !task->worker->connected)
        return false;
    if (grace_ends_ms > round->now_ms)
        work_queue_add_at(round->view, round->service, grace_ends_ms);
    return grace_ends_ms <= round->now_ms;
}

/* A task that is stopping on a lost worker may do so for ever, and must not block the others. */
static void add_surplus(struct round *round, const struct task *task)
{
    round->has_surplus = true;
    if ((task->phase != VIEW_TASK_STOPPING || task->worker->connected) &&
        (!round->surplus || task->member > round->surplus->member))
        round->surplus = task;
}

static void add_task(struct round *round, const struct task *task)
{
    uint32_t number = task->member - 1;

    if (number >= round->service->desired_count || round->tasks[number]) {
        add_surplus(round, task);
        return;
    }
    round->tasks[number] = task;
    round->present++;
    round->healthy += is_healthy(task);
    round->changing += !is_healthy(task) && task->worker->connected && !has_failed(round, task);
    round->in_zone[task->worker->class->zone]++;
}

static bool others_are_healthy(const struct round *round, uint32_t number)
{
    return round->healthy - is_healthy(round->tasks[number]) + 1 == round->service->desired_count;
}

/* ---- where a member's next task goes */

struct successor {
    struct place_group group; /* Owns its volumes. */
    struct home home;
};

static void successor_fini_scoped(struct successor *successor)
{
    free(successor->group.volumes.items);
}

static struct successor successor_of(const struct round *round, struct deployment *deployment,
                                     uint32_t number)
{
    struct successor next = {.group = place_group_of(deployment, round->now_ms, 1)};
    const struct volume *locked;

    next.group.volumes = volumes_of_member(round->view, deployment, number);
    locked = volumes_locked(&next.group.volumes);
    if (locked)
        next.home =
            (struct home){.is_blocked = true, .wait = {VIEW_WAIT_LOCKED, .volume = locked->name}};
    else if (deployment->policy == VOLUMES_HOLD)
        next.home = home_find(round->view, &next.group);
    next.home.wait.member = number + 1;
    return next;
}

/* Return PLACE_OK, or why the successor's home cannot take it. */
static enum place_reason check_home(const struct round *round, const struct successor *next)
{
    return next->home.worker ? filter_named_worker(round->view, &next->group,
                                                   &round->service->shares, next->home.worker)
                             : PLACE_OK;
}

/* Return the lowest number of members above `count` that a zone has, or UINT32_MAX. */
static uint32_t next_zone_count(const struct round *round, uint32_t count)
{
    uint32_t next = UINT32_MAX;

    for (size_t i = 0; i < round->view->zone_count; i++)
        if (round->in_zone[i] > count && round->in_zone[i] < next)
            next = round->in_zone[i];
    return next;
}

/* Try the zones with the fewest members first. The strategies count only one deployment's tasks, so
 * they would put two members into one zone during a rollout. */
static void place_anywhere(const struct round *round, struct place_group group,
                           struct place_result *out)
{
    group.zone_tasks = round->in_zone;
    do {
        if (group.deployment->policy == VOLUMES_PREFER)
            home_place_preferring(round->view, &group, &round->service->shares, out);
        else
            place_by_shares(round->view, &group, &round->service->shares, out);
        group.zone_tasks_max = next_zone_count(round, group.zone_tasks_max);
    } while (out->unplaced && group.zone_tasks_max != UINT32_MAX);
}

/* ---- starts */

/* Return the deployment of a missing member's next task, or NULL if it may have none. While another
 * member is down too, it returns with the revision that is known to work. */
static struct deployment *deployment_for(const struct round *round, uint32_t number)
{
    struct service *service = round->service;
    const struct view_slot *slot = number < service->slot_count ? &service->slots[number] : NULL;
    struct deployment *last = slot ? view_deployment(service, slot->deployment_seq) : NULL;

    if (!last || !last->known || last->rollout != DEPLOY_DONE)
        last = NULL;
    if (service->primary->rollout == DEPLOY_FAILED)
        return last;
    if (last && !others_are_healthy(round, number) && slot->restarts < MEMBER_RESTARTS_MAX)
        return last;
    return service->primary;
}

/* Add the member's wait, or count it in its home's zone. Return whether it can start now. */
static bool survey_missing(struct round *round, uint32_t number)
{
    struct deployment *deployment = deployment_for(round, number);

    if (!deployment)
        return false;
    scope(successor_fini) struct successor next = successor_of(round, deployment, number);
    const struct worker *home = seqmap_get(&round->view->workers, next.home.wait.worker_seq);

    if (home)
        round->in_zone[home->class->zone]++;
    if (next.home.is_blocked || check_home(round, &next) != PLACE_OK) {
        waits_add(round->waits, next.home.wait);
        return false;
    }
    if (round->now_ms < deployment->start_after_ms)
        work_queue_add_at(round->view, round->service, deployment->start_after_ms);
    return round->now_ms >= deployment->start_after_ms;
}

static bool start_member(struct round *round, uint32_t number, struct place_result *unplaced)
{
    struct deployment *deployment = deployment_for(round, number);
    scope(successor_fini) struct successor next = successor_of(round, deployment, number);
    struct place_result result;
    struct plan_item *item;

    if (next.home.worker)
        home_place(round->view, &next.group, &round->service->shares, next.home.worker, &result);
    else if (unplaced->unplaced) /* One like it has just found no worker. */
        return false;
    else
        place_anywhere(round, next.group, &result);
    if (!result.placed) {
        *unplaced = result;
        return false;
    }
    item = plan_add(round->plan, PLAN_START, round->service->seq, result.token);
    item->deployment_seq = deployment->seq;
    item->seqs = result.workers;
    item->count = 1;
    item->member = number + 1;
    return true;
}

/* Start the lowest missing member that can start. */
static bool start_one(struct round *round, struct place_result *unplaced)
{
    uint32_t count = round->service->desired_count;
    bool *can_start = mem_new_array(bool, count), started = false;

    for (uint32_t i = 0; i < count; i++)
        can_start[i] = !round->tasks[i] && survey_missing(round, i);
    for (uint32_t i = 0; i < count && !started; i++)
        started = can_start[i] && start_member(round, i, unplaced);
    free(can_start);
    return started;
}

/* ---- stops */

/* Also queues the service for the end of the protection. */
static bool is_protected(const struct round *round, const struct task *task)
{
    if (task->protected_until_ms > round->now_ms)
        work_queue_add_at(round->view, round->service, task->protected_until_ms);
    return task->protected_until_ms > round->now_ms;
}

static bool fits_elsewhere(const struct round *round, const struct successor *next)
{
    scope(place_result_fini) struct place_result trial = {0};

    place_anywhere(round, next->group, &trial);
    view_release(round->view, trial.token, 0);
    if (!trial.placed)
        work_queue_add_at(round->view, round->service, round->now_ms + MEMBER_RETRY_MS);
    return trial.placed > 0;
}

/* A member is not stopped for a successor that is known to have no place. The task itself takes
 * capacity at its home, so that is not checked. */
static bool has_successor(const struct round *round, const struct task *task)
{
    scope(successor_fini) struct successor next =
        successor_of(round, round->service->primary, task->member - 1);
    enum place_reason reason = check_home(round, &next);

    if (next.home.is_blocked || (reason != PLACE_OK && reason < PLACE_DISTINCT)) {
        waits_add(round->waits, next.home.wait);
        return false;
    }
    return next.home.worker || !task->worker->leaving || fits_elsewhere(round, &next);
}

/* A task that fails its own checks is marked as leaving, also within its grace period. */
static bool must_leave(const struct round *round, const struct task *task)
{
    if (task->leaving && task->unhealthy && !has_failed(round, task))
        return task->worker->leaving && task->deployment->policy != VOLUMES_HOLD;
    return task_leaves(task);
}

static bool is_outdated(const struct round *round, const struct task *task)
{
    const struct deployment *primary = round->service->primary;

    return (task->deployment != primary || must_leave(round, task)) &&
           primary->rollout != DEPLOY_FAILED;
}

/* Return why the member should be stopped now, or NULL. The caller frees the result. A forced stop
 * does not depend on the health of any member. */
static char *stop_reason(const struct round *round, const struct task *task, bool *out_is_forced)
{
    scope(volume_set_fini) struct volume_set volumes =
        volumes_of_member(round->view, task->deployment, task->member - 1);
    const struct volume *locked = volumes_locked(&volumes);
    bool has_turn = others_are_healthy(round, task->member - 1) && !round->surplus;
    bool is_own = locked && strchr(locked->name, '.');

    *out_is_forced = locked && (!is_own || locked->lock == VIEW_RESTORING);
    if (locked && (*out_is_forced || has_turn || !is_healthy(task)))
        return event_locked(locked->name);
    if (has_turn && task->worker->connected && is_outdated(round, task) &&
        !is_protected(round, task) && has_successor(round, task))
        return event_scaling(round->service->primary->id);
    return NULL;
}

/* Takes ownership of `reason`. */
static void add_stop(const struct round *round, const struct task *task, char *reason,
                     bool is_forced)
{
    struct plan_item *item = plan_add(round->plan, PLAN_STOP, round->service->seq,
                                      flight_begin(round->view, round->service, NULL)->token);

    item->seqs = mem_copy(&task->seq, sizeof task->seq);
    item->count = 1;
    item->reason = reason;
    item->needs_all_members = !is_forced;
}

static bool is_older(const struct task *task, const struct task *other)
{
    return !other || task->seq < other->seq;
}

/* Stop the highest member that should stop. Of failed ones it is the oldest task, so that each gets
 * its turn. */
static void stop_one(const struct round *round)
{
    const struct task *surplus = round->surplus, *failed = NULL;

    if (surplus && surplus->phase != VIEW_TASK_STOPPING && !is_protected(round, surplus)) {
        bool is_duplicate = surplus->member <= round->service->desired_count;

        add_stop(round, surplus, event_scaling(round->service->primary->id), is_duplicate);
        return;
    }
    for (uint32_t i = round->service->desired_count; i-- > 0;) {
        const struct task *task = round->tasks[i];
        bool is_forced = false;
        char *reason =
            task && task->phase != VIEW_TASK_STOPPING ? stop_reason(round, task, &is_forced) : NULL;

        if (reason) {
            add_stop(round, task, reason, is_forced);
            return;
        }
        if (task && has_failed(round, task) && is_older(task, failed))
            failed = task;
    }
    if (failed && round->changing == 0)
        add_stop(round, failed, event_scaling(round->service->primary->id), false);
}

bool members_reconcile(struct view *view, struct service *service, uint64_t now_ms,
                       struct plan *plan, struct waits *waits, struct place_result *out_unplaced)
{
    struct round round = {view,
                          service,
                          now_ms,
                          plan,
                          waits,
                          .tasks = mem_new_array(const struct task *, service->desired_count),
                          .in_zone = mem_new_array(uint32_t, view->zone_count)};

    *out_unplaced = (struct place_result){0};
    list_each (link, &service->deployments)
        list_each (at, &list_entry(link, struct deployment, link)->tasks)
            add_task(&round, list_entry(at, struct task, link));
    if (!start_one(&round, out_unplaced))
        stop_one(&round);
    free(round.tasks);
    free(round.in_zone);
    return round.present == service->desired_count && !round.has_surplus;
}
