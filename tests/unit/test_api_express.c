/* Tests Express services through the API: the Express operations and the resources that they
 * create. */
#include "server/api/acm/tables.h"
#include "server/api/ecs/express/express.h"
#include "server/api/kit/tables_write.h"
#include "server/model/task/task_network.h"
#include "tests/unit/balancing_calls.h"
#include "tests/unit/cases.h"

#define SERVICE ARN "service/default/"
#define CREATE(name, more)                                                                         \
    "{\"serviceName\":\"" name "\",\"infrastructureRoleArn\":\"infra\",\"primaryContainer\":{"     \
    "\"image\":\"nginx\"}" more "}"
#define FIRST "service.activeConfigurations.0."

static json_t *describe(const char *name)
{
    return ecs_ok("DescribeExpressGatewayService",
                  "{\"serviceArn\":\"" SERVICE "%s\",\"include\":[\"TAGS\"]}", name);
}

static void delete_service(const char *name)
{
    json_decref(ecs_ok("DeleteExpressGatewayService", "{\"serviceArn\":\"" SERVICE "%s\"}", name));
}

static size_t count_balancing(const char *operation, const char *list)
{
    json_t *json = balancing_ok(operation, "{}");
    size_t count = count_at(json, list);

    json_decref(json);
    return count;
}

static void ck_assert_resource_count(size_t services)
{
    ck_assert_uint_eq(count_balancing("DescribeLoadBalancers", "LoadBalancers"), services);
    ck_assert_uint_eq(count_balancing("DescribeTargetGroups", "TargetGroups"), services);
}

/* ---- creating */

TEST(a_minimal_request_gets_defaults)
{
    json_t *json = ecs_ok("CreateExpressGatewayService", CREATE("hello", ""));
    char *definition;

    ck_assert_str_eq(text_at(json, "service.serviceArn"), SERVICE "hello");
    ck_assert_str_eq(text_at(json, "service.cluster"), "default");
    ck_assert_str_eq(text_at(json, "service.infrastructureRoleArn"), "infra");
    ck_assert_str_eq(text_at(json, "service.status.statusCode"), "ACTIVE");
    ck_assert_str_eq(text_at(json, FIRST "cpu"), "256");
    ck_assert_str_eq(text_at(json, FIRST "memory"), "512");
    ck_assert_str_eq(text_at(json, FIRST "healthCheckPath"), "/ping");
    ck_assert_str_eq(text_at(json, FIRST "primaryContainer.image"), "nginx");
    ck_assert_int_eq(number_at(json, FIRST "primaryContainer.containerPort"), 80);
    ck_assert_int_eq(number_at(json, FIRST "scalingTarget.minTaskCount"), 1);
    ck_assert_int_eq(number_at(json, FIRST "scalingTarget.maxTaskCount"), 20);
    ck_assert_str_eq(text_at(json, FIRST "scalingTarget.autoScalingMetric"), "AVERAGE_CPU");
    ck_assert_int_eq(number_at(json, FIRST "scalingTarget.autoScalingTargetValue"), 60);
    definition = mem_string(text_at(json, FIRST "taskDefinitionArn"));
    json_decref(json);
    ck_assert_resource_count(1);

    json = ecs_ok("DescribeServices", "{\"services\":[\"hello\"]}");
    ck_assert_str_eq(text_at(json, "services.0.resourceManagementType"), "ECS");
    ck_assert_str_eq(text_at(json, "services.0.taskDefinition"), definition);
    ck_assert_int_eq(number_at(json, "services.0.desiredCount"), 1);
    json_decref(json);
    free(definition);
}

static void ck_assert_listed(const char *type, const char *arn)
{
    json_t *json = ecs_ok("ListServices", "{\"resourceManagementType\":\"%s\"}", type);

    ck_assert_uint_eq(count_at(json, "serviceArns"), 1);
    ck_assert_str_eq(text_at(json, "serviceArns.0"), arn);
    json_decref(json);
}

TEST(they_are_listed_apart)
{
    do_ok("CreateExpressGatewayService", CREATE("hello", ""));
    do_ok("CreateService", "{\"serviceName\":\"plain\",\"taskDefinition\":\"web\",\"desiredCount\":"
                           "1}");
    ck_assert_listed("ECS", SERVICE "hello");
    ck_assert_listed("CUSTOMER", SERVICE "plain");
}

