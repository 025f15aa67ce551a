/*
 * Valid seed requests for operations that have required members. In the JSON, "@task" stands for
 * the name of an existing task and "?a|b" for one of the alternatives. An operation may have
 * several rows; one without a row starts from {}.
 */
#pragma once

#include "server/model/task/task_network.h"

#define DEFAULT_VPC "\"VPC\":{\"VPCId\":\"" VPC_ID "\",\"VPCRegion\":\"us-east-1\"}"

/* A certificate for example.com, valid from 1970 to 2099, as base64-encoded PEM. */
#define CERTIFICATE                                                                                \
    "LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCk1JSUJSakNCN2FBREFnRUNBZ01CQXFzd0NnWUlLb1pJemow"         \
    "RUF3SXdGakVVTUJJR0ExVUVBd3dMWlhoaGJYQnMKWlM1amIyMHdJQmNOTnpBd01UQXhNREF3TURBd1doZ1BN"         \
    "akE1T1RBeE1ERXdNREF3TURCYU1CWXhGREFTQmdOVgpCQU1NQzJWNFlXMXdiR1V1WTI5dE1Ga3dFd1lIS29a"         \
    "SXpqMENBUVlJS29aSXpqMERBUWNEUWdBRW1tMXpUZ1ViCmFoWEJXWThkTHVYT1pVaGhya1JzNmd6QUxLWk9N"         \
    "ajNCT1hCT2ZGSlJERnAwK3JpYVdhNkxxV0s4QmQ5N0JFU2YKRDdyL2duL3NTcm1mRmFNb01DWXdGZ1lEVlIw"         \
    "UkJBOHdEWUlMWlhoaGJYQnNaUzVqYjIwd0RBWURWUjBUQkFVdwpBd0VCL3pBS0JnZ3Foa2pPUFFRREFnTklB"         \
    "REJGQWlBR016RG5pMDJ3RmJZRkMxMUJSOEp3dlgyVzZnRktKVHdhCmVxQTJDQ25oQ1FJaEFPUm5IZ0xhRlkr"         \
    "a3J1MkpvRTlJVUVmcFpNWTlObzVwYkFCbERtR2dTT29tCi0tLS0tRU5EIENFUlRJRklDQVRFLS0tLS0K"
#define CERTIFICATE_KEY                                                                            \
    "LS0tLS1CRUdJTiBQUklWQVRFIEtFWS0tLS0tCk1JR0hBZ0VBTUJNR0J5cUdTTTQ5QWdFR0NDcUdTTTQ5QXdF"         \
    "SEJHMHdhd0lCQVFRZzZKWDNqeTVReFE3d2p1UlAKV0grWDhLU1o4QXN6WDZFUEtNdEVwN2loY2p5aFJBTkNB"         \
    "QVNhYlhOT0JSdHFGY0ZaangwdTVjNWxTR0d1Ukd6cQpETUFzcGs0eVBjRTVjRTU4VWxFTVduVDZ1SnBacm91"         \
    "cFlyd0YzM3NFUko4UHV2K0NmK3hLdVo4VgotLS0tLUVORCBQUklWQVRFIEtFWS0tLS0tCg=="

#define SSH_PUBLIC_KEY "c3NoLXJzYSBBQUFB" /* Only its start, in base64. */

#define EXPRESS "arn:aws:ecs:us-east-1:000000000000:service/default/"

