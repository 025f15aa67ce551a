/*
 * Calls every operation of every API over HTTP as a user. A call denied by action, resource,
 * resource tag, request tag or condition key must not reach the core; one allowed by a narrow
 * policy must.
 */
#include "server/base/text.h"
#include "server/policy/catalog.h"
#include "tests/unit/access_rows.h"

#define DENY_IF(condition)                                                                         \
    ALLOW_ALL ",{'Effect':'Deny','Action':'*','Resource':'*','Condition':" condition "}"

/* A call that is tried under several policies. */
struct trial {
    const struct operation *operation;
    json_t *members;
};

static struct buffer failures; /* All failures of one API are reported together. */

/* Check whether the call is allowed. The core responds that there is no leader, so the state is
 * unchanged for the next call. */
static void expect(const struct trial *trial, bool allowed, const char *what)
{
    const int before = world.submitted;
    scope(json_decref) json_t *answer = NULL;
    bool as_expected;

    world_force(CALL_NO_LEADER);
    answer = send_as(&eve, trial->operation, trial->members);
    world_force(NO_OUTCOME);
    if (allowed)
        as_expected = trial->operation->render ? reached_core(answer) : !is_denial(answer);
    else
        as_expected = is_denial(answer) && world.submitted == before;
    if (!as_expected)
        buffer_append_format(&failures, "%s, %s: %d %.200s\n", trial->operation->name, what,
                             number_at(answer, "status"), error_text(answer));
}

static void close_with_failures(void)
{
    fputs(buffer_text(&failures), stderr);
    ck_assert_uint_eq(failures.len, 0);
    buffer_fini(&failures);
    close_access();
}

/* Remove the next word from a list and return it, or NULL at the end. The caller frees the
 * result. */
static char *next_word(const char **list)
{
    size_t len = *list ? strcspn(*list, " ") : 0;
    char *word = len > 0 ? mem_format("%.*s", (int)len, *list) : NULL;

    if (word)
        *list += len + ((*list)[len] == ' ');
    return word;
}

/* Convert "a b" to "'a','b'". The caller frees the result. */
static char *quoted_list(const char *list)
{
    scope(buffer_fini) struct buffer text = {0};

    for (char *word; (word = next_word(&list)); free(word))
        buffer_append_format(&text, "%s'%s'", text.len ? "," : "", expanded(word));
    return mem_string(buffer_text(&text));
}

/* ---- actions, resources and tags */

static void try_action_and_resources(const struct trial *trial, const struct access_row *row,
                                     const char *action)
{
    scope(text_free) char *resources = quoted_list(row->resources);
    scope(text_free) char *also = quoted_list(row->also ? row->also : "none:None");
    const char *list = row->resources;

    eve_may("{'Effect':'Allow','Action':'%s','Resource':[%s]},{'Effect':'Allow','Action':[%s],'"
            "Resource':'*'}",
            action, resources, also);
    expect(trial, true, "allowed narrowly");
    eve_may("{'Effect':'Allow','NotAction':'%s','Resource':'*'}", action);
    expect(trial, false, "without its action");
    for (char *resource; (resource = next_word(&list)); free(resource)) {
        eve_may(ALLOW_ALL ",{'Effect':'Deny','Action':'%s','Resource':'%s'}", action,
                expanded(resource));
        expect(trial, false, resource);
    }
    list = row->also;
    for (char *other; (other = next_word(&list)); free(other)) {
        eve_may("{'Effect':'Allow','NotAction':'%s','Resource':'*'}", other);
        expect(trial, false, other);
    }
}

static void try_resource_tag(const struct trial *trial)
{
    eve_may(DENY_IF("{'StringEquals':{'aws:ResourceTag/env':'prod'}}"));
    expect(trial, false, "denied by the resource's tag");
}

