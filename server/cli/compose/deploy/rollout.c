#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/compose/deploy/definitions.h"
#include "server/cli/compose/deploy/resources.h"
#include "server/cli/compose/deploy/sidecars.h"
#include "server/cli/compose/deploy/steps.h"
#include "server/cli/reply.h"
#include "server/cli/services/listing.h"
#include "server/system/clock.h"

enum {
    FAILING_MS =
        30000, /* Programs may exit for this long while the services that they need start. */
    INSPECT_MS = 200,
    RECENT_S = 60,
    PROOF_MS = 5000, /* Nothing else shows that a task without checks is not about to exit. */
};

enum phase { PHASE_WAITING, PHASE_STARTED, PHASE_RUNNING, PHASE_READY };

struct progress {
    struct plan_service *service;
    const json_t *definition;
    enum phase phase;      /* A service that fails falls back to an earlier one. */
    const char *id;        /* Its deployment, or a job's task. */
    double since;          /* When the deployment was created, by the managers' clock. */
    uint64_t failing_ms;   /* When it was first seen to fail since it was last ready, or 0. */
    uint64_t doubted_ms;   /* When it was last seen not to run, or 0. */
    uint64_t inspected_ms; /* When its pending task was last read, or its deployment was started. */
    bool may_roll_back;    /* The circuit breaker decides when failing tasks end the deployment. */
    const char *status;    /* As last reported. */
};

static const char *arn_of(const struct progress *progress)
{
    return text_at(progress->definition, "taskDefinition.taskDefinitionArn");
}

static void set_status(struct deploy *deploy, struct progress *progress, const char *status)
{
    if (text_equals(progress->status, status))
        return;
    if (progress->status || progress->phase != PHASE_READY)
        deploy_report(progress->service->name, status);
    progress->status = pool_format(deploy->project, "%s", status);
}

/* ---- starting */

static bool may_start(const struct compose_plan *plan, const struct progress *all,
                      const struct plan_service *service)
{
    foreach_member (dependency, value_at(service->model, "depends_on")) {
        const struct plan_service *other = plan_find(plan, dependency.key);
        const bool needs_only_start =
            text_equals(text_at(dependency.value, "condition"), "service_started");

        if (other &&
            all[other - plan->services].phase < (needs_only_start ? PHASE_RUNNING : PHASE_READY))
            return false;
    }
    return true;
}

static void start(struct deploy *deploy, struct progress *progress)
{
    const json_t *primary;

    if (progress->service->is_job) {
        progress->id = job_start(deploy, progress->service, progress->definition);
        progress->phase = progress->id ? PHASE_STARTED : PHASE_READY;
        return;
    }
    if (progress->service->owner) {
        progress->phase = PHASE_STARTED;
        return;
    }
    if (progress->service->database) {
        database_apply(deploy, progress->service, arn_of(progress));
        progress->phase = PHASE_STARTED;
        return;
    }
    ports_release(deploy, progress->service);
    primary = service_apply(deploy, progress->service, arn_of(progress));
    progress->inspected_ms = clock_steady_ms();
    progress->id = text_at(primary, "id");
    progress->since = json_number_value(value_at(primary, "createdAt"));
    progress->may_roll_back =
        text_equals(text_at(primary, "rolloutState"), "IN_PROGRESS") &&
        json_is_true(value_at(json_object_get(deploy->services, progress->service->ecs_name),
                              "deploymentConfiguration.deploymentCircuitBreaker.rollback"));
    progress->phase = PHASE_STARTED;
}

/* ---- watching */

static const char *problem_text(const json_t *condition, const char *kind)
{
    return text_at(array_find(value_at(condition, "problems"), "kind", kind), "text");
}

/* Return a problem with which the service does not count as running, or NULL. */
static const char *obstacle_of(const json_t *condition)
{
    static const char *const kinds[] = {
        "DEPLOYMENT_FAILED", "TASKS_FAILING", "WAITING", "UNHEALTHY",
        "NEVER_HEALTHY",     "UNSERVED",      NULL};

    for (const char *const *kind = kinds; *kind; kind++)
        if (problem_text(condition, *kind))
            return problem_text(condition, *kind);
    return NULL;
}

static json_int_t new_task_count(const json_t *condition)
{
    foreach_item (deployment, value_at(condition, "deployments"))
        if (json_is_true(value_at(deployment, "primary")))
            return reply_number(deployment, "runningCount");
    return 0;
}

