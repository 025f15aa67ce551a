#include "scheduler/service/reconcile.h"

#include <stdlib.h>

#include "proto/base/mem.h"
#include "scheduler/placement/capacity_split.h"
#include "scheduler/placement/place_group.h"
#include "scheduler/placement/scale_in.h"
#include "scheduler/schedule.h"
#include "scheduler/service/bake.h"
#include "scheduler/service/daemon.h"
#include "scheduler/service/event_text.h"
#include "scheduler/service/rolling_update.h"
#include "scheduler/service/traffic_shift_state.h"
#include "scheduler/service/unhealthy.h"
#include "scheduler/service/worker_balance.h"
#include "scheduler/service/zone_balance.h"
#include "scheduler/view/in_flight.h"

enum {
    RIPEN_TOGETHER_MS = 50, /* Tasks that become healthy within this time are handled together. */
};

/* The state of reconcile(): for one service, or for one of its deployments at a time if they are
 * apart. */
struct look {
    struct view *view;
    struct service *service;
    struct deployment *primary; /* The deployment that should have the tasks. NULL until known. */
    bool alone;                 /* Ignore all other deployments. */
    uint64_t now_ms;
    struct plan *plan;
    struct deploy_now now;
    struct deploy_next next;
    char **events; /* Until a note takes them. */
    size_t event_count;
    uint32_t cost;
};

/* Add a service event. Takes text. */
static void say(struct look *look, char *text)
{
    look->events = mem_resize(look->events, look->event_count + 1, sizeof *look->events);
    look->events[look->event_count++] = text;
}

static void count(struct deploy_count *sum, const uint32_t by_phase[VIEW_TASK_PHASES],
                  uint32_t unproven)
{
    sum->unproven += unproven;
    sum->pending += by_phase[VIEW_TASK_PENDING];
    sum->running += by_phase[VIEW_TASK_RUNNING];
    sum->stopping += by_phase[VIEW_TASK_STOPPING];
}

/* Tasks become healthy as time passes: queue the service for when the next ones do. */
static void ripen(struct look *look)
{
    uint64_t next_ms = VIEW_NEVER;

    list_each (link, &look->service->deployments) {
        uint64_t at_ms = view_ripen(list_entry(link, struct deployment, link), look->now_ms);

        if (at_ms < next_ms)
            next_ms = at_ms;
    }
    if (next_ms != VIEW_NEVER)
        work_queue_add_at(look->view, look->service, next_ms + RIPEN_TOGETHER_MS);
}

static uint32_t desired_count(const struct look *look)
{
    if (look->service->status != VIEW_SERVICE_ACTIVE)
        return 0;
    return look->alone ? look->primary->desired_count : look->service->desired_count;
}

static bool concerns(const struct look *look, const struct deployment *deployment)
{
    return !look->alone || deployment == look->primary;
}

/* A deleted service loses all its tasks, however its last rollout went. */
static enum deploy_rollout rollout(const struct look *look)
{
    if (look->service->status != VIEW_SERVICE_ACTIVE || !look->primary)
        return DEPLOY_GOING;
    return look->primary->rollout;
}

static void decide(struct look *look)
{
    struct service *service = look->service;

    look->now = (struct deploy_now){
        .desired_count = desired_count(look),
        .minimum_percent = balance_moves(service) ? 100 : service->minimum_healthy_percent,
        .maximum_percent = service->maximum_percent,
        .rollout = rollout(look),
    };
    list_each (link, &service->deployments) {
        struct deployment *deployment = list_entry(link, struct deployment, link);

        if (!concerns(look, deployment))
            continue;
        count(deployment == look->primary ? &look->now.primary : &look->now.older,
              deployment->count, deployment->unproven);
        count(&look->now.older, deployment->leaving_count, deployment->leaving_unproven);
    }
    deploy_decide(&look->now, &look->next);
}

/* ---- starts */

