/* Test ELBv2 target groups, their health checks, and manually registered targets. */
#include "tests/unit/balancing_calls.h"
#include "tests/unit/cases.h"

static void set_up(void)
{
    world_open();
    for (int i = 1; i <= WORLD_WORKERS; i++)
        register_worker(i);
}

static void ck_assert_text(json_t *json, const char *path, const char *expected)
{
    ck_assert_msg(strcmp(text_at(json, path), expected) == 0, "%s: %s, not %s", path,
                  text_at(json, path), expected);
}

TEST(a_group_has_defaults_by_its_protocol)
{
    json_t *json = balancing_ok("CreateTargetGroup", "{'Name':'web','Protocol':'HTTP','Port':80}");

    ck_assert_text(json, "TargetGroups.0.HealthCheckProtocol", "HTTP");
    ck_assert_text(json, "TargetGroups.0.HealthCheckPath", "/");
    ck_assert_text(json, "TargetGroups.0.HealthCheckPort", "traffic-port");
    ck_assert_text(json, "TargetGroups.0.Matcher.HttpCode", "200");
    ck_assert_text(json, "TargetGroups.0.ProtocolVersion", "HTTP1");
    ck_assert_text(json, "TargetGroups.0.TargetType", "instance");
    ck_assert_int_eq(number_at(json, "TargetGroups.0.HealthCheckTimeoutSeconds"), 5);
    ck_assert_int_eq(number_at(json, "TargetGroups.0.HealthCheckIntervalSeconds"), 30);
    ck_assert_int_eq(number_at(json, "TargetGroups.0.HealthyThresholdCount"), 5);
    ck_assert_int_eq(number_at(json, "TargetGroups.0.UnhealthyThresholdCount"), 2);
    json_decref(json);
    json = balancing_ok("CreateTargetGroup", "{'Name':'tcp','Protocol':'TCP','Port':5432,'VpcId':"
                                             "'vpc-12345678','HealthCheckIntervalSeconds':10}");
    ck_assert_text(json, "TargetGroups.0.HealthCheckProtocol", "TCP");
    ck_assert_text(json, "TargetGroups.0.HealthCheckPath", "(absent)");
    ck_assert_text(json, "TargetGroups.0.VpcId", "vpc-12345678");
    ck_assert_int_eq(number_at(json, "TargetGroups.0.HealthCheckTimeoutSeconds"), 10);
    json_decref(json);
}

TEST(grpc_has_checks_of_its_own)
{
    json_t *json = balancing_ok("CreateTargetGroup", "{'Name':'rpc','Protocol':'HTTP','Port':80,"
                                                     "'ProtocolVersion':'GRPC'}");
    char *arn = mem_string(text_at(json, "TargetGroups.0.TargetGroupArn"));

    ck_assert_text(json, "TargetGroups.0.HealthCheckPath", "/AWS.ALB/healthcheck");
    ck_assert_text(json, "TargetGroups.0.Matcher.GrpcCode", "12");
    json_decref(json);
    json = balancing_ok("ModifyTargetGroup", "{'TargetGroupArn':'%s','Matcher':{'GrpcCode':'0-5'}}",
                        arn);
    ck_assert_text(json, "TargetGroups.0.Matcher.GrpcCode", "0-5");
    json_decref(json);
    free(arn);
}

TEST(a_group_is_made_changed_and_deleted)
{
    char *arn = make_group("web", ""), *again = make_group("web", "");
    json_t *json;

    ck_assert_str_eq(arn, again);
    ck_assert_refuses("CreateTargetGroup", "DuplicateTargetGroupName", "different settings",
                      "{'Name':'web','Protocol':'HTTP','Port':81}");
    json = balancing_ok("ModifyTargetGroup",
                        "{'TargetGroupArn':'%s','HealthCheckPath':'/up','HealthCheckPort':'81',"
                        "'HealthCheckIntervalSeconds':9,'HealthCheckTimeoutSeconds':3,"
                        "'HealthyThresholdCount':2,'UnhealthyThresholdCount':4,"
                        "'Matcher':{'HttpCode':'200-299,301'}}",
                        arn);
    ck_assert_text(json, "TargetGroups.0.HealthCheckPath", "/up");
    ck_assert_text(json, "TargetGroups.0.HealthCheckPort", "81");
    ck_assert_text(json, "TargetGroups.0.Matcher.HttpCode", "200-299,301");
    ck_assert_int_eq(number_at(json, "TargetGroups.0.HealthCheckIntervalSeconds"), 9);
    ck_assert_int_eq(number_at(json, "TargetGroups.0.UnhealthyThresholdCount"), 4);
    json_decref(json);
    json = balancing_ok("DescribeTargetGroups", "{'Names':['web']}");
    ck_assert_text(json, "TargetGroups.0.HealthCheckPath", "/up");
    json_decref(json);
    balancing_do("DeleteTargetGroup", "{'TargetGroupArn':'%s'}", arn);
    balancing_do("DeleteTargetGroup", "{'TargetGroupArn':'%s'}", arn);
    ck_assert_refuses("DescribeTargetGroups", "TargetGroupNotFound", "not found",
                      "{'TargetGroupArns':['%s']}", arn);
    ck_assert_refuses("DescribeTargetGroups", "TargetGroupNotFound", "web", "{'Names':['web']}");
    free(arn);
    free(again);
}

