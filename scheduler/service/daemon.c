#include "scheduler/service/daemon.h"

#include <stdio.h>
#include <stdlib.h>

#include "proto/base/mem.h"
#include "scheduler/placement/filter.h"
#include "scheduler/schedule.h"
#include "scheduler/service/bake.h"
#include "scheduler/service/daemon_internal.h"
#include "scheduler/service/event_text.h"
#include "scheduler/view/in_flight.h"

/* The daemon's tasks on one worker. */
struct post {
    const struct task *fresh; /* Of the primary deployment. */
    const struct task *old;   /* Of an older deployment, or one that has to be replaced. */
    bool stopping;            /* There is a task that is stopping. */
};

/* The state of daemon_reconcile(). */
struct round {
    struct view *view;
    struct service *service;
    uint64_t now_ms;
    struct plan *plan;
    struct post *posts; /* By worker->slot. */
    uint64_t *starts;   /* Workers. */
    size_t start_count;
    uint64_t *stops; /* Tasks. */
    size_t stop_count;
    uint32_t desired; /* Workers that should have a task. */
    uint32_t ready;   /* Those of them with a healthy task of the primary deployment. */
    uint32_t serving; /* Those with a healthy task, new or old. */
    uint32_t moving;  /* Tasks that start, stop or are not healthy yet, and planned changes. */
    struct place_result unplaced;
};

static void stop(struct round *round, const struct task *task)
{
    if (!task)
        return;
    round->moving++;
    if (round->stop_count < PLAN_TASKS_MAX)
        round->stops[round->stop_count++] = task->seq;
}

/* ---- the tasks that exist */

/* Set *place to the first task; stop others. */
static void keep(struct round *round, const struct task **place, const struct task *task)
{
    if (!*place)
        *place = task;
    else
        stop(round, task);
}

static void see_task(struct round *round, const struct task *task)
{
    const struct worker *worker = task->worker;
    bool stays = task->phase == VIEW_TASK_PENDING || task->phase == VIEW_TASK_RUNNING;
    struct post *post;

    round->moving += task->phase != VIEW_TASK_RUNNING || !task->healthy;
    if (worker->cluster != round->service->cluster) {
        if (stays)
            stop(round, task);
        return;
    }
    post = &round->posts[worker->slot];
    if (!stays)
        post->stopping = true;
    else if (task->deployment == round->service->primary && !task->leaving)
        keep(round, &post->fresh, task);
    else
        keep(round, &post->old, task);
}

static void see_tasks(struct round *round)
{
    list_each (link, &round->service->deployments) {
        struct deployment *deployment = list_entry(link, struct deployment, link);

        list_each (at, &deployment->tasks)
            see_task(round, list_entry(at, struct task, link));
    }
}

/* ---- the tasks that should exist */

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
            round->unplaced.lacks =
                filter_lacks(round->view, worker, &round->service->primary->need);
            snprintf(round->unplaced.closest_id, sizeof round->unplaced.closest_id, "%s",
                     worker->id);
        }
        return;
    }
    round->moving++;
    if (round->start_count < PLAN_TASKS_MAX)
        round->starts[round->start_count++] = worker->seq;
}

static void man(struct round *round, struct worker *worker, const struct post *post)
{
    if (!daemon_matches(round->view, round->service, worker)) {
        if (daemon_stays(worker) && (post->fresh || post->old)) {
            round->desired++; /* Daemons are stopped last. */
            round->ready += serves(post->fresh) || serves(post->old);
            return;
        }
        stop(round, post->fresh);
        stop(round, post->old);
        return;
    }
    round->desired++;
    round->ready += serves(post->fresh);
    round->serving += serves(post->fresh) || serves(post->old);
    if (post->fresh)
        stop(round, post->old);
    else if (!post->old && !post->stopping)
        start(round, worker);
}

/* Task protection: look again when it ends. */
static bool is_protected(struct round *round, const struct task *task)
{
    if (task->protected_until_ms <= round->now_ms)
        return false;
    work_queue_add_at(round->view, round->service, task->protected_until_ms);
    round->moving++;
    return true;
}

