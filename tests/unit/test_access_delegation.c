/* Tests that delegation through task roles, sessions and trust policies requires the caller's
 * permissions. Also tests policies with unsupported condition keys. */
#include "proto/codec/json.h"
#include "proto/codec/message.h"
#include "server/api/ecs/render_shared.h"
#include "server/api/ecs/tables.h"
#include "server/api/iam/unsupported.h"
#include "server/api/kit/tables_write.h"
#include "server/api/volumes/tables.h"
#include "server/manager/features/logs/destination.h"
#include "tests/unit/access_world.h"

/* ---- task roles */

#define PASS(role)  "iam:PassRole on resource: " IAM_ARN "role/" role
#define EXPRESS_WEB "'service_arn':'" ARN "service/default/shop'"

#define INSTANCE             "'min_count':1,'max_count':1,'image_id':'ami-1'"
#define FLEET                "'auto_scaling_group_name':'fleet','min_size':0,'max_size':1"
#define WEB_VERSION(version) "{'launch_template_name':'web','version':'" version "'}"

static const struct fixture profile_fixtures[] = {
    {"iam:AddRoleToInstanceProfile",
     .request = "{'instance_profile_name':'web','role_name':'fetch'}"},
    {"ec2:CreateLaunchTemplateVersion",
     .request = "{'launch_template_name':'web',"
                "'launch_template_data':{'iam_instance_profile':{'name':'web'}}}"},
};

/* The definition app has the task role web and the execution role fetch; web:1 has none. */
static const struct {
    const char *operation, *request;
    const char *denied; /* The role that eve may not pass. */
    bool needs_it;
} launches[] = {
    {"ecs:RunTask", "{'task_definition':'app'}", "web", true},
    {"ecs:RunTask", "{'task_definition':'" ARN "task-definition/app:1'}", "fetch", true},
    {"ecs:RunTask", "{'task_definition':'web'}", "web", false},
    {"ecs:RunTask", "{'task_definition':'web','overrides':{'task_role_arn':'WEB'}}", "web", true},
    {"ecs:RunTask", "{'task_definition':'app','overrides':{'task_role_arn':'fetch'}}", "web",
     false},
    {"ecs:RunTask", "{'task_definition':'app','overrides':{'task_role_arn':''}}", "web", true},
    {"ecs:StartTask", "{'task_definition':'app','container_instances':['" ONE_WORKER "']}", "web",
     true},
    {"ecs:CreateService", "{'service_name':'new','task_definition':'app','desired_count':1}",
     "fetch", true},
    {"ecs:UpdateService", "{'service':'web','task_definition':'app'}", "web", true},
    {"ecs:UpdateService", "{'service':'shop','desired_count':2}", "web", false},
    {"ecs:CreateTaskSet", "{'cluster':'default','service':'web','task_definition':'app'}", "web",
     true},
    {"ecs:CreateExpressGatewayService",
     "{'infrastructure_role_arn':'r','task_definition_arn':'app'}", "web", true},
    {"ecs:UpdateExpressGatewayService", "{" EXPRESS_WEB ",'primary_container':{'image':'mine'}}",
     "web", true},
    {"ecs:UpdateExpressGatewayService", "{" EXPRESS_WEB ",'health_check_path':'/'}", "web", false},
    {"codedeploy:CreateDeployment", "{" DEPLOYMENT_GROUP "," REVISION "}", "fetch", true},
    {"ec2:RunInstances", "{" INSTANCE ",'iam_instance_profile':{'name':'WEB'}}", "fetch", true},
    {"ec2:RunInstances", "{" INSTANCE ",'iam_instance_profile':{'name':'web'}}", "web", false},
    {"ec2:RunInstances",
     "{" INSTANCE ",'iam_instance_profile':{'arn':'" IAM_ARN "instance-profile/a/web'}}", "fetch",
     true},
    {"ec2:RunInstances", "{" INSTANCE ",'iam_instance_profile':{'arn':'/'}}", "fetch", false},
    {"autoscaling:CreateLaunchConfiguration",
     "{" LAUNCH_CONFIGURATION ",'iam_instance_profile':'web'}", "fetch", true},
    {"autoscaling:CreateAutoScalingGroup", "{" FLEET ",'launch_template':" WEB_VERSION("2") "}",
     "fetch", true},
    {"autoscaling:UpdateAutoScalingGroup", "{" FLEET ",'launch_template':" WEB_VERSION("1") "}",
     "fetch", false},
    {"autoscaling:UpdateAutoScalingGroup", "{" FLEET ",'launch_template':" WEB_VERSION("3") "}",
     "fetch", false},
    {"autoscaling:UpdateAutoScalingGroup",
     "{" FLEET ",'mixed_instances_policy':{'launch_template':{"
     "'launch_template_specification':" WEB_VERSION("2") "}}}",
     "fetch", true},
    {"autoscaling:UpdateAutoScalingGroup",
     "{" FLEET ",'service_linked_role_arn':'" IAM_ARN "role/web'}", "web", true},
    {"rds:ModifyDBInstance",
     "{'db_instance_identifier':'db','monitoring_role_arn':'" IAM_ARN "role/web'}", "web", true},
};

