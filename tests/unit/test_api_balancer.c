/* Tests creating, describing, changing and deleting ELBv2 load balancers. */
#include "proto/codec/message.h"
#include "proto/level/version.h"
#include "server/api/elbv2/tables.h"
#include "server/model/balancing/node_addresses.h"
#include "server/model/task/task_network.h"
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

TEST(a_load_balancer_is_made_shown_and_deleted)
{
    char *arn = make_balancer("web", ""), *again = make_balancer("web", "");
    json_t *json = balancing_ok("DescribeLoadBalancers", "{'Names':['web']}");

    ck_assert_str_eq(arn, again);
    ck_assert_int_eq(strncmp(arn, BALANCING_ARN "loadbalancer/app/web/",
                             strlen(BALANCING_ARN "loadbalancer/app/web/")),
                     0);
    ck_assert_text(json, "LoadBalancers.0.LoadBalancerArn", arn);
    ck_assert_text(json, "LoadBalancers.0.State.Code", "active");
    ck_assert_text(json, "LoadBalancers.0.Scheme", "internet-facing");
    ck_assert_text(json, "LoadBalancers.0.Type", "application");
    ck_assert_text(json, "LoadBalancers.0.IpAddressType", "ipv4");
    ck_assert_text(json, "LoadBalancers.0.VpcId", VPC_ID);
    ck_assert_ptr_nonnull(strstr(text_at(json, "LoadBalancers.0.DNSName"), ".elb.internal"));
    json_decref(json);
    ck_assert_refuses("CreateLoadBalancer", "DuplicateLoadBalancerName", "different settings",
                      "{'Name':'web','Scheme':'internal'}");
    balancing_do("DeleteLoadBalancer", "{'LoadBalancerArn':'%s'}", arn);
    balancing_do("DeleteLoadBalancer", "{'LoadBalancerArn':'%s'}", arn);
    ck_assert_refuses("DescribeLoadBalancers", "LoadBalancerNotFound", "not found",
                      "{'LoadBalancerArns':['%s']}", arn);
    ck_assert_refuses("DescribeLoadBalancers", "LoadBalancerNotFound", "web", "{'Names':['web']}");
    free(arn);
    free(again);
}

TEST(an_internal_load_balancer_has_another_dns_name)
{
    json_t *json = balancing_ok("CreateLoadBalancer", "{'Name':'web','Scheme':'internal'}");

    ck_assert_ptr_nonnull(strstr(text_at(json, "LoadBalancers.0.DNSName"), "internal-web-"));
    json_decref(json);
}

static const struct {
    const char *request, *code, *piece;
} invalid_requests[] = {
    {"{}", "ValidationException", "Name"},
    {"{'Name':'-a'}", "ValidationException", "hyphen"},
    {"{'Name':'a_b'}", "ValidationException", "letters"},
    {"{'Name':'internal-a'}", "ValidationException", "internal-"},
    {"{'Name':'abcdefghijklmnopqrstuvwxyz0123456'}", "ValidationException", "32"},
    {"{'Name':'a','Type':'gateway'}", "ValidationException", "gateway is not supported by Cais"},
    {"{'Name':'a','Type':'x'}", "ValidationException", "application network"},
    {"{'Name':'a','IpAddressType':'dualstack-without-public-ipv4'}", "ValidationException",
     "not supported by Cais"},
    {"{'Name':'a','Scheme':'x'}", "ValidationException", "Scheme"},
    {"{'Name':'a','Subnets':['net-1']}", "SubnetNotFound", "net-1"},
    {"{'Name':'a','SecurityGroups':['group']}", "InvalidSecurityGroup", "group"},
    {"{'Name':'a','Subnets':['subnet-a'],'SubnetMappings':[{'SubnetId':'subnet-b'}]}",
     "ValidationException", "Only one"},
    {"{'Name':'a','SubnetMappings':[{'SubnetId':'subnet-b','AllocationId':'x'}]}",
     "ValidationException", "SubnetMappings.AllocationId is not supported by Cais."},
    {"{'Name':'a','IpamPools':{'Ipv4IpamPoolId':'x'}}", "ValidationException",
     "IpamPools is not supported by Cais."},
};

