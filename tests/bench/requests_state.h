/*
 * The large state for bench_requests.c. Each resource type is a few short of its limit in
 * docs/reference/limits.md, so that more can be created. Where the disk is the only limit, the
 * count is AWS's quota or the size of a large installation. The fixtures' own resources, which the
 * requests name, get the most children. Records have typical sizes, except those that are scanned.
 */
#pragma once

#include "proto/level/version.h"
#include "server/api/kit/tables_write.h"
#include "server/api/operator/tables_write.h"
#include "server/services/codedeploy/api/tables.h"
#include "server/services/events/api/tables.h"
#include "server/services/rds/api/tables.h"
#include "tests/bench/requests_world.h"
#include "tests/bench/size.h"

enum {
    LARGE_WORKERS = 10000,
    SERVICE_TASKS = 5000,
    PLACED_TOGETHER = 500,
    METRIC_ALARMS = 200,
    COMPOSITE_ALARMS = 4750,
    RULE_ALARMS = 100,
    SMALLEST_COUNT = 2,
};

static inline unsigned scaled(unsigned full)
{
    return bench_size(full, MIN(full, SMALLEST_COUNT));
}

/* Set a variable to `first`, `times` copies of `piece`, and `last`. In all three, ' stands for
 * ". */
static inline void set_repeated(const char *name, const char *first, const char *piece,
                                unsigned times, const char *last)
{
    scope(buffer_fini) struct buffer text = {0};
    scope(text_free) char *value = NULL;

    buffer_append_text(&text, first);
    while (times-- > 0)
        buffer_append_text(&text, piece);
    buffer_append_text(&text, last);
    value = double_quoted(buffer_text(&text));
    json_object_set_new(variables, name, json_string(value));
}

static inline void set_large_texts(void)
{
#define STATEMENT "{'Version':'2012-10-17','Statement':{'Effect':'Allow','Action':"
    set_repeated("large_trust", STATEMENT "'sts:AssumeRole','Principal':{'AWS':[",
                 "'" IAM_ARN "user/eve',", 49, "'" IAM_ARN "user/trusted']}}}");
    set_repeated("user_policy", STATEMENT "'*','Resource':'arn:aws:s3:::", "x", 1900, "'}}");
    set_repeated("role_policy", STATEMENT "'*','Resource':'arn:aws:s3:::", "x", 10000, "'}}");
    set_repeated("queue_policy", STATEMENT "'sqs:*','Principal':'*','Resource':'*'}}", "", 0, "");
    set_repeated("kind_filter", "{'kind':['rare']}", "", 0, "");
    set_repeated("order", "{'kind':'usual','lines':[", "{'sku':'s1234','n':1234},", 10000, "{}]}");
    set_repeated("number_filter", "{'n':[", "1,", 149, "2]}");
    set_repeated("numbers", "{'n':[", "0,", 130000, "0]}");
}

/* Set a variable to the first /64 of the fixtures' VPC. */
static inline void set_subnet_block(void)
{
    const char *block;

    add_fixture(&(struct fixture){"ec2:DescribeVpcs", "{'vpc_id':['$vpc']}", "made",
                                  "VpcSet.0.Ipv6CidrBlockAssociationSet.0.Ipv6CidrBlock"});
    block = expanded("$made");
    json_object_set_new(variables, "subnet_block",
                        json_sprintf("%.*s/64", (int)strcspn(block, "/"), block));
}

/* ---- state that requests cannot create, or only in quadratic time */

static inline void add_worker(unsigned number)
{
    Command__RegisterWorker body = COMMAND__REGISTER_WORKER__INIT;
    Ecs__Attribute attributes[12], *list[ROWS(attributes)];
    char id[33], name[16], zone[16], names[ROWS(attributes)][40];

    for (int i = 0; i < ROWS(attributes); i++) {
        snprintf(names[i], sizeof names[i], "ecs.capability.feature-%d", i);
        ecs__attribute__init(list[i] = &attributes[i]);
        attributes[i].name = names[i];
    }
    snprintf(id, sizeof id, "b%031u", number);
    snprintf(name, sizeof name, "large-%u", number);
    snprintf(zone, sizeof zone, "us-east-1%c", 'a' + (int)(number % 3));
    body.id = id;
    body.session = 1;
    body.key = id;
    body.version = (char *)version_text;
    body.cluster = "default";
    body.name = name;
    body.zone = zone;
    body.address = "127.0.0.1";
    body.cpu = body.memory = 1 << 20;
    body.attributes = list;
    body.n_attributes = ROWS(attributes);
    APPLY(REGISTER_WORKER, register_worker, &body);
}