TEST(starting_tasks_needs_permission_to_pass_their_roles)
{
    open_access();
    for (size_t i = 0; i < ROWS(profile_fixtures); i++)
        add_fixture(&profile_fixtures[i]);
    for (size_t i = 0; i < ROWS(launches); i++) {
        scope(text_free) char *denial = mem_format(PASS("%s"), launches[i].denied);
        scope(json_decref) json_t *answer = NULL;

        eve_may(ALLOW_ALL ",{'Effect':'Deny','Action':'iam:PassRole','Resource':'" IAM_ARN
                          "role/%s'}",
                launches[i].denied);
        world_force(CALL_NO_LEADER);
        answer = call_as(&eve, launches[i].operation, launches[i].request);
        world_force(NO_OUTCOME);
        ck_assert_msg(launches[i].needs_it ? strstr(error_text(answer), denial) != NULL
                                           : reached_core(answer),
                      "%s: %s", launches[i].request, error_text(answer));
    }
    close_access();
}

/* ---- calls that take over a resource of another API */

#define GROUP(name)                                                                                \
    "{'auto_scaling_group_name':'" name "','min_size':0,'max_size':0,"                             \
    "'availability_zones':['us-east-1a'],'launch_configuration_name':'old'}"
#define PROVIDER(pool)                                                                             \
    "{'name':'new','auto_scaling_group_provider':{'auto_scaling_group_arn':'" pool "'}}"
#define SHIFTING(rules)                                                                            \
    "'load_balancers':[{'target_group_arn':'$group','container_name':'Main','container_port':80,"  \
    "'advanced_configuration':{'alternate_target_group_arn':'$green'," rules "}}]"
#define NEW_SERVICE     "'service_name':'new','task_definition':'web','desired_count':1"
#define PARAMETER(name) "{'name':'" name "','value':'mine','type':'String','overwrite':true}"
#define SECRET(name)                                                                               \
    {                                                                                              \
        "secretsmanager:CreateSecret", .request = "{'name':'" name "','secret_string':'s'}"        \
    }
#define NLB_LISTENER                                                                               \
    AWS("elasticloadbalancing") "listener/net/tcp/0123456789abcdef/0123456789abcdef"

static const struct fixture takeover_fixtures[] = {
    {"elasticloadbalancing:DescribeTargetGroups", "{'names':['green']}", "green",
     "TargetGroups.0.TargetGroupArn"},
    SECRET("by-arn"),
    SECRET("hidden"),
    SECRET("login"),
    SECRET("snapshots"),
    SECRET("restic"),
    {"ssm:PutParameter", .request = "{'name':'hidden','value':'1','type':'String'}"},
    {"ecs:RegisterTaskDefinition",
     .request = "{'family':'vault','container_definitions':[{'name':'a','image':'i','memory':64,"
                "'repository_credentials':{'credentials_parameter':'login'},'secrets':["
                "{'name':'A','value_from':'db'},{'name':'B','value_from':'hidden'},"
                "{'name':'C','value_from':'" AWS("secretsmanager") "secret:by-arn'}]}]}"},
    {"cais:UpdateSettings",
     .request = "{'set':[{'name':'rds-backup-secret','value':'snapshots'}]}"},
};

static const struct {
    const char *operation, *request;
    const char *action; /* What the call needs besides its own action and iam:PassRole, or NULL. */
    const char *resource; /* A part of that action's resource. */
} takeovers[] = {
    {"autoscaling:CreateAutoScalingGroup", GROUP("own"), "autoscaling:AttachInstances", "Name/own"},
    {"autoscaling:CreateAutoScalingGroup", .request = GROUP("ow")},
    {"autoscaling:CreateAutoScalingGroup", .request = GROUP("retired")},
    {"ecs:CreateCapacityProvider", PROVIDER("fleet"), "autoscaling:CreateOrUpdateTags",
     "Name/fleet"},
    {"ecs:CreateCapacityProvider",
     PROVIDER(AWS("autoscaling") "autoScalingGroup:any:autoScalingGroupName/fleet"),
     "autoscaling:CreateOrUpdateTags", "Name/fleet"},
    {"ecs:CreateCapacityProvider", .request = PROVIDER("own")},

    {"ecs:CreateService", "{" NEW_SERVICE "," SHIFTING("'production_listener_rule':'$rule'") "}",
     "elasticloadbalancing:ModifyRule", "$rule"},
    {"ecs:UpdateService",
     "{'service':'web'," SHIFTING("'production_listener_rule':'" NLB_LISTENER
                                  "','role_arn':'','test_listener_rule':''") "}",
     "elasticloadbalancing:ModifyListener", NLB_LISTENER},
    {"ecs:UpdateService", .request = "{'service':'web'," SHIFTING(
                              "'production_listener_rule':'$rule','role_arn':'web'") "}"},

    {"ssm:PutParameter", PARAMETER("db"), "secretsmanager:PutSecretValue", "$secret"},
    {"ssm:PutParameter", PARAMETER("/db"), "secretsmanager:PutSecretValue", "$secret"},
    {"ssm:PutParameter", PARAMETER("login"), "secretsmanager:PutSecretValue", "secret:login-"},
    {"ssm:PutParameter", PARAMETER("restic"), "secretsmanager:PutSecretValue", "secret:restic-"},
    {"ssm:PutParameter", PARAMETER("snapshots"), "secretsmanager:PutSecretValue",
     "secret:snapshots-"},
    {"ssm:PutParameter", .request = PARAMETER("by-arn")},
    {"ssm:PutParameter", .request = PARAMETER("hidden")},
    {"ssm:PutParameter", .request = PARAMETER("other")},
};