TEST(invalid_load_balancer_members_are_refused_by_name, .rows = ROWS(invalid_requests))
{
    ck_assert_refuses("CreateLoadBalancer", invalid_requests[_i].code, invalid_requests[_i].piece,
                      "%s", invalid_requests[_i].request);
}

/* Create a load balancer with the members in `more` and check its zones, such as "us-east-1a
 * us-east-1b ". */
static void ck_assert_zones(const char *name, const char *more, const char *expected)
{
    json_t *json = balancing_ok("CreateLoadBalancer", "{'Name':'%s',%s}", name, more);
    char zones[200] = "";

    for (size_t i = 0; i < count_at(json, "LoadBalancers.0.AvailabilityZones"); i++) {
        char path[80];

        snprintf(path, sizeof path, "LoadBalancers.0.AvailabilityZones.%zu.ZoneName", i);
        snprintf(zones + strlen(zones), sizeof zones - strlen(zones), "%s ", text_at(json, path));
    }
    ck_assert_str_eq(zones, expected);
    json_decref(json);
}

TEST(the_subnets_of_a_load_balancer_determine_its_zones)
{
    char *id = subnet_id_of_zone("us-east-1b"), *by_id = mem_format("'Subnets':['%s']", id);
    char *arn = make_balancer("set", "");
    json_t *json;

    ck_assert_zones("all", "'Subnets':[]", "us-east-1a us-east-1b us-east-1c ");
    ck_assert_zones("one", "'Subnets':['subnet-us-east-1c']", "us-east-1c ");
    ck_assert_zones("two", "'SubnetMappings':[{'SubnetId':'subnet-us-east-1c'}]", "us-east-1c ");
    ck_assert_zones("id", by_id, "us-east-1b ");
    ck_assert_zones("aws", "'Subnets':['subnet-12345678','subnet-0123456789abcdef0']",
                    "us-east-1a us-east-1b ");
    json = balancing_ok("SetSubnets", "{'LoadBalancerArn':'%s',%s}", arn, by_id);
    ck_assert_uint_eq(count_at(json, "AvailabilityZones"), 1);
    ck_assert_text(json, "AvailabilityZones.0.SubnetId", id);
    json_decref(json);
    free(id);
    free(by_id);
    free(arn);
}

TEST(security_groups_are_accepted_and_shown)
{
    char *arn = make_balancer("web", "");
    json_t *json = balancing_ok("DescribeLoadBalancers", "{'LoadBalancerArns':['%s']}", arn);

    ck_assert_text(json, "LoadBalancers.0.SecurityGroups.0", DEFAULT_GROUP_ID);
    ck_assert(vpc_id_is_user_created(text_at(json, "LoadBalancers.0.SecurityGroups.1")));
    json_decref(json);
    ck_assert_refuses("SetSecurityGroups", "InvalidSecurityGroup", "sg-12345678",
                      "{'LoadBalancerArn':'%s','SecurityGroups':['sg-12345678']}", arn);
    json = balancing_ok("SetSecurityGroups",
                        "{'LoadBalancerArn':'%s','SecurityGroups':['" DEFAULT_GROUP_ID "']}", arn);
    ck_assert_text(json, "SecurityGroupIds.0", DEFAULT_GROUP_ID);
    json_decref(json);
    json = balancing_ok("SetIpAddressType", "{'LoadBalancerArn':'%s','IpAddressType':'ipv4'}", arn);
    ck_assert_text(json, "IpAddressType", "ipv4");
    json_decref(json);
    free(arn);
}

static void register_node(void)
{
    Command__RegisterWorker body = COMMAND__REGISTER_WORKER__INIT;
    Command__Command command = COMMAND__COMMAND__INIT;
    Ecs__Attribute attribute = ECS__ATTRIBUTE__INIT, *attributes[] = {&attribute};

    attribute.name = (char *)BALANCER_ATTRIBUTE;
    attribute.value = (char *)"10.0.0.1";
    body.id = (char *)WORKERS "9";
    body.session = 1;
    body.cluster = (char *)"default";
    body.name = (char *)"node";
    body.zone = (char *)"us-east-1b";
    body.address = (char *)"127.0.0.1";
    body.version = (char *)version_text;
    body.cpu = WORKER_CPU;
    body.memory = WORKER_MEMORY;
    body.attributes = attributes;
    body.n_attributes = 1;
    command.body_case = COMMAND__COMMAND__BODY_REGISTER_WORKER;
    command.register_worker = &body;
    world_do(&command);
}

