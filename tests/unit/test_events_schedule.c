/* Test the Scheduler API, and when schedules and rules run. The test clock starts at
 * 2023-11-14T22:13:20Z. */
#include "server/base/timestamp.h"
#include "tests/unit/events_world.h"

enum { SECOND_MS = 1000, MINUTE_MS = 60 * SECOND_MS };

#define EXACT   "'FlexibleTimeWindow':{'Mode':'OFF'}"
#define AS_ROLE "'RoleArn':'" ROLE("s") "'"
#define TO_QUEUE                                                                                   \
    "'Target':{'Arn':'" OF("sqs", "q") "'," AS_ROLE ",'Input':'<aws.scheduler.scheduled-time>'}"
#define DAILY         "'ScheduleExpression':'rate(1 day)'"
#define FULL_SCHEDULE DAILY "," EXACT "," TO_QUEUE
#define GROUP         "arn%3Aaws%3Ascheduler%3Aus-east-1%3A000000000000%3Aschedule-group%2Fg"

static void open_with_role(void)
{
    events_world_open();
    make_role("s", "scheduler",
              "`sqs:SendMessage`,`events:PutEvents`,`ecs:RunTask`,`ecs:TagResource`");
    make_queue("q", "");
}

/* ---- operations */

TEST(a_schedule_keeps_what_it_was_given)
{
    run_steps(
        {"POST /schedules/s", "{" FULL_SCHEDULE ",'Description':'d','ClientToken':'1'}", 200,
         OF("scheduler", "schedule/default/s")},
        {"POST /schedules/s", "{" FULL_SCHEDULE ",'Description':'d','ClientToken':'1'}", 200,
         "default/s"},
        {"POST /schedules/s", "{" FULL_SCHEDULE ",'ClientToken':'2'}", 409, "ConflictException"},
        {"GET /schedules/s", "", 200,
         "'UTC'," EXACT ",'State':'ENABLED','ActionAfterCompletion':'NONE','Description':'d'"},
        {"GET /schedules/s", "", 200, "'MaximumRetryAttempts':185"},
        {"PUT /schedules/s", "{" FULL_SCHEDULE ",'State':'DISABLED','StartDate':1800000000}", 200,
         ""},
        {"GET /schedules/s?groupName=default", "", 200, "'StartDate':1800000000.000"},
        {"GET /schedules/s", "", 200, "!Description"},
        {"GET /schedules?State=DISABLED&NamePrefix=s", "", 200,
         "'Target':{'Arn':'" OF("sqs", "q") "'}"},
        {"GET /schedules?State=ENABLED", "", 200, "[]"},
        {"DELETE /schedules/s?clientToken=1", "", 200, ""},
        {"DELETE /schedules/s", "", 404, "ResourceNotFoundException"},
        {"PUT /schedules/s", "{" FULL_SCHEDULE "}", 404, "does not exist"});
}

TEST(a_group_has_tags_and_is_deleted_with_its_schedules)
{
    run_steps({"POST /schedules/s", "{" FULL_SCHEDULE ",'GroupName':'g'}", 404, "Schedule group g"},
              {"POST /schedule-groups/g", "{'ClientToken':'1','Tags':[{'Key':'a','Value':'1'}]}",
               200, "group/g"},
              {"POST /schedule-groups/g", "{'ClientToken':'1'}", 200, "group/g"},
              {"POST /schedule-groups/default", "{}", 409, "already exists"},
              {"POST /tags/" GROUP, "{'Tags':[{'Key':'b','Value':'2'},{'Key':'c','Value':'3'}]}",
               200, ""},
              {"DELETE /tags/" GROUP "?TagKeys=a&TagKeys=c", "", 200, ""},
              {"GET /tags/" GROUP, "", 200, "[{'Key':'b','Value':'2'}]"},
              {"GET /schedule-groups/g", "", 200, "ACTIVE"},
              {"GET /schedule-groups?NamePrefix=g", "", 200, "!default"},
              {"POST /schedules/s", "{" FULL_SCHEDULE ",'GroupName':'g'}", 200, "schedule/g/s"},
              {"POST /schedules/s", "{" FULL_SCHEDULE "}", 200, ""},
              {"GET /schedules?ScheduleGroup=g", "", 200, "!default"},
              {"DELETE /schedule-groups/g", "", 200, ""},
              {"GET /schedules/s?groupName=g", "", 404, ""}, {"GET /schedules/s", "", 200, ""},
              {"DELETE /schedule-groups/default", "", 400, "cannot be deleted"});
}