/* Store a volume with a backup plan if `is_stored`, and otherwise remove it. It has no copy, which
 * the check of the tables would report. */
static void set_backed_up_volume(bool is_stored)
{
    Operator__VolumeBackupPlan plan = OPERATOR__VOLUME_BACKUP_PLAN__INIT;
    Volume__Volume volume = VOLUME__VOLUME__INIT;
    scope(txn_abort) struct txn *txn = NULL;

    plan.secret = "restic";
    volume.seq = 1000;
    volume.backup_plan = &plan;
    ck_assert_int_eq(env_write(world.env, &txn), 0);
    ck_assert_int_eq(is_stored ? table_put(txn, &volume_table, &volume)
                               : table_del(txn, &volume_table, &volume),
                     0);
    ck_assert_int_eq(txn_commit(steal(txn)), 0);
}

/* Call as eve, who has iam:PassRole, the call's own action and `action`. The caller frees the
 * result. */
static json_t *call_with(const char *operation, const char *request, const char *action)
{
    json_t *response;

    eve_may("{'Effect':'Allow','Action':['iam:PassRole','%s','%s'],'Resource':'*'}", operation,
            action ? action : operation);
    world_force(CALL_NO_LEADER);
    response = call_as(&eve, operation, request);
    world_force(NO_OUTCOME);
    return response;
}

TEST(a_call_that_takes_over_a_resource_of_another_api_needs_a_right_there)
{
    open_access();
    for (size_t i = 0; i < ROWS(takeover_fixtures); i++)
        add_fixture(&takeover_fixtures[i]);
    register_worker_of(4, "own");
    register_worker_of(5, "retired");
    call_ok_as(&administrator, "ecs:DeregisterContainerInstance",
               "{'container_instance':'" WORKERS "5'}");
    set_backed_up_volume(true);
    for (size_t i = 0; i < ROWS(takeovers); i++) {
        const char *request = takeovers[i].request, *action = takeovers[i].action;
        scope(json_decref) json_t *with = call_with(takeovers[i].operation, request, action);
        scope(json_decref) json_t *without = call_with(takeovers[i].operation, request, NULL);

        ck_assert_msg(reached_core(with), "%s: %s", request, error_text(with));
        ck_assert_msg(!action || (strstr(error_text(without), action) &&
                                  strstr(error_text(without), expanded(takeovers[i].resource))),
                      "%s: %s", request, error_text(without));
    }
    set_backed_up_volume(false);
    close_access();
}

TEST(the_test_rule_of_a_service_without_a_role_is_checked_too)
{
    open_access();
    add_fixture(&takeover_fixtures[0]);
    eve_may("{'Effect':'Allow','Action':['ecs:*','elasticloadbalancing:ModifyListener'],"
            "'Resource':'*'}");
    refused_as(&eve, "ecs:UpdateService",
               "{'service':'web'," SHIFTING("'production_listener_rule':'" NLB_LISTENER
                                            "','test_listener_rule':'$rule'") "}",
               "elasticloadbalancing:ModifyRule");
    close_access();
}

TEST(a_new_instance_can_be_denied_by_its_zone_and_tenancy)
{
    static const char *const conditions[] = {"'ec2:AvailabilityZone':'us-east-1?'",
                                             "'ec2:Tenancy':'default'"};

    open_access();
    for (size_t i = 0; i < ROWS(conditions); i++) {
        eve_may(ALLOW_ALL
                ",{'Effect':'Deny','Action':'ec2:RunInstances',"
                "'Resource':'arn:aws:ec2:*:*:instance/*','Condition':{'StringLike':{%s}}}",
                conditions[i]);
        refused_as(&eve, "ec2:RunInstances", "{" INSTANCE "}", "instance/*");
    }
    close_access();
}

struct race {
    const char *operation, *request;
    /* Register after the call has passed all checks, instead of after the first. */
    bool registers_last;
};

static void *run_late(void *context)
{
    const struct race *race = context;

    return call_as(&eve, race->operation, race->request);
}

/* While the core is paused, answer reads until a write arrives. */
static void answer_reads(int submitted)
{
    for (;; world_await(&world.submitted, ++submitted)) {
        struct call *call = list_entry(world.queue.next, struct call, link);

        if (call->write)
            return;
        list_remove(&call->link);
        world_finish(call, NO_OUTCOME);
    }
}

/* Register a revision of the family "late", with the role web, while the call is on its way to the
 * core. */
static json_t *race_with_registration(struct race race)
{
    static const char definition[] = "{\"family\":\"late\",\"taskRoleArn\":\"web\","
                                     "\"containerDefinitions\":[{\"name\":\"a\",\"image\":\"i\","
                                     "\"memory\":64}]}";
    const struct operation *operation = operation_named("RegisterTaskDefinition");
    scope(message_free) ProtobufCMessage *request = NULL;
    Command__Problem *problem = NULL;
    int submitted = world.submitted;
    pthread_t client;
    void *answer;

    ck_assert_int_eq(json_parse(operation->request, (struct bytes){definition, strlen(definition)},
                                &request, &problem),
                     0);
    world_hold(true);
    ck_assert_int_eq(pthread_create(&client, NULL, run_late, &race), 0);
    world_await(&world.submitted, submitted + 1);
    if (race.registers_last)
        answer_reads(submitted + 1);
    command__command_result__free_unpacked(
        world_write(&(struct call){.operation = operation, .request = request}), NULL);
    world_hold(false);
    ck_assert_int_eq(pthread_join(client, &answer), 0);
    return answer;
}

