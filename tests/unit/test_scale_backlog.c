/* Test how a queue's backlog determines a service's desired count. */
#include "server/api/application_autoscaling/names.h"
#include "server/api/application_autoscaling/tables.h"
#include "server/api/state/tables_write.h"
#include "server/manager/features/scaling/scaler_evaluate.h"
#include "tests/unit/cases.h"
#include "tests/unit/queue_world.h"
#include "tests/unit/target_world.h"

#define WEB                                                                                        \
    "'ServiceNamespace':'ecs','ResourceId':'service/default/web',"                                 \
    "'ScalableDimension':'ecs:service:DesiredCount'"
#define QUERY(id, space, name, dimensions, stat)                                                   \
    "{'Id':'" id "','ReturnData':false,'MetricStat':{'Stat':'" stat "','Metric':{"                 \
    "'Namespace':'" space "','MetricName':'" name "','Dimensions':[" dimensions "]}}},"
#define OF_QUEUE(id, name, queue)                                                                  \
    QUERY(id, "AWS/SQS", name, "{'Name':'QueueName','Value':'" queue "'}", "Sum")
#define TASKS(name)                                                                                \
    QUERY("m2", "ECS/ContainerInsights", name,                                                     \
          "{'Name':'ClusterName','Value':'default'},{'Name':'ServiceName','Value':'web'}",         \
          "Average")
#define VISIBLE   OF_QUEUE("m1", "ApproximateNumberOfMessagesVisible", "q")
#define IN_FLIGHT OF_QUEUE("m3", "ApproximateNumberOfMessagesNotVisible", "q")
#define OWN       QUERY("m3", "App", "Seconds", "", "Average")
#define USUAL     VISIBLE TASKS("RunningTaskCount")

#define TEN "abcdefghij"

static const struct track_rules rules = {.out_after_ms = 2000, .in_after_ms = 5000};
static struct scale_memory *memory;
static struct usages *usages;
static uint64_t service, worker;
/* Tasks numbered from first_task up to next_task are running. */
static unsigned first_task, next_task;
static char last_cause[200];

static void apply_request(const char *name, const char *members)
{
    const struct operation *operation = operation_named(name);
    scope(problem_free) Command__Problem *problem = NULL;
    scope(message_free) ProtobufCMessage *request = NULL;
    Command__Command *command;

    ck_assert_msg(operation, "%s", name);
    request = request_of(operation, members, &problem);
    ck_assert_msg(!problem, "%s", problem->text);
    command = command_build(operation, request, &(struct stamp){0});
    apply_command(command);
    command_release(command, request);
    ck_assert_done();
}

/* Start or stop tasks until `count` are running. */
static void run_tasks(unsigned count)
{
    while (next_task - first_task < count) {
        place_tasks(service, 1, next_task, 1, worker);
        report(worker, next_task++, STATE__TASK_STATE__TASK_RUNNING, w.now_ms, 0, "");
    }
    while (next_task - first_task > count)
        report(worker, first_task++, STATE__TASK_STATE__TASK_STOPPED, 0, w.now_ms, "");
}

/* Complete the deployment, because nothing is scaled in during one. */
static void end_deployment(void)
{
    State__Deployment *primary = deployment_of(service, 1);

    primary->rollout_state = STATE__ROLLOUT_STATE__ROLLOUT_COMPLETED;
    ck_assert_int_eq(table_put_deployment(w.txn, primary), 0);
    state__deployment__free_unpacked(primary, NULL);
}

static void set_up(void)
{
    world_open();
    create_cluster("default");
    register_definition("web", 512, 100, 0);
    worker = register_worker(1, "", 65536, 65536, 1);
    service = create_service("web", "web", 0, 1);
    first_task = next_task = 100;
    end_deployment();
    apply_request("AnyScaleFrontendService.RegisterScalableTarget",
                  WEB ",'MinCapacity':0,'MaxCapacity':6");
    expect("CreateQueue", "'QueueName':'q'", "QueueUrl");
    memory = scale_memory_new();
    usages = usages_new();
}

static void tear_down(void)
{
    scale_memory_free(memory);
    usages_free(usages);
    queues_close();
}

/* Create a policy with a target of four messages per task. */
static void put_policy(const char *metrics, const char *expression)
{
    scope(text_free) char *members = mem_format(
        WEB ",'PolicyName':'p','PolicyType':'TargetTrackingScaling',"
            "'TargetTrackingScalingPolicyConfiguration':{'TargetValue':4,'ScaleInCooldown':0,"
            "'ScaleOutCooldown':0,'CustomizedMetricSpecification':{'Metrics':["
            "%s{'Id':'e','Expression':'%s','ReturnData':true}]}}",
        metrics, expression);

    apply_request("AnyScaleFrontendService.PutScalingPolicy", members);
}

/* Run the scaler once per second. Return the last count that it sets, or -1 if it sets none. */
static int scale_after(unsigned seconds)
{
    const struct scale_sources sources = {.usages = usages};
    int to = -1;

    for (unsigned second = 0; second < seconds; second++) {
        Command__ScaleService **commands;
        size_t count, policies;

        w.now_ms += 1000;
        ck_assert_int_eq(txn_commit(steal(w.txn)), 0);
        ck_assert_int_eq(scale_evaluate(memory, &rules, w.env, &sources, w.now_ms, w.now_ms,
                                        &commands, &count, &policies),
                         0);
        ck_assert_int_eq(env_write(w.env, &w.txn), 0);
        for (size_t i = 0; i < count; i++) {
            to = (int)commands[i]->to;
            snprintf(last_cause, sizeof last_cause, "%s", commands[i]->cause);
            APPLY(SCALE_SERVICE, scale_service, commands[i]);
            ck_assert_done();
            command__scale_service__free_unpacked(commands[i], NULL);
        }
        free(commands);
    }
    return to;
}