TEST(lists_go_on_behind_their_pages)
{
    static const struct {
        const char *path, *substring;
    } lists[] = {{"/schedules", "schedule/g/a"}, {"/schedule-groups", "group/g"}};

    done("POST /schedule-groups/g", "{}");
    done("POST /schedules/b", "{" FULL_SCHEDULE "}");
    done("POST /schedules/a", "{" FULL_SCHEDULE ",'GroupName':'g'}");
    for (int i = 0; i < ROWS(lists); i++) {
        scope(text_free) char *first = mem_format("GET %s?MaxResults=1", lists[i].path);
        scope(document_free) json_t *page = response_of(first, "");
        scope(text_free) char *second =
            mem_format("%s&NextToken=%s", first, text_at(page, "NextToken"));

        run_steps({first, "", 200, "default"}, {second, "", 200, lists[i].substring},
                  {second, "", 200, "!NextToken"});
    }
}

#define TARGET_IS(members) "{" DAILY "," EXACT ",'Target':{" members "}}"

TEST(invalid_schedules_are_refused_with_their_cause)
{
    static const char call[] = "POST /schedules/s";

    make_role("e", "events", "`*`");
    run_steps(
        {call, "{'ScheduleExpression':'daily'," EXACT "," TO_QUEUE "}", 400, "ValidationException"},
        {call, "{" FULL_SCHEDULE ",'ScheduleExpressionTimezone':'Lisbon'}", 400,
         "such as Europe/Lisbon"},
        {call, "{" FULL_SCHEDULE ",'StartDate':20,'EndDate':10}", 400, "before the EndDate"},
        {call, "{" FULL_SCHEDULE ",'KmsKeyArn':'k'}", 400, "KmsKeyArn is not supported"},
        {call, "{" DAILY "," TO_QUEUE "}", 400, "needs a Mode"},
        {call, "{" DAILY ",'FlexibleTimeWindow':{'Mode':'FLEXIBLE'}," TO_QUEUE "}", 400,
         "MaximumWindow"},
        {call, TARGET_IS("'Arn':'arn:aws:scheduler:::aws-sdk:ecs:updateService'," AS_ROLE), 400,
         "does not support"},
        {call, TARGET_IS("'Arn':'" OF("sqs", "q") "'"), 400, "RoleArn is required"},
        {call, TARGET_IS("'Arn':'" OF("sqs", "q") "','RoleArn':'" ROLE("absent") "'"), 400,
         "There is no role"},
        {call, TARGET_IS("'Arn':'" OF("sqs", "q") "','RoleArn':'" ROLE("e") "'"), 400,
         "to the Service scheduler.amazonaws.com"},
        {call, TARGET_IS("'Arn':'" OF("events", "event-bus/default") "'," AS_ROLE), 400,
         "EventBridgeParameters"});
}

/* ---- runs */

static void set_clock(const char *time)
{
    int64_t ms;

    ck_assert(timestamp_read(time, &ms));
    ck_assert_uint_ge((uint64_t)ms, world.time_ms);
    world.time_ms = (uint64_t)ms;
}

/* Advance the clock to the next timer, at most `max_timers` times. */
static void run_timers(int max_timers)
{
    uint64_t next_ms = leader_work();

    for (int i = 0; i < max_timers && next_ms != UINT64_MAX; i++) {
        world.time_ms = next_ms;
        next_ms = leader_work();
    }
}