static const struct {
    const char *members, *substring;
} invalid[] = {
    {"'Protocol':'QUIC','Port':53", "Protocol QUIC is not supported by Cais"},
    {"'Protocol':'X','Port':53", "not a valid Protocol"},
    {"'Protocol':'HTTP'", "Port is missing"},
    {"'Port':80", "Protocol is missing"},
    {"'Protocol':'HTTP','Port':0", "between 1 and 65535"},
    {"'Protocol':'HTTP','Port':80,'TargetType':'lambda'", "lambda is not supported by Cais"},
    {"'Protocol':'HTTP','Port':80,'TargetType':'alb'", "alb is not supported by Cais"},
    {"'Protocol':'TCP','Port':80,'ProtocolVersion':'HTTP1'", "HTTP and HTTPS"},
    {"'Protocol':'HTTP','Port':80,'IpAddressType':'ipv6'", "ipv6 is not supported by Cais"},
    {"'Protocol':'HTTP','Port':80,'VpcId':'x'", "VPC"},
    {"'Protocol':'HTTP','Port':80,'HealthCheckEnabled':false", "must be enabled"},
    {"'Protocol':'HTTP','Port':80,'HealthCheckProtocol':'TCP'", "must be HTTP or HTTPS"},
    {"'Protocol':'HTTP','Port':80,'HealthCheckPath':'x'", "must start with a slash"},
    {"'Protocol':'HTTP','Port':80,'HealthCheckPath':'/a b'", "without spaces"},
    {"'Protocol':'HTTP','Port':80,'HealthCheckPort':'0'", "traffic-port"},
    {"'Protocol':'HTTP','Port':80,'HealthCheckIntervalSeconds':4", "between 5 and 300"},
    {"'Protocol':'HTTP','Port':80,'HealthyThresholdCount':11", "between 2 and 10"},
    {"'Protocol':'HTTP','Port':80,'HealthCheckIntervalSeconds':5,'HealthCheckTimeoutSeconds':5",
     "smaller than the interval"},
    {"'Protocol':'HTTP','Port':80,'Matcher':{'HttpCode':'200-'}", "200 to 499"},
    {"'Protocol':'HTTP','Port':80,'Matcher':{'HttpCode':'200-299-301'}", "200 to 499"},
    {"'Protocol':'HTTP','Port':80,'Matcher':{'HttpCode':'500'}", "from 200 to 499"},
    {"'Protocol':'TCP','Port':80,'HealthCheckProtocol':'HTTP','Matcher':{'HttpCode':'600'}",
     "from 200 to 599"},
    {"'Protocol':'HTTP','Port':80,'Matcher':{'GrpcCode':'12'}", "with ProtocolVersion GRPC"},
    {"'Protocol':'HTTP','Port':80,'ProtocolVersion':'GRPC','Matcher':{'HttpCode':'200'}",
     "with ProtocolVersion GRPC"},
    {"'Protocol':'HTTP','Port':80,'ProtocolVersion':'GRPC','Matcher':{'GrpcCode':'100'}",
     "from 0 to 99"},
    {"'Protocol':'TCP','Port':80,'HealthCheckPath':'/'", "HealthCheckPath and Matcher"},
};

TEST(invalid_target_group_members_are_refused_by_name, .rows = ROWS(invalid))
{
    ck_assert_refuses("CreateTargetGroup", "ValidationException", invalid[_i].substring,
                      "{'Name':'web',%s}", invalid[_i].members);
}

