/* Test rollouts: their revisions and records, how they finish, and rollbacks. */
#include "server/api/ecs/tables.h"
#include "server/model/task/task_network.h"
#include "tests/unit/apply_world.h"

static uint64_t worker;
static uint64_t service;

/* Create a service with 2 tasks of web:1. */
static void create_web_service(void)
{
    worker = register_worker(1, "", 4096, 4096, 1);
    register_definition("web", 256, 256, 0);
    register_definition("web", 512, 256, 0);
    service = create_service("web", "web:1", 2, 1);
    ck_assert_done();
}

static uint64_t primary(void)
{
    State__Service *record = service_of(service);
    uint64_t seq = record->primary_deployment_seq;

    state__service__free_unpacked(record, NULL);
    return seq;
}

static void complete(void)
{
    Command__NoteService body = COMMAND__NOTE_SERVICE__INIT;

    body.service_seq = service;
    body.completed_deployment_seq = primary();
    body.steady = true;
    APPLY(NOTE_SERVICE, note_service, &body);
    ck_assert_done();
}

/* Complete web:1 with two tasks, then start rolling out web:2. */
static void start_second_rollout(void)
{
    create_web_service();
    place_tasks(service, primary(), 1, 2, worker);
    complete();
    update_service("web", -1, "web:2", false);
    ck_assert_done();
}

static void stop(const char *arn, bool abort)
{
    Ecs__StopServiceDeploymentRequest request = ECS__STOP_SERVICE_DEPLOYMENT_REQUEST__INIT;
    Command__StopServiceDeployment body = COMMAND__STOP_SERVICE_DEPLOYMENT__INIT;

    request.service_deployment_arn = (char *)arn;
    request.has_stop_type = abort;
    request.stop_type = ECS__STOP_SERVICE_DEPLOYMENT_STOP_TYPE__VALUE__ABORT;
    body.request = &request;
    APPLY(STOP_SERVICE_DEPLOYMENT, stop_service_deployment, &body);
}

#define FIRST  "arn:aws:ecs:r:1:service-deployment/default/web/sd1000000000000000001"
#define SECOND "arn:aws:ecs:r:1:service-deployment/default/web/sd1000000000000000002"

static State__ServiceDeployment *record_of(uint64_t deployment_seq)
{
    State__ServiceDeployment *record;

    ck_assert_int_eq(table_service_deployment(w.txn, service, deployment_seq, &record), 0);
    return record;
}

static void ck_assert_deployment_status(uint64_t deployment_seq, State__Course course,
                                        const char *reason)
{
    State__ServiceDeployment *record = record_of(deployment_seq);

    ck_assert_int_eq(record->course, course);
    ck_assert_str_eq(record->reason, reason);
    state__service_deployment__free_unpacked(record, NULL);
}

static void ck_assert_rollout(uint64_t seq, State__RolloutState state, const char *reason)
{
    State__Deployment *deployment = deployment_of(service, seq);

    ck_assert_int_eq(deployment->rollout_state, state);
    ck_assert_str_eq(deployment->rollout_reason, reason);
    state__deployment__free_unpacked(deployment, NULL);
}

TEST(a_rollout_is_recorded_from_its_beginning_to_its_end)
{
    State__ServiceDeployment *record;
    State__ServiceRevision *revision;

    create_web_service();
    ck_assert_deployment_status(1, STATE__COURSE__COURSE_IN_PROGRESS, "");
    w.now_ms += 1000;
    complete();
    record = record_of(1);
    ck_assert_int_eq(record->course, STATE__COURSE__COURSE_SUCCESSFUL);
    ck_assert_uint_eq(record->finished_ms, record->created_ms + 1000);
    ck_assert_uint_eq(record->n_sources, 0);
    state__service_deployment__free_unpacked(record, NULL);
    ck_assert_int_eq(table_service_revision(w.txn, service, 1, &revision), 0);
    ck_assert_uint_eq(revision->revision, 1);
    ck_assert_str_eq(revision->spec->task_definition, "web:1");
    state__service_revision__free_unpacked(revision, NULL);
}

TEST(a_rollout_knows_what_ran_when_it_began)
{
    State__ServiceDeployment *record;

    start_second_rollout();
    record = record_of(2);
    ck_assert_uint_eq(record->n_sources, 1);
    ck_assert_uint_eq(record->sources[0]->deployment_seq, 1);
    ck_assert_str_eq(record->sources[0]->deployment_id, "ecs-svc/1000000000000000001");
    state__service_deployment__free_unpacked(record, NULL);
}

TEST(an_update_ends_the_rollout_before_it)
{
    start_second_rollout();
    update_service("web", -1, "web:1", false);
    ck_assert_deployment_status(2, STATE__COURSE__COURSE_STOPPED,
                                "A new service deployment began before this one was complete.");
    ck_assert_deployment_status(3, STATE__COURSE__COURSE_IN_PROGRESS, "");
}

