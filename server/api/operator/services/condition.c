#include "server/api/operator/services/condition.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "server/api/cloudwatch/alarms/names.h"
#include "server/api/ecs/service/service.h"
#include "server/api/elbv2/task_targets.h"
#include "server/api/hooks.h"
#include "server/api/operator/services/event_reasons.h"
#include "server/api/operator/services/service_addresses.h"
#include "server/api/volumes/waits.h"
#include "server/model/task/task_phase.h"

enum {
    RECENT_MINUTES = 10,
    RECENT_MS = RECENT_MINUTES * 60000,
    CRASHES_MIN = 3,
    ERRORS_MIN = 3,
    ERRORS_MIN_PERCENT = 5,
};

static const char *const condition_names[] = {"FAILING",   "WAITING", "DEGRADED",
                                              "DEPLOYING", "SCALING", "STEADY"};

struct exam {
    const struct render *render;
    const struct alarm_links *alarms;
    const struct coverage *coverage;
    const State__Service *service;
    State__Deployment *primary; /* NULL if there is none, or if it is a task set. */
    struct assessment *result;
};

/* Takes ownership of `text`. The result is borrowed. */
static Operator__ServiceProblem *add_problem(const struct exam *exam, enum condition condition,
                                             const char *kind, char *text)
{
    Operator__ServiceProblem *problem =
        (Operator__ServiceProblem *)message_new(&operator__service_problem__descriptor);

    problem->kind = mem_string(kind);
    problem->text = text;
    ADD(exam->result->report, problems, problem);
    if (condition < exam->result->condition)
        exam->result->condition = condition;
    return problem;
}

static bool has_waits(const State__Service *service)
{
    return service->waits && service->waits->n_items > 0;
}

static uint64_t recent_since_ms(const struct exam *exam)
{
    return exam->render->now_ms > RECENT_MS ? exam->render->now_ms - RECENT_MS : 0;
}

/* ---- deployments */

static int add_deployment(void *context, const State__Deployment *deployment)
{
    struct exam *exam = context;
    Operator__ServiceCondition *report = exam->result->report;
    Operator__DeployedTasks *tasks =
        (Operator__DeployedTasks *)message_new(&operator__deployed_tasks__descriptor);

    tasks->task_definition = mem_format("%s:%u", deployment->family, deployment->revision);
    SET(tasks, running_count,
        as_count(
            deployment_running_count(exam->service, deployment, exam->service->desired_count)));
    SET(tasks, primary, deployment->seq == exam->service->primary_deployment_seq);
    ADD(report, deployments, tasks);
    report->running_count += tasks->running_count;
    report->pending_count += as_count(deployment->pending_count);
    if (!tasks->primary)
        return WALK_CONTINUE;
    report->task_definition = mem_string(tasks->task_definition);
    report->deployment_id = mem_string(deployment->id);
    SET(report, failed_tasks, as_count(deployment->failed_tasks));
    if (!deployment->task_set) /* A task set has only a share of the desired count. */
        exam->primary = (State__Deployment *)message_copy(&deployment->base);
    return WALK_CONTINUE;
}

static int check_progress(struct exam *exam)
{
    const Operator__ServiceCondition *report = exam->result->report;
    int r = table_deployments(exam->render->txn, exam->service->seq, add_deployment, exam);

    if (exam->primary && exam->primary->rollout_state == STATE__ROLLOUT_STATE__ROLLOUT_IN_PROGRESS)
        exam->result->condition = CONDITION_DEPLOYING;
    else if (report->running_count != report->desired_count)
        exam->result->condition = CONDITION_SCALING;
    return err_up(r);
}

