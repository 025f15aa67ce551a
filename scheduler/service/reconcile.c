#include "scheduler/service/reconcile.h"

#include <stdlib.h>

#include "scheduler/placement/capacity_split.h"
#include "scheduler/placement/filter.h"
#include "scheduler/placement/home.h"
#include "scheduler/placement/place_group.h"
#include "scheduler/placement/scale_in.h"
#include "scheduler/schedule.h"
#include "scheduler/service/absent.h"
#include "scheduler/service/bake.h"
#include "scheduler/service/daemon.h"
#include "scheduler/service/event_text.h"
#include "scheduler/service/members.h"
#include "scheduler/service/rolling_update.h"
#include "scheduler/service/tied.h"
#include "scheduler/service/traffic_shift.h"
#include "scheduler/service/unhealthy.h"
#include "scheduler/service/worker_balance.h"
#include "scheduler/service/zone_balance.h"
#include "scheduler/view/in_flight.h"
#include "scheduler/view/view_internal.h"
#include "server/base/mem.h"

enum {
    FIRST_TASK_POLL_MS = 20, /* While another service places the first task on a volume. */
    APART_POLL_MS = 5000,    /* Another service's volumes may move, or its deployment may change. */
    HEALTH_BATCH_MS = 50,    /* Tasks that become healthy within this time are handled together. */
    RETURN_POLL_MS = 1000,   /* A worker that has returned may be lost again before it reports. */
};

/* The state of reconcile(), for one service or, if its deployments are independent, for one of them
 * at a time. */
struct context {
    struct view *view;
    struct service *service;
    struct deployment *primary; /* The deployment that should have the tasks. NULL until known. */
    bool alone;                 /* Ignore all other deployments. */
    uint64_t now_ms;
    struct plan *plan;
    struct deploy_now now;
    struct deploy_next next;
    uint32_t spares; /* Included in `now` (absent.h). */
    char **events;   /* Service events that are not yet in a PLAN_NOTE. */
    size_t event_count;
    struct waits waits; /* Those found so far. */
    uint32_t cost;
};

/* Add a service event. Takes ownership of `text`. */
static void add_event(struct context *context, char *text)
{
    context->events =
        mem_resize(context->events, context->event_count + 1, sizeof *context->events);
    context->events[context->event_count++] = text;
}

static void count(struct deploy_count *sum, const uint32_t by_phase[VIEW_TASK_PHASES],
                  uint32_t unproven)
{
    sum->unproven += unproven;
    sum->pending += by_phase[VIEW_TASK_PENDING];
    sum->running += by_phase[VIEW_TASK_RUNNING];
    sum->stopping += by_phase[VIEW_TASK_STOPPING];
}

/* Mark tasks as healthy when their time has come, and queue the service for the next ones. */
static void update_health(struct context *context)
{
    uint64_t next_ms = VIEW_NEVER;

    list_each (link, &context->service->deployments) {
        uint64_t at_ms =
            view_update_health(list_entry(link, struct deployment, link), context->now_ms);

        if (at_ms < next_ms)
            next_ms = at_ms;
    }
    if (next_ms != VIEW_NEVER)
        work_queue_add_at(context->view, context->service, next_ms + HEALTH_BATCH_MS);
}

static bool is_sole_writer(const struct context *context)
{
    return context->service->is_sole_writer && !context->alone && context->primary &&
           context->primary->written_count > 0;
}

/* Requests for a second writer are refused, but a rollback or a scaling action can still lead to
 * such a desired count. */
static bool is_capped(const struct context *context)
{
    return is_sole_writer(context) && context->service->desired_count > 1;
}

static uint32_t desired_count(const struct context *context)
{
    if (context->service->status != VIEW_SERVICE_ACTIVE)
        return 0;
    if (is_capped(context))
        return 1;
    return context->alone ? context->primary->desired_count : context->service->desired_count;
}

static bool is_in_scope(const struct context *context, const struct deployment *deployment)
{
    return !context->alone || deployment == context->primary;
}

