#include "tests/sim/automation.h"

#include <inttypes.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "server/api/application_autoscaling/names.h"
#include "server/api/application_autoscaling/tables.h"
#include "server/api/cloudwatch/alarms/tables.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/timestamp.h"
#include "server/services/events/api/names.h"
#include "server/services/events/api/tables.h"
#include "server/services/sns/api/tables.h"
#include "tests/sim/api_client.h"
#include "tests/sim/world.h"

enum {
    TICK_US = 200 * SIM_MS,
    EVENT_US = 10 * SIM_S, /* Average time between two events. */
    FLIP_US = 100 * SIM_S, /* Average time between two changes of the metric. */
};

struct automation {
    struct world *world;
    struct rng rng;
    struct api_client client;
    struct event tick;
    uint64_t event_us, flip_us; /* When the next event and the next metric change are due. */
    uint64_t events;
    bool breaches, is_quiet;

    /* State as of the last command seen. */
    uint64_t index, message_seq, run_ms;
    State__AlarmState alarm_state;
};

static uint64_t now_us(const struct automation *automation)
{
    return automation->world->sim.now_us;
}

/* ---- setup */

#define TOPIC  "'arn:aws:sns:us-east-1:000000000000:sim'"
#define ROLE   "'arn:aws:iam::000000000000:role/sim'"
#define MINUTE "'cron(* * * * ? *)'"
#define SCALED                                                                                     \
    "'ServiceNamespace':'ecs','ScalableDimension':'ecs:service:DesiredCount',"                     \
    "'ResourceId':'service/sim/scaled'"
#define POLICY(name, bound, step)                                                                  \
    SCALED ",'PolicyName':'" name "','PolicyType':'StepScaling','StepScalingPolicyConfiguration':" \
           "{'AdjustmentType':'ChangeInCapacity','Cooldown':90,'StepAdjustments':"                 \
           "[{'MetricInterval" bound "Bound':0,'ScalingAdjustment':" step "}]}"
#define SERVICES "`Principal`:{`Service`:[`events.amazonaws.com`,`scheduler.amazonaws.com`]}"

_Static_assert(FACT_COOLDOWN_MS == 90 * 1000, "as in POLICY");

static char *lookup_connection(struct txn *txn, const State__Settings *settings)
{
    scope(event_connection_record_free) State__EventConnection *record = NULL;

    return table_get(txn, &event_connection_table, key_text("sim"), &record) == 0
               ? connection_arn(settings, record)
               : NULL;
}

static char *lookup_destination(struct txn *txn, const State__Settings *settings)
{
    scope(api_destination_record_free) State__ApiDestination *record = NULL;

    return table_get(txn, &api_destination_table, key_text("sim"), &record) == 0
               ? api_destination_arn(settings, record)
               : NULL;
}

static char *lookup_actions(struct txn *txn, const State__Settings *settings)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &scaling_table);
    scope(text_free) char *in = NULL, *out = NULL;
    const State__Scaling *scaling;

    (void)scan_next(&scan, &scaling);
    must_succeed(scan.error);
    if (!scaling || scaling->n_policies < 2)
        return NULL;
    in = scaling_policy_arn(settings, scaling, scaling->policies[0]);
    out = scaling_policy_arn(settings, scaling, scaling->policies[1]);
    return mem_format("'OKActions':['%s',%s],'AlarmActions':['%s',%s]", in, TOPIC, out, TOPIC);
}

