#include "server/api/ecs/task_rights.h"

#include <string.h>

#include "server/api/ecs/api.h"
#include "server/api/ecs/task/task_role.h"
#include "server/api/hooks.h"
#include "server/api/iam/service_role.h"
#include "server/api/secretsmanager/api.h"
#include "server/api/secretsmanager/tables.h"
#include "server/api/ssm/api.h"
#include "server/api/ssm/names.h"
#include "server/api/ssm/tables.h"
#include "server/api/text.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/migrations/state/levels.h"
#include "server/model/arn/arn.h"
#include "server/model/logs/firelens.h"
#include "server/model/task/secret.h"
#include "server/model/task/secret_file.h"
#include "server/model/task/volume.h"
#include "server/services/s3/api/api.h"

#define READ_SECRET    "secretsmanager:GetSecretValue"
#define READ_PARAMETER "ssm:GetParameters"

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
        r = access_parameter(access, READ_PARAMETER, value_from);
    else if (r >= 0)
        r = access_secret(access, READ_SECRET, value_from);
    if (parameter)
        state__parameter__free_unpacked(parameter, NULL);
    return r < 0 ? err_up(r) : 0;
}

/* A parameter that does not exist yet can get any tags. */
static int need_parameter(struct access *access, const char *value_from)
{
    scope(parameter_record_free) State__Parameter *parameter = NULL;
    int r = access_parameter(access, READ_PARAMETER, value_from);

    if (r == 0)
        r = parameter_find(access->txn, value_from, &parameter);
    if (r > 0)
        access->last->has_unknown_tags = true;
    return r < 0 ? err_up(r) : 0;
}

/* A secret that does not exist yet can get any suffix and any tags. */
static int need_secret(struct access *access, const char *value_from,
                       const struct secret_reference *reference)
{
    scope(secret_record_free) State__Secret *secret = NULL;
    int r = access_secret(access, READ_SECRET, value_from);

    if (r == 0)
        r = secret_find(access->txn, reference, &secret);
    if (r <= 0)
        return err_up(r);
    r = access_secret(access, READ_SECRET, access_text(access, "%s-??????", reference->name));
    access->last->has_unknown_tags = true;
    return err_up(r);
}

/* Require the rights to all that a reference can mean when it is read, later and as the account. A
 * plain name passes between a parameter and a secret as they are created and deleted. */
static int need_all_meanings(struct access *access, const char *value_from)
{
    scope(secret_reference_fini) struct secret_reference reference = {0};
    int r;

    secret_reference_read(value_from, &reference);
    if (!reference.is_arn && strchr(value_from, ':')) /* A parameter's ARN, version or label. */
        return err_up(need_parameter(access, value_from));
    r = need_secret(access, value_from, &reference);
    if (r == 0 && !reference.is_arn && parameter_name_is_valid(value_from))
        r = need_parameter(access, value_from);
    return err_up(r);
}

typedef int value_collector(struct access *access, const char *value_from);

static int need_secrets(struct access *access, value_collector *need, Ecs__Secret *const *secrets,
                        size_t count)
{
    int r = 0;

    for (size_t i = 0; i < count && r == 0; i++)
        if (secrets[i]->value_from && !secret_file_image(secrets[i]))
            r = need(access, secrets[i]->value_from);
    return err_up(r);
}

static int need_file(struct access *access, const char *arn)
{
    const char *object = arn ? arn_resource_part(arn, "s3") : NULL;

    return object ? err_up(access_s3_file(access, object)) : 0;
}

/* Require access to the files and secrets that workers fetch for a container. */
static int need_fetched(struct access *access, value_collector *need,
                        const Ecs__ContainerDefinition *container)
{
    const Ecs__RepositoryCredentials *registry = container->repository_credentials;
    const Ecs__LogConfiguration *logging = firelens_logging(container);
    int r = 0;

    for (size_t i = 0; i < container->n_environment_files && r == 0; i++)
        r = need_file(access, container->environment_files[i]->value);
    if (r == 0)
        r = need_file(access, firelens_object(container));
    if (r == 0)
        r = need_secrets(access, need, container->secrets, container->n_secrets);
    if (r == 0 && registry && registry->credentials_parameter)
        r = need(access, registry->credentials_parameter);
    if (r == 0 && logging)
        r = need_secrets(access, need, logging->secret_options, logging->n_secret_options);
    return err_up(r);
}