#define ALL                                                                                        \
    "{\"serviceName\":\"hello\",\"infrastructureRoleArn\":\"infra\",\"executionRoleArn\":\"exec\"" \
    ",\"taskRoleArn\":\"task\",\"cluster\":\"default\",\"healthCheckPath\":\"/up\",\"cpu\":"       \
    "\"512\",\"memory\":\"1024\",\"cpuArchitecture\":\"ARM64\",\"primaryContainer\":{\"image\":"   \
    "\"nginx\",\"containerPort\":8000,\"command\":[\"a\",\"b\"],\"environment\":[{\"name\":\"A\""  \
    ",\"value\":\"1\"}],\"secrets\":[{\"name\":\"S\",\"valueFrom\":\"arn:s\"}],"                   \
    "\"repositoryCredentials\":{\"credentialsParameter\":\"arn:c\"},\"awsLogsConfiguration\":{"    \
    "\"logGroup\":\"g\",\"logStreamPrefix\":\"p\"}},\"networkConfiguration\":{\"subnets\":["       \
    "\"subnet-us-east-1a\"],\"securityGroups\":[\"sg-0ca15000000000000\"]},\"scalingTarget\":{"    \
    "\"minTaskCount\":2,\"maxTaskCount\":4,\"autoScalingMetric\":\"AVERAGE_MEMORY\","              \
    "\"autoScalingTargetValue\":70},\"tags\":[{\"key\":\"team\",\"value\":\"quay\"}]}"

TEST(an_express_service_is_created_with_the_requested_settings)
{
    json_t *json = ecs_ok("CreateExpressGatewayService", ALL), *spec;
    char *definition = mem_string(text_at(json, FIRST "taskDefinitionArn"));

    ck_assert_str_eq(text_at(json, "service.tags.0.value"), "quay");
    ck_assert_str_eq(text_at(json, FIRST "networkConfiguration.subnets.0"), "subnet-us-east-1a");
    ck_assert_str_eq(text_at(json, FIRST "networkConfiguration.securityGroups.0"),
                     "sg-0ca15000000000000");
    ck_assert_str_eq(text_at(json, FIRST "cpuArchitecture"), "ARM64");
    ck_assert_str_eq(text_at(json, FIRST "scalingTarget.autoScalingMetric"), "AVERAGE_MEMORY");
    ck_assert_str_eq(text_at(json, FIRST "primaryContainer.awsLogsConfiguration.logGroup"), "g");
    json_decref(json);

    json = ecs_ok("DescribeTaskDefinition", "{\"taskDefinition\":\"%s\"}", definition);
    spec = json_object_get(json, "taskDefinition");
    ck_assert_str_eq(text_at(spec, "executionRoleArn"), "exec");
    ck_assert_str_eq(text_at(spec, "taskRoleArn"), "task");
    ck_assert_str_eq(text_at(spec, "networkMode"), "awsvpc");
    ck_assert_str_eq(text_at(spec, "cpu"), "512");
    ck_assert_str_eq(text_at(spec, "memory"), "1024");
    ck_assert_str_eq(text_at(spec, "runtimePlatform.cpuArchitecture"), "ARM64");
    ck_assert_int_eq(number_at(spec, "containerDefinitions.0.portMappings.0.containerPort"), 8000);
    ck_assert_str_eq(text_at(spec, "containerDefinitions.0.command.1"), "b");
    ck_assert_str_eq(text_at(spec, "containerDefinitions.0.environment.0.name"), "A");
    ck_assert_str_eq(text_at(spec, "containerDefinitions.0.secrets.0.valueFrom"), "arn:s");
    ck_assert_str_eq(
        text_at(spec, "containerDefinitions.0.repositoryCredentials.credentialsParameter"),
        "arn:c");
    ck_assert_str_eq(
        text_at(spec, "containerDefinitions.0.logConfiguration.options.awslogs-stream-prefix"),
        "p");
    json_decref(json);
    free(definition);

    json = balancing_ok("DescribeTargetGroups", "{}");
    ck_assert_str_eq(text_at(json, "TargetGroups.0.HealthCheckPath"), "/up");
    ck_assert_str_eq(text_at(json, "TargetGroups.0.TargetType"), "ip");
    json_decref(json);
    json = ecs_ok("DescribeServices", "{\"services\":[\"hello\"]}");
    ck_assert_int_eq(number_at(json, "services.0.desiredCount"), 2);
    ck_assert_int_eq(number_at(json, "services.0.loadBalancers.0.containerPort"), 8000);
    json_decref(json);
}