/* A worker reports as many volumes as it may. The first has "data". */
static inline void add_volumes(unsigned number)
{
    Volume__Directory directories[1000], *list[ROWS(directories)];
    Volume__Inventory inventory = VOLUME__INVENTORY__INIT;
    Command__ChangeVolume body = COMMAND__CHANGE_VOLUME__INIT;
    Volume__Report report = VOLUME__REPORT__INIT;
    char id[33], names[ROWS(directories)][24];

    for (unsigned i = 0; i < scaled(ROWS(directories)); i++) {
        snprintf(names[i], sizeof names[i], "v%u-%03u", number, i);
        volume__directory__init(list[inventory.n_directories++] = &directories[i]);
        directories[i].name = number + i == 0 ? "data" : names[i];
    }
    snprintf(id, sizeof id, "b%031u", number);
    inventory.directories = list;
    inventory.index = world.index;
    report.worker_id = id;
    report.session = 1;
    report.inventory = &inventory;
    body.request_case = COMMAND__CHANGE_VOLUME__REQUEST_REPORT;
    body.report = &report;
    APPLY(CHANGE_VOLUME, change_volume, &body);
}

/* The service web gets the first tasks, whose ids are "a" and a number; s1, s2 ... the others. */
static inline void add_tasks(unsigned batch)
{
    scope(service_record_free) State__Service *service = NULL;
    Command__Placement placements[PLACED_TOGETHER], *list[PLACED_TOGETHER];
    Command__PlaceTasks body = COMMAND__PLACE_TASKS__INIT;
    unsigned owner = batch / (SERVICE_TASKS / PLACED_TOGETHER);
    scope(text_free) char *name = owner ? mem_format("s%u", owner) : mem_string("web");
    scope(text_free) char *update = mem_format(
        "{'service':'%s','task_definition':null,'desired_count':%d}", name, SERVICE_TASKS);
    char ids[PLACED_TOGETHER][33];

    perform_step(&(struct fixture){"ecs:UpdateService", update, NULL, NULL});
    ck_assert_int_eq(table_service_by_name(txn, 1, name, &service), 0);
    for (unsigned i = 0; i < PLACED_TOGETHER; i++) {
        unsigned number = batch * PLACED_TOGETHER + i;

        snprintf(ids[i], sizeof ids[i], "a%031u", number);
        command__placement__init(list[i] = &placements[i]);
        placements[i].task_id = ids[i];
        placements[i].worker_seq = WORLD_WORKERS + 1 + number % scaled(LARGE_WORKERS);
    }
    body.service_seq = service->seq;
    body.deployment_seq = service->primary_deployment_seq;
    body.placements = list;
    body.n_placements = PLACED_TOGETHER;
    APPLY(PLACE_TASKS, place_tasks, &body);
}

static inline void add_access_key(unsigned number)
{
    State__AccessKey key = STATE__ACCESS_KEY__INIT;
    char id[32], user[16];

    snprintf(id, sizeof id, "AKIA%016u", number);
    snprintf(user, sizeof user, "u%u", number / 2);
    key.id = id;
    key.secret = HEX32;
    key.name = key.user = user;
    ck_assert_int_eq(table_add_access_key(txn, &key), 0);
}

static inline void save_db_snapshot(unsigned number)
{
    scope(text_free) char *name = mem_format("s%u", number);
    scope(db_snapshot_free) Database__Snapshot *snapshot = NULL;
    Database__AdvanceSnapshot advance = DATABASE__ADVANCE_SNAPSHOT__INIT;
    Database__Change change = DATABASE__CHANGE__INIT;

    ck_assert(db_get(txn, &db_snapshots, name, &snapshot) == 0);
    advance.name = name;
    advance.id = snapshot->id;
    advance.backup_id = "0123abcd";
    change.request_case = DATABASE__CHANGE__REQUEST_ADVANCE_SNAPSHOT;
    change.advance_snapshot = &advance;
    APPLY(CHANGE_DATABASE, change_database, &change);
}

