/* Test request validation: which requests pass, and the errors for the others
 * (validate_world.h). */
#include "proto/limits/ecs.h"
#include "tests/unit/validate_world.h"

/* The start of a service request, up to the members of its deploymentConfiguration. */
#define SHIFTS                                                                                     \
    "{'serviceName':'web','taskDefinition':'w','desiredCount':1,'deploymentConfiguration':{"

#define ID   "0123456789abcdef0123456789abcdef"
#define UUID "01234567-89ab-cdef-0123-456789abcdef"
#define ARN  "arn:aws:ecs:us-east-1:000000000000:"

struct request_case {
    const ProtobufCMessageDescriptor *type;
    const char *json;
    Command__ErrorCode code;
    const char *problem; /* Prefix of the error message. */
};

/* Minimal and maximal valid requests for each operation. */
static const struct request_case fine[] = {
    {TYPE(create_cluster), "{}", FINE, NULL},
    {TYPE(create_cluster),
     "{'clusterName':'blue-1_a','settings':[{'name':'containerInsights','value':'enabled'}],"
     "'capacityProviders':[],'tags':[{'key':'team','value':''},{'key':'T\\u00e9am'}]}",
     FINE, NULL},
    {TYPE(create_cluster),
     "{'settings':[{'name':'containerInsights','value':'enhanced'}],'configuration':{"
     "'executeCommandConfiguration':{'logging':'OVERRIDE','logConfiguration':{}}},"
     "'serviceConnectDefaults':{'namespace':'a'}}",
     FINE, NULL},
    {TYPE(update_cluster), "{'cluster':'a'}", FINE, NULL},
    {TYPE(update_cluster),
     "{'cluster':'" ARN "cluster/b','settings':[{'name':'containerInsights','value':'disabled'}],"
     "'configuration':{'executeCommandConfiguration':{'kmsKeyId':'k','logging':'NONE'}},"
     "'serviceConnectDefaults':{'namespace':''}}",
     FINE, NULL},
    {TYPE(update_cluster_settings),
     "{'cluster':'a','settings':[{'name':'containerInsights','value':'enabled'}]}", FINE, NULL},
    {TYPE(describe_clusters), "{}", FINE, NULL},
    {TYPE(describe_clusters), "{'clusters':['a','" ARN "cluster/b'],'include':['TAGS']}", FINE,
     NULL},
    {TYPE(list_clusters), "{'maxResults':100,'nextToken':'x'}", FINE, NULL},
    {TYPE(delete_cluster), "{'cluster':'blue'}", FINE, NULL},
    {TYPE(describe_task_definition), "{'taskDefinition':'web'}", FINE, NULL},
    {TYPE(list_task_definitions), "{'familyPrefix':'web','maxResults':1,'sort':'DESC'}", FINE,
     NULL},
    {TYPE(deregister_task_definition), "{'taskDefinition':'" ARN "task-definition/web:3'}", FINE,
     NULL},
    {TYPE(run_task), "{'taskDefinition':'web'}", FINE, NULL},
    {TYPE(run_task),
     "{'taskDefinition':'web:2','cluster':'blue','count':10,'launchType':'EC2','group':'batch',"
     "'startedBy':'me','clientToken':'" UUID
     "','propagateTags':'NONE','enableExecuteCommand':false,"
     "'placementStrategy':[{'type':'spread','field':'attribute:ecs.availability-zone'},"
     "{'type':'spread','field':'instanceId'}],'placementConstraints':[],'networkConfiguration':{},"
     "'overrides':{'containerOverrides':[{'name':'app','command':['x'],"
     "'environment':[{'name':'A','value':'1'}]}],'taskRoleArn':'arn:aws:iam::1:role/x'}}",
     FINE, NULL},
    {TYPE(stop_task), "{'task':'" ARN "task/blue/" ID "','reason':'enough'}", FINE, NULL},
    {TYPE(describe_tasks), "{'tasks':['" ID "','" UUID "']}", FINE, NULL},
    {TYPE(list_tasks), "{}", FINE, NULL},
    {TYPE(list_tasks),
     "{'containerInstance':'" ID "','serviceName':'web','family':'web','desiredStatus':'STOPPED'}",
     FINE, NULL},
    {TYPE(create_service),
     "{'serviceName':'web','taskDefinition':'web','schedulingStrategy':'DAEMON'}", FINE, NULL},
    {TYPE(create_service), "{'serviceName':'web','taskDefinition':'web','desiredCount':0}", FINE,
     NULL},
    {TYPE(create_service),
     "{'serviceName':'web','taskDefinition':'web:1','desiredCount':5000,'launchType':'EC2',"
     "'schedulingStrategy':'REPLICA','deploymentController':{'type':'ECS'},'loadBalancers':[],"
     "'deploymentConfiguration':{'maximumPercent':150,'minimumHealthyPercent':50,"
     "'deploymentCircuitBreaker':{'enable':true,'rollback':false}},"
     "'serviceConnectConfiguration':{'enabled':false},'enableECSManagedTags':false,"
     "'availabilityZoneRebalancing':'DISABLED','clientToken':'" UUID "',"
     "'placementStrategy':[{'type':'spread','field':'attribute:ecs.availability-zone'}]}",
     FINE, NULL},
    {TYPE(create_service),
     SHIFTS "'strategy':'LINEAR','linearConfiguration':{'stepPercent':33.3},'lifecycleHooks':[{"
            "'targetType':'PAUSE','lifecycleStages':['PRE_PRODUCTION_TRAFFIC_SHIFT']}]}}",
     FINE, NULL},
    {TYPE(create_service),
     SHIFTS "'strategy':'CANARY','canaryConfiguration':{'canaryPercent':0.1}}}", FINE, NULL},
    {TYPE(create_service), "{'serviceName':'web','deploymentController':{'type':'EXTERNAL'}}", FINE,
     NULL},
    {TYPE(create_service), /* From AWS's Fargate guide. */
     "{'cluster':'fargate-cluster','serviceName':'fargate-service','taskDefinition':'web:1',"
     "'desiredCount':1,'launchType':'FARGATE','networkConfiguration':{'awsvpcConfiguration':{"
     "'subnets':['subnet-abcd1234'],'securityGroups':['sg-abcd1234'],'assignPublicIp':'ENABLED'}}}",
     FINE, NULL},
    {TYPE(update_service), "{'service':'web'}", FINE, NULL},
    {TYPE(update_service),
     "{'service':'" ARN "service/blue/web','desiredCount':3,'taskDefinition':'web:2',"
     "'forceNewDeployment':true,'deploymentConfiguration':{'minimumHealthyPercent':0}}",
     FINE, NULL},
    {TYPE(describe_services), "{'services':['web']}", FINE, NULL},
    {TYPE(list_services), "{'maxResults':10}", FINE, NULL},
    {TYPE(delete_service), "{'service':'web','force':true}", FINE, NULL},
    {TYPE(list_service_deployments), "{'service':'web','status':['IN_PROGRESS']}", FINE, NULL},
    {TYPE(describe_service_revisions),
     "{'serviceRevisionArns':['arn:aws:ecs:r:1:service-revision/c/s/1']}", FINE, NULL},
    {TYPE(list_container_instances), "{'status':'ACTIVE'}", FINE, NULL},
    {TYPE(list_container_instances), "{'filter':'','status':'ACTIVE'}", FINE, NULL},
    {TYPE(list_container_instances), "{'filter':'attribute:zone == a'}", FINE, NULL},
    {TYPE(describe_container_instances), "{'containerInstances':['" ID "']}", FINE, NULL},
};