TEST(the_state_reason_reports_that_no_worker_serves_a_load_balancer)
{
    char *everywhere = make_balancer("a", ""), *there;
    json_t *json = balancing_ok("DescribeLoadBalancers", "{'Names':['a']}");

    ck_assert_ptr_nonnull(strstr(text_at(json, "LoadBalancers.0.State.Reason"), "--balancer"));
    json_decref(json);
    register_node();
    there = make_balancer("b", ",'Subnets':['subnet-us-east-1a']");
    json = balancing_ok("DescribeLoadBalancers", "{}");
    ck_assert_text(json, "LoadBalancers.0.State.Reason", "(absent)");
    ck_assert_text(json, "LoadBalancers.1.State.Reason",
                   "No worker in us-east-1a runs HAProxy: start one with --balancer");
    json_decref(json);
    free(everywhere);
    free(there);
}

TEST(a_dualstack_load_balancer_reports_that_no_node_has_an_ipv6_address)
{
    scope(text_free) char *arn = make_balancer("web", ",'IpAddressType':'dualstack'");
    json_t *json;

    cluster_balancers = "192.0.2.1";
    register_worker(1);
    json = balancing_ok("DescribeLoadBalancers", "{}");
    ck_assert_text(json, "LoadBalancers.0.IpAddressType", "dualstack");
    ck_assert_ptr_nonnull(strstr(text_at(json, "LoadBalancers.0.State.Reason"), "--balancer-ipv6"));
    json_decref(json);
    cluster_capability = BALANCER_IPV6_ATTRIBUTE;
    cluster_capability_value = "2001:db8::1";
    register_worker(2);
    json = balancing_ok("DescribeLoadBalancers", "{}");
    ck_assert_text(json, "LoadBalancers.0.State.Reason", "(absent)");
    json_decref(json);
    json = balancing_ok(
        "SetSubnets",
        "{'LoadBalancerArn':'%s','Subnets':['subnet-us-east-1a'],'IpAddressType':'ipv4'}", arn);
    ck_assert_text(json, "IpAddressType", "ipv4");
    json_decref(json);
}

TEST(access_logs_need_a_bucket_and_an_application_load_balancer)
{
#define ENABLED                                                                                    \
    "{'LoadBalancerArn':'%s','Attributes':[{'Key':'access_logs.s3.enabled','Value':'true'}"
    char *web = make_balancer("web", ""), *net = make_balancer("net", ",'Type':'network'");

    ck_assert_refuses("ModifyLoadBalancerAttributes", "ValidationException",
                      "'access_logs.s3.bucket' cannot be empty", ENABLED "]}", web);
    json_decref(balancing_ok("ModifyLoadBalancerAttributes",
                             ENABLED ",{'Key':'access_logs.s3.bucket','Value':'logs'}]}", web));
    ck_assert_refuses("ModifyLoadBalancerAttributes", "ValidationException",
                      "attribute key 'access_logs.s3.enabled' is not supported", ENABLED "]}", net);
    free(web);
    free(net);
}

