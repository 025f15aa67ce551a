/* Tests that a task gets nothing that whoever supplied its code may not have, through every
 * operation that can start one, and that the roles of services are evaluated. */
#include "proto/operator_services.pb-c.h"
#include "server/api/operator/doctor/upgrade.h"
#include "server/api/redact.h"
#include "server/base/text.h"
#include "server/manager/dispatch/secrets.h"
#include "tests/unit/access_world.h"

#define DENY(action) ALLOW_ALL ",{'Effect':'Deny','Resource':'*','Action':'" action "'}"
#define CONTAINER(members)                                                                         \
    "'container_definitions':[{'name':'Main','memory':64,'port_mappings':[{'container_port':80}]"  \
    "," members "}]"
#define MOUNTS(volume)                                                                             \
    "'volumes':[{'name':'data'," volume                                                            \
    "}]," CONTAINER("'image':'i','mount_points':[{'source_volume':'data','container_path':'/d'}]")
#define SHARED       MOUNTS("'docker_volume_configuration':{'scope':'shared'}")
#define EFS(id)      MOUNTS("'efs_volume_configuration':{'file_system_id':'" id "'}")
#define IMAGE(image) CONTAINER("'image':'" image "'")
#define SECRET(name) CONTAINER("'image':'i','secrets':[{'name':'A','value_from':'" name "'}]")
#define FETCH        "'execution_role_arn':'fetch',"

/* What a definition gives its tasks, and the right that it takes. */
static const struct {
    const char *members, *action, *resource;
} gifts[] = {
    {SECRET("db"), "secretsmanager:GetSecretValue", "secret:db-"},
    {SECRET("only-on-a-worker"), "secretsmanager:GetSecretValue", "secret:only-on-a-worker"},
    {SECRET("/app/db"), "ssm:GetParameters", "parameter/app/db"},
    /* What these names mean once the parameter is deleted, or is created. */
    {SECRET("/app/db"), "secretsmanager:GetSecretValue", "secret:/app/db"},
    {SECRET("db"), "ssm:GetParameters", "parameter/db"},
    {"'execution_role_arn':'never-created'," SECRET("db"), "secretsmanager:GetSecretValue", "db-"},
    {CONTAINER("'image':'i','environment_files':[{'type':'s3','value':'arn:aws:s3:::b/a.env'}]"),
     "s3:GetObject", "b/a.env"},
    {IMAGE("registry.test/web:1"), "ecr:BatchGetImage", "repository/web"},
    {IMAGE("10.0.0.1:4510/later"), "ecr:BatchGetImage", "repository/later"},
    {IMAGE("000000000000.dkr.ecr.us-east-1.amazonaws.com/later"), "ecr:BatchGetImage", "/later"},
    {SHARED, "cais:MountVolume", AWS("cais") "volume/data"},
    {FETCH SHARED, "cais:MountVolume", "volume/data"},
    {EFS("fs-of-workers"), "elasticfilesystem:ClientMount", "file-system/fs-of-workers"},
    {EFS("$pooled"), "elasticfilesystem:ClientWrite", "file-system/fs-"},
};

#define CLUSTER_TARGET "'arn':'" ARN "cluster/default','role_arn':'" IAM_ARN "role/web',"
#define TASK           "'ecs_parameters':{'task_definition_arn':'$definition'}"
#define TASK_SCHEDULE                                                                              \
    "{'name':'s','schedule_expression':'rate(1 day)','flexible_time_window':{'mode':'OFF'},"       \
    "'target':{" CLUSTER_TARGET TASK "}}"
#define DB_TAG "'tags':[{'key':'cais:task-definition','value':'$revision'}]"