TEST(a_group_has_its_attributes)
{
    char *arn = make_group("web", "");
    json_t *json =
        balancing_ok("ModifyTargetGroupAttributes",
                     "{'TargetGroupArn':'%s','Attributes':[{'Key':'stickiness.enabled','Value':"
                     "'true'},{'Key':'deregistration_delay.timeout_seconds','Value':'7'}]}",
                     arn);
    size_t count = count_at(json, "Attributes");

    ck_assert_text(json, "Attributes.0.Value", "7");
    json_decref(json);
    json = balancing_ok("DescribeTargetGroupAttributes", "{'TargetGroupArn':'%s'}", arn);
    ck_assert_uint_eq(count_at(json, "Attributes"), count);
    ck_assert_text(json, "Attributes.0.Value", "7");
    json_decref(json);
    free(arn);
}

/* Return a target's health as "state reason". The caller frees the result. */
static char *state_of(const char *group, const char *target)
{
    json_t *json = balancing_ok("DescribeTargetHealth", "{'TargetGroupArn':'%s','Targets':[%s]}",
                                group, target);
    char *text;

    ck_assert_uint_eq(count_at(json, "TargetHealthDescriptions"), 1);
    text = mem_format("%s %s", text_at(json, "TargetHealthDescriptions.0.TargetHealth.State"),
                      text_at(json, "TargetHealthDescriptions.0.TargetHealth.Reason"));
    json_decref(json);
    return text;
}

static void ck_assert_state(const char *group, const char *target, const char *expected)
{
    char *found = state_of(group, target);

    ck_assert_str_eq(found, expected);
    free(found);
}

TEST(targets_are_registered_and_drain)
{
    static const char target[] = "{'Id':'10.1.2.3'}", other[] = "{'Id':'10.1.2.3','Port':81}";
    char *group = make_group("web", ",'TargetType':'ip'"), *balancer = make_balancer("web", "");

    balancing_do("RegisterTargets", "{'TargetGroupArn':'%s','Targets':[%s,%s,%s]}", group, target,
                 target, other);
    ck_assert_state(group, target, "unused Target.NotInUse");
    balancing_do("DeregisterTargets", "{'TargetGroupArn':'%s','Targets':[%s]}", group, other);
    ck_assert_state(group, other, "unused Target.NotRegistered");
    free(make_listener(balancer, 80, group));
    ck_assert_state(group, target, "initial Elb.InitialHealthChecking");
    balancing_do("DeregisterTargets", "{'TargetGroupArn':'%s','Targets':[%s]}", group, target);
    ck_assert_state(group, target, "draining Target.DeregistrationInProgress");
    balancing_do("RegisterTargets", "{'TargetGroupArn':'%s','Targets':[%s]}", group, target);
    ck_assert_state(group, target, "initial Elb.InitialHealthChecking");
    balancing_do("ModifyTargetGroupAttributes",
                 "{'TargetGroupArn':'%s','Attributes':[{'Key':"
                 "'deregistration_delay.timeout_seconds','Value':'0'}]}",
                 group);
    balancing_do("DeregisterTargets", "{'TargetGroupArn':'%s','Targets':[%s]}", group, target);
    /* Still draining from the first deregistration. */
    ck_assert_state(group, target, "draining Target.DeregistrationInProgress");
    free(group);
    free(balancer);
}

