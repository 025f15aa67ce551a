/* Tests tasks, services, load balancers and workers in user-created subnets and security groups. */
#include "proto/codec/message.h"
#include "server/api/ec2/map/map.h"
#include "server/api/elbv2/tables.h"
#include "server/api/state/tables_check.h"
#include "server/model/balancing/node_addresses.h"
#include "server/model/network/map_merge.h"
#include "server/model/network/worker_groups.h"
#include "server/model/task/task_network.h"
#include "server/services/fis/api/machines/sources.h"
#include "storage/record.h"
#include "tests/unit/balancing_calls.h"
#include "tests/unit/cases.h"

#define FORM                                                                                       \
    "POST / HTTP/1.1\r\nContent-Type: application/x-www-form-urlencoded; charset=utf-8\r\n"        \
    "Authorization: AWS4-HMAC-SHA256 Credential=AKID/20260801/us-east-1/ec2/aws4_request, "        \
    "SignedHeaders=host, Signature=" HEX32 HEX32 "\r\nX-Amz-Date: 20260801T000000Z\r\n"
#define NO_SUBNET "subnet-" VPC_USER_PREFIX "000000000000"
#define NO_GROUP  "sg-" VPC_USER_PREFIX "000000000000"

/* A VPC with subnets in the zones of the first two workers, and a group. */
static const char *vpc, *subnet_a, *subnet_b, *group;

/* ---- strings that live until the test ends */

static char *texts[256];
static size_t text_count;

/* Take ownership of `string` and free it at teardown. */
static const char *autofree(char *string)
{
    ck_assert_uint_lt(text_count, ROWS(texts));
    return texts[text_count++] = string;
}

#define TEXT(...) autofree(mem_format(__VA_ARGS__))

/* Replace ' with " in JSON. */
static const char *quoted(const char *text)
{
    char *copy = mem_string(text);

    for (char *at = copy; *at; at++)
        *at = *at == '\'' ? '"' : *at;
    return autofree(copy);
}

#define JSON(...) quoted(TEXT(__VA_ARGS__))

/* ---- calls */

static const char *ec2(int status, const char *request)
{
    struct reply reply = ask(FORM, TEXT("Version=2016-11-15&Action=%s", request));

    ck_assert_msg(reply.status == status, "%s: %d %s", request, reply.status, reply.body);
    return autofree(reply.body);
}

static void ck_assert_has(const char *text, const char *piece)
{
    ck_assert_msg(strstr(text, piece) != NULL, "%s is not in %s", piece, text);
}

/* Return the text of the first element with this name. */
static const char *element(const char *xml, const char *name)
{
    const char *tag = TEXT("<%s>", name), *value;

    ck_assert_has(xml, tag);
    value = strstr(xml, tag) + strlen(tag);
    return TEXT("%.*s", (int)strcspn(value, "<"), value);
}

static const char *make_subnet(const char *block, const char *zone)
{
    return element(
        ec2(200, TEXT("CreateSubnet&VpcId=%s&CidrBlock=%s&AvailabilityZone=%s", vpc, block, zone)),
        "subnetId");
}

static const char *default_group(void)
{
    return element(ec2(200, TEXT("DescribeSecurityGroups&Filter.1.Name=vpc-id&Filter.1.Value.1=%s&"
                                 "Filter.2.Name=group-name&Filter.2.Value.1=default",
                                 vpc)),
                   "groupId");
}

/* `subnets` and `groups` are the contents of JSON arrays, without brackets. */
static const char *network(const char *subnets, const char *groups, const char *more)
{
    return TEXT("'networkConfiguration':{'awsvpcConfiguration':{'subnets':[%s],"
                "'securityGroups':[%s]%s}}",
                subnets, groups, more);
}

static const char *both_subnets(void)
{
    return TEXT("'%s','%s'", subnet_a, subnet_b);
}

static const char *own_network(void)
{
    return network(both_subnets(), TEXT("'%s'", group), "");
}

/* Run a task on the first worker and return its id. */
static const char *run_in(const char *configuration)
{
    json_t *json = ecs_ok("RunTask", "%s", JSON("{'taskDefinition':'own',%s}", configuration));

    ck_assert_uint_eq(count_at(json, "tasks"), 1);
    return strrchr(autofree(extract_text(json, "tasks.0.taskArn")), '/') + 1;
}

static void create_service(const char *configuration)
{
    do_ok("CreateService",
          JSON("{'serviceName':'web','taskDefinition':'own','desiredCount':3,%s}", configuration));
}

/* Count the service's events that contain `piece`. */
static size_t events_with(const char *piece)
{
    json_t *json = ecs_ok("DescribeServices", "{\"services\":[\"web\"]}"), *event;
    size_t count = 0, i;

    json_array_foreach(at(json, "services.0.events"), i, event) count +=
        strstr(text_at(event, "message"), piece) != NULL;
    json_decref(json);
    return count;
}

static void report_address(const char *task_id, uint64_t worker_seq, const char *address)
{
    State__NetworkInterface interface = STATE__NETWORK_INTERFACE__INIT;

    interface.address = (char *)address;
    report_interface(task_id, worker_seq, &interface);
}

