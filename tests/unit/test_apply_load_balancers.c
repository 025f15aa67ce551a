/* Test services with load balancers: refusals, and which services a target group lists. */
#include "tests/unit/target_world.h"

#define INVALID COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER

static void create_fixtures(void)
{
    create_cluster("default");
    add_group(WEB_SEQ, "web", NULL, NULL, 1);
    add_group(API_SEQ, "api", "ip", NULL, 1);
    define("web", NULL);
}

static void update_with(const char *service, Ecs__LoadBalancer **balancers, size_t count,
                        const int *grace_s)
{
    Ecs__UpdateServiceRequest request = ECS__UPDATE_SERVICE_REQUEST__INIT;
    Command__UpdateService body = COMMAND__UPDATE_SERVICE__INIT;

    request.service = (char *)service;
    request.load_balancers = balancers;
    request.n_load_balancers = count;
    request.has_health_check_grace_period_seconds = grace_s != NULL;
    request.health_check_grace_period_seconds = grace_s ? *grace_s : 0;
    body.request = &request;
    body.deployment_id = "ecs-svc/1000000000000000002";
    APPLY(UPDATE_SERVICE, update_service, &body);
}

/* Create a service whose tasks have their own addresses (awsvpc). */
static void create_awsvpc_service(const char *definition, const char *arn)
{
    char *subnets[] = {"subnet-us-east-1a"};
    Ecs__AwsVpcConfiguration vpc = ECS__AWS_VPC_CONFIGURATION__INIT;
    Ecs__NetworkConfiguration network = ECS__NETWORK_CONFIGURATION__INIT;
    Ecs__CreateServiceRequest request = ECS__CREATE_SERVICE_REQUEST__INIT;
    Command__CreateService body = COMMAND__CREATE_SERVICE__INIT;
    Ecs__LoadBalancer balancer, *balancers[] = {&balancer};

    fill_balancer(&balancer, arn);
    vpc.subnets = subnets;
    vpc.n_subnets = 1;
    network.awsvpc_configuration = &vpc;
    request.service_name = "addressed";
    request.task_definition = (char *)definition;
    request.network_configuration = &network;
    request.load_balancers = balancers;
    request.n_load_balancers = 1;
    body.request = &request;
    body.deployment_id = "ecs-svc/1000000000000000001";
    APPLY(CREATE_SERVICE, create_service, &body);
}

TEST(mismatched_load_balancers_are_refused_with_ecs_messages)
{
    const Ecs__NetworkMode__Value awsvpc = ECS__NETWORK_MODE__VALUE__awsvpc;
    const Ecs__NetworkMode__Value host = ECS__NETWORK_MODE__VALUE__host;
    const char *other = GROUP("other", "0000000000000003");

    create_fixtures();
    define("alone", &awsvpc);
    define("host", &host);
    register_definition("closed", 64, 64, 0);
    add_group(3, "other", NULL, NULL, 0);
    create_balanced("a", "web", 1, GROUP("none", "0000000000000009"), -1);
    ck_assert_refused(INVALID, "The target group with targetGroupArn " GROUP(
                                   "none", "0000000000000009") " does not exist.");
    create_balanced("a", "web", 1, other, -1);
    ck_assert_refused(INVALID, "The target group with targetGroupArn " GROUP(
                                   "other", "0000000000000003") " does not have an associated load "
                                                                "balancer.");
    create_balanced("a", "web", 1, API_ARN, -1);
    ck_assert_refused(INVALID, "The provided target group " API_ARN " has target type ip, which is "
                               "incompatible with the bridge network mode specified in the task "
                               "definition.");
    create_balanced("a", "host", 1, API_ARN, -1);
    ck_assert_refused(INVALID, "The provided target group " API_ARN " has target type ip, which is "
                               "incompatible with the host network mode specified in the task "
                               "definition.");
    create_awsvpc_service("alone", WEB_ARN);
    ck_assert_refused(INVALID, "The provided target group " WEB_ARN " has target type instance, "
                               "which is incompatible with the awsvpc network mode specified in "
                               "the task definition.");
    create_awsvpc_service("alone", API_ARN);
    ck_assert_done();
    create_balanced("a", "closed", 1, WEB_ARN, -1);
    ck_assert_refused(INVALID, "The container main did not have a container port 80 defined.");
}

