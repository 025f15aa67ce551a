/*
 * IAM requirements of task definitions and of the calls that start tasks: iam:PassRole for their
 * roles and, without an execution role, the caller's own permissions for whatever workers fetch.
 */
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/application_autoscaling/names.h"
#include "server/api/ecs/access_internal.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/definition/pin.h"
#include "server/api/ecs/express/express.h"
#include "server/api/ecs/task/task_role.h"
#include "server/api/secretsmanager/api.h"
#include "server/api/ssm/api.h"
#include "server/api/ssm/tables.h"
#include "server/api/state/tables.h"
#include "server/api/text.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/arn/arn.h"
#include "server/model/logs/firelens.h"
#include "server/model/task/secret.h"
#include "server/model/task/secret_file.h"
#include "server/services/s3/api/api.h"

#define TASKS "ecs-tasks.amazonaws.com"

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

/* ---- what workers fetch */

int access_value(struct access *access, const char *value_from)
{
    scope(secret_reference_fini) struct secret_reference reference = {0};
    State__Parameter *parameter = NULL;
    int r = 0;

    secret_reference_read(value_from, &reference);
    if (!reference.is_arn)
        r = parameter_find(access->txn, value_from, &parameter);
    if (!reference.is_arn && (r == 0 || reference.is_parameter))
        r = access_parameter(access, "ssm:GetParameters", value_from);
    else if (r >= 0)
        r = access_secret(access, "secretsmanager:GetSecretValue", value_from);
    if (parameter)
        state__parameter__free_unpacked(parameter, NULL);
    return r < 0 ? err_up(r) : 0;
}

static int need_secrets(struct access *access, Ecs__Secret *const *secrets, size_t count,
                        const Ecs__RepositoryCredentials *registry)
{
    int r = 0;

    for (size_t i = 0; i < count && r == 0; i++)
        if (secrets[i]->value_from && !secret_file_image(secrets[i]))
            r = access_value(access, secrets[i]->value_from);
    if (registry && registry->credentials_parameter && r == 0)
        r = access_value(access, registry->credentials_parameter);
    return err_up(r);
}

static int need_file(struct access *access, const char *arn)
{
    const char *object = arn ? arn_resource_part(arn, "s3") : NULL;

    return object ? err_up(access_s3_file(access, object)) : 0;
}

/* Require access to the files and secrets that workers fetch for a container. */
static int need_fetched(struct access *access, const Ecs__ContainerDefinition *container)
{
    const Ecs__LogConfiguration *logging = firelens_logging(container);
    int r = 0;

    for (size_t i = 0; i < container->n_environment_files && r == 0; i++)
        r = need_file(access, container->environment_files[i]->value);
    if (r == 0)
        r = need_file(access, firelens_object(container));
    if (r == 0)
        r = need_secrets(access, container->secrets, container->n_secrets,
                         container->repository_credentials);
    if (r == 0 && logging)
        r = need_secrets(access, logging->secret_options, logging->n_secret_options, NULL);
    return err_up(r);
}

static int need_all_fetched(struct access *access, const Ecs__RegisterTaskDefinitionRequest *spec)
{
    int r = 0;

    for (size_t i = 0; i < spec->n_container_definitions && r == 0; i++)
        r = need_fetched(access, spec->container_definitions[i]);
    return err_up(r);
}

/* Check whether the execution role is missing. If so, the caller's own permissions must cover what
 * tasks are given. */
static int lacks_role(struct access *access, const char *role_arn, bool *out)
{
    scope(identity_record_free) State__Identity *role = NULL;
    int r = task_role(access->txn, text_or(role_arn, ""), &role);

    *out = !role;
    return r < 0 ? err_up(r) : 0;
}

/* ---- roles */

/* Return the role that tasks will run with for this member: the override if there is one, otherwise
 * the definition's. */