TEST(the_same_again_changes_nothing_and_another_is_refused)
{
    json_t *json;

    do_ok("CreateExpressGatewayService", CREATE("hello", ""));
    json = ecs_ok("CreateExpressGatewayService", CREATE("hello", ""));
    ck_assert_uint_eq(count_at(json, "service.activeConfigurations"), 1);
    ck_assert_ptr_nonnull(strstr(text_at(json, FIRST "taskDefinitionArn"), ":1"));
    json_decref(json);
    ck_assert_resource_count(1);
    ck_assert_ecs_refused("CreateExpressGatewayService", CREATE("hello", ",\"cpu\":\"1024\""),
                          "InvalidParameterException", "Creation of service was not idempotent.");
    do_ok("CreateService", "{\"serviceName\":\"plain\",\"taskDefinition\":\"web\",\"desiredCount\":"
                           "1}");
    ck_assert_ecs_refused("CreateExpressGatewayService", CREATE("plain", ""),
                          "InvalidParameterException", "Creation of service was not idempotent.");
    ck_assert_resource_count(1);
}

TEST(it_goes_on_from_what_is_there)
{
    json_t *json = ecs_ok("CreateExpressGatewayService", CREATE("hello", ""));
    char *endpoint = mem_string(text_at(json, FIRST "ingressPaths.0.endpoint"));

    json_decref(json);
    do_ok("DeleteService", "{\"service\":\"hello\",\"force\":true}");
    ck_assert_resource_count(1);
    json = ecs_ok("CreateExpressGatewayService", CREATE("hello", ",\"healthCheckPath\":\"/new\""));
    ck_assert_str_eq(text_at(json, "service.status.statusCode"), "ACTIVE");
    ck_assert_str_eq(text_at(json, FIRST "ingressPaths.0.endpoint"), endpoint);
    ck_assert_str_eq(text_at(json, FIRST "healthCheckPath"), "/new");
    json_decref(json);
    free(endpoint);
    ck_assert_resource_count(1);
}

/* A TCP target group's health checks have no path and cannot be given one. */
TEST(a_target_group_of_tcp_that_has_its_name_is_refused)
{
    char name[BALANCING_NAME_CHARS + 1];

    express_name("default", "hello", name);
    balancing_do("CreateTargetGroup",
                 "{'Name':'%s','Protocol':'TCP','Port':80,'VpcId':'" VPC_ID "'}", name);
    ck_assert_ecs_refused(
        "CreateExpressGatewayService", CREATE("hello", ""), "ClientException",
        "HealthCheckPath and Matcher are only valid for HTTP or HTTPS health checks.");
}

static void submit_lossy(struct core *core, struct call *call)
{
    static int changes;

    if (!call->write || changes++ % 2 == 0) {
        world_submit(core, call);
        return;
    }
    call->outcome = CALL_UNKNOWN;
    call->done(call);
}

TEST(a_step_that_is_lost_is_made_again, .in = "other worlds")
{
    json_t *json;

    world_open_with(submit_lossy);
    world_bootstrap();
    json = ecs_ok("CreateExpressGatewayService", CREATE("hello", ""));
    ck_assert_int_eq(number_at(json, FIRST "scalingTarget.autoScalingTargetValue"), 60);
    json_decref(json);
}

TEST(the_cluster_default_and_a_name_are_made_too, .in = "other worlds")
{
    world_open();
    json_t *json =
        ecs_ok("CreateExpressGatewayService",
               "{\"infrastructureRoleArn\":\"i\",\"primaryContainer\":{\"image\":\"x\"}}");

    ck_assert_int_eq(strncmp(text_at(json, "service.serviceName"), "express-", 8), 0);
    json_decref(json);
    ck_assert_ecs_refused("CreateExpressGatewayService", CREATE("hello", ",\"cluster\":\"other\""),
                          "ClusterNotFoundException", "Cluster not found.");
}

TEST(a_definition_of_ones_own_is_used)
{
    json_t *json;

    ck_assert_ecs_refused("CreateExpressGatewayService",
                          "{\"infrastructureRoleArn\":\"i\",\"taskDefinitionArn\":\"web\"}",
                          "InvalidParameterException", "needs a container named Main with a port");
    do_ok("RegisterTaskDefinition",
          "{\"family\":\"own\",\"networkMode\":\"awsvpc\",\"containerDefinitions\":[{\"name\":"
          "\"Main\",\"image\":\"x\",\"memory\":64,\"portMappings\":[{\"containerPort\":81}]}]}");
    json = ecs_ok("CreateExpressGatewayService", "{\"serviceName\":\"s\",\"infrastructureRoleArn\":"
                                                 "\"i\",\"taskDefinitionArn\":\"own\"}");
    ck_assert_str_eq(text_at(json, FIRST "taskDefinitionArn"), ARN "task-definition/own:1");
    ck_assert_uint_eq(count_at(json, FIRST "networkConfiguration.subnets"), 3);
    json_decref(json);
    delete_service("s");
    json = ecs_ok("DescribeTaskDefinition", "{\"taskDefinition\":\"own\"}");
    ck_assert_str_eq(text_at(json, "taskDefinition.status"), "ACTIVE");
    json_decref(json);
}

