#include "server/worker/spec/spec_health.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "server/base/mem.h"
#include "server/migrations/model/exit_codes.h"
#include "server/model/logs/firelens.h"
#include "server/model/logs/log_events.h"
#include "server/model/logs/log_options.h"
#include "server/model/task/health_command.h"
#include "server/model/task/task_definition.h"

enum { RESTART_S = 300 }; /* ECS's default restartAttemptPeriod. */

static void set_health_check(Supervise__Container *out, const Ecs__ContainerDefinition *definition)
{
    static const char *const shell[] = {"/bin/sh", "-c"};
    Supervise__HealthCheck *check;
    Ecs__HealthCheck requested;
    const char **argv;
    size_t argc;
    bool in_shell;

    if (!definition->health_check ||
        health_command_read(definition->health_check, &in_shell, &argv, &argc) != 0)
        return;
    requested = *definition->health_check;
    health_check_defaults(&requested);
    check = mem_new(Supervise__HealthCheck);
    supervise__health_check__init(check);
    check->argv = mem_new_array(char *, argc + 2);
    for (size_t i = 0; i < 2 && in_shell; i++)
        check->argv[check->n_argv++] = mem_string(shell[i]);
    for (size_t i = 0; i < argc; i++)
        check->argv[check->n_argv++] = mem_string(argv[i]);
    free(argv);
    check->interval_ms = (uint32_t)requested.interval * 1000;
    check->timeout_ms = (uint32_t)requested.timeout * 1000;
    check->retries = (uint32_t)requested.retries;
    check->start_period_ms = (uint32_t)requested.start_period * 1000;
    out->health_check = check;
}

void spec_speed_up(Supervise__HealthCheck *check, struct cluster_policies policies)
{
    const uint32_t interval_ms =
        MIN(check->interval_ms, cluster_check_ms(&policies, check->interval_ms));

    check->start_period_ms += check->retries * (check->interval_ms - interval_ms);
    check->interval_ms = interval_ms;
}

static void set_restart_policy(Supervise__Container *out,
                               const Ecs__ContainerDefinition *definition)
{
    const Ecs__ContainerRestartPolicy *requested = definition->restart_policy;
    Supervise__RestartPolicy *policy;

    if (!requested || !requested->enabled)
        return;
    policy = mem_new(Supervise__RestartPolicy);
    supervise__restart_policy__init(policy);
    policy->attempt_period_ms =
        1000 * (requested->has_restart_attempt_period ? (uint32_t)requested->restart_attempt_period
                                                      : RESTART_S);
    policy->ignored_exit_codes =
        mem_copy(requested->ignored_exit_codes, requested->n_ignored_exit_codes * sizeof(int32_t));
    policy->n_ignored_exit_codes =
        exit_codes_read(policy->ignored_exit_codes, requested->n_ignored_exit_codes);
    out->restart_policy = policy;
}

static void set_shipped_driver(const Ecs__LogConfiguration *requested, Supervise__Log *log)
{
    scope(text_free) char *event_start = log_events_start_pattern(requested);

    log->driver = SUPERVISE__LOG_DRIVER__SHIPPED;
    log->begins = mem_string(event_start ? event_start : "");
}

Supervise__Log *spec_log(const Ecs__LogConfiguration *requested,
                         const Ecs__LogConfiguration *routed)
{
    Supervise__Log *log = mem_new(Supervise__Log);
    struct log_bounds bounds;

    supervise__log__init(log);
    log_options_bounds(routed ? NULL : requested,
                       &bounds); /* FireLens options are for the router. */
    log->max_bytes = bounds.max_bytes;
    log->max_files = bounds.max_files;
    log->blocking = bounds.blocking;
    if (requested && requested->has_log_driver &&
        requested->log_driver == ECS__LOG_DRIVER__VALUE__journald)
        log->driver = SUPERVISE__LOG_DRIVER__JOURNAL;
    if (requested && requested->has_log_driver &&
        requested->log_driver == ECS__LOG_DRIVER__VALUE__awslogs)
        set_shipped_driver(requested, log);
    if (routed) {
        log->driver = SUPERVISE__LOG_DRIVER__ROUTED;
        log->buffer_limit = firelens_buffer_limit(routed);
    }
    return log;
}

void spec_health(Supervise__Container *out, const Ecs__ContainerDefinition *definition)
{
    set_health_check(out, definition);
    set_restart_policy(out, definition);
    out->log = spec_log(definition->log_configuration, firelens_logging(definition));
    if (definition->start_timeout > 0)
        out->start_timeout_ms = (uint32_t)definition->start_timeout * 1000;
}
