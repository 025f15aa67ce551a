#include "server/manager/dispatch/secrets.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "proto/limits/secrets.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/task_rights.h"
#include "server/api/hooks.h"
#include "server/api/iam/service_role.h"
#include "server/api/secretsmanager/value_from.h"
#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/migrations/state/levels.h"
#include "server/model/logs/firelens.h"
#include "server/model/task/secret.h"
#include "server/model/task/secret_file.h"
#include "server/model/task/task_requires.h"

/* ---- authorization */

/* The identity for which secrets are looked up. */
struct requester {
    struct txn *txn;
    const State__Settings *settings;
    struct principal *role; /* The execution role; NULL if it was never created. */
    const char *role_arn;   /* As in the task; "" without a role. */
    uint64_t now_ms;
    Worker__PullResponse *response;
};

/* Check the action that ECS performs as the execution role. If it is denied, sets *out_problem,
 * which the caller frees. */
static int authorize_role(const struct requester *requester, const char *value_from,
                          char **out_problem)
{
    struct access access = {.txn = requester->txn, .settings = requester->settings};
    int r;

    access_put_time(&access, requester->now_ms);
    r = access_value(&access, value_from);
    if (r >= 0 && requester->role)
        r = HOOKS_CALL(access_implied, &access);
    if (r >= 0)
        *out_problem = requester->role ? service_role_refusal(requester->role, &access)
                                       : service_without_role_refusal(&access);
    access_fini(&access);
    return r < 0 ? err_up(r) : 0;
}

/* ---- the secrets of a definition */

/* Bytes of all secret values in the response. */
static size_t size_of(const Worker__PullResponse *response)
{
    size_t size = 0;

    for (size_t i = 0; i < response->n_secrets; i++)
        size += strlen(response->secrets[i]->value) + response->secrets[i]->binary.len;
    return size;
}

const Worker__Secret *dispatch_secret_in(const Worker__PullResponse *response,
                                         const char *value_from, const char *role)
{
    for (size_t i = 0; i < response->n_secrets; i++)
        if (strcmp(response->secrets[i]->value_from, value_from) == 0 &&
            strcmp(response->secrets[i]->execution_role, role) == 0)
            return response->secrets[i];
    return NULL;
}

static int add_secret(void *context, const char *value_from)
{
    const struct requester *requester = context;
    Worker__PullResponse *response = requester->response;
    struct found_value found = {0};
    Worker__Secret *secret;
    int r = 0;

    if (dispatch_secret_in(response, value_from, requester->role_arn))
        return 0;
    if (size_of(response) > LIMIT_SECRETS_SENT_BYTES)
        found.problem =
            mem_format("too many large secrets: those of a task, and the variables of all tasks "
                       "that start on a worker at once, must have at most %u MiB",
                       LIMIT_SECRETS_SENT_BYTES >> 20);
    else
        r = authorize_role(requester, value_from, &found.problem);
    if (r >= 0 && !found.problem)
        r = value_from_find(requester->txn, value_from, &found);
    if (r < 0)
        return err_up(r);
    secret = mem_new(Worker__Secret);
    worker__secret__init(secret);
    secret->value_from = mem_string(value_from);
    secret->value = found.text ? found.text : mem_string("");
    secret->binary = found.binary;
    secret->problem = found.problem ? found.problem : mem_string("");
    secret->execution_role = mem_string(requester->role_arn);
    response->secrets =
        mem_resize(response->secrets, response->n_secrets + 1, sizeof *response->secrets);
    response->secrets[response->n_secrets++] = secret;
    return 0;
}

int dispatch_each_secret(const Ecs__RegisterTaskDefinitionRequest *definition,
                         int (*each)(void *context, const char *value_from), void *context)
{
    int r = 0;

    for (size_t i = 0; i < definition->n_container_definitions; i++) {
        const Ecs__ContainerDefinition *container = definition->container_definitions[i];
        const Ecs__RepositoryCredentials *registry = container->repository_credentials;
        const Ecs__LogConfiguration *logging = firelens_logging(container);

        for (size_t j = 0; j < container->n_secrets && r == 0; j++)
            if (container->secrets[j]->value_from && !secret_file_image(container->secrets[j]))
                r = each(context, container->secrets[j]->value_from);
        for (size_t j = 0; logging && j < logging->n_secret_options && r == 0; j++)
            if (logging->secret_options[j]->value_from)
                r = each(context, logging->secret_options[j]->value_from);
        if (registry && registry->credentials_parameter && r == 0)
            r = each(context, registry->credentials_parameter);
    }
    return err_up(r);
}

int dispatch_find_role(struct txn *txn, const State__Settings *settings,
                       const struct secrets_wanted *wanted, struct principal **out)
{
    int r = service_role_find(txn, settings, wanted->execution_role, out);

    if (r > 0) /* An override with a nonexistent role does not bypass the definition's role. */
        r = service_role_find(txn, settings, wanted->definition->execution_role_arn, out);
    return r < 0 ? err_up(r) : 0;
}

int dispatch_add_secrets(struct txn *txn, const State__Settings *settings,
                         const struct secrets_wanted *wanted, uint64_t now_ms,
                         Worker__PullResponse *response)
{
    scope(principal_free) struct principal *role = NULL;
    struct requester requester = {
        .txn = txn, .settings = settings, .role_arn = "", .now_ms = now_ms, .response = response};
    int r;

    if (!task_definition_uses_secrets(wanted->definition))
        return 0;
    r = dispatch_find_role(txn, settings, wanted, &role);
    if (r < 0)
        return err_up(r);
    if (role) {
        requester.role = role;
        requester.role_arn = wanted->execution_role ? wanted->execution_role : "";
    }
    return err_up(dispatch_each_secret(wanted->definition, add_secret, &requester));
}

int dispatch_check_role(struct txn *txn, const State__Settings *settings,
                        const struct secrets_wanted *wanted, uint64_t now_ms, char **out_error)
{
    const struct role_use use = {
        .collect = access_task_values, .subject = wanted->definition, .service = TASKS_PRINCIPAL};
    scope(principal_free) struct principal *role = NULL;
    bool is_unchecked = true;
    int r = settings_are_before(settings, LEVEL_TASK_RIGHTS)
                ? 0
                : dispatch_find_role(txn, settings, wanted, &role);

    if (role)
        r = service_role_is_unchecked(txn, role, &is_unchecked);
    if (r == 0 && !is_unchecked)
        r = service_role_check(txn, settings, now_ms, role, use, out_error);
    return err_up(r);
}

bool dispatch_secrets_fit(const Ecs__RegisterTaskDefinitionRequest *definition,
                          const Worker__PullResponse *response)
{
    size_t used = size_of(response), count = 0;

    for (size_t i = 0; i < definition->n_container_definitions; i++) {
        const Ecs__ContainerDefinition *container = definition->container_definitions[i];
        const Ecs__LogConfiguration *logging = firelens_logging(container);

        count += container->n_secrets + (container->repository_credentials != NULL) +
                 (logging ? logging->n_secret_options : 0);
    }
    return used == 0 || used + count * LIMIT_SECRET_BYTES <= LIMIT_SECRETS_SENT_BYTES;
}