/* A deleted service loses all its tasks, whatever the state of its last rollout. */
static enum deploy_rollout rollout(const struct context *context)
{
    if (context->service->status != VIEW_SERVICE_ACTIVE || !context->primary)
        return DEPLOY_IN_PROGRESS;
    return context->primary->rollout;
}

/* Decide whether the goal is reached as if there were no spare tasks. */
static void ignore_spares(struct context *context)
{
    struct deploy_now now = context->now;
    struct deploy_next next;

    now.primary.running -= context->spares;
    deploy_decide(&now, &next);
    context->next.complete = next.complete;
    context->next.steady = next.steady;
}

static void decide(struct context *context)
{
    struct service *service = context->service;

    context->now = (struct deploy_now){
        .desired_count = desired_count(context),
        .minimum_percent = balance_is_moving(service) ? 100 : service->minimum_healthy_percent,
        .maximum_percent = service->maximum_percent,
        .rollout = rollout(context),
        .exclusive = service->tags.exclusive,
    };
    if (is_sole_writer(context)) {
        context->now.minimum_percent = 0;
        context->now.maximum_percent = 100;
    }
    list_each (link, &service->deployments) {
        struct deployment *deployment = list_entry(link, struct deployment, link);

        if (!is_in_scope(context, deployment))
            continue;
        count(deployment == context->primary ? &context->now.primary : &context->now.older,
              deployment->count, deployment->unproven);
        count(&context->now.older, deployment->leaving_count, deployment->leaving_unproven);
    }
    deploy_decide(&context->now, &context->next);
    context->spares =
        context->primary ? absent_count_spares(context->primary, context->now.desired_count) : 0;
    if (context->spares > 0)
        ignore_spares(context);
    if (is_capped(context)) {
        context->next.stuck = true;
        context->next.steady = false;
    }
}

/* ---- starts */

static void wait_for_capacity(struct context *context, const struct place_result *result)
{
    struct shortage *shortage = &context->primary->shortage;
    uint32_t leaving = context->now.primary.stopping + context->now.older.stopping;

    if (!shortage->active)
        *shortage = (struct shortage){.active = true, .since_ms = context->now_ms};
    shortage->may_fit = false;
    view_deployment_wait(context->primary);
    if (!shortage->reported && leaving &&
        context->now_ms < shortage->since_ms + SCHEDULE_STOP_WAIT_MS) {
        shortage->retry_ms = shortage->since_ms + SCHEDULE_STOP_WAIT_MS;
    } else if (!shortage->reported ||
               context->now_ms >= shortage->reported_ms + SCHEDULE_REPEAT_MS) {
        add_event(context, event_unplaced(context->service->name, result));
        shortage->reported = true;
        shortage->reported_ms = context->now_ms;
        shortage->retry_ms = context->now_ms + SCHEDULE_REPEAT_MS;
    }
}

/* Place tasks at their home. Without one, a single task goes anywhere, and so founds it. */
static void place_held(struct context *context, struct place_group *group, struct place_result *out)
{
    const struct shares *shares = &context->service->shares;
    struct home home = home_find(context->view, group);

    *out = (struct place_result){0};
    if (home.worker) {
        home_place(context->view, group, shares, home.worker, out);
        home.is_blocked = !out->placed && !home_is_being_freed(home.worker, context->service);
        out->unplaced = 0; /* More capacity elsewhere would not help. */
    } else if (!home.is_blocked) {
        group->count = 1;
        place_by_shares(context->view, group, shares, out);
    }
    if (home.is_blocked)
        waits_add(&context->waits, home.wait);
}

/* Services that share a new volume take turns, so that the second finds the first one's copy. */
static void place_with_volumes(struct context *context, struct place_group *group,
                               struct place_result *out)
{
    const struct volume_set *volumes = &group->volumes;

