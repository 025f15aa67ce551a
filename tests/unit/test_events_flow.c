/* Tests for the path of an event from the bus to its targets. */
#include "server/api/kit/tables_write.h"
#include "server/services/events/api/tables.h"
#include "server/services/events/manager/events.h"
#include "tests/unit/events_world.h"
#include "tests/unit/leading.h"

enum { SECOND_MS = 1000, HOUR_MS = 3600 * SECOND_MS };

#define QUEUE       "'Arn':'" OF("sqs", "q") "'"
#define DEAD_LETTER ",'DeadLetterConfig':{'Arn':'" OF("sqs", "dead") "'}"
#define AS_ROLE     ",'RoleArn':'" ROLE("e") "'"
#define NUMBER      ",'InputPath':'$.detail.n'"
#define TASKS       "'Arn':'" OF("ecs", "cluster/default") "'"

static void open_with_queues(void)
{
    events_world_open();
    make_role("e", "events", "`ecs:RunTask`,`ecs:TagResource`,`events:InvokeApiDestination`");
    make_queue("q", "");
    make_queue("dead", "");
    json_decref(ecs_ok("RegisterTaskDefinition",
                       "{\"family\":\"job\",\"containerDefinitions\":"
                       "[{\"name\":\"app\",\"image\":\"i\",\"memory\":64}]}"));
}

/* Create a rule that matches events whose source is `name`. */
static void rule(const char *name, const char *target)
{
    done("PutRule", "{'Name':'%s','EventPattern':'{`source`:[`%s`]}'}", name, name);
    done("PutTargets", "{'Rule':'%s','Targets':[{'Id':'t',%s}]}", name, target);
}

static void put(const char *source, const char *resource, int number)
{
    done("PutEvents",
         "{'Entries':[{'Source':'%s','DetailType':'t','Resources':['%s'],'Detail':'{`n`:%d}'}]}",
         source, resource, number);
}

/* Create a rule whose target is a new API destination. */
static void http_rule(const char *name, int rate, const char *more)
{
    scope(text_free) char *connection = mem_format(
        "{'Name':'%s','AuthorizationType':'BASIC','AuthParameters':{'BasicAuthParameters':{"
        "'Username':'u','Password':'p'},'InvocationHttpParameters':{'HeaderParameters':[{'Key':"
        "'X-Team','Value':'ours'}],'QueryStringParameters':[{'Key':'k','Value':'a b'}]}}}",
        name);
    scope(document_free) json_t *created = response_of("CreateConnection", connection);
    scope(text_free) char *destination = mem_format(
        "{'Name':'%s','ConnectionArn':'%s','InvocationEndpoint':'https://example.com/*/x',"
        "'HttpMethod':'PUT','InvocationRateLimitPerSecond':%d}",
        name, text_at(created, "ConnectionArn"), rate);
    scope(document_free) json_t *answer = response_of("CreateApiDestination", destination);
    scope(text_free) char *target =
        mem_format("'Arn':'%s'" AS_ROLE "%s", text_at(answer, "ApiDestinationArn"), more);

    rule(name, target);
}

/* Check the bodies of the requests in flight, each followed by a space. */
static void ck_assert_requests(const char *expected)
{
    scope(buffer_fini) struct buffer bodies = {0};

    list_each (link, &leader.jobs)
        buffer_append_format(&bodies, "%s ", list_entry(link, struct job, link)->body);
    ck_assert_str_eq(buffer_text(&bodies), expected);
}

/* Check that there is one dead letter and that its `attribute` contains `piece`. */
static void ck_assert_dead_letter(const char *attribute, const char *piece)
{
    scope(document_free) json_t *letters = drain("dead");
    scope(text_free) char *path = mem_format("0.MessageAttributes.%s.StringValue", attribute);

    ck_assert_uint_eq(json_array_size(letters), 1);
    ck_assert(strstr(text_at(letters, "0.Body"), "\"detail-type\":\"t\""));
    ck_assert_msg(strstr(text_at(letters, path), piece), "%s", text_at(letters, path));
}

/* ---- events */

TEST(an_event_arrives_as_it_was_put)
{
    scope(document_free) json_t *answer = NULL;
    scope(text_free) char *expected = NULL;

    put("shop", "early", 0);
    rule("shop", QUEUE);
    put("other", "a", 0);
    answer = response_of(
        "PutEvents",
        "{'Entries':[{'Source':'shop','DetailType':'sold','Time':86400.5,"
        "'Resources':['a','b'],'Detail':'{ `price`: 9.90, `n`: 123456789012345678901 }'}]}");
    expected =
        mem_format("{'version':'0','id':'%s','detail-type':'sold','source':'shop','account':"
                   "'000000000000','time':'1970-01-02T00:00:00Z','region':'us-east-1',"
                   "'resources':['a','b'],'detail':{'price':9.90,'n':123456789012345678901}} ",
                   text_at(answer, "Entries.0.EventId"));
    leader_work();
    ck_assert_drains("q", expected);
    ck_assert_counted(events, 0);
    ck_assert_counted(invocations, 0);
}