static void report_host(uint64_t worker_seq)
{
    Command__ReportHost body = COMMAND__REPORT_HOST__INIT;
    Command__Command command = COMMAND__COMMAND__INIT;
    Network__Host host = NETWORK__HOST__INIT;

    body.worker_seq = worker_seq;
    body.session = 1;
    body.host = &host;
    command.body_case = COMMAND__COMMAND__BODY_REPORT_HOST;
    command.report_host = &body;
    world_do(&command);
}

/* The caller frees the result. */
static Network__Map *map_since(const Network__Map *earlier)
{
    scope(txn_abort) struct txn *txn = NULL;
    Network__Map *map;

    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(map_read(txn, earlier ? earlier->version : NULL, &map), 0);
    ck_assert(map_is_valid(map));
    return map;
}

/* Register the worker again without the ability to filter. */
static void downgrade_worker(int number)
{
    cluster_capability = NULL;
    register_worker(number);
}

static void open_with_definition(void)
{
    cluster_capability = SECURITY_GROUPS_ATTRIBUTE;
    cluster_balancers = "192.0.2.1-192.0.2.9+192.0.2.100";
    open_cluster();
    do_ok("RegisterTaskDefinition",
          JSON("{'family':'own','networkMode':'awsvpc','cpu':'256','memory':'512',"
               "'containerDefinitions':[{'name':'app','image':'busybox',"
               "'portMappings':[{'containerPort':80}]}]}"));
}

static void set_up(void)
{
    open_with_definition();
    vpc = element(ec2(200, "CreateVpc&CidrBlock=10.0.0.0/16"), "vpcId");
    subnet_a = make_subnet("10.0.1.0/24", "us-east-1a");
    subnet_b = make_subnet("10.0.2.0/24", "us-east-1b");
    group = element(
        ec2(200, TEXT("CreateSecurityGroup&GroupName=web&GroupDescription=web&VpcId=%s", vpc)),
        "groupId");
}

static void tear_down(void)
{
    struct txn *txn;
    char *inconsistency;

    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(tables_check(txn, &inconsistency), 0);
    ck_assert_pstr_eq(inconsistency, NULL);
    txn_abort(txn);
    world_close();
    while (text_count > 0)
        free(texts[--text_count]);
}

/* ---- tasks */

TEST(a_task_is_in_the_subnet_of_its_zone_and_in_its_groups)
{
    const char *groups = TEXT("'%s','%s','%s'", group, default_group(), group);
    const char *id = run_in(
        network(TEXT("'%s','%s'", subnet_b, subnet_a), groups, ",'assignPublicIp':'ENABLED'"));
    scope(map_free) Network__Map *map = NULL;
    const Network__Attachment *attachment;
    const char *default_id = default_group();
    bool is_first = strcmp(default_id, group) < 0;

    report_address(id, 1, "10.64.0.2");
    map = map_since(NULL);
    attachment = map->cohorts[0]->attachment;
    ck_assert_str_eq(attachment->vpc_id, vpc);
    ck_assert_str_eq(attachment->subnet_id, subnet_a);
    ck_assert_uint_eq(attachment->n_group_ids, 2);
    ck_assert_str_eq(attachment->group_ids[!is_first], default_id);
    ck_assert_str_eq(attachment->group_ids[is_first], group);
    ck_assert(attachment->public_address && !attachment->ipv6);
}

TEST(a_fault_s_source_means_the_tasks_of_the_subnets_that_it_covers)
{
    static const struct {
        const char *sources;
        bool adds_task;
    } rows[] = {{"10.0.0.0/16", true},  {"10.0.1.0/24", true}, {"10.0.1.0/25", false},
                {"10.0.2.0/24", false}, {"10.0.0.0/8", false}, {"ALL", false}};
    scope(txn_abort) struct txn *txn = NULL;

    report_address(run_in(own_network()), 1, "10.64.0.2");
    ck_assert_int_eq(env_read(world.env, &txn), 0);
    for (int i = 0; i < ROWS(rows); i++) {
        Impair__Packets *packets = (void *)message_new(&impair__packets__descriptor);
        char *problem = NULL;

        ck_assert_int_eq(sources_add(txn, rows[i].sources, packets, &problem), 0);
        ck_assert_pstr_eq(problem, NULL);
        ck_assert_msg(packets->n_peers == 1u + rows[i].adds_task, "%s", rows[i].sources);
        ck_assert(!rows[i].adds_task ||
                  (packets->peers[1]->address == 0x0a400002 && packets->peers[1]->bits == 32));
        message_free(&packets->base);
    }
}

TEST(a_task_has_ipv6_if_its_subnet_has)
{
    const char *block = element(
        ec2(200, TEXT("AssociateVpcCidrBlock&VpcId=%s&AmazonProvidedIpv6CidrBlock=true", vpc)),
        "ipv6CidrBlock");
    scope(map_free) Network__Map *map = NULL;

    ec2(200, TEXT("AssociateSubnetCidrBlock&SubnetId=%s&Ipv6CidrBlock=%.*s/64", subnet_a,
                  (int)strcspn(block, "/"), block));
    report_address(run_in(own_network()), 1, "10.64.0.2");
    map = map_since(NULL);
    ck_assert(map->cohorts[0]->attachment->ipv6);
}

