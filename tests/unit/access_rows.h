/*
 * What each operation needs of policies, after AWS's service authorization reference, with a
 * request about the resources of access_world.h. A new operation needs a place in a row.
 */
#pragma once

#include "tests/unit/access_world.h"

#define SOME_POLICY                                                                                \
    "'{\\'Statement\\':{\\'Effect\\':\\'Allow\\',\\'Principal\\':\\'*\\',\\'Action\\':\\'none:*"   \
    "\\',\\'Resource\\':\\'*\\'}}'"
#define SOME_LIFECYCLE                                                                             \
    "'{\\'rules\\':[{\\'rulePriority\\':1,\\'action\\':{\\'type\\':\\'expire\\'},\\'selection\\':" \
    "{\\'tagStatus\\':\\'any\\',\\'"                                                               \
    "countType\\':\\'imageCountMoreThan\\',\\'countNumber\\':9}}]}'"
#define SOME_DIGEST "'sha256:0a1b0a1b0a1b0a1b0a1b0a1b0a1b0a1b0a1b0a1b0a1b0a1b0a1b0a1b0a1b0a1b'"

enum { UNTAGGED, TAGGED };

struct access_row {
    const char *operations; /* With blanks between them, as in the next lists. */
    /* Patterns of the ARNs that have to be allowed. NULL: everybody may call these, or they are no
     * plain calls (tests/e2e/test_remote.py, test_backup.py). */
    const char *resources;
    bool tagged;         /* Is one of them there, with the tag env=prod? */
    const char *members; /* Of the request, in place of those of the API; NULL: none. */
    const char *also;    /* Other actions that the request needs. */
    const char *action;  /* NULL: the operation's own. */
};

static const struct access_row acm_rows[] = {
    {"DeleteCertificate AddTagsToCertificate RemoveTagsFromCertificate DescribeCertificate "
     "GetCertificate ListTagsForCertificate RenewCertificate",
     "$certificate", .tagged = TAGGED},
    {"ImportCertificate", AWS("acm") "certificate/*", UNTAGGED,
     .members = "{'certificate_arn':null}"},
    {"RequestCertificate", AWS("acm") "certificate/*", UNTAGGED,
     .members = "{'domain_name':'example.com'}"},
    {"ListCertificates", "*", .tagged = UNTAGGED},
};

static const struct access_row autoscaling_rows[] = {
    {"RegisterScalableTarget PutScalingPolicy PutScheduledAction", "$scaled", TAGGED,
     .also = "ecs:DescribeServices ecs:UpdateService"},
    {"DeregisterScalableTarget DeleteScalingPolicy DeleteScheduledAction TagResource UntagResource "
     "ListTagsForResource",
     "$scaled", .tagged = TAGGED},
    {"GetPredictiveScalingForecast", "*", UNTAGGED,
     .members = "{'start_time':1,'end_time':2000000000}"},
    {"DescribeScalableTargets DescribeScalingPolicies DescribeScalingActivities "
     "DescribeScheduledActions",
     "*", .tagged = UNTAGGED},
};

static const struct access_row asg_rows[] = {
    {"CreateAutoScalingGroup", AWS("autoscaling") "autoScalingGroup:*:autoScalingGroupName/new",
     UNTAGGED, .members = "{'auto_scaling_group_name':'new'}"},
    {"UpdateAutoScalingGroup DeleteAutoScalingGroup SetDesiredCapacity SuspendProcesses "
     "ResumeProcesses EnableMetricsCollection DisableMetricsCollection CreateOrUpdateTags "
     "DeleteTags SetInstanceProtection TerminateInstanceInAutoScalingGroup "
     "AttachLoadBalancerTargetGroups DetachLoadBalancerTargetGroups",
     AWS("autoscaling") "autoScalingGroup:*:autoScalingGroupName/fleet", .tagged = TAGGED},
    {"CreateLaunchConfiguration DeleteLaunchConfiguration",
     AWS("autoscaling") "launchConfiguration:*:launchConfigurationName/old", .tagged = UNTAGGED},
    {"DescribeAutoScalingGroups DescribeLaunchConfigurations DescribeScalingActivities "
     "DescribeLoadBalancerTargetGroups",
     "*", .tagged = UNTAGGED},
};

static const struct access_row cais_rows[] = {
    {"ListManagers RemoveManager TransferLeadership PromoteManager DemoteManager ListTokens "
     "ListAccessKeys ListWorkers DrainWorker ActivateWorker RemoveWorker ListZones SetZone "
     "ListEvents GetOverview ListTaskSummaries GetCost GetPrices PutPrices FindTaskLogs "
     "ListBackups",
     "*", .tagged = UNTAGGED},
    {"InspectManagers", "*", .tagged = UNTAGGED},
    {"InspectState", "*", .tagged = UNTAGGED},
    {"ListServiceConditions", "*", .tagged = UNTAGGED},
    {"ListAddresses", "*", .tagged = UNTAGGED},
    {"AddAddress RemoveAddress", "*", UNTAGGED, .members = "{'address':'192.168.1.100'}"},
    {"ListVolumes ListVolumeStates ListWaits", "*", .tagged = UNTAGGED},
    {"DescribeVolume", "*", UNTAGGED, .members = "{'name':'data'}"},
    {"RevokeToken", "*", UNTAGGED, .members = "{'id':'01234567'}"},
    {"RemoveVolume", "*", UNTAGGED, .members = "{'name':'data'}"},
    {"MoveVolume CancelVolumeJob", "*", UNTAGGED, .members = "{'name':'data'}"},
    {"BackupVolume RestoreVolume", "*", UNTAGGED, .members = "{'name':'data','plan':{'keep':1}}",
     .also = "iam:CreateUser iam:AttachUserPolicy iam:CreateAccessKey"},
    {"UpdateSettings", "*", UNTAGGED, .members = "{'unset':['notify']}",
     .also = "iam:CreateUser iam:AttachUserPolicy iam:CreateAccessKey"},
    {"CreateToken RotateToken CreateAccessKey ListSettings", "*", UNTAGGED,
     .also = "iam:CreateUser iam:AttachUserPolicy iam:CreateAccessKey"},
    {"ExportRecoveryKey", "*", UNTAGGED,
     .also = "iam:CreateUser iam:AttachUserPolicy iam:CreateAccessKey"},
    {"DeleteAccessKey", "*", UNTAGGED, .also = "iam:DeleteAccessKey"},
    {"GetTaskOutput", ARN "task/default/*", TAGGED, .members = "{'tasks':[{'task':'$task_id'}]}",
     .action = "logs:GetLogEvents"},
#define IN_COMPOSE_A                                                                               \
    AWS("ecr")                                                                                     \
    "repository/compose/a", UNTAGGED,                                                              \
        .members = "{'repository_name':'compose/a','size':1,'image_digest':" SOME_DIGEST           \
                   ",'blob':" SOME_DIGEST "}"
    {"FindMissingBlobs UploadBlobPart RecordStoredImage", IN_COMPOSE_A, .action = "ecr:PutImage"},
    {"ExpireImage", IN_COMPOSE_A, .action = "ecr:BatchDeleteImage"},
    {"DescribeReadiness", "*", .tagged = UNTAGGED},
    {"DescribeMachine RebootMachine", NULL, .tagged = UNTAGGED},
    {"CheckAccess", NULL, .tagged = UNTAGGED},
    {"ReadTaskLogs ExecInTask ListTaskUsage CheckWorker Backup RecordImage RecordBucketSetting",
     NULL, .tagged = UNTAGGED},
};