/* Add a copy of the fixtures' deployment group, for a different service. */
static inline void add_deployment_group(unsigned number)
{
    scope(code_application_record_free) State__CodeApplication *application = NULL;
    scope(deployment_group_record_free) State__DeploymentGroup *group = NULL;

    ck_assert_int_eq(table_get(txn, &code_application_table, key_text("shop"), &application), 0);
    ck_assert_int_eq(
        table_get(txn, &deployment_group_table, key_texts(application->id, "one"), &group), 0);
    message_set_text(&group->id, mem_format("%036u", number));
    message_set_text(&group->spec->deployment_group_name, mem_format("g%u", number));
    message_set_text(&group->spec->ecs_services[0]->service_name, mem_format("gone%u", number));
    ck_assert_int_eq(table_put(txn, &deployment_group_table, group), 0);
}

/* A dense graph: each rule names c0, which follows the alarm "hot", and the alarms just below it.
 * The last is called "top". */
static inline void add_composite_alarm(unsigned number)
{
    scope(text_free) char *name = mem_format("c%u", number);
    scope(buffer_fini) struct buffer request = {0};

    buffer_append_format(&request, "{'alarm_name':'%s','alarm_rule':'%s",
                         number + 1 == scaled(COMPOSITE_ALARMS) ? "top" : name,
                         number == 0 ? "ALARM(hot)" : "ALARM(c0)");
    for (unsigned i = 1; i < scaled(RULE_ALARMS); i++)
        buffer_append_format(&request, " OR ALARM(%c%u)", i < number ? 'c' : 'a',
                             i < number ? number - i : i);
    buffer_append_text(&request, "'}");
    perform_step(
        &(struct fixture){"cloudwatch:PutCompositeAlarm", buffer_text(&request), NULL, NULL});
}

/* Fire the rule "daily" once, which queues one more event for each of its targets. */
static inline void add_invocations(unsigned number)
{
    scope(event_rule_record_free) State__EventRule *rule = NULL;
    Command__InvokeTargets body = COMMAND__INVOKE_TARGETS__INIT;
    Command__RunTimers timers = COMMAND__RUN_TIMERS__INIT;
    Command__TimerRun run = COMMAND__TIMER_RUN__INIT;

    ck_assert_int_eq(table_get(txn, &event_rule_table, key_text("daily"), &rule), 0);
    run.seq = rule->timing->seq;
    run.due_ms = rule->timing->due_ms;
    run.next_due_ms = number + 1;
    run.event = "{\"id\":\"" HEX32 HEX32 HEX32 HEX32 "\"}";
    timers.runs = &(Command__TimerRun *){&run};
    timers.n_runs = 1;
    body.request_case = COMMAND__INVOKE_TARGETS__REQUEST_RUN_TIMERS;
    body.run_timers = &timers;
    APPLY(INVOKE_TARGETS, invoke_targets, &body);
}

/* ---- the whole state */

#define ZEROS   "0000000000000000000000000000000000000000000000000000000000"
#define BODY    "','message_body':'" HEX32 HEX32 "'}"
#define TO_JOBS "'targets':[{'id':'t#','arn':'" AWS("sqs") "jobs'}]"
#define FILTERED(topic, filter)                                                                    \
    "{'topic_arn':'" AWS("sns") topic                                                              \
        "','endpoint':'" AWS("sqs") "q#','attributes':{"                                           \
                                    "'FilterPolicyScope':'MessageBody','FilterPolicy':'$" filter   \
                                    "'}}"
#define NINE_RULES                                                                                 \
    "'ip_permissions':[{'ip_protocol':'-1','ip_ranges':[{'cidr_ip':'1.0.0.0/8'},{'cidr_ip':"       \
    "'2.0.0.0/8'},{'cidr_ip':'3.0.0.0/8'},{'cidr_ip':'4.0.0.0/8'},{'cidr_ip':'5.0.0.0/8'},"        \
    "{'cidr_ip':'6.0.0.0/8'},{'cidr_ip':'7.0.0.0/8'},{'cidr_ip':'8.0.0.0/8'},{'cidr_ip':'9.0.0.0/" \
    "8'}]}]"

/* In a request # stands for the number, ^ for it with six digits, ~ for it plus 1000, and
 * "<.>" for the last two bytes of a block of 16 addresses. */