TEST(a_task_shows_its_subnet_as_it_was_named)
{
    const char *by_id = autofree(subnet_id_of_zone("us-east-1a"));
    const char *const rows[][2] = {{subnet_a, subnet_a},
                                   {"subnet-us-east-1a", "subnet-us-east-1a"},
                                   {by_id, by_id},
                                   {"subnet-0123abcd", by_id}};

    for (int i = 0; i < ROWS(rows); i++) {
        json_t *json = ecs_ok("DescribeTasks", "{\"tasks\":[\"%s\"]}",
                              run_in(network(TEXT("'%s'", rows[i][0]), "", "")));

        ck_assert_str_eq(autofree(extract_text(json, "tasks.0.attachments.0.details.0.value")),
                         rows[i][1]);
    }
}

TEST(missing_subnets_and_groups_or_those_of_another_vpc_are_refused)
{
    const char *const rows[][2] = {
        {network("'" NO_SUBNET "'", "", ""), "InvalidSubnetID.NotFound"},
        {network(TEXT("'%.23s'", subnet_a), TEXT("'%s'", group), ""), "InvalidSubnetID.NotFound"},
        {network(both_subnets(), "'" NO_GROUP "'", ""), "InvalidGroup.NotFound"},
        {network(TEXT("'%s','subnet-us-east-1b'", subnet_a), "", ""), "the same VPC as the first"},
        {network("'subnet-us-east-1a'", TEXT("'%s'", group), ""), "the same VPC as the subnets"},
        {network(both_subnets(), "'" DEFAULT_GROUP_ID "'", ""), "the same VPC as the subnets"},
    };
    const char *const calls[][2] = {
        {"RunTask", "'taskDefinition':'own'"},
        {"StartTask", "'taskDefinition':'own','containerInstances':['" WORKERS "1']"},
        {"CreateService", "'taskDefinition':'own','serviceName':'other','desiredCount':1"},
        {"UpdateService", "'service':'web'"},
    };

    create_service(own_network());
    for (int i = 0; i < ROWS(rows); i++)
        for (int j = 0; j < ROWS(calls); j++)
            ck_assert_ecs_refused(calls[j][0], JSON("{%s,%s}", calls[j][1], rows[i][0]),
                                  "InvalidParameterException", rows[i][1]);
}

TEST(other_zones_and_workers_that_cannot_filter_get_no_task)
{
    json_t *json;

    downgrade_worker(2);
    json = ecs_ok("StartTask", "%s",
                  JSON("{'taskDefinition':'own','containerInstances':['" WORKERS "1','" WORKERS
                       "2','" WORKERS "3'],%s}",
                       own_network()));
    ck_assert_uint_eq(count_at(json, "tasks"), 1);
    ck_assert_str_eq(text_at(json, "failures.0.reason"), "ATTRIBUTE");
    ck_assert_str_eq(text_at(json, "failures.1.reason"), "LOCATION");
    json_decref(json);
}

/* ---- services */

TEST(tasks_are_in_the_network_of_their_own_deployment)
{
    scope(map_free) Network__Map *map = NULL;
    char ids[WORLD_WORKERS][33];

    create_service(own_network());
    place_service(1, 1, ids);
    do_ok("UpdateService", JSON("{'service':'web',%s}", network(both_subnets(), "", "")));
    place_service(1, 1, ids);
    report_address(ids[0], 1, "10.64.0.2");
    place_service(1, 2, ids);
    report_address(ids[0], 1, "10.64.0.3");
    map = map_since(NULL);
    ck_assert_uint_eq(map->n_cohorts, 2);
    for (size_t i = 0; i < 2; i++)
        ck_assert_str_eq(map->cohorts[i]->attachment->group_ids[0],
                         map->cohorts[i]->addresses[0] == 0x0a400002 ? group : default_group());
}

TEST(a_service_gets_one_event_per_deployment_that_processes_are_not_filtered)
{
    char ids[WORLD_WORKERS][33];

    create_service(own_network());
    place_service(1, 1, ids);
    report_address(ids[0], 1, "10.64.0.2");
    ck_assert_uint_eq(events_with("do not filter"), 0);
    report_address(ids[1], 2, "127.128.0.2");
    place_service(1, 1, ids);
    report_address(ids[0], 1, "127.128.0.3");
    ck_assert_uint_eq(events_with("it is a plain process"), 1);
    do_ok("UpdateService", JSON("{'service':'web','forceNewDeployment':true}"));
    place_service(1, 2, ids);
    report_address(ids[0], 1, "127.128.0.4");
    ck_assert_uint_eq(events_with("it is a plain process"), 2);
}

static void open_default_group(void)
{
    ec2(200, "AuthorizeSecurityGroupIngress&GroupId=" DEFAULT_GROUP_ID
             "&IpProtocol=-1&CidrIp=0.0.0.0/0");
}

