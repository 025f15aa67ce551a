/* Tests that the parts of a DB instance are closed to the rights of other APIs. No controller runs,
 * so the administrator creates the parts. */
#include "server/api/operator/doctor/exposure.h"
#include "server/manager/dispatch/secrets.h"
#include "server/services/events/api/targets/rights.h"
#include "server/services/fis/api/plan/visibility.h"
#include "server/services/rds/api/tables.h"
#include "tests/unit/access_world.h"

#define NO_RDS      "{'Effect':'Allow','NotAction':'rds:*','Resource':'*'}"
#define MODIFY(db)  "rds:ModifyDBInstance on resource: " AWS("rds") "db:" db
#define MAIN        "'name':'Main','image':'i','memory':64"
#define WITH(more)  "{'family':'mine','container_definitions':[{" MAIN "," more "}]}"
#define SECRET(id)  "'secrets':[{'name':'P','value_from':'" id "'}]"
#define VOLUME(one) "{'family':'mine'," CONTAINERS ",'volumes':[{" one "}]}"
#define SHARED      "'docker_volume_configuration':{'scope':'shared'}"
#define MOUNT(id, more)                                                                            \
    VOLUME("'name':'v','efs_volume_configuration':{'file_system_id':'" id "'," more "}")

static void set_text(const char *name, const char *format, const char *value)
{
    const char *at = strchr(format, '@');

    json_object_set_new(variables, name,
                        json_sprintf("%.*s%s%s", (int)(at - format), format, value, at + 1));
}

static void name_parts(void)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(db_instance_free) Database__Instance *instance = NULL;

    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(db_get(txn, &db_instances, "db", &instance), 0);
    set_text("part", "@", instance->part_name);
    set_text("member_volume", "rds-data.@-1", instance->part_name);
    set_text("similar", "@-monitor", instance->part_name);
    set_text("revision", ARN "task-definition/@:1", instance->part_name);
    set_text("service", ARN "service/default/@", instance->part_name);
    set_text("scaled_part", "service/default/@", instance->part_name);
    set_text("directory", "/./@/live", instance->part_name);
    set_text("given", "rds!given-@", instance->id);
    set_text("given_arn", AWS("secretsmanager") "secret:rds!given-@:password::", instance->id);
    set_text("given_as_parameter", AWS("ssm") "parameter/rds!given-@", instance->id);
    set_text(
        "app_spec",
        "{version: 0.0, Resources: [{s: {Type: AWS::ECS::Service, Properties: {TaskDefinition: "
        "@, LoadBalancerInfo: {ContainerName: Main, ContainerPort: 80}}}}]}",
        instance->part_name);
}

static const struct fixture part_fixtures[] = {
    {"ecs:RegisterTaskDefinition", .request = "{'family':'$part'," CONTAINERS "}"},
    {"ecs:RegisterTaskDefinition",
     .request = "{'family':'earlier','container_definitions':[{" MAIN "," SECRET("$given") "}]}"},
    {"ecs:CreateService",
     .request = "{'service_name':'$part','task_definition':'$part','desired_count':0}"},
    {"ecs:RunTask", "{'task_definition':'$part'}", "engine", "tasks.0.taskArn"},
    {"servicediscovery:CreatePrivateDnsNamespace", "{'name':'rds.internal','vpc':'any'}", "created",
     "OperationId"},
    {"servicediscovery:GetOperation", "{'operation_id':'$created'}", "domain",
     "Operation.Targets.NAMESPACE"},
    {"servicediscovery:CreateService", "{'name':'db','namespace_id':'$domain'}", "name_id",
     "Service.Id"},
    {"servicediscovery:GetService", "{'id':'$name_id'}", "name_arn", "Service.Arn"},
    {"elasticfilesystem:DescribeFileSystems", NULL, "fs", "FileSystems.0.FileSystemId"},
    {"elasticfilesystem:DescribeAccessPoints", NULL, "top", "AccessPoints.0.AccessPointId"},
    {"elasticfilesystem:CreateAccessPoint",
     "{'file_system_id':'$fs','client_token':'apps','root_directory':{'path':'/apps'}}", "apps",
     "AccessPointId"},
    {"cais:UpdateSettings", .request = "{'set':[{'name':'rds-file-system','value':'$fs'}]}"},
    {"rds:CreateDBInstance",
     "{'db_instance_identifier':'managed','engine':'postgres','db_instance_class':'db.t3.micro',"
     "'master_username':'app','manage_master_user_password':true}",
     "managed", "DBInstance.MasterUserSecret.SecretArn"},
};

