#include "server/api/ecs/task/restarts.h"

#include <errno.h>

#include "server/api/ecs/service/apply.h"
#include "server/api/ecs/tables.h"
#include "server/base/text.h"
#include "server/model/task/docker_labels.h"
#include "server/model/task/interruption.h"
#include "server/model/task/restart_rule.h"
#include "server/model/task/task_phase.h"

/* The rule of a task's first container, and that container in its report, or NULL. */
struct ruled {
    struct restart_rule rule;
    const State__Container *container;
};

static const State__Container *find_container(State__Container *const *containers, size_t count,
                                              const char *name)
{
    for (size_t i = 0; i < count; i++)
        if (text_equals(containers[i]->name, name))
            return containers[i];
    return NULL;
}

static int read_rule(struct apply *a, const State__Task *task, const Command__TaskReport *report,
                     struct ruled *out)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    int r = 0;

    *out = (struct ruled){0};
    if (!apply_is_before(a, LEVEL_RESTART_RULES))
        r = table_task_definition(a->txn, task->family, task->revision, &definition);
    if (definition)
        out->rule = restart_rule_parse(docker_label_of_first(definition->spec, RESTART_LABEL));
    if (out->rule.when != RESTART_UNSET)
        out->container = find_container(report->containers, report->n_containers,
                                        definition->spec->container_definitions[0]->name);
    return r < 0 ? err_up(r) : 0;
}

/* A program that the supervisor stops has an exit code too, but is not the cause. */
static bool has_exited_by_itself(struct apply *a, const Command__TaskReport *report,
                                 const State__Container *container)
{
    return container && container->has_exit_code &&
           report->stop_code == STATE__STOP_CODE__STOP_ESSENTIAL_CONTAINER_EXITED &&
           text_starts_with(report->cause, apply_text(a, "container %s, exit", container->name)) &&
           !is_interruption(report->reason);
}

int restarts_find_ending(struct apply *a, const State__Task *task,
                         const Command__TaskReport *report, const State__TaskStatus *after,
                         enum task_ending *out)
{
    struct ruled ruled;
    int r = read_rule(a, task, report, &ruled);

    *out = ENDING_REPLACED;
    if (r < 0 || ruled.rule.when == RESTART_UNSET)
        return err_up(r);
    if (!has_exited_by_itself(a, report, ruled.container)) {
        if (ruled.rule.when == RESTART_NEVER && after->started_ms != 0)
            *out = ENDING_ABANDONED;
    } else if (!restart_rule_repeats(ruled.rule, ruled.container->exit_code,
                                     ruled.container->restart_count)) {
        *out = ruled.container->exit_code == 0 ? ENDING_COMPLETED : ENDING_ABANDONED;
    }
    return 0;
}

int restarts_retire(struct apply *a, const State__Task *task, enum task_ending ending)
{
    struct loaded *loaded;
    State__Service *service;
    int r = load_service(a, task->service_seq, &loaded);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    service = loaded->service;
    /* An older deployment's task was to be replaced anyway. A daemon's count is the scheduler's. */
    if (task->deployment_seq != service->primary_deployment_seq || service->desired_count == 0 ||
        daemon_requested(service->spec))
        return 0;
    service->desired_count--;
    if (service->spec && service->spec->has_desired_count)
        service->spec->desired_count = (int32_t)service->desired_count;
    service->completed_tasks += ending == ENDING_COMPLETED;
    service->abandoned_tasks += ending == ENDING_ABANDONED;
    loaded->changed = true;
    return 0;
}

int restarts_find_failure(struct apply *a, const struct task_pair *pair,
                          const Command__TaskReport *report, bool *out)
{
    const State__TaskStatus *status = pair->status;
    const State__Container *before = NULL;
    struct ruled ruled = {0};
    int r = 0;

    if (pair->task->service_seq != 0 && task_is_wanted(status) && *report->cause)
        r = read_rule(a, pair->task, report, &ruled);
    if (ruled.container)
        before = find_container(status->containers, status->n_containers, ruled.container->name);
    *out = before && ruled.container->restart_count > before->restart_count;
    return err_up(r);
}
