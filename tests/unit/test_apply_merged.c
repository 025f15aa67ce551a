/* Test that an update is validated together with the service's current settings. */
#include "server/api/iam/tables.h"
#include "server/api/kit/tables_write.h"
#include "tests/unit/apply_world.h"

static void create_fixtures(void)
{
    register_worker(1, "", 4096, 4096, 1);
    register_definition("web", 256, 256, 0);
}

static void update_with(Ecs__UpdateServiceRequest request)
{
    Command__UpdateService body = COMMAND__UPDATE_SERVICE__INIT;

    request.service = "web";
    body.request = &request;
    body.deployment_id = "ecs-svc/1000000000000000002";
    APPLY(UPDATE_SERVICE, update_service, &body);
}

/* A value of -1 is omitted from the request. */
static void set_percents(int32_t max_percent, int32_t min_percent)
{
    Ecs__UpdateServiceRequest request = ECS__UPDATE_SERVICE_REQUEST__INIT;
    Ecs__DeploymentConfiguration configuration = ECS__DEPLOYMENT_CONFIGURATION__INIT;

    configuration.has_maximum_percent = max_percent >= 0;
    configuration.maximum_percent = max_percent;
    configuration.has_minimum_healthy_percent = min_percent >= 0;
    configuration.minimum_healthy_percent = min_percent;
    request.deployment_configuration = &configuration;
    update_with(request);
}

static void set_controller(Ecs__DeploymentControllerType__Value type)
{
    Ecs__UpdateServiceRequest request = ECS__UPDATE_SERVICE_REQUEST__INIT;
    Ecs__DeploymentController controller = ECS__DEPLOYMENT_CONTROLLER__INIT;

    controller.has_type = true;
    controller.type = type;
    request.deployment_controller = &controller;
    update_with(request);
}

static const char blocked[] = "Both maximumPercent and minimumHealthyPercent cannot be 100 as this "
                              "will block deployments.";

TEST(percents_that_would_block_deployments_are_refused_together)
{
    create_fixtures();
    create_service("web", "web", 1, 1);
    set_percents(100, -1);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, blocked);
    set_percents(-1, 50);
    ck_assert_done();
    set_percents(100, -1);
    ck_assert_done();
    set_percents(-1, 100);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, blocked);
    set_percents(200, 100);
    ck_assert_done();
}

TEST(the_deployment_controller_cannot_change_to_external)
{
    create_fixtures();
    create_service("web", "web", 1, 1);
    set_controller(ECS__DEPLOYMENT_CONTROLLER_TYPE__VALUE__ECS);
    ck_assert_done();
    set_controller(ECS__DEPLOYMENT_CONTROLLER_TYPE__VALUE__EXTERNAL);
    ck_assert_int_eq(w.result->problem->code, COMMAND__ERROR_CODE__ERROR_UNSUPPORTED_FEATURE);
}

TEST(at_the_first_level_all_is_as_it_was_released)
{
    world_reopen_at(1);
    create_fixtures();
    create_service("web", "web", 1, 1);
    set_percents(100, -1);
    ck_assert_done();
    set_controller(ECS__DEPLOYMENT_CONTROLLER_TYPE__VALUE__EXTERNAL);
    ck_assert_done();
}

static void register_with_role(const char *role)
{
    Ecs__ContainerDefinition container = ECS__CONTAINER_DEFINITION__INIT;
    Ecs__ContainerDefinition *containers[] = {&container};
    Ecs__RegisterTaskDefinitionRequest request = ECS__REGISTER_TASK_DEFINITION_REQUEST__INIT;
    Command__RegisterTaskDefinition body = COMMAND__REGISTER_TASK_DEFINITION__INIT;

    container.name = "main";
    container.image = "image";
    container.has_memory = true;
    container.memory = 64;
    request.family = "web";
    request.task_role_arn = (char *)role;
    request.container_definitions = containers;
    request.n_container_definitions = 1;
    body.request = &request;
    APPLY(REGISTER_TASK_DEFINITION, register_task_definition, &body);
    ck_assert_done();
}

static int count_event(void *context, const State__ServiceEvent *event)
{
    *(int *)context += strstr(event->message, "taskRoleArn") != NULL;
    return 0;
}

static int role_event_count(uint64_t service_seq)
{
    int count = 0;

    ck_assert_int_eq(table_service_events(w.txn, service_seq, count_event, &count), 0);
    return count;
}

static void create_role(const char *name)
{
    State__Identity role = STATE__IDENTITY__INIT;

    role.kind = STATE__IDENTITY_KIND__IDENTITY_ROLE;
    role.name = (char *)name;
    role.path = (char *)"/";
    ck_assert_int_eq(table_put(w.txn, &identity_table, &role), 0);
}

TEST(a_missing_task_role_causes_one_event)
{
    uint64_t seq;

    create_fixtures();
    seq = create_service("web", "web", 1, 1);
    ck_assert_int_eq(role_event_count(seq), 0);
    register_with_role("arn:aws:iam::000000000000:role/a");
    update_service("web", -1, "web", false);
    ck_assert_event(seq,
                    "(service web) tasks have no credentials of the taskRoleArn "
                    "arn:aws:iam::000000000000:role/a: there is no such role. Make it, and then "
                    "new tasks.");
    update_service("web", -1, NULL, true);
    register_with_role("arn:aws:iam::000000000000:role/a");
    update_service("web", -1, "web", false);
    ck_assert_int_eq(role_event_count(seq), 1);
    register_with_role("arn:aws:iam::000000000000:role/b");
    update_service("web", -1, "web", false);
    ck_assert_int_eq(role_event_count(seq), 2);
    create_role("c");
    register_with_role("arn:aws:iam::000000000000:role/c");
    update_service("web", -1, "web", false);
    ck_assert_int_eq(role_event_count(seq), 2);
}

SUITE(.set_up = world_open, .tear_down = world_close);