static void open_parts(void)
{
    open_access();
    name_parts();
    set_document("no_mounts", "{'Effect':'Deny','Principal':'*','Action':'elasticfilesystem:*'}");
    for (size_t i = 0; i < ROWS(part_fixtures); i++)
        add_fixture(&part_fixtures[i]);
}

static const struct call_row {
    const char *operation, *request;
    const char *denial; /* NULL if the call needs nothing of RDS. */
} calls[] = {
    {"ecs:RunTask", "{'task_definition':'$part'}", MODIFY("db")},
    {"ecs:RunTask", "{'task_definition':'$revision','cluster':'other'}", MODIFY("db")},
    {"ecs:RunTask", "{'task_definition':'earlier'}", MODIFY("db")},
    {"ecs:RunTask", "{'task_definition':'web'}", NULL},
    {"ecs:StartTask", "{'task_definition':'$part','container_instances':['" ONE_WORKER "']}",
     MODIFY("db")},
    {"ecs:CreateService", "{'service_name':'new','task_definition':'$part','desired_count':1}",
     MODIFY("db")},
    {"ecs:CreateService", "{'service_name':'$part','task_definition':'web','desired_count':1}",
     MODIFY("db")},
    {"ecs:CreateService", "{'service_name':'$similar','task_definition':'web','desired_count':1}",
     NULL},
    {"ecs:UpdateService", "{'service':'web','task_definition':'earlier:1'}", MODIFY("db")},
    {"ecs:UpdateService", "{'service':'$part','enable_execute_command':true}", MODIFY("db")},
    {"ecs:DeleteService", "{'service':'$service'}", MODIFY("db")},
    {"ecs:DescribeServices", "{'services':['$part']}", NULL},
    {"ecs:CreateTaskSet", "{'cluster':'default','service':'web','task_definition':'$part'}",
     MODIFY("db")},
    {"ecs:CreateTaskSet", "{'cluster':'default','service':'$part','task_definition':'web'}",
     MODIFY("db")},
    {"ecs:CreateExpressGatewayService",
     "{'infrastructure_role_arn':'r','task_definition_arn':'$revision'}", MODIFY("db")},
    {"ecs:DeleteExpressGatewayService", "{'service_arn':'$service'}", MODIFY("db")},
    {"ecs:TagResource", "{'resource_arn':'$service','tags':[{'key':'cais:volumes','value':'any'}]}",
     MODIFY("db")},
    {"ecs:UntagResource", "{'resource_arn':'$engine','tag_keys':['env']}", MODIFY("db")},
    {"ecs:StopTask", "{'task':'$engine'}", MODIFY("db")},
    {"ecs:StopTask", "{'task':'$task'}", NULL},
    {"ecs:ExecuteCommand", "{'task':'$engine','command':'sh','interactive':true}", MODIFY("db")},
    {"ecs:DeregisterTaskDefinition", "{'task_definition':'$revision'}", MODIFY("db")},
    {"ecs:DeregisterTaskDefinition", "{'task_definition':'earlier:1'}", NULL},
    {"ecs:DeleteTaskDefinitions", "{'task_definitions':['$revision']}", MODIFY("db")},
    {"codedeploy:CreateDeployment",
     "{" DEPLOYMENT_GROUP ",'revision':{'revision_type':'AppSpecContent',"
     "'app_spec_content':{'content':'$app_spec'}}}",
     MODIFY("db")},
    {"application-autoscaling:RegisterScalableTarget",
     "{'service_namespace':'ecs','scalable_dimension':'ecs:service:DesiredCount',"
     "'resource_id':'$scaled_part','min_capacity':0,'max_capacity':0}",
     MODIFY("db")},

    {"ecs:RegisterTaskDefinition", "{'family':'$part'," CONTAINERS "}", MODIFY("db")},
    {"ecs:RegisterTaskDefinition", WITH(SECRET("$given_arn")), MODIFY("db")},
    {"ecs:RegisterTaskDefinition", WITH(SECRET("rds!given-db-LATER")), MODIFY("*")},
    {"ecs:RegisterTaskDefinition", WITH(SECRET("rds!backups")), MODIFY("*")},
    {"ecs:RegisterTaskDefinition",
     WITH("'repository_credentials':{'credentials_parameter':'$given_arn'}"), MODIFY("db")},
    {"ecs:RegisterTaskDefinition", WITH(SECRET("$managed")), NULL},
    {"ecs:RegisterTaskDefinition", VOLUME("'name':'$part'," SHARED), MODIFY("db")},
    {"ecs:RegisterTaskDefinition", VOLUME("'name':'$similar'," SHARED), NULL},
    {"ecs:RegisterTaskDefinition", MOUNT("$fs", "'root_directory':'//.'"), MODIFY("*")},
    {"ecs:RegisterTaskDefinition", MOUNT("$fs", "'root_directory':'$directory'"), MODIFY("db")},
    {"ecs:RegisterTaskDefinition", MOUNT("$fs", "'root_directory':'/apps'"), NULL},
    {"ecs:RegisterTaskDefinition", MOUNT("fs-other", "'root_directory':'/'"), NULL},
    {"ecs:RegisterTaskDefinition",
     MOUNT("$fs", "'authorization_config':{'access_point_id':'$top'}"), MODIFY("*")},
    {"ecs:RegisterTaskDefinition",
     MOUNT("$fs", "'authorization_config':{'access_point_id':'$apps'}"), NULL},
    {"elasticfilesystem:DeleteFileSystem", "{'file_system_id':'$fs'}", MODIFY("*")},
    {"elasticfilesystem:PutFileSystemPolicy", "{'file_system_id':'$fs','policy':'$no_mounts'}",
     MODIFY("*")},
    {"elasticfilesystem:DeleteMountTarget", "{'mount_target_id':'$mount_target'}", MODIFY("*")},
    {"elasticfilesystem:ModifyMountTargetSecurityGroups",
     "{'mount_target_id':'$mount_target','security_groups':['$guard']}", MODIFY("*")},
    {"elasticfilesystem:CreateAccessPoint", "{'file_system_id':'$fs','client_token':'c'}", NULL},
    {"cais:RemoveVolume", "{'name':'$part'}", MODIFY("db")},
    {"cais:BackupVolume", "{'name':'$member_volume'}", MODIFY("db")},

    {"secretsmanager:GetSecretValue", "{'secret_id':'$given'}", MODIFY("db")},
    {"secretsmanager:GetSecretValue", "{'secret_id':'$given_as_parameter'}", MODIFY("db")},
    {"secretsmanager:GetSecretValue", "{'secret_id':'rds!backups'}", MODIFY("*")},
    {"secretsmanager:GetSecretValue", "{'secret_id':'$managed'}", NULL},
    {"secretsmanager:BatchGetSecretValue", "{'secret_id_list':['db','$given']}", MODIFY("db")},
    {"secretsmanager:TagResource", "{'secret_id':'$given','tags':[{'key':'a','value':'b'}]}",
     MODIFY("db")},

    {"servicediscovery:RegisterInstance",
     "{'service_id':'$name_id','instance_id':'i','attributes':{'AWS_INSTANCE_IPV4':'10.0.0.1'}}",
     MODIFY("db")},
    {"servicediscovery:CreateService", "{'name':'later','namespace_id':'$domain'}", MODIFY("*")},
    {"servicediscovery:CreateService", "{'name':'later','namespace_id':'$namespace'}", NULL},
    {"servicediscovery:CreateHttpNamespace", "{'name':'RDS.internal'}", MODIFY("*")},
    {"ecs:UpdateService", "{'service':'web','service_registries':[{'registry_arn':'$name_arn'}]}",
     MODIFY("db")},
    {"ecs:UpdateService",
     "{'service':'web','service_connect_configuration':{'enabled':true,'namespace':'rds.internal'}"
     "}",
     MODIFY("*")},
    {"ecs:CreateCluster",
     "{'cluster_name':'c','service_connect_defaults':{'namespace':'rds.internal'}}", MODIFY("*")},
};