/* The event is one level deeper than its detail. The detail's object and number also count as
 * levels. */
TEST(a_detail_that_no_rule_could_read_is_refused, .rows = 2)
{
    size_t lists = JSON_PARSER_MAX_DEPTH - 3 + (size_t)_i;
    char opening[JSON_PARSER_MAX_DEPTH] = "", closing[JSON_PARSER_MAX_DEPTH] = "";
    scope(text_free) char *body = NULL;

    memset(opening, '[', lists);
    memset(closing, ']', lists);
    body =
        mem_format("{'Entries':[{'Source':'shop','DetailType':'t','Detail':'{`n`:1,`a`:%s0%s}'}]}",
                   opening, closing);
    rule("shop", QUEUE NUMBER);
    run_steps({"PutEvents", body, 200, _i == 0 ? "EventId" : "MalformedDetail"});
    leader_work();
    ck_assert_drains("q", _i == 0 ? "1 " : "");
}

TEST(a_rule_receives_events_only_while_it_is_enabled)
{
    rule("other", QUEUE NUMBER);
    rule("shop", QUEUE NUMBER);
    done("DisableRule", "{'Name':'shop'}");
    put("shop", "a", 1);
    done("EnableRule", "{'Name':'shop'}");
    put("shop", "a", 2);
    leader_work();
    done("PutRule", "{'Name':'shop','EventPattern':'{`source`:[`shop`]}','State':'DISABLED'}");
    put("shop", "a", 3);
    leader_work();
    ck_assert_drains("q", "2 ");
}

static const char *run_job(void)
{
    static char arn[128];
    scope(document_free) json_t *ran = NULL;

    json_decref(ecs_ok("RegisterTaskDefinition",
                       "{\"family\":\"job\",\"containerDefinitions\":[{"
                       "\"name\":\"app\",\"image\":\"i\",\"memory\":64}]}"));
    ran = ecs_ok("RunTask", "{\"taskDefinition\":\"job\",\"tags\":[{\"key\":\"a\"}]}");
    snprintf(arn, sizeof arn, "%s", text_at(ran, "tasks.0.taskArn"));
    return arn;
}

TEST(nothing_is_kept_of_a_kind_that_no_rule_listens_to, .rows = 2)
{
    if (_i == 1)
        done("PutRule", "{'Name':'r','EventPattern':'{`detail-type`:[`ECS Service Action`]}'}");
    register_worker(1);
    report(run_job(), 1, STATE__TASK_STATE__TASK_RUNNING, 0);
    ck_assert_counted(last_event, 0);
}

/* Return the events in the queue as an array. The caller frees the result. */
static json_t *ecs_events(void)
{
    scope(document_free) json_t *messages = (leader_work(), drain("q"));
    json_t *events = json_array();

    for (size_t i = 0; i < json_array_size(messages); i++)
        json_array_append_new(events, document_parse(text_at(json_array_get(messages, i), "Body")));
    return events;
}

TEST(a_task_s_events_have_the_state_of_their_moment)
{
    scope(document_free) json_t *events = NULL;
    const char *task;

    register_worker(1);
    rule("aws.ecs", QUEUE);
    task = run_job();
    report(task, 1, STATE__TASK_STATE__TASK_RUNNING, 0);
    report(task, 1, STATE__TASK_STATE__TASK_STOPPED, 3);
    events = ecs_events();
    ck_assert_uint_eq(json_array_size(events), 3);
    ck_assert_str_eq(text_at(events, "0.detail-type"), "ECS Task State Change");
    ck_assert_str_eq(text_at(events, "0.resources.0"), task);
    ck_assert_int_eq(number_at(events, "0.detail.version"), 1);
    ck_assert(!at(events, "0.detail.startedAt") && !at(events, "0.detail.tags"));
    ck_assert_str_eq(text_at(events, "1.detail.lastStatus"), "RUNNING");
    ck_assert_ptr_null(at(events, "1.detail.containers.0.exitCode"));
    ck_assert_int_eq(number_at(events, "2.detail.containers.0.exitCode"), 3);
    ck_assert_str_eq(text_at(events, "2.detail.stoppedAt"), text_at(events, "2.detail.updatedAt"));
    ck_assert(strstr(text_at(events, "2.detail.createdAt"), "2023-11-14T22:13:20.0"));
    ck_assert_str_ne(text_at(events, "1.id"), text_at(events, "2.id"));
}