static const struct {
    const char *denied_role, *error;
} races[] = {{"web", PASS("web")}, {"fetch", NULL}};

TEST(a_definition_that_comes_after_the_check_is_checked_too, .rows = ROWS(races))
{
    scope(json_decref) json_t *answer = NULL;

    open_access();
    eve_may(ALLOW_ALL ",{'Effect':'Deny','Action':'iam:PassRole','Resource':'" IAM_ARN "role/%s'}",
            races[_i].denied_role);
    refused_as(&eve, "ecs:RunTask", "{'task_definition':'late:1'}", "TaskDefinition not found.");
    answer = race_with_registration(
        (struct race){"ecs:RunTask", "{'task_definition':'late:1'}", .registers_last = false});
    ck_assert_int_eq(number_at(answer, "status"), races[_i].error ? 400 : 200);
    if (races[_i].error)
        ck_assert_ptr_nonnull(strstr(error_text(answer), races[_i].error));
    close_access();
}

static const struct {
    const char *operation, *request, *started; /* Path of the task definition in the response. */
} by_family[] = {
    {"ecs:StartTask", "{'task_definition':'late','container_instances':['" ONE_WORKER "']}",
     "tasks.0.taskDefinitionArn"},
    {"ecs:CreateService", "{'service_name':'new','task_definition':'late','desired_count':1}",
     "service.taskDefinition"},
    {"ecs:UpdateService", "{'service':'web','task_definition':'" ARN "task-definition/late'}",
     "service.taskDefinition"},
};

TEST(a_family_starts_the_revision_that_was_checked, .rows = ROWS(by_family))
{
    scope(json_decref) json_t *answer = NULL;

    open_access();
    call_ok_as(&administrator, "ecs:RegisterTaskDefinition", "{'family':'late'," CONTAINERS "}");
    eve_may(ALLOW_ALL ",{'Effect':'Deny','Action':'iam:PassRole','Resource':'*'}");
    answer = race_with_registration(
        (struct race){by_family[_i].operation, by_family[_i].request, .registers_last = true});
    ck_assert_str_eq(text_at(answer, by_family[_i].started), ARN "task-definition/late:1");
    close_access();
}

#define APP_SPEC_OF(content)                                                                       \
    "{" DEPLOYMENT_GROUP ",'revision':{'revision_type':'AppSpecContent','app_spec_content':{"      \
    "'content':'" content "'}}}"

static const char *const app_specs[] = {
    APP_SPEC_OF(
        "{version: 0.0, Resources: [{late: {Type: AWS::ECS::Service, Properties: {"
        "TaskDefinition: late, LoadBalancerInfo: {ContainerName: Main, ContainerPort: 80}}}}]}"),
    APP_SPEC_OF("# TaskDefinition: late\\n{version: 0.0, Resources: [{s: {Type: AWS::ECS::Service, "
                "Properties: {taskDefinition: " ARN "task-definition/late, LoadBalancerInfo: {"
                "ContainerName: Main, ContainerPort: 80}}}}]}"),
};

TEST(a_family_in_an_app_spec_starts_the_revision_that_was_checked, .rows = ROWS(app_specs))
{
    scope(json_decref) json_t *answer = NULL;
    scope(deployment_record_free) State__Deployment *primary = NULL;
    scope(scan_fini) struct scan scan = {0};
    struct txn *txn;

    open_access();
    call_ok_as(&administrator, "codedeploy:StopDeployment", "{'deployment_id':'$deployment'}");
    call_ok_as(&administrator, "ecs:RegisterTaskDefinition", "{'family':'late'," CONTAINERS "}");
    eve_may(ALLOW_ALL ",{'Effect':'Deny','Action':'iam:PassRole','Resource':'*'}");
    answer = race_with_registration(
        (struct race){"codedeploy:CreateDeployment", app_specs[_i], .registers_last = true});
    ck_assert_msg(number_at(answer, "status") == 200, "%s", error_text(answer));
    ck_assert_int_eq(env_read(world.env, &txn), 0);
    scan = scan_all(txn, &ecs_deployment_table);
    while (scan_next(&scan, &primary) && strcmp(primary->family, "late") != 0)
        continue;
    ck_assert_ptr_nonnull(primary = scan_take(&scan));
    ck_assert_uint_eq(primary->revision, 1);
    txn_abort(txn);
    close_access();
}

/* The manager that checks a call may not have the newest revision yet. */
TEST(a_family_is_checked_again_after_a_linearizable_read)
{
    scope(json_decref) json_t *answer = NULL;

    open_access();
    call_ok_as(&administrator, "ecs:RegisterTaskDefinition", "{'family':'late'," CONTAINERS "}");
    eve_may(ALLOW_ALL ",{'Effect':'Deny','Action':'iam:PassRole','Resource':'*'}");
    answer = race_with_registration(
        (struct race){"ecs:RunTask", "{'task_definition':'late'}", .registers_last = false});
    ck_assert_ptr_nonnull(strstr(error_text(answer), PASS("web")));
    close_access();
}