/* Every way to have a definition's tasks run one's code, or run at all. */
static const struct {
    const char *operation, *request; /* Without a request: the definition itself. */
} starts[] = {
    {"ecs:RegisterTaskDefinition", NULL},
    {"ecs:RunTask", "{'task_definition':'$revision'}"},
    {"ecs:RunTask", "{'task_definition':'$definition','overrides':{'container_overrides':[{"
                    "'name':'Main','command':['env']}]}}"},
    {"ecs:StartTask", "{'task_definition':'$revision','container_instances':['" ONE_WORKER "']}"},
    {"ecs:CreateService", "{'service_name':'new','task_definition':'$revision','desired_count':1}"},
    {"ecs:UpdateService", "{'service':'web','task_definition':'$revision'}"},
    {"ecs:UpdateService", "{'service':'$running','enable_execute_command':true}"},
    {"ecs:CreateTaskSet", "{'cluster':'default','service':'web','task_definition':'$revision'}"},
    {"ecs:CreateExpressGatewayService",
     "{'infrastructure_role_arn':'web','task_definition_arn':'$revision'}"},
    {"ecs:UpdateExpressGatewayService",
     "{'service_arn':'" ARN "service/default/web','task_definition_arn':'$revision'}"},
    {"ecs:UpdateExpressGatewayService",
     "{'service_arn':'$running','primary_container':{'image':'i','command':['env']}}"},
    {"codedeploy:CreateDeployment",
     "{" DEPLOYMENT_GROUP ",'revision':{'revision_type':'AppSpecContent',"
     "'app_spec_content':{'content':'$app_spec'}}}"},
    {"events:PutTargets", "{'rule':'daily','targets':[{'id':'a'," CLUSTER_TARGET TASK "}]}"},
    {"scheduler:CreateSchedule", TASK_SCHEDULE},
    {"scheduler:UpdateSchedule", TASK_SCHEDULE},
    {"rds:CreateDBInstance",
     "{'db_instance_identifier':'new','engine':'postgres','db_instance_class':'db.t3.micro',"
     "'master_username':'app','master_user_password':'password'," DB_TAG "}"},
    {"rds:AddTagsToResource", "{'resource_name':'" AWS("rds") "db:db'," DB_TAG "}"},
};

/* Takes ownership of `value`. */
static void set_variable(const char *name, char *value)
{
    json_object_set_new(variables, name, json_string(value));
    free(value);
}

/* Register a family, and create a service of it. Set the variables of `starts`. */
static void define(const char *family, const char *members)
{
    scope(text_free) char *request = mem_format("{'family':'%s',%s}", family, members);
    scope(text_free) char *service = mem_format(
        "{'service_name':'%s','task_definition':'%s','desired_count':0}", family, family);

    set_variable("pooled", mem_string(strrchr(expanded("$file_system"), '/') + 1));
    call_ok_as(&administrator, "ecs:RegisterTaskDefinition", request);
    call_ok_as(&administrator, "ecs:CreateService", service);
    set_variable("registration", steal(request));
    set_variable("revision", mem_format("%s:1", family));
    set_variable("definition", mem_format(ARN "task-definition/%s:1", family));
    set_variable("running", mem_format(ARN "service/default/%s", family));
    set_variable("app_spec",
                 mem_format("{version: 0.0, Resources: [{s: {Type: AWS::ECS::Service, Properties: "
                            "{TaskDefinition: %s, LoadBalancerInfo: {ContainerName: Main, "
                            "ContainerPort: 80}}}}]}",
                            family));
}

/* Expect that eve is denied an action on a resource or, if `action` is NULL, is authorized. */
static void expect(const char *operation, const char *request, const char *action,
                   const char *resource)
{
    scope(json_decref) json_t *answer = NULL;
    const char *error;

    world_force(CALL_NO_LEADER);
    answer = call_as(&eve, operation, request);
    world_force(NO_OUTCOME);
    error = error_text(answer);
    ck_assert_msg(action ? is_denial(answer) && strstr(error, action) && strstr(error, resource)
                         : reached_core(answer),
                  "%s %s, for %s: %s", operation, request, action ? action : "nothing", error);
}

static void expect_at_all_starts(const char *action, const char *resource)
{
    for (size_t i = 0; i < ROWS(starts); i++)
        expect(starts[i].operation, starts[i].request ?: expanded("$registration"), action,
               resource);
}