TEST(a_worker_that_cannot_filter_is_named_only_if_the_groups_would)
{
    char ids[WORLD_WORKERS][33];

    open_default_group();
    downgrade_worker(1);
    downgrade_worker(2);
    create_service(network("'subnet-us-east-1a','subnet-us-east-1b'", "", ""));
    place_service(1, 1, ids);
    report_address(ids[0], 1, "10.64.0.2");
    ck_assert_uint_eq(events_with("do not filter"), 0);
    ec2(200, "RevokeSecurityGroupIngress&GroupId=" DEFAULT_GROUP_ID
             "&IpPermissions.1.IpProtocol=-1&IpPermissions.1.IpRanges.1.CidrIp=0.0.0.0/0");
    report_address(ids[1], 2, "10.64.4.2");
    ck_assert_uint_eq(events_with("the worker w2 cannot filter"), 1);
}

TEST(a_worker_that_cannot_filter_is_named_if_an_acl_would)
{
    const char *acl =
        element(ec2(200, "DescribeNetworkAcls&Filter.1.Name=vpc-id&Filter.1.Value.1=" VPC_ID),
                "networkAclId");
    char ids[WORLD_WORKERS][33];

    open_default_group();
    downgrade_worker(1);
    create_service(network("'subnet-us-east-1a'", "", ""));
    place_service(1, 1, ids);
    ec2(200, TEXT("CreateNetworkAclEntry&NetworkAclId=%s&RuleNumber=1&Egress=false&Protocol=-1&"
                  "RuleAction=deny&CidrBlock=192.0.2.0/24",
                  acl));
    report_address(ids[0], 1, "10.64.0.2");
    ck_assert_uint_eq(events_with("network ACLs do not filter"), 1);
}

/* Add or remove a corrupt record that makes any scan of all resources fail. */
static void set_unreadable_resource(bool is_present)
{
    struct key key = {0};
    struct txn *txn;

    key_add_text(&key, "sgr-unreadable");
    ck_assert_int_eq(env_write(world.env, &txn), 0);
    if (is_present)
        ck_assert_int_eq(
            txn_put(txn, TABLE_NETWORK_RESOURCE, key_bytes(&key), (struct bytes){"\xff", 1}), 0);
    else
        ck_assert_int_eq(record_drop(txn, TABLE_NETWORK_RESOURCE, &key), 0);
    ck_assert_int_eq(txn_commit(txn), 0);
}

TEST(the_start_of_a_task_reads_its_own_groups_alone)
{
    char ids[WORLD_WORKERS][33];

    open_default_group();
    downgrade_worker(1);
    create_service(network("'subnet-us-east-1a'", "", ""));
    place_service(1, 1, ids);
    set_unreadable_resource(true);
    report_address(ids[0], 1, "10.64.0.2");
    set_unreadable_resource(false);
    ck_assert_uint_eq(events_with("do not filter"), 0);
}

TEST(a_service_event_warns_that_public_addresses_in_a_private_subnet_are_unreachable)
{
    const char *gateway = element(ec2(200, "CreateInternetGateway"), "internetGatewayId");
    const char *table =
        element(ec2(200, TEXT("DescribeRouteTables&Filter.1.Name=vpc-id&Filter.1.Value.1=%s", vpc)),
                "routeTableId");

    create_service(network(both_subnets(), "", ",'assignPublicIp':'ENABLED'"));
    ck_assert_uint_eq(events_with(TEXT("tasks in %s are not reached", subnet_a)), 1);
    ec2(200, TEXT("AttachInternetGateway&InternetGatewayId=%s&VpcId=%s", gateway, vpc));
    ec2(200, TEXT("CreateRoute&RouteTableId=%s&DestinationCidrBlock=0.0.0.0/0&GatewayId=%s", table,
                  gateway));
    do_ok("UpdateService", JSON("{'service':'web','forceNewDeployment':true}"));
    ck_assert_uint_eq(events_with("are not reached"), 1);
}

TEST(a_service_event_warns_of_a_target_group_in_another_vpc)
{
    const char *targets = autofree(make_group("web", ",'TargetType':'ip'"));

    free(make_listener(autofree(make_balancer("front", "")), 80, targets));
    create_service(TEXT("%s,'loadBalancers':[{'targetGroupArn':'%s','containerName':'app',"
                        "'containerPort':80}]",
                        own_network(), targets));
    ck_assert_uint_eq(events_with("the target group web is in " VPC_ID), 1);
}

TEST(an_express_service_has_its_load_balancer_in_its_vpc)
{
    static const char begin[] = "'serviceName':'hello','infrastructureRoleArn':'infra','"
                                "primaryContainer':{'image':'nginx'}";
    json_t *json;

    ck_assert_ecs_refused(
        "CreateExpressGatewayService",
        JSON("{%s,'networkConfiguration':{'securityGroups':['%s']}}", begin, group),
        "InvalidParameterException", "the same VPC");
    do_ok("CreateExpressGatewayService",
          JSON("{%s,'networkConfiguration':{'subnets':[%s,'%s']}}", begin, both_subnets(),
               make_subnet("10.0.3.0/24", "us-east-1a")));
    json = balancing_ok("DescribeLoadBalancers", "{}");
    ck_assert_uint_eq(count_at(json, "LoadBalancers.0.AvailabilityZones"), 2);
    ck_assert_str_eq(autofree(extract_text(json, "LoadBalancers.0.VpcId")), vpc);
}

/* ---- load balancers */

