/* Tests CodeDeploy's API and the ECS service that it deploys. */
#include "tests/unit/balancing_calls.h"
#include "tests/unit/cases.h"

static char *listener, *groups[2]; /* ARNs. */

/* ---- requests */

/* In the body ' stands for ". */
__attribute__((format(printf, 2, 0))) static struct reply
code_call(const char *operation, const char *format, va_list args)
{
    char *head = mem_format("POST / HTTP/1.1\r\n" JSON_TYPE AUTHORIZATION
                            "X-Amz-Target: CodeDeploy_20141006.%s\r\n",
                            operation);
    struct reply reply;
    char *body;

    ck_assert_int_ge(vasprintf(&body, format, args), 0);
    for (char *at = body; *at; at++)
        *at = *at == '\'' ? '"' : *at;
    reply = ask(head, body);
    free(head);
    free(body);
    return reply;
}

__attribute__((format(printf, 2, 3))) static json_t *code_ok(const char *operation,
                                                             const char *format, ...)
{
    struct reply reply;
    va_list args;
    json_t *json;

    va_start(args, format);
    reply = code_call(operation, format, args);
    va_end(args);
    ck_assert_msg(reply.status == 200, "%s: %d %s", operation, reply.status, reply.body);
    json = json_loads(reply.body, 0, NULL);
    free(reply.body);
    return json;
}

#define code_do(...) json_decref(code_ok(__VA_ARGS__))

__attribute__((format(printf, 4, 5))) static void ck_assert_code_refuses(const char *operation,
                                                                         const char *code,
                                                                         const char *piece,
                                                                         const char *format, ...)
{
    struct reply reply;
    va_list args;

    va_start(args, format);
    reply = code_call(operation, format, args);
    va_end(args);
    ck_assert_msg(reply.status == 400 && strstr(reply.body, code) && strstr(reply.body, piece),
                  "%s: %d %s", operation, reply.status, reply.body);
    free(reply.body);
}

/* ---- fixture */

#define BALANCER                                                                                   \
    "'loadBalancers':[{'targetGroupArn':'%s','containerName':'app','containerPort':80}]"