    *out = (struct place_result){0};
    for (size_t i = 0; i < volumes->count; i++) {
        if (seqmap_get(&context->view->flights, volumes->items[i]->first_token)) {
            work_queue_add_at(context->view, context->service,
                              context->now_ms + FIRST_TASK_POLL_MS);
            return;
        }
    }
    if (context->primary->policy == VOLUMES_HOLD)
        place_held(context, group, out);
    else
        home_place_preferring(context->view, group, &context->service->shares, out);
    for (size_t i = 0; i < volumes->count; i++)
        if (volumes->items[i]->copies.count == 0)
            volumes->items[i]->first_token = out->token;
}

static void place_tasks(struct context *context, uint32_t wanted)
{
    struct service *service = context->service;
    struct place_group group = place_group_of(context->primary, context->now_ms,
                                              wanted < PLAN_TASKS_MAX ? wanted : PLAN_TASKS_MAX);
    struct place_result result;

    if (context->primary->policy == VOLUMES_HOLD || context->primary->policy == VOLUMES_PREFER)
        place_with_volumes(context, &group, &result);
    else
        place_by_shares(context->view, &group, &service->shares, &result);
    context->cost += (uint32_t)(result.placed + service->cluster->worker_count / 16);
    if (result.placed) {
        struct plan_item *item = plan_add(context->plan, PLAN_START, service->seq, result.token);

        item->deployment_seq = context->primary->seq;
        item->seqs = steal(result.workers);
        item->count = result.placed;
    }
    if (result.unplaced)
        wait_for_capacity(context, &result);
    else
        view_deployment_unwait(context->primary);
    place_result_fini(&result);
}

/* Return how many tasks to start now. Absent tasks that are about to be reported need no
 * replacement, and distinctInstance would not see them. */
static uint32_t start_count(const struct context *context)
{
    uint32_t missing = context->next.start, returning = absent_count_returning(context->service);

    if (returning == 0)
        return missing;
    work_queue_add_at(context->view, context->service, context->now_ms + RETURN_POLL_MS);
    return context->primary->rules.distinct || returning > missing ? 0 : missing - returning;
}

static void start(struct context *context)
{
    struct deployment *primary = context->primary;
    const struct shortage *shortage = &primary->shortage;
    uint32_t wanted;

    if (context->next.start == 0) {
        view_deployment_unwait(primary);
        return;
    }
    if (context->now_ms < primary->start_after_ms) { /* Back off until then. */
        work_queue_add_at(context->view, context->service, primary->start_after_ms);
        return;
    }
    wanted = start_count(context);
    if (wanted == 0)
        return;
    if (!shortage->active || shortage->may_fit || context->now_ms >= shortage->retry_ms)
        place_tasks(context, wanted);
    if (shortage->active)
        work_queue_add_at(context->view, context->service, shortage->retry_ms);
}

/* ---- stops */

/* Stop at most `wanted` tasks in these phases, from the primary deployment or from those that it
 * replaces. */
struct stop_rule {
    bool primary;
    bool pending;
    bool healthy;
    bool unproven; /* RUNNING, but not healthy. */
    uint32_t wanted;
};

static bool may_stop(const struct context *context, const struct stop_rule *rule,
                     const struct task *task)
{
    bool replaced = task->deployment != context->primary || task_leaves(task);

    if (replaced == rule->primary)
        return false;
    if (task->phase == VIEW_TASK_RUNNING)
        return task->healthy ? rule->healthy : rule->unproven;
    return rule->pending && task->phase == VIEW_TASK_PENDING;
}

/* Check task protection, and queue the service for when it ends. It does not apply to a deleted
 * service. */
static bool is_protected(const struct context *context, const struct task *task)
{
    if (task->protected_until_ms <= context->now_ms ||
        context->service->status == VIEW_SERVICE_DRAINING)
        return false;
    work_queue_add_at(context->view, context->service, task->protected_until_ms);
    return true;
}