static const struct access_row cloudtrail_rows[] = {
    {"LookupEvents", "*", .tagged = UNTAGGED},
};

static const struct access_row cloudwatch_rows[] = {
    {"PutDashboard GetDashboard DeleteDashboards", "arn:aws:cloudwatch::000000000000:dashboard/web",
     UNTAGGED,
     .members = "{'dashboard_name':'web','dashboard_names':['web'],'dashboard_body':'{\\'widgets\\'"
                ":[]}'}"},
    {"ListDashboards", "*", .tagged = UNTAGGED},
    {"PutMetricAlarm PutCompositeAlarm DeleteAlarms SetAlarmState EnableAlarmActions "
     "DisableAlarmActions DescribeAlarms DescribeAlarmHistory TagResource UntagResource "
     "ListTagsForResource",
     AWS("cloudwatch") "alarm:hot", .tagged = TAGGED},
    {"PutMetricData ListMetrics GetMetricStatistics GetMetricData DescribeAlarmsForMetric", "*",
     .tagged = UNTAGGED},
};

static const struct access_row codedeploy_rows[] = {
    {"CreateApplication UpdateApplication DeleteApplication GetApplication BatchGetApplications "
     "ListDeploymentGroups TagResource UntagResource ListTagsForResource",
     AWS("codedeploy") "application:shop", .tagged = TAGGED},
    {"CreateDeploymentGroup UpdateDeploymentGroup CreateDeployment",
     AWS("codedeploy") "deploymentgroup:shop/one", TAGGED, .also = "iam:PassRole"},
    {"DeleteDeploymentGroup GetDeploymentGroup BatchGetDeploymentGroups StopDeployment "
     "ContinueDeployment GetDeployment BatchGetDeployments ListDeployments GetDeploymentTarget "
     "ListDeploymentTargets BatchGetDeploymentTargets",
     AWS("codedeploy") "deploymentgroup:shop/one", .tagged = TAGGED},
    {"GetDeploymentConfig", AWS("codedeploy") "deploymentconfig:CodeDeployDefault.ECSAllAtOnce",
     UNTAGGED, .members = "{'deployment_config_name':'CodeDeployDefault.ECSAllAtOnce'}"},
    {"ListApplications ListDeploymentConfigs", "*", .tagged = UNTAGGED},
};

static const struct access_row ec2_rows[] = {
    {"DescribeVpcs DescribeSubnets DescribeInternetGateways DescribeEgressOnlyInternetGateways "
     "DescribeVpnGateways "
     "DescribeAddresses DescribeNatGateways DescribeRouteTables DescribeSecurityGroups "
     "DescribeSecurityGroupRules DescribeNetworkAcls DescribeTags DescribeAddressesAttribute "
     "DescribeAvailabilityZones DescribeNetworkInterfaces",
     "*", UNTAGGED,
     .members = "{'vpc_id':null,'subnet_id':null,'internet_gateway_id':null,'route_table_id':null,'"
                "group_id':null,'network_acl_id':null,'allocation_id':null}"},
    {"CreateVpc", AWS("ec2") "vpc/*", .tagged = UNTAGGED},
    {"DescribeVpcAttribute", AWS("ec2") "vpc/*", TAGGED,
     .members = "{'attribute':'enableDnsSupport'}"},
    {"DeleteVpc CreateTags DeleteTags", AWS("ec2") "vpc/*", .tagged = TAGGED},
    {"ModifyVpcAttribute", AWS("ec2") "vpc/*", TAGGED,
     .members = "{'enable_dns_hostnames':{'value':true}}"},
    {"AssociateVpcCidrBlock", AWS("ec2") "vpc/*", TAGGED,
     .members = "{'cidr_block':null,'amazon_provided_ipv6_cidr_block':true}"},
    {"DisassociateVpcCidrBlock", AWS("ec2") "vpc/*", TAGGED,
     .members = "{'association_id':'$vpc_block'}"},
    {"CreateSubnet", AWS("ec2") "subnet/* " AWS("ec2") "vpc/*", .tagged = TAGGED},
    {"DeleteSubnet", AWS("ec2") "subnet/*", .tagged = TAGGED},
    {"ModifySubnetAttribute", AWS("ec2") "subnet/*", TAGGED,
     .members = "{'map_public_ip_on_launch':{'value':true}}"},
    {"AssociateSubnetCidrBlock", AWS("ec2") "subnet/*", TAGGED,
     .members = "{'ipv6_cidr_block':'fd00::/64'}"},
    {"DisassociateSubnetCidrBlock", AWS("ec2") "subnet/*", .tagged = TAGGED},
    {"CreateInternetGateway", AWS("ec2") "internet-gateway/*", .tagged = UNTAGGED},
    {"AttachInternetGateway DetachInternetGateway",
     AWS("ec2") "internet-gateway/* " AWS("ec2") "vpc/*", .tagged = TAGGED},
    {"DeleteInternetGateway", AWS("ec2") "internet-gateway/*", .tagged = TAGGED},
    {"CreateEgressOnlyInternetGateway",
     AWS("ec2") "egress-only-internet-gateway/* " AWS("ec2") "vpc/*", .tagged = TAGGED},
    {"DeleteEgressOnlyInternetGateway", AWS("ec2") "egress-only-internet-gateway/*", TAGGED,
     .members = "{'egress_only_internet_gateway_id':'$egress'}"},
    {"CreateVpnGateway", AWS("ec2") "vpn-gateway/*", .tagged = UNTAGGED},
    {"AttachVpnGateway DetachVpnGateway", AWS("ec2") "vpn-gateway/* " AWS("ec2") "vpc/*", TAGGED,
     .members = "{'vpn_gateway_id':'$vpn'}"},
    {"DeleteVpnGateway", AWS("ec2") "vpn-gateway/*", TAGGED,
     .members = "{'vpn_gateway_id':'$vpn'}"},
    {"AllocateAddress", AWS("ec2") "elastic-ip/*", .tagged = UNTAGGED},
    {"ReleaseAddress", AWS("ec2") "elastic-ip/*", .tagged = TAGGED},
    {"DisassociateAddress", "*", UNTAGGED, .members = "{'association_id':'eipassoc-1'}"},
    {"CreateNatGateway",
     AWS("ec2") "natgateway/* " AWS("ec2") "subnet/* " AWS("ec2") "elastic-ip/*", TAGGED,
     .members = "{'vpc_id':null}"},
    {"DeleteNatGateway", AWS("ec2") "natgateway/*", TAGGED, .members = "{'nat_gateway_id':'$nat'}"},
    {"DescribeRegions DescribeVpcEndpoints DescribeVpcEndpointServices DescribePrefixLists", "*",
     .tagged = UNTAGGED},
    {"CreateVpcEndpoint",
     AWS("ec2") "vpc-endpoint/* " AWS("ec2") "vpc/* " AWS("ec2") "route-table/*", TAGGED,
     .members = "{'service_name':'com.amazonaws.us-east-1.s3','subnet_id':null,'route_table_id':['$"
                "table']}"},
    {"ModifyVpcEndpoint", AWS("ec2") "vpc-endpoint/*", TAGGED,
     .members = "{'vpc_endpoint_id':'$vpce'}"},
    {"DeleteVpcEndpoints", AWS("ec2") "vpc-endpoint/*", TAGGED,
     .members = "{'vpc_endpoint_id':['$vpce']}"},
    {"CreateRouteTable", AWS("ec2") "route-table/* " AWS("ec2") "vpc/*", .tagged = TAGGED},
    {"DeleteRouteTable CreateRoute ReplaceRoute DeleteRoute", AWS("ec2") "route-table/*",
     .tagged = TAGGED},
    {"AssociateRouteTable ReplaceRouteTableAssociation",
     AWS("ec2") "route-table/* " AWS("ec2") "subnet/*", TAGGED, .members = "{'gateway_id':null}"},
    {"DisassociateRouteTable", AWS("ec2") "subnet/*", .tagged = TAGGED},
    {"CreateSecurityGroup", AWS("ec2") "security-group/* " AWS("ec2") "vpc/*", TAGGED,
     .members = "{'group_name':'db','group_description':'d'}"},
    {"DeleteSecurityGroup AuthorizeSecurityGroupIngress AuthorizeSecurityGroupEgress "
     "RevokeSecurityGroupIngress RevokeSecurityGroupEgress "
     "UpdateSecurityGroupRuleDescriptionsIngress UpdateSecurityGroupRuleDescriptionsEgress",
     AWS("ec2") "security-group/*", .tagged = TAGGED},
    {"ModifySecurityGroupRules", AWS("ec2") "security-group/*", TAGGED,
     .members = "{'security_group_rule':[{'security_group_rule_id':'sgr-1','security_group_rule':{'"
                "ip_protocol':'-1','cidr_ipv4':'0.0.0.0/0'}}]}"},
    {"CreateLaunchTemplate", AWS("ec2") "launch-template/*", UNTAGGED,
     .members = "{'launch_template_name':'new','launch_template_data':{'image_id':'ami-1'}}"},
    {"CreateLaunchTemplateVersion ModifyLaunchTemplate DeleteLaunchTemplate",
     AWS("ec2") "launch-template/lt-*", TAGGED, .members = LAUNCH_TEMPLATE},
    {"DescribeLaunchTemplateVersions", "*", UNTAGGED, .members = LAUNCH_TEMPLATE},
    {"ImportKeyPair", AWS("ec2") "key-pair/new", UNTAGGED, .members = KEY_PAIR("new")},
    {"DeleteKeyPair", AWS("ec2") "key-pair/ann", TAGGED, .members = KEY_PAIR("ann")},
    {"DescribeLaunchTemplates DescribeKeyPairs DescribeImages", "*", .tagged = UNTAGGED},
    {"RunInstances",
     AWS("ec2") "instance/* arn:aws:ec2:us-east-1::image/ami-1 " AWS("ec2") "subnet/* " AWS(
         "ec2") "security-group/*",
     TAGGED, .members = NEW_INSTANCE},
    {"DescribeInstanceAttribute ModifyInstanceAttribute", AWS("ec2") "instance/i-*", TAGGED,
     .members =
         "{'instance_id':'$machine','attribute':'userData','disable_api_stop':{'value':true}}"},
    {"TerminateInstances", AWS("ec2") "instance/i-*", TAGGED,
     .members = "{'instance_id':['$machine']}"},
    {"DescribeInstances DescribeInstanceTypes", "*", UNTAGGED,
     .members = "{'instance_id':null,'instance_type':['t3.large']}"},
    {"CreateNetworkAcl", AWS("ec2") "network-acl/* " AWS("ec2") "vpc/*", .tagged = TAGGED},
    {"DeleteNetworkAcl CreateNetworkAclEntry ReplaceNetworkAclEntry DeleteNetworkAclEntry",
     AWS("ec2") "network-acl/*", .tagged = TAGGED},
    {"ReplaceNetworkAclAssociation", AWS("ec2") "network-acl/* " AWS("ec2") "subnet/*",
     .tagged = TAGGED},
};

