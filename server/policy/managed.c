#include "server/policy/managed.h"

#include <string.h>

/* ---- document fragments; these are macros because a document is one string literal */

#define LIST(...)       #__VA_ARGS__ /* JSON strings. */
#define BOTH(a, b)      a "," b
#define THREE(a, b, c)  a "," b "," c
#define DOCUMENT(rules) "{\"Version\":\"2012-10-17\",\"Statement\":[" rules "]}"

#define RULE(resource, actions)                                                                    \
    "{\"Effect\":\"Allow\",\"Resource\":\"" resource "\",\"Action\":[" actions "]"
#define ALLOW_AT(resource, actions) RULE(resource, actions) "}"
#define ALLOW(actions)              ALLOW_AT("*", actions)
#define ALLOW_AT_IF(resource, key, values, actions)                                                \
    RULE(resource, actions) ",\"Condition\":{\"StringEquals\":{\"" key "\":[" values "]}}}"
#define ALLOW_IF(key, values, actions) ALLOW_AT_IF("*", key, values, actions)
#define ALLOW_BUT(actions)             "{\"Effect\":\"Allow\",\"Resource\":\"*\",\"NotAction\":[" actions "]}"
#define PASS_ROLE_TO(services)         ALLOW_IF("iam:PassedToService", services, LIST("iam:PassRole"))

#define PULL_IMAGES                                                                                \
    LIST("ecr:GetAuthorizationToken", "ecr:BatchCheckLayerAvailability",                           \
         "ecr:GetDownloadUrlForLayer", "ecr:BatchGetImage")
#define SEE_REPOSITORIES                                                                           \
    LIST("ecr:GetRepositoryPolicy", "ecr:DescribeRepositories", "ecr:ListImages",                  \
         "ecr:DescribeImages", "ecr:GetLifecyclePolicy", "ecr:GetLifecyclePolicyPreview",          \
         "ecr:ListTagsForResource", "ecr:DescribeImageScanFindings")
#define WRITE_LOGS LIST("logs:CreateLogStream", "logs:PutLogEvents")
#define READ_LOGS                                                                                  \
    LIST("logs:Describe*", "logs:Get*", "logs:List*", "logs:FilterLogEvents", "logs:StartQuery",   \
         "logs:StopQuery", "logs:StartLiveTail", "logs:StopLiveTail", "logs:TestMetricFilter")
#define READ_SCHEDULES                                                                             \
    LIST("scheduler:GetSchedule", "scheduler:GetScheduleGroup", "scheduler:ListSchedules",         \
         "scheduler:ListScheduleGroups", "scheduler:ListTagsForResource")

/* ---- policies, by name */

#define AT(path_, name_, description_, document_)                                                  \
    {                                                                                              \
        .arn = "arn:aws:iam::aws:policy" path_ name_, .path = path_, .name = name_,                \
        .description = description_, .document = DOCUMENT(document_),                              \
    }
#define ROLE "/service-role/"

