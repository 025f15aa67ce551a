#include "server/api/operator/sessions.h"

#include <string.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "proto/level/level.h"
#include "proto/operator.pb-c.h"
#include "proto/operator_machines.pb-c.h"
#include "server/api/ecs/api.h"
#include "server/api/logs/api.h"
#include "server/api/logs/names.h"
#include "server/base/err.h"
#include "server/model/arn/arn.h"

#define READ_LOGS "logs:GetLogEvents"
#define EXECUTE   "ecs:ExecuteCommand"

enum { TASKS_MAX = 100 }; /* Per logs request. */

/* ---- the Question message */

static Ask__Question__WhatCase kind_of(const ProtobufCMessageDescriptor *type)
{
    if (type == &operator__read_task_logs_request__descriptor)
        return ASK__QUESTION__WHAT_LOGS;
    if (type == &operator__exec_in_task_request__descriptor)
        return ASK__QUESTION__WHAT_EXEC;
    if (type == &operator__describe_machine_request__descriptor)
        return ASK__QUESTION__WHAT_DESCRIBE;
    if (type == &operator__reboot_machine_request__descriptor)
        return ASK__QUESTION__WHAT_REBOOT;
    return type == &operator__check_worker_request__descriptor ? ASK__QUESTION__WHAT_CHECK
                                                               : ASK__QUESTION__WHAT_TOP;
}

static bool is_valid_for(const Ask__Question *question, Ask__Question__WhatCase kind)
{
    if (question->what_case != kind)
        return false;
    if (kind == ASK__QUESTION__WHAT_LOGS)
        return question->logs->n_tasks <= TASKS_MAX;
    return kind != ASK__QUESTION__WHAT_EXEC || !*question->worker;
}

Ask__Question *session_question(const ProtobufCMessage *request)
{
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(request->descriptor, "question");
    const ProtobufCBinaryData packed =
        message_const_member(request, ProtobufCBinaryData, field->offset);
    Ask__Question *question = ask__question__unpack(&unpacking, packed.len, packed.data);

    if (!question)
        return NULL;
    if (!is_valid_for(question, kind_of(request->descriptor))) {
        message_free(&question->base);
        return NULL;
    }
    level_trim(&levels_known, levels_known.highest, &question->base);
    return question;
}

void validate_session(struct check *check, const void *request)
{
    scope(message_free) ProtobufCMessage *question = (ProtobufCMessage *)session_question(request);

    if (!question)
        check_parameter(check, "question is missing, or does not match this operation.");
}

/* ---- tasks */

/* A task in the tables, with the records that policies need. */
struct task_info {
    State__Task *task;
    State__Cluster *cluster;
    State__TaskDefinition *definition;
    State__Service *service; /* NULL for a standalone task. */
};

static void task_info_fini(struct task_info *task_info)
{
    task_record_free(task_info->task);
    cluster_record_free(task_info->cluster);
    task_definition_record_free(task_info->definition);
    service_record_free(task_info->service);
}

static void task_info_fini_scoped(struct task_info *task_info)
{
    task_info_fini(task_info);
}

/* Returns 0, TABLE_ABSENT or -errno. */
static int read_task_info(struct txn *txn, const char *id, struct task_info *out)
{
    uint64_t seq;
    int r = id_is_valid(id) ? table_task_seq(txn, id, &seq) : TABLE_ABSENT;

    if (r == 0)
        r = table_task(txn, seq, &out->task);
    if (r == 0)
        r = table_cluster(txn, out->task->cluster_seq, &out->cluster);
    if (r == 0)
        r = table_task_definition(txn, out->task->family, out->task->revision, &out->definition);
    if (r != 0)
        return r < 0 ? err_up(r) : TABLE_ABSENT;
    if (out->task->service_seq != 0)
        r = table_service(txn, out->task->service_seq, &out->service);
    return r < 0 ? err_up(r) : 0;
}

static const char *requested_cluster(const Ask__Question *question)
{
    return *question->cluster ? question->cluster : "default";
}

/* Require an action on a task or service, with ECS's condition keys for it. */
static int need_member(struct access *access, const char *action, const char *kind,
                       const char *cluster, const char *name)
{
    const char *arn = access_arn(access, "ecs", "%s/%s/%s", kind, cluster, name);

    return err_up(access_ecs_keys(access, access_action(access, action, arn), cluster));
}

/* ---- logs */

/* Lines that go to a log group need that group's permission. Other lines belong to the task's
 * service, whose name outlasts its tasks, or else to the task. `logging` may be NULL. */
static int need_lines(struct access *access, const struct task_info *task_info,
                      const char *container, const Ecs__LogConfiguration *logging)
{
    const char *group = log_group_of_container(logging), *cluster = task_info->cluster->name;
    const char *id = task_info->task ? task_info->task->id : "*";
    scope(text_free) char *stream = group ? log_stream_of_container(logging, container, id) : NULL;

    if (group)
        return err_up(access_log_stream(access, READ_LOGS, group, stream));
    return err_up(task_info->service
                      ? need_member(access, READ_LOGS, "service", cluster, task_info->service->name)
                      : need_member(access, READ_LOGS, "task", cluster, id));
}

