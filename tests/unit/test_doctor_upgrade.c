/* Tests what `cais doctor` reports about an upgrade, and about the targets of rules and schedules.
 */
#include "server/api/acm/tables.h"
#include "server/api/elbv2/tables.h"
#include "server/api/kit/tables_write.h"
#include "server/api/operator/doctor/upgrade.h"
#include "server/base/text.h"
#include "server/services/efs/api/tables.h"
#include "server/services/events/api/api.h"
#include "tests/unit/events_world.h"

#define ECS "AmazonEC2ContainerServiceV20141113."
#define IAM "AWSIdentityManagementV20100508."

/* Expect exactly these findings, each as "SEVERITY CHECK SUBJECT;", and `piece` in the last one. */
static void expect_findings(const char *expected, const char *piece)
{
    scope(inspection_free) Operator__Inspection *inspection = inspection_new("cluster");
    scope(settings_record_free) State__Settings *settings = NULL;
    scope(buffer_fini) struct buffer found = {0};
    scope(txn_abort) struct txn *txn = NULL;
    const char *text = "";

    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(table_settings(txn, &settings), 0);
    const struct render render = {.txn = txn, .settings = settings};

    ck_assert_int_eq(inspect_event_targets(&render, inspection), 0);
    ck_assert_int_eq(inspect_upgrade(&render, inspection), 0);
    for (size_t i = 0; i < inspection->n_findings; i++) {
        const Operator__Finding *one = inspection->findings[i];

        buffer_append_format(&found, "%s %s %s;", one->severity, one->check, one->subject);
        text = one->text;
    }
    ck_assert_str_eq(buffer_text(&found), expected);
    ck_assert_msg(strstr(text, piece), "%s", text);
}

static void expect_until_level_3(const char *expected, const char *piece)
{
    expect_findings(expected, piece);
    world_raise_level(3);
    expect_findings("", "");
}

/* Apply a request without validation, as 0.2.0 would have accepted it. */
static void store(const ProtobufCMessageDescriptor *type, const char *json)
{
    scope(text_free) char *text = quoted(json);
    scope(message_free) ProtobufCMessage *request = NULL;
    struct stamp stamp = {.time_ms = world.time_ms, .rng = &world.rng};
    Command__Problem *problem = NULL;
    Command__Command *command;

    ck_assert_int_eq(json_parse(type, text_bytes(text), &request, &problem), 0);
    command = command_build(operation_of_request(type), request, &stamp);
    world_do(command);
    command_release(command, request);
}

static void define(const char *family, const char *of_container, const char *of_task)
{
    done(ECS "RegisterTaskDefinition",
         "{'family':'%s','containerDefinitions':[{'name':'m','image':'i','memory':32%s}]%s}",
         family, of_container, of_task);
}

static void serve(const char *name, const char *family, int count, int maximum_percent)
{
    done(ECS "CreateService",
         "{'serviceName':'%s','taskDefinition':'%s','desiredCount':%d,'deploymentConfiguration':"
         "{'minimumHealthyPercent':0,'maximumPercent':%d}}",
         name, family, count, maximum_percent);
}

TEST(a_service_that_will_wait_for_its_volume_is_named)
{
    done(ECS "CreateCluster", "{}");
    define("plain", "", "");
    define("cache", ",'mountPoints':[{'sourceVolume':'v','containerPath':'/v'}]",
           ",'volumes':[{'name':'v','dockerVolumeConfiguration':{'scope':'shared',"
           "'autoprovision':true}}]");
    serve("single", "cache", 1, 100);
    serve("overlapping", "cache", 1, 200);
    serve("several", "cache", 2, 100);
    serve("stateless", "plain", 1, 100);
    expect_until_level_3("risk upgrade service single;", "cais:volumes=hold");
}

TEST(a_family_whose_secret_becomes_a_file_is_named_once)
{
    for (int i = 0; i < 2; i++)
        store(&ecs__register_task_definition_request__descriptor,
              "{'family':'path','containerDefinitions':[{'name':'m','image':'i','memory':32,"
              "'secrets':[{'name':'file:/key','valueFrom':'s'}]}]}");
    define("variable", ",'secrets':[{'name':'file:key','valueFrom':'s'}]", "");
    expect_until_level_3("risk upgrade task definition path;", "is a file");
}

#define LOGS(mode)                                                                                 \
    ",'logConfiguration':{'logDriver':'awslogs','options':{'awslogs-group':'g',"                   \
    "'awslogs-region':'us-east-1','mode':'" mode "'}}"

