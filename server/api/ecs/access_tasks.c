/*
 * IAM requirements of task definitions and of the calls that start tasks: iam:PassRole for their
 * roles, and the rights to what they are given (task_rights.h).
 */
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/application_autoscaling/names.h"
#include "server/api/ecs/access_internal.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/definition/pin.h"
#include "server/api/ecs/express/express.h"
#include "server/api/ecs/express/infrastructure.h"
#include "server/api/ecs/task/task_role.h"
#include "server/api/ecs/task_rights.h"
#include "server/api/state/tables.h"
#include "server/api/text.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/migrations/state/levels.h"
#include "server/model/arn/arn.h"

/* A family without a revision means its newest revision. If the definition exists, the caller frees
 * *out. */
static int find_definition(struct access *access, const char *text, const char **out_arn,
                           State__TaskDefinition **out)
{
    scope(text_free) char *family = NULL;
    uint32_t revision;
    int r;

    *out_arn = "*";
    if (arn_parse_task_definition(text, &family, &revision) != 0)
        return 0;
    r = revision ? table_task_definition(access->txn, family, revision, out)
                 : table_task_definition_newest(access->txn, family, out);
    if (r < 0)
        return err_up(r);
    *out_arn = access_arn(access, "ecs", "task-definition/%s:%u", family,
                          r == 0 ? (*out)->revision : revision);
    return 0;
}

/* The same for a definition that the call will run. Its roles are known only if it is found and its
 * revision is pinned. */
static int find_definition_to_run(struct access *access, const char *text, const char **out_arn,
                                  State__TaskDefinition **out)
{
    int r = find_definition(access, text, out_arn, out);

    access->is_definition_missing =
        *out ? definition_is_unpinned(text) : strcmp(*out_arn, "*") != 0;
    return err_up(r);
}

static const ProtobufCMessage *request_part(const struct access *access, const char *name)
{
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(access->request->descriptor, name);

    return field ? message_const_member(access->request, ProtobufCMessage *, field->offset) : NULL;
}

/* ---- tasks */

/* Return the task that runs if `overrides`, which may be NULL, replace the definition's roles. A
 * role that does not exist must not replace one that denies the definition's secrets. */
static struct task_rights task_with(const State__TaskDefinition *definition,
                                    const ProtobufCMessage *overrides)
{
    struct task_rights task = task_rights_of(definition ? definition->spec : NULL);
    const char *execution_role = overrides ? access_text_in(overrides, "execution_role_arn") : NULL;

    task.is_new = execution_role != NULL;
    task.execution_role = text_or(execution_role, task.execution_role);
    if (overrides)
        task.task_role = text_or(access_text_in(overrides, "task_role_arn"), task.task_role);
    return task;
}

static int need_task(struct access *access, struct task_rights task)
{
    int r = access_pass_role(access, task.task_role, TASKS_PRINCIPAL);

    if (r == 0)
        r = access_pass_role(access, task.execution_role, TASKS_PRINCIPAL);
    return err_up(r < 0 ? r : access_task_rights(access, task));
}

int access_definition_tasks(struct access *access, const char *text)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    const char *arn;
    int r = text ? find_definition_to_run(access, text, &arn, &definition) : 0;

    return r < 0 ? err_up(r) : err_up(need_task(access, task_with(definition, NULL)));
}

int access_definition_start(struct access *access, const char *text)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    struct access_need *need;
    const char *arn;
    int r = find_definition_to_run(access, text, &arn, &definition);

    if (r < 0)
        return err_up(r);
    need = access_action(access, "ecs:RunTask", arn);
    access_key(access, need, "ecs:task-definition", arn);
    r = access_ecs_keys(access, need, "default");
    return err_up(r < 0 ? r : access_task_rights(access, task_with(definition, NULL)));
}

int access_definition_target(struct access *access, const char *text, bool has_overrides)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    struct task_rights task;
    const char *arn;
    int r = text ? find_definition(access, text, &arn, &definition) : 0;

    if (r < 0 || !text)
        return err_up(r);
    task = task_with(definition, NULL);
    task.may_lose_roles = has_overrides;
    r = access_task_rights(access, task);
    if (has_overrides && (!definition || definition_is_unpinned(text)))
        access_any_task_rights(access);
    return err_up(r);
}

int access_task_command(struct access *access, const State__Task *task,
                        const State__TaskDefinition *definition)
{
    struct task_rights rights =
        task_with(definition, task && task->overrides ? &task->overrides->base : NULL);

    rights.is_new = false;
    return err_up(access_task_rights(access, rights));
}

static int need_deployment(void *access, const State__Deployment *deployment)
{
    return err_up(access_definition_tasks(
        access, access_text(access, "%s:%u", deployment->family, deployment->revision)));
}

int access_deployed_tasks(struct access *access, uint64_t service_seq)
{
    return err_up(table_deployments(access->txn, service_seq, need_deployment, access));
}