TEST(an_instance_s_events_have_growing_versions)
{
    scope(document_free) json_t *events = NULL;

    rule("aws.ecs", QUEUE);
    register_worker(1);
    register_worker_of(2, "FARGATE"); /* A Fargate worker is not a container instance. */
    lose_worker(1);
    events = ecs_events();
    ck_assert_uint_eq(json_array_size(events), 2);
    ck_assert_str_eq(text_at(events, "0.detail-type"), "ECS Container Instance State Change");
    ck_assert_str_eq(text_at(events, "0.detail.clusterArn"), ARN "cluster/default");
    ck_assert(json_is_true(at(events, "0.detail.agentConnected")));
    ck_assert(json_is_false(at(events, "1.detail.agentConnected")));
    ck_assert_uint_eq(json_object_size(at(events, "0.detail.remainingResources.0")), 3);
    ck_assert_int_gt(number_at(events, "1.detail.version"), number_at(events, "0.detail.version"));
}

TEST(service_events_carry_their_name_and_reason)
{
    State__ServiceEvent unplaced = STATE__SERVICE_EVENT__INIT, *told = &unplaced;
    Command__NoteService note = COMMAND__NOTE_SERVICE__INIT;
    Command__Command command = COMMAND__COMMAND__INIT;
    scope(document_free) json_t *events = NULL;

    register_worker(1);
    run_job();
    rule("aws.ecs", QUEUE);
    json_decref(ecs_ok("CreateService",
                       "{\"serviceName\":\"web\",\"taskDefinition\":\"job\",\"desiredCount\":1}"));
    unplaced.message =
        (char *)"(service web) was unable to place a task because no container instance met "
                "all of its requirements. Reason: The closest matching (container-instance " WORKERS
                "1) has insufficient memory available.";
    note.service_seq = note.completed_deployment_seq = note.n_events = 1;
    note.events = &told;
    command.body_case = COMMAND__COMMAND__BODY_NOTE_SERVICE;
    command.note_service = &note;
    world_do(&command);
    events = ecs_events();
    ck_assert_str_eq(text_at(events, "0.detail-type"), "ECS Deployment State Change");
    ck_assert_str_eq(text_at(events, "0.resources.0"), ARN "service/default/web");
    ck_assert(strstr(text_at(events, "0.detail.reason"), text_at(events, "0.detail.deploymentId")));
    ck_assert_str_eq(text_at(events, "1.detail-type"), "ECS Service Action");
    ck_assert_str_eq(text_at(events, "1.detail.eventType"), "ERROR");
    ck_assert_str_eq(text_at(events, "1.detail.reason"), "RESOURCE:MEMORY");
    ck_assert_str_eq(text_at(events, "1.detail.containerInstanceArns.0"),
                     ARN "container-instance/default/" WORKERS "1");
    ck_assert_str_eq(text_at(events, "2.detail.eventName"), "SERVICE_DEPLOYMENT_COMPLETED");
}

/* ---- target input */

#define TEMPLATE(text)                                                                             \
    ",'InputTransformer':{'InputPathsMap':{'n':'$.detail.n','who':'$.detail.who','all':'$.detail." \
    "list',"                                                                                       \
    "'no':'$.none'},'InputTemplate':'" text "'}"

static const struct {
    const char *members, *body;
} inputs[] = {
    {",'Input':'{`a`: 1}'", "{'a': 1} "},
    {",'InputPath':'$.detail.list'", "[1,'b'] "},
    {TEMPLATE("{`n`:<n>,`who`:<who>,`all`:<all>,`no`:<no>}"),
     "{'n':7,'who':'a`b','all':[1,'b'],'no':''} "},
    /* A value substituted into a string cannot terminate that string. */
    {TEMPLATE("{`text`:`<who> has <all>, 1 <2 <b>`}"), "{'text':'a`b has [1,`b`], 1 <2 <b>'} "},
    {TEMPLATE("<aws.events.rule-name>: <who>"), "shop: a'b "},
};

TEST(a_target_gets_its_input, .rows = ROWS(inputs))
{
    scope(text_free) char *target = mem_format(QUEUE "%s", inputs[_i].members);

    rule("shop", target);
    done("PutEvents",
         "{'Entries':[{'Source':'shop','DetailType':'t','Detail':'{`n`:7,`who`:`a\\\\`b`,"
         "`list`:[1,`b`]}'}]}");
    leader_work();
    ck_assert_drains("q", inputs[_i].body);
}

TEST(an_empty_input_is_not_replaced_by_the_event, .rows = 2)
{
    done("Logs_20140328.CreateLogGroup", "{'logGroupName':'g'}");
    if (_i == 0)
        http_rule("shop", 300, TEMPLATE("<no>"));
    else
        rule("shop", "'Arn':'" OF("logs", "log-group:g") "'" TEMPLATE("<no>") DEAD_LETTER);
    put("shop", "a", 1);
    leader_work();
    if (_i == 0)
        ck_assert_requests(" ");
    else
        ck_assert_dead_letter("ERROR_MESSAGE", "empty");
}