static int check_failing(struct exam *exam)
{
    const State__Deployment *primary = exam->primary;
    const char *definition = exam->result->report->task_definition;
    scope(text_free) char *cause = NULL;
    struct task_failures failures = {.only_newest = true};
    bool has_failed;
    int r;

    if (!primary || has_waits(exam->service))
        return 0;
    has_failed = primary->rollout_state == STATE__ROLLOUT_STATE__ROLLOUT_FAILED;
    if (!has_failed && (primary->failed_tasks == 0 || exam->service->steady))
        return 0;
    failures.deployment_seq = primary->seq;
    failures.since_ms = primary->created_ms;
    r = events_find_failures(exam->render->txn, exam->service->seq, &failures);
    exam->result->event = failures.newest;
    cause = failures.newest ? event_gist(failures.newest) : NULL;
    if (has_failed)
        add_problem(exam, CONDITION_FAILING, "DEPLOYMENT_FAILED",
                    mem_format("the deployment of %s failed: %s", definition,
                               cause ? cause : primary->rollout_reason));
    else
        add_problem(exam, CONDITION_FAILING, "TASKS_FAILING",
                    mem_format("%u task%s of %s failed%s%s", primary->failed_tasks,
                               primary->failed_tasks == 1 ? "" : "s", definition, cause ? ": " : "",
                               cause ? cause : ""));
    return err_up(r);
}

static int check_waiting(struct exam *exam)
{
    const State__Service *service = exam->service;
    const State__Deployment *primary = exam->primary;
    scope(text_free) char *event = NULL;
    int r = 0;

    if (has_waits(service))
        r = wait_text(exam->render->txn, service, service->waits->items[0], true, &event);
    else if (primary && primary->running_count + primary->pending_count < service->desired_count)
        r = events_find_obstacle(exam->render->txn, service->seq, &event);
    if (event)
        add_problem(exam, CONDITION_WAITING, "WAITING", event_gist(event));
    if (!exam->result->event)
        exam->result->event = steal(event);
    return err_up(r);
}

/* A rollback that a user requested is no problem. */
static int check_rolled_back(struct exam *exam)
{
    scope(service_deployment_record_free) State__ServiceDeployment *record = NULL;
    scope(service_revision_record_free) State__ServiceRevision *revision = NULL;
    scope(text_free) char *cause = NULL;
    struct txn *txn = exam->render->txn;
    uint64_t seq = exam->primary ? exam->primary->rolls_back_seq : 0;
    struct task_failures failures = {.deployment_seq = seq, .only_newest = true};
    int r = seq ? table_service_deployment(txn, exam->service->seq, seq, &record) : TABLE_ABSENT;

    if (r == 0)
        r = table_service_revision(txn, exam->service->seq, seq, &revision);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    if (!record->rollback || record->rollback->started_ms < recent_since_ms(exam) ||
        strstr(record->rollback->reason, "by a user"))
        return 0;
    failures.since_ms = record->created_ms;
    r = events_find_failures(txn, exam->service->seq, &failures);
    cause = failures.newest ? event_gist(failures.newest) : mem_string(record->rollback->reason);
    free(failures.newest);
    add_problem(exam, CONDITION_DEGRADED, "ROLLED_BACK",
                mem_format("%s:%u failed and was rolled back: %s", revision->family,
                           revision->revision, cause));
    return err_up(r);
}

/* ---- tasks */

struct unhealthy_count {
    uint64_t primary_seq;
    uint32_t failed;
    uint32_t never_healthy; /* Of the primary deployment. */
};

/* A worker reports the task's health as unknown if it must not be replaced for its failed checks.
 */
static bool is_spared(const State__TaskStatus *status)
{
    if (status->health != STATE__HEALTH_STATE__HEALTH_UNKNOWN || task_is_silent(status))
        return false;
    for (size_t i = 0; i < status->n_containers; i++)
        if (status->containers[i]->health == STATE__HEALTH_STATE__HEALTH_UNHEALTHY)
            return true;
    return false;
}