static const struct {
    const char *type; /* The request type, without "Request". */
    const char *json;
} request_seeds[] = {
    {"ecs.CreateCluster", "{\"clusterName\":\"?blue|green|red\"}"},
    {"ecs.DeleteCluster", "{\"cluster\":\"?blue|green|red\"}"},
    {"ecs.UpdateCluster", "{\"cluster\":\"@cluster\",\"settings\":[{\"name\":\"containerInsights\","
                          "\"value\":\"disabled\"}]}"},
    {"ecs.UpdateClusterSettings", "{\"cluster\":\"@cluster\",\"settings\":[{\"name\":"
                                  "\"containerInsights\",\"value\":\"disabled\"}]}"},
#define ONE_CONTAINER                                                                              \
    "\"containerDefinitions\":[{\"name\":\"?a|web\",\"image\":\"busybox\",\"memory\":64}]"
    {"ecs.RegisterTaskDefinition", "{\"family\":\"web\"," ONE_CONTAINER "}"},
    {"ecs.RegisterTaskDefinition", "{\"family\":\"api\"," ONE_CONTAINER "}"},
    {"ecs.RegisterTaskDefinition", "{\"family\":\"job\"," ONE_CONTAINER "}"},
    {"ecs.RegisterTaskDefinition",
     "{\"family\":\"net\",\"networkMode\":\"awsvpc\",\"cpu\":\"256\",\"memory\":\"512\","
     "\"requiresCompatibilities\":[\"FARGATE\"],\"volumes\":[{\"name\":\"data\"}],"
     "\"containerDefinitions\":[{\"name\":\"a\",\"image\":\"busybox\",\"essential\":true,"
     "\"portMappings\":[{\"containerPort\":80,\"name\":\"http\"}],\"mountPoints\":[{"
     "\"sourceVolume\":\"data\",\"containerPath\":\"/data\"}],\"restartPolicy\":{\"enabled\":true,"
     "\"ignoredExitCodes\":[1,0]}},{\"name\":\"b\",\"image\":\"busybox\",\"essential\":false,"
     "\"dependsOn\":[{\"containerName\":\"a\",\"condition\":\"START\"}],\"healthCheck\":{"
     "\"command\":[\"CMD\",\"true\"]},\"secrets\":[{\"name\":\"S\",\"valueFrom\":\"@secret_name\"}]"
     ","
     "\"environment\":[{\"name\":\"A\",\"value\":\"1\"}],\"logConfiguration\":{\"logDriver\":"
     "\"json-file\",\"options\":{\"max-size\":\"1m\"}}}]}"},
    {"ecs.DescribeTaskDefinition", "{\"taskDefinition\":\"@task_definition\"}"},
    {"ecs.DeregisterTaskDefinition", "{\"taskDefinition\":\"@task_definition\"}"},
    {"ecs.RunTask", "{\"taskDefinition\":\"?web|api|job\",\"count\":2}"},
    {"ecs.RunTask", "{\"taskDefinition\":\"net\",\"networkConfiguration\":{"
                    "\"awsvpcConfiguration\":{\"subnets\":[\"subnet-us-east-1a\"]}}}"},
    {"ecs.StartTask", "{\"taskDefinition\":\"?web|api\",\"containerInstances\":["
                      "\"@container_instance\"]}"},
    {"ecs.StopTask", "{\"task\":\"@task\"}"},
    {"ecs.DescribeTasks", "{\"tasks\":[\"@task\"],\"include\":[\"TAGS\"]}"},
    {"ecs.CreateCapacityProvider",
     "{\"name\":\"?cp1|cp2\",\"autoScalingGroupProvider\":{"
     "\"autoScalingGroupArn\":\"arn:aws:autoscaling:us-east-1:000000000000:autoScalingGroup:x:"
     "autoScalingGroupName/a\"}}"},
    {"ecs.UpdateCapacityProvider", "{\"name\":\"?cp1|cp2\",\"autoScalingGroupProvider\":{"
                                   "\"managedDraining\":\"ENABLED\"}}"},
    {"ecs.DeleteCapacityProvider", "{\"capacityProvider\":\"?cp1|cp2\"}"},
    {"ecs.PutClusterCapacityProviders",
     "{\"cluster\":\"default\",\"capacityProviders\":[\"FARGATE\",\"?cp1|FARGATE_SPOT\"],"
     "\"defaultCapacityProviderStrategy\":[]}"},
    {"ecs.CreateService", "{\"serviceName\":\"web\",\"taskDefinition\":\"web\",\"desiredCount\":"
                          "3}"},
    {"ecs.CreateService", "{\"serviceName\":\"?web|api|x|y\",\"taskDefinition\":\"?web|api\","
                          "\"desiredCount\":3}"},
    {"ecs.CreateService", "{\"serviceName\":\"?d|g\",\"taskDefinition\":\"?web|api\","
                          "\"schedulingStrategy\":\"DAEMON\"}"},
    {"ecs.CreateService", "{\"serviceName\":\"?e|f\",\"desiredCount\":2,\"deploymentController\":{"
                          "\"type\":\"EXTERNAL\"}}"},
    {"ecs.CreateService",
     "{\"serviceName\":\"?s|t\",\"taskDefinition\":\"?web|api\",\"desiredCount\":2,"
     "\"deploymentConfiguration\":{\"strategy\":\"?BLUE_GREEN|LINEAR|CANARY\",\"bakeTimeInMinutes\""
     ":1}}"},
    {"ecs.UpdateService", "{\"service\":\"@service\",\"forceNewDeployment\":true}"},
    {"ecs.UpdateService", "{\"service\":\"?web|api|s|t\",\"taskDefinition\":\"?web|api|job\"}"},
    {"ecs.DeleteService", "{\"service\":\"@service\",\"force\":true}"},
    {"ecs.DescribeServices", "{\"services\":[\"@service\"],\"include\":[\"TAGS\"]}"},
    {"ecs.CreateExpressGatewayService",
     "{\"serviceName\":\"?ex|press\",\"infrastructureRoleArn\":\"r\",\"primaryContainer\":{"
     "\"image\":\"busybox\"}}"},
    {"ecs.UpdateExpressGatewayService",
     "{\"serviceArn\":\"?" EXPRESS "ex|" EXPRESS "press\",\"primaryContainer\":{\"image\":"
     "\"?a|b\"}}"},
    {"ecs.UpdateExpressGatewayService",
     "{\"serviceArn\":\"?" EXPRESS "ex|" EXPRESS "press\",\"scalingTarget\":{\"maxTaskCount\":5}}"},
    {"ecs.DescribeExpressGatewayService",
     "{\"serviceArn\":\"?" EXPRESS "ex|" EXPRESS "press\",\"include\":[\"TAGS\"]}"},
    {"ecs.DeleteExpressGatewayService", "{\"serviceArn\":\"?" EXPRESS "ex|" EXPRESS "press\"}"},
    {"ecs.ListServiceDeployments", "{\"service\":\"@service\"}"},
    {"ecs.DescribeServiceDeployments", "{\"serviceDeploymentArns\":[\"@service_deployment\"]}"},
    {"ecs.DescribeServiceRevisions", "{\"serviceRevisionArns\":[\"@service_revision\"]}"},
    {"ecs.StopServiceDeployment", "{\"serviceDeploymentArn\":\"@service_deployment\"}"},
    {"ecs.ContinueServiceDeployment", "{\"serviceDeploymentArn\":\"@service_deployment\"}"},
    {"ecs.CreateTaskSet", "{\"service\":\"?e|f\",\"cluster\":\"default\",\"taskDefinition\":"
                          "\"?web|api\",\"scale\":{\"value\":50,\"unit\":\"PERCENT\"}}"},
    {"ecs.UpdateTaskSet", "{\"service\":\"?e|f\",\"cluster\":\"default\",\"taskSet\":\"@task_set\","
                          "\"scale\":{\"value\":100,\"unit\":\"PERCENT\"}}"},
    {"ecs.DeleteTaskSet",
     "{\"service\":\"?e|f\",\"cluster\":\"default\",\"taskSet\":\"@task_set\"}"},
    {"ecs.DescribeTaskSets", "{\"service\":\"?e|f\",\"cluster\":\"default\"}"},
    {"ecs.UpdateServicePrimaryTaskSet", "{\"service\":\"?e|f\",\"cluster\":\"default\","
                                        "\"primaryTaskSet\":\"@task_set\"}"},
    {"ecs.DescribeContainerInstances", "{\"containerInstances\":[\"@container_instance\"]}"},
    {"ecs.UpdateContainerInstancesState", "{\"containerInstances\":[\"@container_instance\"],"
                                          "\"status\":\"?ACTIVE|DRAINING\"}"},
    {"ecs.DeregisterContainerInstance", "{\"containerInstance\":\"@container_instance\",\"force\":"
                                        "true}"},
    {"ecs.PutAttributes", "{\"attributes\":[{\"name\":\"a\",\"value\":\"1\",\"targetId\":"
                          "\"@container_instance\"}]}"},
    {"ecs.DeleteAttributes", "{\"attributes\":[{\"name\":\"a\",\"targetId\":"
                             "\"@container_instance\"}]}"},
    {"ecs.ListAttributes", "{\"targetType\":\"container-instance\"}"},
    {"ecs.GetTaskProtection", "{\"cluster\":\"default\",\"tasks\":[\"@task\"]}"},
    {"ecs.UpdateTaskProtection", "{\"cluster\":\"default\",\"tasks\":[\"@task\"],"
                                 "\"protectionEnabled\":true}"},
    {"ecs.TagResource",
     "{\"resourceArn\":\"@arn:aws:ecs\",\"tags\":[{\"key\":\"a\",\"value\":\"b\"}]}"},
    {"ecs.UntagResource", "{\"resourceArn\":\"@arn:aws:ecs\",\"tagKeys\":[\"a\"]}"},
    {"ecs.ListTagsForResource", "{\"resourceArn\":\"@arn:aws:ecs\"}"},
    {"ecs.PutAccountSetting", "{\"name\":\"containerInsights\",\"value\":\"disabled\"}"},
    {"ecs.PutAccountSettingDefault", "{\"name\":\"containerInsights\",\"value\":\"disabled\"}"},
    {"ecs.DeleteAccountSetting", "{\"name\":\"containerInsights\"}"},

    {"secrets.CreateSecret", "{\"Name\":\"?a|b|c/d\",\"SecretString\":\"s\"}"},
    {"secrets.PutSecretValue", "{\"SecretId\":\"?a|b|c/d\",\"SecretString\":\"?s|t\"}"},
    {"secrets.UpdateSecret", "{\"SecretId\":\"?a|b|c/d\"}"},
    {"secrets.UpdateSecretVersionStage",
     "{\"SecretId\":\"?a|b|c/d\",\"VersionStage\":\"?AWSCURRENT|mine\",\"MoveToVersionId\":"
     "\"@version_id\"}"},
    {"secrets.DeleteSecret", "{\"SecretId\":\"?a|b|c/d\"}"},
    {"secrets.RestoreSecret", "{\"SecretId\":\"?a|b|c/d\"}"},
    {"secrets.TagResource", "{\"SecretId\":\"?a|b\",\"Tags\":[{\"Key\":\"a\",\"Value\":\"b\"}]}"},
    {"secrets.UntagResource", "{\"SecretId\":\"?a|b\",\"TagKeys\":[\"a\"]}"},
    {"secrets.GetSecretValue", "{\"SecretId\":\"@secret_name\"}"},
    {"secrets.DescribeSecret", "{\"SecretId\":\"@secret_name\"}"},
    {"secrets.ListSecretVersionIds", "{\"SecretId\":\"@secret_name\"}"},
    {"secrets.GetResourcePolicy", "{\"SecretId\":\"@secret_name\"}"},
    {"secrets.DeleteResourcePolicy", "{\"SecretId\":\"@secret_name\"}"},

    {"parameters.PutParameter", "{\"Name\":\"?/a/b|/a/c|d\",\"Value\":\"1\",\"Type\":"
                                "\"?String|SecureString|StringList\",\"Overwrite\":false}"},
    {"parameters.PutParameter", "{\"Name\":\"?/a/b|/a/c|d\",\"Value\":\"2\",\"Overwrite\":true}"},
    {"parameters.DeleteParameter", "{\"Name\":\"?/a/b|/a/c|d\"}"},
    {"parameters.DeleteParameters", "{\"Names\":[\"?/a/b|/a/c|d\"]}"},
    {"parameters.AddTagsToResource",
     "{\"ResourceType\":\"Parameter\",\"ResourceId\":"
     "\"?/a/b|/a/c|d\",\"Tags\":[{\"Key\":\"a\",\"Value\":\"b\"}]}"},
    {"parameters.RemoveTagsFromResource", "{\"ResourceType\":\"Parameter\",\"ResourceId\":"
                                          "\"?/a/b|/a/c|d\",\"TagKeys\":[\"a\"]}"},
    {"parameters.ListTagsForResource", "{\"ResourceType\":\"Parameter\",\"ResourceId\":"
                                       "\"?/a/b|/a/c|d\"}"},
    {"parameters.GetParameter", "{\"Name\":\"?/a/b|/a/c|d|d:1\",\"WithDecryption\":true}"},
    {"parameters.GetParameters", "{\"Names\":[\"?/a/b|/a/c\",\"d\"]}"},
    {"parameters.GetParametersByPath", "{\"Path\":\"?/|/a\",\"Recursive\":true}"},

#define SCALABLE                                                                                   \
    "\"ServiceNamespace\":\"ecs\",\"ScalableDimension\":\"ecs:service:DesiredCount\","             \
    "\"ResourceId\":\"?service/default/web|service/default/api\""
    {"scaling.RegisterScalableTarget", "{" SCALABLE ",\"MinCapacity\":1,\"MaxCapacity\":4}"},
    {"scaling.DeregisterScalableTarget", "{" SCALABLE "}"},
    {"scaling.PutScalingPolicy",
     "{" SCALABLE ",\"PolicyName\":\"?p|q\",\"PolicyType\":\"TargetTrackingScaling\","
     "\"TargetTrackingScalingPolicyConfiguration\":{\"TargetValue\":50,"
     "\"PredefinedMetricSpecification\":{\"PredefinedMetricType\":"
     "\"ECSServiceAverageCPUUtilization\"}}}"},
    {"scaling.PutScalingPolicy",
     "{" SCALABLE ",\"PolicyName\":\"?p|q\",\"PolicyType\":\"PredictiveScaling\","
     "\"PredictiveScalingPolicyConfiguration\":{\"MetricSpecifications\":[{\"TargetValue\":50,"
     "\"PredefinedMetricPairSpecification\":{\"PredefinedMetricType\":\"ECSServiceCPUUtilization\"}"
     "}]}}"},
    {"scaling.GetPredictiveScalingForecast",
     "{" SCALABLE ",\"PolicyName\":\"?p|q\",\"StartTime\":1,\"EndTime\":2}"},
    {"scaling.DeleteScalingPolicy", "{" SCALABLE ",\"PolicyName\":\"?p|q\"}"},
    {"scaling.DescribeScalableTargets", "{\"ServiceNamespace\":\"ecs\"}"},
    {"scaling.DescribeScalingPolicies", "{\"ServiceNamespace\":\"ecs\"}"},
    {"scaling.DescribeScalingActivities", "{\"ServiceNamespace\":\"ecs\"}"},
    {"scaling.TagResource", "{\"ResourceARN\":\"@scalable_target\",\"Tags\":{\"a\":\"b\"}}"},
    {"scaling.UntagResource", "{\"ResourceARN\":\"@scalable_target\",\"TagKeys\":[\"a\"]}"},
    {"scaling.ListTagsForResource", "{\"ResourceARN\":\"@scalable_target\"}"},

    {"discovery.CreateHttpNamespace", "{\"Name\":\"?h|i\"}"},
    {"discovery.CreatePrivateDnsNamespace", "{\"Name\":\"?a.local|b.local\",\"Vpc\":\"v\"}"},
    {"discovery.UpdateHttpNamespace", "{\"Id\":\"@namespace_id\",\"Namespace\":{\"Description\":"
                                      "\"x\"}}"},
    {"discovery.UpdatePrivateDnsNamespace", "{\"Id\":\"@namespace_id\",\"Namespace\":{"
                                            "\"Description\":\"x\"}}"},
    {"discovery.DeleteNamespace", "{\"Id\":\"@namespace_id\"}"},
    {"discovery.GetNamespace", "{\"Id\":\"@namespace_id\"}"},
    {"discovery.CreateService", "{\"Name\":\"?r1|r2\",\"NamespaceId\":\"@namespace_id\"}"},
    {"discovery.CreateService",
     "{\"Name\":\"?r3|r4\",\"NamespaceId\":\"@namespace_id\",\"DnsConfig\":"
     "{\"DnsRecords\":[{\"Type\":\"?A|SRV\",\"TTL\":10}]}}"},
    {"discovery.UpdateService",
     "{\"Id\":\"@registry_id\",\"Service\":{\"DnsConfig\":{\"DnsRecords\":"
     "[{\"Type\":\"?A|SRV\",\"TTL\":20}]}}}"},
    {"discovery.DeleteService", "{\"Id\":\"@registry_id\"}"},
    {"discovery.GetService", "{\"Id\":\"@registry_id\"}"},
    {"discovery.RegisterInstance", "{\"ServiceId\":\"@registry_id\",\"InstanceId\":\"?i|j\","
                                   "\"Attributes\":{\"AWS_INSTANCE_IPV4\":\"10.0.0.1\"}}"},
    {"discovery.DeregisterInstance", "{\"ServiceId\":\"@registry_id\",\"InstanceId\":\"?i|j\"}"},
    {"discovery.GetInstance", "{\"ServiceId\":\"@registry_id\",\"InstanceId\":\"?i|j\"}"},
    {"discovery.ListInstances", "{\"ServiceId\":\"@registry_id\"}"},
    {"discovery.DiscoverInstances", "{\"NamespaceName\":\"?a.local|b.local|h\",\"ServiceName\":"
                                    "\"?r1|r2|r3|r4\"}"},
    {"discovery.GetOperation", "{\"OperationId\":\"@operation\"}"},
    {"discovery.TagResource",
     "{\"ResourceARN\":\"@arn:aws:servicediscovery\",\"Tags\":[{\"Key\":\"a\",\"Value\":"
     "\"b\"}]}"},
    {"discovery.UntagResource",
     "{\"ResourceARN\":\"@arn:aws:servicediscovery\",\"TagKeys\":[\"a\"]}"},
    {"discovery.ListTagsForResource", "{\"ResourceARN\":\"@arn:aws:servicediscovery\"}"},

#define FORWARD "{\"Type\":\"forward\",\"TargetGroupArn\":\"@target_group_arn\"}"
#define FIXED   "{\"Type\":\"fixed-response\",\"FixedResponseConfig\":{\"StatusCode\":\"404\"}}"
#define REDIRECT                                                                                   \
    "{\"Type\":\"redirect\",\"RedirectConfig\":{\"StatusCode\":\"HTTP_301\",\"Protocol\":"         \
    "\"HTTPS\"}}"
    {"elbv2.CreateLoadBalancer", "{\"Name\":\"?l|m|n\"}"},
    {"elbv2.CreateLoadBalancer", "{\"Name\":\"?o|p\",\"Type\":\"network\",\"Subnets\":["
                                 "\"?subnet-us-east-1a|subnet-12345678\"]}"},
    {"elbv2.DeleteLoadBalancer", "{\"LoadBalancerArn\":\"@load_balancer_arn\"}"},
    {"elbv2.DescribeLoadBalancers", "{\"Names\":[\"?l|m\"]}"},
    {"elbv2.DescribeLoadBalancers", "{}"},
    {"elbv2.ModifyLoadBalancerAttributes",
     "{\"LoadBalancerArn\":\"@load_balancer_arn\",\"Attributes\":[{\"Key\":"
     "\"deletion_protection.enabled\",\"Value\":\"?false|false|true\"}]}"},
    {"elbv2.DescribeLoadBalancerAttributes", "{\"LoadBalancerArn\":\"@load_balancer_arn\"}"},
    {"elbv2.SetSubnets", "{\"LoadBalancerArn\":\"@load_balancer_arn\",\"Subnets\":["
                         "\"?subnet-us-east-1a|subnet-us-east-1b\"]}"},
    {"elbv2.SetSecurityGroups", "{\"LoadBalancerArn\":\"@load_balancer_arn\",\"SecurityGroups\":["
                                "\"sg-0ca15000000000000\"]}"},
    {"elbv2.SetIpAddressType",
     "{\"LoadBalancerArn\":\"@load_balancer_arn\",\"IpAddressType\":\"ipv4\"}"},
    {"elbv2.CreateTargetGroup", "{\"Name\":\"?g|h\",\"Protocol\":\"HTTP\",\"Port\":80}"},
    {"elbv2.CreateTargetGroup", "{\"Name\":\"?i|j\",\"Protocol\":\"?HTTP|TCP\",\"Port\":80,"
                                "\"TargetType\":\"ip\"}"},
    {"elbv2.ModifyTargetGroup", "{\"TargetGroupArn\":\"@target_group_arn\","
                                "\"HealthyThresholdCount\":3}"},
    {"elbv2.DeleteTargetGroup", "{\"TargetGroupArn\":\"@target_group_arn\"}"},
    {"elbv2.ModifyTargetGroupAttributes",
     "{\"TargetGroupArn\":\"@target_group_arn\",\"Attributes\":[{\"Key\":"
     "\"deregistration_delay.timeout_seconds\",\"Value\":\"?0|10\"}]}"},
    {"elbv2.DescribeTargetGroupAttributes", "{\"TargetGroupArn\":\"@target_group_arn\"}"},
    {"elbv2.RegisterTargets", "{\"TargetGroupArn\":\"@target_group_arn\",\"Targets\":[{\"Id\":"
                              "\"?10.0.0.1|10.0.0.2|w1|w2\"}]}"},
    {"elbv2.DeregisterTargets", "{\"TargetGroupArn\":\"@target_group_arn\",\"Targets\":[{\"Id\":"
                                "\"?10.0.0.1|10.0.0.2|w1|w2\"}]}"},
    {"elbv2.DescribeTargetHealth", "{\"TargetGroupArn\":\"@target_group_arn\"}"},
    {"elbv2.CreateListener",
     "{\"LoadBalancerArn\":\"@load_balancer_arn\",\"Protocol\":\"?HTTP|HTTP|TCP\",\"Port\":80,"
     "\"DefaultActions\":[" FORWARD "]}"},
    {"elbv2.CreateListener", "{\"LoadBalancerArn\":\"@load_balancer_arn\",\"Protocol\":\"HTTP\","
                             "\"Port\":81,\"DefaultActions\":[" REDIRECT "]}"},
    {"elbv2.ModifyListener",
     "{\"ListenerArn\":\"@listener_arn\",\"DefaultActions\":[" FORWARD "]}"},
    {"elbv2.ModifyListener", "{\"ListenerArn\":\"@listener_arn\",\"DefaultActions\":[" FIXED "]}"},
    {"elbv2.DeleteListener", "{\"ListenerArn\":\"@listener_arn\"}"},
    {"elbv2.DescribeListeners", "{\"LoadBalancerArn\":\"@load_balancer_arn\"}"},
    {"elbv2.DescribeListeners", "{\"ListenerArns\":[\"@listener_arn\"]}"},
    {"elbv2.ModifyListenerAttributes",
     "{\"ListenerArn\":\"@listener_arn\",\"Attributes\":[{\"Key\":"
     "\"routing.http.response.server.enabled\",\"Value\":\"false\"}]}"},
    {"elbv2.DescribeListenerAttributes", "{\"ListenerArn\":\"@listener_arn\"}"},
    {"elbv2.DescribeListenerCertificates", "{\"ListenerArn\":\"@listener_arn\"}"},
    {"elbv2.CreateRule",
     "{\"ListenerArn\":\"@listener_arn\",\"Priority\":1,\"Conditions\":[{\"Field\":"
     "\"path-pattern\",\"Values\":[\"/a*\"]}],\"Actions\":[" FORWARD "]}"},
    {"elbv2.CreateRule",
     "{\"ListenerArn\":\"@listener_arn\",\"Priority\":2,\"Conditions\":[{\"Field\":"
     "\"host-header\",\"HostHeaderConfig\":{\"Values\":[\"a.b\"]}}],\"Actions\":[" FIXED "]}"},
    {"elbv2.ModifyRule", "{\"RuleArn\":\"@rule_arn\",\"Actions\":[" FIXED "]}"},
    {"elbv2.ModifyRule", "{\"RuleArn\":\"@rule_arn\",\"Actions\":[" FORWARD "]}"},
    {"elbv2.DeleteRule", "{\"RuleArn\":\"@rule_arn\"}"},
    {"elbv2.DescribeRules", "{\"ListenerArn\":\"@listener_arn\"}"},
    {"elbv2.DescribeRules", "{\"RuleArns\":[\"@rule_arn\"]}"},
    {"elbv2.SetRulePriorities",
     "{\"RulePriorities\":[{\"RuleArn\":\"@rule_arn\",\"Priority\":3}]}"},
    {"elbv2.AddTags", "{\"ResourceArns\":[\"@arn:aws:elasticloadbalancing\"],\"Tags\":[{\"Key\":"
                      "\"a\",\"Value\":\"b\"}]}"},
    {"elbv2.RemoveTags",
     "{\"ResourceArns\":[\"@arn:aws:elasticloadbalancing\"],\"TagKeys\":[\"a\"]}"},
    {"elbv2.DescribeTags", "{\"ResourceArns\":[\"@arn:aws:elasticloadbalancing\"]}"},
#define IMPORTED "\"Certificate\":\"" CERTIFICATE "\",\"PrivateKey\":\"" CERTIFICATE_KEY "\""
    {"acm.ImportCertificate", "{" IMPORTED "}"},
    {"acm.ImportCertificate", "{" IMPORTED ",\"CertificateChain\":\"" CERTIFICATE "\"}"},
    {"acm.ImportCertificate", "{" IMPORTED ",\"CertificateArn\":\"@certificate_arn\"}"},
    {"acm.RequestCertificate", "{\"DomainName\":\"example.com\"}"},
    {"acm.RenewCertificate", "{\"CertificateArn\":\"@certificate_arn\"}"},
    {"acm.DeleteCertificate", "{\"CertificateArn\":\"@certificate_arn\"}"},
    {"acm.DescribeCertificate", "{\"CertificateArn\":\"@certificate_arn\"}"},
    {"acm.GetCertificate", "{\"CertificateArn\":\"@certificate_arn\"}"},
    {"acm.ListCertificates", "{\"Includes\":{\"keyTypes\":[\"EC_prime256v1\"]}}"},
    {"acm.ListTagsForCertificate", "{\"CertificateArn\":\"@certificate_arn\"}"},
    {"acm.AddTagsToCertificate", "{\"CertificateArn\":\"@certificate_arn\",\"Tags\":[{\"Key\":"
                                 "\"a\",\"Value\":\"b\"}]}"},
    {"acm.RemoveTagsFromCertificate",
     "{\"CertificateArn\":\"@certificate_arn\",\"Tags\":[{\"Key\":\"a\"}]}"},
    /* In this order, the associations find a private zone and a second VPC. */
    {"ec2.CreateVpc", "{\"CidrBlock\":\"10.9.0.0/16\"}"},
    {"route53.CreateHostedZone", "{\"Name\":\"a.test\",\"CallerReference\":\"c\"," DEFAULT_VPC "}"},
    {"route53.AssociateVpcWithHostedZone", "{\"HostedZoneId\":\"@hosted_zone_id\",\"VPC\":{"
                                           "\"VPCId\":\"@vpc_id\",\"VPCRegion\":\"us-east-1\"}}"},
    {"route53.DisassociateVpcFromHostedZone",
     "{\"HostedZoneId\":\"@hosted_zone_id\"," DEFAULT_VPC "}"},
    {"route53.CreateHostedZone", "{\"Name\":\"?a.test|test\",\"CallerReference\":\"?a|b\"}"},
    {"route53.GetHostedZone", "{\"Id\":\"@hosted_zone_id\"}"},
    {"route53.DeleteHostedZone", "{\"Id\":\"@hosted_zone_id\"}"},
    {"route53.UpdateHostedZoneComment", "{\"Id\":\"@hosted_zone_id\"}"},
    {"route53.GetChange", "{\"Id\":\"C1\"}"},
    {"route53.GetDnssec", "{\"HostedZoneId\":\"@hosted_zone_id\"}"},
    {"route53.ListResourceRecordSets", "{\"HostedZoneId\":\"@hosted_zone_id\"}"},
    {"route53.ListHostedZonesByVpc", "{\"VPCId\":\"@vpc_id\",\"VPCRegion\":\"us-east-1\"}"},
    {"route53.ChangeResourceRecordSets",
     "{\"HostedZoneId\":\"@hosted_zone_id\",\"ChangeBatch\":{\"Changes\":[{\"Action\":\"?UPSERT|"
     "CREATE|DELETE\",\"ResourceRecordSet\":{\"Name\":\"?a.test|*.a.test\",\"Type\":\"A\",\"TTL\":"
     "1,\"ResourceRecords\":[{\"Value\":\"192.0.2.1\"}]}}]}}"},
    {"route53.ChangeResourceRecordSets",
     "{\"HostedZoneId\":\"@hosted_zone_id\",\"ChangeBatch\":{\"Changes\":[{\"Action\":\"?UPSERT|"
     "CREATE|DELETE\",\"ResourceRecordSet\":{\"Name\":\"?a.test|*.a.test\",\"Type\":\"A\","
     "\"SetIdentifier\":\"?a|b\",\"Weight\":1,\"AliasTarget\":{\"HostedZoneId\":\"@hosted_zone_"
     "id\",\"DNSName\":\"?a.test|*.a.test\"}}}]}}"},
    {"route53.CreateHealthCheck", "{\"CallerReference\":\"?a|b|c\",\"HealthCheckConfig\":{\"Type\":"
                                  "\"?HTTP|TCP\",\"IPAddress\":\"127.0.0.1\",\"Port\":1}}"},
    {"route53.GetHealthCheck", "{\"HealthCheckId\":\"@health_check_id\"}"},
    {"route53.GetHealthCheckStatus", "{\"HealthCheckId\":\"@health_check_id\"}"},
    {"route53.UpdateHealthCheck", "{\"HealthCheckId\":\"@health_check_id\"}"},
    {"route53.DeleteHealthCheck", "{\"HealthCheckId\":\"@health_check_id\"}"},
    {"route53.ChangeTagsForResource",
     "{\"ResourceType\":\"?hostedzone|healthcheck\",\"ResourceId\":\"@hosted_zone_id\"}"},
    {"route53.ListTagsForResource",
     "{\"ResourceType\":\"?hostedzone|healthcheck\",\"ResourceId\":\"@hosted_zone_id\"}"},
#define SHOP       "\"applicationName\":\"shop\""
#define SHOP_GROUP SHOP ",\"deploymentGroupName\":\"one\""
#define SHOP_SPEC                                                                                  \
    "{version: 0.0, Resources: [{s: {Type: 'AWS::ECS::Service', Properties: {TaskDefinition: "     \
    "shop, LoadBalancerInfo: {ContainerName: a, ContainerPort: 80}}}}]}"
    {"ecs.RegisterTaskDefinition",
     "{\"family\":\"shop\",\"containerDefinitions\":[{\"name\":\"a\",\"image\":\"busybox\","
     "\"memory\":64,\"portMappings\":[{\"containerPort\":80}]}]}"},
    {"ecs.CreateService",
     "{\"serviceName\":\"cd\",\"taskDefinition\":\"shop\",\"desiredCount\":1,"
     "\"deploymentController\":{\"type\":\"CODE_DEPLOY\"},\"loadBalancers\":[{\"targetGroupArn\":"
     "\"@target_group_arn\",\"containerName\":\"a\",\"containerPort\":80}]}"},
#define REPOSITORY     "\"repositoryName\":\"?web|team/api|compose/a\""
#define REPOSITORY_ARN "\"resourceArn\":\"arn:aws:ecr:us-east-1:000000000000:repository/web\""
#define IMAGE_DIGEST   "sha256:0a1b0a1b0a1b0a1b0a1b0a1b0a1b0a1b0a1b0a1b0a1b0a1b0a1b0a1b0a1b0a1b"
    {"ecr.CreateRepository", "{" REPOSITORY ",\"imageTagMutability\":\"?MUTABLE|IMMUTABLE\"}"},
    {"ecr.DeleteRepository", "{" REPOSITORY "}"},
    {"ecr.PutImageTagMutability", "{" REPOSITORY ",\"imageTagMutability\":\"?MUTABLE|IMMUTABLE\"}"},
    {"ecr.TagResource", "{" REPOSITORY_ARN "}"},
    {"ecr.UntagResource", "{" REPOSITORY_ARN "}"},
    {"ecr.ListTagsForResource", "{" REPOSITORY_ARN "}"},
    {"ecr.RecordImage",
     "{" REPOSITORY ",\"imageDigest\":\"" IMAGE_DIGEST "\",\"imageTag\":\"?v1|latest\"}"},
#define STORED_IMAGE "\"repositoryName\":\"compose/a\",\"imageDigest\":\"" IMAGE_DIGEST "\""
    {"RecordStoredImage", "{" STORED_IMAGE ",\"blobs\":[\"" IMAGE_DIGEST "\"]}"},
    {"ExpireImage", "{" STORED_IMAGE "}"},
    {"ecr.ListImages", "{" REPOSITORY "}"},
    {"ecr.DescribeImages", "{" REPOSITORY "}"},
#define LOG_GROUP     "\"logGroupName\":\"?/ecs/web|other\""
#define LOG_GROUP_ARN "\"resourceArn\":\"arn:aws:logs:us-east-1:000000000000:log-group:/ecs/web\""
    {"logs.CreateLogGroup", "{" LOG_GROUP "}"},
    {"logs.DeleteLogGroup", "{" LOG_GROUP "}"},
    {"logs.PutRetentionPolicy", "{" LOG_GROUP ",\"retentionInDays\":7}"},
    {"logs.DeleteRetentionPolicy", "{" LOG_GROUP "}"},
    {"logs.TagResource", "{" LOG_GROUP_ARN ",\"tags\":{\"a\":\"b\"}}"},
    {"logs.UntagResource", "{" LOG_GROUP_ARN ",\"tagKeys\":[\"a\"]}"},
    {"logs.TagLogGroup", "{" LOG_GROUP ",\"tags\":{\"a\":\"b\"}}"},
    {"logs.UntagLogGroup", "{" LOG_GROUP ",\"tags\":[\"a\"]}"},
    {"logs.DescribeLogGroups", "{}"},
    {"logs.ListTagsForResource", "{" LOG_GROUP_ARN "}"},
    {"logs.ListTagsLogGroup", "{" LOG_GROUP "}"},
    {"logs.PutMetricFilter",
     "{" LOG_GROUP ",\"filterName\":\"f\",\"filterPattern\":\"[a, b = 5*]\","
     "\"metricTransformations\":[{\"metricName\":\"m\",\"metricNamespace\":\"n\","
     "\"metricValue\":\"$b\"}]}"},
    {"logs.DeleteMetricFilter", "{" LOG_GROUP ",\"filterName\":\"f\"}"},
    {"logs.DescribeMetricFilters", "{}"},
    {"logs.TestMetricFilter", "{\"filterPattern\":\"[a, ...]\",\"logEventMessages\":[\"a b\"]}"},
    {"FindTaskLogs", "{\"task\":\"01\"}"},
#define LOG_STREAM LOG_GROUP ",\"logStreamName\":\"?a/b|c\""
    {"logs.CreateLogStream", "{" LOG_STREAM "}"},
    {"logs.DeleteLogStream", "{" LOG_STREAM "}"},
    {"logs.DescribeLogStreams", "{" LOG_GROUP "}"},
    {"logs.PutLogEvents", "{" LOG_STREAM ",\"logEvents\":[{\"timestamp\":1,\"message\":\"a\"}]}"},
    {"logs.GetLogEvents", "{" LOG_STREAM "}"},
    {"logs.FilterLogEvents", "{" LOG_GROUP "}"},
    {"codedeploy.CreateApplication", "{" SHOP ",\"computePlatform\":\"ECS\"}"},
    {"codedeploy.UpdateApplication", "{" SHOP ",\"newApplicationName\":\"?shop|shop|other\"}"},
    {"codedeploy.DeleteApplication", "{" SHOP "}"},
    {"codedeploy.GetApplication", "{" SHOP "}"},
    {"codedeploy.BatchGetApplications", "{\"applicationNames\":[\"shop\"]}"},
    {"codedeploy.CreateDeploymentGroup",
     "{" SHOP_GROUP ",\"serviceRoleArn\":\"r\",\"ecsServices\":[{\"clusterName\":\"default\","
     "\"serviceName\":\"cd\"}],\"loadBalancerInfo\":{\"targetGroupPairInfoList\":[{"
     "\"targetGroups\":[{\"name\":\"g\"},{\"name\":\"h\"}],\"prodTrafficRoute\":{\"listenerArns\":["
     "\"@listener_arn\"]}}]}}"},
    {"codedeploy.UpdateDeploymentGroup",
     "{" SHOP ",\"currentDeploymentGroupName\":\"one\",\"deploymentConfigName\":"
     "\"CodeDeployDefault.ECSCanary10Percent5Minutes\"}"},
    {"codedeploy.DeleteDeploymentGroup", "{" SHOP_GROUP "}"},
    {"codedeploy.GetDeploymentGroup", "{" SHOP_GROUP "}"},
    {"codedeploy.ListDeploymentGroups", "{" SHOP "}"},
    {"codedeploy.BatchGetDeploymentGroups", "{" SHOP ",\"deploymentGroupNames\":[\"one\"]}"},
    {"codedeploy.CreateDeployment",
     "{" SHOP_GROUP ",\"revision\":{\"revisionType\":\"AppSpecContent\",\"appSpecContent\":{"
     "\"content\":\"" SHOP_SPEC "\"}}}"},
    {"codedeploy.StopDeployment", "{\"deploymentId\":\"@deployment_id\"}"},
    {"codedeploy.ContinueDeployment", "{\"deploymentId\":\"@deployment_id\"}"},
    {"codedeploy.GetDeployment", "{\"deploymentId\":\"@deployment_id\"}"},
    {"codedeploy.BatchGetDeployments", "{\"deploymentIds\":[\"@deployment_id\"]}"},
    {"codedeploy.GetDeploymentTarget",
     "{\"deploymentId\":\"@deployment_id\",\"targetId\":\"default:cd\"}"},
    {"codedeploy.ListDeploymentTargets", "{\"deploymentId\":\"@deployment_id\"}"},
    {"codedeploy.BatchGetDeploymentTargets",
     "{\"deploymentId\":\"@deployment_id\",\"targetIds\":[\"default:cd\"]}"},
    {"codedeploy.GetDeploymentConfig",
     "{\"deploymentConfigName\":\"CodeDeployDefault.ECSAllAtOnce\"}"},
#define SHOP_ARN "\"ResourceArn\":\"arn:aws:codedeploy:us-east-1:000000000000:application:shop\""
    {"codedeploy.TagResource", "{" SHOP_ARN ",\"Tags\":[{\"Key\":\"a\",\"Value\":\"b\"}]}"},
    {"codedeploy.UntagResource", "{" SHOP_ARN ",\"TagKeys\":[\"a\"]}"},
    {"codedeploy.ListTagsForResource", "{" SHOP_ARN "}"},

#define IAM_USER  "\"UserName\":\"?ann|bob|Ann\""
#define IAM_GROUP "\"GroupName\":\"?crew|hands\""
#define IAM_ROLE  "\"RoleName\":\"?web|job|AWSServiceRoleForECS\""
#define IAM_POLICY                                                                                 \
    "\"?arn:aws:iam::000000000000:policy/p|arn:aws:iam::000000000000:policy/q|"                    \
    "arn:aws:iam::aws:policy/AdministratorAccess\""
#define IAM_ALLOW                                                                                  \
    "\"{\\\"Version\\\":\\\"2012-10-17\\\",\\\"Statement\\\":[{\\\"Effect\\\":\\\"Allow\\\","      \
    "\\\"Action\\\":\\\"ecs:*\\\",\\\"Resource\\\":\\\"*\\\"}]}\""
#define IAM_TRUST                                                                                  \
    "\"{\\\"Version\\\":\\\"2012-10-17\\\",\\\"Statement\\\":[{\\\"Effect\\\":\\\"Allow\\\","      \
    "\\\"Action\\\":\\\"sts:AssumeRole\\\",\\\"Principal\\\":{\\\"Service\\\":\\\"ecs-tasks."      \
    "amazonaws.com\\\"}}]}\""
    {"iam.CreateUser", "{" IAM_USER "}"},
    {"iam.CreateUser", "{" IAM_USER ",\"Path\":\"/sea/\",\"PermissionsBoundary\":" IAM_POLICY "}"},
    {"iam.CreateGroup", "{" IAM_GROUP "}"},
    {"iam.CreateRole", "{" IAM_ROLE ",\"AssumeRolePolicyDocument\":" IAM_TRUST "}"},
#define EVENT_RULE   "\"Name\":\"?a|b\""
#define EVENT_QUEUE  "\"Arn\":\"arn:aws:sqs:us-east-1:000000000000:q\""
#define EVENT_ROLE   "\"RoleArn\":\"arn:aws:iam::000000000000:role/timer\""
#define EVENT_TAGGED "\"ResourceARN\":\"arn:aws:events:us-east-1:000000000000:rule/a\""
#define EVENT_LOGIN                                                                                \
    "\"AuthorizationType\":\"BASIC\",\"AuthParameters\":{\"BasicAuthParameters\":{\"Username\":"   \
    "\"u\",\"Password\":\"p\"}}"
#define SCHEDULE                                                                                   \
    EVENT_RULE ",\"ScheduleExpression\":\"?rate(1 "                                                \
               "day)|at(2030-01-01T00:00:00)\",\"FlexibleTimeWindow\":{\"Mode\":\"OFF\"},"         \
               "\"Target\":{" EVENT_QUEUE "," EVENT_ROLE "}"
#define SCHEDULE_GROUP                                                                             \
    "\"ResourceArn\":\"arn:aws:scheduler:us-east-1:000000000000:schedule-group/default\""
    {"events.PutRule", "{" EVENT_RULE ",\"EventPattern\":\"{\\\"source\\\":[\\\"aws.ecs\\\"]}\"}"},
    {"events.PutRule", "{" EVENT_RULE ",\"ScheduleExpression\":\"rate(1 day)\"}"},
    {"events.DescribeRule", "{" EVENT_RULE "}"},
    {"events.DeleteRule", "{" EVENT_RULE "}"},
    {"events.EnableRule", "{" EVENT_RULE "}"},
    {"events.DisableRule", "{" EVENT_RULE "}"},
    {"events.DescribeConnection", "{" EVENT_RULE "}"},
    {"events.UpdateConnection", "{" EVENT_RULE "}"},
    {"events.DeleteConnection", "{" EVENT_RULE "}"},
    {"scheduler.GetSchedule", "{" EVENT_RULE "}"},
    {"scheduler.DeleteSchedule", "{" EVENT_RULE "}"},
    {"scheduler.CreateScheduleGroup", "{" EVENT_RULE "}"},
    {"scheduler.GetScheduleGroup", "{" EVENT_RULE "}"},
    {"scheduler.DeleteScheduleGroup", "{" EVENT_RULE "}"},
    {"events.PutTargets", "{\"Rule\":\"?a|b\",\"Targets\":[{\"Id\":\"?s|t\"," EVENT_QUEUE "}]}"},
    {"events.RemoveTargets", "{\"Rule\":\"?a|b\",\"Ids\":[\"s\",\"t\"]}"},
    {"events.ListTargetsByRule", "{\"Rule\":\"?a|b\"}"},
    {"events.ListRuleNamesByTarget", "{\"TargetArn\":\"arn:aws:sqs:us-east-1:000000000000:q\"}"},
    {"events.PutEvents",
     "{\"Entries\":[{\"Source\":\"s\",\"DetailType\":\"t\",\"Detail\":\"{}\"}]}"},
    {"events.TestEventPattern", "{\"EventPattern\":\"{\\\"a\\\":[1]}\",\"Event\":\"{}\"}"},
    {"events.TagResource", "{" EVENT_TAGGED "}"},
    {"events.UntagResource", "{" EVENT_TAGGED "}"},
    {"events.ListTagsForResource", "{" EVENT_TAGGED "}"},
    {"events.CreateConnection", "{" EVENT_RULE "," EVENT_LOGIN "}"},
    {"iam.CreateRole", "{\"RoleName\":\"timer\",\"AssumeRolePolicyDocument\":\"{\\\"Statement\\\":{"
                       "\\\"Effect\\\":\\\"Allow\\\",\\\"Action\\\":\\\"sts:AssumeRole\\\","
                       "\\\"Principal\\\":{\\\"Service\\\":\\\"scheduler.amazonaws.com\\\"}}}\"}"},
    {"scheduler.CreateSchedule", "{" SCHEDULE "}"},
    {"scheduler.UpdateSchedule", "{" SCHEDULE "}"},
    {"scheduler.TagResource", "{" SCHEDULE_GROUP "}"},
    {"scheduler.UntagResource", "{" SCHEDULE_GROUP "}"},
    {"scheduler.ListTagsForResource", "{" SCHEDULE_GROUP "}"},
#define FIS_TAGGED "\"resourceArn\":\"@experiment_template_arn\""
    {"iam.CreateRole", "{\"RoleName\":\"chaos\",\"AssumeRolePolicyDocument\":\"{\\\"Statement\\\":{"
                       "\\\"Effect\\\":\\\"Allow\\\",\\\"Action\\\":\\\"sts:AssumeRole\\\","
                       "\\\"Principal\\\":{\\\"Service\\\":\\\"fis.amazonaws.com\\\"}}}\"}"},
    {"fis.CreateExperimentTemplate",
     "{\"description\":\"d\",\"roleArn\":\"arn:aws:iam::000000000000:role/chaos\","
     "\"stopConditions\":[{\"source\":\"none\"}],\"targets\":{\"t\":{\"resourceType\":"
     "\"aws:ecs:task\",\"resourceTags\":{\"a\":\"b\"},\"selectionMode\":\"ALL\"}},"
     "\"actions\":{\"a\":{\"actionId\":\"aws:ecs:stop-task\",\"targets\":{\"Tasks\":\"t\"}}}}"},
    {"bucket.Setting", "{\"Bucket\":\"web\",\"Name\":\"?acl|cors\"}"},
    {"efs.CreateFileSystem", "{\"CreationToken\":\"?a|b|c\"}"},
    {"efs.UpdateFileSystem", "{\"FileSystemId\":\"@file_system_id\"}"},
    {"efs.DeleteFileSystem", "{\"FileSystemId\":\"@file_system_id\"}"},
    {"efs.PutLifecycleConfiguration", "{\"FileSystemId\":\"@file_system_id\"}"},
    {"efs.DescribeLifecycleConfiguration", "{\"FileSystemId\":\"@file_system_id\"}"},
    {"efs.DescribeBackupPolicy", "{\"FileSystemId\":\"@file_system_id\"}"},
    {"efs.DescribeFileSystemPolicy", "{\"FileSystemId\":\"@file_system_id\"}"},
    {"efs.DeleteFileSystemPolicy", "{\"FileSystemId\":\"@file_system_id\"}"},
    {"efs.DescribeMountTargets", "{\"FileSystemId\":\"@file_system_id\"}"},
    {"efs.DescribeTags", "{\"FileSystemId\":\"@file_system_id\"}"},
    {"efs.PutBackupPolicy",
     "{\"FileSystemId\":\"@file_system_id\",\"BackupPolicy\":{\"Status\":\"DISABLED\"}}"},
    {"efs.PutFileSystemPolicy",
     "{\"FileSystemId\":\"@file_system_id\",\"Policy\":\"{\\\"Statement\\\":{\\\"Effect\\\":"
     "\\\"Allow\\\",\\\"Principal\\\":\\\"*\\\",\\\"Action\\\":\\\"*\\\"}}\"}"},
    {"efs.CreateAccessPoint", "{\"FileSystemId\":\"@file_system_id\",\"ClientToken\":\"?a|b\"}"},
    {"efs.DeleteAccessPoint", "{\"AccessPointId\":\"@access_point_id\"}"},
    {"efs.CreateMountTarget", "{\"FileSystemId\":\"@file_system_id\",\"SubnetId\":\"?subnet-us-"
                              "east-1a|subnet-us-east-1b\"}"},
    {"efs.DeleteMountTarget", "{\"MountTargetId\":\"@mount_target_id\"}"},
    {"efs.ModifyMountTargetSecurityGroups", "{\"MountTargetId\":\"@mount_target_id\"}"},
    {"efs.DescribeMountTargetSecurityGroups", "{\"MountTargetId\":\"@mount_target_id\"}"},
    {"efs.TagResource", "{\"ResourceId\":\"@file_system_id\"}"},
    {"efs.UntagResource", "{\"ResourceId\":\"@file_system_id\",\"TagKeys\":[\"a\"]}"},
    {"efs.ListTagsForResource", "{\"ResourceId\":\"@file_system_id\"}"},
    {"fis.GetExperimentTemplate", "{\"id\":\"@experiment_template_id\"}"},
    {"fis.UpdateExperimentTemplate", "{\"id\":\"@experiment_template_id\"}"},
    {"fis.DeleteExperimentTemplate", "{\"id\":\"@experiment_template_id\"}"},
    {"fis.StartExperiment", "{\"experimentTemplateId\":\"@experiment_template_id\"}"},
    {"fis.GetExperiment", "{\"id\":\"@experiment_id\"}"},
    {"fis.StopExperiment", "{\"id\":\"@experiment_id\"}"},
    {"fis.ListExperimentResolvedTargets", "{\"experimentId\":\"@experiment_id\"}"},
    {"fis.GetAction", "{\"id\":\"?aws:fis:wait|aws:ecs:stop-task\"}"},
    {"fis.GetTargetResourceType", "{\"resourceType\":\"aws:ecs:task\"}"},
    {"fis.GetSafetyLever", "{\"id\":\"default\"}"},
    {"fis.UpdateSafetyLeverState",
     "{\"id\":\"default\",\"state\":{\"status\":\"?engaged|disengaged\",\"reason\":\"r\"}}"},
    {"fis.TagResource", "{" FIS_TAGGED "}"},
    {"fis.UntagResource", "{" FIS_TAGGED "}"},
    {"fis.ListTagsForResource", "{" FIS_TAGGED "}"},
    {"iam.CreatePolicy", "{\"PolicyName\":\"?p|q\",\"PolicyDocument\":" IAM_ALLOW "}"},
    {"iam.CreatePolicyVersion", "{\"PolicyArn\":" IAM_POLICY ",\"PolicyDocument\":" IAM_ALLOW "}"},
    {"iam.CreateServiceLinkedRole", "{\"AWSServiceName\":\"ecs.amazonaws.com\"}"},
    {"iam.DeleteServiceLinkedRole", "{\"RoleName\":\"AWSServiceRoleForECS\"}"},
    {"iam.GetServiceLinkedRoleDeletionStatus", "{\"DeletionTaskId\":\"task/x\"}"},
    {"iam.CreateAccessKey", "{" IAM_USER "}"},
    {"iam.UpdateAccessKey",
     "{" IAM_USER ",\"AccessKeyId\":\"@access_key_id\",\"Status\":\"?Active|Inactive\"}"},
    {"iam.DeleteAccessKey", "{" IAM_USER ",\"AccessKeyId\":\"@access_key_id\"}"},
    {"iam.GetAccessKeyLastUsed", "{\"AccessKeyId\":\"@access_key_id\"}"},
    {"iam.AddUserToGroup", "{" IAM_USER "," IAM_GROUP "}"},
    {"iam.RemoveUserFromGroup", "{" IAM_USER "," IAM_GROUP "}"},
    {"iam.PutUserPolicy",
     "{" IAM_USER ",\"PolicyName\":\"?a|b\",\"PolicyDocument\":" IAM_ALLOW "}"},
    {"iam.GetUserPolicy", "{" IAM_USER ",\"PolicyName\":\"?a|b\"}"},
    {"iam.DeleteUserPolicy", "{" IAM_USER ",\"PolicyName\":\"?a|b\"}"},
    {"iam.AttachUserPolicy", "{" IAM_USER ",\"PolicyArn\":" IAM_POLICY "}"},
    {"iam.DetachUserPolicy", "{" IAM_USER ",\"PolicyArn\":" IAM_POLICY "}"},
    {"iam.ListUserPolicies", "{" IAM_USER "}"},
    {"iam.ListAttachedUserPolicies", "{" IAM_USER "}"},
    {"iam.GetUser", "{" IAM_USER "}"},
    {"iam.DeleteUser", "{" IAM_USER "}"},
    {"iam.PutUserPermissionsBoundary", "{" IAM_USER ",\"PermissionsBoundary\":" IAM_POLICY "}"},
    {"iam.DeleteUserPermissionsBoundary", "{" IAM_USER "}"},
    {"iam.TagUser", "{" IAM_USER ",\"Tags\":[{\"Key\":\"?a|b\",\"Value\":\"c\"}]}"},
    {"iam.UntagUser", "{" IAM_USER ",\"TagKeys\":[\"?a|b\"]}"},
    {"iam.ListUserTags", "{" IAM_USER "}"},
    {"iam.PutGroupPolicy",
     "{" IAM_GROUP ",\"PolicyName\":\"?a|b\",\"PolicyDocument\":" IAM_ALLOW "}"},
    {"iam.GetGroupPolicy", "{" IAM_GROUP ",\"PolicyName\":\"?a|b\"}"},
    {"iam.DeleteGroupPolicy", "{" IAM_GROUP ",\"PolicyName\":\"?a|b\"}"},
    {"iam.AttachGroupPolicy", "{" IAM_GROUP ",\"PolicyArn\":" IAM_POLICY "}"},
    {"iam.DetachGroupPolicy", "{" IAM_GROUP ",\"PolicyArn\":" IAM_POLICY "}"},
    {"iam.ListGroupPolicies", "{" IAM_GROUP "}"},
    {"iam.ListAttachedGroupPolicies", "{" IAM_GROUP "}"},
    {"iam.GetGroup", "{" IAM_GROUP "}"},
    {"iam.DeleteGroup", "{" IAM_GROUP "}"},
    {"iam.PutRolePolicy",
     "{" IAM_ROLE ",\"PolicyName\":\"?a|b\",\"PolicyDocument\":" IAM_ALLOW "}"},
    {"iam.GetRolePolicy", "{" IAM_ROLE ",\"PolicyName\":\"?a|b\"}"},
    {"iam.DeleteRolePolicy", "{" IAM_ROLE ",\"PolicyName\":\"?a|b\"}"},
    {"iam.AttachRolePolicy", "{" IAM_ROLE ",\"PolicyArn\":" IAM_POLICY "}"},
    {"iam.DetachRolePolicy", "{" IAM_ROLE ",\"PolicyArn\":" IAM_POLICY "}"},
    {"iam.ListRolePolicies", "{" IAM_ROLE "}"},
    {"iam.ListAttachedRolePolicies", "{" IAM_ROLE "}"},
    {"iam.GetRole", "{" IAM_ROLE "}"},
    {"iam.DeleteRole", "{" IAM_ROLE "}"},
    {"iam.PutRolePermissionsBoundary", "{" IAM_ROLE ",\"PermissionsBoundary\":" IAM_POLICY "}"},
    {"iam.DeleteRolePermissionsBoundary", "{" IAM_ROLE "}"},
    {"iam.TagRole", "{" IAM_ROLE ",\"Tags\":[{\"Key\":\"?a|b\",\"Value\":\"c\"}]}"},
    {"iam.UntagRole", "{" IAM_ROLE ",\"TagKeys\":[\"?a|b\"]}"},
    {"iam.ListRoleTags", "{" IAM_ROLE "}"},
    {"iam.UpdateUser", "{" IAM_USER ",\"NewUserName\":\"?bob|eve\"}"},
    {"iam.UpdateGroup", "{" IAM_GROUP ",\"NewGroupName\":\"?hands|crew\"}"},
    {"iam.UpdateRole", "{" IAM_ROLE ",\"Description\":\"x\"}"},
    {"iam.UpdateRoleDescription", "{" IAM_ROLE ",\"Description\":\"x\"}"},
    {"iam.UpdateAssumeRolePolicy", "{" IAM_ROLE ",\"PolicyDocument\":" IAM_TRUST "}"},
    {"iam.ListAccessKeys", "{" IAM_USER "}"},
    {"iam.ListGroupsForUser", "{" IAM_USER "}"},
    {"iam.ListMfaDevices", "{" IAM_USER "}"},
    {"iam.ListSigningCertificates", "{" IAM_USER "}"},
    {"iam.ListSshPublicKeys", "{" IAM_USER "}"},
    {"iam.ListServiceSpecificCredentials", "{" IAM_USER "}"},
    {"iam.GetLoginProfile", "{" IAM_USER "}"},
    {"iam.DeleteLoginProfile", "{" IAM_USER "}"},
#define SCALING_GROUP "\"AutoScalingGroupName\":\"?pool|machines\""
    {"asg.CreateLaunchConfiguration",
     "{\"LaunchConfigurationName\":\"?a|b\",\"ImageId\":\"ami-1\",\"InstanceType\":\"t3.large\"}"},
    {"asg.DeleteLaunchConfiguration", "{\"LaunchConfigurationName\":\"?a|b\"}"},
    {"asg.CreateAutoScalingGroup",
     "{" SCALING_GROUP ",\"MinSize\":0,\"MaxSize\":3,\"AvailabilityZones\":[\"us-east-1a\"],"
     "\"LaunchConfigurationName\":\"?a|b\"}"},
    {"asg.CreateAutoScalingGroup",
     "{" SCALING_GROUP ",\"MinSize\":0,\"MaxSize\":3,\"AvailabilityZones\":[\"us-east-1a\"],"
     "\"LaunchTemplate\":{\"LaunchTemplateName\":\"?web|api\"}}"},
    {"asg.UpdateAutoScalingGroup", "{" SCALING_GROUP "}"},
    {"asg.DeleteAutoScalingGroup", "{" SCALING_GROUP "}"},
    {"asg.SuspendProcesses", "{" SCALING_GROUP "}"},
    {"asg.ResumeProcesses", "{" SCALING_GROUP "}"},
    {"asg.DisableMetricsCollection", "{" SCALING_GROUP "}"},
    {"asg.DescribeScalingActivities", "{" SCALING_GROUP "}"},
    {"asg.DescribeLoadBalancerTargetGroups", "{" SCALING_GROUP "}"},
    {"asg.SetDesiredCapacity", "{" SCALING_GROUP ",\"DesiredCapacity\":1}"},
    {"asg.EnableMetricsCollection", "{" SCALING_GROUP ",\"Granularity\":\"1Minute\"}"},
    {"asg.SetInstanceProtection", "{" SCALING_GROUP ",\"InstanceIds\":[\"?w1|w2|w3\"]}"},
    {"asg.TerminateInstanceInAutoScalingGroup", "{\"InstanceId\":\"?w1|w2|w3\"}"},
    {"asg.CreateOrUpdateTags", "{\"Tags\":[{\"ResourceId\":\"?pool|machines\",\"Key\":\"a\"}]}"},
    {"asg.DeleteTags", "{\"Tags\":[{\"ResourceId\":\"?pool|machines\",\"Key\":\"a\"}]}"},
    {"asg.AttachLoadBalancerTargetGroups",
     "{" SCALING_GROUP ",\"TargetGroupARNs\":[\"@target_group_arn\"]}"},
    {"asg.DetachLoadBalancerTargetGroups",
     "{" SCALING_GROUP ",\"TargetGroupARNs\":[\"@target_group_arn\"]}"},
    {"ec2.CreateLaunchTemplate",
     "{\"LaunchTemplateName\":\"?web|api\",\"LaunchTemplateData\":{\"ImageId\":\"ami-1\"}}"},
    {"ec2.CreateLaunchTemplateVersion",
     "{\"LaunchTemplateName\":\"?web|api\",\"LaunchTemplateData\":{\"ImageId\":\"ami-1\"}}"},
    {"ec2.ModifyLaunchTemplate", "{\"LaunchTemplateName\":\"?web|api\"}"},
    {"ec2.DeleteLaunchTemplate", "{\"LaunchTemplateName\":\"?web|api\"}"},
    {"ec2.DescribeLaunchTemplateVersions", "{\"LaunchTemplateName\":\"?web|api\"}"},
    {"ec2.ImportKeyPair", "{\"KeyName\":\"?k|l\",\"PublicKeyMaterial\":\"" SSH_PUBLIC_KEY "\"}"},
    {"ec2.RunInstances", "{\"MinCount\":1,\"MaxCount\":1,\"ImageId\":\"ami-1\"}"},
    {"ec2.TerminateInstances", "{\"InstanceId\":[\"@instance_id\"]}"},
    {"ec2.ModifyInstanceAttribute",
     "{\"InstanceId\":\"@instance_id\",\"DisableApiStop\":{\"Value\":true}}"},
    {"ec2.DescribeInstanceAttribute",
     "{\"InstanceId\":\"@instance_id\",\"Attribute\":\"?userData|disableApiStop\"}"},
    {"ec2.DescribeInstanceTypes", "{\"InstanceType\":[\"t3.large\"]}"},
    {"ec2.DeleteKeyPair", "{\"KeyName\":\"?k|l\"}"},
    {"iam.CreateInstanceProfile", "{\"InstanceProfileName\":\"?p|q\"}"},
    {"iam.GetInstanceProfile", "{\"InstanceProfileName\":\"?p|q\"}"},
    {"iam.DeleteInstanceProfile", "{\"InstanceProfileName\":\"?p|q\"}"},
    {"iam.ListInstanceProfileTags", "{\"InstanceProfileName\":\"?p|q\"}"},
    {"iam.AddRoleToInstanceProfile", "{\"InstanceProfileName\":\"?p|q\"," IAM_ROLE "}"},
    {"iam.RemoveRoleFromInstanceProfile", "{\"InstanceProfileName\":\"?p|q\"," IAM_ROLE "}"},
    {"iam.TagInstanceProfile",
     "{\"InstanceProfileName\":\"?p|q\",\"Tags\":[{\"Key\":\"a\",\"Value\":\"b\"}]}"},
    {"iam.UntagInstanceProfile", "{\"InstanceProfileName\":\"?p|q\",\"TagKeys\":[\"a\"]}"},
    {"iam.ListInstanceProfilesForRole", "{" IAM_ROLE "}"},
    {"iam.GetPolicy", "{\"PolicyArn\":" IAM_POLICY "}"},
    {"iam.DeletePolicy", "{\"PolicyArn\":" IAM_POLICY "}"},
    {"iam.ListPolicyVersions", "{\"PolicyArn\":" IAM_POLICY "}"},
    {"iam.ListEntitiesForPolicy", "{\"PolicyArn\":" IAM_POLICY "}"},
    {"iam.ListPolicyTags", "{\"PolicyArn\":" IAM_POLICY "}"},
    {"iam.GetPolicyVersion", "{\"PolicyArn\":" IAM_POLICY ",\"VersionId\":\"?v1|v2|v3\"}"},
    {"iam.DeletePolicyVersion", "{\"PolicyArn\":" IAM_POLICY ",\"VersionId\":\"?v1|v2|v3\"}"},
    {"iam.SetDefaultPolicyVersion", "{\"PolicyArn\":" IAM_POLICY ",\"VersionId\":\"?v1|v2|v3\"}"},
    {"iam.TagPolicy",
     "{\"PolicyArn\":" IAM_POLICY ",\"Tags\":[{\"Key\":\"?a|b\",\"Value\":\"c\"}]}"},
    {"iam.UntagPolicy", "{\"PolicyArn\":" IAM_POLICY ",\"TagKeys\":[\"?a|b\"]}"},

    {"iam.SimulatePrincipalPolicy",
     "{\"PolicySourceArn\":\"?arn:aws:iam::000000000000:user/ann|"
     "arn:aws:iam::000000000000:role/web\",\"ActionNames\":[\"?ecs:RunTask|iam:GetUser\"]}"},
    {"iam.SimulateCustomPolicy",
     "{\"PolicyInputList\":[" IAM_ALLOW "],\"ActionNames\":[\"?ecs:RunTask|iam:GetUser\"]}"},

#define ALARM_NAME "\"AlarmName\":\"?hot|cold\""
#define ALARM_OF   "\"ResourceARN\":\"?arn:aws:cloudwatch:us-east-1:000000000000:alarm:hot|x\""
    {"cloudwatch.PutMetricAlarm",
     "{" ALARM_NAME ",\"Namespace\":\"A\",\"MetricName\":\"m\",\"Statistic\":\"Sum\",\"Period\":60,"
     "\"EvaluationPeriods\":1,\"Threshold\":1,\"ComparisonOperator\":\"GreaterThanThreshold\"}"},
    {"cloudwatch.PutCompositeAlarm",
     "{\"AlarmName\":\"?both|any\",\"AlarmRule\":\"?ALARM(hot)|OK(both) OR ALARM(cold)\"}"},
    {"cloudwatch.DeleteAlarms", "{\"AlarmNames\":[\"?hot|cold|both|any\"]}"},
    {"cloudwatch.EnableAlarmActions", "{\"AlarmNames\":[\"?hot|both\"]}"},
    {"cloudwatch.DisableAlarmActions", "{\"AlarmNames\":[\"?hot|both\"]}"},
    {"cloudwatch.SetAlarmState",
     "{" ALARM_NAME ",\"StateValue\":\"?OK|ALARM|INSUFFICIENT_DATA\",\"StateReason\":\"r\"}"},
    {"cloudwatch.DescribeAlarmsForMetric", "{\"Namespace\":\"A\",\"MetricName\":\"m\"}"},
    {"cloudwatch.TagResource", "{" ALARM_OF ",\"Tags\":[{\"Key\":\"?a|b\",\"Value\":\"c\"}]}"},
    {"cloudwatch.UntagResource", "{" ALARM_OF ",\"TagKeys\":[\"?a|b\"]}"},
    {"cloudwatch.ListTagsForResource", "{" ALARM_OF "}"},

    {"ec2.CreateVpc", "{\"CidrBlock\":\"10.0.0.0/16\"}"},
    {"ec2.DeleteVpc", "{\"VpcId\":\"@vpc_id\"}"},
    {"ec2.AssociateVpcCidrBlock", "{\"VpcId\":\"@vpc_id\",\"AmazonProvidedIpv6CidrBlock\":true}"},
    {"ec2.CreateSubnet",
     "{\"VpcId\":\"@vpc_id\",\"CidrBlock\":\"?10.0.1.0/24|10.0.2.0/24|10.64.0.0/24\"}"},
    {"ec2.DeleteSubnet", "{\"SubnetId\":\"@subnet_id\"}"},
    {"ec2.AttachInternetGateway",
     "{\"InternetGatewayId\":\"@internet_gateway_id\",\"VpcId\":\"@vpc_id\"}"},
    {"ec2.DetachInternetGateway",
     "{\"InternetGatewayId\":\"@internet_gateway_id\",\"VpcId\":\"@vpc_id\"}"},
    {"ec2.AttachVpnGateway", "{\"VpnGatewayId\":\"@vpn_gateway_id\",\"VpcId\":\"@vpc_id\"}"},
    {"ec2.DetachVpnGateway", "{\"VpnGatewayId\":\"@vpn_gateway_id\",\"VpcId\":\"@vpc_id\"}"},
    {"ec2.CreateEgressOnlyInternetGateway", "{\"VpcId\":\"@vpc_id\"}"},
    {"ec2.CreateNatGateway", "{\"SubnetId\":\"@subnet_id\",\"AllocationId\":\"@allocation_id\"}"},
    {"ec2.CreateVpcEndpoint", "{\"VpcId\":\"@vpc_id\",\"ServiceName\":\"com.amazonaws.us-east-1."
                              "s3\",\"VpcEndpointType\":\"?Gateway|Interface\"}"},
    {"ec2.ModifyVpcEndpoint", "{\"VpcEndpointId\":\"@vpc_endpoint_id\"}"},
    {"ec2.DeleteVpcEndpoints", "{\"VpcEndpointId\":[\"@vpc_endpoint_id\"]}"},
    {"ec2.CreateRouteTable", "{\"VpcId\":\"@vpc_id\"}"},
    {"ec2.CreateRoute", "{\"RouteTableId\":\"@route_table_id\",\"DestinationCidrBlock\":\"?0.0.0.0/"
                        "0|8.0.0.0/8\",\"GatewayId\":\"@internet_gateway_id\"}"},
    {"ec2.CreateRoute", "{\"RouteTableId\":\"@route_table_id\",\"DestinationCidrBlock\":\"?0.0.0.0/"
                        "0|8.0.0.0/8\",\"NatGatewayId\":\"@nat_gateway_id\"}"},
    {"ec2.ReplaceRoute", "{\"RouteTableId\":\"@route_table_id\",\"DestinationCidrBlock\":\"?0.0.0."
                         "0/0|8.0.0.0/8\",\"NatGatewayId\":\"@nat_gateway_id\"}"},
    {"ec2.DeleteRoute",
     "{\"RouteTableId\":\"@route_table_id\",\"DestinationCidrBlock\":\"?0.0.0.0/0|8.0.0.0/8\"}"},
    {"ec2.AssociateRouteTable",
     "{\"RouteTableId\":\"@route_table_id\",\"SubnetId\":\"@subnet_id\"}"},
    {"ec2.ReplaceRouteTableAssociation",
     "{\"RouteTableId\":\"@route_table_id\",\"AssociationId\":\"@route_table_association_id\"}"},
    {"ec2.CreateSecurityGroup", "{\"GroupName\":\"?web|db\",\"GroupDescription\":\"d\"}"},
    {"ec2.AuthorizeSecurityGroupIngress",
     "{\"GroupId\":\"@group_id\",\"IpPermissions\":[{\"IpProtocol\":\"?tcp|-1|icmp\",\"FromPort\":"
     "1,\"ToPort\":2,\"Groups\":[{\"GroupId\":\"@group_id\"}]}]}"},
    {"ec2.AuthorizeSecurityGroupEgress",
     "{\"GroupId\":\"@group_id\",\"IpPermissions\":[{\"IpProtocol\":\"?tcp|-1|icmp\",\"FromPort\":"
     "1,\"ToPort\":2,\"IpRanges\":[{\"CidrIp\":\"0.0.0.0/0\"}]}]}"},
    {"ec2.RevokeSecurityGroupIngress",
     "{\"GroupId\":\"@group_id\",\"IpPermissions\":[{\"IpProtocol\":\"?tcp|-1|icmp\",\"FromPort\":"
     "1,\"ToPort\":2,\"Groups\":[{\"GroupId\":\"@group_id\"}]}]}"},
    {"ec2.RevokeSecurityGroupEgress",
     "{\"GroupId\":\"@group_id\",\"IpPermissions\":[{\"IpProtocol\":\"?tcp|-1|icmp\",\"FromPort\":"
     "1,\"ToPort\":2,\"IpRanges\":[{\"CidrIp\":\"0.0.0.0/0\"}]}]}"},
    {"ec2.ModifySecurityGroupRules",
     "{\"GroupId\":\"@group_id\",\"SecurityGroupRule\":[{\"SecurityGroupRuleId\":\"@security_group_"
     "rule_id\",\"SecurityGroupRule\":{\"IpProtocol\":\"-1\",\"ReferencedGroupId\":\"@group_id\"}}]"
     "}"},
    {"ec2.CreateNetworkAcl", "{\"VpcId\":\"@vpc_id\"}"},
    {"ec2.CreateNetworkAclEntry",
     "{\"NetworkAclId\":\"@network_acl_id\",\"RuleNumber\":100,\"Egress\":false,\"Protocol\":\"?-1|"
     "1\",\"RuleAction\":\"?allow|deny\",\"CidrBlock\":\"0.0.0.0/0\"}"},
    {"ec2.ReplaceNetworkAclEntry",
     "{\"NetworkAclId\":\"@network_acl_id\",\"RuleNumber\":100,\"Egress\":false,\"Protocol\":\"?-1|"
     "1\",\"RuleAction\":\"?allow|deny\",\"CidrBlock\":\"0.0.0.0/0\"}"},
    {"ec2.DeleteNetworkAclEntry",
     "{\"NetworkAclId\":\"@network_acl_id\",\"RuleNumber\":100,\"Egress\":false}"},
    {"ec2.ReplaceNetworkAclAssociation",
     "{\"NetworkAclId\":\"@network_acl_id\",\"AssociationId\":\"@network_acl_association_id\"}"},
    {"ec2.CreateTags", "{\"ResourceId\":[\"@vpc_id\"],\"Tag\":[{\"Key\":\"?a|b\"}]}"},
    {"ec2.DeleteTags", "{\"ResourceId\":[\"@vpc_id\"]}"},

    {"operator.RemoveManager", "{\"name\":\"m2\"}"},
    {"operator.PromoteManager", "{\"name\":\"m1\"}"},
    {"operator.DemoteManager", "{\"name\":\"m1\"}"},
#define QUEUE   "\"QueueUrl\":\"?q|dead|f.fifo\""
#define SQS_ARN "arn:aws:sqs:us-east-1:000000000000:"
    {"rds.CreateDBSubnetGroup",
     "{\"DBSubnetGroupName\":\"?one|two\",\"SubnetIds\":[\"subnet-us-east-1a\"]}"},
    {"rds.ModifyDBSubnetGroup",
     "{\"DBSubnetGroupName\":\"?one|two\",\"SubnetIds\":[\"subnet-us-east-1a\"]}"},
    {"rds.DeleteDBSubnetGroup", "{\"DBSubnetGroupName\":\"?one|two\"}"},
    {"rds.CreateDBParameterGroup",
     "{\"DBParameterGroupName\":\"?one|two\",\"DBParameterGroupFamily\":\"postgres17\"}"},
    {"rds.ModifyDBParameterGroup",
     "{\"DBParameterGroupName\":\"?one|two\",\"Parameters\":[{\"ParameterName\":\"?a|b\", "
     "\"ParameterValue\":\"1\",\"ApplyMethod\":\"immediate\"}]}"},
    {"rds.ResetDBParameterGroup",
     "{\"DBParameterGroupName\":\"?one|two\",\"Parameters\":[{\"ParameterName\":\"?a|b\", "
     "\"ParameterValue\":\"1\",\"ApplyMethod\":\"immediate\"}]}"},
    {"rds.DeleteDBParameterGroup", "{\"DBParameterGroupName\":\"?one|two\"}"},
    {"rds.DescribeDBParameters", "{\"DBParameterGroupName\":\"?one|two\"}"},
    {"rds.CreateOptionGroup",
     "{\"OptionGroupName\":\"?one|two\",\"EngineName\":\"mysql\", \"MajorEngineVersion\":\"8.0\"}"},
    {"rds.DeleteOptionGroup", "{\"OptionGroupName\":\"?one|two\"}"},
    {"rds.CreateDBInstance",
     "{\"DBInstanceIdentifier\":\"?one|two\",\"Engine\":\"?postgres|mysql\", "
     "\"DBInstanceClass\":\"db.t3.micro\",\"MasterUsername\":\"app\", "
     "\"MasterUserPassword\":\"password\"}"},
    {"rds.ModifyDBInstance", "{\"DBInstanceIdentifier\":\"?one|two\"}"},
    {"rds.RebootDBInstance", "{\"DBInstanceIdentifier\":\"?one|two\"}"},
    {"rds.DeleteDBInstance", "{\"DBInstanceIdentifier\":\"?one|two\",\"SkipFinalSnapshot\":true}"},
    {"rds.CreateDBSnapshot",
     "{\"DBInstanceIdentifier\":\"?one|two\",\"DBSnapshotIdentifier\":\"?one|two\"}"},
    {"rds.RestoreDBInstanceFromDBSnapshot",
     "{\"DBInstanceIdentifier\":\"?one|two\",\"DBSnapshotIdentifier\":\"?one|two\"}"},
    {"rds.RestoreDBInstanceToPointInTime",
     "{\"TargetDBInstanceIdentifier\":\"?one|two\",\"SourceDbiResourceId\":\"db-1\","
     "\"DBInstanceClass\":\"db.t3.micro\",\"UseLatestRestorableTime\":true}"},
    {"rds.DeleteDBSnapshot", "{\"DBSnapshotIdentifier\":\"?one|two\"}"},
    {"rds.DescribeDBSnapshotAttributes", "{\"DBSnapshotIdentifier\":\"?one|two\"}"},
    {"rds.AddTagsToResource", "{\"ResourceName\":\"arn:aws:rds:us-east-1:000000000000:db:one\"}"},
    {"rds.RemoveTagsFromResource",
     "{\"ResourceName\":\"arn:aws:rds:us-east-1:000000000000:db:one\"}"},
    {"rds.ListTagsForResource", "{\"ResourceName\":\"arn:aws:rds:us-east-1:000000000000:db:one\"}"},
    {"sqs.CreateQueue", "{\"QueueName\":\"?q|dead\"}"},
    {"sqs.CreateQueue", "{\"QueueName\":\"f.fifo\",\"Attributes\":{\"FifoQueue\":\"true\"}}"},
    {"sqs.GetQueueUrl", "{\"QueueName\":\"?q|dead\"}"},
    {"sqs.GetQueueAttributes", "{" QUEUE ",\"AttributeNames\":[\"All\"]}"},
    {"sqs.SetQueueAttributes",
     "{" QUEUE ",\"Attributes\":{\"RedrivePolicy\":\"{\\\"maxReceiveCount\\\":1,"
     "\\\"deadLetterTargetArn\\\":\\\"" SQS_ARN "dead\\\"}\"}}"},
    {"sqs.SendMessage", "{" QUEUE ",\"MessageBody\":\"a\"}"},
    {"sqs.SendMessageBatch", "{" QUEUE ",\"Entries\":[{\"Id\":\"1\",\"MessageBody\":\"a\","
                             "\"MessageGroupId\":\"g\",\"MessageDeduplicationId\":\"?a|b\"}]}"},
    {"sqs.ReceiveMessage", "{" QUEUE ",\"VisibilityTimeout\":0}"},
    {"sqs.DeleteMessageBatch", "{" QUEUE ",\"Entries\":[{\"Id\":\"1\"}]}"},
    {"sqs.ChangeMessageVisibilityBatch", "{" QUEUE ",\"Entries\":[{\"Id\":\"1\"}]}"},
    {"sqs.TagQueue", "{" QUEUE ",\"Tags\":{\"a\":\"b\"}}"},
    {"sqs.PurgeQueue", "{" QUEUE "}"},
    {"sqs.DeleteQueue", "{" QUEUE "}"},
    {"sqs.ListDeadLetterSourceQueues", "{" QUEUE "}"},
    {"sqs.StartMessageMoveTask", "{\"SourceArn\":\"" SQS_ARN "dead\"}"},
    {"sqs.ListMessageMoveTasks", "{\"SourceArn\":\"" SQS_ARN "dead\"}"},
    {"operator.CreateToken", "{\"role\":\"?worker|manager\"}"},
    {"operator.RotateToken", "{\"role\":\"?worker|manager\"}"},
    {"operator.RevokeToken", "{\"id\":\"@token_id\"}"},
    {"operator.CreateAccessKey", "{\"name\":\"?k|l\"}"},
    {"operator.DeleteAccessKey", "{\"id\":\"@access_key_id\"}"},
    {"operator.DrainWorker", "{\"name\":\"@worker_id\"}"},
    {"operator.ActivateWorker", "{\"name\":\"@worker_id\"}"},
    {"operator.RemoveWorker", "{\"name\":\"@worker_id\"}"},
    {"operator.GetCost", "{\"period\":\"?hour|day|month\",\"groupBy\":[\"?service|zone\"]}"},
    {"operator.PutPrices", "{\"currency\":\"EUR\",\"prices\":[{\"vcpuHour\":0.5}]}"},
    {"operator.AddAddress", "{\"address\":\"?192.168.1.100|192.168.1.101\"}"},
    {"operator.RemoveAddress", "{\"address\":\"?192.168.1.100|192.168.1.101\"}"},
    {"operator.UpdateSettings", "{\"set\":[{\"name\":\"?notify|voters\",\"value\":\"5\"}]}"},
    {"operator.SetZone", "{\"name\":\"us-east-1a\",\"status\":\"?OPEN|EVACUATING|FENCED\"}"},
};