static void try_request_tag(const struct trial *trial)
{
    const struct operation *operation = trial->operation;
    const char *name = operation_short_name(operation), *tagging = api_rows(operation)->tagging;
    scope(json_decref) json_t *members = json_deep_copy(trial->members);
    const struct trial tagged = {operation, members};

    if (!add_tag(operation, members, "cost"))
        return;
    eve_may(DENY_IF("{'ForAnyValue:StringEquals':{'aws:TagKeys':'cost'}}"));
    expect(trial, true, "without the denied tag");
    expect(&tagged, false, "denied by the tag's key");
    if (strstr(name, "Untag") || strstr(name, "RemoveTags"))
        return;
    eve_may(DENY_IF("{'StringEquals':{'aws:RequestTag/cost':'prod'}}"));
    expect(&tagged, false, "denied by the request's tag");
    if (strstr(name, "Tag"))
        return;
    eve_may(ALLOW_ALL ",{'Effect':'Deny','Action':'%s:%s%s','Resource':'*'}",
            operation->api->service, tagging ? tagging : "Tag",
            tagging ? "" : name + strlen("Create"));
    expect(trial, true, "without tags or the right to tag");
    expect(&tagged, false, "with tags, without the right to tag");
}

static void try_operation(const struct operation *operation)
{
    const struct access_row *row = row_of(operation);
    scope(text_free) char *own =
        mem_format("%s:%s", operation->api->service, operation_short_name(operation));
    scope(json_decref) json_t *members = members_of(operation, NULL);
    const struct trial trial = {operation, members};

    if (!row->resources) {
        ck_assert(operation->access == access_unrestricted || operation->open ||
                  !operation->render || operation->reach == REACH_SOCKET);
        return;
    }
    try_action_and_resources(&trial, row, row->action ? row->action : own);
    if (row->tagged)
        try_resource_tag(&trial);
    try_request_tag(&trial);
}

TEST(every_operation_has_a_row)
{
    for (size_t i = 0; i < operation_count(); i++)
        row_of(operation_at(i));
}

TEST(operations_are_allowed_and_denied_according_to_their_rows, .rows = ROWS(access_apis))
{
    open_access();
    for (size_t i = 0; i < operation_count(); i++)
        if (strcmp(operation_at(i)->api->service, access_apis[_i].service) == 0)
            try_operation(operation_at(i));
    close_with_failures();
}

/* ---- condition keys */

#define NETWORK(public_ip)                                                                         \
    "{'network_configuration':{'awsvpc_configuration':{'subnets':['$subnet'],'assign_public_ip':"  \
    "'" public_ip "'}}}"
#define STRATEGY  "{'capacity_provider_strategy':[{'capacity_provider':'pool','weight':1}]}"
#define CONNECT   "{'service_connect_configuration':{'enabled':true,'namespace':'town'}}"
#define SERVICES  "CreateService UpdateService"
#define EXPRESSES "CreateExpressGatewayService UpdateExpressGatewayService"
#define SCALINGS                                                                                   \
    "RegisterScalableTarget DeregisterScalableTarget PutScalingPolicy DeleteScalingPolicy "        \
    "PutScheduledAction DeleteScheduledAction"
#define COST_TAG "{'tags':[{'key':'cost','value':'1'}]}"
#define EC2_TAG  "{'tag_specification':[{'resource_type':'vpc','tag':[{'key':'cost','value':'1'}]}]}"