static const struct access_row ecr_rows[] = {
    {"SetRepositoryPolicy GetRepositoryPolicy DeleteRepositoryPolicy PutLifecyclePolicy "
     "GetLifecyclePolicy DeleteLifecyclePolicy PutImageScanningConfiguration "
     "DescribeImageScanFindings",
     AWS("ecr") "repository/web", TAGGED,
     .members =
         "{'policy_text':" SOME_POLICY ",'lifecycle_policy_text':" SOME_LIFECYCLE
         ",'image_scanning_configuration':{'scan_on_push':true},'image_id':{'image_tag':'t1'}}"},
    {"CreateRepository DeleteRepository DescribeRepositories PutImageTagMutability TagResource "
     "UntagResource ListTagsForResource ListImages DescribeImages",
     AWS("ecr") "repository/web", .tagged = TAGGED},
    {"GetAuthorizationToken", "*", .tagged = UNTAGGED},
};

static const struct access_row ecs_rows[] = {
    {"CreateCluster DescribeClusters DeleteCluster ListContainerInstances "
     "DeregisterContainerInstance ListAttributes",
     ARN "cluster/default", .tagged = TAGGED},
    {"UpdateCluster UpdateClusterSettings", ARN "cluster/default", TAGGED,
     .members = "{'settings':[{'name':'containerInsights','value':'disabled'}]}"},
    {"PutClusterCapacityProviders", ARN "cluster/default", TAGGED,
     .members = "{'capacity_providers':[],'default_capacity_provider_strategy':[]}"},
    {"RegisterTaskDefinition", ARN "task-definition/app:*", UNTAGGED,
     .members = "{'family':'app','task_role_arn':'web'," CONTAINERS "}", .also = "iam:PassRole"},
    {"DeleteTaskDefinitions", ARN "task-definition/app:1", .tagged = TAGGED},
    {"RunTask StartTask", ARN "task-definition/app:1", TAGGED, .also = "iam:PassRole"},
    {"CreateCapacityProvider", ARN "capacity-provider/pool", TAGGED,
     .members = "{'cluster':null,'name':'pool','auto_scaling_group_provider':{'auto_scaling_group_"
                "arn':'pool'}}"},
    {"DescribeCapacityProviders UpdateCapacityProvider DeleteCapacityProvider",
     ARN "capacity-provider/pool", TAGGED,
     .members = "{'cluster':null,'name':'pool','capacity_provider':'pool','capacity_providers':['"
                "pool'],'auto_scaling_group_provider':{}}"},
    {"StopTask DescribeTasks GetTaskProtection UpdateTaskProtection TagResource UntagResource "
     "ListTagsForResource",
     "$task", .tagged = TAGGED},
    {"ExecuteCommand", "$task " ARN "cluster/default", TAGGED,
     .members = "{'command':'sh','interactive':true}"},
    {"ListTasks DescribeContainerInstances PutAttributes DeleteAttributes",
     ARN "container-instance/default/" ONE_WORKER, TAGGED, .members = "{'service_name':null}"},
    {"UpdateContainerInstancesState", ARN "container-instance/default/" ONE_WORKER, TAGGED,
     .members = "{'status':'DRAINING'}"},
    {"CreateService UpdateService", ARN "service/default/web", TAGGED,
     .members = "{'desired_count':1}", .also = "iam:PassRole"},
    {"CreateExpressGatewayService UpdateExpressGatewayService", ARN "service/default/web", TAGGED,
     .members = "{'task_definition_arn':'app','infrastructure_role_arn':'web'}",
     .also = "iam:PassRole"},
    {"DescribeServices DeleteService ListServiceDeployments UpdateServicePrimaryTaskSet "
     "DescribeExpressGatewayService DeleteExpressGatewayService",
     ARN "service/default/web", .tagged = TAGGED},
    {"DescribeServiceDeployments StopServiceDeployment ContinueServiceDeployment",
     ARN "service-deployment/default/web/1", .tagged = TAGGED},
    {"DescribeServiceRevisions", ARN "service-revision/default/web/1", .tagged = TAGGED},
    {"CreateTaskSet", ARN "task-set/default/web/*", TAGGED, .also = "iam:PassRole"},
    {"UpdateTaskSet DeleteTaskSet DescribeTaskSets", ARN "task-set/default/web/ecs-svc/1",
     .tagged = TAGGED},
    {"ListClusters ListTaskDefinitions ListTaskDefinitionFamilies DescribeTaskDefinition "
     "DeregisterTaskDefinition ListServices ListServicesByNamespace",
     "*", UNTAGGED, .members = "{'task_definition':'app:1','namespace':'town'}"},
    {"PutAccountSetting PutAccountSettingDefault DeleteAccountSetting ListAccountSettings", "*",
     UNTAGGED, .members = "{'name':'containerInsights','value':'disabled'}"},
};