TEST(an_input_that_grows_too_large_is_a_dead_letter)
{
    rule("shop", QUEUE TEMPLATE("<who><who>") DEAD_LETTER);
    done("PutEvents", "{'Entries':[{'Source':'shop','DetailType':'t','Detail':'{`who`:`%0*d`}'}]}",
         150 << 10, 0);
    leader_work();
    ck_assert_drains("q", "");
    ck_assert_dead_letter("ERROR_MESSAGE", "over 256 KiB");
}

TEST(a_task_is_run_with_its_target_s_parameters)
{
    scope(buffer_fini) struct buffer printed = {0};
    scope(text_free) char *expected = quoted(
        "{'capacityProviderStrategy':[{'capacityProvider':'FARGATE','weight':1,'base':2}],'cluster'"
        ":"
        "'" ARN
        "cluster/default','count':3,'enableECSManagedTags':true,'enableExecuteCommand':true,"
        "'group':'g','networkConfiguration':{'awsvpcConfiguration':{'subnets':['subnet-a'],"
        "'securityGroups':['sg-0ca15000000000000'],'assignPublicIp':'ENABLED'}},'overrides':{'"
        "containerOverrides':["
        "{"
        "'name':'app','command':['7']}],'inferenceAcceleratorOverrides':[]},'placementConstraints':"
        "[{'type':'distinctInstance'}],"
        "'placementStrategy':[{'type':'spread','field':'instanceId'}],'platformVersion':'LATEST',"
        "'propagateTags':'TASK_DEFINITION','referenceId':'ref','startedBy':'events-rule/"
        "shop','tags':[{"
        "'key':'a','value':'1'}],'taskDefinition':'job:1',");

    rule(
        "shop",
        TASKS AS_ROLE TEMPLATE(
            "{`containerOverrides`:[{`name`:`app`,`command`:[`<n>`]}]}") ",'EcsParameters':{'"
                                                                         "TaskDefinitionArn':'job',"
                                                                         "'TaskCount':3,'"
                                                                         "PlatformVersion':'LATEST'"
                                                                         ",'Group':'g',"
                                                                         "'NetworkConfiguration':{'"
                                                                         "awsvpcConfiguration':{'"
                                                                         "Subnets':['subnet-a'],'"
                                                                         "SecurityGroups':['sg-"
                                                                         "0ca15000000000000'],"
                                                                         "'AssignPublicIp':'"
                                                                         "ENABLED'}},'"
                                                                         "CapacityProviderStrategy'"
                                                                         ":[{'capacityProvider':'"
                                                                         "FARGATE','weight':1,"
                                                                         "'base':2}],'"
                                                                         "EnableECSManagedTags':"
                                                                         "true,'"
                                                                         "EnableExecuteCommand':"
                                                                         "true,'"
                                                                         "PlacementConstraints':[{'"
                                                                         "type':"
                                                                         "'distinctInstance'}],'"
                                                                         "PlacementStrategy':[{'"
                                                                         "type':'spread','field':'"
                                                                         "instanceId'}],'"
                                                                         "PropagateTags':"
                                                                         "'TASK_DEFINITION','"
                                                                         "ReferenceId':'ref','Tags'"
                                                                         ":[{'Key':'a','Value':'1'}"
                                                                         "]}");
    put("shop", "a", 7);
    leader_work();
    json_print(first_job()->request, &printed);
    *strstr(buffer_text(&printed), "\"clientToken\"") = '\0';
    ck_assert_str_eq((const char *)printed.base, expected);
}

static char *first_token(void)
{
    leader_work();
    return mem_string(((const Ecs__RunTaskRequest *)first_job()->request)->client_token);
}

TEST(a_new_leader_runs_a_task_with_the_same_token)
{
    scope(text_free) char *first = NULL, *again = NULL, *retry = NULL;

    done("PutRule", "{'Name':'shop','EventPattern':'{`source`:[`shop`]}'" AS_ROLE "}");
    done("PutTargets", "{'Rule':'shop','Targets':[{'Id':'t'," TASKS
                       ",'EcsParameters':{'TaskDefinitionArn':'job'}}]}");
    put("shop", "a", 1);
    first = first_token();
    leader_change();
    again = first_token();
    ck_assert_str_eq(first, again);
    end_job(first_job(), FAILED);
    world.time_ms += SECOND_MS;
    retry = first_token();
    ck_assert_str_ne(first, retry);
}