static const struct api_step steps[] = {
    {.action = "iam.CreateRole",
     "'RoleName':'sim','AssumeRolePolicyDocument':" ALLOW("`Action`:`sts:AssumeRole`," SERVICES)},
    {.action = "iam.PutRolePolicy",
     "'RoleName':'sim','PolicyName':'sim','PolicyDocument':" ALLOW("`Action`:`*`,`Resource`:`*`")},
    {.action = "sns.CreateTopic",
     "'Name':'sim','Attributes':{'Policy':" ALLOW(
         "`Action`:`sns:Publish`,`Resource`:`*`,`Principal`:`*`") "}"},
    {.action = "sns.Subscribe",
     "'TopicArn':" TOPIC ",'Protocol':'http','Endpoint':'http://sim.invalid/0','Token':'0'"},
    {.action = "sns.ConfirmSubscription", "'TopicArn':" TOPIC ",'Token':'0'"},
    {.action = "sns.Subscribe",
     "'TopicArn':" TOPIC ",'Protocol':'http','Endpoint':'http://sim.invalid/1','Token':'1'"},
    {.action = "sns.ConfirmSubscription", "'TopicArn':" TOPIC ",'Token':'1'"},
    {.action = "AWSEvents.CreateConnection",
     "'Name':'sim','AuthorizationType':'API_KEY',"
     "'AuthParameters':{'ApiKeyAuthParameters':{'ApiKeyName':'key','ApiKeyValue':'none'}}"},
    {.action = "AWSEvents.CreateApiDestination",
     "'Name':'sim','ConnectionArn':'$','InvocationEndpoint':'https://sim.invalid/2',"
     "'HttpMethod':'POST'",
     lookup_connection},
    {.action = "AWSEvents.PutRule", "'Name':'sim','EventPattern':'{`source`:[`sim`]}'"},
    {.action = "AWSEvents.PutTargets",
     "'Rule':'sim','Targets':[{'Id':'topic','Arn':" TOPIC ",'InputPath':'$$.detail.n'},"
     "{'Id':'http','Arn':'$','RoleArn':" ROLE ",'InputPath':'$$.detail.n'}]",
     lookup_destination},
    {.action = "scheduler.CreateSchedule",
     "'Name':'sim','ScheduleExpression':" MINUTE ",'FlexibleTimeWindow':{'Mode':'OFF'},"
     "'Target':{'Arn':" TOPIC ",'RoleArn':" ROLE ",'Input':'<aws.scheduler.scheduled-time>'}"},
    {.action = "CreateCluster", "'clusterName':'sim'"},
    {.action = "CreateService",
     "'cluster':'sim','serviceName':'scaled','desiredCount':500,"
     "'deploymentController':{'type':'EXTERNAL'}"},
    {.action = "AnyScaleFrontendService.RegisterScalableTarget",
     SCALED ",'MinCapacity':0,'MaxCapacity':1000"},
    {.action = "AnyScaleFrontendService.PutScalingPolicy", POLICY("in", "Upper", "-1")},
    {.action = "AnyScaleFrontendService.PutScalingPolicy", POLICY("out", "Lower", "1")},
    {.action = "AnyScaleFrontendService.PutScheduledAction",
     SCALED ",'ScheduledActionName':'sim','Schedule':" MINUTE
            ",'ScalableTargetAction':{'MinCapacity':1}"},
    {.action = "cloudwatch.PutMetricAlarm",
     "'AlarmName':'sim','Namespace':'Sim','MetricName':'Load','Statistic':'Maximum','Period':60,"
     "'EvaluationPeriods':1,'Threshold':0.5,'ComparisonOperator':'GreaterThanThreshold',$",
     lookup_actions},
};

/* ---- events and the metric */

static void put_event(struct automation *automation)
{
    static const struct api_step put = {
        .action = "AWSEvents.PutEvents",
        "'Entries':[{'Source':'sim','DetailType':'t','Resources':['one'],'Detail':'{`n`:$}'}]"};
    scope(text_free) char *number = mem_format("%" PRIu64, ++automation->events);

    automation->event_us = now_us(automation) + sim_around(&automation->rng, EVENT_US);
    api_client_send(&automation->client, &put, number);
}

static void flip_metric(struct automation *automation)
{
    automation->breaches = !automation->breaches;
    automation->flip_us = now_us(automation) + sim_around(&automation->rng, FLIP_US);
    world_report_fact(automation->world,
                      &(struct fact){.kind = FACT_METRIC, .output.value = automation->breaches});
}

static void tick_due(struct event *event)
{
    struct automation *automation = list_entry(event, struct automation, tick);
    const uint64_t at_us = now_us(automation);

    if (automation->is_quiet)
        return;
    sim_set(&automation->world->sim, event, at_us + TICK_US);
    if (api_client_is_set_up(&automation->client) && at_us >= automation->flip_us)
        flip_metric(automation);
    if (api_client_poll(&automation->client) && at_us >= automation->event_us)
        put_event(automation);
}

/* ---- facts from applied commands */

struct applied {
    struct automation *automation;
    const Command__Command *command;
    struct txn *txn;
};

static void emit(const struct applied *applied, enum fact_kind kind, enum fact_source source,
                 uint64_t value, uint64_t seq)
{
    world_report_fact(
        applied->automation->world,
        &(struct fact){.kind = kind, .output = {applied->command->time_ms, source, value, seq}});
}