static void expect_call(const struct call_row *row, const char *denial)
{
    scope(json_decref) json_t *response = call_as(&eve, row->operation, row->request);

    ck_assert_msg(denial ? strstr(error_text(response), denial) != NULL : reached_core(response),
                  "%s %s: %s", row->operation, row->request, error_text(response));
}

TEST(a_call_that_uses_a_part_needs_the_right_to_modify_its_instance)
{
    open_parts();
    eve_may(NO_RDS);
    world_force(CALL_NO_LEADER);
    for (size_t i = 0; i < ROWS(calls); i++)
        expect_call(&calls[i], calls[i].denial);
    world_force(NO_OUTCOME);
    eve_may(NO_RDS ",{'Effect':'Allow','Action':'rds:ModifyDBInstance','Resource':'*'}");
    world_force(CALL_NO_LEADER);
    for (size_t i = 0; i < ROWS(calls); i++)
        expect_call(&calls[i], NULL);
    world_force(NO_OUTCOME);
    eve_may(ALLOW_ALL ",{'Effect':'Deny','Action':'rds:*','Resource':'" AWS("rds") "db:managed'}");
    expect_call(&(struct call_row){"secretsmanager:GetSecretValue",
                                   .request = "{'secret_id':'rds!backups'}"},
                MODIFY("managed"));
    close_access();
}