/* Return an array of all tasks that the rule allows to be stopped. The caller frees it. */
static struct stop_candidate *stoppable(const struct context *context, const struct stop_rule *rule,
                                        size_t *out_count)
{
    const struct deploy_count *counts = rule->primary ? &context->now.primary : &context->now.older;
    struct stop_candidate *tasks =
        mem_new_array(struct stop_candidate, counts->pending + counts->running);
    size_t found = 0;

    list_each (link, &context->service->deployments) {
        struct deployment *deployment = list_entry(link, struct deployment, link);

        if (!is_in_scope(context, deployment))
            continue;
        list_each (at, &deployment->tasks) {
            const struct task *task = list_entry(at, struct task, link);

            if (may_stop(context, rule, task) && !is_protected(context, task))
                tasks[found++].task = task;
        }
    }
    *out_count = found;
    return tasks;
}

/* Sort the tasks to stop to the front, and return how many of them to stop at most. */
static uint32_t choose_stops(const struct context *context, const struct stop_rule *rule,
                             struct stop_candidate *tasks, size_t count)
{
    static const struct order none = {0};
    const struct deployment *primary = context->primary;

    if (rule->primary && context->service->has_returned)
        return absent_choose_surplus(tasks, count, rule->wanted);
    shrink_order(context->view, primary ? &primary->rules.order : &none, tasks, count,
                 rule->primary ? NULL : primary);
    if (rule->primary) { /* Older deployments lose all their tasks eventually. */
        shrink_order_by_tag(context->service->tags.stop_first, tasks, count);
        share_sort_stops(primary, tasks, count, rule->wanted);
    }
    return rule->wanted;
}

static void stop_by(struct context *context, const struct stop_rule *rule, uint64_t *seqs,
                    size_t *at)
{
    struct stop_candidate *tasks;
    uint32_t chosen;
    size_t found;

    if (rule->wanted == 0 || *at == PLAN_TASKS_MAX)
        return;
    tasks = stoppable(context, rule, &found);
    chosen = choose_stops(context, rule, tasks, found);
    for (size_t i = 0; i < found && i < chosen && *at < PLAN_TASKS_MAX; i++)
        seqs[(*at)++] = tasks[i].task->seq;
    context->cost += (uint32_t)(found / 16);
    free(tasks);
}

static const char *initiator(const struct context *context)
{
    const struct deployment *deployment = context->primary;

    if (!deployment)
        deployment = list_entry(context->service->deployments.prev, struct deployment, link);
    return deployment->id ? deployment->id : "";
}

/* A held task is not stopped for a successor that is known to have no place. */
static void keep_held_tasks(struct context *context)
{
    struct place_group group = place_group_of(context->primary, context->now_ms, 1);
    struct home home = home_foresee(context->view, &group);
    enum place_reason reason =
        home.worker
            ? filter_named_worker(context->view, &group, &context->service->shares, home.worker)
            : PLACE_OK;

    if (!home.is_blocked && (reason == PLACE_OK || reason >= PLACE_DISTINCT))
        return;
    waits_add(&context->waits, home.wait);
    context->next.stop_old_running = 0;
    if (home.wait.reason == VIEW_WAIT_APART)
        work_queue_add_at(context->view, context->service, context->now_ms + APART_POLL_MS);
}

static void stop(struct context *context)
{
    const struct deploy_next *next = &context->next;
    uint32_t unproven = context->now.older.unproven < next->stop_old_running
                            ? context->now.older.unproven
                            : next->stop_old_running;
    const struct stop_rule rules[] = {
        {true, .pending = true, .healthy = true, .unproven = true, .wanted = next->stop_surplus},
        {.pending = true, .wanted = next->stop_old_pending},
        {.unproven = true, .wanted = unproven},
        {.healthy = true, .wanted = next->stop_old_running - unproven},
    };
    uint64_t all = (uint64_t)next->stop_surplus + next->stop_old_pending + next->stop_old_running;
    struct plan_item *item;
    uint64_t *seqs;
    size_t count = 0;

    if (all == 0)
        return;
    seqs = mem_new_array(uint64_t, all < PLAN_TASKS_MAX ? all : PLAN_TASKS_MAX);
    for (size_t i = 0; i < sizeof rules / sizeof *rules; i++)
        stop_by(context, &rules[i], seqs, &count);
    if (count == 0) { /* All are protected, or still needed. */
        free(seqs);
        return;
    }
    item = plan_add(context->plan, PLAN_STOP, context->service->seq,
                    flight_begin(context->view, context->service, NULL)->token);
    item->seqs = seqs;
    item->count = count;
    item->reason = event_scaling(initiator(context));
    context->cost += (uint32_t)count;
}

