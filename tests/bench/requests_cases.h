/*
 * Requests for bench_requests.c that differ from those in tests/unit/access_rows.h, which only need
 * to be valid. These must succeed, and they target the largest resources in requests_state.h. An
 * operation may appear in several rows.
 */
#pragma once

#include "server/api/acm/order.h"
#include "server/api/acm/tables.h"
#include "server/api/elbv2/listener/forward_share.h"
#include "server/api/kit/tables_write.h"
#include "server/model/task/task_network.h"
#include "tests/bench/requests_world.h"

#define NO_BOUNDARY  "'permissions_boundary':null"
#define SECOND_VPC   "{'hosted_zone_id':'$made','vpc':{'vpc_id':'" VPC_ID "','vpc_region':'r'}}"
#define SERVICE_TASK "a0000000000000000000000000000001"
#define LARGE_WORKER "b0000000000000000000000000000001"

/* The claims are {"iss":"https://ci.test","sub":"s","aud":"c","exp":1}. */
#define WEB_TOKEN                                                                                  \
    "eyJhbGciOiJSUzI1NiJ9."                                                                        \
    "eyJpc3MiOiJodHRwczovL2NpLnRlc3QiLCJzdWIiOiJzIiwiYXVkIjoiYyIsImV4cCI6MX0.AAAAAA"

#define NEW_SERVICE(more)                                                                          \
    {                                                                                              \
        "ecs:CreateService", "{'service_name':'new'," more "}"                                     \
    }
#define EXTERNAL NEW_SERVICE("'task_definition':null,'deployment_controller':{'type':'EXTERNAL'}")
#define TASK_SET                                                                                   \
    {                                                                                              \
        "ecs:CreateTaskSet", "{'service':'new'}", "set", "taskSet.id"                              \
    }
#define NEW_VPC                                                                                    \
    {                                                                                              \
        "ec2:CreateVpc", NULL, "made", "Vpc.VpcId"                                                 \
    }
#define NEW_SUBNET                                                                                 \
    {                                                                                              \
        "ec2:CreateSubnet", NULL, "made", "Subnet.SubnetId"                                        \
    }
#define CONNECTION                                                                                 \
    {                                                                                              \
        "events:CreateConnection", NULL, "made", "ConnectionArn"                                   \
    }
#define RECEIVED                                                                                   \
    {                                                                                              \
        "sqs:ReceiveMessage", "{'visibility_timeout':600}", "made", "Messages.0.ReceiptHandle"     \
    }
#define NO_DEFINITION                                                                              \
    "'task_definition_arn':null,'execution_role_arn':'fetch','primary_container':{'image':'i'}"
#define DEAD_LETTERS                                                                               \
    {                                                                                              \
        "sqs:CreateQueue",                                                                         \
            "{'queue_name':'new','attributes':{'RedrivePolicy':'{\\'maxReceiveCount\\':1,"         \
            "\\'deadLetterTargetArn\\':\\'" AWS("sqs") "jobs\\'}'}}"                               \
    }
#define TO_NEW_QUEUE "{'destination_arn':'" AWS("sqs") "new'}"
#define NEW_GATEWAY                                                                                \
    {                                                                                              \
        "ec2:CreateInternetGateway", NULL, "other", "InternetGateway.InternetGatewayId"            \
    }
#define OF_NEW_GATEWAY "{'vpc_id':'$made','internet_gateway_id':'$other'}"
#define RESTIC         "'plan':{'repository':'/backups','secret':'db'}"

/* ---- what workers and the leader would do before a request */

/* Report that the task $made is running. */
static inline void start_task(void)
{
    scope(text_free) char *id = mem_string(strrchr(expanded("$made"), '/') + 1);
    scope(task_record_free) State__Task *task = NULL;
    Command__ReportTasks body = COMMAND__REPORT_TASKS__INIT;
    Command__TaskReport report = COMMAND__TASK_REPORT__INIT;
    State__Container container = STATE__CONTAINER__INIT;
    uint64_t seq;

    ck_assert(table_task_seq(txn, id, &seq) == 0 && table_task(txn, seq, &task) == 0);
    container.name = "Main";
    container.state = report.state = STATE__TASK_STATE__TASK_RUNNING;
    report.task_id = id;
    report.containers = &(State__Container *){&container};
    report.n_containers = 1;
    body.worker_seq = task->worker_seq;
    body.session = 1;
    body.reports = &(Command__TaskReport *){&report};
    body.n_reports = 1;
    APPLY(REPORT_TASKS, report_tasks, &body);
}