static const struct key_row {
    const char *key, *value;
    /* Operations of the key's service, unless they have a service prefix. */
    const char *operations;
    const char *members; /* Members added to those in the operation's row. */
} key_rows[] = {
    {"acm:DomainNames", "example.com", "RequestCertificate", NULL},
    {"route53:ChangeResourceRecordSetsActions", "UPSERT", "ChangeResourceRecordSets", NULL},
    {"route53:ChangeResourceRecordSetsNormalizedRecordNames", "www.a.test",
     "ChangeResourceRecordSets", NULL},
    {"route53:ChangeResourceRecordSetsRecordTypes", "A", "ChangeResourceRecordSets", NULL},
    {"application-autoscaling:scalable-dimension", "ecs:service:DesiredCount", SCALINGS, NULL},
    {"application-autoscaling:service-namespace", "ecs", SCALINGS, NULL},
    {"autoscaling:ForceDelete", "true", "DeleteAutoScalingGroup", NULL},
    {"autoscaling:InstanceType", "t3.large", "CreateLaunchConfiguration", NULL},
    {"autoscaling:LaunchConfigurationName", "old", "CreateAutoScalingGroup UpdateAutoScalingGroup",
     NULL},
    {"autoscaling:MaxSize", "3", "CreateAutoScalingGroup UpdateAutoScalingGroup", NULL},
    {"autoscaling:MinSize", "0", "CreateAutoScalingGroup UpdateAutoScalingGroup", NULL},
    {"autoscaling:ResourceTag/env", "prod", "SetDesiredCapacity", NULL},
    {"autoscaling:TargetGroupARNs", "$group",
     "AttachLoadBalancerTargetGroups DetachLoadBalancerTargetGroups", NULL},
    {"rds:DatabaseClass", "db.t3.micro",
     "CreateDBInstance ModifyDBInstance DeleteDBInstance RestoreDBInstanceFromDBSnapshot", NULL},
    {"rds:DatabaseEngine", "postgres", "RestoreDBInstanceFromDBSnapshot CreateDBSnapshot",
     "{'engine':null}"},
    {"rds:DatabaseName", "shop", "CreateDBInstance", "{'db_name':'shop'}"},
    {"rds:ManageMasterUserPassword", "false", "CreateDBInstance", NULL},
    {"rds:MultiAz", "false",
     "CreateDBInstance ModifyDBInstance DeleteDBInstance RestoreDBInstanceFromDBSnapshot", NULL},
    {"rds:PubliclyAccessible", "true", "CreateDBInstance ModifyDBInstance",
     "{'publicly_accessible':true}"},
    {"rds:StorageEncrypted", "false",
     "CreateDBInstance ModifyDBInstance DeleteDBInstance RestoreDBInstanceFromDBSnapshot", NULL},
    {"rds:StorageSize", "50", "CreateDBInstance ModifyDBInstance", "{'allocated_storage':50}"},
    {"rds:db-tag/env", "prod", "DeleteDBInstance", NULL},
    {"rds:og-tag/env", "prod", "DeleteOptionGroup", "{'option_group_name':'db'}"},
    {"rds:pg-tag/env", "prod", "DeleteDBParameterGroup", "{'db_parameter_group_name':'db'}"},
    {"rds:req-tag/team", "prod", "AddTagsToResource CreateDBInstance",
     "{'tags':[{'key':'team','value':'prod'}]}"},
    {"rds:snapshot-tag/env", "prod", "DeleteDBSnapshot", NULL},
    {"rds:subgrp-tag/env", "prod", "DeleteDBSubnetGroup", "{'db_subnet_group_name':'db'}"},
    {"aws:PrincipalIsAWSService", "false", "ecs:ListClusters", NULL},
    {"aws:RequestTag/cost", "1", "ec2:CreateVpc", EC2_TAG},
    {"aws:ResourceAccount", "000000000000", "ecs:DeleteCluster sqs:SendMessage", NULL},
    {"cloudwatch:AlarmActions", AWS("sns") "news", "PutMetricAlarm PutCompositeAlarm",
     "{'alarm_actions':['" AWS("sns") "news']}"},
    {"cloudwatch:AlarmActions", AWS("sns") "news", "PutMetricAlarm",
     "{'ok_actions':['" AWS("sns") "news']}"},
    {"cloudwatch:namespace", "A", "PutMetricData", NULL},
    {"ec2:AllocationId", "$address", "ReleaseAddress", NULL},
    {"ec2:AvailabilityZone", "us-east-1b", "DeleteSubnet", NULL},
    {"ec2:CreateAction", "CreateVpc", "CreateVpc", EC2_TAG},
    {"ec2:InternetGatewayID", "$gateway", "DeleteInternetGateway", NULL},
    {"ec2:NetworkAclID", "$acl", "DeleteNetworkAcl", NULL},
    {"ec2:Region", "us-east-1", "DescribeVpcs CreateVpc", NULL},
    {"ec2:ResourceTag/env", "prod", "DeleteVpc", NULL},
    {"ec2:RouteTableID", "$table", "CreateRoute", NULL},
    {"ec2:SecurityGroupID", "$firewall", "AuthorizeSecurityGroupIngress", NULL},
    {"ec2:SubnetID", "$subnet", "DeleteSubnet", NULL},
    {"ec2:Tenancy", "default", "DeleteVpc TerminateInstances", NULL},
    {"ec2:Vpc", AWS("ec2") "vpc/vpc-*", "DeleteSubnet", NULL},
    {"ec2:VpcID", "$vpc", "DeleteVpc DescribeVpcAttribute", NULL},
    {"ecr:ResourceTag/env", "prod", "DeleteRepository", NULL},
    {"ecs:CreateAction", "RunTask", "RunTask", COST_TAG},
    {"ecs:ResourceTag/env", "prod", "DeleteService DeleteCapacityProvider", NULL},
    {"ecs:account-setting", "containerInsights",
     "PutAccountSetting PutAccountSettingDefault DeleteAccountSetting", NULL},
    {"ecs:auto-assign-public-ip", "true", SERVICES, NETWORK("ENABLED")},
    {"ecs:capacity-provider", ARN "capacity-provider/pool", SERVICES " RunTask", STRATEGY},
    {"ecs:capacity-provider", ARN "capacity-provider/pool",
     "CreateCluster PutClusterCapacityProviders", "{'capacity_providers':['pool']}"},
    {"ecs:cluster", ARN "cluster/default",
     SERVICES
     " " EXPRESSES
     " ContinueServiceDeployment CreateTaskSet DeleteAttributes DeleteExpressGatewayService "
     "DeleteService DeleteTaskSet DescribeContainerInstances DescribeExpressGatewayService "
     "DescribeServiceDeployments DescribeServiceRevisions DescribeServices DescribeTaskSets "
     "DescribeTasks ExecuteCommand GetTaskProtection ListServiceDeployments ListServices ListTasks "
     "PutAttributes RunTask StartTask StopServiceDeployment StopTask TagResource UntagResource "
     "UpdateContainerInstancesState UpdateServicePrimaryTaskSet UpdateTaskProtection UpdateTaskSet",
     NULL},
    {"ecs:compute-compatibility", "EC2", "RegisterTaskDefinition",
     "{'requires_compatibilities':['EC2']}"},
    {"ecs:container-instances", ARN "container-instance/default/" ONE_WORKER, "StartTask", NULL},
    {"ecs:container-name", "Main", "ExecuteCommand", "{'container':'Main'}"},
    {"ecs:enable-ebs-volumes", "false", SERVICES " RunTask StartTask", NULL},
    {"ecs:enable-ecs-managed-tags", "true", SERVICES, "{'enable_ecs_managed_tags':true}"},
    {"ecs:enable-execute-command", "true", SERVICES " RunTask StartTask",
     "{'enable_execute_command':true}"},
    {"ecs:enable-service-connect", "true", SERVICES, CONNECT},
    {"ecs:enable-vpc-lattice", "false", SERVICES, NULL},
    {"ecs:namespace", "$namespace_arn", SERVICES " ListServicesByNamespace", CONNECT},
    {"ecs:privileged", "false", "RegisterTaskDefinition", NULL},
    {"ecs:privileged", "true", "RegisterTaskDefinition",
     "{'container_definitions':[{'name':'a','image':'i','memory':64},{'name':'b','image':'i','"
     "memory':64,'privileged':true}]}"},
    {"ecs:propagate-tags", "SERVICE", SERVICES, "{'propagate_tags':'SERVICE'}"},
    {"ecs:service", ARN "service/default/web",
     "ContinueServiceDeployment CreateTaskSet DeleteTaskSet DescribeServiceDeployments "
     "DescribeServiceRevisions DescribeTaskSets StopServiceDeployment UpdateTaskSet",
     NULL},
    {"ecs:subnet", "$subnet", SERVICES " RunTask StartTask CreateTaskSet", NETWORK("DISABLED")},
    {"ecs:subnet", "$subnet", EXPRESSES, "{'network_configuration':{'subnets':['$subnet']}}"},
    {"ecs:task", "$task", "ExecuteCommand", NULL},
    {"ecs:task-cpu", "256", SERVICES " " EXPRESSES, NULL},
    {"ecs:task-cpu", "1024", "RegisterTaskDefinition", "{'cpu':'1 vCPU'}"},
    {"ecs:task-definition", ARN "task-definition/app:1", SERVICES " " EXPRESSES " CreateTaskSet",
     NULL},
    {"ecs:task-memory", "512", SERVICES " " EXPRESSES, NULL},
    {"ecs:task-memory", "2048", "RegisterTaskDefinition", "{'memory':'2 GB'}"},
    {"elasticfilesystem:CreateAction", "CreateFileSystem", "CreateFileSystem", COST_TAG},
    {"elasticfilesystem:Encrypted", "true", "CreateFileSystem", "{'encrypted':true}"},
    {"elasticloadbalancing:CreateAction", "CreateRule", "CreateRule", COST_TAG},
    {"elasticloadbalancing:ListenerProtocol", "HTTP", "CreateListener ModifyListener", NULL},
    {"elasticloadbalancing:ResourceTag/env", "prod",
     "DeleteLoadBalancer DeleteListener DeleteRule DeleteTargetGroup", NULL},
    {"elasticloadbalancing:Scheme", "internet-facing", "CreateLoadBalancer", NULL},
    {"elasticloadbalancing:SecurityGroup", "$firewall", "CreateLoadBalancer SetSecurityGroups",
     NULL},
    {"elasticloadbalancing:SecurityPolicy", "ELBSecurityPolicy-TLS13-1-2-2021-06", "CreateListener",
     "{'protocol':'HTTPS','certificates':[{'certificate_arn':'$certificate'}]}"},
    {"elasticloadbalancing:SecurityPolicy", "ELBSecurityPolicy-TLS13-1-2-2021-06", "ModifyListener",
     "{'protocol':null,'ssl_policy':'ELBSecurityPolicy-TLS13-1-2-2021-06'}"},
    {"elasticloadbalancing:Subnet", "subnet-us-east-1a", "CreateLoadBalancer SetSubnets", NULL},
    {"elasticloadbalancing:Subnet", "$subnet", "CreateLoadBalancer SetSubnets",
     "{'subnets':null,'subnet_mappings':[{'subnet_id':'$subnet'}]}"},
    {"events:TargetArn", AWS("sqs") "jobs", "PutTargets", NULL},
    {"events:creatorAccount", "000000000000", "PutRule DeleteRule PutTargets TagResource", NULL},
    {"events:detail-type", "sale", "PutRule PutEvents", NULL},
    {"events:detail.eventTypeCode", "code", "PutRule", NULL},
    {"events:detail.service", "ECS", "PutRule", NULL},
    {"events:detail.userIdentity.principalId", "ann", "PutRule", NULL},
    {"events:eventBusInvocation", "false", "PutEvents", NULL},
    {"events:source", "shop", "PutRule PutEvents", NULL},
    {"iam:AWSServiceName", "ecs.amazonaws.com", "CreateServiceLinkedRole", NULL},
    {"iam:PassedToService", "ecs-tasks.amazonaws.com", "ecs:RunTask codedeploy:CreateDeployment",
     NULL},
    {"iam:PermissionsBoundary", IAM_ARN "policy/p",
     "CreateUser CreateRole PutUserPermissionsBoundary PutRolePermissionsBoundary", NULL},
    {"iam:PolicyARN", IAM_ARN "policy/p",
     "AttachUserPolicy AttachGroupPolicy AttachRolePolicy DetachUserPolicy DetachGroupPolicy "
     "DetachRolePolicy",
     NULL},
    {"iam:ResourceTag/env", "prod", "DeleteUser DeleteRole sts:AssumeRole", NULL},
    {"secretsmanager:Description", "d", "CreateSecret UpdateSecret", "{'description':'d'}"},
    {"secretsmanager:ForceDeleteWithoutRecovery", "true", "DeleteSecret",
     "{'force_delete_without_recovery':true}"},
    {"secretsmanager:Name", "db", "CreateSecret", NULL},
    {"secretsmanager:RecoveryWindowInDays", "7", "DeleteSecret", "{'recovery_window_in_days':7}"},
    {"secretsmanager:ResourceTag/env", "prod", "GetSecretValue BatchGetSecretValue", NULL},
    {"secretsmanager:ResourceTag/env", "prod", "BatchGetSecretValue",
     "{'secret_id_list':null,'filters':[{'key':'name','values':['d']}]}"},
    {"secretsmanager:SecretId", "$secret", "GetSecretValue DeleteSecret", NULL},
    {"secretsmanager:VersionId", HEX32, "GetSecretValue", "{'version_id':'" HEX32 "'}"},
    {"secretsmanager:VersionStage", "AWSCURRENT", "GetSecretValue BatchGetSecretValue", NULL},
    {"secretsmanager:VersionStage", "mine", "GetSecretValue UpdateSecretVersionStage",
     "{'version_stage':'mine'}"},
    {"servicediscovery:NamespaceArn", "$namespace_arn", "CreateService", NULL},
    {"servicediscovery:NamespaceName", "town", "DiscoverInstances", NULL},
    {"servicediscovery:ServiceArn", "$registry_arn",
     "RegisterInstance DeregisterInstance GetInstance ListInstances GetInstancesHealthStatus "
     "UpdateInstanceCustomHealthStatus",
     NULL},
    {"servicediscovery:ServiceCreatedByAccount", "000000000000",
     "DeleteService UpdateService RegisterInstance", NULL},
    {"servicediscovery:ServiceName", "api", "DiscoverInstances", NULL},
    {"sns:Endpoint", AWS("sqs") "jobs", "Subscribe", NULL},
    {"sns:Protocol", "sqs", "Subscribe", NULL},
    {"ssm:Overwrite", "true", "PutParameter", "{'overwrite':true}"},
    {"ssm:Policies", "false", "PutParameter", NULL},
    {"ssm:Recursive", "true", "GetParametersByPath", "{'recursive':true}"},
    {"ssm:resourceTag/env", "prod", "GetParameter GetParametersByPath", NULL},
    {"sts:ExternalId", "word", "AssumeRole", "{'external_id':'word'}"},
    {"sts:RoleSessionName", "eve", "AssumeRole", NULL},
};