int access_enabling_commands(struct access *access)
{
    const Ecs__UpdateServiceRequest *request = (const void *)access->request;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    scope(service_record_free) State__Service *service = NULL;
    scope(text_free) char *name = NULL;
    int r;

    if (access->request->descriptor != &ecs__update_service_request__descriptor ||
        !request->enable_execute_command ||
        settings_are_before(access->settings, LEVEL_TASK_RIGHTS) ||
        arn_parse_member(request->service, "service", &name) != 0)
        return 0;
    r = table_cluster_by_name(access->txn, text_or(access_ecs_cluster_name(access), "default"),
                              &cluster);
    if (r == 0)
        r = table_service_by_name(access->txn, cluster->seq, name, &service);
    if (r == 0 && !(service->spec && service->spec->enable_execute_command))
        r = access_deployed_tasks(access, service->seq);
    return r < 0 ? err_up(r) : 0;
}

int access_ecs_definition_keys(struct access *access, const char *text)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    const char *arn;
    int r;

    if (!text || !access_wants(access, "ecs:task-"))
        return 0;
    r = find_definition(access, text, &arn, &definition);
    if (r < 0)
        return err_up(r);
    access_key(access, &access->request_keys, "ecs:task-definition", arn);
    if (definition && definition->spec)
        access_ecs_size(access, definition->spec->cpu, definition->spec->memory);
    return 0;
}

/* ---- operations */

int access_definitions(struct access *access)
{
    const Ecs__DeleteTaskDefinitionsRequest *request = (const void *)access->request;
    int r = 0;

    for (size_t i = 0; i < request->n_task_definitions && r == 0; i++) {
        scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
        const char *arn;

        r = find_definition(access, request->task_definitions[i], &arn, &definition);
        if (r == 0)
            r = access_ecs_resource(access, arn);
    }
    return err_up(r);
}

static bool is_privileged(const Ecs__RegisterTaskDefinitionRequest *spec)
{
    for (size_t i = 0; i < spec->n_container_definitions; i++)
        if (spec->container_definitions[i]->privileged)
            return true;
    return false;
}

int access_register_task_definition(struct access *access)
{
    const Ecs__RegisterTaskDefinitionRequest *request = (const void *)access->request;
    struct task_rights task = task_rights_of(request);

    access_ecs_size(access, request->cpu, request->memory);
    access_key(access, &access->request_keys, "ecs:privileged",
               is_privileged(request) ? "true" : "false");
    access_need(access, access_arn(access, "ecs", "task-definition/%s:*", request->family));
    task.is_new = true;
    return err_up(need_task(access, task));
}

/* For RunTask and StartTask, the resource is the task definition. */
int access_run_task(struct access *access)
{
    const ProtobufCMessage *overrides = request_part(access, "overrides");
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    const char *arn;
    int r =
        find_definition_to_run(access, access_member(access, "task_definition"), &arn, &definition);

    if (r == 0)
        r = access_ecs_request_keys(access);
    if (r < 0)
        return err_up(r);
    access->created =
        access_arn(access, "ecs", "task/%s/*", text_or(access_ecs_cluster_name(access), "default"));
    access_key(access, &access->request_keys, "ecs:task-definition", arn);
    r = access_ecs_resource(access, arn);
    return err_up(r < 0 ? r : need_task(access, task_with(definition, overrides)));
}

/* An Express service's container goes into a task definition, and needs the same permissions. */
static int need_container(struct access *access, struct task_rights task,
                          const Ecs__ExpressGatewayContainer *express)
{
    Ecs__RegisterTaskDefinitionRequest spec = ECS__REGISTER_TASK_DEFINITION_REQUEST__INIT;
    Ecs__ContainerDefinition container = ECS__CONTAINER_DEFINITION__INIT, *only = &container;

    container.image = express->image;
    container.repository_credentials = express->repository_credentials;
    container.secrets = express->secrets;
    container.n_secrets = express->n_secrets;
    spec.container_definitions = &only;
    spec.n_container_definitions = 1;
    task.spec = &spec;
    task.is_new = true;
    return err_up(access_task_rights(access, task));
}

/* A new container or role joins whatever the request does not replace in the current definition. */
int access_express(struct access *access)
{
    const Ecs__ExpressGatewayContainer *container =
        (const void *)request_part(access, "primary_container");
    const char *arn = container || access_member(access, "execution_role_arn") ||
                              access_member(access, "task_role_arn")
                          ? access_member(access, "service_arn")
                          : NULL;
    scope(express_fini) struct express current = {0};
    struct scaling_resource names;
    struct task_rights task;
    int r = arn && scaling_resource_parse(arn_resource_part(arn, "ecs"), &names)
                ? express_read(access->txn, names.cluster, names.service, &current)
                : 0;

    if (r < 0)
        return err_up(r);
    task = task_with(current.definition, access->request);
    access_ecs_size(access, access_member(access, "cpu"), access_member(access, "memory"));
    r = access_service(access);
    if (r == 0)
        r = need_task(access, task);
    if (r == 0 && container)
        r = need_container(access, task, container);
    return err_up(r < 0 ? r : access_express_infrastructure(access));
}