/* ---- endpoints */

static void set_up_nodes(const char *addresses)
{
    cluster_balancers = addresses;
    open_cluster();
    cluster_balancers = NULL;
}

static void ck_assert_endpoint(const char *create, const char *first, size_t count)
{
    json_t *json = ecs_ok("CreateExpressGatewayService", "%s", create);

    ck_assert_str_eq(text_at(json, FIRST "ingressPaths.0.endpoint"), first);
    ck_assert_str_eq(text_at(json, FIRST "ingressPaths.0.accessType"), "PUBLIC");
    ck_assert_uint_eq(count_at(json, FIRST "ingressPaths"), count);
    json_decref(json);
}

TEST(where_nodes_share_an_address_each_service_has_a_port, .in = "other worlds")
{
    set_up_nodes("127.1.0.1+127.0.0.1");
    ck_assert_endpoint(CREATE("a", ""), "http://127.0.0.1:8080", 1);
    ck_assert_endpoint(CREATE("b", ""), "http://127.0.0.1:8081", 1);
    delete_service("a");
    ck_assert_endpoint(CREATE("c", ""), "http://127.0.0.1:8080", 1);
}

#define CERTIFICATE_ID "00000000-0000-0000-0000-00000000000a"
#define CERTIFICATE    "arn:aws:acm:us-east-1:000000000000:certificate/" CERTIFICATE_ID

static void put_certificate(void)
{
    scope(txn_abort) struct txn *txn = NULL;
    State__Certificate record = STATE__CERTIFICATE__INIT;

    record.id = (char *)CERTIFICATE_ID;
    ck_assert_int_eq(env_write(world.env, &txn), 0);
    ck_assert_int_eq(table_put(txn, &certificate_table, &record), 0);
    ck_assert_int_eq(txn_commit(steal(txn)), 0);
}

TEST(a_listener_with_a_certificate_is_preferred, .in = "other worlds")
{
    json_t *json;
    char *balancer;

    set_up_nodes("10.0.0.5+10.0.0.9");
    ck_assert_endpoint(CREATE("a", ""), "http://10.0.0.9", 1);
    put_certificate();
    json = balancing_ok("DescribeLoadBalancers", "{}");
    balancer = mem_string(text_at(json, "LoadBalancers.0.LoadBalancerArn"));
    json_decref(json);
    balancing_do("CreateListener",
                 "{'LoadBalancerArn':'%s','Protocol':'HTTPS','Port':443,'Certificates':[{"
                 "'CertificateArn':'" CERTIFICATE "'}],'DefaultActions':[{'Type':'fixed-response',"
                 "'FixedResponseConfig':{'StatusCode':'404'}}]}",
                 balancer);
    free(balancer);
    ck_assert_endpoint(CREATE("a", ""), "https://10.0.0.9", 1);
}

TEST(a_load_balancer_with_an_address_of_its_own_has_port_80, .in = "other worlds")
{
    json_t *json;

    set_up_nodes("10.0.0.5-10.0.0.6");
    for (int i = 0; i < 2; i++) {
        json = ecs_ok("CreateExpressGatewayService", i ? CREATE("b", "") : CREATE("a", ""));
        ck_assert_ptr_nonnull(
            strstr(text_at(json, FIRST "ingressPaths.0.endpoint"), "elb.internal"));
        ck_assert_str_eq(text_at(json, FIRST "ingressPaths.1.endpoint"),
                         i ? "http://10.0.0.6" : "http://10.0.0.5");
        json_decref(json);
    }
    json = ecs_ok("CreateExpressGatewayService", CREATE("c", ""));
    ck_assert_str_eq(text_at(json, FIRST "ingressPaths.1.endpoint"), "http://10.0.0.5:8080");
    json_decref(json);
}

/* ---- updating */

#define UPDATE(more) "{\"serviceArn\":\"" SERVICE "hello\"," more "}"

