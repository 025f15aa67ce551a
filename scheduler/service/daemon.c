#include "scheduler/service/daemon.h"

#include <stdio.h>
#include <stdlib.h>

#include "scheduler/placement/filter.h"
#include "scheduler/schedule.h"
#include "scheduler/service/bake.h"
#include "scheduler/service/daemon_internal.h"
#include "scheduler/service/event_text.h"
#include "scheduler/view/in_flight.h"
#include "server/base/mem.h"

/* The daemon's tasks on one worker. */
struct assignment {
    const struct task *fresh; /* A task of the primary deployment. */
    const struct task *old;   /* A task of an older deployment, or one that must be replaced. */
    bool stopping;            /* There is a task that is stopping. */
};

/* The state of daemon_reconcile(). */
struct round {
    struct view *view;
    struct service *service;
    uint64_t now_ms;
    struct plan *plan;
    struct assignment *assignments; /* Indexed by worker->slot. */
    uint64_t *starts;               /* Seqs of the workers to start tasks on. */
    size_t start_count;
    uint64_t *stops; /* Seqs of the tasks to stop. */
    size_t stop_count;
    uint32_t desired; /* Workers that should have a task. */
    uint32_t ready;   /* Desired workers with a healthy task of the primary deployment. */
    uint32_t serving; /* Desired workers with a healthy task, new or old. */
    /* Tasks that are starting, stopping or not healthy yet, plus planned changes. */
    uint32_t changing;
    struct place_result unplaced;
};

static void stop(struct round *round, const struct task *task)
{
    if (!task)
        return;
    round->changing++;
    if (round->stop_count < PLAN_TASKS_MAX)
        round->stops[round->stop_count++] = task->seq;
}

/* ---- existing tasks */

/* Store the first task in *place, and stop any further ones. */
static void keep_first(struct round *round, const struct task **place, const struct task *task)
{
    if (!*place)
        *place = task;
    else
        stop(round, task);
}

static void collect_task(struct round *round, const struct task *task)
{
    const struct worker *worker = task->worker;
    bool stays = task->phase == VIEW_TASK_PENDING || task->phase == VIEW_TASK_RUNNING;
    struct assignment *assignment;

    round->changing += !task->absent && (task->phase != VIEW_TASK_RUNNING || !task->healthy);
    if (worker->cluster != round->service->cluster) {
        if (stays)
            stop(round, task);
        return;
    }
    assignment = &round->assignments[worker->slot];
    if (!stays)
        assignment->stopping = true;
    else if (task->deployment == round->service->primary && !task->leaving)
        keep_first(round, &assignment->fresh, task);
    else
        keep_first(round, &assignment->old, task);
}

static void collect_tasks(struct round *round)
{
    list_each (link, &round->service->deployments) {
        struct deployment *deployment = list_entry(link, struct deployment, link);

        list_each (at, &deployment->tasks)
            collect_task(round, list_entry(at, struct task, link));
    }
}

/* ---- desired tasks */

/* After a failed rollout nothing is started, and old tasks stay. */
static bool has_failed(const struct round *round)
{
    return round->service->primary->rollout == DEPLOY_FAILED;
}

static bool serves(const struct task *task)
{
    return task && task->phase == VIEW_TASK_RUNNING && task->healthy;
}

static void start(struct round *round, struct worker *worker)
{
    enum place_reason reason;

    if (round->now_ms < round->service->primary->start_after_ms || has_failed(round))
        return;
    reason = daemon_fits(round->view, round->service, worker);
    if (reason != PLACE_OK) {
        if (round->unplaced.unplaced++ == 0) {
            round->unplaced.reason = reason;
            round->unplaced.missing =
                filter_missing_resource(round->view, worker, &round->service->primary->need);
            snprintf(round->unplaced.closest_id, sizeof round->unplaced.closest_id, "%s",
                     worker->id);
        }
        return;
    }
    round->changing++;
    if (round->start_count < PLAN_TASKS_MAX)
        round->starts[round->start_count++] = worker->seq;
}

static void reconcile_worker(struct round *round, struct worker *worker,
                             const struct assignment *assignment)
{
    if (!daemon_matches(round->view, round->service, worker)) {
        if (daemon_stays(worker) && (assignment->fresh || assignment->old)) {
            round->desired++; /* Daemons are stopped last. */
            round->ready += serves(assignment->fresh) || serves(assignment->old);
            return;
        }
        stop(round, assignment->fresh);
        stop(round, assignment->old);
        return;
    }
    round->desired++;
    round->ready += serves(assignment->fresh);
    round->serving += serves(assignment->fresh) || serves(assignment->old);
    if (assignment->fresh)
        stop(round, assignment->old);
    else if (!assignment->old && !assignment->stopping)
        start(round, worker);
}

/* Check task protection, and queue the service for when it ends. */
static bool is_protected(struct round *round, const struct task *task)
{
    if (task->protected_until_ms <= round->now_ms)
        return false;
    work_queue_add_at(round->view, round->service, task->protected_until_ms);
    round->changing++;
    return true;
}

