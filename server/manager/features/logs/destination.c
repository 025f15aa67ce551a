#include "server/manager/features/logs/destination.h"

#include <stdlib.h>
#include <string.h>

#include "server/api/iam/service_role.h"
#include "server/api/logs/api.h"
#include "server/api/logs/names.h"
#include "server/api/logs/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/task/service_connect.h"
#include "server/model/task/task_override.h"

void destination_fini(struct destination *destination)
{
    log_group_record_free(destination->filtered);
    free(destination->stream);
    free(destination->problem);
    free(destination->missing_group);
    free(destination->bucket);
}

/* Takes ownership of `problem`. */
static int refuse(struct destination *out, bool is_final, char *problem)
{
    out->problem = problem;
    out->is_final = is_final;
    return DESTINATION_REFUSED;
}

static const char *option(const Ecs__LogConfiguration *logging, const char *name)
{
    for (size_t i = 0; i < logging->n_options; i++)
        if (logging->options[i]->key && strcmp(logging->options[i]->key, name) == 0)
            return logging->options[i]->value;
    return NULL;
}

static bool is_awslogs(const Ecs__LogConfiguration *logging)
{
    return logging && logging->has_log_driver &&
           logging->log_driver == ECS__LOG_DRIVER__VALUE__awslogs;
}

/* The Service Connect proxy is configured in the service's revision, which may be NULL. */
static const Ecs__LogConfiguration *logging_of_proxy(const State__ServiceRevision *revision)
{
    const Ecs__LogConfiguration *logging =
        revision && connect_is_on(revision->spec)
            ? revision->spec->service_connect_configuration->log_configuration
            : NULL;

    return is_awslogs(logging) ? logging : NULL;
}

static const Ecs__LogConfiguration *logging_of(const State__TaskDefinition *definition,
                                               const char *container)
{
    for (size_t i = 0; i < definition->spec->n_container_definitions; i++) {
        const Ecs__ContainerDefinition *one = definition->spec->container_definitions[i];

        if (one->name && strcmp(one->name, container) == 0 && is_awslogs(one->log_configuration))
            return one->log_configuration;
    }
    return NULL;
}

/* Find the task with this id, if it is or was on this worker. */
static int find_task(struct txn *txn, const char *worker_id, const char *task_id, State__Task **out)
{
    uint64_t worker_seq, task_seq;
    int r = table_worker_seq(txn, worker_id, &worker_seq);

    if (r == 0)
        r = table_task_seq(txn, task_id, &task_seq);
    if (r == 0)
        r = table_task(txn, task_seq, out);
    if (r == 0 && (*out)->worker_seq != worker_seq)
        return TABLE_ABSENT;
    return r < 0 ? err_up(r) : r;
}

/* Check that the task's execution role may write to the stream. */
static int check_role(struct txn *txn, const State__Task *task,
                      const State__TaskDefinition *definition, const char *group, bool creates,
                      struct destination *out)
{
    scope(principal_free) struct principal *role = NULL;
    scope(settings_record_free) State__Settings *settings = NULL;
    struct access access = {.txn = txn};
    int r = table_settings(txn, &settings);

    if (r == 0)
        r = service_role_find(txn, settings, task_execution_role(definition->spec, task->overrides),
                              &role);
    if (r != 0 || !role)
        return r < 0 ? err_up(r) : 0;
    access.settings = settings;
    if (creates)
        r = access_log_stream(&access, "logs:CreateLogGroup", group, "");
    if (r == 0)
        r = access_log_stream(&access, "logs:CreateLogStream", group, out->stream);
    if (r == 0)
        r = access_log_stream(&access, "logs:PutLogEvents", group, out->stream);
    if (r == 0)
        out->problem = service_role_refusal(role, &access);
    access_fini(&access);
    return out->problem ? DESTINATION_REFUSED : err_up(r);
}

int destination_find(struct txn *txn, const char *worker_id, const char *task_id,
                     const char *container, struct destination *out)
{
    scope(task_record_free) State__Task *task = NULL;
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    scope(log_group_record_free) State__LogGroup *record = NULL;
    scope(service_revision_record_free) State__ServiceRevision *revision = NULL;
    const Ecs__LogConfiguration *logging;
    const char *group, *creates;
    int r = find_task(txn, worker_id, task_id, &task);

    if (r == 0)
        r = table_task_definition(txn, task->family, task->revision, &definition);
    if (r != 0)
        return r < 0 ? err_up(r)
                     : refuse(out, false, mem_string("the managers do not know the task"));
    logging = logging_of(definition, container);
    if (!logging && strcmp(container, CONNECT_PROXY) == 0) {
        r = table_service_revision(txn, task->service_seq, task->deployment_seq, &revision);
        if (r < 0)
            return err_up(r);
        logging = logging_of_proxy(revision);
    }
    group = log_group_of_container(logging);
    if (!group)
        return refuse(out, true, mem_string("awslogs-group is not a valid log group name"));
    creates = option(logging, "awslogs-create-group");
    out->stream = log_stream_of_container(logging, container, task_id);
    r = table_get(txn, &log_group_table, key_text(group), &record);
    if (r < 0)
        return err_up(r);
    if (r == 0)
        out->group = record->id;
    r = check_role(txn, task, definition, group, !record, out);
    if (r == 0 && record && record->n_metric_filters > 0)
        out->filtered = steal(record);
    if (r != 0 || out->group != 0)
        return r < 0 ? err_up(r) : r;
    if (creates && strcmp(creates, "true") == 0)
        out->missing_group = mem_string(group);
    return refuse(out, false,
                  mem_format("there is no log group %s: create it with aws logs create-log-group, "
                             "or set awslogs-create-group so that the first task creates it",
                             group));
}
