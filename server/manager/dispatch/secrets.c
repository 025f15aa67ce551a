#include "server/manager/dispatch/secrets.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/err.h"
#include "proto/base/mem.h"
#include "proto/limits/secrets.h"
#include "proto/logs/firelens.h"
#include "proto/task/secret.h"
#include "proto/task/task_requires.h"
#include "server/api/ecs/api.h"
#include "server/api/iam/service_role.h"
#include "server/api/secretsmanager/tables.h"
#include "server/api/ssm/tables.h"
#include "server/api/state/tables.h"

/* ---- one secret or parameter: these set *out_value or *out_problem, which the caller frees */

static char *describe_absence(const struct secret_reference *reference)
{
    if (reference->is_arn)
        return mem_string("the managers have no such secret (aws secretsmanager create-secret)");
    if (reference->is_parameter)
        return mem_string("the managers have no such parameter (aws ssm put-parameter)");
    return mem_string("the managers have no such secret (aws secretsmanager create-secret), and no "
                      "such parameter (aws ssm put-parameter)");
}

static char *describe_version(const struct secret_reference *reference)
{
    if (*reference->version || *reference->stage)
        return mem_format("it has no version%s%s%s%s", *reference->version ? " " : "",
                          reference->version, *reference->stage ? " that is " : "",
                          reference->stage);
    return mem_string("it has no value yet (aws secretsmanager put-secret-value)");
}

/* Extract the secret's string, or the JSON member that the reference names. */
static void extract_value(const State__SecretValue *value, const struct secret_reference *reference,
                          char **out_value, char **out_problem)
{
    if (!*value->secret_string) {
        *out_problem = mem_string(
            "its value is binary, but a variable must be text: store it as a SecretString");
        return;
    }
    *out_value = *reference->key ? secret_member(value->secret_string, reference->key)
                                 : mem_string(value->secret_string);
    if (!*out_value)
        *out_problem =
            mem_format("it is not a JSON object with a member \"%.255s\"", reference->key);
}

static int read_version(struct txn *txn, const State__Secret *secret,
                        const struct secret_reference *reference, char **out_value,
                        char **out_problem)
{
    const State__SecretVersion *version =
        secret_version(secret, reference->version, reference->stage);
    State__SecretValue *value = NULL;
    int r = version ? table_get(txn, &secret_value_table,
                                key_text_number(secret->name, version->number), &value)
                    : TABLE_ABSENT;

    if (r < 0)
        return err_up(r);
    if (r > 0) {
        *out_problem = describe_version(reference);
        return 0;
    }
    extract_value(value, reference, out_value, out_problem);
    state__secret_value__free_unpacked(value, NULL);
    return 0;
}

static int read_secret(struct txn *txn, const struct secret_reference *reference, char **out_value,
                       char **out_problem)
{
    State__Secret *secret = NULL;
    int r = reference->is_parameter ? TABLE_ABSENT : secret_find(txn, reference, &secret);

    if (r < 0)
        return err_up(r);
    if (r > 0)
        *out_problem = describe_absence(reference);
    else if (secret->deleted_ms != 0)
        *out_problem = mem_string("it was deleted (aws secretsmanager restore-secret)");
    else
        r = read_version(txn, secret, reference, out_value, out_problem);
    state__secret__free_unpacked(secret, NULL);
    return r < 0 ? err_up(r) : 0;
}

/* As in ECS, a name that is not an ARN means a parameter, or else a secret. */
static int read_stored(struct txn *txn, const char *value_from, char **out_value,
                       char **out_problem)
{
    scope(secret_reference_fini) struct secret_reference reference = {0};
    State__Parameter *parameter;
    int r;

    secret_reference_read(value_from, &reference);
    r = reference.is_arn ? TABLE_ABSENT : parameter_find(txn, value_from, &parameter);
    if (r != 0)
        return r < 0 ? err_up(r) : err_up(read_secret(txn, &reference, out_value, out_problem));
    *out_value = mem_string(parameter->value);
    state__parameter__free_unpacked(parameter, NULL);
    return 0;
}

/* ---- authorization */

/* The identity for which secrets are looked up. */
struct requester {
    struct txn *txn;
    const State__Settings *settings;
    struct principal *role; /* The execution role; NULL if it was never created. */
    const char *role_arn;   /* As in the task; "" without a role. */
};

/* Check the action that ECS performs as the execution role. If it is denied, sets *out_problem,
 * which the caller frees. */
static int authorize_role(const struct requester *requester, const char *value_from,
                          char **out_problem)
{
    struct access access = {.txn = requester->txn, .settings = requester->settings};
    int r = access_value(&access, value_from);

    if (r >= 0)
        *out_problem = service_role_refusal(requester->role, &access);
    access_fini(&access);
    return r < 0 ? err_up(r) : 0;
}

/* ---- the secrets of a definition */

/* Bytes of all secret values in the response. */
static size_t size_of(const Worker__PullResponse *response)
{
    size_t size = 0;

    for (size_t i = 0; i < response->n_secrets; i++)
        size += strlen(response->secrets[i]->value);
    return size;
}

static bool has_secret(const Worker__PullResponse *response, const char *value_from,
                       const char *role)
{
    for (size_t i = 0; i < response->n_secrets; i++)
        if (strcmp(response->secrets[i]->value_from, value_from) == 0 &&
            strcmp(response->secrets[i]->execution_role, role) == 0)
            return true;
    return false;
}

static int add_secret(const struct requester *requester, const char *value_from,
                      Worker__PullResponse *response)
{
    char *value = NULL, *problem = NULL;
    Worker__Secret *secret;
    int r = 0;

    if (!value_from || has_secret(response, value_from, requester->role_arn))
        return 0;
    if (size_of(response) > LIMIT_SECRETS_SENT_BYTES)
        problem = mem_string("too many large secrets are needed on this worker at once: try again");
    else if (requester->role)
        r = authorize_role(requester, value_from, &problem);
    if (r >= 0 && !problem)
        r = read_stored(requester->txn, value_from, &value, &problem);
    if (r < 0)
        return err_up(r);
    secret = mem_new(Worker__Secret);
    worker__secret__init(secret);
    secret->value_from = mem_string(value_from);
    secret->value = value ? value : mem_string("");
    secret->problem = problem ? problem : mem_string("");
    secret->execution_role = mem_string(requester->role_arn);
    response->secrets =
        mem_resize(response->secrets, response->n_secrets + 1, sizeof *response->secrets);
    response->secrets[response->n_secrets++] = secret;
    return 0;
}

static int add_all(const struct requester *requester,
                   const Ecs__RegisterTaskDefinitionRequest *definition,
                   Worker__PullResponse *response)
{
    int r = 0;

    for (size_t i = 0; i < definition->n_container_definitions; i++) {
        const Ecs__ContainerDefinition *container = definition->container_definitions[i];
        const Ecs__RepositoryCredentials *registry = container->repository_credentials;
        const Ecs__LogConfiguration *logging = firelens_logging(container);

        for (size_t j = 0; j < container->n_secrets && r == 0; j++)
            r = add_secret(requester, container->secrets[j]->value_from, response);
        for (size_t j = 0; logging && j < logging->n_secret_options && r == 0; j++)
            r = add_secret(requester, logging->secret_options[j]->value_from, response);
        if (registry && r == 0)
            r = add_secret(requester, registry->credentials_parameter, response);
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
                         const struct secrets_wanted *wanted, Worker__PullResponse *response)
{
    scope(principal_free) struct principal *role = NULL;
    struct requester requester = {.txn = txn, .settings = settings, .role_arn = ""};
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
    return err_up(add_all(&requester, wanted->definition, response));
}