static void replace_unhealthy(struct context *context)
{
    context->cost += unhealthy_replace(context->view, context->primary, desired_count(context),
                                       context->next.start > 0, context->now_ms, context->plan);
}

/* ---- notes */

static bool waits_changed(const struct context *context)
{
    return !waits_equal(&context->waits, &context->service->waits);
}

static struct plan_item *add_note(struct context *context)
{
    struct service *service = context->service;
    struct plan_item *item = plan_add(context->plan, PLAN_NOTE, service->seq,
                                      flight_begin(context->view, service, NULL)->token);

    for (size_t i = 0; i < context->event_count; i++)
        plan_item_add_event(item, context->events[i]);
    free(context->events);
    item->steady = service->steady;
    item->sets_waits = waits_changed(context);
    item->waits = context->waits;
    context->waits = (struct waits){0};
    return item;
}

static void report_stuck(struct context *context)
{
    struct service *service = context->service;

    if (context->next.stuck && !service->stuck_reported)
        add_event(context, (is_capped(context) ? event_one_writer : event_stuck)(service->name));
    service->stuck_reported = context->next.stuck;
}

/* Whether a healthy task must be reported, since it resets the circuit breaker. */
static bool has_health_to_report(const struct deployment *deployment)
{
    return deployment->breaker_active && deployment->became_healthy;
}

static void report_progress(struct context *context)
{
    const struct service *service = context->service;
    const struct deploy_next *next = &context->next;
    struct plan_item *item;

    report_stuck(context);
    if (next->complete)
        add_event(context, event_completed(service->name, context->primary->id));
    if (next->steady && !service->steady)
        add_event(context, event_steady(service->name));
    if (context->event_count == 0 && next->steady == service->steady &&
        !has_health_to_report(context->primary) && !waits_changed(context))
        return;
    item = add_note(context);
    item->healthy_seq = has_health_to_report(context->primary) ? context->primary->seq : 0;
    context->primary->became_healthy = false;
    item->deployment_seq = next->complete ? context->primary->seq : 0;
    item->steady = next->steady;
}

/* ---- services with independent deployments */

/* The changes to report in one PLAN_NOTE. */
struct updates {
    uint64_t *ended; /* Ending deployments with no tasks left. */
    size_t ended_count;
    struct deployment *newly_healthy; /* The first deployment with a healthy task to report. */
    bool shifts;                      /* The traffic shift has a new state, or is over. */
    struct shift_next shift;
};

static void reconcile_deployment(struct context *context, struct deployment *deployment,
                                 struct updates *updates)
{
    context->primary = deployment;
    decide(context);
    start(context);
    stop(context);
    replace_unhealthy(context);
    if (!updates->newly_healthy && has_health_to_report(deployment))
        updates->newly_healthy = deployment;
    if (!context->next.steady || !deployment->ends)
        return;
    updates->ended = mem_resize(updates->ended, updates->ended_count + 1, sizeof *updates->ended);
    updates->ended[updates->ended_count++] = deployment->seq;
}

static void report_updates(struct context *context, const struct updates *updates, bool steady)
{
    struct plan_item *item;

    if (steady && !context->service->steady)
        add_event(context, event_steady(context->service->name));
    if (context->event_count == 0 && updates->ended_count == 0 && !updates->newly_healthy &&
        !updates->shifts && steady == context->service->steady && !waits_changed(context))
        return;
    item = add_note(context);
    item->steady = steady;
    item->shifts = updates->shifts;
    item->shift = updates->shift;
    item->from_step = updates->shifts ? context->service->shift->step : 0;
    item->seqs = updates->ended;
    item->count = updates->ended_count;
    if (!updates->newly_healthy)
        return;
    item->healthy_seq = updates->newly_healthy->seq;
    updates->newly_healthy->became_healthy = false;
}