static const struct fill {
    unsigned count;
    struct fixture steps[3];
    void (*add)(unsigned number); /* Used instead of steps. */
} fills[] = {
    {45, .steps = {{"ec2:CreateVpc"}, {"ec2:CreateInternetGateway"}}},
    {490, .steps = {{"ec2:CreateSubnet", "{'cidr_block':'10.0.<.>/28'}"}}},
    {440, .steps = {{"ec2:CreateRouteTable"}}},
    {145, .steps = {{"ec2:CreateNetworkAcl"}}},
    {190, .steps = {{"ec2:CreateLaunchTemplate", "{'launch_template_name':'web#'}"},
                    {"ec2:ImportKeyPair", "{'key_name':'k#'}"}}},
    {990, .steps = {{"ec2:CreateLaunchTemplateVersion"},
                    {"iam:CreateInstanceProfile", "{'instance_profile_name':'p#'}"}}},
    {190,
     .steps = {{"autoscaling:CreateLaunchConfiguration", "{'launch_configuration_name':'c#'}"}}},
    {95, .steps = {{"autoscaling:CreateAutoScalingGroup", "{'auto_scaling_group_name':'g#'}"},
                   {"ec2:RunInstances"}}},
    {240, .steps = {{"ec2:AllocateAddress"}}},
    {440, .steps = {{"ec2:CreateSecurityGroup", "{'group_name':'g#'}", "made", "GroupId"},
                    {"ec2:AuthorizeSecurityGroupIngress",
                     "{'group_id':'$made','group_name':null," NINE_RULES "}"}}},
    {2990, .steps = {{"elasticloadbalancing:CreateTargetGroup", "{'name':'t#'}"}}},
    {45, .steps = {{"elasticloadbalancing:CreateLoadBalancer",
                    "{'name':'b#','security_groups':null}"}}},
    {45, .steps = {{"elasticloadbalancing:CreateListener", "{'port':~}"}}},
    {95, .steps = {{"elasticloadbalancing:CreateRule", "{'priority':~}"}}},
    {9990, .steps = {{"acm:ImportCertificate"}}},

    {LARGE_WORKERS, .add = add_worker},
    {10, .add = add_volumes},
    {200, .steps = {{"cais:CreateToken"}}},
    {9980, .steps = {{"ecs:CreateCluster", "{'cluster_name':'c#'}"}}},
    {490,
     .steps = {{"ecs:CreateCapacityProvider",
                "{'name':'p#','auto_scaling_group_provider':{'auto_scaling_group_arn':'p#'}}"}}},
    {10000, .steps = {{"ecs:RegisterTaskDefinition", "{'family':'f#'}"}}},
    {19980,
     .steps = {{"ecs:CreateService", "{'service_name':'s#'}"},
               {"application-autoscaling:RegisterScalableTarget",
                "{'resource_id':'service/default/s#','min_capacity':0,'max_capacity':5000}"}}},
    {200, .add = add_tasks},
    {15, .steps = {{"application-autoscaling:PutScalingPolicy", "{'policy_name':'p#'}"}}},
    {195,
     .steps = {{"application-autoscaling:PutScheduledAction", "{'scheduled_action_name':'s#'}"}}},
    {9990, .steps = {{"codedeploy:CreateApplication", "{'application_name':'a#'}"}}},
    {9990, .add = add_deployment_group},
    {45, .steps = {{"servicediscovery:CreateHttpNamespace", "{'name':'n#'}"}}},
    {49990, .steps = {{"servicediscovery:CreateService", "{'name':'s#'}"}}},
    {95, .steps = {{"servicediscovery:RegisterInstance", "{'instance_id':'i#'}"}}},

    {1490,
     .steps = {{"iam:CreatePolicy", "{'policy_name':'p#','policy_document':'$user_policy'}"}}},
    {290, .steps = {{"iam:CreateGroup", "{'group_name':'g#'}"}}},
    {1, .steps = {{"iam:CreateUser", "{'user_name':'trusted','permissions_boundary':null}"}}},
    {4990, .steps = {{"iam:CreateUser",
                      "{'user_name':'u#','permissions_boundary':'" IAM_ARN "policy/p0'}"},
                     {"iam:PutUserPolicy", "{'user_name':'u#','policy_document':'$user_policy'}"},
                     {"iam:AddUserToGroup", "{'user_name':'u#','group_name':'g0'}"}}},
    {2 * 4990, .add = add_access_key},
    {990, .steps = {{"iam:CreateRole", "{'role_name':'r#','assume_role_policy_document':'$large_"
                                       "trust','permissions_boundary':null}"},
                    {"iam:PutRolePolicy", "{'role_name':'r#','policy_document':'$role_policy'}"}}},

    {190, .steps = {{"route53:CreateHostedZone", "{'name':'z#.test','caller_reference':'#'}"},
                    {"route53:CreateHealthCheck", "{'caller_reference':'#'}"}}},
    {8990, .steps = {{"route53:ChangeResourceRecordSets",
                      "{'change_batch':{'changes':[{'action':'CREATE','resource_record_set':{"
                      "'name':'r#.a.test','type':'A','ttl':1,"
                      "'resource_records':[{'value':'192.0.2.1'}]}}]}}"}}},

    {99990, .steps = {{"ecr:CreateRepository", "{'repository_name':'r#'}"}}},
    {100000,
     .steps = {{"cais:RecordImage",
                "{'repository_name':'web','image_tag':'t#','image_digest':'sha256:" ZEROS "^'}"}}},
    {38, .steps = {{"rds:CreateDBInstance",
                    "{'db_instance_identifier':'d#','db_parameter_group_name':'db'}"}}},
    {1990, .steps = {{"rds:CreateDBSnapshot", "{'db_snapshot_identifier':'s#'}"}}},
    {1990, .add = save_db_snapshot},
    {49950, .steps = {{"secretsmanager:CreateSecret", "{'name':'s#'}"}}},
    {99990, .steps = {{"ssm:PutParameter", "{'name':'/all/p#'}"}}},
    {99990, .steps = {{"logs:CreateLogGroup", "{'log_group_name':'g#'}"}}},
    {METRIC_ALARMS, .steps = {{"cloudwatch:PutMetricAlarm", "{'alarm_name':'a#'}"}}},
    {COMPOSITE_ALARMS, .add = add_composite_alarm},

    {9990,
     .steps = {{"sqs:CreateQueue", "{'queue_name':'q#','attributes':{'Policy':'$queue_policy'}}"}}},
    {40000,
     .steps = {{"sqs:SendMessageBatch", "{'entries':[{'id':'1" BODY ",{'id':'2" BODY
                                        ",{'id':'3" BODY ",{'id':'4" BODY ",{'id':'5" BODY "]}"}}},
    {9990, .steps = {{"sns:CreateTopic", "{'name':'t#'}"}}},
    {990, .steps = {{"sns:Subscribe", "{'endpoint':'" AWS("sqs") "q#'}"}}},
    {200, .steps = {{"sns:Subscribe", FILTERED("t0", "kind_filter")}}},
    {5, .steps = {{"sns:Subscribe", FILTERED("t1", "number_filter")}}},

    {9990, .steps = {{"events:PutRule", "{'name':'r#'}"},
                     {"events:PutTargets", "{'rule':'r#'," TO_JOBS "}"}}},
    {5, .steps = {{"events:PutTargets", "{" TO_JOBS "}"}}},
    {20000, .add = add_invocations},
    {990, .steps = {{"elasticfilesystem:CreateFileSystem", "{'creation_token':'f#'}"}}},
    {1990, .steps = {{"elasticfilesystem:CreateAccessPoint", "{'client_token':'a#'}"}}},
    {490, .steps = {{"scheduler:CreateScheduleGroup", "{'name':'g#'}"}}},
    {19990, .steps = {{"scheduler:CreateSchedule", "{'name':'s#'}"}}},
};

/* The caller frees the result. */
static inline char *numbered(const char *request, unsigned number)
{
    struct buffer text = {0};

    for (const char *c = request ? request : "{}"; *c; c++) {
        if (*c == '^')
            buffer_append_format(&text, "%06u", number);
        else if (*c == '#' || *c == '~')
            buffer_append_format(&text, "%u", *c == '#' ? number : number + 1000);
        else if (*c == '<' || *c == '>')
            buffer_append_format(&text, "%u", *c == '<' ? 100 + number / 16 : number % 16 * 16);
        else
            buffer_append(&text, c, 1);
    }
    return (char *)(uintptr_t)buffer_text(&text);
}

static inline void fill_one(const struct fill *fill, unsigned number)
{
    if (fill->add)
        fill->add(number);
    for (int i = 0; i < ROWS(fill->steps) && fill->steps[i].operation; i++) {
        struct fixture step = fill->steps[i];
        scope(text_free) char *request = numbered(step.request, number);

        step.request = request;
        perform_step(&step);
    }
}