TEST(overrides_fetch_nothing_that_the_caller_may_not_read)
{
    open_access();
    call_ok_as(
        &administrator, "ecs:RegisterTaskDefinition",
        "{'family':'vault','execution_role_arn':'fetch','container_definitions':[{'name':'a',"
        "'image':'i','memory':64,'secrets':[{'name':'S','value_from':'$secret'}]}]}");
    eve_may("{'Effect':'Allow','Action':['ecs:RunTask','iam:PassRole'],'Resource':'*'}");
    call_ok_as(&eve, "ecs:RunTask", "{'task_definition':'vault'}");
    refused_as(&eve, "ecs:RunTask",
               "{'task_definition':'vault','overrides':{'execution_role_arn':'nobody'}}",
               "secretsmanager:GetSecretValue");
    call_ok_as(&administrator, "ecs:UpdateService", "{'service':'web','task_definition':'vault'}");
    eve_may("{'Effect':'Allow','Action':['ecs:*','iam:PassRole'],'Resource':'*'}");
    refused_as(&eve, "ecs:UpdateExpressGatewayService",
               "{'service_arn':'" ARN "service/default/web','execution_role_arn':'nobody'}",
               "secretsmanager:GetSecretValue");
    close_access();
}

#define FILES_DIGEST "sha256:" HEX32 HEX32
#define FILES_IMAGE  "registry.example/compose/shop@" FILES_DIGEST
#define FILES_SECRET "'secrets':[{'name':'file:/x?format:image','value_from':'" FILES_IMAGE "'}]"
#define FILES_RECORD "'repository_name':'compose/shop','image_digest':'" FILES_DIGEST "'"
#define FILES_READER(role, members)                                                                \
    "{'family':'reader'," role "'container_definitions':[{'name':'a','memory':64," members "}]}"

TEST(stored_files_need_the_callers_permission_to_pull_them)
{
    static const char *const requests[] = {
        FILES_READER("", "'image':'" FILES_IMAGE "'"),
        FILES_READER("", "'image':'registry.example/compose/shop:any@" FILES_DIGEST "'"),
        FILES_READER("", "'image':'i'," FILES_SECRET),
        FILES_READER("", "'image':'registry.example/compose/shop:any',"
                         "'docker_labels':{'cais.image-digest':'" FILES_DIGEST "'}"),
        FILES_READER("'execution_role_arn':'fetch',", "'image':'i'," FILES_SECRET),
    };
    static const char with_role[] =
        FILES_READER("'execution_role_arn':'fetch',", "'image':'" FILES_IMAGE "'");
    static const char operation[] = "ecs:RegisterTaskDefinition";

    open_access();
    call_ok_as(&administrator, "ecr:CreateRepository", "{'repository_name':'compose/shop'}");
    eve_may("{'Effect':'Allow','Action':['ecs:*','iam:PassRole'],'Resource':'*'}");
    refused_as(&eve, operation, requests[0], "ecr:BatchGetImage"); /* A worker may have it. */
    call_ok_as(&administrator, "cais:RecordStoredImage", "{" FILES_RECORD "}");
    for (size_t i = 0; i < ROWS(requests); i++)
        refused_as(&eve, operation, requests[i], "ecr:BatchGetImage");
    refused_as(&eve, "ecs:UpdateExpressGatewayService",
               "{" EXPRESS_WEB ",'primary_container':{'image':'" FILES_IMAGE "'}}",
               "ecr:BatchGetImage");

    /* Built images have tags, so an execution role is enough for them. */
    call_ok_as(&eve, operation,
               FILES_READER("'execution_role_arn':'fetch',",
                            "'image':'registry.example/compose/shop:built'"));
    refused_as(&eve, operation, with_role, "ecr:BatchGetImage");
    call_ok_as(&administrator, "cais:RecordStoredImage", "{" FILES_RECORD ",'image_tag':'built'}");
    call_ok_as(&eve, operation, with_role);

    eve_may("{'Effect':'Allow','Action':['ecs:*','ecr:BatchGetImage'],'Resource':'*'}");
    call_ok_as(&eve, operation, requests[2]);
    close_access();
}

static const char *const log_denials[] = {"prod", "dev"};

TEST(an_execution_role_writes_logs_under_the_tags_of_the_group, .rows = ROWS(log_denials))
{
    scope(text_free) char *statements =
        mem_format(ALLOW_ALL ",{'Effect':'Deny','Action':'logs:*','Resource':'*','Condition':{'"
                             "StringEquals':{'aws:ResourceTag/env':'%s'}}}",
                   log_denials[_i]);
    struct destination destination = {0};
    scope(json_decref) json_t *answer = NULL;
    struct txn *txn;

    open_access();
    set_document("writer", statements);
    call_ok_as(&administrator, "iam:PutRolePolicy",
               "{'role_name':'fetch','policy_name':'p','policy_document':'$writer'}");
    call_ok_as(
        &administrator, "ecs:RegisterTaskDefinition",
        "{'family':'talker','execution_role_arn':'fetch','container_definitions':[{'name':'a','"
        "image':'i','memory':64,"
        "'log_configuration':{'log_driver':'awslogs','options':{'awslogs-group':'web','awslogs-"
        "region':'us-east-1'}}}]}");
    answer = call_as(&administrator, "ecs:RunTask", "{'task_definition':'talker'}");
    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(destination_find(txn, ONE_WORKER,
                                      strrchr(text_at(answer, "tasks.0.taskArn"), '/') + 1, "a",
                                      &destination),
                     _i == 0 ? DESTINATION_REFUSED : 0);
    destination_fini(&destination);
    txn_abort(txn);
    close_access();
}