static int need_values(struct access *access, value_collector *need,
                       const Ecs__RegisterTaskDefinitionRequest *spec)
{
    int r = 0;

    for (size_t i = 0; i < spec->n_container_definitions && r == 0; i++)
        r = need_fetched(access, need, spec->container_definitions[i]);
    return err_up(r);
}

int access_task_values(struct access *access, const void *subject)
{
    return err_up(need_values(access, access_value, subject));
}

/* ---- what tasks mount */

int access_task_mount(struct access *access, const struct task_rights *task, use_collector *collect,
                      const void *subject)
{
    const char *const roles[] = {task->execution_role, task->task_role};

    if (!task->checks_mounts)
        return 0;
    for (size_t i = 0; i < sizeof roles / sizeof *roles && !task->may_lose_roles; i++) {
        scope(text_free) char *error = NULL;
        int r = service_role_evaluate(
            access->txn, access->settings, access->now_ms,
            (struct role_use){roles[i], collect, subject, .service = TASKS_PRINCIPAL}, &error);

        if (r <= 0 && !error)
            return err_up(r);
    }
    return err_up(collect(access, subject));
}

/* A name stands for the volumes of all clusters and members, since a definition names neither. */
static int need_volume(struct access *access, const void *name)
{
    access_action(access, MOUNT_VOLUME,
                  access_arn(access, "cais", "volume/%s", (const char *)name));
    return 0;
}

static int need_volumes(struct access *access, const struct task_rights *task)
{
    int r = 0;

    for (size_t i = 0; i < task->spec->n_volumes && r == 0; i++) {
        const Ecs__Volume *volume = task->spec->volumes[i];

        if (volume_is_shared(volume))
            r = access_task_mount(access, task, need_volume, text_or(volume->name, ""));
    }
    return err_up(r);
}

/* ---- a whole task */

struct task_rights task_rights_of(const Ecs__RegisterTaskDefinitionRequest *spec)
{
    return (struct task_rights){.spec = spec,
                                .execution_role = spec ? spec->execution_role_arn : NULL,
                                .task_role = spec ? spec->task_role_arn : NULL};
}

int access_task_rights(struct access *access, struct task_rights task)
{
    const bool is_enforced = !settings_are_before(access->settings, LEVEL_TASK_RIGHTS);
    scope(identity_record_free) State__Identity *role = NULL;
    int r = task.spec ? task_role(access->txn, text_or(task.execution_role, ""), &role) : 0;
    bool checks_values;

    if (r < 0 || !task.spec)
        return err_up(r);
    task.checks_mounts = is_enforced && !access->is_invocation;
    checks_values = !role && (task.checks_mounts || task.is_new);
    task.checks_images = is_enforced && checks_values;
    if (checks_values)
        r = need_values(access, is_enforced ? need_all_meanings : access_value, task.spec);
    if (r >= 0)
        r = HOOKS_CALL(access_task, access, &task);
    return err_up(r < 0 ? r : need_volumes(access, &task));
}

void access_any_task_rights(struct access *access)
{
    static const char *const actions[] = {READ_SECRET,
                                          READ_PARAMETER,
                                          "s3:GetObject",
                                          "ecr:BatchGetImage",
                                          "elasticfilesystem:ClientMount",
                                          "elasticfilesystem:ClientWrite",
                                          MOUNT_VOLUME};

    if (settings_are_before(access->settings, LEVEL_TASK_RIGHTS))
        return;
    for (size_t i = 0; i < sizeof actions / sizeof *actions; i++)
        access_action(access, actions[i], "*");
}
