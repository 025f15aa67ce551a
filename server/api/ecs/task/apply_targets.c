/*
 * ReportTargets: applies the target health that load balancer nodes report, and its effects on the
 * services that own the tasks.
 *
 * A task that is unhealthy for its load balancers counts once as a failure of its deployment and
 * adds a service event, except during the service's healthCheckGracePeriodSeconds. If the task is
 * still unhealthy after that period, the scheduler moves it (apply_move.c), which has the same
 * effects.
 */
#include <errno.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/limits/ecs.h"
#include "server/api/ec2/interfaces/task_attachment.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/deployment/apply.h"
#include "server/api/ecs/service/apply.h"
#include "server/api/elbv2/tables_write.h"
#include "server/api/elbv2/task_targets.h"
#include "server/model/task/interruption.h"
#include "server/model/task/provider.h"
#include "server/model/task/target_health.h"
#include "server/model/task/task_phase.h"

enum { REASON_BYTES_MAX = 64, DESCRIPTION_BYTES_MAX = 512 };

static bool is_unhealthy(const State__TaskTarget *target)
{
    return target->health && target->health->state == STATE__HEALTH_STATE__HEALTH_UNHEALTHY;
}

/* ---- unhealthy tasks */

bool task_is_unhealthy_target(const State__TaskStatus *status)
{
    return status->n_targets > 0 &&
           (status->health == STATE__HEALTH_STATE__HEALTH_UNHEALTHY ||
            targets_health(status) == STATE__HEALTH_STATE__HEALTH_UNHEALTHY);
}

int task_in_grace(struct apply *a, const struct task_pair *pair, bool *out)
{
    const Ecs__CreateServiceRequest *spec;
    struct loaded *service;
    int r;

    *out = false;
    if (pair->status->n_targets == 0)
        return 0;
    r = load_service(a, pair->task->service_seq, &service);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    spec = service->service->spec;
    *out = spec && spec->has_health_check_grace_period_seconds &&
           a->now_ms <
               pair->status->started_ms + (uint64_t)spec->health_check_grace_period_seconds * 1000;
    return 0;
}

/* Add an event such as "(service web) (task 1f..) (instance w1) (port 80) is unhealthy in
 * (target-group ARN) due to (reason Health checks failed)". */
static int add_unhealthy_event(struct apply *a, const State__Task *task,
                               const State__TaskTarget *target)
{
    scope(target_group_record_free) State__TargetGroup *group = NULL;
    scope(buffer_fini) struct buffer text = {0};
    scope(text_free) char *arn = NULL;
    const State__Settings *settings;
    struct loaded *service, *worker;
    int r = load_service(a, task->service_seq, &service);

    if (r == 0)
        r = load_worker(a, task->worker_seq, &worker);
    if (r == 0)
        r = apply_settings(a, &settings);
    if (r == 0)
        r = table_get(a->txn, &target_group_table, key_number(target->group_seq), &group);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    arn = target_group_arn(settings, group);
    buffer_append_format(&text, "(service %s) (task %s) ", service->service->name, task->id);
    if (!provider_is_fargate(worker->worker->capacity_provider))
        buffer_append_format(&text, "(instance %s) ", worker->worker->name);
    buffer_append_format(
        &text, "(port %u) is unhealthy in (target-group %s) due to (reason %s)", target->port, arn,
        *target->health->description ? target->health->description : target->health->reason);
    r = attachment_explain_unhealthy(a, task, target, group, &text);
    return err_up(r < 0 ? r : service_add_event(a, service, "", buffer_text(&text)));
}

static int add_health_events(struct apply *a, const State__Task *task,
                             const State__TaskStatus *status)
{
    int r = 0;

    if (status->health == STATE__HEALTH_STATE__HEALTH_UNHEALTHY)
        r = task_report_failed_checks(a, task, NULL);
    for (size_t i = 0; i < status->n_targets && r == 0; i++)
        if (is_unhealthy(status->targets[i]))
            r = add_unhealthy_event(a, task, status->targets[i]);
    return err_up(r);
}

/* The checks of a task on a lost worker say nothing about the task. */
static int is_interrupted(struct apply *a, const State__Task *task, bool *out)
{
    struct loaded *usage;
    int r = load_usage(a, task->worker_seq, &usage);

    *out = r == 0 && !usage->usage->connected && !apply_is_before(a, LEVEL_INTERRUPTIONS);
    return r < 0 ? err_up(r) : 0;
}

int task_evaluate_health(struct apply *a, const struct task_pair *pair, State__TaskStatus *after)
{
    /* A member with checks of its own is judged by those alone. */
    bool is_failing = task_is_unhealthy_target(after) &&
                      (!pair->task->member || after->health == STATE__HEALTH_STATE__HEALTH_NONE ||
                       after->health == STATE__HEALTH_STATE__HEALTH_UNHEALTHY);
    bool in_grace, is_excused = false;
    int r = task_in_grace(a, pair, &in_grace);

    if (r == 0 && is_failing)
        r = is_interrupted(a, pair->task, &is_excused);
    if (r < 0)
        return err_up(r);
    if (!is_failing)
        after->health_told = false;
    if (!is_failing || after->health_told || in_grace || is_excused)
        return 0;
    after->health_told = true;
    r = add_health_events(a, pair->task, after);
    if (r == 0)
        r = service_leave_steady_state(a, pair->task->service_seq);
    return r < 0 ? err_up(r) : err_up(deployment_failure(a, pair->task, FAILURE_HEALTH));
}