/* ---- tags at creation */

static const struct {
    const char *operation, *request, *statements;
} tagging_operations[] = {
    {"ecs:RunTask", "{'task_definition':'web','tags':[{'key':'a','value':'b'}]}",
     "{'Effect':'Allow','Action':'ecs:TagResource','Resource':'" ARN
     "task/default/*','Condition':{'StringEquals':{'ecs:CreateAction':'RunTask'}}}"},
    {"elasticloadbalancing:CreateListener",
     "{'load_balancer_arn':'$balancer','protocol':'HTTP','port':81,'default_actions':" TO_GROUP
     ",'tags':[{'key':'a','value':'b'}]}",
     "{'Effect':'Allow','Action':'elasticloadbalancing:AddTags','Resource':'" AWS(
         "elasticloadbalancing") "listener/app/front/*'}"},
    {"logs:CreateLogGroup", "{'log_group_name':'a','tags':{'a':'b'}}",
     "{'Effect':'Allow','Action':'logs:TagResource','Resource':'" AWS("logs") "log-group:a'}"},
    {"logs:CreateLogGroup", "{'log_group_name':'b','tags':{'a':'b'}}",
     "{'Effect':'Allow','Action':'logs:TagLogGroup','Resource':'" AWS("logs") "log-group:b:*'}"},
};

TEST(tags_at_creation_need_the_right_to_tag_what_is_created)
{
    open_access();
    for (size_t i = 0; i < ROWS(tagging_operations); i++) {
        eve_may("{'Effect':'Allow','Action':'%s','Resource':'*'}", tagging_operations[i].operation);
        refused_as(&eve, tagging_operations[i].operation, tagging_operations[i].request, "Tag");
        eve_may("{'Effect':'Allow','Action':'%s','Resource':'*'},%s",
                tagging_operations[i].operation, tagging_operations[i].statements);
        call_ok_as(&eve, tagging_operations[i].operation, tagging_operations[i].request);
    }
    close_access();
}

/* ---- sessions */

#define ASSUME(more) "{'role_arn':'" IAM_ARN "role/target','role_session_name':'eve'" more "}"
#define UNTRUSTED    "no role trust policy allows"

static void create_target_role(const char *principal, const char *actions)
{
    scope(text_free) char *statement =
        mem_format("{'Effect':'Allow','Action':[%s],'Principal':{'AWS':%s}}", actions, principal);

    set_document("target", statement);
    call_ok_as(
        &administrator, "iam:CreateRole",
        "{'role_name':'target','assume_role_policy_document':'$target','tags':[{'key':'env','value'"
        ":'dev'}]}");
}

static void begin_session(const char *operation, const char *request, struct login *out)
{
    scope(json_decref) json_t *answer = call_as(&eve, operation, request);

    read_login(at(answer, "Credentials"), out);
}

TEST(session_tags_need_the_consent_of_the_role)
{
    open_empty_access();
    create_target_role("'000000000000'", "'sts:AssumeRole'");
    eve_may(ALLOW_ALL);
    call_ok_as(&eve, "sts:AssumeRole", ASSUME(""));
    refused_as(&eve, "sts:AssumeRole", ASSUME(",'tags':[{'key':'env','value':'prod'}]"),
               "sts:TagSession");
    close_access();
}

TEST(a_session_that_would_not_fit_into_a_request_is_refused)
{
    scope(buffer_fini) struct buffer tags = {0};
    scope(text_free) char *request = NULL;

    for (int i = 0; i < 50; i++)
        buffer_append_format(&tags, "%s{'key':'%0128d','value':'%0256d'}", i ? "," : "", i, i);
    request = mem_format(ASSUME(",'tags':[%s]"), buffer_text(&tags));
    open_empty_access();
    create_target_role("'000000000000'", "'sts:*'");
    eve_may(ALLOW_ALL);
    refused_as(&eve, "sts:AssumeRole", request, "produce a token of more than");
    close_access();
}

TEST(a_session_token_makes_nothing_that_outlasts_it)
{
    static struct login session;

    open_empty_access();
    create_target_role("'000000000000'", "'sts:AssumeRole'");
    eve_may(ALLOW_ALL);
    begin_session("sts:GetSessionToken", NULL, &session);
    call_ok_as(&session, "ecs:ListClusters", NULL);
    call_ok_as(&session, "sts:AssumeRole", ASSUME(""));
    refused_as(&session, "sts:GetSessionToken", NULL, "with session credentials");
    refused_as(&session, "iam:CreateAccessKey", NULL, "credentials of GetSessionToken");
    refused_as(&session, "cais:CreateAccessKey", "{'name':'k'}", "credentials of GetSessionToken");
    close_access();
}