static void role_may(const char *role, const char *statements)
{
    scope(text_free) char *request =
        mem_format("{'role_name':'%s','policy_name':'p','policy_document':'$role'}", role);

    set_document("role", statements);
    call_ok_as(&administrator, "iam:PutRolePolicy", request);
}

TEST(no_operation_gives_a_task_what_its_caller_may_not_have)
{
    open_access();
    for (size_t i = 0; i < ROWS(gifts); i++) {
        scope(text_free) char *family = mem_format("gift%zu", i);

        define(family, gifts[i].members);
        eve_may(DENY("%s"), gifts[i].action);
        expect_at_all_starts(gifts[i].action, gifts[i].resource);
        eve_may(ALLOW_ALL);
        expect_at_all_starts(NULL, NULL);
    }
    close_access();
}

/* Return whether a request of this type can name or contain a task definition. */
static bool names_definition(const ProtobufCMessageDescriptor *type, int depth)
{
    static const char *const fields[] = {"task_definition",       "task_definition_arn",
                                         "container_definitions", "primary_container",
                                         "app_spec_content",      NULL};

    for (unsigned i = 0; i < type->n_fields && depth > 0; i++)
        if (text_in_list(type->fields[i].name, fields) ||
            (type->fields[i].type == PROTOBUF_C_TYPE_MESSAGE &&
             names_definition(type->fields[i].descriptor, depth - 1)))
            return true;
    return false;
}

TEST(every_change_that_names_a_task_definition_is_tried)
{
    for (size_t i = 0; i < operation_count(); i++) {
        const struct operation *operation = operation_at(i);
        bool is_tried = operation == operation_called("ecs:DeregisterTaskDefinition");

        for (size_t j = 0; j < ROWS(starts); j++)
            is_tried |= operation == operation_called(starts[j].operation);
        ck_assert_msg(is_tried || operation_reads(operation) ||
                          !names_definition(operation->request, 6),
                      "add %s to `starts`", operation->name);
    }
}

TEST(a_role_stands_in_for_the_caller_who_may_pass_it)
{
    static const char run[] = "{'task_definition':'$revision'}";
    static const char enable[] = "{'service':'secret','enable_execute_command':true}";

    open_access();
    eve_may("{'Effect':'Allow','Resource':'*','Action':['ecs:*','iam:PassRole']}");
    define("secret", FETCH SECRET("db"));
    expect("ecs:RunTask", run, NULL, NULL);
    expect("ecs:RunTask", "{'task_definition':'$revision','overrides':{'execution_role_arn':'no'}}",
           "secretsmanager:GetSecretValue", "db-");
    define("image", FETCH IMAGE("registry.test/web"));
    expect("ecs:RunTask", run, NULL, NULL);
    define("public", IMAGE("docker.io/library/debian"));
    expect("ecs:RunTask", run, NULL, NULL);
    define("local", IMAGE("oci:/srv/busybox:latest"));
    expect("ecs:RunTask", run, NULL, NULL);

    role_may("fetch", "{'Effect':'Allow','Action':'cais:MountVolume','Resource':'" AWS(
                          "cais") "volume/data'}");
    define("volume", FETCH SHARED);
    expect("ecs:RunTask", run, NULL, NULL);
    expect("ecs:RunTask",
           "{'task_definition':'$revision','overrides':{'execution_role_arn':'web'}}",
           "cais:MountVolume", "data");
    eve_may("{'Effect':'Allow','Resource':'*','Action':'ecs:*'}");
    expect("ecs:RunTask", run, "iam:PassRole", "role/fetch");
    expect("ecs:UpdateService", "{'service':'volume','desired_count':2}", NULL, NULL);
    expect("ecs:UpdateService", enable, "iam:PassRole", "role/fetch");
    call_ok_as(&administrator, "ecs:UpdateService", enable);
    expect("ecs:UpdateService", enable, NULL, NULL);
    close_access();
}