static const char *make_front(const char *groups)
{
    return autofree(make_balancer(
        "front", TEXT(",'Subnets':[%s],'SecurityGroups':[%s]", both_subnets(), groups)));
}

static const char *make_targets(void)
{
    return autofree(make_group("web", TEXT(",'VpcId':'%s'", vpc)));
}

/* Report the task's target as unhealthy for this reason. */
static void report_unhealthy(const char *task_id, const char *reason)
{
    State__TargetHealth health = STATE__TARGET_HEALTH__INIT;
    Command__TargetVerdict verdict = COMMAND__TARGET_VERDICT__INIT, *verdicts[] = {&verdict};
    Command__ReportTargets body = COMMAND__REPORT_TARGETS__INIT;
    Command__Command command = COMMAND__COMMAND__INIT;
    State__TargetGroup *targets;
    struct txn *txn;

    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(table_target_group_by_name(txn, "web", &targets), 0);
    ck_assert_int_eq(table_task_seq(txn, task_id, &verdict.task_seq), 0);
    txn_abort(txn);
    health.state = STATE__HEALTH_STATE__HEALTH_UNHEALTHY;
    health.reason = (char *)reason;
    verdict.group_seq = targets->seq;
    verdict.health = &health;
    body.verdicts = verdicts;
    body.n_verdicts = 1;
    command.body_case = COMMAND__COMMAND__BODY_REPORT_TARGETS;
    command.report_targets = &body;
    world_do(&command);
    target_group_record_free(targets);
}

TEST(a_target_timeout_behind_security_groups_gets_an_event_about_the_missing_rule)
{
    const char *targets = autofree(make_group("web", TEXT(",'VpcId':'%s','TargetType':'ip'", vpc)));
    char ids[WORLD_WORKERS][33];

    free(make_listener(make_front(TEXT("'%s'", default_group())), 80, targets));
    create_service(TEXT("%s,'loadBalancers':[{'targetGroupArn':'%s','containerName':'app',"
                        "'containerPort':80}]",
                        own_network(), targets));
    place_service(1, 1, ids);
    report_address(ids[0], 1, "10.64.0.2");
    report_address(ids[1], 2, "10.64.4.2");
    report_unhealthy(ids[0], "Target.Timeout");
    ck_assert_uint_eq(events_with(TEXT("groups (%s) have to admit one of the load balancer's (%s) "
                                       "at port 80.",
                                       group, default_group())),
                      1);
    ec2(200, TEXT("AuthorizeSecurityGroupIngress&GroupId=%s&IpPermissions.1.IpProtocol=-1&"
                  "IpPermissions.1.IpRanges.1.CidrIp=0.0.0.0/0",
                  group));
    report_unhealthy(ids[1], "Target.Timeout");
    ck_assert_uint_eq(events_with("is unhealthy in"), 2);
    ck_assert_uint_eq(events_with("have to admit"), 1);
}

TEST(a_load_balancer_is_in_the_vpc_and_zones_of_its_subnets)
{
    json_t *json =
        balancing_ok("DescribeLoadBalancers", "{'LoadBalancerArns':['%s']}", make_front(""));
    bool is_a =
        strcmp(text_at(json, "LoadBalancers.0.AvailabilityZones.0.SubnetId"), subnet_a) == 0;

    ck_assert_str_eq(text_at(json, "LoadBalancers.0.VpcId"), vpc);
    ck_assert(!strcmp(text_at(json, "LoadBalancers.0.SecurityGroups.0"), default_group()) ||
              !strcmp(text_at(json, "LoadBalancers.0.SecurityGroups.1"), default_group()));
    ck_assert_str_eq(text_at(json, "LoadBalancers.0.AvailabilityZones.0.ZoneName"),
                     is_a ? "us-east-1a" : "us-east-1b");
    json_decref(json);
}

TEST(a_load_balancer_accepts_nothing_of_another_vpc)
{
    const char *front = make_front("");

    ck_assert_refuses("CreateLoadBalancer", "SubnetNotFound", NO_SUBNET,
                      "{'Name':'other','Subnets':['" NO_SUBNET "']}");
    ck_assert_refuses("CreateLoadBalancer", "InvalidConfigurationRequest", "same Availability Zone",
                      "{'Name':'other','Subnets':['%s','%s']}", subnet_a,
                      make_subnet("10.0.3.0/24", "us-east-1a"));
    ck_assert_refuses("CreateLoadBalancer", "InvalidConfigurationRequest", "different VPCs",
                      "{'Name':'other','Subnets':['%s','subnet-us-east-1b']}", subnet_a);
    ck_assert_refuses("SetSubnets", "InvalidConfigurationRequest", vpc,
                      "{'LoadBalancerArn':'%s','Subnets':['subnet-us-east-1a']}", front);
    ck_assert_refuses("SetSecurityGroups", "InvalidSecurityGroup", NO_GROUP,
                      "{'LoadBalancerArn':'%s','SecurityGroups':['" NO_GROUP "']}", front);
    ck_assert_refuses("SetSecurityGroups", "InvalidConfigurationRequest", "does not belong",
                      "{'LoadBalancerArn':'%s','SecurityGroups':['" DEFAULT_GROUP_ID "']}", front);
    ck_assert_refuses("CreateTargetGroup", "Validation", "not found",
                      "{'Name':'t','Protocol':'HTTP','Port':80,'VpcId':'vpc-" VPC_USER_PREFIX
                      "000000000000'}");
    ck_assert_refuses("CreateListener", "InvalidConfigurationRequest", "different VPC",
                      "{'LoadBalancerArn':'%s','Protocol':'HTTP','Port':80,'DefaultActions':[{"
                      "'Type':'forward','TargetGroupArn':'%s'}]}",
                      front, autofree(make_group("usual", "")));
}