static const struct request_case refused[] = {
    {TYPE(create_cluster), "{'clusterName':'no good'}", PARAMETER,
     "clusterName contains invalid characters."},
    {TYPE(create_cluster), "{'clusterName':''}", PARAMETER, "clusterName can not be blank."},
    {TYPE(create_cluster), "{'settings':[{'name':'containerInsights','value':'ENABLED'}]}",
     PARAMETER, "Invalid setting 'value'"},
    {TYPE(create_cluster), "{'settings':[{'value':'enabled'}]}", PARAMETER,
     "Invalid setting 'name'"},
    {TYPE(create_cluster),
     "{'settings':[{'name':'containerInsights','value':'enabled'},"
     "{'name':'containerInsights','value':'disabled'}]}",
     PARAMETER, "Duplicate setting 'containerInsights'"},
    {TYPE(create_cluster),
     "{'configuration':{'executeCommandConfiguration':{'logging':'OVERRIDE'}}}", PARAMETER,
     "You must supply a log configuration"},
    {TYPE(create_cluster),
     "{'configuration':{'executeCommandConfiguration':{'logConfiguration':{}}}}", PARAMETER,
     "You must set logging to 'OVERRIDE'"},
    {TYPE(create_cluster), "{'configuration':{'managedStorageConfiguration':{'kmsKeyId':'k'}}}",
     CLIENT, "configuration.managedStorageConfiguration"},
    {TYPE(create_cluster), "{'serviceConnectDefaults':{}}", PARAMETER,
     "serviceConnectDefaults.namespace can not be null."},
    {TYPE(update_cluster), "{}", PARAMETER, "Cluster can not be blank."},
    {TYPE(update_cluster), "{'cluster':'a b'}", PARAMETER, "Invalid cluster identifier: a b"},
    {TYPE(update_cluster), "{'cluster':'a','settings':[{'name':'containerInsights'}]}", PARAMETER,
     "Invalid setting 'value'"},
    {TYPE(update_cluster),
     "{'cluster':'a','configuration':{'managedStorageConfiguration':{'kmsKeyId':'k'}}}", CLIENT,
     "configuration.managedStorageConfiguration"},
    {TYPE(update_cluster), "{'cluster':'a','serviceConnectDefaults':{}}", PARAMETER,
     "serviceConnectDefaults.namespace can not be null."},
    {TYPE(update_cluster_settings), "{'settings':[{'name':'containerInsights','value':'enabled'}]}",
     PARAMETER, "Cluster can not be blank."},
    {TYPE(update_cluster_settings), "{'cluster':'a'}", PARAMETER, "Settings cannot be empty."},
    {TYPE(create_cluster), "{'capacityProviders':['a/b']}", PARAMETER,
     "Invalid capacity provider: a/b"},
    {TYPE(create_cluster), "{'tags':[{'value':'x'}]}", PARAMETER, "Tag key can not be blank."},
    {TYPE(create_cluster), "{'tags':[{'key':'AWS:x'}]}", PARAMETER, "Tag keys starting with"},
    {TYPE(create_cluster), "{'tags':[{'key':'a'},{'key':'a'}]}", PARAMETER,
     "Duplicate tag keys found: a"},
    {TYPE(create_cluster), "{'tags':[{'key':'a','value':'#'}]}", PARAMETER,
     "Tag 'a' contains invalid characters."},
    {TYPE(describe_clusters), "{'clusters':['a','arn:aws:ecs:x']}", CLIENT,
     "com.amazon.arn.ARNSyntaxException: arn:aws:ecs:x"},
    {TYPE(describe_clusters), "{'clusters':['a b']}", PARAMETER, "Invalid cluster identifier: a b"},
    {TYPE(list_clusters), "{'maxResults':0}", PARAMETER, "Invalid maxResults: 0."},
    {TYPE(list_task_definition_families), "{'maxResults':101}", PARAMETER,
     "Invalid maxResults: 101."},
    {TYPE(list_task_definition_families), "{'familyPrefix':'a b'}", PARAMETER,
     "familyPrefix contains invalid characters."},
    {TYPE(list_clusters), "{'maxResults':101}", PARAMETER, "Invalid maxResults: 101."},
    {TYPE(delete_cluster), "{}", PARAMETER, "Cluster can not be blank."},
    {TYPE(delete_cluster), "{'cluster':'" ARN "service/x'}", PARAMETER,
     "Invalid cluster identifier"},

    {TYPE(describe_task_definition), "{}", CLIENT, "TaskDefinition can not be blank."},
    {TYPE(describe_task_definition), "{'taskDefinition':'web:latest'}", CLIENT,
     "Invalid revision number. Number: latest"},
    {TYPE(describe_task_definition), "{'taskDefinition':'we b'}", CLIENT,
     "Invalid task definition identifier: we b"},
    {TYPE(deregister_task_definition), "{'taskDefinition':'web'}", CLIENT, "Revision is missing."},
    {TYPE(deregister_task_definition), "{'taskDefinition':'web:foo'}", CLIENT,
     "Invalid revision number. Number: foo"},
    {TYPE(list_task_definitions), "{'familyPrefix':'a/b'}", PARAMETER,
     "familyPrefix contains invalid characters."},
    {TYPE(list_task_definitions), "{'maxResults':-1}", PARAMETER, "Invalid maxResults"},

    {TYPE(run_task), "{}", CLIENT, "TaskDefinition can not be blank."},
    {TYPE(run_task), "{'taskDefinition':'web','count':0}", PARAMETER, "Invalid count: 0."},
    {TYPE(run_task), "{'taskDefinition':'web','count':11}", PARAMETER,
     "Invalid count: 11. The value should be between 1 and 10."},
    {TYPE(run_task), "{'taskDefinition':'web','cluster':'a/b'}", PARAMETER,
     "Invalid cluster identifier: a/b"},
    {TYPE(run_task),
     "{'taskDefinition':'web','launchType':'FARGATE','capacityProviderStrategy':[{"
     "'capacityProvider':'FARGATE'}]}",
     PARAMETER, "Specifying both a launch type and capacity provider strategy is not supported."},
    {TYPE(run_task), "{'taskDefinition':'web','launchType':'FARGATE','platformVersion':'1.0.0'}",
     PARAMETER, "The specified platform version does not exist"},
    {TYPE(update_service), "{'service':'web','vpcLatticeConfigurations':[{'portName':'http'}]}",
     UNSUPPORTED, "vpcLatticeConfigurations"},
    {TYPE(run_task), "{'taskDefinition':'web','launchType':'EXTERNAL'}", FINE, NULL},
    {TYPE(run_task), "{'taskDefinition':'web','platformVersion':'LATEST'}", PARAMETER,
     "The platform version must be null"},
    {TYPE(run_task),
     "{'taskDefinition':'web','networkConfiguration':{'awsvpcConfiguration':{'subnets':['a']}}}",
     PARAMETER, "The subnet ID 'a' does not exist"},
    {TYPE(run_task), "{'taskDefinition':'web','networkConfiguration':{'awsvpcConfiguration':{}}}",
     PARAMETER, "subnets can not be empty."},
    {TYPE(run_task),
     "{'taskDefinition':'web','networkConfiguration':{'awsvpcConfiguration':{'subnets':["
     "'subnet-a'],'securityGroups':['sg-1']}}}",
     PARAMETER, "The security group ID 'sg-1' does not exist."},
    {TYPE(run_task),
     "{'taskDefinition':'web','launchType':'EC2','networkConfiguration':{'awsvpcConfiguration':{"
     "'subnets':['subnet-a'],'assignPublicIp':'ENABLED'}}}",
     PARAMETER, "Assign public IP is not supported"},
    {TYPE(run_task), "{'taskDefinition':'web','capacityProviderStrategy':[{}]}", PARAMETER,
     "The capacity provider of a strategy can not be blank."},
    {TYPE(run_task), "{'taskDefinition':'web','placementConstraints':[{'type':'memberOf'}]}",
     PARAMETER, "memberOf expression should be specified."},
    {TYPE(run_task),
     "{'taskDefinition':'web','placementStrategy':[{'type':'binpack','field':'disk'}]}", PARAMETER,
     "Invalid field for binpack"},
    {TYPE(run_task), "{'taskDefinition':'web','placementStrategy':[{'type':'spread'}]}", PARAMETER,
     "Invalid field for spread"},
    {TYPE(run_task), "{'taskDefinition':'web','enableExecuteCommand':true}", FINE, NULL},
    {TYPE(run_task),
     "{'taskDefinition':'web','propagateTags':'TASK_DEFINITION','enableECSManagedTags':true}", FINE,
     NULL},
    {TYPE(run_task), "{'taskDefinition':'web','propagateTags':'SERVICE'}", PARAMETER,
     "propagateTags SERVICE is for the tasks of services."},
    {TYPE(run_task), "{'taskDefinition':'web','group':'service:web'}", PARAMETER,
     "Invalid namespace for group."},
    {TYPE(run_task), "{'taskDefinition':'web','clientToken':'a b'}", PARAMETER,
     "clientToken contains invalid characters."},
    {TYPE(run_task), "{'taskDefinition':'web','overrides':{'cpu':'.5 vCPU','memory':'1 GB'}}", FINE,
     NULL},
    {TYPE(run_task), "{'taskDefinition':'web','overrides':{'cpu':'much'}}", PARAMETER,
     "Invalid 'cpu' setting for task."},
    {TYPE(run_task), "{'taskDefinition':'web','overrides':{'ephemeralStorage':{'sizeInGiB':30}}}",
     UNSUPPORTED, "overrides.ephemeralStorage"},
    {TYPE(run_task),
     "{'taskDefinition':'web','overrides':{'containerOverrides':[{'name':'a','memory':3}]}}",
     PARAMETER, "Invalid memory: 3."},
    {TYPE(run_task), "{'taskDefinition':'web','overrides':{'containerOverrides':[{}]}}", PARAMETER,
     "Container override name can not be blank."},
    {TYPE(stop_task), "{}", PARAMETER, "Task can not be blank."},
    {TYPE(stop_task), "{'task':'abc'}", PARAMETER, "taskId length should be one of [32,36]"},
    {TYPE(stop_task), "{'task':'" ARN "service/web'}", PARAMETER, "Invalid identifier: arn:aws"},
    {TYPE(describe_tasks), "{}", PARAMETER, "Tasks cannot be empty."},
    {TYPE(describe_tasks), "{'tasks':['" ID "','x']}", PARAMETER, "taskId length"},
    {TYPE(list_tasks), "{'containerInstance':'x'}", PARAMETER, "containerInstanceId length"},
    {TYPE(list_tasks), "{'serviceName':'a/b'}", PARAMETER, "Invalid service identifier: a/b"},

    {TYPE(create_service), "{'taskDefinition':'web','desiredCount':1}", PARAMETER,
     "Service name can not be blank."},
    {TYPE(create_service), "{'serviceName':'a/b','taskDefinition':'web','desiredCount':1}",
     PARAMETER, "Service name contains invalid characters."},
    {TYPE(create_service), "{'serviceName':'web','desiredCount':1}", CLIENT,
     "TaskDefinition can not be blank."},
    {TYPE(create_service), "{'serviceName':'web','taskDefinition':'web'}", PARAMETER,
     "Desired count can not be null"},
    {TYPE(create_service), "{'serviceName':'web','taskDefinition':'web','desiredCount':-1}",
     PARAMETER, "Invalid desiredCount: -1."},
    {TYPE(create_service), "{'serviceName':'web','taskDefinition':'web','desiredCount':5001}",
     PARAMETER, "Invalid desiredCount: 5001. The value should be between 0 and 5000."},
    {TYPE(create_service), "{'serviceName':'web','loadBalancers':[{'targetGroupArn':'t'}]}",
     PARAMETER, "loadBalancers: containerName can not be blank."},
    {TYPE(create_service), "{'serviceName':'web','serviceRegistries':[{}]}", PARAMETER,
     "serviceRegistries: registryArn must be the ARN of a Cloud Map service."},
    {TYPE(create_service), "{'serviceName':'web','taskDefinition':'web'}", PARAMETER,
     "Desired count can not be null for the REPLICA scheduling strategy."},
    {TYPE(create_service),
     "{'serviceName':'web','taskDefinition':'web','desiredCount':1,'deploymentController':{'type':"
     "'CODE_DEPLOY'}}",
     PARAMETER, "A service with a CODE_DEPLOY deployment controller needs one load balancer."},
    {TYPE(create_service), SHIFTS "'strategy':'BLUE_GREEN'}}", PARAMETER,
     "bakeTimeInMinutes is required with the BLUE_GREEN strategy."},
    {TYPE(create_service), SHIFTS "'strategy':'LINEAR','bakeTimeInMinutes':1441}}", PARAMETER,
     "Invalid bakeTimeInMinutes: 1441."},
    {TYPE(create_service), SHIFTS "'strategy':'LINEAR','linearConfiguration':{'stepPercent':2.9}}}",
     PARAMETER, "Invalid stepPercent. Valid values are multiples of 0.1 from 3.0 to 100.0."},
    {TYPE(create_service),
     SHIFTS "'strategy':'CANARY','canaryConfiguration':{'canaryPercent':0.25}}}", PARAMETER,
     "Invalid canaryPercent."},
    {TYPE(create_service),
     SHIFTS "'strategy':'CANARY','canaryConfiguration':{'canaryPercent':1e300}}}", PARAMETER,
     "Invalid canaryPercent."},
    {TYPE(create_service), SHIFTS "'strategy':'CANARY','linearConfiguration':{'stepPercent':5}}}",
     PARAMETER, "linearConfiguration is only valid with the LINEAR strategy."},
    {TYPE(create_service), SHIFTS "'lifecycleHooks':[{'targetType':'PAUSE'}]}}", UNSUPPORTED,
     "lifecycleHooks with the ROLLING strategy"},
    {TYPE(update_service),
     "{'service':'web','deploymentConfiguration':{'lifecycleHooks':[{"
     "'hookTargetArn':'f','lifecycleStages':['PRE_SCALE_UP']}]}}",
     UNSUPPORTED, "lifecycleHooks[].targetType AWS_LAMBDA"},
    {TYPE(update_service),
     "{'service':'web','deploymentConfiguration':{'lifecycleHooks':[{"
     "'targetType':'PAUSE','lifecycleStages':['TEST_TRAFFIC_SHIFT']}]}}",
     PARAMETER, "PAUSE hooks cannot be configured at the TEST_TRAFFIC_SHIFT"},
    {TYPE(update_service),
     "{'service':'web','deploymentConfiguration':{'lifecycleHooks':[{'targetType':'PAUSE',"
     "'lifecycleStages':['PRE_SCALE_UP'],'timeoutConfiguration':{'timeoutInMinutes':0}}]}}",
     PARAMETER, "Invalid timeoutInMinutes: 0."},
    {TYPE(continue_service_deployment), "{'hookId':'x'}", PARAMETER,
     "serviceDeploymentArn cannot be empty."},
    {TYPE(create_service),
     "{'serviceName':'web','availabilityZoneRebalancing':'ENABLED',"
     "'deploymentConfiguration':{'maximumPercent':100}}",
     PARAMETER, "Availability Zone rebalancing does not support a maximumPercent of 100."},
    {TYPE(create_service),
     "{'serviceName':'web','availabilityZoneRebalancing':'ENABLED',"
     "'placementStrategy':[{'type':'binpack','field':'cpu'}]}",
     PARAMETER,
     "Availability Zone rebalancing does not support a first placement strategy other than spread "
     "over attribute:ecs.availability-zone."},
    {TYPE(create_service),
     "{'serviceName':'web','serviceConnectConfiguration':{'enabled':true,"
     "'services':[{'portName':'web','ingressPortOverride':99}]}}",
     UNSUPPORTED, "serviceConnectConfiguration.services.ingressPortOverride"},
    {TYPE(create_service),
     "{'serviceName':'web','taskDefinition':'w','desiredCount':1,"
     "'deploymentConfiguration':{'alarms':{'enable':true,'rollback':true,'alarmNames':[]}}}",
     PARAMETER, "deploymentConfiguration.alarms.alarmNames cannot be empty"},
    {TYPE(create_service),
     "{'serviceName':'web','deploymentController':{'type':'EXTERNAL'},"
     "'deploymentConfiguration':{'alarms':{'enable':true,'rollback':true,'alarmNames':['a']}}}",
     PARAMETER, "Deployment alarms can only be used"},
    {TYPE(create_service),
     "{'serviceName':'web','taskDefinition':'w','desiredCount':1,"
     "'deploymentConfiguration':{'deploymentCircuitBreaker':{'enable':true,'rollback':true,"
     "'thresholdConfiguration':{'type':'COUNT','value':0}}}}",
     PARAMETER,
     "Invalid thresholdConfiguration.value: 0. The value should be between 1 and "
     "2147483647."},
    {TYPE(create_service),
     "{'serviceName':'web','taskDefinition':'w','desiredCount':1,"
     "'deploymentConfiguration':{'maximumPercent':100}}",
     PARAMETER, "Both maximumPercent and minimumHealthyPercent cannot be 100"},
    {TYPE(create_service),
     "{'serviceName':'web','taskDefinition':'w','desiredCount':1,"
     "'deploymentConfiguration':{'maximumPercent':99}}",
     PARAMETER, "Invalid maximumPercent: 99."},
    {TYPE(create_service),
     "{'serviceName':'web','taskDefinition':'w','desiredCount':1,"
     "'deploymentConfiguration':{'minimumHealthyPercent':-1}}",
     PARAMETER, "Invalid minimumHealthyPercent: -1."},
    {TYPE(create_service),
     "{'serviceName':'web','taskDefinition':'w','desiredCount':1,'clientToken':'" UUID "x'}",
     PARAMETER, "clientToken longer than 36."},
    {TYPE(create_service),
     "{'serviceName':'web','taskDefinition':'w','desiredCount':1,"
     "'healthCheckGracePeriodSeconds':5}",
     PARAMETER, "Health check grace period is only valid"},
    {TYPE(update_service), "{}", PARAMETER, "Service can not be blank."},
    {TYPE(update_service), "{'service':'web','desiredCount':-1}", PARAMETER,
     "Invalid desiredCount: -1."},
    {TYPE(update_service), "{'service':'web','taskDefinition':''}", CLIENT,
     "TaskDefinition can not be blank."},
    {TYPE(update_service), "{'service':'web','enableExecuteCommand':true}", FINE, NULL},
    {TYPE(describe_services), "{}", PARAMETER, "Services cannot be empty."},
    {TYPE(describe_services), "{'services':['1','2','3','4','5','6','7','8','9','10','11']}",
     PARAMETER, "services cannot have more than 10 elements."},
    {TYPE(list_services), "{'maxResults':101}", PARAMETER, "Invalid maxResults"},
    {TYPE(list_service_deployments), "{'service':'web','maxResults':101}", PARAMETER,
     "Invalid maxResults: 101. The value should be between 1 and 100."},
    {TYPE(describe_service_deployments), "{}", PARAMETER, "serviceDeploymentArns cannot be empty."},
    {TYPE(describe_service_deployments), "{'serviceDeploymentArns':['web']}", PARAMETER,
     "Invalid identifier: 'web' is not a service-deployment ARN."},
    {TYPE(describe_service_revisions), "{}", PARAMETER, "serviceRevisionArns cannot be empty."},
    {TYPE(stop_service_deployment), "{}", PARAMETER, "serviceDeploymentArn cannot be empty."},
    {TYPE(delete_service), "{'service':'a/b'}", PARAMETER, "Invalid service identifier: a/b"},
    {TYPE(list_container_instances), "{'filter':'zone == a'}", PARAMETER,
     "Invalid filter: column 1: expected agentConnected"},
    {TYPE(describe_container_instances), "{}", PARAMETER, "Container instance cannot be empty."},
    {TYPE(describe_container_instances), "{'containerInstances':['x']}", PARAMETER,
     "containerInstanceId length should be one of [32,36]"},
};

