/* Tests that a resource with many records disappears at once, while each command removes only a
 * bounded number of the records. The tables are checked after every command, and they alone track
 * the remaining work. */
#include "server/api/kit/tables_write.h"
#include "server/services/codedeploy/api/tables.h"
#include "server/services/ecr/api/tables.h"
#include "server/services/events/api/tables.h"
#include "server/services/events/manager/timers.h"
#include "tests/unit/cases.h"
#include "tests/unit/queue_world.h"

#define DIGEST "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define IMAGE  "'imageDigest':'" DIGEST "','imageTag':'v1'"
#define SCHEDULE                                                                                   \
    "'ScheduleExpression':'rate(1 minute)','FlexibleTimeWindow':{'Mode':'OFF'},'Target':{'Arn':"   \
    "'" ARN "q','RoleArn':'arn:aws:iam::000000000000:role/r'}"
#define THROTTLED "ThrottlingException: "
#define ECR       "AmazonEC2ContainerRegistry_V20150921."

enum { KEYS_PER_COMMAND = 4000, MANY = 9000, MANY_SCHEDULES = 1000 };

#define done(name, members) expect_call(name, members, "!Exception")

/* Run commands until the deletion is complete. Return the number of commands. */
static int finish(enum table table)
{
    int commands = 0;

    for (; keys_in(TABLE_QUEUE_TIMER) > 0; commands++) {
        size_t before = keys_in(table);

        ck_assert_int_lt(commands, 100);
        advance(500);
        ck_assert_uint_le(before - keys_in(table), KEYS_PER_COMMAND);
    }
    ck_assert_uint_eq(keys_in(TABLE_DELETION), 0);
    return commands;
}

/* ---- images */

/* Create a repository with one image tagged v1, and add tags until it has `records` records. */
static void create_repository(const char *name, int records)
{
    scope(text_free) char *members = mem_format("'repositoryName':'%s'", name);
    scope(text_free) char *push = mem_format("%s," IMAGE, members);
    State__RepositoryImage tag = STATE__REPOSITORY_IMAGE__INIT;

    done(ECR "CreateRepository", members);
    done("RecordImage", push);
    tag.digest = DIGEST;
    for (int i = 2; i < records; i++) {
        scope(text_free) char *reference = mem_format("t%d", i);

        ck_assert_int_eq(
            table_put_at(w.txn, &repository_image_table, key_texts(name, reference), &tag), 0);
    }
}

TEST(a_small_repository_goes_in_one_command)
{
    world_open();
    create_repository("web", KEYS_PER_COMMAND);
    done(ECR "DeleteRepository", "'repositoryName':'web','force':true");
    ck_assert_uint_eq(keys_in(TABLE_REPOSITORY_IMAGE), 0);
    ck_assert_int_eq(finish(TABLE_REPOSITORY_IMAGE), 0);
}

TEST(at_level_2_a_large_one_does_too)
{
    world_level = 2;
    world_open();
    create_repository("web", MANY);
    done(ECR "DeleteRepository", "'repositoryName':'web','force':true");
    ck_assert_uint_eq(keys_in(TABLE_REPOSITORY_IMAGE), 0);
    ck_assert_int_eq(finish(TABLE_REPOSITORY_IMAGE), 0);
}

TEST(large_repositories_go_in_steps_and_leave_their_neighbour)
{
    world_open();
    create_repository("web", MANY);
    create_repository("web/a", 2);
    create_repository("web/b", MANY);
    done(ECR "DeleteRepository", "'repositoryName':'web','force':true");
    w.now_ms++;
    done(ECR "DeleteRepository", "'repositoryName':'web/b','force':true");
    ck_assert_uint_eq(keys_in(TABLE_REPOSITORY_IMAGE), 2 * (MANY - KEYS_PER_COMMAND) + 2);
    expect_call(ECR "ListImages", "'repositoryName':'web'", "RepositoryNotFoundException");
    ck_assert_int_eq(finish(TABLE_REPOSITORY_IMAGE), 3);
    ck_assert_uint_eq(keys_in(TABLE_REPOSITORY_IMAGE), 2);
    expect_call(ECR "ListImages", "'repositoryName':'web/a'", "'v1'");
}