static void wait_for_room(struct look *look, const struct place_result *result)
{
    struct shortage *shortage = &look->primary->shortage;
    uint32_t leaving = look->now.primary.stopping + look->now.older.stopping;

    if (!shortage->here)
        *shortage = (struct shortage){.here = true, .since_ms = look->now_ms};
    shortage->room = false;
    view_deployment_wait(look->primary);
    if (!shortage->said && leaving && look->now_ms < shortage->since_ms + SCHEDULE_PATIENCE_MS) {
        shortage->retry_ms = shortage->since_ms + SCHEDULE_PATIENCE_MS;
    } else if (!shortage->said || look->now_ms >= shortage->said_ms + SCHEDULE_REPEAT_MS) {
        say(look, event_unplaced(look->service->name, result));
        shortage->said = true;
        shortage->said_ms = look->now_ms;
        shortage->retry_ms = look->now_ms + SCHEDULE_REPEAT_MS;
    }
}

static void place_tasks(struct look *look, uint32_t wanted)
{
    struct service *service = look->service;
    struct place_group group = place_group_of(look->primary, look->now_ms,
                                              wanted < PLAN_TASKS_MAX ? wanted : PLAN_TASKS_MAX);
    struct place_result result;

    share_out(look->view, &group, &service->shares, &result);
    look->cost += (uint32_t)(result.placed + service->cluster->worker_count / 16);
    if (result.placed) {
        struct plan_item *item = plan_add(look->plan, PLAN_START, service->seq, result.token);

        item->deployment_seq = look->primary->seq;
        item->seqs = steal(result.workers);
        item->count = result.placed;
    }
    if (result.unplaced)
        wait_for_room(look, &result);
    else
        view_deployment_unwait(look->primary);
    place_result_fini(&result);
}

static void start(struct look *look)
{
    struct deployment *primary = look->primary;
    const struct shortage *shortage = &primary->shortage;

    if (look->next.start == 0) {
        view_deployment_unwait(primary);
        return;
    }
    if (look->now_ms < primary->start_after_ms) { /* Do not try before. */
        work_queue_add_at(look->view, look->service, primary->start_after_ms);
        return;
    }
    if (!shortage->here || shortage->room || look->now_ms >= shortage->retry_ms)
        place_tasks(look, look->next.start);
    if (shortage->here)
        work_queue_add_at(look->view, look->service, shortage->retry_ms);
}

/* ---- stops */

/* Stop at most `wanted` tasks of the primary deployment, or of those that it replaces, in these
 * phases. */
struct stop_rule {
    bool primary;
    bool pending;
    bool healthy;
    bool unproven; /* RUNNING, but not healthy. */
    uint32_t wanted;
};

static bool may_stop(const struct look *look, const struct stop_rule *rule, const struct task *task)
{
    bool replaced = task->deployment != look->primary || task_leaves(task);

    if (replaced == rule->primary)
        return false;
    if (task->phase == VIEW_TASK_RUNNING)
        return task->healthy ? rule->healthy : rule->unproven;
    return rule->pending && task->phase == VIEW_TASK_PENDING;
}

/* Task protection holds unless the service is deleted: look again when it ends. */
static bool is_protected(const struct look *look, const struct task *task)
{
    if (task->protected_until_ms <= look->now_ms || look->service->status == VIEW_SERVICE_DRAINING)
        return false;
    work_queue_add_at(look->view, look->service, task->protected_until_ms);
    return true;
}

/* Gives an array of all tasks that the rule allows to be stopped. */
static struct shrinkable *stoppable(const struct look *look, const struct stop_rule *rule,
                                    size_t *out_count)
{
    const struct deploy_count *most = rule->primary ? &look->now.primary : &look->now.older;
    struct shrinkable *tasks = mem_new_array(struct shrinkable, most->pending + most->running);
    size_t found = 0;

    list_each (link, &look->service->deployments) {
        struct deployment *deployment = list_entry(link, struct deployment, link);

        if (!concerns(look, deployment))
            continue;
        list_each (at, &deployment->tasks) {
            const struct task *task = list_entry(at, struct task, link);

            if (may_stop(look, rule, task) && !is_protected(look, task))
                tasks[found++].task = task;
        }
    }
    *out_count = found;
    return tasks;
}