TEST(an_update_rolls_out_a_revision_and_keeps_the_rest)
{
    json_t *json;

    do_ok("CreateExpressGatewayService", CREATE("hello", ",\"cpu\":\"512\""));
    json = ecs_ok("UpdateExpressGatewayService",
                  UPDATE("\"primaryContainer\":{\"image\":\"caddy\",\"containerPort\":81}"));
    ck_assert_str_eq(text_at(json, "service.targetConfiguration.primaryContainer.image"), "caddy");
    ck_assert_str_eq(text_at(json, "service.targetConfiguration.cpu"), "512");
    ck_assert_ptr_nonnull(
        strstr(text_at(json, "service.targetConfiguration.taskDefinitionArn"), ":2"));
    json_decref(json);
    json = ecs_ok("DescribeServices", "{\"services\":[\"hello\"]}");
    ck_assert_int_eq(number_at(json, "services.0.loadBalancers.0.containerPort"), 81);
    json_decref(json);
}

TEST(a_service_may_follow_its_requests)
{
    json_t *json;

    do_ok("CreateExpressGatewayService", CREATE("hello", ""));
    json = ecs_ok("UpdateExpressGatewayService",
                  UPDATE("\"scalingTarget\":{\"autoScalingMetric\":\"REQUEST_COUNT_PER_TARGET\","
                         "\"autoScalingTargetValue\":5000}"));
    ck_assert_str_eq(text_at(json, "service.targetConfiguration.scalingTarget.autoScalingMetric"),
                     "REQUEST_COUNT_PER_TARGET");
    ck_assert_int_eq(
        number_at(json, "service.targetConfiguration.scalingTarget.autoScalingTargetValue"), 5000);
    json_decref(json);
}

TEST(scaling_and_health_checks_change_without_a_rollout)
{
    json_t *json;

    do_ok("CreateExpressGatewayService", CREATE("hello", ""));
    json = ecs_ok("UpdateExpressGatewayService",
                  UPDATE("\"scalingTarget\":{\"maxTaskCount\":5},\"healthCheckPath\":\"/up\""));
    ck_assert_int_eq(number_at(json, "service.targetConfiguration.scalingTarget.maxTaskCount"), 5);
    ck_assert_int_eq(number_at(json, "service.targetConfiguration.scalingTarget.minTaskCount"), 1);
    json_decref(json);
    json = describe("hello");
    ck_assert_str_eq(text_at(json, FIRST "healthCheckPath"), "/up");
    ck_assert_ptr_nonnull(strstr(text_at(json, FIRST "taskDefinitionArn"), ":1"));
    ck_assert_uint_eq(count_at(json, "service.activeConfigurations"), 1);
    json_decref(json);
}

/* ---- deleting */

TEST(deleting_an_express_service_removes_only_its_own_resources)
{
    json_t *json;

    do_ok("CreateExpressGatewayService", CREATE("hello", ""));
    do_ok("CreateExpressGatewayService", CREATE("other", ""));
    balancing_do("CreateTargetGroup", "{'Name':'mine','Protocol':'HTTP','Port':80}");
    do_ok("UpdateExpressGatewayService", UPDATE("\"cpu\":\"512\""));
    delete_service("hello");
    ck_assert_uint_eq(count_balancing("DescribeLoadBalancers", "LoadBalancers"), 1);
    ck_assert_uint_eq(count_balancing("DescribeTargetGroups", "TargetGroups"), 2);
    json = ecs_ok("ListTaskDefinitionFamilies", "{\"status\":\"ACTIVE\"}");
    /* The families of web and of the other service. */
    ck_assert_uint_eq(count_at(json, "families"), 2);
    json_decref(json);
    json = describe("other");
    ck_assert_str_eq(text_at(json, "service.status.statusCode"), "ACTIVE");
    json_decref(json);
    ck_assert_ecs_refused("DeleteExpressGatewayService", "{\"serviceArn\":\"" SERVICE "hello\"}",
                          "ServiceNotActiveException", "Service was not ACTIVE.");
}

/* Record that a deleted service has no tasks left, as the scheduler would. */
static void note_gone(uint64_t service_seq)
{
    Command__NoteService body = COMMAND__NOTE_SERVICE__INIT;
    Command__Command command = COMMAND__COMMAND__INIT;

    body.service_seq = service_seq;
    body.gone = true;
    command.body_case = COMMAND__COMMAND__BODY_NOTE_SERVICE;
    command.note_service = &body;
    world_do(&command);
}