TEST(a_restore_from_an_unknown_source_needs_the_right_on_all_instances)
{
    static const struct call_row restore = {
        "rds:RestoreDBInstanceToPointInTime",
        .request = "{'target_db_instance_identifier':'new','source_dbi_resource_id':'db-1',"
                   "'db_instance_class':'db.t3.micro','use_latest_restorable_time':true}"};

    open_empty_access();
    eve_may("{'Effect':'Allow','Action':'rds:Restore*','Resource':'*'}");
    expect_call(&restore, MODIFY("*"));
    eve_may(ALLOW_ALL);
    world_force(CALL_NO_LEADER);
    expect_call(&restore, NULL);
    world_force(NO_OUTCOME);
    close_access();
}

TEST(a_batch_by_filters_omits_internal_secrets)
{
    scope(json_decref) json_t *response = NULL;

    open_parts();
    eve_may(NO_RDS);
    response = call_as(&eve, "secretsmanager:BatchGetSecretValue",
                       "{'filters':[{'key':'name','values':['rds','db']}]}");
    ck_assert_uint_eq(json_array_size(at(response, "SecretValues")), 1);
    ck_assert_str_eq(text_at(response, "SecretValues.0.Name"), "db");
    close_access();
}

TEST(only_the_start_of_a_secret_name_is_reserved)
{
    scope(json_decref) json_t *response = NULL;

    open_empty_access();
    response = call_as(&administrator, "secretsmanager:CreateSecret", "{'name':'rds!backups'}");
    ck_assert_str_eq(error_text(response), "Name must not start with rds!, which RDS uses.");
    call_ok_as(&administrator, "secretsmanager:CreateSecret", "{'name':'passwords!db-1'}");
    call_ok_as(&administrator, "secretsmanager:DeleteSecret", "{'secret_id':'passwords!db-1'}");
    call_ok_as(&administrator, "secretsmanager:DeleteSecret",
               "{'secret_id':'rds!x','force_delete_without_recovery':true}");
    close_access();
}