TEST(a_well_formed_request_is_let_through, .rows = ROWS(fine))
{
    assert_validation(fine[_i].type, fine[_i].json, FINE, NULL);
}

TEST(a_bad_request_is_refused_as_ecs_would, .rows = ROWS(refused))
{
    assert_validation(refused[_i].type, refused[_i].json, refused[_i].code, refused[_i].problem);
}

/* Validate a request made of `head`, `count` times 'a', and `tail`. */
static void assert_long_request(const ProtobufCMessageDescriptor *type, const char *head,
                                size_t count, const char *tail, Command__ErrorCode code,
                                const char *prefix)
{
    scope(buffer_fini) struct buffer json = {0};

    buffer_append_text(&json, head);
    memset(buffer_extend(&json, count), 'a', count);
    buffer_append_text(&json, tail);
    assert_validation(type, buffer_text(&json), code, prefix);
}

TEST(texts_may_be_as_long_as_the_limit_and_no_longer)
{
    static const struct {
        const ProtobufCMessageDescriptor *type;
        const char *head;
        size_t max_chars;
        const char *tail;
    } texts[] = {
        {TYPE(create_cluster), "{'clusterName':'", LIMIT_NAME_CHARS, "'}"},
        {TYPE(create_cluster), "{'tags':[{'key':'", LIMIT_TAG_KEY_CHARS, "'}]}"},
        {TYPE(create_cluster), "{'tags':[{'key':'k','value':'", LIMIT_TAG_VALUE_CHARS, "'}]}"},
        {TYPE(run_task), "{'taskDefinition':'w','startedBy':'", LIMIT_STARTED_BY_CHARS, "'}"},
        {TYPE(run_task), "{'taskDefinition':'w','clientToken':'", LIMIT_CLIENT_TOKEN_CHARS, "'}"},
        {TYPE(stop_task), "{'task':'" ID "','reason':'", LIMIT_REASON_CHARS, "'}"},
    };

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        assert_long_request(texts[i].type, texts[i].head, texts[i].max_chars, texts[i].tail, FINE,
                            NULL);
        assert_long_request(texts[i].type, texts[i].head, texts[i].max_chars + 1, texts[i].tail,
                            PARAMETER, "");
    }
}