static const struct access_row elasticloadbalancing_rows[] = {
    {"CreateLoadBalancer", AWS("elasticloadbalancing") "loadbalancer/app/new/*", UNTAGGED,
     .members = "{'name':'new'}"},
    {"CreateTargetGroup", AWS("elasticloadbalancing") "targetgroup/new/*", UNTAGGED,
     .members = "{'name':'new'}"},
    {"DeleteLoadBalancer SetSubnets SetSecurityGroups SetIpAddressType CreateListener "
     "DescribeLoadBalancerAttributes",
     "$balancer", .tagged = TAGGED},
    {"ModifyLoadBalancerAttributes", "$balancer", TAGGED,
     .members = "{'attributes':[{'key':'deletion_protection.enabled','value':'true'}]}"},
    {"ModifyTargetGroup DeleteTargetGroup RegisterTargets DeregisterTargets "
     "DescribeTargetGroupAttributes DescribeTargetHealth",
     "$group", .tagged = TAGGED},
    {"ModifyTargetGroupAttributes", "$group", TAGGED,
     .members = "{'attributes':[{'key':'stickiness.enabled','value':'false'}]}"},
    {"ModifyListener DeleteListener CreateRule DescribeListenerAttributes "
     "DescribeListenerCertificates",
     "$listener", .tagged = TAGGED},
    {"ModifyListenerAttributes", "$listener", TAGGED,
     .members = "{'attributes':[{'key':'routing.http.response.server.enabled','value':'true'}]}"},
    {"AddListenerCertificates RemoveListenerCertificates", "$listener", TAGGED,
     .members = "{'certificates':[{'certificate_arn':'$certificate'}]}"},
    {"ModifyRule DeleteRule SetRulePriorities AddTags RemoveTags DescribeTags", "$rule",
     .tagged = TAGGED},
    {"DescribeLoadBalancers DescribeTargetGroups DescribeListeners DescribeRules "
     "DescribeSSLPolicies DescribeAccountLimits",
     "*", .tagged = UNTAGGED},
};

static const struct access_row events_rows[] = {
    {"PutRule DeleteRule EnableRule DisableRule DescribeRule PutTargets RemoveTargets "
     "ListTargetsByRule TagResource UntagResource ListTagsForResource",
     AWS("events") "rule/daily", .tagged = TAGGED},
    {"PutEvents DescribeEventBus", AWS("events") "event-bus/default", UNTAGGED,
     .members = "{'name':null}"},
    {"CreateConnection UpdateConnection DeleteConnection DescribeConnection",
     AWS("events") "connection/daily", .tagged = UNTAGGED},
    {"CreateApiDestination UpdateApiDestination",
     AWS("events") "api-destination/daily " AWS("events") "connection/daily", .tagged = UNTAGGED},
    {"DeleteApiDestination DescribeApiDestination", AWS("events") "api-destination/daily",
     .tagged = UNTAGGED},
    {"ListRules ListRuleNamesByTarget TestEventPattern ListEventBuses ListConnections "
     "ListApiDestinations",
     "*", .tagged = UNTAGGED},
};

static const struct access_row fis_rows[] = {
    {"CreateExperimentTemplate",
     AWS("fis") "experiment-template/* " AWS("fis") "action/aws:fis:wait", UNTAGGED,
     .also = "iam:PassRole"},
    {"UpdateExperimentTemplate", "$template_arn " AWS("fis") "action/aws:fis:wait", TAGGED,
     .also = "iam:PassRole"},
    {"DeleteExperimentTemplate GetExperimentTemplate TagResource UntagResource ListTagsForResource",
     "$template_arn", .tagged = TAGGED},
    {"StartExperiment", "$template_arn " AWS("fis") "experiment/*", .tagged = TAGGED},
    {"StopExperiment GetExperiment ListExperimentResolvedTargets", AWS("fis") "experiment/*",
     TAGGED, .members = "{'id':'$experiment'}"},
    {"GetAction", AWS("fis") "action/aws:fis:wait", UNTAGGED, .members = "{'id':'aws:fis:wait'}"},
    {"GetSafetyLever UpdateSafetyLeverState", AWS("fis") "safety-lever/default", UNTAGGED,
     .members = "{'id':'default','state':{'status':'engaged','reason':'r'}}"},
    {"ListExperimentTemplates ListExperiments ListActions GetTargetResourceType "
     "ListTargetResourceTypes",
     "*", .tagged = UNTAGGED},
};