static const struct {
    const char *members, *runs;
} calendars[] = {
    {"'ScheduleExpression':'rate(5 minutes)'",
     "2023-11-14T22:13:20Z 2023-11-14T22:18:20Z 2023-11-14T22:23:20Z 2023-11-14T22:28:20Z "},
    {"'ScheduleExpression':'rate(1 hour)','StartDate':1700006400,'EndDate':1700010000",
     "2023-11-15T00:00:00Z 2023-11-15T01:00:00Z "},
    /* Daylight saving time begins on the 31st. */
    {"'ScheduleExpression':'cron(0 8 * * ? *)','ScheduleExpressionTimezone':'Europe/Berlin',"
     "'StartDate':1711670400",
     "2024-03-29T07:00:00Z 2024-03-30T07:00:00Z 2024-03-31T06:00:00Z "},
    {"'ScheduleExpression':'at(2023-11-15T09:00:00)','ScheduleExpressionTimezone':'Asia/Tokyo'",
     "2023-11-15T00:00:00Z "},
    {"'ScheduleExpression':'at(2023-11-14T22:13:00)'", "2023-11-14T22:13:00Z "},
    {"'ScheduleExpression':'cron(0 8 * * ? 2022)'", ""},
    {"'ScheduleExpression':'rate(1 minute)','State':'DISABLED'", ""},
};

TEST(a_schedule_runs_at_its_times, .rows = ROWS(calendars))
{
    done("POST /schedules/s", "{%s," EXACT "," TO_QUEUE "}", calendars[_i].members);
    run_timers(3);
    ck_assert_drains("q", calendars[_i].runs);
}

TEST(nothing_runs_before_its_time)
{
    done("POST /schedules/s", "{'ScheduleExpression':'cron(15 * * * ? *)'," EXACT "," TO_QUEUE "}");
    world.time_ms = leader_work() - 1;
    ck_assert_uint_eq(leader_work(), world.time_ms + 1);
    ck_assert_counted(last_invocation, 0);
}

TEST(after_an_outage_only_the_last_run_is_made_up_for, .rows = 2)
{
    done("POST /schedules/s",
         "{'ScheduleExpression':'cron(0/10 * * * ? *)'," EXACT "," TO_QUEUE "}");
    if (_i == 0) /* Otherwise the leader dies before it plans the first run. */
        leader_work();
    leader_change();
    set_clock("2023-11-17T03:25:00Z");
    run_timers(1);
    ck_assert_drains("q", "2023-11-17T03:20:00Z 2023-11-17T03:30:00Z ");
}

TEST(a_change_of_the_target_neither_loses_a_run_nor_repeats_one)
{
    static const char once[] = "'ScheduleExpression':'at(2023-11-15T00:00:00)'," EXACT "," TO_QUEUE;

    done("POST /schedules/s", "{%s}", once);
    world.time_ms = leader_work() + SECOND_MS;
    done("PUT /schedules/s", "{%s,'Description':'just due'}", once);
    leader_work();
    done("PUT /schedules/s", "{%s,'State':'DISABLED'}", once);
    done("PUT /schedules/s", "{%s}", once);
    run_timers(1);
    ck_assert_drains("q", "2023-11-15T00:00:00Z ");
}

TEST(a_window_spreads_runs_and_loses_none, .rows = 2)
{
    uint64_t at_ms = 1700000100000, latest_ms = 0; /* The next multiple of five minutes. */

    done("POST /schedules/s",
         "{'ScheduleExpression':'cron(0/5 * * * ? *)'," TO_QUEUE
         ",'FlexibleTimeWindow':{'Mode':'FLEXIBLE','MaximumWindowInMinutes':%d}}",
         _i == 0 ? 2 : 60);
    for (uint64_t run = 0; run < 20; run++, at_ms += 5 * MINUTE_MS) {
        world.time_ms = leader_work();
        ck_assert_counted(delivered, run);
        ck_assert_uint_ge(world.time_ms, at_ms);
        if (world.time_ms - at_ms > latest_ms)
            latest_ms = world.time_ms - at_ms;
    }
    ck_assert_uint_gt(latest_ms, MINUTE_MS);
    ck_assert_uint_lt(latest_ms, (_i == 0 ? 2 : 5) * MINUTE_MS);
}