static void stop_by(struct look *look, const struct stop_rule *rule, uint64_t *seqs, size_t *at)
{
    static const struct order none = {0};
    const struct deployment *primary = look->primary;
    struct shrinkable *tasks;
    size_t found;

    if (rule->wanted == 0 || *at == PLAN_TASKS_MAX)
        return;
    tasks = stoppable(look, rule, &found);
    shrink_order(look->view, primary ? &primary->rules.order : &none, tasks, found,
                 rule->primary ? NULL : primary);
    if (rule->primary) { /* Of older deployments, all are stopped in the end. */
        shrink_by_wish(look->service->tags.stop_first, tasks, found);
        share_order(primary, tasks, found, rule->wanted);
    }
    for (size_t i = 0; i < found && i < rule->wanted && *at < PLAN_TASKS_MAX; i++)
        seqs[(*at)++] = tasks[i].task->seq;
    look->cost += (uint32_t)(found / 16);
    free(tasks);
}

static const char *initiator(const struct look *look)
{
    const struct deployment *deployment = look->primary;

    if (!deployment)
        deployment = list_entry(look->service->deployments.prev, struct deployment, link);
    return deployment->id ? deployment->id : "";
}

static void stop(struct look *look)
{
    const struct deploy_next *next = &look->next;
    uint32_t unproven = look->now.older.unproven < next->stop_old_running ? look->now.older.unproven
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
        stop_by(look, &rules[i], seqs, &count);
    if (count == 0) { /* All are protected. */
        free(seqs);
        return;
    }
    item = plan_add(look->plan, PLAN_STOP, look->service->seq,
                    flight_begin(look->view, look->service, NULL)->token);
    item->seqs = seqs;
    item->count = count;
    item->reason = event_scaling(initiator(look));
    look->cost += (uint32_t)count;
}

static void replace_unhealthy(struct look *look)
{
    look->cost += unhealthy_replace(look->view, look->primary, desired_count(look),
                                    look->next.start > 0, look->now_ms, look->plan);
}

/* ---- notes */

static struct plan_item *note(struct look *look)
{
    struct service *service = look->service;
    struct plan_item *item = plan_add(look->plan, PLAN_NOTE, service->seq,
                                      flight_begin(look->view, service, NULL)->token);

    for (size_t i = 0; i < look->event_count; i++)
        plan_item_say(item, look->events[i]);
    free(look->events);
    item->steady = service->steady;
    return item;
}

static void tell_stuck(struct look *look)
{
    struct service *service = look->service;

    if (look->next.stuck && !service->stuck_said)
        say(look, event_stuck(service->name));
    service->stuck_said = look->next.stuck;
}

/* Whether a healthy task must be reported, since it resets the circuit breaker. */
static bool cheers(const struct deployment *deployment)
{
    return deployment->breaker_active && deployment->became_healthy;
}

static void tell(struct look *look)
{
    const struct service *service = look->service;
    const struct deploy_next *next = &look->next;
    struct plan_item *item;

    tell_stuck(look);
    if (next->complete)
        say(look, event_completed(service->name, look->primary->id));
    if (next->steady && !service->steady)
        say(look, event_steady(service->name));
    if (look->event_count == 0 && next->steady == service->steady && !cheers(look->primary))
        return;
    item = note(look);
    item->healthy_seq = cheers(look->primary) ? look->primary->seq : 0;
    look->primary->became_healthy = false;
    item->deployment_seq = next->complete ? look->primary->seq : 0;
    item->steady = next->steady;
}

/* ---- services whose deployments are apart */

/* What to note about them. */
struct news {
    uint64_t *ended; /* Deployments that end and have no task left. */
    size_t ended_count;
    struct deployment *cheering; /* The first with a healthy task to report. */
    bool shifts;                 /* The traffic shift has a new state, or is over. */
    struct shift_next shift;
};