static int format_unhealthy_reason(struct apply *a, const State__TaskTarget *target,
                                   const char **out)
{
    scope(target_group_record_free) State__TargetGroup *group = NULL;
    const State__Settings *settings;
    scope(text_free) char *arn = NULL;
    int r = apply_settings(a, &settings);

    if (r == 0)
        r = table_get(a->txn, &target_group_table, key_number(target->group_seq), &group);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    arn = target_group_arn(settings, group);
    *out = apply_text(a, "Task failed ELB health checks in (target-group %s)", arn);
    return 0;
}

int task_unhealthy_reason(struct apply *a, const State__TaskStatus *status, const char **out)
{
    if (status->health == STATE__HEALTH_STATE__HEALTH_UNHEALTHY) {
        *out = "Task failed container health checks";
        return 0;
    }
    for (size_t i = 0; i < status->n_targets; i++)
        if (is_unhealthy(status->targets[i]))
            return err_up(format_unhealthy_reason(a, status->targets[i], out));
    return 0;
}

/* ---- health results for tasks */

static State__TargetHealth *health_of(const Command__TargetVerdict *verdict)
{
    State__TargetHealth *health = verdict->health;

    if (!health || (unsigned)health->state > STATE__HEALTH_STATE__HEALTH_UNHEALTHY)
        return NULL;
    text_cut(health->reason, REASON_BYTES_MAX);
    text_cut(health->description, DESCRIPTION_BYTES_MAX);
    return health;
}

static State__TaskTarget *target_of(const State__TaskStatus *status, uint64_t group_seq)
{
    for (size_t i = 0; i < status->n_targets; i++)
        if (status->targets[i]->group_seq == group_seq)
            return status->targets[i];
    return NULL;
}

/* Store the target's new health. This changes the old status in place, which is safe because it is
 * only used for counts. */
static int set_health(struct apply *a, const struct task_pair *pair, State__TaskTarget *target,
                      State__TargetHealth *health)
{
    State__TaskStatus after = *pair->status;
    int r;

    if (target->health && message_equals(&target->health->base, &health->base))
        return 0;
    target->health = health;
    r = task_evaluate_health(a, pair, &after);
    return r < 0 ? err_up(r) : err_up(task_change(a, pair, &after, false));
}

/* Remove a target that has finished draining, or an absent task's that has failed. Once the last
 * target is gone, the worker may stop the task. */
static int remove_task_target(struct apply *a, const struct task_pair *pair, uint64_t group_seq)
{
    State__TaskStatus after = *pair->status;
    State__TaskTarget *remaining[LIMIT_UNCHECKED_LOAD_BALANCERS];

    after.targets = remaining;
    after.n_targets = 0;
    for (size_t i = 0;
         i < pair->status->n_targets && after.n_targets < LIMIT_UNCHECKED_LOAD_BALANCERS; i++)
        if (pair->status->targets[i]->group_seq != group_seq)
            remaining[after.n_targets++] = pair->status->targets[i];
    if (after.n_targets == 0)
        after.drain_until_ms = 0;
    return err_up(task_change(a, pair, &after, !task_drains(&after)));
}

static int update_task_target(struct apply *a, const Command__TargetVerdict *verdict)
{
    State__TargetHealth *health = health_of(verdict);
    struct task_pair pair = {0};
    State__TaskTarget *target;
    int r = task_load(a, verdict->task_seq, &pair);

    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    target = target_of(pair.status, verdict->group_seq);
    if (!target)
        return 0;
    if (task_drains(pair.status))
        return verdict->drained ? err_up(remove_task_target(a, &pair, verdict->group_seq)) : 0;
    if (task_is_absent(pair.status) && health &&
        health->state == STATE__HEALTH_STATE__HEALTH_UNHEALTHY)
        return err_up(remove_task_target(a, &pair, verdict->group_seq));
    return health && task_serves(pair.status) ? err_up(set_health(a, &pair, target, health)) : 0;
}

/* ---- health results for manually registered targets */

static void remove_target(State__TargetGroup *group, size_t at)
{
    state__target__free_unpacked(group->targets[at], NULL);
    group->n_targets--;
    memmove(group->targets + at, group->targets + at + 1,
            (group->n_targets - at) * sizeof *group->targets);
}

static int update_registered_target(struct apply *a, const Command__TargetVerdict *verdict)
{
    scope(target_group_record_free) State__TargetGroup *group = NULL;
    const State__TargetHealth *health = health_of(verdict);
    int r = table_get(a->txn, &target_group_table, key_number(verdict->group_seq), &group);
    size_t at = 0;

    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    while (at < group->n_targets && group->targets[at]->number != verdict->number)
        at++;
    if (at == group->n_targets)
        return 0;
    if (verdict->drained && group->targets[at]->drain_until_ms != 0) {
        remove_target(group, at);
    } else if (health) {
        message_free((ProtobufCMessage *)group->targets[at]->health);
        group->targets[at]->health = (State__TargetHealth *)message_copy(&health->base);
    }
    return err_up(table_put_target_group(a->txn, group));
}

int apply_report_targets(struct apply *a, const void *message)
{
    const Command__ReportTargets *body = message;
    int r = 0;

    for (size_t i = 0; i < body->n_verdicts && r == 0; i++)
        r = body->verdicts[i]->task_seq ? update_task_target(a, body->verdicts[i])
                                        : update_registered_target(a, body->verdicts[i]);
    return err_up(r);
}