TEST(a_request_combines_the_parameters_of_its_connection_and_target)
{
    static const char *const headers[] = {"Authorization: Basic dTpw", "X-Team: ours",
                                          "X-Of: a/b  c"};
    struct job *job;

    http_rule(
        "shop", 300,
        ",'HttpParameters':{'PathParameterValues':['$.resources[0]'],'HeaderParameters':{'x-team':"
        "'theirs','X-Of':'$.resources[0]'},'QueryStringParameters':{'k':'other','n':'$.detail.n'}"
        "}");
    put("shop", "a/b\\r\\nc", 7);
    leader_work();
    job = first_job();
    ck_assert_str_eq(job->method, "PUT");
    ck_assert_str_eq(buffer_text(&job->http.url), "https://example.com/a%2Fb%0D%0Ac/x?k=a%20b&n=7");
    for (int i = 0; i < ROWS(headers); i++)
        ck_assert_str_eq(job->http.headers[i], headers[i]);
}

TEST(an_event_cannot_lead_a_request_to_another_path, .rows = 2)
{
    http_rule("shop", 300,
              DEAD_LETTER ",'HttpParameters':{'PathParameterValues':['$.resources[0]']}");
    put("shop", _i == 0 ? "." : "..", 1);
    put("shop", "...", 2);
    leader_work();
    ck_assert_uint_eq(jobs_in_progress(), 1);
    ck_assert_str_eq(buffer_text(&first_job()->http.url), "https://example.com/.../x?k=a%20b");
    ck_assert_dead_letter("ERROR_MESSAGE", "PathParameterValues");
}

TEST(a_fifo_queue_gets_equal_inputs_each_time)
{
    make_queue("q.fifo", ",'FifoQueue':'true'");
    rule("shop", "'Arn':'" OF("sqs", "q.fifo") "','SqsParameters':{'MessageGroupId':'g'}" NUMBER);
    put("shop", "a", 1);
    put("shop", "a", 1);
    leader_work();
    ck_assert_drains("q.fifo", "1 1 ");
}

/* ---- permissions */

static const struct {
    const char *target, *why;
} refusals[] = {
    {TASKS ",'RoleArn':'" ROLE("absent") "','EcsParameters':{'TaskDefinitionArn':'job'}",
     "There is no role"},
    {TASKS ",'RoleArn':'" ROLE("s") "','EcsParameters':{'TaskDefinitionArn':'job'}",
     "to the Service events."},
    {TASKS ",'RoleArn':'" ROLE("idle") "','EcsParameters':{'TaskDefinitionArn':'job'}",
     "ecs:RunTask"},
    {TASKS AS_ROLE
     ",'EcsParameters':{'TaskDefinitionArn':'job'},'Input':'{`taskRoleArn`:`" ROLE("s") "`}'",
     "iam:PassRole"},
    {TASKS AS_ROLE ",'EcsParameters':{'TaskDefinitionArn':'job'},'InputPath':'$.detail'",
     "RunTask"},
    {TASKS AS_ROLE ",'EcsParameters':{'TaskDefinitionArn':'strong'}", "iam:PassRole"},
    /* These could be registered, with any role, before the RunTask is applied. */
    {TASKS AS_ROLE ",'EcsParameters':{'TaskDefinitionArn':'later'}", "TaskDefinition not found."},
    {TASKS AS_ROLE ",'EcsParameters':{'TaskDefinitionArn':'job:2'}", "TaskDefinition not found."},
    {TASKS ",'RoleArn':'" ROLE(
         "plain") "','EcsParameters':{'TaskDefinitionArn':'job','Tags':[{'Key':'a','Value':'b'}]}",
     "ecs:TagResource"},
    {"'Arn':'" OF("sqs", "prod") "','RoleArn':'" ROLE("plain") "'", "explicit deny"},
    {"'Arn':'" OF("sns", "prod") "','RoleArn':'" ROLE("plain") "'", "explicit deny"},
    {"'Arn':'" OF("logs", "log-group:prod") "','RoleArn':'" ROLE("plain") "'", "explicit deny"},
    {QUEUE AS_ROLE, "sqs:SendMessage"},
    {"'Arn':'" OF("sqs", "closed") "'", "policy"},
    {"'Arn':'" OF("sqs", "absent") "'", "queue"},
    {"'Arn':'" OF("sns", "closed") "'", "has to allow sns:Publish to events.amazonaws.com"},
    {"'Arn':'" OF("sns", "absent") "'", "does not exist"},
    {"'Arn':'" OF("logs", "log-group:absent") "'", "does not exist"},
    {"'Arn':'" OF("events", "api-destination/absent/1") "'" AS_ROLE, "does not exist"},
};

/* Create a task definition with a role, tagged targets, and a role that is denied access to those
 * targets by tag. */