static const struct access_row iam_rows[] = {
    {"CreateOpenIDConnectProvider DeleteOpenIDConnectProvider GetOpenIDConnectProvider "
     "AddClientIDToOpenIDConnectProvider RemoveClientIDFromOpenIDConnectProvider "
     "UpdateOpenIDConnectProviderThumbprint TagOpenIDConnectProvider UntagOpenIDConnectProvider "
     "ListOpenIDConnectProviderTags",
     IAM_ARN "oidc-provider/ci.test", TAGGED,
     .members = "{'url':'https://ci.test','client_id':'c','provider_arn':'" IAM_ARN
                "oidc-provider/ci.test'}"},
    {"ListOpenIDConnectProviders", "*", .tagged = UNTAGGED},
    {"CreateUser UpdateUser DeleteUser GetUser PutUserPolicy DeleteUserPolicy AttachUserPolicy "
     "DetachUserPolicy GetUserPolicy ListUserPolicies ListAttachedUserPolicies TagUser UntagUser "
     "ListUserTags PutUserPermissionsBoundary DeleteUserPermissionsBoundary CreateAccessKey "
     "UpdateAccessKey DeleteAccessKey ListAccessKeys GetAccessKeyLastUsed ListGroupsForUser "
     "ListMFADevices ListSigningCertificates ListSSHPublicKeys ListServiceSpecificCredentials "
     "GetLoginProfile DeleteLoginProfile SimulatePrincipalPolicy",
     IAM_ARN "user/ann", .tagged = TAGGED},
    {"CreateGroup UpdateGroup DeleteGroup GetGroup PutGroupPolicy DeleteGroupPolicy "
     "AttachGroupPolicy DetachGroupPolicy GetGroupPolicy ListGroupPolicies "
     "ListAttachedGroupPolicies AddUserToGroup RemoveUserFromGroup",
     IAM_ARN "group/crew", .tagged = UNTAGGED},
    {"CreateRole UpdateRole DeleteRole GetRole PutRolePolicy DeleteRolePolicy AttachRolePolicy "
     "DetachRolePolicy GetRolePolicy ListRolePolicies ListAttachedRolePolicies TagRole UntagRole "
     "ListRoleTags PutRolePermissionsBoundary DeleteRolePermissionsBoundary UpdateRoleDescription "
     "DeleteServiceLinkedRole ListInstanceProfilesForRole",
     IAM_ARN "role/web", .tagged = TAGGED},
    {"CreateInstanceProfile", IAM_ARN "instance-profile/new", UNTAGGED,
     .members = "{'instance_profile_name':'new'}"},
    {"GetInstanceProfile DeleteInstanceProfile RemoveRoleFromInstanceProfile TagInstanceProfile "
     "UntagInstanceProfile ListInstanceProfileTags",
     IAM_ARN "instance-profile/web", TAGGED, .members = "{'instance_profile_name':'web'}"},
    {"AddRoleToInstanceProfile", IAM_ARN "instance-profile/web", TAGGED,
     .members = "{'instance_profile_name':'web'}", .also = "iam:PassRole"},
    {"ListInstanceProfiles", "*", .tagged = UNTAGGED},
    {"UpdateAssumeRolePolicy", IAM_ARN "role/web", TAGGED,
     .members = "{'policy_document':'$trust'}"},
    {"CreateServiceLinkedRole",
     IAM_ARN "role/aws-service-role/ecs.amazonaws.com/AWSServiceRoleForECS", .tagged = UNTAGGED},
    {"CreatePolicy", IAM_ARN "policy/p", .tagged = UNTAGGED},
    {"DeletePolicy CreatePolicyVersion DeletePolicyVersion SetDefaultPolicyVersion TagPolicy "
     "UntagPolicy GetPolicy GetPolicyVersion ListPolicyVersions ListEntitiesForPolicy "
     "ListPolicyTags",
     IAM_ARN "policy/p", .tagged = TAGGED},
    {"ListUsers ListGroups ListRoles ListPolicies ListVirtualMFADevices SimulateCustomPolicy "
     "GetServiceLinkedRoleDeletionStatus",
     "*", .tagged = UNTAGGED},
};

static const struct access_row kms_rows[] = {
    {"DescribeKey", AWS("kms") "key/*", .tagged = UNTAGGED},
    {"ListAliases", "*", .tagged = UNTAGGED},
};

static const struct access_row logs_rows[] = {
    {"CreateLogGroup DeleteLogGroup PutRetentionPolicy DeleteRetentionPolicy TagLogGroup "
     "UntagLogGroup ListTagsLogGroup PutMetricFilter DeleteMetricFilter DescribeMetricFilters "
     "DescribeLogStreams FilterLogEvents",
     AWS("logs") "log-group:web:*", .tagged = TAGGED},
    {"CreateLogStream DeleteLogStream PutLogEvents GetLogEvents",
     AWS("logs") "log-group:web:log-stream:s", .tagged = TAGGED},
    {"TagResource UntagResource ListTagsForResource", AWS("logs") "log-group:web",
     .tagged = TAGGED},
    {"DescribeLogGroups TestMetricFilter", "*", .tagged = UNTAGGED},
};

static const struct access_row route53_rows[] = {
    {"GetHostedZone UpdateHostedZoneComment DeleteHostedZone AssociateVPCWithHostedZone "
     "DisassociateVPCFromHostedZone GetDNSSEC ChangeResourceRecordSets ListResourceRecordSets "
     "ChangeTagsForResource ListTagsForResource",
     "arn:aws:route53:::hostedzone/Z*", .tagged = TAGGED},
    {"GetHealthCheck GetHealthCheckStatus UpdateHealthCheck DeleteHealthCheck",
     "arn:aws:route53:::healthcheck/*-*", .tagged = TAGGED},
    {"GetChange", "arn:aws:route53:::change/C1", UNTAGGED, .members = "{'id':'C1'}"},
    {"CreateHostedZone ListHostedZones ListHostedZonesByName ListHostedZonesByVPC "
     "CreateHealthCheck ListHealthChecks",
     "*", .tagged = UNTAGGED},
};

static const struct access_row efs_rows[] = {
    {"CreateFileSystem", AWS("elasticfilesystem") "file-system/*", .tagged = UNTAGGED},
    {"UpdateFileSystem DeleteFileSystem DescribeFileSystems PutLifecycleConfiguration "
     "DescribeLifecycleConfiguration PutBackupPolicy DescribeBackupPolicy PutFileSystemPolicy "
     "DescribeFileSystemPolicy DeleteFileSystemPolicy CreateAccessPoint DescribeAccessPoints "
     "CreateMountTarget DescribeMountTargets TagResource UntagResource ListTagsForResource "
     "DescribeTags",
     "$file_system", .tagged = TAGGED},
    {"DeleteMountTarget ModifyMountTargetSecurityGroups DescribeMountTargetSecurityGroups",
     "$file_system", TAGGED, .members = "{'mount_target_id':'$mount_target'}"},
    {"DeleteAccessPoint", "$access_point", TAGGED,
     .members = "{'access_point_id':'$access_point'}"},
};

static const struct access_row scheduler_rows[] = {
    {"CreateSchedule UpdateSchedule", AWS("scheduler") "schedule/night/night", TAGGED,
     .also = "iam:PassRole"},
    {"DeleteSchedule GetSchedule", AWS("scheduler") "schedule/night/night", .tagged = TAGGED},
    {"CreateScheduleGroup GetScheduleGroup TagResource UntagResource ListTagsForResource",
     AWS("scheduler") "schedule-group/night", .tagged = TAGGED},
    {"DeleteScheduleGroup", AWS("scheduler") "schedule-group/night", TAGGED,
     .also = "scheduler:DeleteSchedule"},
    {"ListSchedules ListScheduleGroups", "*", .tagged = UNTAGGED},
};