TEST(a_secret_that_does_not_exist_yet_needs_the_right_to_its_future_arn)
{
    open_access();
    eve_may(
        "{'Effect':'Allow','Resource':'*','NotAction':'secretsmanager:*'},"
        "{'Effect':'Allow','Action':'secretsmanager:*','Resource':['" AWS(
            "secretsmanager") "secret:app-?\?\?\?\?\?','" AWS("secretsmanager") "secret:own/*']}");
    define("name", SECRET("app-master"));
    expect_at_all_starts("secretsmanager:GetSecretValue", "secret:app-master-");
    define("partial", SECRET(AWS("secretsmanager") "secret:app-master"));
    expect_at_all_starts("secretsmanager:GetSecretValue", "secret:app-master-");
    define("own", SECRET("own/later"));
    expect("ecs:RunTask", "{'task_definition':'$revision'}", NULL, NULL);
    close_access();
}

TEST(a_deny_by_tag_covers_what_does_not_exist_yet)
{
    open_access();
    eve_may("{'Effect':'Allow','Resource':'*','Action':'*'},"
            "{'Effect':'Deny','Resource':'*','Action':['secretsmanager:*','ssm:*'],"
            "'Condition':{'StringEquals':{'aws:ResourceTag/env':'prod'}}}");
    define("secret", SECRET(AWS("secretsmanager") "secret:later"));
    expect_at_all_starts("secretsmanager:GetSecretValue", "secret:later-");
    define("parameter", SECRET(AWS("ssm") "parameter/later"));
    expect_at_all_starts("ssm:GetParameters", "parameter/later");
    call_ok_as(&administrator, "ssm:PutParameter", "{'name':'/open','value':'1','type':'String'}");
    define("existing", SECRET(AWS("ssm") "parameter/open"));
    expect("ecs:RunTask", "{'task_definition':'$revision'}", NULL, NULL);
    close_access();
}

TEST(further_slashes_in_the_arn_of_a_parameter_do_not_avoid_a_deny)
{
    open_access();
    eve_may("{'Effect':'Allow','Resource':'*','Action':'*'},"
            "{'Effect':'Deny','Action':'ssm:*','Resource':'" AWS("ssm") "parameter/app/*'}");
    expect("ssm:GetParameter",
           "{'name':'" AWS("ssm") "parameter/"
                                  "/app/db'}",
           "ssm:GetParameter", "parameter/app/db");
    define("slashes", SECRET(AWS("ssm") "parameter/"
                                        "/"
                                        "/app/db"));
    expect_at_all_starts("ssm:GetParameters", "parameter/app/db");
    close_access();
}

TEST(a_file_system_with_a_policy_decides_at_each_mount)
{
    open_access();
    define("files", EFS("$pooled"));
    set_document("mounts",
                 "{'Effect':'Allow','Principal':'*','Action':'elasticfilesystem:Client*'}");
    call_ok_as(&administrator, "elasticfilesystem:PutFileSystemPolicy",
               "{'file_system_id':'$pooled','policy':'$mounts'}");
    eve_may("{'Effect':'Allow','Resource':'*','Action':'ecs:*'}");
    expect("ecs:RunTask", "{'task_definition':'$revision'}", NULL, NULL);
    close_access();
}

TEST(overrides_of_a_target_need_the_rights_of_later_revisions)
{
#define TASK_TARGET(definition, input)                                                             \
    "{'rule':'daily','targets':[{'id':'a'," CLUSTER_TARGET input                                   \
    "'ecs_parameters':{'task_definition_arn':'" ARN "task-definition/" definition "'}}]}"
    open_access();
    eve_may("{'Effect':'Allow','Resource':'*','Action':['events:*','iam:PassRole']}");
    expect("events:PutTargets", TASK_TARGET("web", ""), NULL, NULL);
    expect("events:PutTargets", TASK_TARGET("web:1", "'input':'{}',"), NULL, NULL);
    expect("events:PutTargets", TASK_TARGET("web", "'input':'{}',"), "GetSecretValue",
           "resource: *");
    expect("events:PutTargets", TASK_TARGET("web:9", "'input':'{}',"), "GetSecretValue", "*");
    close_access();
}