static void ecs_do(const char *operation, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static void ecs_do(const char *operation, const char *format, ...)
{
    va_list args;
    char *body;

    va_start(args, format);
    ck_assert_int_ge(vasprintf(&body, format, args), 0);
    va_end(args);
    for (char *at = body; *at; at++)
        *at = *at == '\'' ? '"' : *at;
    do_ok(operation, body);
    free(body);
}

static void set_up(void)
{
    char *balancer;

    open_cluster();
    balancer = make_balancer("web", "");
    groups[0] = make_group("blue", ",'TargetType':'instance'");
    groups[1] = make_group("green", ",'TargetType':'instance'");
    listener = make_listener(balancer, 80, groups[0]);
    free(balancer);
    ecs_do("CreateService",
           "{'serviceName':'web','taskDefinition':'web','desiredCount':1,'deploymentController':{"
           "'type':'CODE_DEPLOY'}," BALANCER "}",
           groups[0]);
    note_completed(1, 1);
    code_do("CreateApplication", "{'applicationName':'shop','computePlatform':'ECS'}");
}

static void tear_down(void)
{
    free(listener);
    free(groups[0]);
    free(groups[1]);
    world_close();
}

#define PAIR                                                                                       \
    "'loadBalancerInfo':{'targetGroupPairInfoList':[{'targetGroups':[{'name':'blue'},{'name':"     \
    "'green'}],'prodTrafficRoute':{'listenerArns':['%s']}}]}"
#define GROUP   "'applicationName':'shop','deploymentGroupName':'web'"
#define SERVICE "'ecsServices':[{'clusterName':'default','serviceName':'web'}]"

/* `more` starts with a comma. */
static void make_deployment_group(const char *more)
{
    code_do("CreateDeploymentGroup", "{" GROUP ",'serviceRoleArn':'r'," SERVICE "," PAIR "%s}",
            listener, more);
}

/* `more` starts with a comma and is added to the properties. */
#define APP_SPEC_WITH(more)                                                                        \
    "version: 0.0\\nResources: [{web: {Type: AWS::ECS::Service, Properties: {TaskDefinition: web," \
    " LoadBalancerInfo: {ContainerName: app, ContainerPort: 80}" more "}}}]"
#define APP_SPEC APP_SPEC_WITH("")
#define REVISION                                                                                   \
    "'revision':{'revisionType':'AppSpecContent','appSpecContent':{'content':'" APP_SPEC "'}}"

/* Create a deployment and return its id. The caller frees the result. */
static char *deploy(const char *more)
{
    json_t *json = code_ok("CreateDeployment", "{" GROUP "," REVISION "%s}", more);
    char *id = mem_string(text_at(json, "deploymentId"));

    json_decref(json);
    return id;
}

/* Apply a traffic shift step, as the scheduler would. */
static void step(State__ShiftStage stage, uint32_t production, bool back, Command__ShiftEnd end)
{
    scope(txn_abort) struct txn *txn = NULL;
    Command__NoteService body = COMMAND__NOTE_SERVICE__INIT;
    Command__ShiftStep next = COMMAND__SHIFT_STEP__INIT;
    Command__Command command = COMMAND__COMMAND__INIT;
    State__ServiceDeployment *record;
    State__Service *service;

    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(table_service(txn, 1, &service), 0);
    ck_assert_int_eq(table_service_deployment(txn, 1, service->shifting_deployment_seq, &record),
                     0);
    next.from_step = record->shift->step;
    next.stage = stage;
    next.production = next.test = production;
    next.back = back;
    next.end = end;
    state__service__free_unpacked(service, NULL);
    state__service_deployment__free_unpacked(record, NULL);
    txn_abort(steal(txn));
    body.service_seq = 1;
    body.shift = &next;
    command.body_case = COMMAND__COMMAND__BODY_NOTE_SERVICE;
    command.note_service = &body;
    world_do(&command);
}

#define GO(stage, production) step(STATE__SHIFT_STAGE__SHIFT_##stage, production, false, 0)
#define BACK()                step(STATE__SHIFT_STAGE__SHIFT_CLEAN_UP, 0, true, 0)
#define END(how)              step(0, 0, false, COMMAND__SHIFT_END__SHIFT_END_##how)

static void ck_assert_status(const char *id, const char *status)
{
    json_t *json = code_ok("GetDeployment", "{'deploymentId':'%s'}", id);

    ck_assert_str_eq(text_at(json, "deploymentInfo.status"), status);
    json_decref(json);
}

/* ---- applications and groups */

TEST(an_application_is_renamed_with_its_groups)
{
    json_t *json;

    make_deployment_group("");
    ck_assert_code_refuses("CreateApplication", "ApplicationAlreadyExistsException", "shop",
                           "{'applicationName':'shop','computePlatform':'ECS'}");
    code_do("UpdateApplication", "{'applicationName':'shop','newApplicationName':'store'}");
    ck_assert_code_refuses("GetApplication", "ApplicationDoesNotExistException", "shop",
                           "{'applicationName':'shop'}");
    json = code_ok("GetApplication", "{'applicationName':'store'}");
    ck_assert_str_eq(text_at(json, "application.computePlatform"), "ECS");
    json_decref(json);
    json = code_ok("ListDeploymentGroups", "{'applicationName':'store'}");
    ck_assert_str_eq(text_at(json, "deploymentGroups.0"), "web");
    json_decref(json);
    code_do("DeleteApplication", "{'applicationName':'store'}");
    code_do("DeleteApplication", "{'applicationName':'store'}");
    json = code_ok("ListApplications", "{}");
    ck_assert_uint_eq(count_at(json, "applications"), 0);
    json_decref(json);
}

TEST(pages_of_names_follow_each_other)
{
    scope(text_free) char *token = NULL;
    json_t *json;

    for (int i = 0; i < 100; i++)
        code_do("CreateApplication", "{'applicationName':'a%02d','computePlatform':'ECS'}", i);
    json = code_ok("ListApplications", "{}");
    ck_assert_uint_eq(count_at(json, "applications"), 100);
    token = mem_string(text_at(json, "nextToken"));
    json_decref(json);
    json = code_ok("ListApplications", "{'nextToken':'%s'}", token);
    ck_assert_uint_eq(count_at(json, "applications"), 1);
    ck_assert_str_eq(text_at(json, "applications.0"), "shop");
    json_decref(json);
}

/* Create the groups g00, g01 and so on, each with a service. */
static void make_groups(int count)
{
    for (int i = 0; i < count; i++) {
        ecs_do("CreateService",
               "{'serviceName':'s%d','taskDefinition':'web','desiredCount':0,"
               "'deploymentController':{'type':'CODE_DEPLOY'}," BALANCER "}",
               i, groups[0]);
        code_do("CreateDeploymentGroup",
                "{'applicationName':'shop','deploymentGroupName':'g%02d','serviceRoleArn':'r',"
                "'ecsServices':[{'clusterName':'default','serviceName':'s%d'}]," PAIR "}",
                i, i, listener);
    }
}

TEST(pages_of_groups_follow_each_other)
{
    scope(text_free) char *token = NULL;
    json_t *json;

    make_deployment_group("");
    make_groups(100);
    json = code_ok("ListDeploymentGroups", "{'applicationName':'shop'}");
    ck_assert_uint_eq(count_at(json, "deploymentGroups"), 100);
    token = mem_string(text_at(json, "nextToken"));
    json_decref(json);
    json = code_ok("ListDeploymentGroups", "{'applicationName':'shop','nextToken':'%s'}", token);
    ck_assert_uint_eq(count_at(json, "deploymentGroups"), 1);
    ck_assert_str_eq(text_at(json, "deploymentGroups.0"), "web");
    json_decref(json);
}

TEST(a_group_is_shown_as_it_was_made_and_changed)
{
    json_t *json;

    make_deployment_group(",'autoRollbackConfiguration':{'enabled':true,'events':["
                          "'DEPLOYMENT_FAILURE']}");
    json = code_ok("GetDeploymentGroup", "{" GROUP "}");
    ck_assert_str_eq(text_at(json, "deploymentGroupInfo.deploymentConfigName"),
                     "CodeDeployDefault.ECSAllAtOnce");
    ck_assert_str_eq(text_at(json, "deploymentGroupInfo.serviceRoleArn"), "r");
    ck_assert_str_eq(text_at(json, "deploymentGroupInfo.ecsServices.0.serviceName"), "web");
    ck_assert_str_eq(text_at(json, "deploymentGroupInfo.autoRollbackConfiguration.events.0"),
                     "DEPLOYMENT_FAILURE");
    ck_assert_int_eq(number_at(json, "deploymentGroupInfo.blueGreenDeploymentConfiguration."
                                     "deploymentReadyOption.waitTimeInMinutes"),
                     0);
    json_decref(json);
    code_do("UpdateDeploymentGroup",
            "{'applicationName':'shop','currentDeploymentGroupName':'web',"
            "'newDeploymentGroupName':'next','serviceRoleArn':'s','outdatedInstancesStrategy':"
            "'IGNORE','deploymentConfigName':'CodeDeployDefault.ECSLinear10PercentEvery1Minutes'}");
    ck_assert_code_refuses("GetDeploymentGroup", "DeploymentGroupDoesNotExistException", "web",
                           "{" GROUP "}");
    json = code_ok("GetDeploymentGroup", "{'applicationName':'shop','deploymentGroupName':'next'}");
    ck_assert_str_eq(text_at(json, "deploymentGroupInfo.serviceRoleArn"), "s");
    ck_assert_str_eq(text_at(json, "deploymentGroupInfo.outdatedInstancesStrategy"), "IGNORE");
    ck_assert_str_eq(text_at(json, "deploymentGroupInfo.ecsServices.0.serviceName"), "web");
    json_decref(json);
    code_do("DeleteDeploymentGroup", "{'applicationName':'shop','deploymentGroupName':'next'}");
}

TEST(a_batch_names_every_missing_group)
{
    json_t *json;

    make_deployment_group("");
    json = code_ok("BatchGetDeploymentGroups",
                   "{'applicationName':'shop','deploymentGroupNames':['one','web','two']}");
    ck_assert_uint_eq(count_at(json, "deploymentGroupsInfo"), 1);
    ck_assert_str_eq(text_at(json, "errorMessage"), "No Deployment Group found for name: one; "
                                                    "No Deployment Group found for name: two");
    json_decref(json);
    json = code_ok("BatchGetDeploymentGroups",
                   "{'applicationName':'shop','deploymentGroupNames':['web']}");
    ck_assert_ptr_null(json_object_get(json, "errorMessage"));
    json_decref(json);
}

TEST(applications_and_groups_have_tags)
{
    static const char *const arns[] = {"application:shop", "deploymentgroup:shop/web"};

    make_deployment_group(",'tags':[{'Key':'a','Value':'1'}]");
    for (size_t i = 0; i < 2; i++) {
        scope(text_free) char *arn =
            mem_format("arn:aws:codedeploy:us-east-1:000000000000:%s", arns[i]);
        json_t *json;

        code_do("TagResource", "{'ResourceArn':'%s','Tags':[{'Key':'b','Value':'2'}]}", arn);
        code_do("UntagResource", "{'ResourceArn':'%s','TagKeys':['a']}", arn);
        json = code_ok("ListTagsForResource", "{'ResourceArn':'%s'}", arn);
        ck_assert_uint_eq(count_at(json, "Tags"), 1);
        ck_assert_str_eq(text_at(json, "Tags.0.Value"), "2");
        json_decref(json);
    }
}

static const struct {
    const char *more, *code, *piece;
} wrong_groups[] = {
    {"'ecsServices':[]", "InvalidECSServiceException", "one service"},
    {"'ecsServices':[{'clusterName':'default','serviceName':'none'}]", "InvalidECSServiceException",
     "not found"},
    {"'ecsServices':[{'clusterName':'none','serviceName':'web'}]", "InvalidECSServiceException",
     "not found"},
    {"'ecsServices':[{'clusterName':'default','serviceName':'plain'}]",
     "InvalidECSServiceException", "must be configured for a CODE_DEPLOY deployment controller"},
    {SERVICE ",'deploymentConfigName':'CodeDeployDefault.OneAtATime'",
     "DeploymentConfigDoesNotExistException", "CodeDeployDefault.ECSAllAtOnce"},
    {SERVICE ",'deploymentStyle':{'deploymentType':'IN_PLACE'}", "InvalidDeploymentStyleException",
     "must be BLUE_GREEN"},
    {SERVICE ",'blueGreenDeploymentConfiguration':{'terminateBlueInstancesOnDeploymentSuccess':{"
             "'action':'KEEP_ALIVE'}}",
     "InvalidBlueGreenDeploymentConfigurationException", "KEEP_ALIVE is not supported by Cais"},
    {SERVICE ",'blueGreenDeploymentConfiguration':{'terminateBlueInstancesOnDeploymentSuccess':{"
             "'terminationWaitTimeInMinutes':2881}}",
     "InvalidBlueGreenDeploymentConfigurationException", "2880"},
    {SERVICE ",'blueGreenDeploymentConfiguration':{'deploymentReadyOption':{'actionOnTimeout':"
             "'STOP_DEPLOYMENT'}}",
     "InvalidBlueGreenDeploymentConfigurationException", "at least 1"},
    {SERVICE ",'autoRollbackConfiguration':{'enabled':true,'events':['RAIN']}",
     "ValidationException", "RAIN"},
    {SERVICE ",'triggerConfigurations':[{'triggerName':'t'}]", "ValidationException",
     "triggerConfigurations is not supported by Cais"},
};

TEST(a_wrong_group_is_refused, .rows = ROWS(wrong_groups))
{
    do_ok("CreateService", "{\"serviceName\":\"plain\",\"taskDefinition\":\"web\","
                           "\"desiredCount\":0}");
    ck_assert_code_refuses("CreateDeploymentGroup", wrong_groups[_i].code, wrong_groups[_i].piece,
                           "{" GROUP ",'serviceRoleArn':'r'," PAIR ",%s}", listener,
                           wrong_groups[_i].more);
}

TEST(a_service_has_one_group)
{
    make_deployment_group("");
    ck_assert_code_refuses(
        "CreateDeploymentGroup", "ECSServiceMappingLimitExceededException", "web",
        "{'applicationName':'shop','deploymentGroupName':'other','serviceRoleArn':'r'," SERVICE
        "," PAIR "}",
        listener);
}

/* ---- deployments */

TEST(a_deployment_is_the_services_own)
{
    scope(text_free) char *id = NULL;
    json_t *json;

    make_deployment_group(",'deploymentConfigName':'CodeDeployDefault.ECSCanary10Percent5Minutes',"
                          "'blueGreenDeploymentConfiguration':{"
                          "'terminateBlueInstancesOnDeploymentSuccess':{"
                          "'terminationWaitTimeInMinutes':7}}");
    id = deploy(",'description':'better'");
    json = ecs_ok("ListServiceDeployments", "{\"service\":\"web\"}");
    json_decref(json);
    ck_assert_status(id, "InProgress");
    GO(PRODUCTION_TRAFFIC_SHIFT, 100);
    json = ecs_ok("DescribeServices", "{\"services\":[\"web\"]}");
    ck_assert_uint_eq(count_at(json, "services.0.deployments"), 0);
    ck_assert_uint_eq(count_at(json, "services.0.taskSets"), 2);
    ck_assert_str_eq(text_at(json, "services.0.taskSets.0.status"), "PRIMARY");
    ck_assert_str_eq(text_at(json, "services.0.taskSets.0.loadBalancers.0.targetGroupArn"),
                     groups[0]);
    ck_assert_str_eq(text_at(json, "services.0.taskSets.1.externalId"), id);
    ck_assert_str_eq(text_at(json, "services.0.taskSets.1.startedBy"), "CODE_DEPLOY");
    ck_assert_str_eq(text_at(json, "services.0.loadBalancers.0.targetGroupArn"), groups[0]);
    ck_assert_ptr_null(at(json, "services.0.loadBalancers.0.advancedConfiguration"));
    ck_assert_ptr_null(at(json, "services.0.deploymentConfiguration.strategy"));
    json_decref(json);
    GO(BAKE_TIME, 1000);
    json = code_ok("GetDeployment", "{'deploymentId':'%s'}", id);
    ck_assert_str_eq(text_at(json, "deploymentInfo.description"), "better");
    ck_assert(json_is_true(at(json, "deploymentInfo.instanceTerminationWaitTimeStarted")));
    json_decref(json);
    GO(CLEAN_UP, 1000);
    END(SUCCEEDED);
    ck_assert_status(id, "Succeeded");
    json = code_ok("GetDeploymentGroup", "{" GROUP "}");
    ck_assert_str_eq(text_at(json, "deploymentGroupInfo.lastSuccessfulDeployment.deploymentId"),
                     id);
    ck_assert_ptr_nonnull(at(json, "deploymentGroupInfo.targetRevision.appSpecContent.content"));
    json_decref(json);
    json = ecs_ok("DescribeServices", "{\"services\":[\"web\"]}");
    ck_assert_str_eq(text_at(json, "services.0.loadBalancers.0.targetGroupArn"), groups[1]);
    json_decref(json);
    ck_assert_code_refuses("StopDeployment", "DeploymentAlreadyCompletedException", id,
                           "{'deploymentId':'%s'}", id);
}

static const struct {
    const char *operation, *request;
} deletions[] = {
    {"DeleteDeploymentGroup", "{" GROUP "}"},
    {"DeleteApplication", "{'applicationName':'shop'}"},
};

/* In the second half of the rows, the group has moved on to another service. */
TEST(deployments_end_and_go_with_their_group, .rows = 2 * ROWS(deletions))
{
    scope(text_free) char *stopped = NULL, *active = NULL;
    int row = _i % ROWS(deletions);
    json_t *json;

    make_deployment_group("");
    stopped = deploy("");
    code_do("StopDeployment", "{'deploymentId':'%s','autoRollbackEnabled':true}", stopped);
    BACK();
    END(WENT_BACK);
    active = deploy("");
    GO(PRODUCTION_TRAFFIC_SHIFT, 100);
    if (_i != row) {
        ecs_do("CreateService",
               "{'serviceName':'next','taskDefinition':'web','desiredCount':0,"
               "'deploymentController':{'type':'CODE_DEPLOY'}," BALANCER "}",
               groups[0]);
        code_do("UpdateDeploymentGroup",
                "{'applicationName':'shop','currentDeploymentGroupName':'web',"
                "'ecsServices':[{'clusterName':'default','serviceName':'next'}]}");
    }
    code_do(deletions[row].operation, "%s", deletions[row].request);
    ck_assert_code_refuses("GetDeployment", "DeploymentDoesNotExistException", active,
                           "{'deploymentId':'%s'}", active);
    json = code_ok("ListDeployments", "{}");
    ck_assert_uint_eq(count_at(json, "deployments"), 0);
    json_decref(json);
    if (row == 1)
        code_do("CreateApplication", "{'applicationName':'shop','computePlatform':'ECS'}");
    make_deployment_group("");
    free(deploy("")); /* Refused while another is active. */
}

static void set_up_level_2(void)
{
    world_level = 2;
    set_up();
}

TEST(below_level_3_a_deployment_outlives_its_group, .in = "level 2")
{
    scope(text_free) char *id = NULL;

    make_deployment_group("");
    id = deploy("");
    code_do("DeleteDeploymentGroup", "{" GROUP "}");
    ck_assert_status(id, "InProgress");
}

TEST(it_waits_for_a_user)
{
    scope(text_free) char *id = NULL;

    make_deployment_group(",'blueGreenDeploymentConfiguration':{'deploymentReadyOption':{"
                          "'actionOnTimeout':'STOP_DEPLOYMENT','waitTimeInMinutes':5}}");
    id = deploy("");
    ck_assert_code_refuses("ContinueDeployment", "DeploymentIsNotInReadyStateException", id,
                           "{'deploymentId':'%s'}", id);
    GO(POST_TEST_TRAFFIC_SHIFT, 0);
    ck_assert_status(id, "Ready");
    code_do("ContinueDeployment", "{'deploymentId':'%s','deploymentWaitType':'READY_WAIT'}", id);
    ck_assert_status(id, "InProgress");
    ck_assert_code_refuses("ContinueDeployment", "DeploymentIsNotInReadyStateException", id,
                           "{'deploymentId':'%s','deploymentWaitType':'TERMINATION_WAIT'}", id);
    GO(BAKE_TIME, 1000);
    code_do("ContinueDeployment", "{'deploymentId':'%s','deploymentWaitType':'TERMINATION_WAIT'}",
            id);
}

TEST(a_deployment_that_nobody_continues_times_out)
{
    scope(text_free) char *id = NULL;
    json_t *json;

    make_deployment_group(",'blueGreenDeploymentConfiguration':{'deploymentReadyOption':{"
                          "'actionOnTimeout':'STOP_DEPLOYMENT','waitTimeInMinutes':5}}");
    id = deploy("");
    GO(POST_TEST_TRAFFIC_SHIFT, 0);
    world.time_ms += 5 * 60 * 1000;
    BACK();
    json = code_ok("GetDeployment", "{'deploymentId':'%s'}", id);
    ck_assert_str_eq(text_at(json, "deploymentInfo.status"), "Stopped");
    ck_assert_str_eq(text_at(json, "deploymentInfo.errorInformation.code"), "TIMEOUT");
    ck_assert_ptr_null(at(json, "deploymentInfo.rollbackInfo.rollbackDeploymentId"));
    json_decref(json);
}

TEST(a_failed_rollback_is_shown_and_blocks_no_deployment)
{
    scope(text_free) char *id = NULL;
    json_t *json;

    make_deployment_group(",'autoRollbackConfiguration':{'enabled':true,'events':["
                          "'DEPLOYMENT_FAILURE']}");
    id = deploy("");
    GO(PRODUCTION_TRAFFIC_SHIFT, 100);
    BACK();
    END(BACK_FAILED);
    ck_assert_status(id, "Failed");
    json = code_ok("GetDeployment", "{'deploymentId':'%s'}", id);
    ck_assert_status(text_at(json, "deploymentInfo.rollbackInfo.rollbackDeploymentId"), "Failed");
    json_decref(json);
    free(deploy(""));
}

TEST(one_that_is_stopped_goes_back_if_it_should)
{
    scope(text_free) char *id = NULL, *next = NULL, *rollback = NULL;
    json_t *json;

    make_deployment_group("");
    id = deploy("");
    GO(PRODUCTION_TRAFFIC_SHIFT, 1000);
    ck_assert_code_refuses("CreateDeployment", "DeploymentLimitExceededException", id,
                           "{" GROUP "," REVISION "}");
    code_do("StopDeployment", "{'deploymentId':'%s','autoRollbackEnabled':true}", id);
    BACK();
    json = code_ok("GetDeployment", "{'deploymentId':'%s'}", id);
    ck_assert_str_eq(text_at(json, "deploymentInfo.status"), "Stopped");
    ck_assert_str_eq(text_at(json, "deploymentInfo.errorInformation.code"), "MANUAL_STOP");
    rollback = mem_string(text_at(json, "deploymentInfo.rollbackInfo.rollbackDeploymentId"));
    json_decref(json);
    ck_assert_status(rollback, "InProgress");
    ck_assert_code_refuses("StopDeployment", "UnsupportedActionForDeploymentTypeException",
                           "rollback", "{'deploymentId':'%s'}", rollback);
    END(WENT_BACK);
    ck_assert_status(rollback, "Succeeded");
    next = deploy(",'autoRollbackConfiguration':{'enabled':false}");
    GO(PRODUCTION_TRAFFIC_SHIFT, 100);
    code_do("StopDeployment", "{'deploymentId':'%s'}", next);
    ck_assert_status(next, "Stopped");
    json = code_ok("ListDeployments", "{" GROUP ",'includeOnlyStatuses':['Stopped']}");
    ck_assert_uint_eq(count_at(json, "deployments"), 2);
    ck_assert_str_eq(text_at(json, "deployments.0"), next);
    json_decref(json);
}

TEST(pages_of_deployments_follow_each_other)
{
    json_t *first, *second;

    make_deployment_group("");
    make_groups(6); /* A service retains only 20 deployments. */
    for (int i = 0; i < 101; i++) {
        json_t *json =
            code_ok("CreateDeployment",
                    "{'applicationName':'shop','deploymentGroupName':'g%02d'," REVISION "}", i % 6);

        code_do("StopDeployment", "{'deploymentId':'%s'}", text_at(json, "deploymentId"));
        json_decref(json);
    }
    first = code_ok("ListDeployments", "{}");
    ck_assert_uint_eq(count_at(first, "deployments"), 100);
    second = code_ok("ListDeployments", "{'nextToken':'%s'}", text_at(first, "nextToken"));
    ck_assert_uint_eq(count_at(second, "deployments"), 1);
    json_decref(first);
    json_decref(second);
}

TEST(all_rules_of_a_listener_follow)
{
    scope(text_free) char *id = NULL, *rule = NULL, *other = NULL;
    scope(text_free) char *action =
        mem_format("{'Type':'forward','TargetGroupArn':'%s'}", groups[0]);
    json_t *json;

    rule = make_rule(listener, 1, action);
    other = make_rule(listener, 2, FIXED);
    make_deployment_group("");
    id = deploy("");
    GO(PRODUCTION_TRAFFIC_SHIFT, 100);
    json = balancing_ok("DescribeRules", "{'ListenerArn':'%s'}", listener);
    for (int i = 0; i < 3; i += 2) { /* The default rule is the last. */
        scope(text_free) char *path =
            mem_format("Rules.%d.Actions.0.ForwardConfig.TargetGroups.1.Weight", i);

        ck_assert_int_eq(number_at(json, path), 100);
    }
    json_decref(json);
    ck_assert_ptr_nonnull(other);
}

static const struct {
    const char *request, *code, *piece;
} wrong_deployments[] = {
    {"'applicationName':'none','deploymentGroupName':'web'," REVISION,
     "ApplicationDoesNotExistException", "none"},
    {"'applicationName':'shop','deploymentGroupName':'none'," REVISION,
     "DeploymentGroupDoesNotExistException", "none"},
    {GROUP, "InvalidRevisionException", "content is missing"},
    {GROUP ",'revision':{'revisionType':'S3','s3Location':{'bucket':'b'}}", "ValidationException",
     "s3Location is not supported by Cais"},
    {GROUP ",'revision':{'appSpecContent':{'content':'version: 0.0'}}", "InvalidRevisionException",
     "TaskDefinition is missing"},
    {GROUP ",'revision':{'appSpecContent':{'content':'" APP_SPEC_WITH(
         ", CapacityProviderStrategy: [{Base: 1}]") "'}}",
     "InvalidRevisionException", "apacity provider"},
    {GROUP ",'revision':{'appSpecContent':{'content':'" APP_SPEC_WITH(
         ", NetworkConfiguration: {AwsvpcConfiguration: {AssignPublicIp: DISABLED}}") "'}}",
     "InvalidRevisionException", "ubnets"},
    {GROUP ",'revision':{'appSpecContent':{'content':'" APP_SPEC "','sha256':'00'}}",
     "InvalidRevisionException", "SHA-256"},
    {GROUP "," REVISION ",'deploymentConfigName':'Mine'", "DeploymentConfigDoesNotExistException",
     "Mine"},
};

TEST(a_wrong_deployment_is_refused, .rows = ROWS(wrong_deployments))
{
    make_deployment_group("");
    ck_assert_code_refuses("CreateDeployment", wrong_deployments[_i].code,
                           wrong_deployments[_i].piece, "{%s}", wrong_deployments[_i].request);
}

TEST(the_listener_has_to_lead_to_the_service)
{
    make_deployment_group("");
    balancing_do("ModifyListener",
                 "{'ListenerArn':'%s','DefaultActions':[{'Type':'forward','TargetGroupArn':'%s'}]}",
                 listener, groups[1]);
    ck_assert_code_refuses("CreateDeployment", "InvalidLoadBalancerInfoException",
                           "Primary taskset target group must be behind listener",
                           "{" GROUP "," REVISION "}");
}

TEST(configurations_are_those_for_ecs)
{
    json_t *json = code_ok("ListDeploymentConfigs", "{}");

    ck_assert_uint_eq(count_at(json, "deploymentConfigsList"), 5);
    json_decref(json);
    json = code_ok("GetDeploymentConfig",
                   "{'deploymentConfigName':'CodeDeployDefault.ECSCanary10Percent5Minutes'}");
    ck_assert_int_eq(number_at(json, "deploymentConfigInfo.trafficRoutingConfig.timeBasedCanary."
                                     "canaryInterval"),
                     5);
    json_decref(json);
    ck_assert_code_refuses("GetDeploymentConfig", "DeploymentConfigDoesNotExistException", "None",
                           "{'deploymentConfigName':'None'}");
}

/* ---- the service */

static const struct {
    const char *more, *text;
} updates[] = {
    {"\"taskDefinition\":\"web\"",
     "Unable to update task definition on services with a CODE_DEPLOY "
     "deployment controller. Use AWS CodeDeploy to trigger a new "
     "deployment."},
    {"\"loadBalancers\":[]", "Unable to update load balancers"},
    {"\"forceNewDeployment\":true", "Cannot force a new deployment"},
    {"\"networkConfiguration\":{\"awsvpcConfiguration\":{\"subnets\":[\"subnet-us-east-1a\"]}}",
     "Unable to update network parameters"},
};

TEST(only_code_deploy_rolls_out, .rows = ROWS(updates))
{
    scope(text_free) char *body = mem_format("{\"service\":\"web\",%s}", updates[_i].more);

    ck_assert_ecs_refused("UpdateService", body, "InvalidParameterException", updates[_i].text);
    do_ok("UpdateService", "{\"service\":\"web\",\"desiredCount\":2,"
                           "\"healthCheckGracePeriodSeconds\":5}");
}

SUITE(.set_up = set_up, .tear_down = tear_down);
CASE("level 2", .set_up = set_up_level_2, .tear_down = tear_down);
