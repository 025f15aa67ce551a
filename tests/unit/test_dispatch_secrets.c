/* Tests for what a worker receives for a valueFrom: the value, or an error that says how to fix
 * it. */
#include "server/api/iam/tables.h"
#include "server/api/kit/tables_write.h"
#include "server/manager/dispatch/secrets.h"
#include "tests/unit/apply_world.h"

#define TOKEN "0123456789abcdef0123456789abcde"
#define ARN   "arn:aws:secretsmanager:us-east-1:000000000000:secret:"

static void put(const char *name, const char *token, const char *value, bool is_new)
{
    Secrets__CreateSecretRequest create = SECRETS__CREATE_SECRET_REQUEST__INIT;
    Secrets__PutSecretValueRequest put = SECRETS__PUT_SECRET_VALUE_REQUEST__INIT;
    Command__ChangeSecret body = COMMAND__CHANGE_SECRET__INIT;

    create.name = put.secret_id = (char *)name;
    create.client_request_token = put.client_request_token = (char *)token;
    create.secret_string = put.secret_string = (char *)value;
    body.suffix = "AbCdEf";
    if (is_new) {
        body.request_case = COMMAND__CHANGE_SECRET__REQUEST_CREATE_SECRET;
        body.create_secret = &create;
    } else {
        body.request_case = COMMAND__CHANGE_SECRET__REQUEST_PUT_SECRET_VALUE;
        body.put_secret_value = &put;
    }
    APPLY(CHANGE_SECRET, change_secret, &body);
    ck_assert_done();
}

static void put_binary(const char *name)
{
    Secrets__CreateSecretRequest create = SECRETS__CREATE_SECRET_REQUEST__INIT;
    Command__ChangeSecret body = COMMAND__CHANGE_SECRET__INIT;

    create.name = (char *)name;
    create.client_request_token = TOKEN "1";
    create.has_secret_binary = true;
    create.secret_binary = (ProtobufCBinaryData){1, (uint8_t *)"\0"};
    body.suffix = "AbCdEf";
    body.request_case = COMMAND__CHANGE_SECRET__REQUEST_CREATE_SECRET;
    body.create_secret = &create;
    APPLY(CHANGE_SECRET, change_secret, &body);
    ck_assert_done();
}

static void put_parameter(const char *name, const char *value)
{
    Parameters__PutParameterRequest request = PARAMETERS__PUT_PARAMETER_REQUEST__INIT;
    Command__ChangeParameter body = COMMAND__CHANGE_PARAMETER__INIT;

    request.name = (char *)name;
    request.value = (char *)value;
    request.type = "SecureString";
    body.request_case = COMMAND__CHANGE_PARAMETER__REQUEST_PUT_PARAMETER;
    body.put_parameter = &request;
    APPLY(CHANGE_PARAMETER, change_parameter, &body);
    ck_assert_done();
}

static void delete_secret(const char *name)
{
    Secrets__DeleteSecretRequest request = SECRETS__DELETE_SECRET_REQUEST__INIT;
    Command__ChangeSecret body = COMMAND__CHANGE_SECRET__INIT;

    request.secret_id = (char *)name;
    body.request_case = COMMAND__CHANGE_SECRET__REQUEST_DELETE_SECRET;
    body.delete_secret = &request;
    APPLY(CHANGE_SECRET, change_secret, &body);
    ck_assert_done();
}

static const struct {
    const char *value_from, *value, *problem; /* Only one of `value` and `problem` is set. */
} rows[] = {
    {"db", "{\"user\":\"u2\"}", ""},
    {ARN "db-AbCdEf", "{\"user\":\"u2\"}", ""},
    {ARN "db-AbCdEf:user::", "u2", ""},
    {ARN "db-AbCdEf:user:AWSPREVIOUS:", "u1", ""},
    {ARN "db-AbCdEf:user::" TOKEN "1", "u1", ""},
    {ARN "db-AbCdEf:port::", "", "it is not a JSON object with a member \"port\""},
    {ARN "db-AbCdEf::mine:", "", "it has no version that is mine"},
    {ARN "db-AbCdEf:::7", "", "it has no version 7"},
    {ARN "db-GhIjKl", "", "the managers have no such secret (aws secretsmanager create-secret)"},
    {"other", "",
     "the managers have no such secret (aws secretsmanager create-secret), and no such parameter "
     "(aws ssm put-parameter)"},
    {"/prod/url", "a parameter", ""},
    {"arn:aws:ssm:us-east-1:000000000000:parameter/prod/url", "a parameter", ""},
    {"both", "the parameter", ""},
    {ARN "both", "the secret", ""},
    {"empty", "", "it has no value yet (aws secretsmanager put-secret-value)"},
    {"binary", "", "its value is binary, but a variable must be text: store it as a SecretString"},
    {"gone", "", "it was deleted (aws secretsmanager restore-secret)"},
    {"arn:aws:ssm:us-east-1:000000000000:parameter/db", "",
     "the managers have no such parameter (aws ssm put-parameter)"},
};