/* The bus is never full here, so every entry of a request that is not refused is accepted. */
static void emit_command(const struct applied *applied)
{
    const Command__Command *command = applied->command;
    const Command__ChangeScaling *scaling = command->change_scaling;
    const Command__ChangeRules *rules = command->change_rules;
    const Command__ChangeTopic *topic = command->change_topic;

    if (command->body_case == COMMAND__COMMAND__BODY_CHANGE_RULES &&
        rules->request_case == COMMAND__CHANGE_RULES__REQUEST_PUT_EVENTS)
        emit(applied, FACT_EMITTED, SOURCE_EVENT,
             strtoull(strchr(rules->put_events->entries[0]->detail, ':') + 1, NULL, 10), 0);
    if (command->body_case == COMMAND__COMMAND__BODY_CHANGE_SCALING &&
        scaling->request_case == COMMAND__CHANGE_SCALING__REQUEST_RUN_SCHEDULED_ACTION)
        emit(applied, FACT_EMITTED, SOURCE_ACTION, scaling->run_scheduled_action->at_ms, 0);
    if (command->body_case == COMMAND__COMMAND__BODY_SCALE_SERVICE)
        emit(applied, FACT_SCALED, SOURCE_ALARM,
             command->scale_service->to > command->scale_service->from, 0);
    if (command->body_case == COMMAND__COMMAND__BODY_CHANGE_TOPIC &&
        topic->request_case == COMMAND__CHANGE_TOPIC__REQUEST_END_DELIVERIES)
        for (size_t i = 0; i < topic->end_deliveries->n_messages; i++)
            emit(applied, FACT_REMOVED, 0, 0, topic->end_deliveries->messages[i]);
}

static void emit_schedule(const struct applied *applied)
{
    scope(schedule_record_free) State__Schedule *schedule = NULL;
    struct automation *automation = applied->automation;

    if (table_schedule(applied->txn, "default", "sim", &schedule) != 0 ||
        schedule->timing->last_ms == automation->run_ms)
        return;
    automation->run_ms = schedule->timing->last_ms;
    emit(applied, FACT_EMITTED, SOURCE_SCHEDULE, automation->run_ms, 0);
}

static void emit_alarm(const struct applied *applied)
{
    struct automation *automation = applied->automation;
    State__Alarm *alarm;

    if (table_alarm(applied->txn, "sim", &alarm) != 0)
        return;
    if (alarm->state != automation->alarm_state)
        emit(applied, FACT_EMITTED, SOURCE_ALARM, alarm->state == STATE__ALARM_STATE__ALARM_ALARM,
             0);
    automation->alarm_state = alarm->state;
    state__alarm__free_unpacked(alarm, NULL);
}

/* A message is an alarm's JSON, a schedule's time, or an event's number. */
static void emit_message(struct applied *applied, const State__TopicMessage *message)
{
    const char *text = message->message;
    int64_t at_ms;

    applied->automation->message_seq = message->seq;
    if (message->subscription_seq != 0)
        return;
    if (*text == '{')
        emit(applied, FACT_PUBLISHED, SOURCE_ALARM,
             strstr(text, "\"NewStateValue\":\"ALARM\"") != NULL, message->seq);
    else if (strchr(text, 'T') && timestamp_read(text, &at_ms))
        emit(applied, FACT_PUBLISHED, SOURCE_SCHEDULE, (uint64_t)at_ms, message->seq);
    else
        emit(applied, FACT_PUBLISHED, SOURCE_EVENT, strtoull(text, NULL, 10), message->seq);
}

void automation_applied(struct automation *automation, uint64_t index, struct bytes bytes,
                        const Command__CommandResult *result, struct txn *txn)
{
    scope(message_free) ProtobufCMessage *command = NULL;
    struct applied applied = {automation, .txn = txn};
    struct scan messages = scan_all(txn, &topic_message_table);
    const State__TopicMessage *message;

    if (index <= automation->index)
        return;
    automation->index = index;
    command =
        protobuf_c_message_unpack(&command__command__descriptor, &unpacking, bytes.len, bytes.base);
    must(command);
    applied.command = (const Command__Command *)command;
    if (!result->problem)
        emit_command(&applied);
    emit_schedule(&applied);
    emit_alarm(&applied);
    for (messages.key = key_number(automation->message_seq); scan_next(&messages, &message);)
        emit_message(&applied, message);
    must_succeed(messages.error);
}

/* ---- for the controllers' host */

void automation_quiesce(struct automation *automation)
{
    automation->is_quiet = true;
}

bool automation_is_quiet(const struct automation *automation)
{
    return automation->is_quiet;
}

struct rng *automation_rng(struct automation *automation)
{
    return &automation->rng;
}

double automation_metric(const struct automation *automation)
{
    return automation->breaches;
}

uint64_t automation_receiver(const char *endpoint)
{
    return strtoull(strrchr(endpoint, '/') + 1, NULL, 10);
}

/* ---- lifecycle */

struct automation *automation_new(struct world *world)
{
    struct automation *automation = mem_new(struct automation);

    automation->world = world;
    api_client_init(&automation->client, world, "automation", steps, sizeof steps / sizeof *steps);
    automation->tick.due = tick_due;
    sim_stream(&world->sim, SIM_AUTOMATION, 0, &automation->rng);
    sim_set(&world->sim, &automation->tick, TICK_US);
    return automation;
}

void automation_free(struct automation *automation)
{
    if (!automation)
        return;
    sim_unset(&automation->world->sim, &automation->tick);
    free(automation);
}