TEST(a_schedule_that_deletes_itself_still_runs_its_task)
{
    const Ecs__RunTaskRequest *request;

    json_decref(ecs_ok("RegisterTaskDefinition",
                       "{\"family\":\"job\",\"containerDefinitions\":"
                       "[{\"name\":\"app\",\"image\":\"i\",\"memory\":64}]}"));
    done(
        "POST /schedules/nightly-report-of-the-whole-shop",
        "{'ScheduleExpression':'at(2023-11-15T00:00:00)','ActionAfterCompletion':'DELETE'," EXACT
        ",'Target':{'Arn':'" OF(
            "ecs",
            "cluster/default") "'," AS_ROLE ",'EcsParameters':{"
                               "'TaskDefinitionArn':'job','Tags':[{'key':'a','value':'1'}]},'Input'"
                               ":'{`containerOverrides`:"
                               "[{`name`:`app`,`command`:[`<aws.scheduler.attempt-number>`]}]}'}}");
    run_timers(1);
    run_steps({"GET /schedules", "", 200, "[]"});
    end_job(first_job(), FAILED);
    world.time_ms += SECOND_MS;
    leader_work();
    request = (const Ecs__RunTaskRequest *)first_job()->request;
    ck_assert_str_eq(request->started_by, "chronos-schedule/nightly-report-of-t");
    ck_assert_str_eq(request->overrides->container_overrides[0]->command[0], "2");
    ck_assert_str_eq(request->tags[0]->value, "1");
}

TEST(a_schedule_may_put_an_event_on_the_bus)
{
    done("PutRule", "{'Name':'r','EventPattern':'{`source`:[`clock`],`detail-type`:[`tick`]}'}");
    done("PutTargets",
         "{'Rule':'r','Targets':[{'Id':'t','Arn':'" OF("sqs", "q") "','InputPath':'$.detail'}]}");
    done(
        "POST /schedules/s",
        TARGET_IS("'Arn':'" OF(
            "events",
            "event-bus/default") "'," AS_ROLE ",'Input':'{`a`: 1}',"
                                 "'EventBridgeParameters':{'Source':'clock','DetailType':'tick'}"));
    leader_work();
    ck_assert_drains("q", "{'a':1} ");
}

TEST(a_run_that_its_role_does_not_allow_is_a_dead_letter)
{
    scope(document_free) json_t *dead_letters = NULL;

    done("POST /schedules/s",
         TARGET_IS("'Arn':'" OF("sns", "t") "'," AS_ROLE ",'Input':'hello',"
                                            "'DeadLetterConfig':{'Arn':'" OF("sqs", "q") "'}"));
    leader_work();
    dead_letters = drain("q");
    ck_assert_str_eq(text_at(dead_letters, "0.Body"), "hello");
    ck_assert_str_eq(text_at(dead_letters, "0.MessageAttributes.SCHEDULE_ARN.StringValue"),
                     OF("scheduler", "schedule/default/s"));
    ck_assert(strstr(text_at(dead_letters, "0.MessageAttributes.ERROR_MESSAGE.StringValue"),
                     "sns:Publish"));
}

#define TO_TASKS                                                                                   \
    "'Arn':'" OF("ecs", "cluster/default") "','EcsParameters':{'TaskDefinitionArn':'j'}"
#define DEAD_LETTER   "'DeadLetterConfig':{'Arn':'" OF("sqs", "q") "'}"
#define FAILING(role) TARGET_IS(TO_TASKS "," DEAD_LETTER ",'RoleArn':'" ROLE(role) "'")