static void make_guarded_targets(void)
{
    json_decref(ecs_ok("RegisterTaskDefinition",
                       "{\"family\":\"strong\",\"taskRoleArn\":\"s\",\"containerDefinitions\":"
                       "[{\"name\":\"a\",\"image\":\"i\",\"memory\":64}]}"));
    done("AmazonSQS.CreateQueue", "{'QueueName':'prod','tags':{'env':'prod'}}");
    done("AmazonSimpleNotificationService.CreateTopic",
         "{'Name':'prod','Tags':[{'Key':'env','Value':'prod'}]}");
    done("Logs_20140328.CreateLogGroup", "{'logGroupName':'prod','tags':{'env':'prod'}}");
    make_role("plain", "events", "`ecs:RunTask`,`sqs:*`,`sns:*`,`logs:*`");
    done("AWSIdentityManagementV20100508.PutRolePolicy",
         "{'RoleName':'plain','PolicyName':'d','PolicyDocument':'{`Version`:`2012-10-17`,`"
         "Statement`:{`Effect`:`Deny`,"
         "`Action`:`*`,`Resource`:`*`,`Condition`:{`StringEquals`:{`aws:ResourceTag/"
         "env`:`prod`}}}}'}");
}

TEST(an_event_whose_target_cannot_be_invoked_is_a_dead_letter_at_once, .rows = ROWS(refusals))
{
    scope(text_free) char *target = mem_format("%s" DEAD_LETTER, refusals[_i].target);

    make_role("s", "scheduler", "`*`");
    make_role("idle", "events", "`ecs:ListTasks`");
    make_guarded_targets();
    done("AmazonSQS.CreateQueue", "{'QueueName':'closed'}");
    done("AmazonSimpleNotificationService.CreateTopic", "{'Name':'closed'}");
    rule("shop", target);
    put("shop", "a", 1);
    leader_work();
    ck_assert_uint_eq(jobs_in_progress(), 0);
    ck_assert_dead_letter("ERROR_MESSAGE", refusals[_i].why);
    ck_assert_counted(given_up, 1);
}

/* The leader has already authorized the first target. The target that replaces it is not
 * authorized. */
TEST(a_changed_target_does_not_get_the_rights_of_the_former)
{
    struct leader_plans plans;

    rule("shop", QUEUE);
    put("shop", "a", 1);
    put("shop", "a", 2);
    plans = leader_poll();
    leader_submit(plans.route);
    message_free(&plans.route->base);
    plans = leader_poll();
    ck_assert_uint_eq(plans.report->n_attempts, 2);
    rule("shop", QUEUE AS_ROLE);
    leader_submit(plans.report);
    invoker_report_applied(leader.invoker, plans.report);
    message_free(&plans.report->base);
    leader_work();
    ck_assert_drains("q", "");
    ck_assert_counted(given_up, 2);
}

/* ---- order, retries and bounds */

TEST(a_failure_holds_up_its_own_resource_only)
{
    http_rule("shop", 300, NUMBER);
    put("shop", "a", 1);
    put("shop", "a", 2);
    put("shop", "b", 3);
    put("shop", "b", 4);
    leader_work();
    ck_assert_requests("1 3 ");
    end_job(first_job(), FAILED);
    end_job(first_job(), DELIVERED);
    ck_assert_requests("4 ");
    leader_change();
    leader_work();
    ck_assert_requests("4 ");
    end_job(first_job(), DELIVERED);
    world.time_ms += SECOND_MS;
    leader_work();
    ck_assert_requests("1 ");
    end_job(first_job(), DELIVERED);
    ck_assert_requests("2 ");
}

TEST(pauses_grow_until_the_attempts_are_used_up)
{
    http_rule("shop", 300, NUMBER DEAD_LETTER ",'RetryPolicy':{'MaximumRetryAttempts':3}");
    put("shop", "a", 1);
    leader_work();
    for (uint64_t pause_ms = SECOND_MS; pause_ms <= 4 * SECOND_MS; pause_ms *= 2) {
        uint64_t failed_ms = world.time_ms;

        end_job(first_job(), FAILED);
        world.time_ms = invoker_next_ms(leader.invoker);
        ck_assert_uint_gt(world.time_ms - failed_ms, pause_ms / 2);
        ck_assert_uint_le(world.time_ms - failed_ms, pause_ms);
        leader_work();
    }
    end_job(first_job(), FAILED);
    ck_assert_dead_letter("EXHAUSTED_RETRY_CONDITION", "MaximumRetryAttempts");
    ck_assert_counted(retried, 3);
}

TEST(a_destination_is_not_called_before_its_retry_after)
{
    uint64_t failed_ms;
    struct job *job;

    http_rule("shop", 300, "");
    put("shop", "a", 1);
    leader_work();
    job = first_job();
    failed_ms = world.time_ms;
    list_remove(&job->link);
    invoker_ended(leader.invoker, job, &(struct job_end){FAILED, .retry_after_ms = HOUR_MS},
                  failed_ms);
    leader_work();
    ck_assert_uint_eq(invoker_next_ms(leader.invoker), failed_ms + HOUR_MS);
}