static void give_up(struct deploy *deploy, const struct progress *progress, const char *what,
                    const char *reason)
{
    project_error(deploy->project, NULL, "%s %s: %s", progress->service->name, what,
                  reason ? reason : "no task has failed");
    project_error(deploy->project, NULL, "`cais logs %s%s` shows its output",
                  progress->service->ecs_name, contact_flags_text(deploy->contact));
}

/* One failure is not enough, however long its replacement takes to become healthy. */
static bool keeps_failing(const struct progress *progress, const json_t *condition)
{
    return (reply_number(condition, "failedTasks") > 1 || problem_text(condition, "CRASHES")) &&
           clock_steady_ms() - progress->failing_ms > FAILING_MS;
}

static void check_failure(struct deploy *deploy, struct progress *progress, const json_t *condition)
{
    const bool is_recent = json_number_value(value_at(condition, "lastErrorAt")) >= progress->since;
    const char *error = is_recent ? text_at(condition, "lastError") : NULL;
    const char *failing = problem_text(condition, "TASKS_FAILING");

    if (!failing && new_task_count(condition) < reply_number(condition, "desiredCount"))
        failing = problem_text(condition, "CRASHES");
    if (failing && !progress->failing_ms)
        progress->failing_ms = clock_steady_ms();
    if (!text_equals(text_at(condition, "deploymentId"), progress->id))
        give_up(deploy, progress,
                error ? "failed, and is rolled back to its previous version"
                      : "was changed by someone else",
                error);
    else if (problem_text(condition, "DEPLOYMENT_FAILED"))
        give_up(deploy, progress, "failed", error);
    else if (problem_text(condition, "NEVER_HEALTHY"))
        give_up(deploy, progress, "is unhealthy, and keeps running",
                "if it needs more time, raise healthcheck.start_period; if the check is wrong, "
                "change or disable it");
    else if (problem_text(condition, "ABANDONED"))
        give_up(deploy, progress, "failed", problem_text(condition, "ABANDONED"));
    else if (progress->service->is_server && reply_number(condition, "completedTasks") > 0)
        give_up(deploy, progress, "exits with code 0, and is not restarted",
                "it has ports or a healthcheck, so its program should keep running");
    else if (failing && !(progress->may_roll_back && problem_text(condition, "TASKS_FAILING")) &&
             keeps_failing(progress, condition))
        give_up(deploy, progress, "keeps failing, and is restarted each time", failing);
}

bool has_own_check(const struct plan_service *service)
{
    const char *first = text_at(service->container, "healthCheck.command.0");

    return first && strcmp(first, "NONE") != 0;
}

/* A task with a published TCP port is not ready before it listens, or has run for ten seconds. */
static bool is_checked(const struct plan_service *service)
{
    return has_own_check(service) ||
           (json_array_size(service->addresses) > 0 &&
            array_find(value_at(service->container, "portMappings"), "protocol", "tcp"));
}

static bool is_proven(struct progress *progress, const json_t *condition)
{
    const json_int_t desired = reply_number(condition, "desiredCount");

    if (desired == 0)
        return true;
    if ((!is_checked(progress->service) && new_task_count(condition) < desired) ||
        (problem_text(condition, "CRASHES") &&
         (!progress->doubted_ms || new_task_count(condition) < desired)))
        progress->doubted_ms = clock_steady_ms();
    return !progress->doubted_ms || clock_steady_ms() - progress->doubted_ms >= PROOF_MS;
}

/* Say no more than the checks prove. */
static const char *ready_text(struct deploy *deploy, const struct plan_service *service,
                              const json_t *condition)
{
    if (reply_number(condition, "completedTasks") > 0 &&
        reply_number(condition, "desiredCount") == 0)
        return "completed";
    if (problem_text(condition, "ERRORS"))
        return "running, but recent requests failed";
    /* The check may be the image's. */
    if (has_own_check(service) ||
        array_find(service_tasks(deploy, service), "healthStatus", "HEALTHY"))
        return "ready";
    return "running; without a healthcheck, nothing shows that it works";
}