/* Stop old tasks on as many workers as the minimum percent allows, so that new ones can start. */
static void stop_old_tasks(struct round *round)
{
    const struct cluster *cluster = round->service->cluster;
    uint64_t percent = round->service->minimum_healthy_percent;
    uint64_t min_healthy = (round->desired * (percent < 100 ? percent : 100) + 99) / 100;

    for (size_t i = 0; i < cluster->worker_count; i++) {
        const struct assignment *assignment = &round->assignments[i];

        if (!assignment->old || assignment->fresh || has_failed(round) ||
            !daemon_matches(round->view, round->service, cluster->workers[i]) ||
            is_protected(round, assignment->old))
            continue;
        if (serves(assignment->old)) {
            if (round->serving <= min_healthy)
                continue;
            round->serving--;
        } else if (assignment->old->phase == VIEW_TASK_RUNNING && round->serving < min_healthy) {
            continue; /* It may be serving, or soon will. */
        }
        stop(round, assignment->old);
    }
}

/* ---- events */

static char *unplaced_event(struct round *round)
{
    struct shortage *shortage = &round->service->primary->shortage;

    if (round->unplaced.unplaced == 0) {
        *shortage = (struct shortage){0};
        return NULL;
    }
    if (shortage->reported && round->now_ms < shortage->reported_ms + SCHEDULE_REPEAT_MS) {
        work_queue_add_at(round->view, round->service, shortage->reported_ms + SCHEDULE_REPEAT_MS);
        return NULL;
    }
    shortage->reported = true;
    shortage->reported_ms = round->now_ms;
    work_queue_add_at(round->view, round->service, shortage->reported_ms + SCHEDULE_REPEAT_MS);
    return event_unplaced(round->service->name, &round->unplaced);
}

static bool has_older_tasks(const struct service *service)
{
    list_each (link, &service->deployments) {
        struct deployment *deployment = list_entry(link, struct deployment, link);

        if (deployment != service->primary && !list_is_empty(&deployment->tasks))
            return true;
    }
    return false;
}

/* Return the event for a rollout that the minimum percent blocks, or NULL. */
static char *stuck_event(struct round *round, bool older)
{
    struct service *service = round->service;
    bool stuck = older && !round->changing && !round->unplaced.unplaced &&
                 round->ready < round->desired && !has_failed(round);
    char *text = stuck && !service->stuck_reported ? event_stuck(service->name) : NULL;

    service->stuck_reported = stuck;
    return text;
}

static void add_note(struct round *round)
{
    struct service *service = round->service;
    bool older = has_older_tasks(service);
    bool is_steady = !older && !round->changing && round->ready == round->desired &&
                     !has_failed(round) &&
                     !bake_is_pending(round->view, service->primary, round->now_ms);
    bool completes = is_steady && service->primary->rollout == DEPLOY_IN_PROGRESS;
    char *unplaced = unplaced_event(round);
    char *stuck = stuck_event(round, older);
    struct plan_item *item;

    if (!unplaced && !stuck && !completes && is_steady == service->steady &&
        round->desired == service->desired_count)
        return;
    item = plan_add(round->plan, PLAN_NOTE, service->seq,
                    flight_begin(round->view, service, NULL)->token);
    if (unplaced)
        plan_item_add_event(item, unplaced);
    if (stuck)
        plan_item_add_event(item, stuck);
    if (completes)
        plan_item_add_event(item, event_completed(service->name, service->primary->id));
    if (is_steady && !service->steady)
        plan_item_add_event(item, event_steady(service->name));
    item->deployment_seq = completes ? service->primary->seq : 0;
    item->steady = is_steady;
    item->desired_count = round->desired;
}

/* ---- the plan */

static void add_items(struct round *round)
{
    struct service *service = round->service;
    struct plan_item *item;

    if (round->start_count) {
        item = plan_add(round->plan, PLAN_START, service->seq,
                        flight_begin(round->view, service, NULL)->token);
        item->deployment_seq = service->primary->seq;
        item->seqs = steal(round->starts);
        item->count = round->start_count;
    }
    if (round->stop_count) {
        item = plan_add(round->plan, PLAN_STOP, service->seq,
                        flight_begin(round->view, service, NULL)->token);
        item->seqs = steal(round->stops);
        item->count = round->stop_count;
        item->reason = event_scaling(service->primary->id);
    }
}

uint32_t daemon_reconcile(struct view *view, struct service *service, uint64_t now_ms,
                          struct plan *plan)
{
    const struct cluster *cluster = service->cluster;
    struct round round = {
        .view = view,
        .service = service,
        .now_ms = now_ms,
        .plan = plan,
        .assignments = mem_new_array(struct assignment, cluster->worker_count + 1),
        .starts = mem_new_array(uint64_t, PLAN_TASKS_MAX),
        .stops = mem_new_array(uint64_t, PLAN_TASKS_MAX),
    };

    collect_tasks(&round);
    for (size_t i = 0; i < cluster->worker_count; i++)
        reconcile_worker(&round, cluster->workers[i], &round.assignments[i]);
    stop_old_tasks(&round);
    add_items(&round);
    add_note(&round);
    if (now_ms < service->primary->start_after_ms)
        work_queue_add_at(view, service, service->primary->start_after_ms);
    free(round.assignments);
    free(round.starts);
    free(round.stops);
    return (uint32_t)(1 + cluster->worker_count / 16 + round.start_count + round.stop_count);
}