static const struct access_row secretsmanager_rows[] = {
    {"PutResourcePolicy", "$secret", TAGGED, .members = "{'resource_policy':" SOME_POLICY "}"},
    {"CreateSecret PutSecretValue UpdateSecret DeleteSecret RestoreSecret TagResource "
     "UntagResource GetSecretValue DescribeSecret ListSecretVersionIds GetResourcePolicy "
     "DeleteResourcePolicy",
     "$secret", .tagged = TAGGED},
    {"UpdateSecretVersionStage", "$secret", TAGGED,
     .members = "{'version_stage':'mine','move_to_version_id':'" HEX32 "'}"},
    {"BatchGetSecretValue", "*", TAGGED, .also = "secretsmanager:GetSecretValue"},
    {"ListSecrets GetRandomPassword", "*", .tagged = UNTAGGED},
};

static const struct access_row servicediscovery_rows[] = {
    {"UpdateHttpNamespace UpdatePrivateDnsNamespace DeleteNamespace GetNamespace CreateService "
     "GetOperation",
     "$namespace_arn", TAGGED, .members = "{'id':'$namespace'}"},
    {"UpdateService DeleteService RegisterInstance DeregisterInstance "
     "UpdateInstanceCustomHealthStatus TagResource UntagResource GetService GetInstance "
     "ListInstances GetInstancesHealthStatus DiscoverInstances ListTagsForResource",
     "$registry_arn", .tagged = TAGGED},
    {"CreateHttpNamespace CreatePrivateDnsNamespace ListNamespaces ListServices", "*",
     .tagged = UNTAGGED},
};

static const struct access_row sns_rows[] = {
    {"CreateTopic DeleteTopic SetTopicAttributes GetTopicAttributes Subscribe Unsubscribe "
     "GetSubscriptionAttributes ListSubscriptionsByTopic Publish TagResource UntagResource "
     "ListTagsForResource",
     AWS("sns") "news", .tagged = TAGGED},
    {"ConfirmSubscription", AWS("sns") "news", TAGGED, .members = "{'token':'" HEX32 "'}"},
    {"SetSubscriptionAttributes", AWS("sns") "news", TAGGED,
     .members = "{'attribute_name':'RawMessageDelivery'}"},
    {"PublishBatch", AWS("sns") "news", TAGGED, .action = "sns:Publish"},
    {"ListTopics ListSubscriptions", "*", .tagged = UNTAGGED},
};

static const struct access_row sqs_rows[] = {
    {"SendMessage ReceiveMessage DeleteMessage ChangeMessageVisibility CreateQueue DeleteQueue "
     "PurgeQueue GetQueueUrl GetQueueAttributes SetQueueAttributes AddPermission RemovePermission "
     "TagQueue UntagQueue ListQueueTags ListDeadLetterSourceQueues ListMessageMoveTasks",
     AWS("sqs") "jobs", .tagged = TAGGED},
    {"SendMessageBatch", AWS("sqs") "jobs", TAGGED, .action = "sqs:SendMessage"},
    {"DeleteMessageBatch", AWS("sqs") "jobs", TAGGED, .action = "sqs:DeleteMessage"},
    {"ChangeMessageVisibilityBatch", AWS("sqs") "jobs", TAGGED,
     .action = "sqs:ChangeMessageVisibility"},
    {"StartMessageMoveTask", AWS("sqs") "jobs", TAGGED,
     .also = "sqs:ReceiveMessage sqs:DeleteMessage sqs:GetQueueAttributes sqs:SendMessage"},
    {"CancelMessageMoveTask", AWS("sqs") "jobs", TAGGED, .members = "{'task_handle':'$move'}",
     .also = "sqs:ReceiveMessage sqs:DeleteMessage sqs:GetQueueAttributes"},
    {"ListQueues", "*", .tagged = UNTAGGED},
};

static const struct access_row rds_rows[] = {
    {"CreateDBInstance", AWS("rds") "db:new", .tagged = UNTAGGED,
     .members = "{'db_instance_identifier':'new'}"},
    {"RestoreDBInstanceFromDBSnapshot", AWS("rds") "db:new " AWS("rds") "snapshot:db",
     .tagged = TAGGED, .members = "{'db_instance_identifier':'new'}"},
    {"RestoreDBInstanceToPointInTime", AWS("rds") "db:new " AWS("rds") "db:db", .tagged = TAGGED,
     .members = "{'target_db_instance_identifier':'new','source_db_instance_identifier':'db',"
                "'use_latest_restorable_time':true}"},
    {"ModifyDBInstance RebootDBInstance DeleteDBInstance DescribeDBInstances AddTagsToResource "
     "RemoveTagsFromResource ListTagsForResource",
     AWS("rds") "db:db", .tagged = TAGGED},
    {"CreateDBSnapshot", AWS("rds") "snapshot:new " AWS("rds") "db:db", .tagged = TAGGED,
     .members = "{'db_snapshot_identifier':'new'}"},
    {"DeleteDBSnapshot DescribeDBSnapshots DescribeDBSnapshotAttributes", AWS("rds") "snapshot:db",
     .tagged = TAGGED, .members = "{'db_instance_identifier':null}"},
    {"CreateDBSubnetGroup", AWS("rds") "subgrp:new", .tagged = UNTAGGED,
     .members = "{'db_subnet_group_name':'new'}"},
    {"ModifyDBSubnetGroup DeleteDBSubnetGroup DescribeDBSubnetGroups", AWS("rds") "subgrp:db",
     .tagged = TAGGED, .members = "{'db_subnet_group_name':'db'}"},
    {"CreateDBParameterGroup", AWS("rds") "pg:new", .tagged = UNTAGGED,
     .members = "{'db_parameter_group_name':'new'}"},
    {"ModifyDBParameterGroup ResetDBParameterGroup DescribeDBParameters DeleteDBParameterGroup "
     "DescribeDBParameterGroups",
     AWS("rds") "pg:db", .tagged = TAGGED, .members = "{'db_parameter_group_name':'db'}"},
    {"CreateOptionGroup", AWS("rds") "og:new", .tagged = UNTAGGED,
     .members = "{'option_group_name':'new'}"},
    {"DeleteOptionGroup DescribeOptionGroups", AWS("rds") "og:db", .tagged = TAGGED,
     .members = "{'option_group_name':'db'}"},
    {"DescribeDBEngineVersions", "*", .tagged = UNTAGGED},
};

static const struct access_row ssm_rows[] = {
    {"PutParameter DeleteParameter DeleteParameters AddTagsToResource RemoveTagsFromResource "
     "GetParameter GetParameterHistory GetParameters ListTagsForResource",
     AWS("ssm") "parameter/app/db", .tagged = TAGGED},
    {"GetParametersByPath", AWS("ssm") "parameter/app", .tagged = TAGGED},
    {"DescribeParameters", "*", .tagged = UNTAGGED},
    {"ResumeSession", NULL, .tagged = UNTAGGED},
};