static const struct managed_policy policies[] = {
    AT("/", "AWSCertificateManagerFullAccess", "Everything in ACM", ALLOW(LIST("acm:*"))),
    AT("/", "AWSCloudMapFullAccess", "Everything in Cloud Map",
       ALLOW(LIST("servicediscovery:*", "ec2:DescribeVpcs", "ec2:DescribeRegions",
                  "ec2:DescribeInstances"))),
    AT(ROLE, "AWSFaultInjectionSimulatorEC2Access", "For experiments: to take machines down",
       ALLOW(LIST("ec2:DescribeInstances", "ec2:SendSpotInstanceInterruptions",
                  "ec2:StartInstances", "ec2:StopInstances"))),
    AT(ROLE, "AWSFaultInjectionSimulatorECSAccess",
       "For experiments: to stop and impair tasks, and to drain workers",
       BOTH(ALLOW(LIST("ecs:DescribeClusters", "ecs:DescribeTasks", "ecs:ListContainerInstances",
                       "ecs:ListTasks", "ecs:StopTask", "ecs:UpdateContainerInstancesState")),
            ALLOW_AT("arn:aws:ssm:*:*:managed-instance/*", LIST("ssm:SendCommand")))),
    AT("/", "AdministratorAccess", "Everything", ALLOW(LIST("*"))),
    AT("/", "AmazonEC2ContainerRegistryPowerUser",
       "To push and pull images, but not to delete repositories",
       ALLOW(THREE(PULL_IMAGES, SEE_REPOSITORIES,
                   LIST("ecr:InitiateLayerUpload", "ecr:UploadLayerPart", "ecr:CompleteLayerUpload",
                        "ecr:PutImage")))),
    AT("/", "AmazonEC2ContainerRegistryReadOnly", "To pull and list images",
       ALLOW(BOTH(PULL_IMAGES, SEE_REPOSITORIES))),
    AT(ROLE, "AmazonEC2ContainerServiceAutoscaleRole",
       "For autoscaling: to change the desired counts of services, and to manage alarms",
       ALLOW(LIST("ecs:DescribeServices", "ecs:UpdateService", "cloudwatch:DescribeAlarms",
                  "cloudwatch:PutMetricAlarm"))),
    AT(ROLE, "AmazonEC2ContainerServiceEventsRole", "For rules and schedules that run tasks",
       THREE(ALLOW(LIST("ecs:RunTask")), PASS_ROLE_TO(LIST("ecs-tasks.amazonaws.com")),
             ALLOW_IF("ecs:CreateAction", LIST("RunTask"), LIST("ecs:TagResource")))),
    AT(ROLE, "AmazonEC2ContainerServiceforEC2Role",
       "For container instances: the calls that the ECS agent makes",
       BOTH(
           ALLOW(THREE(LIST("ecs:CreateCluster", "ecs:DeregisterContainerInstance",
                            "ecs:DiscoverPollEndpoint", "ecs:Poll", "ecs:RegisterContainerInstance",
                            "ecs:StartTelemetrySession", "ecs:UpdateContainerInstancesState",
                            "ecs:Submit*", "ec2:DescribeTags"),
                       PULL_IMAGES, WRITE_LOGS)),
           ALLOW_IF("ecs:CreateAction", LIST("CreateCluster", "RegisterContainerInstance"),
                    LIST("ecs:TagResource")))),
    AT("/", "AmazonECSInfrastructureRolePolicyForLoadBalancers",
       "For services whose deployments shift traffic between target groups",
       ALLOW(LIST("elasticloadbalancing:DescribeListeners", "elasticloadbalancing:DescribeRules",
                  "elasticloadbalancing:DescribeTargetGroups",
                  "elasticloadbalancing:DescribeTargetHealth",
                  "elasticloadbalancing:RegisterTargets", "elasticloadbalancing:DeregisterTargets",
                  "elasticloadbalancing:ModifyListener", "elasticloadbalancing:ModifyRule"))),
    AT(ROLE, "AmazonECSInfrastructureRoleforExpressGatewayServices",
       "For express services: to create and delete their supporting resources",
       THREE(ALLOW(LIST("elasticloadbalancing:DescribeListeners",
                        "elasticloadbalancing:DescribeLoadBalancers",
                        "elasticloadbalancing:DescribeRules",
                        "elasticloadbalancing:DescribeTargetGroups",
                        "elasticloadbalancing:DescribeTargetHealth",
                        "application-autoscaling:DescribeScalableTargets",
                        "application-autoscaling:DescribeScalingActivities",
                        "application-autoscaling:DescribeScalingPolicies",
                        "ec2:DescribeRouteTables", "ec2:DescribeSecurityGroups",
                        "ec2:DescribeSubnets", "ec2:DescribeVpcs", "logs:DescribeLogGroups")),
             ALLOW_IF("aws:ResourceTag/AmazonECSManaged", LIST("true"),
                      LIST("elasticloadbalancing:Create*", "elasticloadbalancing:Delete*",
                           "elasticloadbalancing:ModifyListener", "elasticloadbalancing:ModifyRule",
                           "elasticloadbalancing:AddListenerCertificates",
                           "elasticloadbalancing:RemoveListenerCertificates",
                           "elasticloadbalancing:RegisterTargets",
                           "elasticloadbalancing:DeregisterTargets", "acm:RequestCertificate",
                           "acm:AddTagsToCertificate", "acm:DeleteCertificate",
                           "acm:DescribeCertificate",
                           "application-autoscaling:RegisterScalableTarget",
                           "application-autoscaling:DeregisterScalableTarget",
                           "application-autoscaling:TagResource",
                           "application-autoscaling:PutScalingPolicy",
                           "application-autoscaling:DeleteScalingPolicy", "cloudwatch:DeleteAlarms",
                           "cloudwatch:DescribeAlarms")),
             ALLOW_IF("aws:RequestTag/AmazonECSManaged", LIST("true"),
                      LIST("cloudwatch:PutMetricAlarm", "cloudwatch:TagResource",
                           "logs:CreateLogGroup", "logs:TagResource")))),
    AT(ROLE, "AmazonECSTaskExecutionRolePolicy",
       "For starting tasks: to pull images and to write logs",
       ALLOW(BOTH(PULL_IMAGES, WRITE_LOGS))),
    AT("/", "AmazonECS_FullAccess", "Everything in ECS, and the resources that its services need",
       THREE(
           ALLOW(LIST(
               "application-autoscaling:DeleteScalingPolicy",
               "application-autoscaling:DeregisterScalableTarget",
               "application-autoscaling:DescribeScalableTargets",
               "application-autoscaling:DescribeScalingActivities",
               "application-autoscaling:DescribeScalingPolicies",
               "application-autoscaling:PutScalingPolicy",
               "application-autoscaling:RegisterScalableTarget", "autoscaling:Describe*",
               "cloudwatch:DeleteAlarms", "cloudwatch:DescribeAlarms",
               "cloudwatch:GetMetricStatistics", "cloudwatch:PutMetricAlarm",
               "ec2:Describe*", "ecs:*", "elasticloadbalancing:CreateListener",
               "elasticloadbalancing:CreateLoadBalancer", "elasticloadbalancing:CreateRule",
               "elasticloadbalancing:CreateTargetGroup", "elasticloadbalancing:DeleteListener",
               "elasticloadbalancing:DeleteLoadBalancer", "elasticloadbalancing:DeleteRule",
               "elasticloadbalancing:DeleteTargetGroup", "elasticloadbalancing:DescribeListeners",
               "elasticloadbalancing:DescribeLoadBalancers", "elasticloadbalancing:DescribeRules",
               "elasticloadbalancing:DescribeTargetGroups", "events:DeleteRule",
               "events:DescribeRule", "events:ListRuleNamesByTarget", "events:ListTargetsByRule",
               "events:PutRule", "events:PutTargets", "events:RemoveTargets",
               "iam:ListAttachedRolePolicies", "iam:ListInstanceProfiles", "iam:ListRoles",
               "logs:CreateLogGroup", "logs:DescribeLogGroups", "logs:FilterLogEvents",
               "servicediscovery:CreatePrivateDnsNamespace", "servicediscovery:CreateService",
               "servicediscovery:DeleteService", "servicediscovery:GetNamespace",
               "servicediscovery:GetOperation", "servicediscovery:GetService",
               "servicediscovery:ListNamespaces", "servicediscovery:ListServices",
               "servicediscovery:UpdateService", "sns:ListTopics")),
           ALLOW_IF("elasticloadbalancing:CreateAction",
                    LIST("CreateTargetGroup", "CreateRule", "CreateListener", "CreateLoadBalancer"),
                    LIST("elasticloadbalancing:AddTags")),
           THREE(PASS_ROLE_TO(LIST("ecs-tasks.amazonaws.com")),
                 ALLOW_AT_IF("arn:aws:iam::*:role/ecsInfrastructureRole", "iam:PassedToService",
                             LIST("ecs.amazonaws.com"), LIST("iam:PassRole")),
                 ALLOW_AT(
                     "arn:aws:ssm:*:*:parameter/aws/service/ecs*",
                     LIST("ssm:GetParameter", "ssm:GetParameters", "ssm:GetParametersByPath"))))),
    AT("/", "AmazonEventBridgeFullAccess", "Everything in EventBridge and its Scheduler",
       BOTH(ALLOW(LIST("events:*", "scheduler:*")),
            PASS_ROLE_TO(LIST("events.amazonaws.com", "scheduler.amazonaws.com")))),
    AT("/", "AmazonEventBridgeReadOnlyAccess", "To see rules, their targets, and schedules",
       ALLOW(BOTH(LIST("events:Describe*", "events:List*", "events:TestEventPattern"),
                  READ_SCHEDULES))),
    AT("/", "AmazonEventBridgeSchedulerFullAccess", "Everything in EventBridge Scheduler",
       BOTH(ALLOW(LIST("scheduler:*")), PASS_ROLE_TO(LIST("scheduler.amazonaws.com")))),
    AT("/", "AmazonEventBridgeSchedulerReadOnlyAccess", "To see schedules", ALLOW(READ_SCHEDULES)),
    AT("/", "AmazonSNSFullAccess", "Everything in SNS", ALLOW(LIST("sns:*"))),
    AT("/", "AmazonSNSReadOnlyAccess", "To see topics and subscriptions",
       ALLOW(LIST("sns:GetTopicAttributes", "sns:GetSubscriptionAttributes",
                  "sns:GetDataProtectionPolicy", "sns:List*"))),
    AT("/", "AmazonSQSFullAccess", "Everything in SQS", ALLOW(LIST("sqs:*"))),
    AT("/", "AmazonSQSReadOnlyAccess", "To see queues, but not their messages",
       ALLOW(LIST("sqs:GetQueueAttributes", "sqs:GetQueueUrl", "sqs:ListDeadLetterSourceQueues",
                  "sqs:ListMessageMoveTasks", "sqs:ListQueueTags", "sqs:ListQueues"))),
    AT("/", "AmazonSSMFullAccess", "Everything in Systems Manager, and logs",
       ALLOW(LIST("ssm:*", "logs:*", "cloudwatch:PutMetricData"))),
    AT("/", "AmazonSSMReadOnlyAccess", "To see parameters and to read their values",
       ALLOW(LIST("ssm:Describe*", "ssm:Get*", "ssm:List*"))),
    AT("/", "CloudWatchAgentServerPolicy", "For agents: to write metrics and logs",
       BOTH(ALLOW(BOTH(LIST("cloudwatch:PutMetricData", "ec2:DescribeTags", "ec2:DescribeVolumes",
                            "logs:CreateLogGroup", "logs:DescribeLogGroups",
                            "logs:DescribeLogStreams", "logs:PutRetentionPolicy"),
                       WRITE_LOGS)),
            ALLOW_AT("arn:aws:ssm:*:*:parameter/AmazonCloudWatch-*", LIST("ssm:GetParameter")))),
    AT("/", "CloudWatchFullAccessV2", "Everything in CloudWatch and its logs",
       ALLOW(LIST("cloudwatch:*", "logs:*", "application-autoscaling:DescribeScalingPolicies",
                  "iam:GetPolicy", "iam:GetPolicyVersion", "iam:GetRole", "sns:CreateTopic",
                  "sns:ListSubscriptions", "sns:ListSubscriptionsByTopic", "sns:ListTopics",
                  "sns:Subscribe"))),
    AT("/", "CloudWatchLogsFullAccess", "Everything in CloudWatch Logs", ALLOW(LIST("logs:*"))),
    AT("/", "CloudWatchLogsReadOnlyAccess", "To read logs", ALLOW(READ_LOGS)),
    AT("/", "CloudWatchReadOnlyAccess", "To read metrics, alarms and logs",
       ALLOW(BOTH(LIST("cloudwatch:Describe*", "cloudwatch:Get*", "cloudwatch:List*",
                       "application-autoscaling:DescribeScalingPolicies", "sns:Get*", "sns:List*"),
                  READ_LOGS))),
    AT("/", "ElasticLoadBalancingFullAccess", "Everything about load balancers",
       ALLOW(LIST("elasticloadbalancing:*", "ec2:DescribeAvailabilityZones",
                  "ec2:DescribeInstances", "ec2:DescribeInternetGateways",
                  "ec2:DescribeNetworkInterfaces", "ec2:DescribeRouteTables",
                  "ec2:DescribeSecurityGroups", "ec2:DescribeSubnets", "ec2:DescribeVpcs"))),
    AT("/", "IAMFullAccess", "Everything in IAM, which can grant everything else",
       ALLOW(LIST("iam:*"))),
    AT("/", "IAMReadOnlyAccess", "To see users, roles and policies",
       ALLOW(LIST("iam:Get*", "iam:List*", "iam:SimulateCustomPolicy",
                  "iam:SimulatePrincipalPolicy"))),
    AT("/", "PowerUserAccess", "Everything but users, roles and policies",
       BOTH(ALLOW_BUT(LIST("iam:*", "organizations:*", "account:*")),
            ALLOW(LIST("iam:CreateServiceLinkedRole", "iam:DeleteServiceLinkedRole",
                       "iam:ListRoles")))),
    AT("/", "ReadOnlyAccess", "To see everything but the values of secrets",
       ALLOW(THREE(
           LIST("acm:Describe*", "acm:Get*", "acm:List*", "application-autoscaling:Describe*",
                "application-autoscaling:ListTagsForResource", "autoscaling:Describe*",
                "cais:Describe*", "cais:Find*", "cais:Get*", "cais:List*", "cloudwatch:Describe*",
                "cloudwatch:Get*", "cloudwatch:List*", "ec2:Describe*", "ec2:Get*",
                "ecr:BatchCheck*", "ecr:BatchGet*", "ecr:Describe*", "ecr:Get*", "ecr:List*",
                "ecs:Describe*", "ecs:List*", "elasticloadbalancing:Describe*", "events:Describe*",
                "events:List*", "events:Test*", "iam:Get*", "iam:List*", "iam:Simulate*",
                "secretsmanager:Describe*", "secretsmanager:GetResourcePolicy",
                "secretsmanager:List*", "servicediscovery:DiscoverInstances*",
                "servicediscovery:Get*", "servicediscovery:List*", "sns:Get*", "sns:List*",
                "sqs:Get*", "sqs:List*", "sqs:Receive*", "ssm:Describe*", "ssm:Get*", "ssm:List*",
                "sts:GetAccessKeyInfo", "sts:GetCallerIdentity", "sts:GetSessionToken", "tag:Get*"),
           READ_LOGS, READ_SCHEDULES))),
    AT("/", "SecretsManagerReadWrite", "Everything in Secrets Manager",
       ALLOW(LIST("secretsmanager:*", "ec2:DescribeSecurityGroups", "ec2:DescribeSubnets",
                  "ec2:DescribeVpcs", "tag:GetResources"))),
};

size_t managed_policy_count(void)
{
    return sizeof policies / sizeof policies[0];
}

const struct managed_policy *managed_policy_at(size_t index)
{
    return &policies[index];
}

const struct managed_policy *managed_policy_find(const char *arn)
{
    for (size_t i = 0; i < managed_policy_count(); i++)
        if (strcmp(policies[i].arn, arn) == 0)
            return &policies[i];
    return NULL;
}