TEST(a_new_repository_of_the_name_starts_empty)
{
    State__RepositoryImage *tag;

    world_open();
    create_repository("web", MANY);
    done(ECR "DeleteRepository", "'repositoryName':'web','force':true");
    done(ECR "CreateRepository", "'repositoryName':'web'");
    expect_call(ECR "ListImages", "'repositoryName':'web'", "!sha256");
    ck_assert_int_eq(table_repository_image(w.txn, "web", "v1", &tag), TABLE_ABSENT);
    expect_call("RecordImage", "'repositoryName':'web'," IMAGE, THROTTLED);
    done(ECR "DeleteRepository", "'repositoryName':'web'");
    done(ECR "CreateRepository", "'repositoryName':'web'");
    finish(TABLE_REPOSITORY_IMAGE);
    done("RecordImage", "'repositoryName':'web'," IMAGE);
    expect_call(ECR "ListImages", "'repositoryName':'web'", "'v1'");
    ck_assert_uint_eq(keys_in(TABLE_REPOSITORY_IMAGE), 2);
}

/* ---- events that wait for a target */

/* Run a timer `times` times. It must not have been scheduled yet, or have been run only by this
 * function. */
static void run_timer(const State__Timing *timing, size_t times)
{
    Command__TimerRun *runs = mem_new_array(Command__TimerRun, times);
    Command__InvokeTargets body = COMMAND__INVOKE_TARGETS__INIT;
    Command__RunTimers timers = COMMAND__RUN_TIMERS__INIT;

    timers.runs = mem_new_array(Command__TimerRun *, times);
    for (size_t i = 0; i < times; i++) {
        command__timer_run__init(timers.runs[timers.n_runs++] = &runs[i]);
        runs[i].seq = timing->seq;
        runs[i].due_ms = timing->due_ms + i;
        runs[i].next_due_ms = runs[i].due_ms + 1;
        runs[i].event = "{}";
    }
    body.request_case = COMMAND__INVOKE_TARGETS__REQUEST_RUN_TIMERS;
    body.run_timers = &timers;
    APPLY(INVOKE_TARGETS, invoke_targets, &body);
    ck_assert_done();
    free(timers.runs);
    free(runs);
}

TEST(the_events_of_a_removed_target_go_in_steps)
{
    scope(event_rule_record_free) State__EventRule *rule = NULL;

    world_open();
    done("AWSEvents.PutRule", "'Name':'r','ScheduleExpression':'rate(1 day)'");
    done("AWSEvents.PutTargets",
         "'Rule':'r','Targets':[{'Id':'a','Arn':'" ARN "q'},{'Id':'b','Arn':'" ARN "q'}]");
    ck_assert_int_eq(table_get(w.txn, &event_rule_table, key_text("r"), &rule), 0);
    run_timer(rule->timing, MANY / 2);
    done("AWSEvents.RemoveTargets", "'Rule':'r','Ids':['a','b']");
    ck_assert_uint_eq(keys_in(TABLE_TARGET_BACKLOG), 0);
    ck_assert_uint_eq(keys_in(TABLE_INVOCATION), MANY - KEYS_PER_COMMAND);
    ck_assert_int_eq(finish(TABLE_INVOCATION), 2);
    ck_assert_uint_eq(keys_in(TABLE_INVOCATION), 0);
}

/* ---- schedules */

/* Create group g with the schedules s0, s1, ... and "z". Return "z", which has a timer and is
 * removed last. */
static State__Schedule *open_with_schedules(void)
{
    scope(schedule_record_free) State__Schedule *copy = NULL;
    State__Schedule *last;

    world_open();
    done("iam.CreateRole",
         "'RoleName':'r','AssumeRolePolicyDocument':'{\\'Version\\':\\'2012-10-17\\',"
         "\\'Statement\\':{\\'Effect\\':\\'Allow\\',\\'Action\\':\\'sts:AssumeRole\\',"
         "\\'Principal\\':{\\'Service\\':\\'scheduler.amazonaws.com\\'}}}'");
    done("scheduler.CreateScheduleGroup", "'Name':'g'");
    done("scheduler.CreateSchedule", "'GroupName':'g','Name':'s0','State':'DISABLED'," SCHEDULE);
    done("scheduler.CreateSchedule", "'GroupName':'g','Name':'z'," SCHEDULE);
    ck_assert_int_eq(table_schedule(w.txn, "g", "s0", &copy), 0);
    for (int i = 1; i < MANY_SCHEDULES; i++) {
        message_set_text(&copy->spec->name, mem_format("s%d", i));
        ck_assert_int_eq(table_put(w.txn, &schedule_table, copy), 0);
    }
    ck_assert_int_eq(table_schedule(w.txn, "g", "z", &last), 0);
    return last;
}