TEST(a_command_in_a_task_needs_the_rights_of_the_task)
{
    const struct fixture task = {"ecs:RunTask", "{'task_definition':'$revision'}", "task",
                                 "tasks.0.taskArn"};
    static const char command[] = "{'task':'$task','command':'env','interactive':true}";

    open_access();
    define("files", EFS("fs-of-workers"));
    add_fixture(&task);
    eve_may(DENY("elasticfilesystem:*"));
    expect("ecs:ExecuteCommand", command, "elasticfilesystem:ClientMount", "fs-of-workers");
    eve_may(DENY("iam:PassRole"));
    expect("ecs:ExecuteCommand", command, NULL, NULL);
    close_access();
}

/* ---- the roles of services */

#define MANAGED(role, policy)                                                                      \
    "{'role_name':'" role "','policy_arn':'arn:aws:iam::aws:policy/" policy "'}"
#define SHIFTING(role)                                                                             \
    "{'service_name':'new','task_definition':'app','desired_count':0,'load_balancers':[{"          \
    "'target_group_arn':'$group','container_name':'Main','container_port':80,"                     \
    "'advanced_configuration':{'alternate_target_group_arn':'$green',"                             \
    "'production_listener_rule':'$rule','role_arn':'" role "'}}]}"
#define NEW_EXPRESS(role)                                                                          \
    "{'service_name':'hello','infrastructure_role_arn':'" role                                     \
    "','primary_container':{'image':'i'}}"
#define CHANGE_GROUP(members)                                                                      \
    "{'application_name':'shop','current_deployment_group_name':'one'," members "}"
#define WITH_DISK(role)                                                                            \
    "{'service_name':'disk','task_definition':'disk','desired_count':0,'volume_configurations':[{" \
    "'name':'data','managed_ebs_volume':{'size_in_gib':1,'role_arn':'" role "'}}]}"
#define DEPLOY "{" DEPLOYMENT_GROUP "," REVISION "}"

static void open_shifting(void)
{
    const struct fixture green = {"elasticloadbalancing:DescribeTargetGroups",
                                  "{'names':['green']}", "green", "TargetGroups.0.TargetGroupArn"};

    open_access();
    add_fixture(&green);
    call_ok_as(&administrator, "ecs:RegisterTaskDefinition",
               "{'family':'disk'," MOUNTS("'configured_at_launch':true") "}");
    call_ok_as(&administrator, "codedeploy:StopDeployment",
               "{'deployment_id':'$deployment','auto_rollback_enabled':true}");
    call_ok_as(&administrator, "codedeploy:UpdateDeploymentGroup",
               CHANGE_GROUP("'service_role_arn':'fetch'"));
}

static const struct {
    const char *operation, *request, *action, *attachment;
} uses[] = {
    {"codedeploy:CreateDeployment", DEPLOY, "ecs:CreateTaskSet",
     MANAGED("fetch", "AWSCodeDeployRoleForECS")},
    {"ecs:CreateService", SHIFTING("fetch"), "elasticloadbalancing:ModifyRule",
     MANAGED("fetch", "AmazonECSInfrastructureRolePolicyForLoadBalancers")},
    {"ecs:CreateExpressGatewayService", NEW_EXPRESS("fetch"),
     "elasticloadbalancing:CreateTargetGroup",
     MANAGED("fetch", "service-role/AmazonECSInfrastructureRoleforExpressGatewayServices")},
    {"ecs:CreateService", WITH_DISK("fetch"), "ec2:CreateVolume",
     MANAGED("fetch", "service-role/AmazonECSInfrastructureRolePolicyForVolumes")},
};

/* `members` are those of the only statement, besides its effect and action. */
static void role_trusts_only(const char *role, const char *members)
{
    scope(text_free) char *statement =
        mem_format("{'Effect':'Allow','Action':'sts:AssumeRole',%s}", members);
    scope(text_free) char *request =
        mem_format("{'role_name':'%s','policy_document':'$narrow'}", role);

    set_document("narrow", statement);
    call_ok_as(&administrator, "iam:UpdateAssumeRolePolicy", request);
}