TEST(a_stopped_rollout_goes_back_to_the_last_that_was_completed)
{
    State__ServiceDeployment *record;
    State__Service *current;

    start_second_rollout();
    stop(SECOND, false);
    ck_assert_done();
    ck_assert_uint_eq(primary(), 1);
    ck_assert_rollout(2, STATE__ROLLOUT_STATE__ROLLOUT_FAILED,
                      "StopServiceDeployment: stopped by a user.");
    ck_assert_rollout(1, STATE__ROLLOUT_STATE__ROLLOUT_IN_PROGRESS,
                      "StopServiceDeployment: rolling back to deploymentId "
                      "ecs-svc/1000000000000000001.");
    ck_assert_event(service,
                    "(service web) rolling back to deployment ecs-svc/1000000000000000001.");
    current = service_of(service);
    ck_assert_str_eq(current->spec->task_definition, "web:1");
    state__service__free_unpacked(current, NULL);
    record = record_of(2);
    ck_assert_int_eq(record->course, STATE__COURSE__COURSE_ROLLBACK_IN_PROGRESS);
    ck_assert_uint_eq(record->rollback->deployment_seq, 1);
    state__service_deployment__free_unpacked(record, NULL);

    complete();
    ck_assert_deployment_status(2, STATE__COURSE__COURSE_ROLLBACK_SUCCESSFUL,
                                "StopServiceDeployment: stopped by a user.");
    ck_assert_deployment_status(1, STATE__COURSE__COURSE_SUCCESSFUL, "");
    ck_assert_rollout(1, STATE__ROLLOUT_STATE__ROLLOUT_COMPLETED, "");
}

TEST(an_aborted_rollout_stays_where_it_is)
{
    start_second_rollout();
    stop(SECOND, true);
    ck_assert_done();
    ck_assert_uint_eq(primary(), 2);
    ck_assert_rollout(2, STATE__ROLLOUT_STATE__ROLLOUT_FAILED,
                      "StopServiceDeployment: stopped by a user.");
    ck_assert_deployment_status(2, STATE__COURSE__COURSE_STOPPED,
                                "StopServiceDeployment: stopped by a user.");
}

/* The old deployment was drained and deleted although the new one never completed. */
TEST(a_rollback_restores_a_removed_deployment_under_its_own_number)
{
    State__Deployment *deployment;

    start_second_rollout();
    lose_worker(worker);
    update_service("web", -1, NULL, true);
    ck_assert_int_eq(table_deployment(w.txn, service, 1, &deployment), TABLE_ABSENT);
    stop(SECOND, false);
    ck_assert_uint_eq(primary(), 1);
    deployment = deployment_of(service, 1);
    ck_assert_str_eq(deployment->id, "ecs-svc/1000000000000000001");
    ck_assert_uint_eq(deployment->revision, 1);
    state__deployment__free_unpacked(deployment, NULL);
    place_tasks(service, 1, 3, 2, register_worker(2, "", 4096, 4096, 1));
    ck_assert_uint_eq(w.result->n_task_ids, 2);
    complete();
    ck_assert_deployment_status(3, STATE__COURSE__COURSE_ROLLBACK_SUCCESSFUL,
                                "StopServiceDeployment: stopped by a user.");
}

TEST(only_what_goes_on_can_be_stopped)
{
    create_web_service();
    stop("arn:aws:ecs:r:1:service-deployment/default/web/sd3", false);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_SERVICE_DEPLOYMENT_NOT_FOUND,
                      "Service deployment not found.");
    stop("arn:aws:ecs:r:1:service-deployment/default/api/sd3", false);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_SERVICE_DEPLOYMENT_NOT_FOUND,
                      "Service deployment not found.");
    stop("web", false);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "Invalid service deployment.");
    stop(NULL, false);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "Invalid service deployment.");
    stop(FIRST, false);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_CONFLICT,
                      "There is no completed service revision to roll back to.");
    complete();
    stop(FIRST, false);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_CONFLICT,
                      "The service deployment has already ended.");
}

TEST(a_rollback_cannot_be_rolled_back)
{
    start_second_rollout();
    stop(SECOND, false);
    stop(SECOND, false);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_CONFLICT,
                      "The service deployment is already being rolled back.");
    stop(SECOND, true);
    ck_assert_done();
    ck_assert_uint_eq(primary(), 1);
    ck_assert_deployment_status(2, STATE__COURSE__COURSE_ROLLBACK_FAILED,
                                "StopServiceDeployment: stopped by a user.");
}

TEST(a_deleted_service_ends_its_rollout)
{
    start_second_rollout();
    delete_service("web", true);
    ck_assert_deployment_status(2, STATE__COURSE__COURSE_STOPPED, "The service was deleted.");
}