static int count_unhealthy(void *context, struct txn *txn, uint64_t seq)
{
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    scope(task_record_free) State__Task *task = NULL;
    struct unhealthy_count *count = context;
    int r = table_task_status(txn, seq, &status);

    if (r == 0 && is_spared(status))
        r = table_task(txn, seq, &task);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (!task_serves(status))
        return WALK_CONTINUE;
    /* health_told respects the grace period of targets. */
    count->failed += status->n_targets > 0
                         ? status->health_told != 0
                         : status->health == STATE__HEALTH_STATE__HEALTH_UNHEALTHY;
    count->never_healthy += task && task->deployment_seq == count->primary_seq;
    return WALK_CONTINUE;
}

/* A task that becomes unhealthy ends the steady state. */
static int check_health(struct exam *exam)
{
    struct unhealthy_count count = {.primary_seq = exam->service->primary_deployment_seq};
    int r = 0;

    if (!exam->service->steady)
        r = table_tasks_of_service(exam->render->txn, exam->service->seq, 0, count_unhealthy,
                                   &count);
    if (count.failed > 0)
        add_problem(exam, CONDITION_DEGRADED, "UNHEALTHY",
                    mem_format("%u running %s unhealthy", count.failed,
                               count.failed == 1 ? "task is" : "tasks are"));
    if (count.never_healthy > 0)
        add_problem(exam, CONDITION_DEGRADED, "NEVER_HEALTHY",
                    mem_format("%u running %s failed all health checks so far", count.never_healthy,
                               count.never_healthy == 1 ? "task has" : "tasks have"));
    return err_up(r);
}

/* Tasks that run for a while before they crash leave the service steady most of the time. */
static int check_crashes(struct exam *exam)
{
    struct task_failures failures = {.deployment_seq = exam->service->primary_deployment_seq,
                                     .since_ms = recent_since_ms(exam)};
    int r = 0;

    if (exam->result->condition != CONDITION_FAILING && exam->service->desired_count > 0)
        r = events_find_failures(exam->render->txn, exam->service->seq, &failures);
    if (failures.count >= CRASHES_MIN) {
        scope(text_free) char *cause = event_gist(failures.newest);

        add_problem(exam, CONDITION_DEGRADED, "CRASHES",
                    mem_format("%u task failures in the last %d minutes: %s", failures.count,
                               RECENT_MINUTES, cause));
    }
    free(failures.newest);
    return err_up(r);
}

static int check_abandoned(struct exam *exam)
{
    const uint32_t count = exam->service->abandoned_tasks;
    struct task_failures failures = {.deployment_seq = exam->service->primary_deployment_seq,
                                     .since_ms = exam->primary ? exam->primary->created_ms : 0,
                                     .only_newest = true};
    scope(text_free) char *cause = NULL;
    int r;

    if (count == 0)
        return 0;
    r = events_find_failures(exam->render->txn, exam->service->seq, &failures);
    cause = failures.newest ? event_gist(failures.newest) : NULL;
    free(failures.newest);
    add_problem(
        exam, exam->service->desired_count ? CONDITION_DEGRADED : CONDITION_FAILING, "ABANDONED",
        mem_format("%u %s ended, and the restart policy allows no replacement%s%s", count,
                   count == 1 ? "task has" : "tasks have", cause ? ": " : "", cause ? cause : ""));
    return err_up(r);
}

/* ---- replicated databases */

/* This precedes the waits of single tasks, so that it says first whether the database serves. */
static int check_replication(struct exam *exam)
{
    Operator__ServiceCondition *report = exam->result->report;
    int r = exam->service->channel
                ? HOOKS_CALL(describe_replication, exam->render->txn, exam->service, report)
                : 0;

    if (report->replication && report->replication->outage)
        add_problem(exam, CONDITION_WAITING, "OUTAGE",
                    mem_format(REPLICATION_OUTAGE "%s", report->replication->outage));
    else if (report->replication && report->replication->risk)
        add_problem(exam, CONDITION_DEGRADED, "AT_RISK",
                    mem_format(REPLICATION_RISK "%s", report->replication->risk));
    return err_up(r);
}