#define ONLY_EC2 "'Principal':{'Service':'ec2.amazonaws.com'}"
#define SERVICES_FOR(source)                                                                       \
    "'Principal':{'Service':['ecs.amazonaws.com','codedeploy.amazonaws.com']},"                    \
    "'Condition':{'ArnLike':{'aws:SourceArn':[" source "]}}"

TEST(the_role_of_a_service_must_trust_it, .rows = ROWS(uses))
{
    open_shifting();
    call_ok_as(&administrator, "iam:AttachRolePolicy", uses[_i].attachment);
    role_trusts_only("fetch", ONLY_EC2);
    refused_as(&administrator, uses[_i].operation, uses[_i].request, "Unable to assume role");
    role_trusts_only("fetch", SERVICES_FOR("'arn:aws:*:*:111111111111:*'"));
    refused_as(&administrator, uses[_i].operation, uses[_i].request, "Unable to assume role");
    role_trusts_only("fetch",
                     SERVICES_FOR("'" ARN "*','" AWS("codedeploy") "deploymentgroup:shop/one'"));
    call_ok_as(&administrator, uses[_i].operation, uses[_i].request);
    close_access();
}

TEST(the_role_of_an_express_service_is_evaluated_at_each_change)
{
    static const char update[] =
        "{'service_arn':'" ARN "service/default/hello','cpu':'512','memory':'1024'}";
    static const char deletion[] = "{'service_arn':'" ARN "service/default/hello'}";

    open_access();
    role_may("fetch", ALLOW_ALL);
    call_ok_as(&administrator, "ecs:CreateExpressGatewayService", NEW_EXPRESS("fetch"));
    role_may("fetch", DENY("elasticloadbalancing:*"));
    refused_as(&administrator, "ecs:UpdateExpressGatewayService", update, "CreateTargetGroup");
    refused_as(&administrator, "ecs:DeleteExpressGatewayService", deletion, "DeleteLoadBalancer");
    role_may("fetch", ALLOW_ALL);
    call_ok_as(&administrator, "ecs:UpdateExpressGatewayService", update);
    call_ok_as(&administrator, "ecs:DeleteExpressGatewayService", deletion);
    close_access();
}

TEST(a_role_that_tasks_may_not_assume_stands_in_for_nobody)
{
    open_access();
    eve_may("{'Effect':'Allow','Resource':'*','Action':['ecs:*','iam:PassRole']}");
    role_may("web", ALLOW_ALL);
    define("volume", "'task_role_arn':'web'," SHARED);
    expect("ecs:RunTask", "{'task_definition':'$revision'}", NULL, NULL);
    role_trusts_only("web", ONLY_EC2);
    expect("ecs:RunTask", "{'task_definition':'$revision'}", "cais:MountVolume", "data");
    close_access();
}

TEST(the_role_of_a_service_needs_its_managed_policy, .rows = ROWS(uses))
{
    open_shifting();
    refused_as(&administrator, uses[_i].operation, uses[_i].request, uses[_i].action);
    call_ok_as(&administrator, "iam:AttachRolePolicy", uses[_i].attachment);
    eve_may(DENY("elasticloadbalancing:*"));
    call_ok_as(&eve, uses[_i].operation, uses[_i].request);
    close_access();
}