TEST(old_ones_are_forgotten_but_for_those_in_use)
{
    size_t revisions, records;

    start_second_rollout();
    for (int i = 0; i < 50; i++)
        update_service("web", -1, NULL, true);
    ck_assert_uint_eq(primary(), 52);
    ck_assert_int_eq(table_count(w.txn, &service_revision_table, key_number(service), &revisions),
                     0);
    ck_assert_int_eq(table_count(w.txn, &service_deployment_table, key_number(service), &records),
                     0);
    ck_assert_uint_eq(records, 20);
    ck_assert_uint_le(revisions, 21 + 1);
    stop(SECOND, false); /* Stops the newest deployment with this ID. */
    ck_assert_done();
    ck_assert_uint_eq(primary(), 1);
}

/* Updates that never complete leave deployments without tasks, which must not accumulate. */
/* LeakSanitizer checks the result. */
TEST(a_failure_while_old_ones_are_forgotten_leaks_nothing)
{
    struct key key;

    start_second_rollout();
    for (int i = 0; i < 50; i++)
        update_service("web", -1, NULL, true);
    key = key_numbers(service, primary() - 5);
    damage_record(TABLE_SERVICE_DEPLOYMENT, key_bytes(&key));
    update_service("web", -1, NULL, true);
}

TEST(deployments_that_never_had_a_task_are_forgotten_at_the_next)
{
    State__Deployment *deleted;

    start_second_rollout();
    for (int i = 0; i < 5; i++)
        update_service("web", -1, NULL, true);
    ck_assert_int_eq(table_deployment(w.txn, service, 3, &deleted), TABLE_ABSENT);
}

/* Create a service whose tasks have their own addresses (awsvpc). */
static void create_awsvpc_service(Ecs__NetworkConfiguration *network)
{
    Ecs__RegisterTaskDefinitionRequest definition = ECS__REGISTER_TASK_DEFINITION_REQUEST__INIT;
    Ecs__ContainerDefinition container = ECS__CONTAINER_DEFINITION__INIT;
    Ecs__ContainerDefinition *containers[] = {&container};
    Command__RegisterTaskDefinition registration = COMMAND__REGISTER_TASK_DEFINITION__INIT;
    Ecs__CreateServiceRequest request = ECS__CREATE_SERVICE_REQUEST__INIT;
    Command__CreateService body = COMMAND__CREATE_SERVICE__INIT;

    container.name = "main";
    container.image = "image";
    definition.family = "own";
    definition.container_definitions = containers;
    definition.n_container_definitions = 1;
    definition.has_network_mode = true;
    definition.network_mode = ECS__NETWORK_MODE__VALUE__awsvpc;
    register_worker(1, "", 4096, 4096, 1);
    registration.request = &definition;
    APPLY(REGISTER_TASK_DEFINITION, register_task_definition, &registration);
    request.service_name = "web";
    request.task_definition = "own";
    request.network_configuration = network;
    body.request = &request;
    body.deployment_id = "ecs-svc/1000000000000000001";
    APPLY(CREATE_SERVICE, create_service, &body);
    ck_assert_done();
    service = w.result->seq;
}

TEST(another_network_is_rolled_out_and_another_count_is_not)
{
    Ecs__AwsVpcConfiguration vpc = ECS__AWS_VPC_CONFIGURATION__INIT;
    Ecs__NetworkConfiguration network = ECS__NETWORK_CONFIGURATION__INIT;
    Ecs__UpdateServiceRequest request = ECS__UPDATE_SERVICE_REQUEST__INIT;
    Command__UpdateService body = COMMAND__UPDATE_SERVICE__INIT;
    char *subnets[] = {"subnet-a", "subnet-b"};

    vpc.subnets = subnets;
    vpc.n_subnets = 1;
    network.awsvpc_configuration = &vpc;
    create_awsvpc_service(&network);
    update_service("web", 5, "own:1", false);
    ck_assert_uint_eq(primary(), 1);
    vpc.n_subnets = 2;
    request.service = "web";
    request.network_configuration = &network;
    body.request = &request;
    body.deployment_id = "ecs-svc/1000000000000000002";
    APPLY(UPDATE_SERVICE, update_service, &body);
    ck_assert_uint_eq(primary(), 2);
    APPLY(UPDATE_SERVICE, update_service, &body);
    ck_assert_uint_eq(primary(), 2); /* The network is unchanged. */
}

TEST(a_service_event_reports_that_the_default_group_replaces_a_foreign_group)
{
    Ecs__AwsVpcConfiguration vpc = ECS__AWS_VPC_CONFIGURATION__INIT;
    Ecs__NetworkConfiguration network = ECS__NETWORK_CONFIGURATION__INIT;
    char *groups[] = {"sg-0123abcd"};

    vpc.security_groups = groups;
    vpc.n_security_groups = 1;
    network.awsvpc_configuration = &vpc;
    create_awsvpc_service(&network);
    ck_assert_event(service, "(service web) the security group sg-0123abcd is not of this cluster, "
                             "so the default group of " VPC_ID " stands for it. Make a group with "
                             "the rules that you mean, and name that.");
}

SUITE(.set_up = world_open, .tear_down = world_close);