TEST(all_attributes_are_always_returned)
{
    char *arn = make_balancer("web", "");
    json_t *json = balancing_ok("DescribeLoadBalancerAttributes", "{'LoadBalancerArn':'%s'}", arn);
    size_t count = count_at(json, "Attributes");

    ck_assert_uint_gt(count, 20);
    json_decref(json);
    json = balancing_ok("ModifyLoadBalancerAttributes",
                        "{'LoadBalancerArn':'%s','Attributes':[{'Key':'access_logs.s3.bucket',"
                        "'Value':''},{'Key':'deletion_protection.enabled','Value':'true'}]}",
                        arn);
    ck_assert_uint_eq(count_at(json, "Attributes"), count);
    json_decref(json);
    ck_assert_refuses("DeleteLoadBalancer", "OperationNotPermitted", "deletion protection",
                      "{'LoadBalancerArn':'%s'}", arn);
    ck_assert_refuses("ModifyLoadBalancerAttributes", "ValidationException",
                      "attribute key 'new.thing' is not recognized",
                      "{'LoadBalancerArn':'%s','Attributes':[{'Key':'new.thing','Value':'x'}]}",
                      arn);
    ck_assert_refuses("ModifyLoadBalancerAttributes", "ValidationException",
                      "attribute key 'waf.fail_open.enabled' is not supported",
                      "{'LoadBalancerArn':'%s','Attributes':[{'Key':'waf.fail_open.enabled',"
                      "'Value':'true'}]}",
                      arn);
    ck_assert_refuses("ModifyLoadBalancerAttributes", "ValidationException",
                      "idle_timeout.timeout_seconds cannot have the value '0'",
                      "{'LoadBalancerArn':'%s','Attributes':[{'Key':'idle_timeout.timeout_seconds',"
                      "'Value':'0'}]}",
                      arn);
    free(arn);
}

TEST(pages_follow_each_other)
{
    json_t *json;
    char *marker;

    for (int i = 0; i < 5; i++) {
        char name[8];

        snprintf(name, sizeof name, "lb%d", i);
        free(make_balancer(name, ""));
    }
    json = balancing_ok("DescribeLoadBalancers", "{'PageSize':3}");
    ck_assert_uint_eq(count_at(json, "LoadBalancers"), 3);
    marker = extract_text(json, "NextMarker");
    json = balancing_ok("DescribeLoadBalancers", "{'PageSize':3,'Marker':'%s'}", marker);
    ck_assert_uint_eq(count_at(json, "LoadBalancers"), 2);
    ck_assert_text(json, "LoadBalancers.0.LoadBalancerName", "lb3");
    ck_assert_text(json, "NextMarker", "(absent)");
    json_decref(json);
    ck_assert_refuses("DescribeTargetGroups", "ValidationException", "Marker", "{'Marker':'%s'}",
                      marker);
    ck_assert_refuses("DescribeLoadBalancers", "ValidationException", "PageSize", "{'PageSize':0}");
    free(marker);
}

TEST(target_groups_that_are_named_are_all_listed_whatever_the_page_size)
{
    json_t *json;

    free(make_group("a", ""));
    free(make_group("b", ""));
    json = balancing_ok("DescribeTargetGroups", "{'Names':['b','a'],'PageSize':1}");
    ck_assert_text(json, "TargetGroups.0.TargetGroupName", "b");
    ck_assert_text(json, "TargetGroups.1.TargetGroupName", "a");
    ck_assert_text(json, "NextMarker", "(absent)");
    json_decref(json);
}

TEST(load_balancers_that_are_named_are_all_listed_whatever_the_page_size)
{
    json_t *json;

    free(make_balancer("a", ""));
    free(make_balancer("b", ""));
    json = balancing_ok("DescribeLoadBalancers", "{'Names':['b','a'],'PageSize':1}");
    ck_assert_text(json, "LoadBalancers.0.LoadBalancerName", "b");
    ck_assert_text(json, "LoadBalancers.1.LoadBalancerName", "a");
    ck_assert_text(json, "NextMarker", "(absent)");
    json_decref(json);
}

/* Each load balancer gets its own address as long as the node has enough. */
TEST(a_deleted_load_balancer_s_slot_is_reused)
{
    static const char *const names[] = {"a", "b", "c", "d"};
    char *arns[4];

    for (size_t i = 0; i < 3; i++)
        arns[i] = make_balancer(names[i], "");
    balancing_do("DeleteLoadBalancer", "{'LoadBalancerArn':'%s'}", arns[1]);
    arns[3] = make_balancer("d", "");
    for (size_t i = 0; i < 4; i++) {
        scope(txn_abort) struct txn *txn = NULL;
        State__LoadBalancer *record = NULL;
        static const uint32_t places[] = {0, 0, 2, 1};

        ck_assert_int_eq(env_read(world.env, &txn), 0);
        if (i != 1) {
            ck_assert_int_eq(table_load_balancer_by_name(txn, names[i], &record), 0);
            ck_assert_uint_eq(record->place, places[i]);
            load_balancer_record_free(record);
        }
        free(arns[i]);
    }
}

