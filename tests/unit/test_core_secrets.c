/* Tests that a secret is sent only to workers that are about to start a task that refers to it. */
#include "tests/unit/cases.h"
#include "tests/unit/core_workers.h"

static void create_secret(struct server *server, const char *value)
{
    Secrets__CreateSecretRequest request = SECRETS__CREATE_SECRET_REQUEST__INIT;

    request.name = "db";
    request.secret_string = (char *)value;
    ask_ok(server, "secretsmanager.CreateSecret", &request);
}

static void register_with_secret(void)
{
    Ecs__RegisterTaskDefinitionRequest request = ECS__REGISTER_TASK_DEFINITION_REQUEST__INIT;
    Ecs__ContainerDefinition container = ECS__CONTAINER_DEFINITION__INIT;
    Ecs__ContainerDefinition *containers[] = {&container};
    Ecs__Secret secret = ECS__SECRET__INIT, *secrets[] = {&secret};

    secret.name = "DB";
    secret.value_from = "db";
    container.name = container.image = "web";
    container.has_memory = 1;
    container.memory = 64;
    container.secrets = secrets;
    container.n_secrets = 1;
    request.family = "web";
    request.n_container_definitions = 1;
    request.container_definitions = containers;
    ask_ok(leader(), "RegisterTaskDefinition", &request);
}

TEST(a_secret_goes_where_a_task_is_to_start_once)
{
    size_t given = 0;

    add_workers();
    run_with_workers(500);
    create_secret(follower(), "hidden"); /* The follower forwards the call. */
    register_with_secret();
    create_service(leader(), 1);
    run_with_workers(2000);
    for (size_t i = 0; i < WORKERS; i++) {
        ck_assert_str_eq(buffer_text(&workers[i].secrets), running_on(i) ? "db=hidden, " : "");
        given += running_on(i);
        /* The worker registers again and is sent all of its tasks. */
        workers[i].registered = false;
    }
    ck_assert_uint_eq(given, 1);
    run_with_workers(2000);
    for (size_t i = 0; i < WORKERS; i++)
        ck_assert_str_eq(buffer_text(&workers[i].secrets), running_on(i) ? "db=hidden, " : "");
}

SUITE(.set_up = set_up, .tear_down = tear_down);