TEST(a_family_whose_logs_will_block_is_named)
{
    define("waits", LOGS("blocking"), "");
    define("drops", LOGS("non-blocking"), "");
    expect_until_level_3("risk upgrade task definition waits;", "writes wait");
}

TEST(a_policy_with_an_unsupported_key_is_named)
{
    make_role("r", "events", "`ecs:RunTask`");
    store(&iam__put_role_policy_request__descriptor,
          "{'RoleName':'r','PolicyName':'old','PolicyDocument':'{`Version`:`2012-10-17`,`Statement`"
          ":{`Effect`:`Deny`,`Action`:`*`,`Resource`:`*`,`Condition`:{`StringEquals`:"
          "{`ecs:gateway`:`x`}}}}'}");
    expect_until_level_3("risk upgrade role r (policy old, key ecs:gateway);", "fails closed");
}

static void set_ssl_policy(const char *name)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(message_free) ProtobufCMessage *copy = NULL;
    const State__Listener *listener;
    struct scan scan;

    ck_assert_int_eq(env_write(world.env, &txn), 0);
    scan = scan_all(txn, &listener_table);
    ck_assert(scan_next(&scan, &listener));
    copy = message_copy(&listener->base);
    scan_fini(&scan);
    message_set_text(&((State__Listener *)copy)->spec->ssl_policy, mem_string(name));
    ck_assert_int_eq(table_put(txn, &listener_table, copy), 0);
    ck_assert_int_eq(txn_commit(steal(txn)), 0);
}

TEST(a_listener_whose_tls_versions_change_is_named)
{
    json_auto_t *made =
        response_of("ElasticLoadBalancing_v10.CreateLoadBalancer", "{'Name':'web'}");

    done("ElasticLoadBalancing_v10.CreateListener",
         "{'LoadBalancerArn':'%s','Protocol':'HTTP','Port':443,'DefaultActions':[{'Type':"
         "'fixed-response','FixedResponseConfig':{'StatusCode':'200'}}]}",
         text_at(made, "LoadBalancers.0.LoadBalancerArn"));
    expect_findings("", "");
    set_ssl_policy("ELBSecurityPolicy-TLS13-1-2-2021-06");
    expect_findings("", "");
    set_ssl_policy("ELBSecurityPolicy-2016-08");
    expect_until_level_3("risk upgrade listener 443 of load balancer web;", "SslPolicy");
}

#define HOSTS(balancer)                                                                            \
    "'Namespace':'AWS/ApplicationELB','MetricName':'HealthyHostCount','Dimensions':[{'Name':"      \
    "'LoadBalancer','Value':'" balancer "'}]"

static void put_alarm(const char *name, const char *metric)
{
    done("GraniteServiceVersion20100801.PutMetricAlarm",
         "{'AlarmName':'%s',%s,'EvaluationPeriods':1,'Threshold':1,'ComparisonOperator':"
         "'LessThanThreshold'}",
         name, metric);
}

TEST(an_alarm_whose_metric_moves_is_named)
{
    put_alarm("application", HOSTS("app/web/1") ",'Period':60,'Statistic':'Minimum'");
    put_alarm("math",
              "'Metrics':[{'Id':'m','MetricStat':{'Period':60,'Stat':'Minimum','Metric':{" HOSTS(
                  "net/db/1") "}}}]");
    put_alarm("network", HOSTS("net/db/1") ",'Period':60,'Statistic':'Minimum'");
    expect_until_level_3("risk upgrade alarm math;risk upgrade alarm network;", "AWS/NetworkELB");
}

static void expect_until_level_4(const char *expected, const char *piece)
{
    world_raise_level(3);
    expect_findings(expected, piece);
    world_raise_level(4);
    expect_findings("", "");
}

TEST(a_family_that_uses_a_part_of_a_db_instance_is_named)
{
    define("dump", ",'secrets':[{'name':'P','valueFrom':'rds!backups'}]", "");
    define("rds-db-1", ",'secrets':[{'name':'P','valueFrom':'rds!backups'}]", "");
    define("web", ",'secrets':[{'name':'P','valueFrom':'rds!db-1'}]", "");
    expect_until_level_4("risk upgrade task definition dump;", "rds:ModifyDBInstance");
}

static void put_record(const struct record_table *table, const void *record)
{
    scope(txn_abort) struct txn *txn = NULL;

    ck_assert_int_eq(env_write(world.env, &txn), 0);
    ck_assert_int_eq(table_put(txn, table, record), 0);
    ck_assert_int_eq(txn_commit(steal(txn)), 0);
}

/* These tests store incomplete records, so the fixture does not check the tables afterwards. */
CASE("records", .set_up = world_open, .tear_down = world_close);