TEST(a_task_definition_is_64_kib_at_most)
{
    const char *head = "{'family':'web','containerDefinitions':[{'name':'app','image':'x',"
                       "'memory':32,'command':['";

    assert_long_request(TYPE(register_task_definition), head, 65000, "']}]}", FINE, NULL);
    assert_long_request(TYPE(register_task_definition), head, 65536, "']}]}", CLIENT,
                        "Actual length: '655");
}

TEST(lists_may_be_as_long_as_the_limit_and_no_longer)
{
    scope(buffer_fini) struct buffer json = {0};

    buffer_append_text(&json, "{'tasks':['" ID "'");
    for (unsigned i = 1; i < LIMIT_DESCRIBE_TASKS; i++)
        buffer_append_text(&json, ",'" ID "'");
    buffer_append_text(&json, "]}");
    assert_validation(TYPE(describe_tasks), buffer_text(&json), FINE, NULL);
    json.len -= 2;
    buffer_append_text(&json, ",'" ID "']}");
    assert_validation(TYPE(describe_tasks), buffer_text(&json), PARAMETER,
                      "tasks cannot have more than 100 elements.");
}

TEST(a_message_that_is_no_request_is_an_unknown_operation)
{
    Ecs__Tag tag = ECS__TAG__INIT;
    scope(problem_free) Command__Problem *problem = NULL;

    ck_assert_int_eq(validate_request(&tag.base, &problem), VALIDATE_REFUSED);
    ck_assert_str_eq(problem_name(problem->code), "UnknownOperationException");
}