TEST(a_group_goes_in_steps_with_its_timers_and_events)
{
    scope(schedule_record_free) State__Schedule *last = open_with_schedules();

    run_timer(last->timing, MANY);
    done("scheduler.CreateSchedule", "'Name':'other'," SCHEDULE);
    done("scheduler.DeleteScheduleGroup", "'Name':'g'");
    ck_assert_uint_gt(keys_in(TABLE_SCHEDULE), MANY_SCHEDULES / 2);
    expect_call("scheduler.GetScheduleGroup", "'Name':'g'", "ResourceNotFoundException");
    expect_call("scheduler.ListSchedules", "", "!'GroupName':'g'");
    finish(TABLE_INVOCATION);
    ck_assert_uint_eq(keys_in(TABLE_INVOCATION), 0);
    ck_assert_uint_eq(keys_in(TABLE_SCHEDULE), 1);
    ck_assert_uint_eq(keys_in(TABLE_TIMER), 1);
}

TEST(a_new_group_of_the_name_starts_empty)
{
    schedule_record_free(open_with_schedules());
    done("scheduler.DeleteScheduleGroup", "'Name':'g'");
    done("scheduler.CreateScheduleGroup", "'Name':'g'");
    expect_call("scheduler.ListSchedules", "'GroupName':'g'", "!'Name'");
    expect_call("scheduler.GetSchedule", "'GroupName':'g','Name':'z'", "ResourceNotFound");
    expect_call("scheduler.UpdateSchedule", "'GroupName':'g','Name':'z'," SCHEDULE,
                "ResourceNotFound");
    expect_call("scheduler.CreateSchedule", "'GroupName':'g','Name':'z'," SCHEDULE, THROTTLED);
    finish(TABLE_SCHEDULE);
    done("scheduler.CreateSchedule", "'GroupName':'g','Name':'z'," SCHEDULE);
    ck_assert_uint_eq(keys_in(TABLE_SCHEDULE), 1);
}

TEST(a_schedule_of_a_deleted_group_does_not_run)
{
    scope(schedule_record_free) State__Schedule *last = open_with_schedules();
    scope(settings_record_free) State__Settings *settings = NULL;
    struct timers_due due = {0};

    done("scheduler.DeleteScheduleGroup", "'Name':'g'");
    ck_assert_int_eq(table_settings(w.txn, &settings), 0);
    ck_assert_int_eq(timers_scan(w.txn, settings, w.now_ms, &(struct rng){{1}}, &due), 0);
    ck_assert_uint_eq(due.runs->n_runs, 1);
    message_free(&due.runs->base);
    run_timer(last->timing, 1);
    ck_assert_uint_eq(keys_in(TABLE_INVOCATION), 0);
    finish(TABLE_SCHEDULE);
    ck_assert_uint_eq(keys_in(TABLE_TIMER), 0);
}

/* ---- deployment groups */

TEST(the_groups_of_an_application_go_in_steps)
{
    Codedeploy__CreateDeploymentGroupRequest spec =
        CODEDEPLOY__CREATE_DEPLOYMENT_GROUP_REQUEST__INIT;
    Codedeploy__ECSService service = CODEDEPLOY__ECSSERVICE__INIT;
    scope(code_application_record_free) State__CodeApplication *application = NULL;
    State__DeploymentGroup group = STATE__DEPLOYMENT_GROUP__INIT;
    char name[16];

    world_open();
    done("CodeDeploy_20141006.CreateApplication", "'applicationName':'a','computePlatform':'ECS'");
    ck_assert_int_eq(table_get(w.txn, &code_application_table, key_text("a"), &application), 0);
    spec.deployment_group_name = service.cluster_name = service.service_name = name;
    spec.ecs_services = &(Codedeploy__ECSService *){&service};
    spec.n_ecs_services = 1;
    group.application_id = application->id;
    group.spec = &spec;
    for (int i = 0; i < 1000; i++) {
        snprintf(name, sizeof name, "g%d", i);
        ck_assert_int_eq(table_put(w.txn, &deployment_group_table, &group), 0);
    }
    done("CodeDeploy_20141006.DeleteApplication", "'applicationName':'a'");
    ck_assert_int_eq(finish(TABLE_DEPLOYMENT_GROUP), 2);
    ck_assert_uint_eq(keys_in(TABLE_DEPLOYMENT_GROUP), 0);
}

SUITE(.tear_down = queues_close);