/* The second row has encryption, for which the map has the ports of open listeners too. */
TEST(nodes_are_members_and_only_groups_that_refuse_someone_guard_their_listeners, .rows = 2)
{
    const bool is_encrypted = _i == 1;
    const char *front;
    scope(map_free) Network__Map *open = NULL;
    scope(map_free) Network__Map *guarded = NULL;
    const Network__Node *node;

    if (!is_encrypted)
        world_reopen_at(LEVEL_TASK_ENCRYPTION - 1, set_up);
    front = make_front("");
    free(make_listener(front, 80, make_targets()));
    open = map_since(NULL);
    ck_assert_uint_eq(open->layout->n_nodes, 2);
    node = open->layout->nodes[1];
    ck_assert_uint_eq(node->n_listeners, 2);
    ck_assert_str_eq(node->listeners[0]->address, "192.0.2.1");
    ck_assert_int_eq(listener_is_guarded(node->listeners[0]), is_encrypted);
    ck_assert_int_eq(listener_is_guarded(node->listeners[1]), is_encrypted);
    balancing_do("SetSecurityGroups", "{'LoadBalancerArn':'%s','SecurityGroups':['%s']}", front,
                 group);
    guarded = map_since(open);
    node = guarded->layout->nodes[1];
    ck_assert_uint_eq(node->worker_seq, 2);
    ck_assert_str_eq(node->attachment->subnet_id, subnet_b);
    ck_assert_str_eq(node->attachment->group_ids[0], group);
    ck_assert_uint_eq(node->n_listeners, 2);
    ck_assert_str_eq(node->listeners[0]->address, "192.0.2.1");
    ck_assert_str_eq(node->listeners[1]->address, "192.0.2.100");
    ck_assert_uint_eq(node->listeners[1]->port, 80);
}

/* Update *map and return whether workers are sent the layout again. */
static bool layout_is_resent(Network__Map **map)
{
    Network__Map *change = map_since(*map);
    bool is_resent = change->layout != NULL;

    ck_assert(map_merge(map, change));
    return is_resent;
}

TEST(ipv6_addresses_of_listeners_are_guarded_as_soon_as_they_are_served)
{
    const char *front = make_front(TEXT("'%s'", group));
    scope(map_free) Network__Map *map = NULL;

    free(make_listener(front, 80, make_targets()));
    map = map_since(NULL);
    cluster_capability = BALANCER_IPV6_ATTRIBUTE;
    cluster_capability_value = "2001:db8::1";
    register_worker(1);
    ck_assert(layout_is_resent(&map));
    ck_assert_uint_eq(map->layout->nodes[0]->n_listeners, 2);
    balancing_do("SetIpAddressType", "{'LoadBalancerArn':'%s','IpAddressType':'dualstack'}", front);
    ck_assert(layout_is_resent(&map));
    ck_assert_uint_eq(map->layout->nodes[0]->n_listeners, 3);
    ck_assert_str_eq(map->layout->nodes[0]->listeners[2]->address, "2001:db8::1");
    ck_assert_uint_eq(map->layout->nodes[0]->listeners[2]->port, 80);
    ck_assert_uint_eq(map->layout->nodes[1]->n_listeners, 2);
}

TEST(a_listener_is_guarded_for_each_protocol_that_it_accepts)
{
    const char *front = autofree(
        make_balancer("front", TEXT(",'Type':'network','Subnets':[%s],'SecurityGroups':['%s']",
                                    both_subnets(), group)));
    const char *targets = autofree(extract_text(
        balancing_ok("CreateTargetGroup",
                     "{'Name':'dns','Protocol':'TCP_UDP','Port':53,'VpcId':'%s'}", vpc),
        "TargetGroups.0.TargetGroupArn"));
    const char *listener = autofree(
        extract_text(balancing_ok("CreateListener",
                                  "{'LoadBalancerArn':'%s','Protocol':'UDP','Port':53,'"
                                  "DefaultActions':[{'Type':'forward','TargetGroupArn':'%s'}]}",
                                  front, targets),
                     "Listeners.0.ListenerArn"));
    scope(map_free) Network__Map *map = map_since(NULL);
    const Network__Node *node = map->layout->nodes[0];

    ck_assert_uint_eq(node->n_listeners, 2);
    ck_assert(node->listeners[0]->udp && node->listeners[1]->udp);
    balancing_do("ModifyListener", "{'ListenerArn':'%s','Protocol':'TCP_UDP'}", listener);
    ck_assert(layout_is_resent(&map));
    node = map->layout->nodes[0];
    ck_assert_uint_eq(node->n_listeners, 4);
    ck_assert(!node->listeners[0]->udp && node->listeners[2]->udp);
}