TEST(a_target_is_a_worker_or_an_address)
{
    char *instances = make_group("a", ""), *addresses = make_group("b", ",'TargetType':'ip'");
    json_t *json;

    balancing_do("RegisterTargets",
                 "{'TargetGroupArn':'%s','Targets':[{'Id':'w1'},{'Id':'" WORKERS "2','Port':90}]}",
                 instances);
    json = balancing_ok("DescribeTargetHealth", "{'TargetGroupArn':'%s'}", instances);
    ck_assert_text(json, "TargetHealthDescriptions.0.Target.Id", "w1");
    ck_assert_text(json, "TargetHealthDescriptions.0.HealthCheckPort", "80");
    ck_assert_text(json, "TargetHealthDescriptions.1.Target.Id", WORKERS "2");
    ck_assert_int_eq(number_at(json, "TargetHealthDescriptions.1.Target.Port"), 90);
    json_decref(json);
    for (int i = 1; i <= 2; i++)
        json_decref(ecs_ok("DeregisterContainerInstance",
                           "{\"containerInstance\":\"" WORKERS "%d\",\"force\":true}", i));
    ck_assert_state(instances, "{'Id':'w1'}", "unused Target.InvalidState");
    ck_assert_state(instances, "{'Id':'" WORKERS "2','Port':90}", "unused Target.InvalidState");
    ck_assert_refuses("RegisterTargets", "InvalidTarget", "i-0123456789abcdef0",
                      "{'TargetGroupArn':'%s','Targets':[{'Id':'i-0123456789abcdef0'}]}",
                      instances);
    ck_assert_refuses("RegisterTargets", "ValidationException", "'w1' is not a valid IPv4",
                      "{'TargetGroupArn':'%s','Targets':[{'Id':'w1'}]}", addresses);
    balancing_do("RegisterTargets",
                 "{'TargetGroupArn':'%s','Targets':[{'Id':'10.0.0.1','AvailabilityZone':'all'}]}",
                 addresses);
    json = balancing_ok("DescribeTargetHealth", "{'TargetGroupArn':'%s'}", addresses);
    ck_assert_text(json, "TargetHealthDescriptions.0.Target.AvailabilityZone", "all");
    json_decref(json);
    free(instances);
    free(addresses);
}

TEST(tasks_of_a_service_are_targets)
{
    char *group = make_group("web", ""), *balancer = make_balancer("web", "");
    char ids[WORLD_WORKERS][33], arn[100];
    json_t *json;

    register_web();
    free(make_listener(balancer, 80, group));
    json_decref(ecs_ok("CreateService",
                       "{\"serviceName\":\"web\",\"taskDefinition\":\"web\",\"desiredCount\":3,"
                       "\"loadBalancers\":[{\"targetGroupArn\":\"%s\",\"containerName\":\"app\","
                       "\"containerPort\":80}]}",
                       group));
    place_service(1, 1, ids);
    snprintf(arn, sizeof arn, "task/%s", ids[1]);
    report(arn, 2, STATE__TASK_STATE__TASK_RUNNING, 0);
    json = balancing_ok("DescribeTargetHealth", "{'TargetGroupArn':'%s'}", group);
    ck_assert_uint_eq(count_at(json, "TargetHealthDescriptions"), 1);
    ck_assert_text(json, "TargetHealthDescriptions.0.Target.Id", "w2");
    ck_assert_int_eq(number_at(json, "TargetHealthDescriptions.0.Target.Port"), 32768);
    ck_assert_text(json, "TargetHealthDescriptions.0.Target.AvailabilityZone", "us-east-1b");
    ck_assert_text(json, "TargetHealthDescriptions.0.TargetHealth.State", "initial");
    json_decref(json);
    free(group);
    free(balancer);
}

TEST(a_group_in_use_stays)
{
    char *group = make_group("web", ""), *balancer = make_balancer("web", "");
    char *other = make_balancer("other", ""), *listener = make_listener(balancer, 80, group);
    json_t *json = balancing_ok("DescribeTargetGroups", "{'LoadBalancerArn':'%s'}", balancer);

    ck_assert_text(json, "TargetGroups.0.LoadBalancerArns.0", balancer);
    json_decref(json);
    json = balancing_ok("DescribeTargetGroups", "{'LoadBalancerArn':'%s'}", other);
    ck_assert_uint_eq(count_at(json, "TargetGroups"), 0);
    json_decref(json);
    ck_assert_refuses("DeleteTargetGroup", "ResourceInUse",
                      "is currently in use by a listener or a rule", "{'TargetGroupArn':'%s'}",
                      group);
    ck_assert_refuses("CreateListener", "TargetGroupAssociationLimit", "cannot be shared",
                      "{'LoadBalancerArn':'%s','Protocol':'HTTP','Port':80,'DefaultActions':["
                      "{'Type':'forward','TargetGroupArn':'%s'}]}",
                      other, group);
    balancing_do("DeleteListener", "{'ListenerArn':'%s'}", listener);
    free(make_listener(other, 80, group));
    balancing_do("DeleteLoadBalancer", "{'LoadBalancerArn':'%s'}", other);
    balancing_do("DeleteTargetGroup", "{'TargetGroupArn':'%s'}", group);
    free(group);
    free(balancer);
    free(other);
    free(listener);
}

SUITE(.set_up = set_up, .tear_down = world_close);