TEST(a_target_group_knows_its_services)
{
    create_fixtures();
    create_balanced("a", "web", 0, WEB_ARN, -1);
    ck_assert_done();
    create_balanced("b", "web", 0, WEB_ARN, 5);
    ck_assert_uint_eq(services_in(WEB_SEQ), 2);
    delete_service("a", false);
    ck_assert_uint_eq(services_in(WEB_SEQ), 1);
    delete_service("b", false);
    ck_assert_uint_eq(services_in(WEB_SEQ), 0);
}

TEST(a_group_that_has_forgotten_its_service_is_found)
{
    State__TargetGroup *group;
    char *text = NULL;

    create_fixtures();
    create_balanced("a", "web", 0, WEB_ARN, -1);
    group = group_of(WEB_SEQ);
    group->n_service_seqs = 0;
    ck_assert_int_eq(table_put_target_group(w.txn, group), 0);
    state__target_group__free_unpacked(group, NULL);
    ck_assert_int_eq(tables_check(w.txn, &text), 0);
    ck_assert_str_eq(text, "references between services and target groups do not match");
    free(text);
}

/* The old tasks keep running and serving until they are replaced. */
TEST(a_group_keeps_the_service_while_old_tasks_are_in_it)
{
    Ecs__LoadBalancer none = ECS__LOAD_BALANCER__INIT, *cleared[] = {&none};
    Command__NoteService note = COMMAND__NOTE_SERVICE__INIT;
    uint64_t service, worker, before;

    create_fixtures();
    worker = register_worker(1, "default", 1024, 1024, 1);
    service = create_balanced("web", "web", 1, WEB_ARN, -1);
    before = primary_of(service);
    place_tasks(service, before, 1, 1, worker);
    report_running(worker, 1, 4001, NULL);
    update_with("web", cleared, 1, NULL);
    ck_assert_done();
    ck_assert_uint_ne(primary_of(service), before); /* The update started a deployment. */
    ck_assert_uint_eq(services_in(WEB_SEQ), 1);
    report(worker, 1, STATE__TASK_STATE__TASK_STOPPED, 0, 0, "");
    note.service_seq = service;
    note.completed_deployment_seq = primary_of(service);
    note.steady = true;
    APPLY(NOTE_SERVICE, note_service, &note);
    ck_assert_uint_eq(services_in(WEB_SEQ), 0);
}

TEST(the_grace_period_alone_begins_no_deployment)
{
    const int grace_s = 30;
    uint64_t service, before;

    create_fixtures();
    service = create_balanced("web", "web", 1, WEB_ARN, -1);
    before = primary_of(service);
    update_with("web", NULL, 0, &grace_s);
    ck_assert_done();
    ck_assert_uint_eq(primary_of(service), before);
    create_service("plain", "web", 0, 1);
    update_with("plain", NULL, 0, &grace_s);
    ck_assert_refused(INVALID, "Health check grace period is only valid for services configured to "
                               "use load balancers");
}

TEST(another_group_begins_a_deployment_whose_tasks_are_in_it)
{
    Ecs__LoadBalancer other, *balancers[] = {&other};
    uint64_t service, worker, before;
    State__TaskStatus *status;

    create_fixtures();
    add_group(3, "other", "instance", NULL, 1);
    worker = register_worker(1, "default", 1024, 1024, 1);
    service = create_balanced("web", "web", 1, WEB_ARN, -1);
    before = primary_of(service);
    fill_balancer(&other, GROUP("other", "0000000000000003"));
    update_with("web", balancers, 1, NULL);
    ck_assert_done();
    place_tasks(service, before, 1, 1, worker);
    place_tasks(service, primary_of(service), 2, 1, worker);
    report_running(worker, 1, 4001, NULL);
    report_running(worker, 2, 4002, NULL);
    status = status_of(1);
    ck_assert_uint_eq(status->targets[0]->group_seq, WEB_SEQ);
    state__task_status__free_unpacked(status, NULL);
    status = status_of(2);
    ck_assert_uint_eq(status->targets[0]->group_seq, 3);
    state__task_status__free_unpacked(status, NULL);
}

SUITE(.set_up = world_open, .tear_down = world_close);