TEST(the_layout_comes_again_when_nodes_or_listeners_change_and_only_then)
{
    const char *front = make_front(TEXT("'%s'", group)), *targets = make_targets();
    scope(map_free) Network__Map *map = map_since(NULL);
    const char *listener = autofree(make_listener(front, 80, targets));

    ck_assert(layout_is_resent(&map));
    balancing_do("ModifyListener", "{'ListenerArn':'%s','Port':81}", listener);
    ck_assert(layout_is_resent(&map));
    ck_assert_uint_eq(map->layout->nodes[0]->listeners[0]->port, 81);
    free(make_rule(listener, 1, FIXED));
    register_worker(1);
    ck_assert(!layout_is_resent(&map));
    register_worker(4);
    ck_assert(layout_is_resent(&map));
    ck_assert_uint_eq(map->layout->n_nodes, 3);
    do_ok("DeregisterContainerInstance", "{\"containerInstance\":\"" WORKERS "4\"}");
    ck_assert(layout_is_resent(&map));
    cluster_balancers = NULL;
    register_worker(5);
    ck_assert(!layout_is_resent(&map));
    register_worker(1);
    ck_assert(layout_is_resent(&map));
    ck_assert_uint_eq(map->layout->n_nodes, 1);
    balancing_do("DeleteLoadBalancer", "{'LoadBalancerArn':'%s'}", front);
    ck_assert(layout_is_resent(&map));
    ck_assert_uint_eq(map->layout->n_nodes, 0);
}

/* ---- workers */

static const char *groups_attribute(int worker, const char *value)
{
    return JSON("{'attributes':[{'name':'" WORKER_GROUPS_ATTRIBUTE "','value':'%s',"
                "'targetType':'container-instance','targetId':'" WORKERS "%d'}]}",
                value, worker);
}

TEST(an_attribute_puts_a_worker_into_groups)
{
    scope(map_free) Network__Map *map = NULL;

    report_host(1);
    do_ok("PutAttributes", groups_attribute(1, TEXT("%s " DEFAULT_GROUP_ID ":%s", group, group)));
    map = map_since(NULL);
    ck_assert_uint_eq(map->peers[0]->n_group_ids, 2);
    ck_assert_str_eq(map->peers[0]->group_ids[0], DEFAULT_GROUP_ID);
    ck_assert_str_eq(map->peers[0]->group_ids[1], group);
    do_ok("DeleteAttributes", groups_attribute(1, "any"));
    ck_assert(map_merge(&map, map_since(map)));
    ck_assert_uint_eq(map->peers[0]->n_group_ids, 0);
}

TEST(groups_that_would_not_filter_are_refused_for_a_worker)
{
    downgrade_worker(2);
    ck_assert_ecs_refused("PutAttributes", groups_attribute(1, NO_GROUP),
                          "InvalidParameterException", "does not exist");
    ck_assert_ecs_refused("PutAttributes", groups_attribute(1, "sg-0123abcd"),
                          "InvalidParameterException", "ids of this cluster");
    ck_assert_ecs_refused("PutAttributes", groups_attribute(2, group), "InvalidParameterException",
                          "w2 cannot filter");
}

/* ---- resources in use */

static void ck_assert_in_use(const char *request, const char *by)
{
    const char *answer = ec2(400, request);

    ck_assert_str_eq(element(answer, "Code"), "DependencyViolation");
    ck_assert_has(answer, by);
}

TEST(subnets_and_security_groups_in_use_are_not_deleted)
{
    const char *delete_subnet = TEXT("DeleteSubnet&SubnetId=%s", subnet_a);
    const char *delete_group = TEXT("DeleteSecurityGroup&GroupId=%s", group);
    const char *task = run_in(own_network()), *front = make_front(TEXT("'%s'", group));

    create_service(own_network());
    do_ok("PutAttributes", groups_attribute(1, group));
    ck_assert_in_use(delete_subnet, "the load balancer front");
    ck_assert_in_use(delete_group, "the load balancer front");
    balancing_do("DeleteLoadBalancer", "{'LoadBalancerArn':'%s'}", front);
    ck_assert_in_use(delete_subnet, "the service web");
    ck_assert_in_use(delete_group, "the service web");
    do_ok("DeleteService", JSON("{'service':'web','force':true}"));
    ck_assert_in_use(delete_subnet, task);
    ck_assert_in_use(delete_group, task);
    report(TEXT("/%s", task), 1, STATE__TASK_STATE__TASK_STOPPED, 0);
    ec2(200, delete_subnet);
    ck_assert_in_use(delete_group, "the worker w1");
    do_ok("DeleteAttributes", groups_attribute(1, "any"));
    ec2(200, delete_group);
}

/* ---- network interfaces */

static size_t interfaces(const char *more)
{
    const char *answer = ec2(200, TEXT("DescribeNetworkInterfaces%s", more));
    size_t count = 0;

    for (const char *at = answer; (at = strstr(at, "<networkInterfaceId>")); at++)
        count++;
    return count;
}

static size_t interfaces_with(const char *name, const char *value)
{
    return interfaces(TEXT("&Filter.1.Name=%s&Filter.1.Value.1=%s", name, value));
}