/* Stop old tasks on as many workers as the minimum percent allows, so that new ones can start. */
static void relieve(struct round *round)
{
    const struct cluster *cluster = round->service->cluster;
    uint64_t percent = round->service->minimum_healthy_percent;
    uint64_t least = (round->desired * (percent < 100 ? percent : 100) + 99) / 100;

    for (size_t i = 0; i < cluster->worker_count; i++) {
        const struct post *post = &round->posts[i];

        if (!post->old || post->fresh || has_failed(round) ||
            !daemon_matches(round->view, round->service, cluster->workers[i]) ||
            is_protected(round, post->old))
            continue;
        if (serves(post->old)) {
            if (round->serving <= least)
                continue;
            round->serving--;
        } else if (post->old->phase == VIEW_TASK_RUNNING && round->serving < least) {
            continue; /* It may be serving, or soon will. */
        }
        stop(round, post->old);
    }
}

/* ---- events */

static char *tell_unplaced(struct round *round)
{
    struct shortage *shortage = &round->service->primary->shortage;

    if (round->unplaced.unplaced == 0) {
        *shortage = (struct shortage){0};
        return NULL;
    }
    if (shortage->said && round->now_ms < shortage->said_ms + SCHEDULE_REPEAT_MS) {
        work_queue_add_at(round->view, round->service, shortage->said_ms + SCHEDULE_REPEAT_MS);
        return NULL;
    }
    shortage->said = true;
    shortage->said_ms = round->now_ms;
    work_queue_add_at(round->view, round->service, shortage->said_ms + SCHEDULE_REPEAT_MS);
    return event_unplaced(round->service->name, &round->unplaced);
}

static bool older_left(const struct service *service)
{
    list_each (link, &service->deployments) {
        struct deployment *deployment = list_entry(link, struct deployment, link);

        if (deployment != service->primary && !list_is_empty(&deployment->tasks))
            return true;
    }
    return false;
}

/* The event that the minimum percent lets no old task be stopped. */
static char *tell_stuck(struct round *round, bool older)
{
    struct service *service = round->service;
    bool stuck = older && !round->moving && !round->unplaced.unplaced &&
                 round->ready < round->desired && !has_failed(round);
    char *text = stuck && !service->stuck_said ? event_stuck(service->name) : NULL;

    service->stuck_said = stuck;
    return text;
}

static void note(struct round *round)
{
    struct service *service = round->service;
    bool older = older_left(service);
    bool whole = !older && !round->moving && round->ready == round->desired && !has_failed(round) &&
                 !bake_goes_on(round->view, service->primary, round->now_ms);
    bool completes = whole && service->primary->rollout == DEPLOY_GOING;
    char *unplaced = tell_unplaced(round);
    char *stuck = tell_stuck(round, older);
    struct plan_item *item;

    if (!unplaced && !stuck && !completes && whole == service->steady &&
        round->desired == service->desired_count)
        return;
    item = plan_add(round->plan, PLAN_NOTE, service->seq,
                    flight_begin(round->view, service, NULL)->token);
    if (unplaced)
        plan_item_say(item, unplaced);
    if (stuck)
        plan_item_say(item, stuck);
    if (completes)
        plan_item_say(item, event_completed(service->name, service->primary->id));
    if (whole && !service->steady)
        plan_item_say(item, event_steady(service->name));
    item->deployment_seq = completes ? service->primary->seq : 0;
    item->steady = whole;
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
        .posts = mem_new_array(struct post, cluster->worker_count + 1),
        .starts = mem_new_array(uint64_t, PLAN_TASKS_MAX),
        .stops = mem_new_array(uint64_t, PLAN_TASKS_MAX),
    };

    see_tasks(&round);
    for (size_t i = 0; i < cluster->worker_count; i++)
        man(&round, cluster->workers[i], &round.posts[i]);
    relieve(&round);
    add_items(&round);
    note(&round);
    if (now_ms < service->primary->start_after_ms)
        work_queue_add_at(view, service, service->primary->start_after_ms);
    free(round.posts);
    free(round.starts);
    free(round.stops);
    return (uint32_t)(1 + cluster->worker_count / 16 + round.start_count + round.stop_count);
}