/* ---- requests and alarms */

static bool has_group(const State__Service *service, uint64_t group_seq)
{
    for (size_t i = 0; i < service->n_target_group_seqs; i++)
        if (service->target_group_seqs[i] == group_seq)
            return true;
    return false;
}

static void check_group_listeners(struct exam *exam, const State__TargetGroup *group)
{
    struct coverage_gap gap;

    for (size_t at = 0; coverage_next_gap(exam->coverage, group->load_balancer_seq, &at, &gap);)
        if (listener_forwards_to(gap.listener, group))
            add_problem(exam, CONDITION_DEGRADED, "UNSERVED", coverage_gap_text(&gap));
}

static int check_listeners(struct exam *exam)
{
    for (size_t i = 0; i < exam->service->n_target_group_seqs; i++) {
        scope(target_group_record_free) State__TargetGroup *group = NULL;
        int r = table_get(exam->render->txn, &target_group_table,
                          key_number(exam->service->target_group_seqs[i]), &group);

        if (r < 0)
            return err_up(r);
        if (group)
            check_group_listeners(exam, group);
    }
    return 0;
}

static int check_errors(struct exam *exam)
{
    const Operator__RequestErrors *errors = exam->render->request_errors;

    for (size_t i = 0; errors && i < errors->n_groups; i++) {
        const Operator__GroupErrors *group = errors->groups[i];
        uint64_t percent = group->requests ? 100 * group->failed / group->requests : 0;

        if (group->failed >= ERRORS_MIN && percent >= ERRORS_MIN_PERCENT &&
            has_group(exam->service, group->group_seq))
            add_problem(exam, CONDITION_DEGRADED, "ERRORS",
                        mem_format("%" PRIu64 "%% of requests fail (%" PRIu64
                                   " of the last %" PRIu64 ")",
                                   percent, group->failed, group->requests));
    }
    return 0;
}

static int check_alarms(struct exam *exam)
{
    struct alarm_link link;

    for (size_t at = 0; alarm_links_next(exam->alarms, exam->service, &at, &link);) {
        const char *name = link.alarm->name, *description = alarm_description(link.alarm);
        char *text;

        if (!link.is_trouble)
            continue;
        text = description && *description ? mem_format("alarm %s is firing: %s", name, description)
                                           : mem_format("alarm %s is firing", name);
        add_problem(exam, CONDITION_DEGRADED, "ALARM", text)->alarm = mem_string(name);
    }
    return 0;
}

/* ---- the rule */

int service_assess(const struct render *render, const struct alarm_links *alarms,
                   const struct coverage *coverage, const State__Service *service,
                   struct assessment *out)
{
    static int (*const checks[])(struct exam *) = {
        check_progress, check_failing,   check_abandoned,   check_replication,
        check_waiting,  check_listeners, check_errors,      check_health,
        check_alarms,   check_crashes,   check_rolled_back,
    };
    struct exam exam = {render, alarms, coverage, service, .result = out};
    Operator__ServiceCondition *report =
        (Operator__ServiceCondition *)message_new(&operator__service_condition__descriptor);
    int r = 0;

    *out = (struct assessment){CONDITION_STEADY, report, NULL};
    report->name = mem_string(service->name);
    report->has_running_count = report->has_pending_count = true;
    SET(report, desired_count, as_count(service->desired_count));
    SET(report, settled, service->steady);
    if (service->completed_tasks > 0)
        SET(report, completed_tasks, as_count(service->completed_tasks));
    for (size_t i = 0; i < sizeof checks / sizeof *checks && r == 0; i++)
        r = checks[i](&exam);
    report->condition = mem_string(condition_names[out->condition]);
    deployment_record_free(exam.primary);
    return err_up(r);
}

void assessment_fini(struct assessment *assessment)
{
    message_free((ProtobufCMessage *)assessment->report);
    free(assessment->event);
}