/* ---- trust */

static void delete_eve(void)
{
    scope(text_free) char *request =
        mem_format("{'user_name':'eve','access_key_id':'%s'}", eve.key);

    call_ok_as(&administrator, "iam:DeleteAccessKey", request);
    call_ok_as(&administrator, "iam:DeleteUser", request);
}

static const char *const spellings_of_eve[] = {
    "'" IAM_ARN "user/eve'",
    "['" IAM_ARN "user/ann','" IAM_ARN "user\\/eve']",
};

TEST(a_new_user_with_the_name_of_a_deleted_one_is_not_trusted, .rows = ROWS(spellings_of_eve))
{
    open_empty_access();
    create_target_role(spellings_of_eve[_i], "'sts:AssumeRole'");
    call_ok_as(&eve, "sts:AssumeRole", ASSUME(""));
    delete_eve();
    create_eve();
    refused_as(&eve, "sts:AssumeRole", ASSUME(""), UNTRUSTED);
    close_access();
}

TEST(only_principals_are_rewritten_in_a_trust_policy)
{
    open_empty_access();
    set_document("target",
                 "{'Effect':'Allow','Action':'sts:AssumeRole','Principal' : {'AWS' : ['" IAM_ARN
                 "user/eve','000000000000']},"
                 "'Condition':{'ArnEquals':{'aws:PrincipalArn':'" IAM_ARN "user/eve'}}}");
    call_ok_as(&administrator, "iam:CreateRole",
               "{'role_name':'target','assume_role_policy_document':'$target'}");
    delete_eve();
    create_eve();
    eve_may(ALLOW_ALL);
    call_ok_as(&eve, "sts:AssumeRole", ASSUME(""));
    close_access();
}

TEST(at_level_2_deleting_a_user_leaves_trust_policies_alone)
{
    world_level = 2;
    open_empty_access();
    create_target_role(spellings_of_eve[0], "'sts:AssumeRole'");
    delete_eve();
    create_eve();
    world_upgrade();
    call_ok_as(&eve, "sts:AssumeRole", ASSUME(""));
    close_access();
}

TEST(trust_follows_a_renamed_user)
{
    static struct login renamed;

    open_empty_access();
    create_target_role(spellings_of_eve[0], "'sts:AssumeRole'");
    call_ok_as(&administrator, "iam:UpdateUser",
               "{'user_name':'eve','new_user_name':'eva','new_path':'/a/'}");
    renamed = eve;
    create_eve();
    call_ok_as(&renamed, "sts:AssumeRole", ASSUME(""));
    refused_as(&eve, "sts:AssumeRole", ASSUME(""), UNTRUSTED);
    close_access();
}

static const char *const spellings_of_first[] = {
    "'" IAM_ARN "role/first'",
    "'arn:aws:sts::000000000000:assumed-role/first/eve'",
};

TEST(a_new_role_with_the_name_of_a_deleted_one_is_not_trusted, .rows = ROWS(spellings_of_first))
{
    static const char first[] = "{'role_name':'first','assume_role_policy_document':'$trust',"
                                "'role_arn':'" IAM_ARN "role/first','role_session_name':'eve'}";
    static struct login session;

    open_empty_access();
    eve_may(ALLOW_ALL);
    call_ok_as(&administrator, "iam:CreateRole", first);
    create_target_role(spellings_of_first[_i], "'sts:AssumeRole'");
    begin_session("sts:AssumeRole", first, &session);
    call_ok_as(&session, "sts:AssumeRole", ASSUME(""));
    call_ok_as(&administrator, "iam:DeleteRole", first);
    call_ok_as(&administrator, "iam:CreateRole", first);
    begin_session("sts:AssumeRole", first, &session);
    refused_as(&session, "sts:AssumeRole", ASSUME(""), UNTRUSTED);
    close_access();
}

TEST(the_id_of_a_deleted_user_cannot_be_put_into_a_policy)
{
    open_empty_access();
    set_document("target",
                 "{'Effect':'Allow','Action':'sts:AssumeRole','Principal':{'AWS':'AIDAGONE'}}");
    refused_as(&administrator, "iam:CreateRole",
               "{'role_name':'target','assume_role_policy_document':'$target'}",
               "Invalid principal");
    close_access();
}

/* ---- unsupported condition keys */

#define IF_GATEWAY "'Condition':{'StringEquals':{'ecs:gateway':'g'}}"

static void set_unsupported_documents(void)
{
    set_document("identity",
                 ALLOW_ALL ",{'Effect':'Deny','Action':'*','Resource':'*'," IF_GATEWAY "}");
    set_document("variable",
                 "{'Effect':'Allow','Action':'*','Resource':'arn:aws:ecs:*:*:${ecs:gateway}'}");
    set_document("trusting",
                 "{'Effect':'Allow','Action':'sts:AssumeRole','Principal':'*'," IF_GATEWAY "}");
    set_document("resource",
                 "{'Effect':'Allow','Action':'*','Principal':'*','Resource':'*'," IF_GATEWAY "}");
}