TEST(the_target_group_goes_with_the_last_task)
{
    char ids[WORLD_WORKERS][33], arn[200];
    json_t *json;

    do_ok("CreateExpressGatewayService", CREATE("hello", ""));
    place_service(1, 1, ids);
    json = ecs_ok("DeleteExpressGatewayService", "{\"serviceArn\":\"" SERVICE "hello\"}");
    ck_assert_str_eq(text_at(json, "service.status.statusCode"), "DRAINING");
    json_decref(json);
    ck_assert_uint_eq(count_balancing("DescribeLoadBalancers", "LoadBalancers"), 0);
    ck_assert_uint_eq(count_balancing("DescribeTargetGroups", "TargetGroups"), 1);
    ck_assert_ecs_refused("CreateExpressGatewayService", CREATE("hello", ""),
                          "InvalidParameterException", "still Draining");
    for (uint64_t i = 0; i < WORLD_WORKERS; i++) {
        snprintf(arn, sizeof arn, ARN "task/default/%s", ids[i]);
        report(arn, i + 1, STATE__TASK_STATE__TASK_STOPPED, 0);
    }
    note_gone(1);
    ck_assert_resource_count(0);
    do_ok("CreateExpressGatewayService", CREATE("hello", ""));
    ck_assert_resource_count(1);
}

/* ---- refusals */

static const struct {
    const char *operation, *body, *type, *text;
} refused[] = {
    {"CreateExpressGatewayService", "{\"primaryContainer\":{\"image\":\"x\"}}",
     "InvalidParameterException", "infrastructureRoleArn can not be blank."},
    {"CreateExpressGatewayService", "{\"infrastructureRoleArn\":\"i\"}",
     "InvalidParameterException", "primaryContainer or taskDefinitionArn must be specified."},
    {"CreateExpressGatewayService", CREATE("a", ",\"healthCheckPath\":\"ping\""),
     "InvalidParameterException", "healthCheckPath must begin with /."},
    {"CreateExpressGatewayService", CREATE("a", ",\"taskDefinitionArn\":\"web\""),
     "InvalidParameterException", "taskDefinitionArn can not be specified together with"},
    {"CreateExpressGatewayService",
     CREATE("a", ",\"scalingTarget\":{\"autoScalingTargetValue\":1001}"),
     "InvalidParameterException", "must be a percentage from 1 to 1000."},
    {"CreateExpressGatewayService",
     CREATE("a", ",\"scalingTarget\":{\"minTaskCount\":3,\"maxTaskCount\":2}"),
     "InvalidParameterException", "minTaskCount 3 must not be greater than maxTaskCount 2."},
    {"CreateExpressGatewayService", CREATE("a", ",\"cpu\":\"lots\""), "ClientException",
     "Invalid 'cpu' setting for task."},
    {"CreateExpressGatewayService",
     CREATE("a", ",\"networkConfiguration\":{\"subnets\":[\"here\"]}"), "InvalidParameterException",
     "The subnet ID 'here' does not exist"},
    {"UpdateExpressGatewayService", UPDATE("\"cpu\":\"512\""), "ServiceNotFoundException",
     "There is no Express service"},
    {"DescribeExpressGatewayService", "{\"serviceArn\":\"" SERVICE "plain\"}",
     "ResourceNotFoundException", "There is no Express service"},
    {"DeleteExpressGatewayService", "{\"serviceArn\":\"" SERVICE "plain\"}",
     "ServiceNotFoundException", "There is no Express service"},
    {"DeleteExpressGatewayService", "{\"serviceArn\":\"plain\"}", "InvalidParameterException",
     "serviceArn must end in service/CLUSTER/NAME"},
};

TEST(a_refused_request_leaves_no_resources_behind, .rows = ROWS(refused))
{
    do_ok("CreateService", "{\"serviceName\":\"plain\",\"taskDefinition\":\"web\",\"desiredCount\":"
                           "1}");
    ck_assert_ecs_refused(refused[_i].operation, refused[_i].body, refused[_i].type,
                          refused[_i].text);
    ck_assert_resource_count(0);
}

TEST(one_without_addresses_gets_none_by_an_update)
{
    do_ok("CreateExpressGatewayService", CREATE("hello", ""));
    ck_assert_ecs_refused("UpdateExpressGatewayService",
                          UPDATE("\"networkConfiguration\":{\"subnets\":[\"subnet-a\"]}"),
                          "InvalidParameterException", "networkMode awsvpc");
}

SUITE(.set_up = open_cluster, .tear_down = world_close);
CASE("other worlds", .tear_down = world_close);
