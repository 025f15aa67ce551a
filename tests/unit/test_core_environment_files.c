/* Tests for placing tasks with environment files: on workers that have local files or, once the
 * managers have a store, on any worker that can fetch them. */
#include "tests/unit/cases.h"
#include "tests/unit/core_workers.h"

static bool has_store;

static void configure(struct core_config *config)
{
    config->has_store = has_store;
}

static void restart_with(bool store)
{
    has_store = store;
    for (size_t i = 0; i < CORES; i++)
        stop(&servers[i]);
    for (size_t i = 0; i < CORES; i++)
        start(&servers[i]);
    for (size_t i = 0; i < WORKERS; i++)
        workers[i].registered = false;
    run_until(has_leader, 5000);
}

static void register_with_file(void)
{
    Ecs__RegisterTaskDefinitionRequest request = ECS__REGISTER_TASK_DEFINITION_REQUEST__INIT;
    Ecs__ContainerDefinition container = ECS__CONTAINER_DEFINITION__INIT;
    Ecs__ContainerDefinition *containers[] = {&container};
    Ecs__EnvironmentFile file = ECS__ENVIRONMENT_FILE__INIT, *files[] = {&file};

    file.value = "arn:aws:s3:::b/a.env";
    container.name = container.image = "web";
    container.has_memory = 1;
    container.memory = 64;
    container.environment_files = files;
    container.n_environment_files = 1;
    request.family = "web";
    request.n_container_definitions = 1;
    request.container_definitions = containers;
    ask_ok(leader(), "RegisterTaskDefinition", &request);
}

static void scale_to(int32_t count)
{
    Ecs__UpdateServiceRequest request = ECS__UPDATE_SERVICE_REQUEST__INIT;

    request.service = "web";
    request.has_desired_count = 1;
    request.desired_count = count;
    ask_ok(leader(), "UpdateService", &request);
}

TEST(any_worker_gets_files_once_there_is_a_store)
{
    world_configures = configure;
    add_workers();
    run_with_workers(500);
    register_with_file();
    create_service(leader(), 1);
    run_with_workers(2000);
    ck_assert_uint_eq(starts(), 0);
    restart_with(true);
    run_with_workers(3000);
    ck_assert_uint_eq(starts(), 1);
    for (size_t i = 0; i < WORKERS; i++) /* The file's content is not available yet. */
        ck_assert_str_eq(buffer_text(&workers[i].secrets),
                         running_on(i) ? "arn:aws:s3:::b/a.env=, " : "");
    restart_with(false);
    run_with_workers(3000);
    scale_to(2);
    run_with_workers(2000);
    ck_assert_uint_eq(starts(), 1);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