TEST(a_file_system_with_a_policy_is_named, .in = "records")
{
    Fs__FileSystem record = FS__FILE_SYSTEM__INIT;

    record.id = (char *)"fs-1";
    put_record(&file_system_table, &record);
    record.id = (char *)"fs-2";
    record.policy = (char *)"{}";
    put_record(&file_system_table, &record);
    expect_until_level_4("risk upgrade file system fs-2;", "ClientRootAccess");
}

static void put_order(const char *id, State__CertificateIssuer issuer)
{
    State__CertificateOrder order = STATE__CERTIFICATE_ORDER__INIT;

    order.id = (char *)id;
    order.issuer = issuer;
    order.issued_count = 1;
    put_record(&certificate_order_table, &order);
}

TEST(an_unused_certificate_of_an_acme_server_is_named, .in = "records")
{
    put_order("a", STATE__CERTIFICATE_ISSUER__ISSUER_ACME);
    put_order("b", STATE__CERTIFICATE_ISSUER__ISSUER_PRIVATE);
    expect_until_level_4("risk upgrade " OF("acm", "certificate/a") ";", "not renewed");
}

/* ---- rules and schedules */

#define JOB(more)                                                                                  \
    "'Arn':'" OF("ecs", "cluster/default") "','EcsParameters':{'TaskDefinitionArn':'" OF(          \
        "ecs", "task-definition/job") "'" more "}"

static void define_job(void)
{
    make_role("app", "ecs-tasks", "`s3:GetObject`");
    define("job", "", ",'taskRoleArn':'" ROLE("app") "'");
}

static void schedule(const char *name, const char *state, const char *target)
{
    scope(text_free) char *call = mem_format("POST /schedules/%s", name);

    done(call,
         "{'ScheduleExpression':'rate(1 day)','FlexibleTimeWindow':{'Mode':'OFF'},'State':'%s',"
         "'Target':{'RoleArn':'" ROLE("runner") "',%s}}",
         state, target);
}

static void allow(const char *statement)
{
    done(IAM "PutRolePolicy",
         "{'RoleName':'runner','PolicyName':'more','PolicyDocument':'{`Version`:`2012-10-17`,"
         "`Statement`:{`Effect`:`Allow`,`Resource`:`*`,%s}}'}",
         statement);
}

TEST(a_schedule_is_named_until_its_role_may_start_its_task, .first_row = 2, .rows = 5)
{
    static const char nightly[] = "problem target " OF("scheduler", "schedule/default/nightly") ";";

    define_job();
    make_role("runner", "scheduler", "`ecs:RunTask`");
    schedule("nightly", "ENABLED", JOB(",'Tags':[{'key':'team','value':'a'}]"));
    schedule("paused", "DISABLED", JOB(""));
    if (_i > 2)
        world_raise_level((uint32_t)_i);
    expect_findings(nightly, "iam:PassRole");
    allow("`Action`:`iam:PassRole`");
    expect_findings(nightly, "ecs:TagResource");
    allow("`Action`:[`iam:PassRole`,`ecs:TagResource`]");
    expect_findings("", "");
}

TEST(a_rule_is_checked_with_the_role_that_its_target_inherits)
{
    define_job();
    make_role("runner", "events", "`ecs:RunTask`");
    done("PutRule",
         "{'Name':'r','ScheduleExpression':'rate(1 day)','RoleArn':'" ROLE("runner") "'}");
    done("PutTargets", "{'Rule':'r','Targets':[{'Id':'t'," JOB("") "}]}");
    expect_findings("problem target " OF("events", "rule/r") ";", "iam:PassRole");
    allow("`Action`:`iam:PassRole`");
    expect_findings("", "");
}

TEST(a_target_that_only_the_next_level_refuses_is_a_risk)
{
    make_queue("q", "");
    make_role("runner", "scheduler", "`sqs:SendMessage`");
    done(IAM "PutRolePolicy",
         "{'RoleName':'runner','PolicyName':'deny','PolicyDocument':'{`Version`:`2012-10-17`,"
         "`Statement`:{`Effect`:`Deny`,`Action`:`*`,`Resource`:`*`,`Condition`:{`StringEquals`:"
         "{`aws:RequestedRegion`:`us-east-1`}}}}'}");
    schedule("s", "ENABLED", "'Arn':'" OF("sqs", "q") "'");
    expect_findings("risk upgrade " OF("scheduler", "schedule/default/s") ";", "after the upgrade");
    world_raise_level(3);
    expect_findings("problem target " OF("scheduler", "schedule/default/s") ";", "sqs:SendMessage");
}

SUITE(.set_up = events_world_open, .tear_down = events_world_close);