static uint32_t tasks_left(const struct deployment *deployment)
{
    uint32_t left = 0;

    for (int phase = 0; phase < VIEW_TASK_STOPPED; phase++)
        left += deployment->count[phase] + deployment->leaving_count[phase];
    return left;
}

/* Leaving tasks count, because they serve until they are replaced. */
static struct shift_revision revision_of(const struct deployment *deployment)
{
    if (!deployment)
        return (struct shift_revision){0};
    return (struct shift_revision){
        .healthy = deployment->count[VIEW_TASK_RUNNING] - deployment->unproven +
                   deployment->leaving_count[VIEW_TASK_RUNNING] - deployment->leaving_unproven,
        .left = tasks_left(deployment),
    };
}

static uint32_t others_left(struct service *service)
{
    uint32_t left = 0;

    list_each (link, &service->deployments) {
        const struct deployment *deployment = list_entry(link, struct deployment, link);

        if (deployment->seq != service->shift->blue_seq &&
            deployment->seq != service->shift->green_seq)
            left += tasks_left(deployment);
    }
    return left;
}

/* Compute the next state of service->shift, which must not be NULL. */
static void shifting_decide(struct service *service, uint64_t now_ms, struct shift_next *out)
{
    const struct view_shift *shift = service->shift;
    struct shift_now now = {
        .now_ms = now_ms,
        .config = shift->config,
        .at = shift->at,
        .desired_count = service->desired_count,
        .blue = revision_of(view_deployment(service, shift->blue_seq)),
        .green = revision_of(view_deployment(service, shift->green_seq)),
        .others_left = others_left(service),
        .first = shift->blue_seq == 0,
        .give_up = shift->give_up,
        .held_until_ms = shift->held_until_ms,
        .hooks = shift->hooks,
        .hook_count = shift->hook_count,
    };

    shift_decide(&now, out);
}

/* Compute the next state of the traffic shift. */
static void reconcile_shift(struct context *context, struct updates *updates)
{
    struct service *service = context->service;
    struct shift_next *next = &updates->shift;

    shifting_decide(service, context->now_ms, next);
    updates->shifts = next->moves || next->end;
    if (next->end == SHIFT_SUCCEEDED || next->end == SHIFT_ROLLED_BACK)
        add_event(context, event_completed(service->name, service->primary->id));
    if (!updates->shifts && next->wake_ms != SHIFT_NEVER)
        work_queue_add_at(context->view, service, next->wake_ms);
}

/* Reconcile each deployment. The service is steady if it has deployments, all are steady, and no
 * traffic is being shifted. */
static void reconcile_each_deployment(struct context *context)
{
    const struct service *service = context->service;
    bool steady = !service->shift && !list_is_empty(&service->deployments);
    struct updates updates = {0};

    context->alone = true;
    list_each (link, &service->deployments) {
        reconcile_deployment(context, list_entry(link, struct deployment, link), &updates);
        steady = steady && context->next.steady;
    }
    if (service->shift)
        reconcile_shift(context, &updates);
    report_updates(context, &updates, steady);
}

/* ---- the service */

/* The desired count is repeated because a note sets that of a daemon. */
static void report_waits(struct context *context, bool steady)
{
    struct plan_item *item;

    if (!waits_changed(context) && steady == context->service->steady)
        return;
    item = add_note(context);
    item->steady = steady;
    item->desired_count = context->service->desired_count;
}

