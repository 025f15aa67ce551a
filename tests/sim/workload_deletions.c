#include "tests/sim/workload_deletions.h"

#include "proto/base/mem.h"
#include "proto/base/must.h"
#include "server/manager/services/definitions/unused_definitions.h"
#include "tests/sim/api_client.h"
#include "tests/sim/sim_controllers.h"
#include "tests/sim/world.h"

enum {
    TICK_US = SIM_S,
    HOLD_US = 150 * SIM_S, /* Long enough for the controller to check a deleted revision. */
};

struct deleter {
    struct workload workload;
    struct api_client client;
    size_t next;    /* Index of the first row that has not been applied. */
    unsigned round; /* From 1. It is also the number of the task definition's revision. */
    uint64_t applied_us;
};

#define ARN(service) "arn:aws:" service ":us-east-1:000000000000:"
#define QUEUE        "'QueueUrl':'http://sim.invalid/000000000000/doomed'"
#define TOPIC        "'TopicArn':'" ARN("sns") "doomed'"
#define ROW(body, name, json)                                                                      \
    {                                                                                              \
        COMMAND__COMMAND__BODY_##body,                                                             \
        {                                                                                          \
            .action = (name), (json)                                                               \
        }                                                                                          \
    }

/* A row is repeated until a command of its kind is applied without a refusal. */
static const struct row {
    Command__Command__BodyCase body;
    struct api_step step;
} rows[] = {
    ROW(REGISTER_TASK_DEFINITION, "RegisterTaskDefinition",
        "'family':'doomed','containerDefinitions':[{'name':'c','image':'c','memory':16}]"),
    ROW(CREATE_SERVICE, "CreateService",
        "'serviceName':'doomed','taskDefinition':'doomed','desiredCount':0"),
    ROW(CHANGE_SCALING, "AnyScaleFrontendService.RegisterScalableTarget",
        "'ServiceNamespace':'ecs','ResourceId':'service/default/doomed',"
        "'ScalableDimension':'ecs:service:DesiredCount','MinCapacity':0,'MaxCapacity':1"),
    ROW(CHANGE_IDENTITY, "iam.CreateRole",
        "'RoleName':'doomed','AssumeRolePolicyDocument':" ALLOW(
            "`Action`:`sts:AssumeRole`,`Principal`:{`Service`:`scheduler.amazonaws.com`}")),
    ROW(CHANGE_QUEUE, "sqs.CreateQueue", "'QueueName':'doomed'"),
    ROW(CHANGE_QUEUE, "sqs.SendMessage", QUEUE ",'MessageBody':'m','DelaySeconds':900"),
    ROW(CHANGE_TOPIC, "sns.CreateTopic", "'Name':'doomed'"),
    ROW(CHANGE_TOPIC, "sns.Subscribe",
        TOPIC ",'Protocol':'http','Endpoint':'http://sim.invalid/0','Token':'0'"),
    ROW(CHANGE_SCHEDULES, "scheduler.CreateScheduleGroup", "'Name':'doomed'"),
    ROW(CHANGE_SCHEDULES, "scheduler.CreateSchedule",
        "'Name':'doomed','GroupName':'doomed','ScheduleExpression':'rate(1 day)',"
        "'FlexibleTimeWindow':{'Mode':'OFF'},'Target':{'Arn':'" ARN(
            "sns") "doomed',"
                   "'RoleArn':'arn:aws:iam::000000000000:role/doomed'}"),
    ROW(CHANGE_RULES, "AWSEvents.PutRule", "'Name':'doomed','ScheduleExpression':'rate(1 day)'"),
    ROW(CHANGE_LOGS, "Logs_20140328.CreateLogGroup", "'logGroupName':'doomed'"),
    ROW(CHANGE_ALARM, "cloudwatch.PutCompositeAlarm", "'AlarmName':'doomed','AlarmRule':'TRUE'"),

    ROW(CHANGE_ALARM, "cloudwatch.DeleteAlarms", "'AlarmNames':['doomed']"),
    ROW(CHANGE_LOGS, "Logs_20140328.DeleteLogGroup", "'logGroupName':'doomed'"),
    ROW(CHANGE_RULES, "AWSEvents.DeleteRule", "'Name':'doomed'"),
    ROW(CHANGE_SCHEDULES, "scheduler.DeleteScheduleGroup", "'Name':'doomed'"),
    ROW(CHANGE_TOPIC, "sns.DeleteTopic", TOPIC),
    ROW(CHANGE_QUEUE, "sqs.DeleteQueue", QUEUE),
    ROW(CHANGE_IDENTITY, "iam.DeleteRole", "'RoleName':'doomed'"),
    ROW(DEREGISTER_TASK_DEFINITION, "DeregisterTaskDefinition", "'taskDefinition':'doomed:$'"),
    ROW(DELETE_TASK_DEFINITIONS, "DeleteTaskDefinitions", "'taskDefinitions':['doomed:$']"),
    /* Sent after HOLD_US, during which the service must keep its deleted revision. */
    ROW(DELETE_SERVICE, "DeleteService", "'service':'doomed'"),
};