static void try_key(const struct key_row *row, const char *name)
{
    scope(text_free) char *full_name =
        strchr(name, ':') ? mem_string(name)
                          : mem_format("%.*s:%s", (int)strcspn(row->key, ":"), row->key, name);
    const struct operation *operation = operation_called(full_name);
    scope(json_decref) json_t *members = members_of(operation, row->members);
    const struct trial trial = {operation, members};

    eve_may(DENY_IF("{'ForAnyValue:StringLike':{'%s':'%s'}}"), row->key, expanded(row->value));
    expect(&trial, false, row->key);
    eve_may(DENY_IF("{'ForAnyValue:StringNotLike':{'%s':'%s'}}"), row->key, expanded(row->value));
    expect(&trial, true, row->key);
}

TEST(each_condition_key_has_its_value)
{
    open_access();
    for (size_t i = 0; i < ROWS(key_rows); i++) {
        const char *list = key_rows[i].operations;

        for (char *name; (name = next_word(&list)); free(name))
            try_key(&key_rows[i], name);
    }
    close_with_failures();
}

TEST(a_policy_on_domain_names_covers_the_alternative_names)
{
    const struct operation *operation = operation_called("acm:RequestCertificate");
    scope(json_decref) json_t *members = NULL;

    open_access();
    members = members_of(operation, "{'subject_alternative_names':['bank.test']}");
    eve_may(DENY_IF("{'ForAnyValue:StringLike':{'acm:DomainNames':'%s'}}"), "bank.test");
    expect(&(struct trial){operation, members}, false, "acm:DomainNames");
    close_with_failures();
}

static bool has_key_row(const char *key)
{
    size_t len = strlen(key) + (key[strlen(key) - 1] != '/');

    for (size_t i = 0; i < ROWS(key_rows); i++)
        if (strncmp(key_rows[i].key, key, len) == 0)
            return true;
    return false;
}

/* unit.s3 checks S3's keys, and tests/e2e/test_efs.py those that only mounts have. */
TEST(every_supported_key_has_a_row)
{
    for (const struct served_service *service = served_services; service->prefix; service++)
        for (const char *const *key = service->keys; *key; key++)
            if (!text_starts_with(*key, "s3:") &&
                !text_starts_with(*key, "elasticfilesystem:Access"))
                ck_assert_msg(has_key_row(*key), "%s has no row", *key);
}