/* Deploy the service again if its new task waits for other volumes. Return whether it does. */
static bool adapt_volumes(struct deploy *deploy, struct progress *progress, const json_t *condition)
{
    if (reply_number(condition, "pendingCount") == 0 ||
        reply_number(condition, "desiredCount") != 1 ||
        clock_steady_ms() - progress->inspected_ms < INSPECT_MS)
        return false;
    progress->inspected_ms = clock_steady_ms();
    if (!kept_volumes_discover(deploy, progress->service, arn_of(progress)))
        return false;
    progress->definition = definition_ensure(deploy, progress->service);
    start(deploy, progress);
    return true;
}

static void watch_service(struct deploy *deploy, struct progress *progress)
{
    const json_t *condition = array_find(deploy->conditions, "name", progress->service->ecs_name);
    const json_int_t running = new_task_count(condition),
                     desired = reply_number(condition, "desiredCount");
    const char *obstacle = obstacle_of(condition);
    const bool was_ready = progress->phase == PHASE_READY;
    scope(text_free) char *counts = mem_format("%lld of %lld running", running, desired);

    check_failure(deploy, progress, condition);
    if (project_failed(deploy->project) || adapt_volumes(deploy, progress, condition))
        return;
    if (progress->service->is_daemon && desired == 0)
        obstacle = "waiting for a worker that matches";
    if (is_proven(progress, condition) && !obstacle && running == desired &&
        json_is_true(value_at(condition, "settled")))
        progress->phase = PHASE_READY;
    else
        progress->phase = running > 0 ? PHASE_RUNNING : PHASE_STARTED;
    if (progress->phase == PHASE_READY)
        progress->failing_ms = 0;
    if (progress->phase != PHASE_READY)
        set_status(deploy, progress, obstacle ? obstacle : counts);
    else if (progress->status && (!was_ready || problem_text(condition, "ERRORS")))
        set_status(deploy, progress, ready_text(deploy, progress->service, condition));
}

static void watch_job(struct deploy *deploy, struct progress *progress)
{
    if (progress->phase == PHASE_READY)
        return;
    if (job_poll(deploy, progress->service, progress->id))
        progress->phase = PHASE_READY;
    if (!project_failed(deploy->project))
        set_status(deploy, progress,
                   progress->phase == PHASE_READY ? "completed" : "waiting for it to exit");
}

static void watch_database(struct deploy *deploy, struct progress *progress)
{
    const char *status;

    if (progress->phase == PHASE_READY)
        return;
    status = database_poll(deploy, progress->service);
    if (project_failed(deploy->project))
        return;
    if (!status)
        progress->phase = PHASE_READY;
    set_status(deploy, progress, status ? status : "ready");
}

static void watch_sidecar(struct deploy *deploy, struct progress *progress)
{
    enum sidecar_state state;
    const char *status = sidecar_poll(deploy, progress->service, &state);
    const uint64_t now_ms = clock_steady_ms();
    bool is_ready;

    if (state < SIDECAR_UNCHECKED ||
        (!progress->doubted_ms && json_array_size(deploy->changes) > 0))
        progress->doubted_ms = now_ms;
    is_ready = state == SIDECAR_READY ||
               (state == SIDECAR_UNCHECKED &&
                (!progress->doubted_ms || now_ms - progress->doubted_ms >= PROOF_MS));
    progress->phase = is_ready ? PHASE_READY : PHASE_RUNNING;
    if (state == SIDECAR_RESTARTING && !progress->failing_ms)
        progress->failing_ms = now_ms;
    if (state == SIDECAR_RESTARTING && now_ms - progress->failing_ms > FAILING_MS)
        project_error(deploy->project, NULL, "%s keeps failing: %s", progress->service->name,
                      status);
    if (!project_failed(deploy->project))
        set_status(deploy, progress, status);
}

/* Return false if no manager responds, as during an election. */
static bool read_conditions(struct deploy *deploy)
{
    const struct compose_plan *plan = deploy->plan;
    const char **names = mem_new_array(const char *, plan->service_count);
    json_auto_t *conditions = NULL;

    for (size_t i = 0; i < plan->service_count; i++)
        names[i] = plan->services[i].ecs_name;
    conditions = services_read(NULL, deploy->contact, CLUSTER, names, plan->service_count);
    free(names);
    json_array_clear(deploy->conditions);
    json_array_extend(deploy->conditions, conditions);
    return conditions != NULL;
}