enum { ROW_COUNT = sizeof rows / sizeof *rows };

/* The identity table is omitted, because it remembers deleted roles. */
static bool is_emptied(struct txn *txn)
{
    static const enum table tables[] = {
        TABLE_TASK_DEFINITION, TABLE_SCALING,        TABLE_QUEUE,      TABLE_QUEUE_MESSAGE,
        TABLE_QUEUE_BODY,      TABLE_QUEUE_TIMER,    TABLE_TOPIC,      TABLE_SUBSCRIPTION,
        TABLE_SCHEDULE,        TABLE_SCHEDULE_GROUP, TABLE_EVENT_RULE, TABLE_TIMER,
        TABLE_LOG_GROUP,       TABLE_ALARM,          TABLE_DELETION,
    };
    size_t count = 0;

    for (size_t i = 0; i < sizeof tables / sizeof *tables && count == 0; i++)
        must_succeed(txn_count(txn, tables[i], &count));
    return count == 0;
}

static void applied(struct workload *workload, const Command__Command *command, struct txn *txn)
{
    struct deleter *deleter = (struct deleter *)workload;

    if (deleter->next < ROW_COUNT) {
        must(command->body_case != COMMAND__COMMAND__BODY_REMOVE_TASK_DEFINITIONS);
        if (command->body_case == rows[deleter->next].body) {
            deleter->next++;
            deleter->applied_us = workload->world->sim.now_us;
        }
    } else if (is_emptied(txn)) {
        world_report_fact(workload->world, &(struct fact){.kind = FACT_EMPTIED});
        deleter->next = 0;
        deleter->round++;
    }
}

static uint64_t tick(struct workload *workload)
{
    struct deleter *deleter = (struct deleter *)workload;
    scope(text_free) char *round = mem_format("%u", deleter->round);
    bool is_holding = deleter->next == ROW_COUNT - 1 &&
                      workload->world->sim.now_us < deleter->applied_us + HOLD_US;

    if (api_client_poll(&deleter->client) && deleter->next < ROW_COUNT && !is_holding &&
        !workload->world->is_calm)
        api_client_send(&deleter->client, &rows[deleter->next].step, round);
    return TICK_US;
}

static void add_controllers(struct workload *workload, struct sim_manager *manager)
{
    sim_controllers_add(manager, workload, unused_definitions_new());
}

static void deleter_free(struct workload *workload)
{
    free(workload);
}

struct workload *workload_deletions_new(struct world *world)
{
    static const struct workload_type type = {
        .tick = tick, .applied = applied, .add_controllers = add_controllers, .free = deleter_free};
    struct deleter *deleter = mem_new(struct deleter);

    deleter->workload.type = &type;
    deleter->round = 1;
    api_client_init(&deleter->client, world, "deletions", NULL, 0);
    return &deleter->workload;
}
