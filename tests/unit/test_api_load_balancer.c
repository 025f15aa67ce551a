/* Tests services with load balancers through the API. */
#include "server/api/elbv2/tables_write.h"
#include "tests/unit/balancing_calls.h"
#include "tests/unit/cases.h"

#define GROUP    "arn:aws:elasticloadbalancing:us-east-1:000000000000:targetgroup/web/00000000000000a1"
#define BALANCER "{\"targetGroupArn\":\"" GROUP "\",\"containerName\":\"app\",\"containerPort\":80}"
#define CREATE(more)                                                                               \
    "{\"serviceName\":\"web\",\"taskDefinition\":\"web\",\"desiredCount\":1," more "}"

static void add_group(void)
{
    Elbv2__CreateTargetGroupRequest spec = ELBV2__CREATE_TARGET_GROUP_REQUEST__INIT;
    State__TargetGroup group = STATE__TARGET_GROUP__INIT;
    struct txn *txn;

    spec.name = "web";
    group.seq = 1;
    group.id = "00000000000000a1";
    group.spec = &spec;
    group.load_balancer_seq = 1;
    ck_assert_int_eq(env_write(world.env, &txn), 0);
    ck_assert_int_eq(table_put_target_group(txn, &group), 0);
    ck_assert_int_eq(txn_commit(txn), 0);
}

static void set_up(void)
{
    open_cluster();
    add_group();
}

TEST(a_service_shows_the_load_balancers_that_it_was_given)
{
    json_t *json = ecs_ok("CreateService", CREATE("\"loadBalancers\":[" BALANCER "],"
                                                  "\"role\":\"ecsServiceRole\""));
    scope(text_free) char *revision = NULL;

    ck_assert_str_eq(text_at(json, "service.loadBalancers.0.targetGroupArn"), GROUP);
    ck_assert_str_eq(text_at(json, "service.loadBalancers.0.containerName"), "app");
    ck_assert_int_eq(number_at(json, "service.loadBalancers.0.containerPort"), 80);
    ck_assert_int_eq(number_at(json, "service.healthCheckGracePeriodSeconds"), 0);
    ck_assert_str_eq(text_at(json, "service.roleArn"), "ecsServiceRole");
    revision = mem_string(text_at(json, "service.currentServiceRevisions.0.arn"));
    json_decref(json);
    json = ecs_ok("DescribeServiceRevisions", "{\"serviceRevisionArns\":[\"%s\"]}", revision);
    ck_assert_str_eq(text_at(json, "serviceRevisions.0.loadBalancers.0.targetGroupArn"), GROUP);
    ck_assert_str_eq(text_at(json, "serviceRevisions.0.resolvedConfiguration.loadBalancers.0."
                                   "targetGroupArn"),
                     GROUP);
    json_decref(json);
}

#define MAPPING(protocol, host_port)                                                               \
    "{\"containerPort\":53,\"hostPort\":" #host_port ",\"protocol\":\"" #protocol "\"}"

static const struct {
    const char *protocol, *mappings;
    const char *refusal; /* NULL: none. */
} bridged[] = {
    {"UDP", MAPPING(udp, 0), NULL},
    {"UDP", MAPPING(tcp, 53), "with the protocol udp"},
    {"TCP_UDP", MAPPING(tcp, 5353) "," MAPPING(udp, 5353), NULL},
    {"TCP_UDP", MAPPING(udp, 53), "same fixed hostPort"},
    {"TCP_UDP", MAPPING(tcp, 0) "," MAPPING(udp, 0), "same fixed hostPort"},
    {"TCP_UDP", MAPPING(tcp, 53) "," MAPPING(udp, 5353), "same fixed hostPort"},
};

TEST(a_bridge_task_maps_its_port_for_each_protocol_of_a_udp_group, .rows = ROWS(bridged))
{
    const char *protocol = bridged[_i].protocol;
    scope(text_free) char *network = make_balancer("net", ",'Type':'network'");
    scope(text_free) char *group = extract_text(
        balancing_ok("CreateTargetGroup", "{'Name':'dns','Protocol':'%s','Port':53}", protocol),
        "TargetGroups.0.TargetGroupArn");
    scope(text_free) char *service = mem_format(
        "{\"serviceName\":\"dns\",\"taskDefinition\":\"dns\",\"desiredCount\":0,\"loadBalancers\":["
        "{\"targetGroupArn\":\"%s\",\"containerName\":\"dns\",\"containerPort\":53}]}",
        group);

    balancing_do("CreateListener",
                 "{'LoadBalancerArn':'%s','Protocol':'%s','Port':53,'DefaultActions':[{'Type':'"
                 "forward','TargetGroupArn':'%s'}]}",
                 network, protocol, group);
    json_decref(ecs_ok("RegisterTaskDefinition",
                       "{\"family\":\"dns\",\"containerDefinitions\":[{\"name\":\"dns\",\"image\":"
                       "\"dns\",\"memory\":64,\"portMappings\":[%s]}]}",
                       bridged[_i].mappings));
    if (bridged[_i].refusal)
        ck_assert_ecs_refused("CreateService", service, "InvalidParameterException",
                              bridged[_i].refusal);
    else
        do_ok("CreateService", service);
}