static const struct access_row sts_rows[] = {
    /* Only the trust policy counts: tests/e2e/test_web_identity.py. */
    {"AssumeRoleWithWebIdentity", NULL, UNTAGGED, .members = "{'web_identity_token':'a.b.c'}"},
    {"AssumeRole", IAM_ARN "role/web", .tagged = TAGGED},
    {"GetCallerIdentity GetSessionToken", NULL, .tagged = UNTAGGED},
};

#define WITH_COUNT(rows) rows, ROWS(rows)

static const struct access_api {
    const char *service;
    const struct access_row *rows;
    size_t row_count;
    const char *tagging; /* The action that tags at creation need; NULL: Tag and the noun. */
    const char *members; /* A request takes those that its message has. */
} access_apis[] = {
    {"acm", WITH_COUNT(acm_rows), "AddTagsToCertificate",
     "{'certificate_arn':'$certificate'," PEM "}"},
    {"application-autoscaling", WITH_COUNT(autoscaling_rows), "TagResource",
     "{" SCALED
     ",'resource_arn':'$scaled','policy_name':'p','policy_type':'StepScaling','step_scaling_policy_"
     "configuration':{'adjustment_type':'ChangeInCapacity','step_adjustments':[{'metric_interval_"
     "lower_bound':0,'scaling_adjustment':1}]},'scheduled_action_name':'s','schedule':'rate(1 "
     "day)','scalable_target_action':{'min_capacity':1}}"},
    {"autoscaling", WITH_COUNT(asg_rows), "CreateOrUpdateTags",
     "{" MACHINES ",'desired_capacity':1,'granularity':'1Minute','instance_id':'w3',"
     "'instance_ids':['w3'],'target_group_arns':['$group'],'force_delete':true}"},
    {"cais", WITH_COUNT(cais_rows), NULL,
     "{'name':'m1','role':'worker','id':'$key','status':'OPEN','task':'01','currency':'EUR'}"},
    {"cloudtrail", WITH_COUNT(cloudtrail_rows), NULL, NULL},
    {"cloudwatch", WITH_COUNT(cloudwatch_rows), "TagResource",
     "{" METRIC_ALARM ",'alarm_names':['hot'],'resource_arn':'" AWS(
         "cloudwatch") "alarm:hot','alarm_rule':'TRUE','state_value':'OK','state_reason':'r','"
                       "metric_data':[{'metric_name':'m','value':1}],'start_time':0,'end_time':60,'"
                       "statistics':['Sum'],'metric_data_queries':[{'id':'a','expression':'TIME_"
                       "SERIES(1)'}]}"},
    {"codedeploy", WITH_COUNT(codedeploy_rows), "TagResource",
     "{" DEPLOYMENT_GROUP "," REVISION
     ",'compute_platform':'ECS','new_application_name':'shop','application_names':['shop'],'"
     "current_deployment_group_name':'one','deployment_group_names':['one'],'deployment_id':'$"
     "deployment','deployment_ids':['$deployment'],'target_id':'default:shop','target_ids':['"
     "default:shop'],'resource_arn':'" AWS("codedeploy") "application:shop'}"},
    {"ec2", WITH_COUNT(ec2_rows), NULL,
     "{'vpc_id':'$vpc','subnet_id':'$subnet','internet_gateway_id':'$gateway','route_table_id':'$"
     "table','group_id':'$firewall','network_acl_id':'$acl','allocation_id':'$address','cidr_block'"
     ":'10.0.2.0/"
     "24','association_id':'$association','resource_id':['$vpc'],'destination_cidr_block':'0.0.0.0/"
     "0','gateway_id':'$gateway','rule_number':1,'egress':false,'protocol':'-1','rule_action':'"
     "allow','ip_permissions':[{'ip_protocol':'-1','ip_ranges':[{'cidr_ip':'0.0.0.0/0'}]}]}"},
    {"ecr", WITH_COUNT(ecr_rows), "TagResource",
     "{'repository_name':'web','repository_names':['web'],'resource_arn':'" AWS(
         "ecr") "repository/web','image_tag_mutability':'MUTABLE'}"},
    {"ecs", WITH_COUNT(ecs_rows), "TagResource",
     "{'cluster':'default','cluster_name':'default','clusters':['default'],'service':'web','"
     "service_name':'web','services':['web'],'service_arn':'" ARN
     "service/default/web','task':'$task','tasks':['$task'],'container_instance':'" ONE_WORKER
     "','container_instances':['" ONE_WORKER
     "'],'task_definition':'app','task_definitions':['app:1'],'resource_arn':'$task','task_set':'"
     "ecs-svc/1','task_sets':['ecs-svc/1'],'primary_task_set':'ecs-svc/"
     "1','scale':{'value':1,'unit':'PERCENT'},'service_deployment_arn':'" ARN
     "service-deployment/default/web/1','service_deployment_arns':['" ARN
     "service-deployment/default/web/1'],'service_revision_arns':['" ARN
     "service-revision/default/web/"
     "1'],'hook_id':'h','protection_enabled':true,'attributes':[{'name':'a','target_type':'"
     "container-instance','target_id':'" ONE_WORKER "'}],'target_type':'container-instance'}"},
    {"elasticloadbalancing", WITH_COUNT(elasticloadbalancing_rows), "AddTags",
     "{'load_balancer_arn':'$balancer','listener_arn':'$listener','rule_arn':'$rule','target_group_"
     "arn':'$group','resource_arns':['$rule'],'protocol':'HTTP','port':81,'default_actions'"
     ":" TO_GROUP ",'actions':" TO_GROUP
     ",'priority':2,'conditions':[{'field':'path-pattern','values':['/"
     "b']}],'targets':[{'id':'w1'}],'subnets':['subnet-us-east-1a'],'security_groups':['$firewall']"
     ",'ip_address_type':'ipv4','rule_priorities':[{'rule_arn':'$rule','priority':3}]}"},
    {"events", WITH_COUNT(events_rows), "TagResource",
     "{'name':'daily','rule':'daily','resource_arn':'" AWS(
         "events") "rule/"
                   "daily','event_pattern':'$pattern','event':'$pattern','ids':['t'],'targets':[{'"
                   "id':'t','arn':'" AWS("sqs") "jobs'}],'target_arn':'" AWS(
                       "sqs") "jobs','"
                              "entries':[{'"
                              "source':'shop'"
                              ",'detail_type'"
                              ":'sale','"
                              "detail':'{}'}]"
                              ",'"
                              "authorization_"
                              "type':'BASIC',"
                              "'auth_"
                              "parameters':{'"
                              "basic_auth_"
                              "parameters':{'"
                              "username':'u',"
                              "'password':'p'"
                              "}},'"
                              "connection_"
                              "arn':'" AWS("e"
                                           "v"
                                           "e"
                                           "n"
                                           "t"
                                           "s") "connection/daily/1','invocation_endpoint':'https:/"
                                                "/a.example/','http_method':'POST'}"},
    {"elasticfilesystem", WITH_COUNT(efs_rows), "TagResource",
     "{'file_system_id':'$file_system','resource_id':'$file_system','creation_token':'new',"
     "'client_token':'new','subnet_id':'$subnet','backup_policy':{'status':'DISABLED'},"
     "'policy':'$trust'}"},
    {"fis", WITH_COUNT(fis_rows), "TagResource",
     "{" TEMPLATE ",'id':'$template','experiment_template_id':'$template','experiment_id':'$"
     "experiment','resource_arn':'$template_arn','resource_type':'aws:ecs:task'}"},
    {"iam", WITH_COUNT(iam_rows), NULL,
     "{'user_name':'ann','group_name':'crew','role_name':'web','policy_name':'p','policy_arn':"
     "'" IAM_ARN "policy/p','permissions_boundary':'" IAM_ARN "policy/"
     "p','policy_document':'$allow','assume_role_policy_document':'$trust','description':'d','"
     "access_key_id':'$key','status':'Active','version_id':'v1','policy_source_arn':'" IAM_ARN
     "user/"
     "ann','action_names':['ecs:RunTask'],'policy_input_list':['$allow'],'aws_service_name':'ecs."
     "amazonaws.com','deletion_task_id':'task/x'}"},
    {"kms", WITH_COUNT(kms_rows), NULL, "{'key_id':'alias/aws/ssm'}"},
    {"logs", WITH_COUNT(logs_rows), "TagResource",
     "{'log_group_name':'web','resource_arn':'" AWS(
         "logs") "log-group:web','retention_in_days':7,'filter_name':'f','filter_pattern':'a','"
                 "metric_transformations':[{'metric_name':'m','metric_namespace':'n','metric_value'"
                 ":'1'}],'log_event_messages':['a'],'log_stream_name':'s','log_events':[{'"
                 "timestamp':1,'message':'a'}]}"},
    {"route53", WITH_COUNT(route53_rows), "ChangeTagsForResource",
     "{'id':'$hosted_zone','hosted_zone_id':'$hosted_zone','resource_id':'$hosted_zone',"
     "'resource_type':'hostedzone','name':'new.test','dns_name':'a','caller_reference':'new',"
     "'vpc':{'vpc_id':'$vpc','vpc_region':'r'},'vpc_id':'$vpc','vpc_region':'r',"
     "'change_batch':{'changes':[{'action':'UPSERT','resource_record_set':{'name':'WWW.a.test.',"
     "'type':'A','ttl':1,'resource_records':[{'value':'192.0.2.1'}]}}]},"
     "'health_check_id':'$health_check',"
     "'health_check_config':{'type':'HTTP','ip_address':'127.0.0.1'}}"},
    {"rds", WITH_COUNT(rds_rows), "AddTagsToResource",
     "{'db_instance_identifier':'DB','db_snapshot_identifier':'db','skip_final_snapshot':true,"
     "'engine':'postgres','db_instance_class':'db.t3.micro','master_username':'app',"
     "'master_user_password':'password','subnet_ids':['subnet-us-east-1a'],"
     "'db_parameter_group_family':'postgres17','engine_name':'postgres','parameters':[{"
     "'parameter_name':'work_mem','parameter_value':'64','apply_method':'immediate'}],"
     "'major_engine_version':'17','resource_name':'" AWS("rds") "db:db'}"},
    {"scheduler", WITH_COUNT(scheduler_rows), "TagResource",
     "{'name':'night','group_name':'night','resource_arn':'" AWS(
         "scheduler") "schedule-group/"
                      "night','schedule_"
                      "expression':'rate(1 "
                      "day)','flexible_"
                      "time_window':{'mode'"
                      ":'OFF'},'target':{'"
                      "arn':'" AWS("sqs") "jobs','"
                                          "role_arn'"
                                          ":"
                                          "'" IAM_ARN "role/"
                                          "web'}}"},
    {"secretsmanager", WITH_COUNT(secretsmanager_rows), "TagResource",
     "{'name':'db','secret_id':'db','secret_id_list':['db'],'secret_string':'s'}"},
    {"servicediscovery", WITH_COUNT(servicediscovery_rows), "TagResource",
     "{'id':'$registry','service_id':'$registry','namespace_id':'$namespace','name':'new','vpc':'v'"
     ",'namespace':{'description':'d'},'service':{'description':'d'},'instance_id':'i','attributes'"
     ":{'AWS_INSTANCE_IPV4':'10.0.0.1'},'status':'HEALTHY','resource_arn':'$registry_arn','"
     "namespace_name':'TOWN','service_name':'API','operation_id':'$operation'}"},
    {"sns", WITH_COUNT(sns_rows), "TagResource",
     "{'name':'news','topic_arn':'" AWS("sns") "news','resource_arn':'" AWS(
         "sns") "news','subscription_arn':'$subscription','"
                "attribute_name':'DisplayName','attribute_"
                "value':'true','protocol':'sqs','endpoint':"
                "'" AWS("sqs") "jobs','message':'m','publish_"
                               "batch_request_entries':[{'id':'"
                               "1','message':'m'}]}"},
    {"sqs", WITH_COUNT(sqs_rows), "TagQueue",
     "{'queue_name':'jobs','queue_url':'jobs','source_arn':'" AWS(
         "sqs") "jobs','destination_arn':'" AWS("sqs") "jobs','message_body':'m','receipt_handle':'"
                                                       "r','visibility_timeout':1,'entries':[{'id':"
                                                       "'1','message_body':'m','receipt_handle':'r'"
                                                       ",'visibility_timeout':1}],'attributes':{'"
                                                       "DelaySeconds':'1'},'label':'l','aws_"
                                                       "account_ids':['000000000000'],'actions':['"
                                                       "SendMessage']}"},
    {"ssm", WITH_COUNT(ssm_rows), "AddTagsToResource",
     "{'name':'/app/db','names':['/app/db'],'resource_id':'/app/"
     "db','resource_type':'Parameter','value':'1','type':'String','path':'/app'}"},
    {"sts", WITH_COUNT(sts_rows), "TagSession",
     "{'role_arn':'" IAM_ARN "role/web','role_session_name':'eve'}"},
};

static inline const struct access_api *api_rows(const struct operation *operation)
{
    for (size_t i = 0; i < ROWS(access_apis); i++)
        if (strcmp(access_apis[i].service, operation->api->service) == 0)
            return &access_apis[i];
    ck_abort_msg("%s has no rows in access_rows.h", operation->api->service);
}

static inline const struct access_row *row_of(const struct operation *operation)
{
    const struct access_api *api = api_rows(operation);
    scope(text_free) char *word = mem_format(" %s ", operation_short_name(operation));

    for (size_t i = 0; i < api->row_count; i++) {
        scope(text_free) char *list = mem_format(" %s ", api->rows[i].operations);

        if (strstr(list, word))
            return &api->rows[i];
    }
    ck_abort_msg("%s has no row in access_rows.h", operation->name);
}

/* The members of the API, then those of the row, then these. Gives. */
static inline json_t *members_of(const struct operation *operation, const char *more)
{
    json_t *members = parsed(api_rows(operation)->members);

    json_object_update_new(members, parsed(row_of(operation)->members));
    json_object_update_new(members, parsed(more));
    if (strcasestr(operation_short_name(operation),
                   "Tag")) /* These are about tags, and need one. */
        add_tag(operation, members, "team");
    return members;
}