/* Return members that suit every request with a policy. The caller frees the result. */
static json_t *policy_members(const char *document)
{
    json_t *members =
        parsed("{'user_name':'eve','group_name':'g','role_name':'r','policy_name':'p','policy_arn':"
               "'" IAM_ARN "policy/p',"
               "'role_arn':'" IAM_ARN
               "role/r','role_session_name':'eve','queue_name':'q','queue_url':'q','name':'t',"
               "'topic_arn':'" AWS("sns") "t','attribute_name':'Policy'}");

    json_object_update_new(members, json_pack("{sssssssss{ss}}", "policy_document", document,
                                              "policy", document, "assume_role_policy_document",
                                              document, "attribute_value", document, "attributes",
                                              "Policy", expanded(document)));
    return members;
}

static const char *const policy_operations[][2] = {
    {"iam:PutUserPolicy", "$identity"},      {"iam:PutUserPolicy", "$variable"},
    {"iam:PutGroupPolicy", "$identity"},     {"iam:PutRolePolicy", "$identity"},
    {"iam:CreatePolicy", "$identity"},       {"iam:CreatePolicyVersion", "$identity"},
    {"iam:CreateRole", "$trusting"},         {"iam:UpdateAssumeRolePolicy", "$trusting"},
    {"sts:AssumeRole", "$identity"},         {"sqs:CreateQueue", "$resource"},
    {"sqs:SetQueueAttributes", "$resource"}, {"sns:CreateTopic", "$resource"},
    {"sns:SetTopicAttributes", "$resource"},
};

TEST(a_new_policy_with_an_unsupported_key_is_refused)
{
    open_empty_access();
    set_unsupported_documents();
    for (size_t i = 0; i < ROWS(policy_operations); i++) {
        scope(json_decref) json_t *members = policy_members(policy_operations[i][1]);
        scope(json_decref) json_t *answer =
            send_as(&administrator, operation_called(policy_operations[i][0]), members);

        ck_assert_msg(strstr(error_text(answer), "\"ecs:gateway\" is not supported"), "%s: %s",
                      policy_operations[i][0], error_text(answer));
    }
    close_access();
}

/* Store a policy without the API's validation, as an older version would have accepted it. */
static void store(const char *name, const char *document)
{
    const struct operation *operation = operation_called(name);
    scope(json_decref) json_t *members = policy_members(document);
    scope(json_decref) json_t *json = message_of(operation->request, members);
    scope(text_free) char *text = json_dumps(json, 0);
    scope(message_free) ProtobufCMessage *request = NULL;
    struct stamp stamp = {.time_ms = world.time_ms, .rng = &world.rng};
    Command__Problem *problem = NULL;
    Command__Command *command;

    ck_assert_int_eq(
        json_parse(operation->request, (struct bytes){text, strlen(text)}, &request, &problem), 0);
    command = command_build(operation, request, &stamp);
    world_do(command);
    command_release(command, request);
}

static void note_policy(void *context, const char *owner, const char *policy, const char *key,
                        bool denies)
{
    buffer_append_format(context, "%s, %s, %s, %d; ", owner, policy, key, denies);
}

#define ALL_IF(effect, test, key)                                                                  \
    "{'Effect':'" effect "','Action':'*','Resource':'*','Condition':{'" test "':{'" key            \
    "':'true'}}}"

TEST(an_unsupported_key_fails_closed)
{
    static const char *const statements[] = {
        ALL_IF("Allow", "StringNotEquals", "ecs:gateway"),
        ALL_IF("Allow", "StringEqualsIfExists", "aws:NewKey"),
        ALL_IF("Allow", "Null", "ci.test:sub"),
        ALL_IF("Allow", "Null", "aws:SourceVpc") "," ALL_IF("Deny", "Bool", "aws:NewKey"),
    };

    open_empty_access();
    for (size_t i = 0; i < ROWS(statements); i++) {
        set_document("stored", statements[i]);
        store("iam:PutUserPolicy", "$stored");
        refused_as(&eve, "ecs:ListClusters", NULL, "not authorized");
    }
    set_document("stored", ALL_IF("Allow", "StringNotEquals", "s3:ExistingObjectTag/a"));
    store("iam:PutUserPolicy", "$stored");
    call_ok_as(&eve, "ecs:ListClusters", NULL);
    close_access();
}

TEST(a_stored_deny_with_an_unsupported_key_denies_in_its_service_and_is_reported)
{
    scope(buffer_fini) struct buffer found = {0};
    struct txn *txn;

    open_empty_access();
    set_unsupported_documents();
    store("iam:PutUserPolicy", "$identity");
    store("iam:CreatePolicy", "$variable");
    store("iam:CreateRole", "$trusting");
    store("sqs:CreateQueue", "$resource");
    store("sns:CreateTopic", "$resource");
    refused_as(&eve, "ecs:ListClusters", NULL, "ecs:gateway is not supported");
    call_ok_as(&eve, "iam:ListUsers", NULL);
    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(unsupported_policies_find(txn, note_policy, &found), 0);
    txn_abort(txn);
    ck_assert_str_eq(buffer_text(&found),
                     "policy p, v1, ecs:gateway, 0; user eve, p, ecs:gateway, 1; "
                     "role r, trust policy, ecs:gateway, 0; queue q, Policy, ecs:gateway, 0; "
                     "topic t, Policy, ecs:gateway, 0; ");
    close_access();
}