#define expect_after(seconds, count)                                                               \
    do {                                                                                           \
        int to_ = scale_after(seconds);                                                            \
        ck_assert_int_eq(to_, (count));                                                            \
    } while (0)

static void purge(void)
{
    expect_done("PurgeQueue", "'QueueUrl':'q'");
}

/* ---- backlog policies */

static const struct {
    const char *metrics, *expression;
} forms[] = {
    {USUAL, "m1 / m2"},
    {USUAL, "IF(m2 > 0, m1 / m2, m1)"},
    {USUAL, "IF(m2 > 0, m1 / m2, 0)"},
    {USUAL, "IF(m2 == 0, IF(m1 > 0, 5, 0), m1 / m2)"},
    {USUAL, "IF(m2 == 0, 1, m1 / m2)"},
    {USUAL, "m1 / IF(m2 < 1, 1, m2)"},
    {USUAL, "FILL(m1, 0) / FILL(m2, 1)"},
    {USUAL, "m1 / MAX([m2, TIME_SERIES(1)])"},
    {USUAL IN_FLIGHT, "(m1 + m3) / m2"},
    {VISIBLE TASKS("DesiredTaskCount"), "m1 / m2"},
};

TEST(a_service_goes_from_zero_to_its_maximum_and_back, .rows = ROWS(forms))
{
    put_policy(forms[_i].metrics, forms[_i].expression);
    expect_after(20, -1);
    send_each("q", TEN, "");
    expect_after(1, 3);
    ck_assert_str_eq(last_cause, "policy p: the backlog for a task is 10.0, and the target 4.0");
    expect_after(20, -1); /* Tasks that are not running yet are not requested twice. */
    run_tasks(3);
    expect_after(20, -1);
    send_each("q", TEN TEN, "");
    expect_after(3, 6);
    run_tasks(6);
    purge();
    expect_after(5, -1);
    expect_after(1, 0);
    run_tasks(0);
    expect_after(20, -1);
}

TEST(one_message_starts_a_task)
{
    put_policy(USUAL, "m1 / m2");
    send_each("q", "a", "");
    expect_after(1, 1);
    run_tasks(1);
    expect_after(20, -1);
}

TEST(an_expression_may_let_a_few_messages_wait)
{
    put_policy(USUAL, "IF(m1 > 5, m1 / m2, 0)");
    send_each("q", "abcde", "");
    expect_after(20, -1);
    send_each("q", "f", "");
    expect_after(1, 2);
}

TEST(messages_in_flight_keep_tasks_and_add_none)
{
    put_policy(USUAL, "m1 / m2");
    send_each("q", TEN TEN, "");
    expect_after(1, 5);
    run_tasks(5);
    expect_bodies("'QueueUrl':'q','MaxNumberOfMessages':10", TEN);
    expect_bodies("'QueueUrl':'q','MaxNumberOfMessages':10", TEN);
    send_each("q", TEN, "");
    expect_after(20, -1);
    purge();
    send_each("q", "abcde", "");
    expect_bodies("'QueueUrl':'q','MaxNumberOfMessages':10", "abcde");
    expect_after(6, 2);
    run_tasks(2);
    expect_after(20, -1);
}

TEST(messages_that_come_and_go_between_evaluations_keep_the_last_task)
{
    put_policy(USUAL, "m1 / m2");
    update_service("web", 1, NULL, false);
    run_tasks(1);
    for (int i = 0; i < 5; i++) {
        send_each("q", "a", "");
        expect_bodies("'QueueUrl':'q'", "a");
        expect_done("DeleteMessage", "'QueueUrl':'q','ReceiptHandle':$a");
        expect_after(3, -1);
    }
    expect_after(3, 0);
}

TEST(a_queue_that_does_not_exist_ends_no_task)
{
    put_policy(USUAL, "m1 / m2");
    update_service("web", 2, NULL, false);
    run_tasks(2);
    expect_done("DeleteQueue", "'QueueUrl':'q'");
    expect_after(20, -1);
}

/* ---- policies that are driven by their alarms */

static void trigger_alarm(bool high, double value)
{
    scope(text_free) char *name = NULL, *members = NULL;
    State__Scaling *scaling;

    ck_assert_int_eq(table_get(w.txn, &scaling_table, key_number(service), &scaling), 0);
    name = scaling_alarm_name(scaling, scaling->policies[0], high);
    state__scaling__free_unpacked(scaling, NULL);
    members = mem_format("'AlarmName':'%s','StateValue':'ALARM','StateReason':'test',"
                         "'StateReasonData':'{\\'recentDatapoints\\':[%g]}'",
                         name, value);
    w.now_ms += 1000;
    apply_request("cloudwatch.SetAlarmState", members);
}

TEST(with_other_metrics_a_message_still_starts_a_task_and_keeps_it)
{
    put_policy(USUAL OWN, "m1 * m3 / m2");
    expect_after(5, -1);
    send_each("q", "a", "");
    expect_after(1, 1);
    ck_assert_str_eq(last_cause, "policy p: messages wait, and the service has no task");
    expect_bodies("'QueueUrl':'q'", "a");
    trigger_alarm(false, 0);
    expect_after(5, -1);
    purge();
    expect_after(1, 0);
}

TEST(an_alarm_above_the_target_starts_the_first_tasks)
{
    put_policy(OWN TASKS("RunningTaskCount"), "IF(m2 > 0, m3 / m2, m3)");
    trigger_alarm(true, 10);
    expect_after(1, 3);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