TEST(a_caller_needs_the_rights_of_a_role_that_does_not_exist)
{
    open_shifting();
    eve_may(DENY("elasticloadbalancing:*"));
    expect("ecs:CreateService", SHIFTING("none"), ":ModifyRule", expanded("$rule"));
    expect("ecs:CreateExpressGatewayService", NEW_EXPRESS("none"), ":CreateTargetGroup", "hello-");
    expect("codedeploy:UpdateDeploymentGroup", CHANGE_GROUP("'service_role_arn':'none'"),
           ":ModifyListener", expanded("$listener"));
    expect("codedeploy:CreateDeploymentGroup", "{" DEPLOYMENT_GROUP "}", NULL, NULL);
    expect("codedeploy:CreateDeploymentGroup", "{" DEPLOYMENT_GROUP ",'service_role_arn':'none'}",
           ":ModifyListener", expanded("$listener"));
    eve_may(DENY("iam:PassRole"));
    expect("codedeploy:UpdateDeploymentGroup",
           CHANGE_GROUP("'ecs_services':[{'cluster_name':'default','service_name':'web'}]"),
           "iam:PassRole", "role/fetch");
    close_access();
}

/* ---- existing clusters */

/* Return each finding as "SUBJECT: TEXT FIX", one a line. The caller frees the result. */
static char *upgrade_findings(void)
{
    scope(inspection_free) Operator__Inspection *inspection = inspection_new("cluster");
    scope(settings_record_free) State__Settings *settings = NULL;
    scope(buffer_fini) struct buffer found = {0};
    scope(txn_abort) struct txn *txn = NULL;

    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(table_settings(txn, &settings), 0);
    ck_assert_int_eq(
        inspect_upgrade(&(struct render){.txn = txn, .settings = settings}, inspection), 0);
    for (size_t i = 0; i < inspection->n_findings; i++)
        buffer_append_format(&found, "%s: %s %s\n", inspection->findings[i]->subject,
                             inspection->findings[i]->text, inspection->findings[i]->fix);
    return mem_string(buffer_text(&found));
}

TEST(the_doctor_names_the_rights_that_level_5_evaluates)
{
    static const char *const pieces[] = {
        "user eve lacks cais:MountVolume on " AWS("cais") "volume/data",
        "`aws iam put-user-policy --user-name eve ",
        "role fetch lacks secretsmanager:GetSecretValue",
        "role fetch lacks ecs:CreateTaskSet",
        "role fetch lacks elasticloadbalancing:ModifyRule",
    };
    scope(text_free) char *found = NULL;

    world_level = 4;
    open_shifting();
    eve_may("{'Effect':'Allow','Resource':'*','Action':'ecs:RunTask'}");
    define("secret", FETCH SECRET("db"));
    define("volume", SHARED);
    expect("ecs:RunTask", "{'task_definition':'$revision'}", NULL, NULL);
    call_ok_as(&administrator, "codedeploy:CreateDeployment", DEPLOY);
    call_ok_as(&administrator, "ecs:CreateService", SHIFTING("fetch"));
    found = upgrade_findings();
    for (size_t i = 0; i < ROWS(pieces); i++)
        ck_assert_msg(strstr(found, pieces[i]), "%s: %.2000s", pieces[i], found);
    ck_assert_ptr_null(strstr(found, "user ann"));
    world_upgrade();
    expect("ecs:RunTask", "{'task_definition':'$revision'}", "cais:MountVolume", "data");
    call_ok_as(&administrator, "ecs:UpdateService", "{'service':'new','desired_count':1}");
    refused_as(&administrator, "ecs:UpdateService", "{'service':'new','force_new_deployment':true}",
               "ModifyRule");
    close_access();
}

TEST(the_doctor_names_who_can_no_longer_turn_on_commands, .rows = 2)
{
    scope(text_free) char *found = NULL;

    world_level = 4;
    open_shifting();
    define("fetching", FETCH IMAGE("i"));
    eve_may(
        _i ? "{'Effect':'Allow','Resource':'*','Action':['ecs:UpdateService','ecs:ExecuteCommand']}"
           : "{'Effect':'Allow','Resource':'*','Action':'ecs:UpdateService'}");
    found = upgrade_findings();
    ck_assert_int_eq(strstr(found, "user eve lacks iam:PassRole on " IAM_ARN "role/fetch") != NULL,
                     _i);
    close_access();
}