static const char *role_of(const char *member, const ProtobufCMessage *overrides,
                           const State__TaskDefinition *definition)
{
    const char *role = overrides ? access_text_in(overrides, member) : NULL;

    return role || !definition || !definition->spec
               ? role
               : access_text_in(&definition->spec->base, member);
}

static int pass_roles(struct access *access, const ProtobufCMessage *overrides,
                      const State__TaskDefinition *definition)
{
    int r = access_pass_role(access, role_of("task_role_arn", overrides, definition), TASKS);

    if (r == 0)
        r = access_pass_role(access, role_of("execution_role_arn", overrides, definition), TASKS);
    return err_up(r);
}

int access_definition_roles(struct access *access, const char *text)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    const char *arn;
    int r = text ? find_definition_to_run(access, text, &arn, &definition) : 0;

    return r < 0 ? err_up(r) : err_up(pass_roles(access, NULL, definition));
}

int access_definition_start(struct access *access, const char *text, State__TaskDefinition **out)
{
    struct access_need *need;
    const char *arn;
    int r = find_definition_to_run(access, text, &arn, out);

    if (r < 0)
        return err_up(r);
    need = access_action(access, "ecs:RunTask", arn);
    access_key(access, need, "ecs:task-definition", arn);
    return err_up(access_ecs_keys(access, need, "default"));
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
    bool checks_caller;
    int r = lacks_role(access, request->execution_role_arn, &checks_caller);

    access_ecs_size(access, request->cpu, request->memory);
    access_key(access, &access->request_keys, "ecs:privileged",
               is_privileged(request) ? "true" : "false");
    access_need(access, access_arn(access, "ecs", "task-definition/%s:*", request->family));
    if (r == 0)
        r = pass_roles(access, access->request, NULL);
    return r == 0 && checks_caller ? err_up(need_all_fetched(access, request)) : err_up(r);
}

/* An override could replace an execution role that denies the definition's secrets with a
 * nonexistent one, so in that case check the caller's own permissions. */
static int need_overridden(struct access *access, const ProtobufCMessage *overrides,
                           const State__TaskDefinition *definition)
{
    const char *role = access_text_in(overrides, "execution_role_arn");
    bool checks_caller = false;
    int r = role && definition && definition->spec ? lacks_role(access, role, &checks_caller) : 0;

    return r == 0 && checks_caller ? err_up(need_all_fetched(access, definition->spec)) : err_up(r);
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
    if (r == 0)
        r = pass_roles(access, overrides, definition);
    if (r == 0 && overrides)
        r = need_overridden(access, overrides, definition);
    return err_up(r);
}

/* An Express service's container goes into a task definition and needs the same permissions. A new
 * container runs with the service's roles unless the request names others. The same goes for the
 * current container when its execution role is replaced. */
int access_express(struct access *access)
{
    const Ecs__ExpressGatewayContainer *container =
        (const void *)request_part(access, "primary_container");
    const char *arn = container || access_member(access, "execution_role_arn")
                          ? access_member(access, "service_arn")
                          : NULL;
    scope(express_fini) struct express current = {0};
    struct scaling_resource names;
    bool checks_caller = false;
    int r = arn && scaling_resource_parse(arn_resource_part(arn, "ecs"), &names)
                ? express_read(access->txn, names.cluster, names.service, &current)
                : 0;

    if (r < 0)
        return err_up(r);
    access_ecs_size(access, access_member(access, "cpu"), access_member(access, "memory"));
    r = access_service(access);
    if (r == 0)
        r = pass_roles(access, access->request, current.definition);
    if (r == 0)
        r = need_overridden(access, access->request, current.definition);
    if (r == 0 && container)
        r = lacks_role(access, role_of("execution_role_arn", access->request, current.definition),
                       &checks_caller);
    if (r == 0 && checks_caller)
        r = need_secrets(access, container->secrets, container->n_secrets,
                         container->repository_credentials);
    return err_up(r);
}