TEST(a_task_has_a_network_interface_while_it_has_an_address)
{
    State__NetworkInterface interface = STATE__NETWORK_INTERFACE__INIT;
    const char *task = run_in(own_network()), *answer;
    const char *ask_by_id = TEXT("DescribeNetworkInterfaces&NetworkInterfaceId.1=eni-%.17s", task);
    json_t *json;

    ck_assert_uint_eq(interfaces(""), 0);
    interface.address = "10.64.0.2";
    interface.public_address = "192.0.2.77";
    interface.ipv6_address = "fd0c:a15::a40:2";
    report_interface(task, 1, &interface);
    answer = ec2(200, ask_by_id);
    ck_assert_str_eq(element(answer, "subnetId"), subnet_a);
    ck_assert_str_eq(element(answer, "groupId"), group);
    ck_assert_str_eq(element(answer, "groupName"), "web");
    ck_assert_str_eq(element(answer, "privateIpAddress"), "10.64.0.2");
    ck_assert_str_eq(element(answer, "publicIp"), "192.0.2.77");
    ck_assert_str_eq(element(answer, "ipv6Address"), "fd0c:a15::a40:2");
    json = ecs_ok("DescribeTasks", "{\"tasks\":[\"%s\"]}", task);
    ck_assert_str_eq(text_at(json, "tasks.0.attachments.0.details.1.value"),
                     element(answer, "networkInterfaceId"));
    ck_assert_str_eq(text_at(json, "tasks.0.containers.0.networkInterfaces.0.ipv6Address"),
                     "fd0c:a15::a40:2");
    json_decref(json);
    ck_assert_str_eq(element(ec2(200, TEXT("DescribeSubnets&SubnetId.1=%s", subnet_a)),
                             "availableIpAddressCount"),
                     "250");
    report(TEXT("/%s", task), 1, STATE__TASK_STATE__TASK_STOPPED, 0);
    ck_assert_uint_eq(interfaces(""), 0);
    ck_assert_str_eq(element(ec2(400, ask_by_id), "Code"), "InvalidNetworkInterfaceID.NotFound");
}

TEST(network_interfaces_are_filtered_and_paged)
{
    const char *token;

    for (int i = 0; i < 6; i++)
        report_address(run_in(own_network()), 1, TEXT("10.64.0.%d", 2 + i));
    report_address(run_in(network("'subnet-us-east-1a'", "", "")), 1, "127.128.0.2");
    ck_assert_uint_eq(interfaces_with("group-id", group), 6);
    ck_assert_uint_eq(interfaces_with("vpc-id", VPC_ID), 1);
    ck_assert_uint_eq(interfaces_with("subnet-id", subnet_b), 0);
    ck_assert_uint_eq(interfaces_with("addresses.private-ip-address", "10.64.0.3"), 1);
    ck_assert_uint_eq(interfaces_with("description", "ELB+app/front/*"), 0);
    ec2(400, "DescribeNetworkInterfaces&Filter.1.Name=colour&Filter.1.Value.1=red");
    token = element(ec2(200, "DescribeNetworkInterfaces&MaxResults=5"), "nextToken");
    ck_assert_uint_eq(interfaces(TEXT("&MaxResults=5&NextToken=%s", token)), 2);
}

/* ---- resources from before level 2 */

static void set_up_first_level(void)
{
    world_level = 1;
    open_with_definition();
}

TEST(an_open_or_reopened_default_group_causes_no_filter_warning, .in = "first level")
{
    static const char all_in[] =
        "SecurityGroupIngress&GroupId=" DEFAULT_GROUP_ID "&IpProtocol=-1&CidrIp=0.0.0.0/0";
    char ids[WORLD_WORKERS][33];

    world_upgrade();
    downgrade_worker(1);
    downgrade_worker(2);
    create_service(network("'subnet-us-east-1a','subnet-us-east-1b'", "", ""));
    place_service(1, 1, ids);
    report_address(ids[0], 1, "10.64.0.2");
    ec2(200, TEXT("Revoke%s", all_in));
    ec2(200, TEXT("Authorize%s", all_in));
    report_address(ids[1], 2, "10.64.4.2");
    ck_assert_uint_eq(events_with("do not filter"), 0);
}

TEST(a_task_of_the_first_level_is_in_the_defaults_once_the_level_has_risen, .in = "first level")
{
    const char *task = run_in(network("'subnet-us-east-1a'", "", "")), *answer;
    scope(txn_abort) struct txn *txn = NULL;
    scope(task_record_free) State__Task *record = NULL;

    report_address(task, 1, "10.64.0.2");
    do_ok("PutAttributes", groups_attribute(1, "anything"));
    world_upgrade();
    report_host(1);
    answer = ec2(200, "DescribeNetworkInterfaces");
    ck_assert_str_eq(element(answer, "subnetId"), autofree(subnet_id_of_zone("us-east-1a")));
    ck_assert_str_eq(element(answer, "groupId"), DEFAULT_GROUP_ID);
    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(table_task(txn, 1, &record), 0);
    ck_assert_ptr_null(record->attachment);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
CASE("first level", .set_up = set_up_first_level, .tear_down = tear_down);