/* Return what is not ready yet, or NULL. It is "" if only services that can start now are left. */
static const char *watch_all(struct deploy *deploy, struct progress *all)
{
    const char *awaited = NULL;

    for (struct progress *one = all; one->service && !project_failed(deploy->project); one++) {
        if (one->phase == PHASE_WAITING) {
            awaited = awaited ? awaited : "";
            continue;
        }
        (one->service->is_job     ? watch_job
         : one->service->database ? watch_database
         : one->service->owner    ? watch_sidecar
                                  : watch_service)(deploy, one);
        if (one->phase != PHASE_READY && one->status)
            awaited = pool_format(deploy->project, "%s (%s)", one->service->name, one->status);
    }
    return awaited;
}

/* A program that keeps crashing looks ready between its crashes. One or two crashes are normal
 * while a service starts, so they count only if `up` has reported nothing else about it. */
static void warn_of_crashes(struct deploy *deploy, const struct progress *progress)
{
    const json_t *condition = array_find(deploy->conditions, "name", progress->service->ecs_name);
    const double failed_at = json_number_value(value_at(condition, "lastErrorAt"));
    const char *problem = problem_text(condition, "CRASHES");

    if (!problem && !progress->status && failed_at >= progress->since &&
        (double)clock_wall_ms() / 1000 - failed_at < RECENT_S)
        problem = text_at(condition, "lastError");
    if (problem && reply_number(condition, "desiredCount") > 0)
        project_warn(deploy->project, progress->service->name,
                     "runs now, but has failed recently: %s", problem);
}

/* After a failure, give the services that keep their previous version their previous ports. Calls
 * are sent only while the project has no errors, so those are set aside. */
static void restore_ports(struct deploy *deploy, const struct progress *all)
{
    struct project *project = deploy->project;
    json_t *errors = project->errors;

    project->errors = pool_pack(project, "{}");
    for (const struct progress *one = all; one->service; one++) {
        const json_t *condition = array_find(deploy->conditions, "name", one->service->ecs_name);

        if (one->phase == PHASE_WAITING
                ? reply_number(condition, "runningCount") > 0
                : problem_text(condition, "ROLLED_BACK") &&
                      !text_equals(text_at(condition, "deploymentId"), one->id))
            ports_restore(deploy, one->service);
    }
    json_object_update(errors, project->errors);
    project->errors = errors;
}

void deploy_roll_out(struct deploy *deploy)
{
    const struct compose_plan *plan = deploy->plan;
    struct progress *all = mem_new_array(struct progress, plan->service_count + 1);
    uint64_t start_ms = 0;
    bool has_conditions = false;

    for (size_t i = 0; i < plan->service_count; i++) {
        all[i].service = &plan->services[i];
        if (!all[i].service->is_one_off)
            all[i].definition = definition_ensure(deploy, all[i].service);
        if (!all[i].service->is_job && !all[i].service->database && !all[i].service->owner)
            service_prepare(deploy, all[i].service, arn_of(&all[i]));
    }
    for (const char *awaited = ""; awaited && !project_failed(deploy->project);) {
        for (struct progress *one = all; one->service; one++)
            if (one->phase == PHASE_WAITING && may_start(plan, all, one->service)) {
                if (one->service->is_one_off) { /* The caller starts it. */
                    free(all);
                    return;
                }
                start_ms = clock_steady_ms();
                start(deploy, one);
            }
        if (*awaited)
            deploy_pause(deploy, start_ms, awaited);
        /* If nothing has changed, one reading serves a whole chain of dependencies. */
        if (!has_conditions || *awaited || json_array_size(deploy->changes) > 0)
            has_conditions = read_conditions(deploy);
        awaited = has_conditions ? watch_all(deploy, all)
                                 : pool_format(deploy->project, "the managers (%s)",
                                               contact_problem(deploy->contact));
    }
    for (const struct progress *one = all; one->service && start_ms > 0; one++)
        if (one->phase == PHASE_WAITING)
            project_error(deploy->project, NULL,
                          "%s was not deployed: it was waiting for its dependencies",
                          one->service->name);
    for (const struct progress *one = all; one->service && !project_failed(deploy->project); one++)
        warn_of_crashes(deploy, one);
    if (project_failed(deploy->project) && !deploy->may_retry)
        restore_ports(deploy, all);
    free(all);
}