static Worker__PullResponse *add_as(const char *role, const char *value_from, const char *registry)
{
    Ecs__RegisterTaskDefinitionRequest definition = ECS__REGISTER_TASK_DEFINITION_REQUEST__INIT;
    Ecs__ContainerDefinition container = ECS__CONTAINER_DEFINITION__INIT;
    Ecs__ContainerDefinition *containers[] = {&container, &container};
    Ecs__RepositoryCredentials credentials = ECS__REPOSITORY_CREDENTIALS__INIT;
    Ecs__Secret secret = ECS__SECRET__INIT, *secrets[] = {&secret};
    State__Settings settings = current_settings();
    Worker__PullResponse *response = mem_new(Worker__PullResponse);

    worker__pull_response__init(response);
    secret.value_from = (char *)value_from;
    credentials.credentials_parameter = (char *)registry;
    container.secrets = secrets;
    container.n_secrets = 1;
    container.repository_credentials = registry ? &credentials : NULL;
    definition.container_definitions = containers;
    definition.n_container_definitions = 2;
    ck_assert_int_eq(dispatch_add_secrets(w.txn, &settings,
                                          &(struct secrets_wanted){&definition, role}, 0, response),
                     0);
    return response;
}

static Worker__PullResponse *add(const char *value_from, const char *registry)
{
    return add_as(NULL, value_from, registry);
}

TEST(each_secret_reference_gives_a_value_or_an_error)
{
    put("db", TOKEN "1", "{\"user\":\"u1\"}", true);
    put("db", TOKEN "2", "{\"user\":\"u2\"}", false);
    put("empty", TOKEN "1", NULL, true);
    put("gone", TOKEN "1", "x", true);
    delete_secret("gone");
    put_binary("binary");
    put("both", TOKEN "1", "the secret", true);
    put_parameter("both", "the parameter");
    put_parameter("/prod/url", "a parameter");
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        Worker__PullResponse *response = add(rows[i].value_from, NULL);

        ck_assert_uint_eq(response->n_secrets, 1); /* Both containers refer to the same secret. */
        ck_assert_str_eq(response->secrets[0]->value_from, rows[i].value_from);
        ck_assert_str_eq(response->secrets[0]->value, rows[i].value);
        ck_assert_str_eq(response->secrets[0]->problem, rows[i].problem);
        worker__pull_response__free_unpacked(response, NULL);
    }
}

TEST(a_registry_s_login_is_a_secret_too)
{
    Worker__PullResponse *response;

    put("db", TOKEN "1", "x", true);
    put("login", TOKEN "1", "y", true);
    response = add("db", "login");
    ck_assert_uint_eq(response->n_secrets, 2);
    ck_assert_str_eq(response->secrets[1]->value, "y");
    worker__pull_response__free_unpacked(response, NULL);
}

#define ROLE(name) "arn:aws:iam::000000000000:role/" name

/* Create a role that may read secrets under app/ and parameters under /app. */
static void put_role(void)
{
    State__Identity role = STATE__IDENTITY__INIT;
    State__InlinePolicy policy = STATE__INLINE_POLICY__INIT, *policies[] = {&policy};

    policy.name = "own";
    policy.document =
        "{\"Version\":\"2012-10-17\",\"Statement\":{\"Effect\":\"Allow\",\"Action\":"
        "[\"secretsmanager:GetSecretValue\",\"ssm:GetParameters\"],\"Resource\":"
        "[\"arn:aws:secretsmanager:*:*:secret:app/*\",\"arn:aws:ssm:*:*:parameter/app/*\"]}}";
    role.kind = STATE__IDENTITY_KIND__IDENTITY_ROLE;
    role.name = "execution";
    role.path = "/";
    role.policies = policies;
    role.n_policies = 1;
    ck_assert_int_eq(table_put(w.txn, &identity_table, &role), 0);
}

TEST(an_execution_role_has_to_allow_it)
{
    static const struct {
        /* The action that the role does not allow. */
        const char *role, *value_from, *value, *refused;
    } asked[] = {
        {ROLE("execution"), "app/db", "x", ""},
        {ROLE("execution"), "/app/url", "z", ""},
        {ROLE("execution"), "db", "", "secretsmanager:GetSecretValue"},
        {ROLE("execution"), "/url", "", "ssm:GetParameters"},
        {ROLE("nobody"), "db", "y", ""}, /* A role that was never created restricts nothing. */
        {NULL, "db", "y", ""},
    };

    put_role();
    put("app/db", TOKEN "1", "x", true);
    put("db", TOKEN "1", "y", true);
    put_parameter("/app/url", "z");
    put_parameter("/url", "z");
    for (size_t i = 0; i < sizeof asked / sizeof *asked; i++) {
        Worker__PullResponse *response = add_as(asked[i].role, asked[i].value_from, NULL);

        ck_assert_str_eq(response->secrets[0]->value, asked[i].value);
        ck_assert_ptr_nonnull(strstr(response->secrets[0]->problem, asked[i].refused));
        ck_assert_int_eq(*response->secrets[0]->problem != 0, *asked[i].refused != 0);
        worker__pull_response__free_unpacked(response, NULL);
    }
}

SUITE(.set_up = world_open, .tear_down = world_close);