TEST(an_event_that_its_dead_letter_queue_refuses_blocks_no_other)
{
    http_rule("shop", 300, NUMBER DEAD_LETTER ",'RetryPolicy':{'MaximumRetryAttempts':0}");
    done("AmazonSQS.DeleteQueue", "{'QueueUrl':'dead'}");
    put("shop", "a", 1);
    put("shop", "a", 2);
    leader_work();
    end_job(first_job(), FAILED);
    ck_assert_counted(given_up, 1);
    ck_assert_requests("2 ");
}

/* In row 1 it expires during the attempt. */
TEST(an_event_that_is_too_old_is_not_tried_again, .rows = 2)
{
    http_rule("shop", 300, DEAD_LETTER ",'RetryPolicy':{'MaximumEventAgeInSeconds':3600}");
    put("shop", "a", 1);
    leader_work();
    world.time_ms += (uint64_t)_i * HOUR_MS;
    end_job(first_job(), FAILED);
    world.time_ms += HOUR_MS;
    leader_work();
    ck_assert_uint_eq(jobs_in_progress(), 0);
    ck_assert_dead_letter("EXHAUSTED_RETRY_CONDITION", "MaximumEventAgeInSeconds");
}

TEST(a_destination_is_called_at_its_rate)
{
    http_rule("shop", 2, NUMBER);
    put("shop", "a", 1);
    put("shop", "b", 2);
    put("shop", "c", 3);
    leader_work();
    ck_assert_requests("1 2 ");
    world.time_ms = invoker_next_ms(leader.invoker);
    leader_work();
    ck_assert_requests("1 2 3 ");
}

TEST(targets_that_stall_leave_room_for_another)
{
    http_rule("stalls", 100000, NUMBER);
    for (int i = 0; i < INVOKER_JOBS / INVOKER_TARGET_JOBS; i++) {
        scope(document_free) json_t *listed = response_of("ListTargetsByRule", "{'Rule':'stalls'}");

        done("PutRule", "{'Name':'r%d','EventPattern':'{`source`:[`stalls`]}'}", i);
        done("PutTargets", "{'Rule':'r%d','Targets':[{'Id':'t','Arn':'%s'" AS_ROLE "}]}", i,
             text_at(listed, "Targets.0.Arn"));
    }
    for (char resource[] = "a"; *resource <= 'a' + INVOKER_TARGET_JOBS; ++*resource)
        put("stalls", resource, 1);
    http_rule("shop", 300, NUMBER);
    leader_work();
    put("shop", "a", 2);
    leader_work();
    ck_assert_str_eq(list_entry(leader.jobs.prev, struct job, link)->body, "2");
}

TEST(a_pending_invocation_follows_its_target_and_is_removed_with_it, .rows = 2)
{
    http_rule("shop", 300, "");
    put("shop", "a", 1);
    leader_work();
    end_job(first_job(), FAILED);
    if (_i == 0)
        rule("shop", QUEUE NUMBER);
    else
        done("RemoveTargets", "{'Rule':'shop','Ids':['t']}");
    world.time_ms += SECOND_MS;
    leader_work();
    ck_assert_drains("q", _i == 0 ? "1 " : "");
    ck_assert_counted(invocations, 0);
}

/* Add to the counts of pending bytes, to simulate other backlogs. A negative number undoes this. */
static void add_pending_bytes(int64_t event_bytes, int64_t invocation_bytes)
{
    scope(bus_record_free) State__Bus *bus = bus_now();
    struct txn *txn;

    bus->event_bytes += (uint64_t)event_bytes;
    bus->invocation_bytes += (uint64_t)invocation_bytes;
    ck_assert_int_eq(env_write(world.env, &txn), 0);
    ck_assert_int_eq(table_put_at(txn, &bus_table, key_text(DEFAULT_BUS), bus), 0);
    ck_assert_int_eq(txn_commit(txn), 0);
}

TEST(a_full_bus_refuses_users_and_counts_the_rest)
{
    rule("aws.ecs", QUEUE);
    add_pending_bytes(QUOTA_BUS_BYTES, 0);
    run_steps({"PutEvents", "{'Entries':[{'Source':'s','DetailType':'t','Detail':'{}'}]}", 200,
               "ThrottlingException"});
    register_worker(1);
    ck_assert_counted(dropped_events, 1);
    add_pending_bytes(-QUOTA_BUS_BYTES, 0);
}