/* Return whether the leader would let a task of the family's first revision start. */
static bool may_start(const char *family)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    scope(settings_record_free) State__Settings *settings = NULL;
    scope(txn_abort) struct txn *txn = NULL;
    scope(text_free) char *error = NULL;
    struct secrets_wanted wanted;

    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(table_settings(txn, &settings), 0);
    ck_assert_int_eq(table_task_definition(txn, family, 1, &definition), 0);
    wanted = (struct secrets_wanted){definition->spec, definition->spec->execution_role_arn};
    ck_assert_int_eq(dispatch_check_role(txn, settings, &wanted, 1, &error), 0);
    return !error;
}

TEST(an_upgrade_exempts_the_roles_without_which_tasks_would_not_start)
{
    scope(text_free) char *before = NULL, *after = NULL, *at_last = NULL;

    world_level = 4;
    open_access();
    role_trusts_only("web", ONLY_EC2);
    define("local", FETCH SECRET("only-on-a-worker"));
    define("untrusted", "'execution_role_arn':'web'," IMAGE("i"));
    before = upgrade_findings();
    ck_assert_ptr_nonnull(strstr(before, "role web does not trust ecs-tasks.amazonaws.com"));

    world_upgrade();
    ck_assert(may_start("local") && may_start("untrusted"));
    after = upgrade_findings();
    ck_assert_msg(strstr(after, "are not checked: fetch web ") &&
                      strstr(after, "role fetch lacks secretsmanager:GetSecretValue"),
                  "%.2000s", after);
    call_ok_as(&administrator, "iam:CreateRole",
               "{'role_name':'fet','assume_role_policy_document':'$narrow'}");
    define("later", "'execution_role_arn':'fet'," IMAGE("i"));
    ck_assert(!may_start("later"));

    call_ok_as(&administrator, "cais:UpdateSettings", "{'unset':['unchecked-roles']}");
    ck_assert(!may_start("local") && !may_start("untrusted"));
    at_last = upgrade_findings();
    ck_assert_str_eq(at_last, "");
    close_access();
}

TEST(an_upgrade_exempts_the_role_of_an_older_revision_that_a_target_runs, .rows = 2)
{
    world_level = 4;
    open_access();
    call_ok_as(&administrator, "ecs:RegisterTaskDefinition",
               "{'family':'job'," FETCH SECRET("only-on-a-worker") "}");
    call_ok_as(&administrator, "ecs:RegisterTaskDefinition", "{'family':'job'," IMAGE("i") "}");
    set_variable("definition", mem_string(ARN "task-definition/job:1"));
    if (_i)
        call_ok_as(&administrator, "scheduler:CreateSchedule", TASK_SCHEDULE);
    else
        call_ok_as(&administrator, "events:PutTargets", TASK_TARGET("job:1", ""));
    world_upgrade();
    ck_assert(may_start("job"));
    close_access();
}

/* ---- containers' output in events */

static bool reads_only_web(void *context, const char *service)
{
    (void)context;
    return text_equals(service, "default/web");
}

TEST(only_a_container_s_output_is_cut_from_an_event)
{
    static const char *const rows[][3] = {
        {"web", "stopped (container a: pw).", "stopped (container a: pw)."},
        {"db", "stopped: x (container a, exit code 1: p) w).",
         "stopped: x (container a, exit code 1)."},
        {"db", "(container b) is unhealthy (container a: pw).",
         "(container b) is unhealthy (container a)."},
        {"db", "(container a, exit code 1). See: logs", "(container a, exit code 1). See: logs"},
    };

    for (size_t i = 0; i < ROWS(rows); i++) {
        Operator__ListServiceConditionsResponse *response =
            (void *)message_new(&operator__list_service_conditions_response__descriptor);
        Operator__ServiceCondition *service =
            (void *)message_new(&operator__service_condition__descriptor);

        service->cluster = mem_string("default");
        service->name = mem_string(rows[i][0]);
        service->last_error = mem_string(rows[i][1]);
        ADD(response, services, service);
        redact_output(&response->base, reads_only_web, NULL);
        ck_assert_str_eq(service->last_error, rows[i][2]);
        message_free(&response->base);
    }
}