static void look_at_one(struct look *look, struct deployment *deployment, struct news *news)
{
    look->primary = deployment;
    decide(look);
    start(look);
    stop(look);
    replace_unhealthy(look);
    if (!news->cheering && cheers(deployment))
        news->cheering = deployment;
    if (!look->next.steady || !deployment->ends)
        return;
    news->ended = mem_resize(news->ended, news->ended_count + 1, sizeof *news->ended);
    news->ended[news->ended_count++] = deployment->seq;
}

static void tell_news(struct look *look, const struct news *news, bool steady)
{
    struct plan_item *item;

    if (steady && !look->service->steady)
        say(look, event_steady(look->service->name));
    if (look->event_count == 0 && news->ended_count == 0 && !news->cheering && !news->shifts &&
        steady == look->service->steady)
        return;
    item = note(look);
    item->steady = steady;
    item->shifts = news->shifts;
    item->shift = news->shift;
    item->from_step = news->shifts ? look->service->shift->step : 0;
    item->seqs = news->ended;
    item->count = news->ended_count;
    if (!news->cheering)
        return;
    item->healthy_seq = news->cheering->seq;
    news->cheering->became_healthy = false;
}

/* Compute the next state of the traffic shift. */
static void look_at_shift(struct look *look, struct news *news)
{
    struct service *service = look->service;
    struct shift_next *next = &news->shift;

    shifting_decide(service, look->now_ms, next);
    news->shifts = next->moves || next->end;
    if (next->end == SHIFT_SUCCEEDED || next->end == SHIFT_WENT_BACK)
        say(look, event_completed(service->name, service->primary->id));
    if (!news->shifts && next->look_at_ms != SHIFT_NEVER)
        work_queue_add_at(look->view, service, next->look_at_ms);
}

/* The service is steady if all its deployments are, and traffic is not being shifted; never without
 * deployments. */
static void look_at_each(struct look *look)
{
    const struct service *service = look->service;
    bool steady = !service->shift && !list_is_empty(&service->deployments);
    struct news news = {0};

    look->alone = true;
    list_each (link, &service->deployments) {
        look_at_one(look, list_entry(link, struct deployment, link), &news);
        steady = steady && look->next.steady;
    }
    if (service->shift)
        look_at_shift(look, &news);
    tell_news(look, &news, steady);
}

/* ---- the service */

static void drain(struct look *look)
{
    view_service_unwait(look->service);
    decide(look);
    if (look->next.steady) /* As desired: no task is left. */
        note(look)->gone = true;
    else
        stop(look);
}

static void look_at(struct look *look)
{
    struct service *service = look->service;

    if (!service->known || service->flights || service->status == VIEW_SERVICE_INACTIVE)
        return;
    if (look->now_ms < service->hold_until_ms) {
        work_queue_add_at(look->view, service, service->hold_until_ms);
        return;
    }
    ripen(look);
    if (service->status == VIEW_SERVICE_ACTIVE && service->primary && daemon_is(service)) {
        look->cost += daemon_reconcile(look->view, service, look->now_ms, look->plan);
        replace_unhealthy(look);
        return;
    }
    if (service->status == VIEW_SERVICE_DRAINING) {
        drain(look);
    } else if (service->apart) {
        look_at_each(look);
    } else if (service->primary) {
        decide(look);
        if (look->next.complete && bake_goes_on(look->view, look->primary, look->now_ms))
            look->next.complete = look->next.steady = false;
        start(look);
        stop(look);
        replace_unhealthy(look);
        tell(look);
        if (look->next.steady && service->flights == 0)
            look->cost += balance(look->view, service, look->now_ms, look->plan);
        if (look->next.steady && service->flights == 0)
            look->cost += rebalance(look->view, service, look->now_ms, look->plan);
    }
}

uint32_t reconcile(struct view *view, struct service *service, uint64_t now_ms, struct plan *plan)
{
    struct look look = {.view = view,
                        .service = service,
                        .primary = service->primary,
                        .now_ms = now_ms,
                        .plan = plan,
                        .cost = 1};

    look_at(&look);
    return look.cost;
}