TEST(among_full_backlogs_a_target_has_only_its_share)
{
    enum { LARGE = 200 << 10, SHARE = QUOTA_BACKLOG_BYTES / QUOTA_BACKLOG_CROWDED_PARTS / LARGE };

    http_rule("stalls", 300, "");
    rule("shop", QUEUE NUMBER);
    add_pending_bytes(0, QUOTA_BACKLOGS_BYTES / 2 + 1);
    for (int i = 0; i < SHARE + 2; i++)
        done("PutEvents",
             "{'Entries':[{'Source':'stalls','DetailType':'t','Detail':'{`a`:`%0*d`}'}]}", LARGE,
             0);
    put("shop", "a", 1);
    leader_work();
    ck_assert_counted(dropped_invocations, 2);
    ck_assert_drains("q", "1 ");
    add_pending_bytes(0, -(QUOTA_BACKLOGS_BYTES / 2 + 1));
}

TEST(the_check_of_the_tables_sees_a_wrong_count)
{
    scope(text_free) char *difference = NULL;
    struct txn *txn;

    rule("shop", QUEUE);
    add_pending_bytes(0, 1);
    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(tables_check(txn, &difference), 0);
    txn_abort(txn);
    ck_assert_str_eq(difference, "bytes of invocations: 0 exist, but 1 are counted");
    add_pending_bytes(0, -1);
}

/* ---- the controller */

#define ERROR(code) COMMAND__ERROR_CODE__ERROR_##code

/* How the first RunTask ends. Without a problem, it places no task. */
static const struct run_end {
    enum call_outcome outcome;
    Command__ErrorCode code;
    const char *problem;
    unsigned runs, retried, given_up;
} run_ends[] = {
    {CALL_UNKNOWN, .runs = 2},
    {CALL_DONE, ERROR(SERVER), "The disk is full.", .runs = 2},
    {CALL_DONE, ERROR(CONFLICT), "The token was used.", .runs = 1},
    {CALL_DONE, .runs = 2, .retried = 1},
    {CALL_DONE, ERROR(INVALID_PARAMETER), "No Container Instances were found", 2, .retried = 1},
    {CALL_DONE, ERROR(CLUSTER_NOT_FOUND), "Cluster not found.", .runs = 1, .given_up = 1},
};

static struct call *first_run; /* The test completes it. */
static unsigned run_count, command_count;

/* Every other command of the controller's own is lost. */
static void submit_unreliably(struct core *core, struct call *call)
{
    bool is_run = call->operation->kind == OPERATION_PLACES;

    (void)core;
    if (is_run && run_count++ == 0) {
        first_run = call;
        return;
    }
    call->index = leading_status.applied_index = world.index + 1;
    world_finish(call, !is_run && command_count++ % 2 == 0 ? CALL_NO_LEADER : NO_OUTCOME);
}

static void step_for_a_while(struct controller *controller)
{
    for (int i = 0; i < 20; i++, world.time_ms += SECOND_MS)
        controller_step(controller, world.time_ms, world.time_ms);
}

/* Return a controller that waits for the result of first_run. */
static struct controller *start_first_run(void)
{
    static struct event_counts counts;
    struct controller *controller =
        leading_start(events_new(NULL, &counts), world.env, submit_unreliably);

    register_worker(1);
    rule("shop", TASKS AS_ROLE DEAD_LETTER ",'EcsParameters':{'TaskDefinitionArn':'job'}");
    put("shop", "a", 1);
    step_for_a_while(controller);
    ck_assert_uint_eq(run_count, 1);
    return controller;
}

TEST(a_failed_run_task_is_repeated_only_if_that_may_help, .rows = ROWS(run_ends))
{
    const struct run_end *end = &run_ends[_i];
    struct controller *controller = start_first_run();

    if (end->outcome == CALL_DONE)
        first_run->result = (void *)message_new(&command__command_result__descriptor);
    if (end->problem)
        first_run->result->problem = problem_new(end->code, "%s", end->problem);
    world_finish(first_run, (int)end->outcome);
    step_for_a_while(controller);
    leading_stop(controller);
    ck_assert_uint_eq(run_count, end->runs);
    ck_assert_counted(retried, end->retried);
    ck_assert_counted(delivered, 1 - end->given_up);
    if (end->given_up)
        ck_assert_dead_letter("ERROR_MESSAGE", end->problem);
}

TEST(a_run_task_that_outlasts_its_term_starts_one_task)
{
    struct controller *controller = start_first_run();
    scope(document_free) json_t *listed = NULL;

    leading_status.term++;
    step_for_a_while(controller);
    ck_assert_uint_eq(run_count, 2);
    world_finish(first_run, NO_OUTCOME);
    step_for_a_while(controller);
    leading_stop(controller);
    listed = ecs_ok("ListTasks", "{}");
    ck_assert_uint_eq(count_at(listed, "taskArns"), 1);
    ck_assert_counted(delivered, 1);
}

SUITE(.set_up = open_with_queues, .tear_down = events_world_close);