/* Neither role may run the task, and only the first may send dead letters. */
TEST(a_changed_target_does_not_get_the_former_s_right_to_dead_letters)
{
    struct leader_plans plans;

    make_role("sender", "scheduler", "`sqs:SendMessage`");
    make_role("idle", "scheduler", "`ecs:ListTasks`");
    done("POST /schedules/s", FAILING("sender"));
    plans = leader_poll();
    ck_assert(leader_submit(plans.timers.runs));
    message_free(&plans.timers.runs->base);
    plans = leader_poll();
    ck_assert_uint_eq(plans.report->n_attempts, 1);
    done("PUT /schedules/s", FAILING("idle"));
    leader_submit(plans.report);
    invoker_report_applied(leader.invoker, plans.report);
    message_free(&plans.report->base);
    leader_work();
    ck_assert_drains("q", "");
    ck_assert_counted(given_up, 1);
}

static const struct {
    const char *denied_env, *dead_letters;
} tagged_queues[] = {{"prod", ""}, {"dev", "hello "}};

TEST(dead_letters_are_sent_under_the_tags_of_their_queue, .rows = ROWS(tagged_queues))
{
    done("AmazonSQS.TagQueue", "{'QueueUrl':'q','Tags':{'env':'prod'}}");
    done("AWSIdentityManagementV20100508.PutRolePolicy",
         "{'RoleName':'s','PolicyName':'deny','PolicyDocument':'{`Version`:`2012-10-17`,"
         "`Statement`:{`Effect`:`Deny`,`Action`:`sqs:*`,`Resource`:`*`,"
         "`Condition`:{`StringEquals`:{`aws:ResourceTag/env`:`%s`}}}}'}",
         tagged_queues[_i].denied_env);
    done("POST /schedules/s",
         TARGET_IS("'Arn':'" OF("sns", "t") "'," AS_ROLE ",'Input':'hello'," DEAD_LETTER));
    leader_work();
    ck_assert_counted(given_up, 1);
    ck_assert_drains("q", tagged_queues[_i].dead_letters);
}

TEST(a_rule_counts_its_rate_from_when_it_was_enabled)
{
    static const char rule[] = "{'Name':'r','ScheduleExpression':'rate(2 hours)'}";
    scope(document_free) json_t *messages = NULL, *event = NULL;

    done("PutRule", "%s", rule);
    done("PutTargets", "{'Rule':'r','Targets':[{'Id':'t','Arn':'" OF("sqs", "q") "'}]}");
    set_clock("2023-11-14T23:00:00Z");
    done("PutRule", "%s", rule);
    run_timers(1);
    messages = drain("q");
    event = document_parse(text_at(messages, "0.Body"));
    ck_assert_uint_eq(json_array_size(messages), 1);
    ck_assert_str_eq(text_at(event, "time"), "2023-11-15T00:13:20Z");
    ck_assert_str_eq(text_at(event, "detail-type"), "Scheduled Event");
    ck_assert_str_eq(text_at(event, "source"), "aws.events");
    ck_assert_str_eq(text_at(event, "resources.0"), OF("events", "rule/r"));
    done("DisableRule", "{'Name':'r'}");
    ck_assert_uint_eq(leader_work(), UINT64_MAX);
    set_clock("2023-11-16T00:00:00Z");
    done("EnableRule", "{'Name':'r'}");
    ck_assert_uint_eq(leader_work(), 1700100000000);
    ck_assert_drains("q", "");
}

/* Create a schedule whose target is the cluster, and start its first attempt. */
static void start_task_schedule(const char *members)
{
    static const char target[] = "'Arn':'" OF("ecs", "cluster/default") "'," AS_ROLE;

    json_decref(ecs_ok("RegisterTaskDefinition",
                       "{\"family\":\"job\",\"containerDefinitions\":"
                       "[{\"name\":\"app\",\"image\":\"i\",\"memory\":64}]}"));
    done("POST /schedules/s", TARGET_IS("%s,%s,%s"), target, DEAD_LETTER, members);
    leader_work();
}