/* ---- roles that services use */

static void role_may(const char *statements)
{
    set_document("role", statements);
    call_ok_as(&administrator, "iam:PutRolePolicy",
               "{'role_name':'web','policy_name':'p','policy_document':'$role'}");
}

static bool schedule_starts_engine(struct txn *txn, const State__Settings *settings)
{
    Ecs__RunTaskRequest request = ECS__RUN_TASK_REQUEST__INIT;
    Events__Target target = EVENTS__TARGET__INIT;
    State__TargetBacklog backlog = STATE__TARGET_BACKLOG__INIT;
    struct target_rights rights = {.txn = txn, .settings = settings, .backlog = &backlog};
    scope(text_free) char *error = NULL;

    request.task_definition = (char *)expanded("$revision");
    target.arn = ARN "cluster/default";
    target.role_arn = IAM_ARN "role/web";
    backlog.target = &target;
    backlog.source_arn = AWS("scheduler") "schedule/default/night";
    ck_assert_int_eq(target_rights_read(&rights), 0);
    ck_assert_int_eq(target_refusal(&rights, &request.base, &error), 0);
    target_rights_fini(&rights);
    return !error;
}

static bool task_gets_password(struct txn *txn, const State__Settings *settings, const char *role)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    scope(message_free) ProtobufCMessage *owned = message_new(&worker__pull_response__descriptor);
    Worker__PullResponse *response = (Worker__PullResponse *)owned;

    ck_assert_int_eq(table_task_definition(txn, "earlier", 1, &definition), 0);
    ck_assert_int_eq(dispatch_add_secrets(txn, settings,
                                          &(struct secrets_wanted){definition->spec, role}, 0,
                                          response),
                     0);
    return *response->secrets[0]->value != '\0';
}

static bool experiment_finds(struct txn *txn, const State__Settings *settings, const char *task)
{
    Fis__Experiment experiment = FIS__EXPERIMENT__INIT;
    Fis__NamedTarget named = FIS__NAMED_TARGET__INIT;
    Fis__Target target = FIS__TARGET__INIT;
    scope(candidates_fini) struct candidates candidates = {0};

    experiment.role_arn = IAM_ARN "role/web";
    target.resource_type = "aws:ecs:task";
    named.value = &target;
    candidates_add(&candidates, mem_string(expanded(task)), "us-east-1a", "w1", 1);
    ck_assert_int_eq(visibility_filter(txn, settings, &experiment, &named, &candidates), 0);
    return candidates.count == 1;
}

static void expect_role(bool may_use_parts)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(settings_record_free) State__Settings *settings = NULL;

    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(table_settings(txn, &settings), 0);
    ck_assert(schedule_starts_engine(txn, settings) == may_use_parts);
    ck_assert(task_gets_password(txn, settings, "web") == may_use_parts);
    ck_assert(task_gets_password(txn, settings, NULL)); /* As the engine's own task. */
    ck_assert(experiment_finds(txn, settings, "$engine") == may_use_parts);
    ck_assert(experiment_finds(txn, settings, "$task"));
}

TEST(the_roles_of_schedules_tasks_and_experiments_need_that_right_too)
{
    open_parts();
    role_may(NO_RDS);
    expect_role(false);
    role_may(ALLOW_ALL);
    expect_role(true);
    close_access();
}

/* ---- services that an earlier release has stored */

static void open_parts_at_level_3(void)
{
    world_level = 3;
    open_parts();
}