/* `requested` is a container name, or "" for all. */
static int need_containers(struct access *access, const struct task_info *task_info,
                           const char *requested)
{
    const Ecs__RegisterTaskDefinitionRequest *spec = task_info->definition->spec;
    bool is_found = false;
    int r = 0;

    for (size_t i = 0; i < spec->n_container_definitions && r == 0; i++) {
        const Ecs__ContainerDefinition *container = spec->container_definitions[i];

        if (*requested && strcmp(container->name, requested) != 0)
            continue;
        is_found = true;
        r = need_lines(access, task_info, container->name, container->log_configuration);
    }
    return err_up(is_found ? r : need_lines(access, task_info, requested, NULL));
}

/* Collect the permissions needed to read the logs of the task with this full id. `container` is ""
 * for all containers. The owner of a removed task's lines is no longer known, so reading them needs
 * access to all resources. */
static int access_task_logs(struct access *access, const char *id, const char *container)
{
    scope(task_info_fini) struct task_info task_info = {0};
    int r = read_task_info(access->txn, id, &task_info);

    if (r < 0)
        return err_up(r);
    if (task_info.definition)
        return err_up(need_containers(access, &task_info, container));
    access_action(access, READ_LOGS, "*");
    return err_up(access_any(access));
}

/* Read a service with its primary deployment's definition, and without a task. Returns 0,
 * TABLE_ABSENT or -errno. */
static int read_service_info(struct txn *txn, const char *path, struct task_info *out)
{
    scope(deployment_record_free) State__Deployment *deployment = NULL;
    const size_t len = strcspn(path, "/");
    scope(text_free) char *cluster = mem_format("%.*s", (int)len, path);
    int r = name_is_valid(cluster) && path[len] && name_is_valid(path + len + 1)
                ? table_cluster_by_name(txn, cluster, &out->cluster)
                : TABLE_ABSENT;

    if (r == 0)
        r = table_service_by_name(txn, out->cluster->seq, path + len + 1, &out->service);
    if (r == 0)
        r = table_deployment(txn, out->service->seq, out->service->primary_deployment_seq,
                             &deployment);
    if (r == 0)
        r = table_task_definition(txn, deployment->family, deployment->revision, &out->definition);
    return r < 0 ? err_up(r) : r;
}

int access_service_logs(struct access *access, const void *subject)
{
    scope(task_info_fini) struct task_info task_info = {0};
    int r = subject ? read_service_info(access->txn, subject, &task_info) : TABLE_ABSENT;

    if (r == 0)
        return err_up(need_containers(access, &task_info, ""));
    access_action(access, READ_LOGS,
                  subject ? access_arn(access, "ecs", "service/%s", (const char *)subject) : "*");
    return r < 0 ? err_up(r) : 0;
}

/* A request that names no task gets at most a list of a service's tasks, with the last error in
 * their output. */
static int need_named(struct access *access, const Ask__Question *question)
{
    const char *cluster = requested_cluster(question);
    uint64_t seq;
    int r = id_is_valid(question->task) ? table_task_seq(access->txn, question->task, &seq)
                                        : TABLE_ABSENT;

    if (r < 0)
        return err_up(r);
    if (r == 0 || *question->worker)
        return err_up(access_task_logs(access, question->task, question->container));
    r = need_member(access, "ecs:DescribeServices", "service", cluster, question->task);
    if (r < 0 || !question->logs->list)
        return err_up(r);
    return err_up(
        access_service_logs(access, access_text(access, "%s/%s", cluster, question->task)));
}

int access_read_task_logs(struct access *access)
{
    const Ask__Question *question = access->subject;
    int r = question ? need_named(access, question) : access_any(access);

    for (size_t i = 0; question && i < question->logs->n_tasks && r == 0; i++)
        r = access_task_logs(access, question->logs->tasks[i], question->container);
    return err_up(r);
}

/* GetTaskOutput needs the same permissions as a session that reads the same lines. */
int access_get_task_output(struct access *access)
{
    const Operator__GetTaskOutputRequest *request = (const void *)access->request;
    int r = 0;

    for (size_t i = 0; i < request->n_tasks && r == 0; i++)
        r = access_task_logs(access, request->tasks[i]->task, "");
    return err_up(r);
}

/* ---- exec */

/* Return the container's name, which may be omitted if the task has only one, or NULL if it is
 * unknown. */
static const char *container_name_of(struct access *access, const Ask__Question *question,
                                     const State__TaskDefinition *definition)
{
    if (*question->container)
        return question->container;
    return definition && definition->spec->n_container_definitions == 1
               ? access_text(access, "%s", definition->spec->container_definitions[0]->name)
               : NULL;
}

/* As in ECS, both the task and its cluster must be allowed. */
int access_exec_in_task(struct access *access)
{
    const Ask__Question *question = access->subject;
    scope(task_info_fini) struct task_info task_info = {0};
    const char *cluster, *arns[2];
    int r = question ? read_task_info(access->txn, question->task, &task_info) : 0;

    if (r < 0 || !question)
        return r < 0 ? err_up(r) : access_any(access);
    cluster = task_info.cluster ? task_info.cluster->name : requested_cluster(question);
    arns[0] = access_arn(access, "ecs", "task/%s/%s", cluster, question->task);
    arns[1] = access_arn(access, "ecs", "cluster/%s", cluster);
    for (size_t i = 0; i < 2 && r >= 0; i++) {
        struct access_need *need = access_action(access, EXECUTE, arns[i]);

        access_key(access, need, "ecs:task", arns[0]);
        access_key(access, need, "ecs:container-name",
                   container_name_of(access, question, task_info.definition));
        r = access_ecs_keys(access, need, cluster);
    }
    return err_up(r < 0 ? r : access_task_command(access, task_info.task, task_info.definition));
}