/* Mark the certificate $made as issued. */
static inline void issue_certificate(void)
{
    scope(certificate_order_record_free) State__CertificateOrder *order = NULL;

    ck_assert(order_find(txn, strrchr(expanded("$made"), '/') + 1, &order) == 0 && order);
    order->issued_count = 1;
    ck_assert_int_eq(table_put(txn, &certificate_order_table, order), 0);
}

/* Move all traffic to the fixtures' CodeDeploy deployment. */
static inline void shift_traffic(void)
{
    scope(service_record_free) State__Service *service = NULL;
    Command__NoteService body = COMMAND__NOTE_SERVICE__INIT;
    Command__ShiftStep step = COMMAND__SHIFT_STEP__INIT;

    ck_assert_int_eq(table_service_by_name(txn, 1, "shop", &service), 0);
    step.from_step = 1;
    step.stage = STATE__SHIFT_STAGE__SHIFT_BAKE_TIME;
    step.production = step.test = SHARE_ALL;
    body.service_seq = service->seq;
    body.shift = &step;
    APPLY(NOTE_SERVICE, note_service, &body);
}

/* ---- the requests */

static const struct request_case {
    const char *service, *operations; /* Operations are separated by spaces. */
    const char *members;              /* These override the members in access_rows.h. */
    struct fixture before[4];         /* Performed first. */
    void (*prepare)(void);            /* Called after those. May be NULL. */
    const char *refusal; /* Part of the error, for an operation that always returns one. */
} request_cases[] = {
    {"acm",
     "RenewCertificate",
     "{'certificate_arn':'$made'}",
     {{"acm:RequestCertificate", NULL, "made", "CertificateArn"}},
     issue_certificate},

    {"autoscaling", "CreateLaunchConfiguration", .members = "{'launch_configuration_name':'new'}"},
    {"autoscaling", "DeleteLaunchConfiguration", .members = "{'launch_configuration_name':'c0'}"},
    {"iam", "RemoveRoleFromInstanceProfile", NULL, {{"iam:AddRoleToInstanceProfile"}}},

    {"application-autoscaling", "DeleteScalingPolicy", .members = "{'policy_name':'p0'}"},
    {"application-autoscaling", "DeleteScheduledAction",
     .members = "{'scheduled_action_name':'s0'}"},
    {"application-autoscaling",
     "TagResource UntagResource ListTagsForResource",
     "{'resource_arn':'$made'}",
     {NEW_SERVICE("'desired_count':0"),
      {"application-autoscaling:RegisterScalableTarget",
       "{'resource_id':'service/default/new','min_capacity':0,'max_capacity':1}", "made",
       "ScalableTargetARN"}}},

    {"cais", "DrainWorker ActivateWorker", .members = "{'name':'large-1'}"},
    {"cais", "RevokeToken", "{'id':'$made'}", {{"cais:ListTokens", NULL, "made", "tokens.0.id"}}},
    {"cais", "BackupVolume RestoreVolume", .members = "{'replace':true," RESTIC "}"},
    {"cais", "CancelVolumeJob", NULL, {{"cais:MoveVolume"}}},
    {"cais", "RemoveAddress", NULL, {{"cais:AddAddress"}}},
    {"cais", "RemoveWorker", .members = "{'name':'large-1','force':true}"},
    {"cais", "SetZone", .members = "{'name':'us-east-1a','status':'FENCED'}"},
    {"cais", "RecordBucketSetting",
     .members = "{'bucket':'web','name':'acl','document':'private'}"},
    {"cais", "RecordImage",
     .members =
         "{'repository_name':'web','image_tag':'t1','image_digest':'sha256:" HEX32 HEX32 "'}"},

    {"cloudwatch", "PutCompositeAlarm",
     .members = "{'alarm_name':'new','alarm_rule':'OK(hot) OR OK(a1)'}"},
    {"cloudwatch",
     "GetDashboard DeleteDashboards ListDashboards",
     NULL,
     {{"cloudwatch:PutDashboard"}}},
    {"cloudwatch", "PutCompositeAlarm", .members = "{'alarm_name':'c0','alarm_rule':'TRUE'}"},
    {"cloudwatch",
     "PutCompositeAlarm",
     "{'alarm_name':'new','alarm_rule':'OK(top)'}",
     {{"cloudwatch:PutCompositeAlarm", "{'alarm_name':'new'}"},
      {"cloudwatch:PutCompositeAlarm", "{'alarm_name':'parent','alarm_rule':'OK(new)'}"}}},
    {"cloudwatch", "DeleteAlarms", .members = "{'alarm_names':['top']}"},
    {"cloudwatch", "SetAlarmState", .members = "{'state_value':'ALARM'}"},

    {"codedeploy", "CreateDeploymentGroup", NULL, {{"codedeploy:DeleteDeploymentGroup"}}},
    {"codedeploy", "CreateDeployment", NULL, {{"codedeploy:StopDeployment"}}},
    {"codedeploy", "ContinueDeployment", "{'deployment_wait_type':'TERMINATION_WAIT'}",
     .prepare = shift_traffic},
    {"codedeploy", "CreateApplication", .members = "{'application_name':'new'}"},

    {"ec2", "DeleteVpc AssociateVpcCidrBlock", "{'vpc_id':'$made'}", {NEW_VPC}},
    {"ec2", "AttachInternetGateway", OF_NEW_GATEWAY, {NEW_VPC, NEW_GATEWAY}},
    {"ec2",
     "DetachInternetGateway",
     OF_NEW_GATEWAY,
     {NEW_VPC, NEW_GATEWAY, {"ec2:AttachInternetGateway", OF_NEW_GATEWAY}}},
    {"ec2", "AssociateSubnetCidrBlock", .members = "{'ipv6_cidr_block':'$subnet_block'}"},
    {"ec2",
     "DisassociateSubnetCidrBlock",
     "{'association_id':'$other'}",
     {{"ec2:AssociateSubnetCidrBlock", "{'ipv6_cidr_block':'$subnet_block'}", "other",
       "Ipv6CidrBlockAssociation.AssociationId"}}},
    {"ec2",
     "ModifySecurityGroupRules",
     "{'security_group_rule':[{'security_group_rule_id':'$made','security_group_rule':{"
     "'ip_protocol':'-1','cidr_ipv4':'1.0.0.0/8'}}]}",
     {{"ec2:AuthorizeSecurityGroupIngress", NULL, "made",
       "SecurityGroupRuleSet.0.SecurityGroupRuleId"}}},
    {"ec2",
     "ReplaceNetworkAclAssociation",
     "{'association_id':'$made'}",
     {{"ec2:DescribeNetworkAcls",
       "{'filter':[{'name':'association.subnet-id','value':['$subnet']}]}", "made",
       "NetworkAclSet.0.AssociationSet.0.NetworkAclAssociationId"}}},
    {"ec2", "DeleteSecurityGroup", .members = NULL},
    {"ec2",
     "DeleteRouteTable",
     "{'route_table_id':'$made'}",
     {{"ec2:CreateRouteTable", NULL, "made", "RouteTable.RouteTableId"}}},
    {"ec2",
     "DeleteInternetGateway",
     "{'internet_gateway_id':'$made'}",
     {{"ec2:CreateInternetGateway", NULL, "made", "InternetGateway.InternetGatewayId"}}},
    {"ec2",
     "ReleaseAddress CreateNatGateway",
     "{'allocation_id':'$made'}",
     {{"ec2:AllocateAddress", NULL, "made", "AllocationId"}}},
    {"ec2", "DisassociateAddress", .refusal = "The association ID"},
    {"ec2", "DetachVpnGateway", NULL, {{"ec2:AttachVpnGateway"}}},
    {"ec2", "ReplaceRoute DeleteRoute", NULL, {{"ec2:CreateRoute"}}},
    {"ec2", "ReplaceNetworkAclEntry DeleteNetworkAclEntry", NULL, {{"ec2:CreateNetworkAclEntry"}}},
    {"ec2", "AuthorizeSecurityGroupEgress", NULL, {{"ec2:RevokeSecurityGroupEgress"}}},
    {"ec2",
     "RevokeSecurityGroupIngress UpdateSecurityGroupRuleDescriptionsIngress",
     NULL,
     {{"ec2:AuthorizeSecurityGroupIngress"}}},
    {"ec2", "DeleteSubnet", "{'subnet_id':'$made'}", {NEW_SUBNET}},

    {"route53",
     "DeleteHostedZone",
     "{'id':'$made'}",
     {{"route53:CreateHostedZone", NULL, "made", "HostedZone.Id"}}},
    {"route53",
     "AssociateVPCWithHostedZone",
     SECOND_VPC,
     {{"route53:CreateHostedZone", NULL, "made", "HostedZone.Id"}}},
    {"route53",
     "DisassociateVPCFromHostedZone",
     SECOND_VPC,
     {{"route53:CreateHostedZone", NULL, "made", "HostedZone.Id"},
      {"route53:AssociateVPCWithHostedZone", .request = SECOND_VPC}}},

    {"ecr", "CreateRepository", .members = "{'repository_name':'new'}"},
    {"ecr", "GetRepositoryPolicy DeleteRepositoryPolicy", NULL, {{"ecr:SetRepositoryPolicy"}}},
    {"ecr", "GetLifecyclePolicy DeleteLifecyclePolicy", NULL, {{"ecr:PutLifecyclePolicy"}}},
    {"ecr", "DeleteRepository", .members = "{'force':true}"},

    {"ecs", "CreateService", .members = "{'service_name':'new'}"},
    {"ecs", "CreateCluster", .members = "{'cluster_name':'new'}"},
    {"ecs", "CreateCapacityProvider",
     .members = "{'name':'new','auto_scaling_group_provider':{'auto_scaling_group_arn':'new'}}"},
    {"ecs", "DeleteTaskDefinitions", NULL, {{"ecs:DeregisterTaskDefinition"}}},
    {"ecs", "DeregisterContainerInstance",
     .members = "{'container_instance':'" LARGE_WORKER "','force':true}"},
    {"ecs", "CreateExpressGatewayService", .members = "{'service_name':'new'," NO_DEFINITION "}"},
    {"ecs",
     "UpdateExpressGatewayService DescribeExpressGatewayService DeleteExpressGatewayService",
     "{'service_arn':'" ARN "service/default/new'," NO_DEFINITION "}",
     {{"ecs:CreateExpressGatewayService", "{'service_name':'new'," NO_DEFINITION "}"}}},
    {"ecs",
     "DescribeServiceDeployments StopServiceDeployment DescribeServiceRevisions",
     "{'service_deployment_arn':'$made','service_deployment_arns':['$made'],"
     "'service_revision_arns':['$other'],'stop_type':'ABORT'}",
     {{"ecs:UpdateService", "{'desired_count':null}"},
      {"ecs:ListServiceDeployments", NULL, "made", "serviceDeployments.0.serviceDeploymentArn"},
      {"ecs:ListServiceDeployments", NULL, "other",
       "serviceDeployments.0.targetServiceRevisionArn"}}},
    {"ecs",
     "ContinueServiceDeployment",
     "{'service_deployment_arn':'$made','hook_id':'$other'}",
     {{"ecs:UpdateService",
       "{'desired_count':null,'deployment_configuration':{'strategy':'BLUE_GREEN',"
       "'bake_time_in_minutes':1,'lifecycle_hooks':[{'target_type':'PAUSE',"
       "'lifecycle_stages':['RECONCILE_SERVICE','PRE_SCALE_UP']}]}}"},
      {"ecs:ListServiceDeployments", NULL, "made", "serviceDeployments.0.serviceDeploymentArn"},
      {"ecs:DescribeServiceDeployments", "{'service_deployment_arns':['$made']}", "other",
       "serviceDeployments.0.lifecycleHookDetails.0.hookId"}}},
    {"ecs",
     "ExecuteCommand",
     "{'task':'$made'}",
     {{"ecs:RunTask", "{'enable_execute_command':true}", "made", "tasks.0.taskArn"}},
     start_task},
    {"ecs", "DeleteAttributes", NULL, {{"ecs:PutAttributes"}}},
    {"ecs", "DeleteService", .members = "{'force':true}"},
    {"ecs", "DeleteCluster", .members = "{'cluster':'c1'}"},
    {"ecs", "RunTask", .members = "{'task_definition':'web:1','count':10}"},
    {"ecs", "UpdateTaskProtection GetTaskProtection", .members = "{'tasks':['" SERVICE_TASK "']}"},
    {"ecs",
     "PutClusterCapacityProviders",
     NULL,
     {{"ecs:PutClusterCapacityProviders", "{'capacity_providers':['FARGATE','pool']}"}}},
    {"ecs", "CreateTaskSet", "{'service':'new'}", {EXTERNAL}},
    {"ecs",
     "UpdateTaskSet DeleteTaskSet DescribeTaskSets UpdateServicePrimaryTaskSet",
     "{'service':'new','task_set':'$set','task_sets':['$set'],'primary_task_set':'$set','force':"
     "true}",
     {EXTERNAL, TASK_SET}},

    {"elasticloadbalancing", "CreateLoadBalancer", .members = "{'security_groups':null}"},
    {"elasticloadbalancing",
     "DeleteTargetGroup",
     "{'target_group_arn':'$made'}",
     {{"elasticloadbalancing:CreateTargetGroup", NULL, "made", "TargetGroups.0.TargetGroupArn"}}},
    {"elasticloadbalancing", "RegisterTargets", .members = NULL},
    {"elasticloadbalancing", "RegisterTargets", .members = "{'targets':[{'id':'large-1'}]}"},
    {"elasticloadbalancing", "SetSecurityGroups",
     .members = "{'security_groups':['" DEFAULT_GROUP_ID "']}"},
    {"elasticloadbalancing",
     "AddListenerCertificates",
     NULL,
     {{"elasticloadbalancing:ModifyListener",
       "{'protocol':'HTTPS','port':443,'certificates':[{'certificate_arn':'$certificate'}]}"}}},
    {"elasticloadbalancing", "ModifyListener", .members = "{'port':82}"},

    {"events",
     "DeleteRule",
     "{'name':'r1'}",
     {{"events:RemoveTargets", "{'rule':'r1','ids':['t1']}"}}},
    {"events", "PutTargets", .members = "{'rule':'r1'}"},
    {"events", "RemoveTargets", .members = "{'ids':['t0','t1','t2','t3','t4']}"},
    {"events",
     "UpdateConnection DeleteConnection DescribeConnection CreateApiDestination",
     "{'connection_arn':'$made'}",
     {CONNECTION}},
    {"events",
     "UpdateApiDestination DeleteApiDestination DescribeApiDestination",
     "{'connection_arn':'$made'}",
     {CONNECTION, {"events:CreateApiDestination", "{'connection_arn':'$made'}"}}},

    {"iam", "DeleteUserPolicy GetUserPolicy DeleteUserPermissionsBoundary",
     .members = "{'user_name':'u1'}"},
    {"iam", "DeleteRolePolicy GetRolePolicy", .members = "{'role_name':'r1'}"},
    {"iam", "DeleteGroupPolicy GetGroupPolicy", NULL, {{"iam:PutGroupPolicy"}}},
    {"iam", "DetachUserPolicy", NULL, {{"iam:AttachUserPolicy"}}},
    {"iam", "DetachGroupPolicy", NULL, {{"iam:AttachGroupPolicy"}}},
    {"iam", "DetachRolePolicy", NULL, {{"iam:AttachRolePolicy"}}},
    {"iam", "DeleteRolePermissionsBoundary", NULL, {{"iam:PutRolePermissionsBoundary"}}},
    {"iam", "RemoveUserFromGroup", NULL, {{"iam:AddUserToGroup"}}},
    {"iam", "DeletePolicyVersion", "{'version_id':'v2'}", {{"iam:CreatePolicyVersion"}}},
    {"iam", "CreateUser CreateGroup CreateRole CreatePolicy",
     .members = "{'user_name':'new','group_name':'new','role_name':'new','policy_name':'new'}"},
    {"iam",
     "DeleteServiceLinkedRole",
     "{'role_name':'AWSServiceRoleForECS'}",
     {{"iam:CreateServiceLinkedRole"}}},
    {"iam", "GetLoginProfile DeleteLoginProfile", .refusal = "Cais has no passwords"},
    {"iam", "DeleteUser", .members = "{'user_name':'trusted'}"},
    {"iam", "CreateOpenIDConnectProvider",
     .members = "{'url':'https://new.test','client_id_list':['c']}"},
    {"iam", "UpdateUser", .members = "{'user_name':'trusted','new_user_name':'new'}"},
    {"iam", "UpdateUser", .members = "{'user_name':'u1','new_user_name':'new'}"},
    {"iam", "UpdateGroup", .members = "{'group_name':'g0','new_group_name':'new'}"},

    {"elasticfilesystem",
     "DeleteFileSystem CreateMountTarget",
     NULL,
     {{"elasticfilesystem:DeleteMountTarget"}}},
    {"elasticfilesystem",
     "DescribeFileSystemPolicy",
     NULL,
     {{"elasticfilesystem:PutFileSystemPolicy"}}},

    {"logs", "CreateLogGroup", .members = "{'log_group_name':'new'}"},
    {"logs", "DeleteMetricFilter", NULL, {{"logs:PutMetricFilter"}}},

    {"rds", "RestoreDBInstanceFromDBSnapshot", .members = "{'db_snapshot_identifier':'s1'}"},
    {"rds", "RestoreDBInstanceToPointInTime",
     .members = "{'source_db_instance_identifier':null,'source_dbi_resource_id':'db-1'}"},
    {"rds", "DeleteDBInstance", .members = "{'db_instance_identifier':'d1'}"},
    {"rds", "DescribeDBInstances DescribeDBSnapshots",
     .members = "{'db_instance_identifier':null,'db_snapshot_identifier':null}"},
    {"rds",
     "DeleteDBParameterGroup",
     "{'db_parameter_group_name':'new'}",
     {{"rds:CreateDBParameterGroup"}}},

    {"scheduler", "CreateScheduleGroup", .members = "{'name':'new'}"},
    {"scheduler", "UpdateSchedule DeleteSchedule GetSchedule", .members = "{'name':'s1'}"},

    {"secretsmanager", "CreateSecret", .members = "{'name':'new'}"},
    {"secretsmanager",
     "UpdateSecretVersionStage",
     "{'move_to_version_id':'$made'}",
     {{"secretsmanager:GetSecretValue", NULL, "made", "VersionId"}}},
    {"servicediscovery",
     "DeleteNamespace",
     "{'id':'$made'}",
     {{"servicediscovery:CreateHttpNamespace", "{'name':'new'}", "other", "OperationId"},
      {"servicediscovery:GetOperation", "{'operation_id':'$other'}", "made",
       "Operation.Targets.NAMESPACE"}}},
    {"servicediscovery",
     "UpdateInstanceCustomHealthStatus",
     "{'service_id':'$made'}",
     {{"servicediscovery:CreateService", "{'health_check_custom_config':{'failure_threshold':1}}",
       "made", "Service.Id"},
      {"servicediscovery:RegisterInstance", "{'service_id':'$made'}"}}},
    {"servicediscovery", "DeregisterInstance GetInstance", .members = "{'instance_id':'i1'}"},
    {"servicediscovery",
     "DeleteService",
     "{'id':'$made'}",
     {{"servicediscovery:CreateService", NULL, "made", "Service.Id"}}},
    {"ssm", "PutParameter", .members = "{'name':'/new'}"},

    {"sns", "Publish", .members = NULL},
    {"sns", "Publish", .members = "{'topic_arn':'" AWS("sns") "t0','message':'$order'}"},
    {"sns", "Publish", .members = "{'topic_arn':'" AWS("sns") "t1','message':'$numbers'}"},

    {"sqs", "CreateQueue", .members = "{'queue_name':'new'}"},
    {"sqs", "StartMessageMoveTask", TO_NEW_QUEUE, {DEAD_LETTERS}},
    {"sqs",
     "CancelMessageMoveTask",
     "{'task_handle':'$made'}",
     {DEAD_LETTERS, {"sqs:StartMessageMoveTask", TO_NEW_QUEUE, "made", "TaskHandle"}}},
    {"sqs", "RemovePermission", NULL, {{"sqs:AddPermission"}}},
    {"sqs", "ReceiveMessage", .members = "{'max_number_of_messages':10}"},
    {"sqs",
     "DeleteMessage ChangeMessageVisibility DeleteMessageBatch ChangeMessageVisibilityBatch",
     "{'receipt_handle':'$made','entries':[{'id':'1','receipt_handle':'$made','visibility_timeout':"
     "1}]}",
     {RECEIVED}},

    {"sts",
     "AssumeRoleWithWebIdentity",
     "{'web_identity_token':'" WEB_TOKEN "'}",
     {{"iam:AddClientIDToOpenIDConnectProvider"}}},
};