static void upgrade(void)
{
    Command__AdvanceQueues body = COMMAND__ADVANCE_QUEUES__INIT;
    Command__Command command = COMMAND__COMMAND__INIT;

    world_upgrade();
    body.steps = 500;
    command.body_case = COMMAND__COMMAND__BODY_ADVANCE_QUEUES;
    command.advance_queues = &body;
    for (int i = 0; i < 5; i++) /* A command may run only one step of a migration. */
        world_do(&command);
}

/* Expect doctor to name exactly these services as starting no tasks. */
static void expect_withheld(const char *expected)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(settings_record_free) State__Settings *settings = NULL;
    scope(inspection_free) Operator__Inspection *inspection = inspection_new("cluster");
    scope(buffer_fini) struct buffer subjects = {0};

    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(table_settings(txn, &settings), 0);
    ck_assert_int_eq(
        inspect_exposure(&(struct render){.txn = txn, .settings = settings}, inspection), 0);
    for (size_t i = 0; i < inspection->n_findings; i++)
        buffer_append_format(&subjects, "%s;", inspection->findings[i]->subject);
    ck_assert_str_eq(buffer_text(&subjects), expected);
}

static void serve(const char *cluster, const char *name, const char *definition)
{
    scope(text_free) char *request =
        mem_format("{'cluster':'%s','service_name':'%s','task_definition':'%s','desired_count':0}",
                   cluster, name, definition);

    call_ok_as(&administrator, "ecs:CreateService", request);
}

TEST(an_upgrade_withholds_the_services_whose_use_of_a_part_no_role_allows, .rows = 2)
{
    static const struct {
        const char *name, *definition;
    } services[] = {
        {"password", WITH(SECRET("$given"))},
        {"no-such-role", "{'family':'mine','execution_role_arn':'nobody',"
                         "'container_definitions':[{" MAIN "," SECRET("$given") "}]}"},
        {"checked", "{'family':'mine','execution_role_arn':'web',"
                    "'container_definitions':[{" MAIN "," SECRET("$given") "}]}"},
        {"managed", WITH(SECRET("$managed"))},
        {"files", MOUNT("$fs", "'root_directory':'/'")},
        {"volume", "{'family':'mine','execution_role_arn':'web'," CONTAINERS
                   ",'volumes':[{'name':'$part'," SHARED "}]}"},
    };

    open_parts_at_level_3();
    role_may(_i ? ALLOW_ALL : NO_RDS);
    for (size_t i = 0; i < ROWS(services); i++) {
        call_ok_as(&administrator, "ecs:RegisterTaskDefinition", services[i].definition);
        serve("default", services[i].name, "mine");
    }
    if (_i) {
        call_ok_as(&administrator, "ecs:DeleteService", "{'service':'files'}");
        /* The earlier deployment still counts. */
        call_ok_as(&administrator, "ecs:UpdateService",
                   "{'service':'password','task_definition':'web'}");
    }
    upgrade();
    expect_withheld(_i ? "service password;service no-such-role;"
                       : "service password;service no-such-role;service files;service volume;");
    close_access();
}

TEST(an_upgrade_withholds_each_service_with_an_engines_definition_but_its_own)
{
    scope(text_free) char *expected = NULL;

    open_parts_at_level_3();
    call_ok_as(&administrator, "ecs:RegisterTaskDefinition",
               "{'family':'$part'," CONTAINERS ",'volumes':[{'name':'$part'," SHARED "}]}");
    call_ok_as(&administrator, "ecs:UpdateService",
               "{'service':'$part','task_definition':'$part'}");
    call_ok_as(&administrator, "ecs:CreateCluster", "{'cluster_name':'other'}");
    serve("default", "copy", "$part");
    serve("other", "$part", "$part");
    expected = mem_format("service copy;service other/%s;", expanded("$part"));
    upgrade();
    expect_withheld(expected);
    close_access();
}