TEST(ssl_policies_and_account_limits_are_described)
{
    json_t *json = balancing_ok("DescribeSSLPolicies", "{'Names':['ELBSecurityPolicy-2016-08']}");

    ck_assert_text(json, "SslPolicies.0.SslProtocols.0", "TLSv1.2");
    ck_assert_text(json, "SslPolicies.0.Ciphers.0.Name", "ECDHE-ECDSA-AES128-GCM-SHA256");
    json_decref(json);
    json = balancing_ok("DescribeSSLPolicies", "{'LoadBalancerType':'network','PageSize':2}");
    ck_assert_uint_eq(count_at(json, "SslPolicies"), 2);
    json_decref(json);
    balancing_do("DescribeSSLPolicies", "{'Names':['ELBSecurityPolicy-FS-1-2-Res-2020-10',"
                                        "'ELBSecurityPolicy-TLS13-1-2-Res-PQ-2025-09',"
                                        "'ELBSecurityPolicy-TLS13-1-2-Ext0-FIPS-2023-04']}");
    ck_assert_refuses("DescribeSSLPolicies", "SSLPolicyNotFound", "none", "{'Names':['none']}");
    json = balancing_ok("DescribeAccountLimits", "{}");
    ck_assert_text(json, "Limits.0.Name", "application-load-balancers");
    ck_assert_text(json, "Limits.0.Max", "50");
    json_decref(json);
}

#define FORM                                                                                       \
    "POST / HTTP/1.1\r\nContent-Type: application/x-www-form-urlencoded; charset=utf-8\r\n"        \
    "Authorization: AWS4-HMAC-SHA256 Credential=AKID/20260801/us-east-1/elasticloadbalancing/"     \
    "aws4_request, SignedHeaders=host, Signature=" HEX32 HEX32                                     \
    "\r\nX-Amz-Date: 20260801T000000Z\r\n"

static void ck_assert_form_reply(int status, const char *request, const char *expected)
{
    char *body = mem_format("Version=2015-12-01&Action=%s", request);
    struct reply reply = ask(FORM, body);

    ck_assert_msg(reply.status == status && strstr(reply.body, expected), "%s: %d %s", request,
                  reply.status, reply.body);
    free(reply.body);
    free(body);
}

/* Terraform sends blank values for members that are not set. */
TEST(its_clients_send_forms_and_read_xml)
{
    ck_assert_form_reply(
        200, "CreateLoadBalancer&Name=web&Type=&SecurityGroups=&Subnets.member.1=subnet-a",
        "<AvailabilityZones><member><ZoneName>a</ZoneName><SubnetId>subnet-a</SubnetId>");
    ck_assert_form_reply(200, "CreateTargetGroup&Name=web&Protocol=HTTP&Port=80&ProtocolVersion=",
                         "<ProtocolVersion>HTTP1</ProtocolVersion>");
    ck_assert_form_reply(200, "DescribeLoadBalancers&Names.member.1=web", "<DNSName>web-");
    ck_assert_form_reply(200,
                         "DeleteLoadBalancer&LoadBalancerArn=" BALANCING_ARN
                         "loadbalancer/app/x/0123456789abcdef",
                         "<DeleteLoadBalancerResult></DeleteLoadBalancerResult>");
    ck_assert_form_reply(400, "DescribeLoadBalancers&Names.member.1=x",
                         "<Type>Sender</Type><Code>LoadBalancerNotFound</Code>");
    ck_assert_form_reply(400, "CreateLoadBalancer", "<Code>ValidationError</Code>");
    ck_assert_form_reply(400, "DescribeCapacityReservation&LoadBalancerArn=x",
                         "<Code>InvalidAction</Code>");
}

SUITE(.set_up = set_up, .tear_down = world_close);