TEST(an_empty_list_removes_a_service_s_load_balancers)
{
    json_t *json;

    json_decref(ecs_ok("CreateService", CREATE("\"loadBalancers\":[" BALANCER "]")));
    json = ecs_ok("UpdateService", "{\"service\":\"web\",\"healthCheckGracePeriodSeconds\":60}");
    ck_assert_int_eq(number_at(json, "service.healthCheckGracePeriodSeconds"), 60);
    ck_assert_uint_eq(count_at(json, "service.loadBalancers"), 1);
    ck_assert_uint_eq(count_at(json, "service.deployments"), 1);
    json_decref(json);
    json = ecs_ok("UpdateService", "{\"service\":\"web\",\"loadBalancers\":[]}");
    ck_assert_uint_eq(count_at(json, "service.loadBalancers"), 0);
    ck_assert_uint_eq(count_at(json, "service.deployments"), 2);
    json_decref(json);
}

TEST(task_sets_have_load_balancers_of_their_own)
{
    json_t *json;

    json_decref(ecs_ok("CreateService", "{\"serviceName\":\"web\",\"desiredCount\":1,"
                                        "\"deploymentController\":{\"type\":\"EXTERNAL\"}}"));
    json = ecs_ok("CreateTaskSet", "{\"cluster\":\"default\",\"service\":\"web\","
                                   "\"taskDefinition\":\"web\",\"loadBalancers\":[" BALANCER "]}");
    ck_assert_str_eq(text_at(json, "taskSet.loadBalancers.0.targetGroupArn"), GROUP);
    json_decref(json);
}

static const struct {
    const char *body, *type, *text;
} refused[] = {
    {CREATE("\"loadBalancers\":[{\"loadBalancerName\":\"old\",\"containerName\":\"app\","
            "\"containerPort\":80}]"),
     "UnsupportedFeatureException", "loadBalancers.loadBalancerName is not supported by Cais."},
    {CREATE("\"loadBalancers\":[{\"targetGroupArn\":\"" GROUP "\",\"containerName\":\"app\","
            "\"containerPort\":80,\"advancedConfiguration\":{\"roleArn\":\"r\"}}]"),
     "InvalidParameterException",
     "advancedConfiguration: alternateTargetGroupArn can not be blank."},
    {CREATE("\"loadBalancers\":[{\"targetGroupArn\":\"" GROUP "\",\"containerName\":\"app\","
            "\"containerPort\":80,\"advancedConfiguration\":{\"alternateTargetGroupArn\":"
            "\"a\",\"productionListenerRule\":\"" GROUP "\"}}]"),
     "InvalidParameterException",
     "productionListenerRule must be the ARN of a listener rule, or of a Network Load Balancer's "
     "listener: " GROUP},
    {CREATE("\"loadBalancers\":[{\"containerName\":\"app\",\"containerPort\":80}]"),
     "InvalidParameterException", "loadBalancers: targetGroupArn can not be blank."},
    {CREATE("\"loadBalancers\":[" BALANCER "," BALANCER "]"), "InvalidParameterException",
     "loadBalancers names a target group twice: " GROUP "."},
    {CREATE("\"loadBalancers\":[" BALANCER "],\"deploymentConfiguration\":{\"strategy\":"
            "\"BLUE_GREEN\",\"bakeTimeInMinutes\":1}"),
     "ClientException",
     "advancedConfiguration field is required for all loadBalancers when using the blue/green "
     "deployment strategy"},
    {"{\"serviceName\":\"x\",\"deploymentController\":{\"type\":\"EXTERNAL\"},\"loadBalancers\":"
     "[" BALANCER "]}",
     "InvalidParameterException",
     "loadBalancers can not be specified for services with an EXTERNAL deployment controller."},
    {CREATE("\"loadBalancers\":[{\"targetGroupArn\":\"" GROUP "\",\"containerName\":\"db\","
            "\"containerPort\":80}]"),
     "InvalidParameterException", "The container db does not exist in the task definition."},
    {CREATE("\"healthCheckGracePeriodSeconds\":5"), "InvalidParameterException",
     "Health check grace period is only valid for services configured to use load balancers"},
};

TEST(invalid_load_balancers_of_a_service_are_refused_by_name, .rows = ROWS(refused))
{
    ck_assert_ecs_refused("CreateService", refused[_i].body, refused[_i].type, refused[_i].text);
}

TEST(an_update_to_a_strategy_that_shifts_needs_two_groups)
{
    json_decref(ecs_ok("CreateService", CREATE("\"loadBalancers\":[" BALANCER "]")));
    ck_assert_ecs_refused("UpdateService",
                          "{\"service\":\"web\",\"deploymentConfiguration\":{\"strategy\":"
                          "\"BLUE_GREEN\",\"bakeTimeInMinutes\":1}}",
                          "ClientException", "advancedConfiguration field is required");
}

SUITE(.set_up = set_up, .tear_down = world_close);