static void drain(struct context *context)
{
    struct service *service = context->service;

    view_service_unwait(service);
    decide(context);
    if (context->next.steady) { /* Steady means that no task is left. */
        add_note(context)->gone = true;
        return;
    }
    stop(context);
    if (service->flights)
        return;
    if (service->tags.members) /* Other tasks on a lost worker are given up. */
        tied_add_waits(context->view, service, &context->waits);
    report_waits(context, service->steady);
}

static void reconcile_members(struct context *context)
{
    struct deployment *primary = context->primary;
    struct place_result unplaced;
    bool is_whole = members_reconcile(context->view, context->service, context->now_ms,
                                      context->plan, &context->waits, &unplaced);

    context->cost += context->service->desired_count / 4;
    context->next.stuck = false;
    context->next.complete &= is_whole;
    context->next.steady &= is_whole;
    if (!unplaced.unplaced) {
        view_deployment_unwait(primary);
        return;
    }
    wait_for_capacity(context, &unplaced);
    work_queue_add_at(context->view, context->service, primary->shortage.retry_ms);
}

static void reconcile_replicas(struct context *context)
{
    if (context->primary->policy == VOLUMES_HOLD && context->next.stop_old_running &&
        context->now.desired_count > 0)
        keep_held_tasks(context);
    start(context);
    stop(context);
    replace_unhealthy(context);
}

static void reconcile_rolling(struct context *context)
{
    struct service *service = context->service;
    bool may_move;

    decide(context);
    if (context->next.complete && bake_is_pending(context->view, context->primary, context->now_ms))
        context->next.complete = context->next.steady = false;
    if (service->tags.members)
        reconcile_members(context);
    else
        reconcile_replicas(context);
    report_progress(context);
    may_move =
        context->next.steady && context->spares == 0 && context->primary->policy != VOLUMES_HOLD;
    if (may_move && service->flights == 0)
        context->cost += balance_zones(context->view, service, context->now_ms, context->plan);
    if (may_move && service->flights == 0)
        context->cost += rebalance_workers(context->view, service, context->now_ms, context->plan);
}

static void reconcile_daemon(struct context *context)
{
    if (waits_changed(context)) {
        report_waits(context, context->service->steady);
        return;
    }
    context->cost +=
        daemon_reconcile(context->view, context->service, context->now_ms, context->plan);
    replace_unhealthy(context);
}

/* A back-off that ends later than one that starts now was dated by a clock that was ahead, and may
 * have ended long ago. */
static void drop_misdated_back_offs(const struct context *context)
{
    list_each (link, &context->service->deployments) {
        struct deployment *deployment = list_entry(link, struct deployment, link);

        if (deployment->start_after_ms != VIEW_NEVER &&
            deployment->start_after_ms >
                context->now_ms + deployment->back_off_ms + SCHEDULE_SKEW_MS)
            deployment->start_after_ms = 0;
    }
}

static void reconcile_service(struct context *context)
{
    struct service *service = context->service;

    if (!service->known || service->flights || service->status == VIEW_SERVICE_INACTIVE)
        return;
    if (context->now_ms < service->hold_until_ms) {
        work_queue_add_at(context->view, service, service->hold_until_ms);
        return;
    }
    update_health(context);
    drop_misdated_back_offs(context);
    if (absent_stop_unneeded(context->view, service, context->plan))
        return;
    if (service->status == VIEW_SERVICE_DRAINING) {
        drain(context);
        return;
    }
    tied_add_waits(context->view, service, &context->waits);
    if (tied_stop_for_lock(context->view, service, context->plan, &context->waits))
        report_waits(context, false);
    else if (service->primary && service_is_daemon(service))
        reconcile_daemon(context);
    else if (service->independent)
        reconcile_each_deployment(context);
    else if (service->primary)
        reconcile_rolling(context);
}

uint32_t reconcile(struct view *view, struct service *service, uint64_t now_ms, struct plan *plan)
{
    struct context context = {.view = view,
                              .service = service,
                              .primary = service->primary,
                              .now_ms = now_ms,
                              .plan = plan,
                              .cost = 1};

    reconcile_service(&context);
    waits_fini(&context.waits);
    return context.cost;
}