TEST(a_scheduled_task_is_run_with_its_ecs_parameters)
{
    static const char *const expected[] = {
        "'taskDefinition':'job:1'",
        "'count':3",
        "'group':'g'",
        "'platformVersion':'LATEST'",
        "'subnets':['subnet-a']",
        "'securityGroups':['sg-0ca15000000000000']",
        "'assignPublicIp':'ENABLED'",
        "'capacityProviderStrategy':[{'capacityProvider':'FARGATE','weight':1,'base':2}]",
        "'enableECSManagedTags':true",
        "'enableExecuteCommand':true",
        "'placementConstraints':[{'type':'memberOf','expression':'attribute:a exists'}]",
        "'placementStrategy':[{'type':'spread','field':'instanceId'}]",
        "'propagateTags':'TASK_DEFINITION'",
        "'referenceId':'ref'",
        "'tags':[{'key':'a','value':'1'}]",
    };
    scope(buffer_fini) struct buffer printed = {0};

    start_task_schedule(
        "'EcsParameters':{'TaskDefinitionArn':'job','TaskCount':3,'Group':'g',"
        "'NetworkConfiguration':{'awsvpcConfiguration':{'Subnets':['subnet-a'],"
        "'SecurityGroups':['sg-0ca15000000000000'],'AssignPublicIp':'ENABLED'}},"
        "'CapacityProviderStrategy':[{'capacityProvider':'FARGATE','weight':1,'base':2}],"
        "'PlatformVersion':'LATEST','EnableECSManagedTags':true,'EnableExecuteCommand':true,"
        "'PlacementConstraints':[{'type':'memberOf','expression':'attribute:a exists'}],"
        "'PlacementStrategy':[{'type':'spread','field':'instanceId'}],"
        "'PropagateTags':'TASK_DEFINITION','ReferenceId':'ref','Tags':[{'key':'a','value':'1'}]}");
    json_print(first_job()->request, &printed);
    for (size_t i = 0; i < ROWS(expected); i++) {
        scope(text_free) char *piece = quoted(expected[i]);

        ck_assert_msg(strstr(buffer_text(&printed), piece), "%s is not in %s", piece,
                      buffer_text(&printed));
    }
}

TEST(a_scheduled_task_is_run_with_its_launch_type)
{
    scope(buffer_fini) struct buffer printed = {0};

    start_task_schedule("'EcsParameters':{'TaskDefinitionArn':'job','LaunchType':'EXTERNAL'}");
    json_print(first_job()->request, &printed);
    ck_assert_ptr_nonnull(strstr(buffer_text(&printed), "\"launchType\":\"EXTERNAL\""));
}

static const struct {
    const char *limit;
    int value, attempts; /* Attempts are a minute apart. */
} retries[] = {
    {"MaximumRetryAttempts", 0, 1},
    {"MaximumRetryAttempts", 3, 4},
    {"MaximumEventAgeInSeconds", 150, 3},
};

TEST(a_run_is_retried_within_its_retry_policy, .rows = ROWS(retries))
{
    scope(document_free) json_t *letters = NULL;
    scope(text_free) char *members =
        mem_format("'EcsParameters':{'TaskDefinitionArn':'job'},'RetryPolicy':{'%s':%d}",
                   retries[_i].limit, retries[_i].value);

    start_task_schedule(members);
    for (int i = 0; i < retries[_i].attempts; i++) {
        end_job(first_job(), FAILED);
        world.time_ms += MINUTE_MS;
        leader_work();
    }
    ck_assert_uint_eq(jobs_in_progress(), 0);
    letters = drain("q");
    ck_assert_str_eq(text_at(letters, "0.MessageAttributes.EXHAUSTED_RETRY_CONDITION.StringValue"),
                     retries[_i].limit);
}

SUITE(.set_up = open_with_role, .tear_down = events_world_close);
