/* Tests CloudWatch's alarm operations as clients send them, and the notifications that alarms
 * publish to topics. */
#include <time.h>

#include "server/api/cloudwatch/alarms/tables.h"
#include "server/api/kit/tables_write.h"
#include "server/api/state/tables_write.h"
#include "server/services/sns/api/alarm_rights.h"
#include "server/services/sns/api/tables.h"
#include "tests/unit/api_cluster.h"
#include "tests/unit/cases.h"

#define ALARM_ARN "arn:aws:cloudwatch:us-east-1:000000000000:alarm:"
#define TOPIC     "arn:aws:sns:us-east-1:000000000000:ops"
#define POLICY                                                                                     \
    "arn:aws:autoscaling:us-east-1:000000000000:scalingPolicy:5f2c1c9e-0000-4000-8000-"            \
    "000000000000:resource/ecs/service/default/web:policyName/out"
#define METRIC "\"Namespace\":\"App\",\"MetricName\":\"Depth\",\"Statistic\":\"Average\","
#define TERMS                                                                                      \
    "\"Period\":60,\"EvaluationPeriods\":3,\"Threshold\":80,\"ComparisonOperator\":"               \
    "\"GreaterThanThreshold\""

static struct reply alarms(const char *operation, const char *body)
{
    char *head = mem_format("POST / HTTP/1.1\r\n" JSON_TYPE AUTHORIZATION
                            "X-Amz-Target: GraniteServiceVersion20100801.%s\r\n",
                            operation);
    struct reply reply = ask(head, body);

    free(head);
    return reply;
}

/* Call an operation that must return 200. The caller calls json_decref() on the result. */
static json_t *alarms_ok(const char *operation, const char *body)
{
    struct reply reply = alarms(operation, body);
    json_t *json = json_loads(reply.body, 0, NULL);

    ck_assert_msg(reply.status == 200, "%s %s: %d %s", operation, body, reply.status, reply.body);
    ck_assert_ptr_nonnull(json);
    free(reply.body);
    return json;
}

static void change(const char *operation, const char *body)
{
    json_decref(alarms_ok(operation, body));
}

static void expect_refused(const char *operation, const char *body, const char *code,
                           const char *error_text)
{
    struct reply reply = alarms(operation, body);

    ck_assert_msg(reply.status >= 400 && strstr(reply.body, code) && strstr(reply.body, error_text),
                  "%s %s: %d %s", operation, body, reply.status, reply.body);
    free(reply.body);
}

static void put_alarm(const char *name)
{
    char *body = mem_format("{\"AlarmName\":\"%s\"," METRIC TERMS "}", name);

    change("PutMetricAlarm", body);
    free(body);
}

static void set_state(const char *name, const char *state)
{
    char *body = mem_format("{\"AlarmName\":\"%s\",\"StateValue\":\"%s\",\"StateReason\":\"test\"}",
                            name, state);

    change("SetAlarmState", body);
    free(body);
}

/* Check that a string member of a composite alarm contains `text`. */
static void expect_composite(const char *name, const char *member, const char *text)
{
    char *body = mem_format("{\"AlarmNames\":[\"%s\"],\"AlarmTypes\":[\"CompositeAlarm\"]}", name);
    char *path = mem_format("CompositeAlarms.0.%s", member);
    json_t *json = alarms_ok("DescribeAlarms", body);

    ck_assert_msg(strstr(text_at(json, path), text), "%s", text_at(json, path));
    json_decref(json);
    free(path);
    free(body);
}

/* ---- round trips */

/* A request from Terraform's aws_cloudwatch_metric_alarm with all options set. */
static const char *const full_alarm =
    "{\"AlarmName\":\"web cpu\",\"AlarmDescription\":\"It is \\\"hot\\\"\",\"ActionsEnabled\":true,"
    "\"OKActions\":[\"" TOPIC "\"],\"AlarmActions\":[\"" TOPIC "\",\"" POLICY "\"],"
    "\"InsufficientDataActions\":[],\"Namespace\":\"AWS/ECS\",\"MetricName\":\"CPUUtilization\","
    "\"Statistic\":\"Average\",\"Dimensions\":[{\"Name\":\"ServiceName\",\"Value\":\"web\"},"
    "{\"Name\":\"ClusterName\",\"Value\":\"default\"}],\"Unit\":\"Percent\",\"DatapointsToAlarm\":"
    "2,"
    "\"TreatMissingData\":\"notBreaching\"," TERMS "}";

TEST(an_alarm_reads_as_it_was_written)
{
    json_t *requested = json_loads(full_alarm, 0, NULL), *json, *alarm, *value;
    const char *member;

    change("PutMetricAlarm", full_alarm);
    json = alarms_ok("DescribeAlarms", "{\"AlarmNames\":[\"web cpu\"]}");
    alarm = json_array_get(json_object_get(json, "MetricAlarms"), 0);
    json_object_foreach(requested, member, value)
    {
        json_t *shown = json_object_get(alarm, member);

        ck_assert_msg(
            json_equal(shown, value) ||
                (json_is_number(value) && json_number_value(shown) == json_number_value(value)),
            "%s", member);
    }
    ck_assert_str_eq(text_at(alarm, "AlarmArn"), ALARM_ARN "web cpu");
    ck_assert_str_eq(text_at(alarm, "StateValue"), "INSUFFICIENT_DATA");
    ck_assert_str_eq(text_at(alarm, "StateReason"), "Unchecked: Initial alarm creation");
    json_decref(json);
    json_decref(requested);
}

TEST(unset_alarm_members_are_absent_from_the_response)
{
    static const char *const absent[] = {
        "AlarmDescription", "Unit",    "DatapointsToAlarm", "TreatMissingData",
        "StateReasonData",  "Metrics", "ExtendedStatistic", "EvaluateLowSampleCountPercentile",
    };
    json_t *json, *alarm;

    put_alarm("plain");
    json = alarms_ok("DescribeAlarms", "{}");
    alarm = json_array_get(json_object_get(json, "MetricAlarms"), 0);
    for (size_t i = 0; i < sizeof absent / sizeof *absent; i++) {
        json_t *shown = json_object_get(alarm, absent[i]);

        ck_assert_msg(!shown || json_array_size(shown) == 0, "%s", absent[i]);
        if (shown)
            ck_assert(json_is_array(shown));
    }
    ck_assert(json_is_true(json_object_get(alarm, "ActionsEnabled")));
    json_decref(json);
}

TEST(another_form_keeps_state_and_tags)
{
    json_t *json;

    change("PutMetricAlarm",
           "{\"AlarmName\":\"a\",\"Tags\":[{\"Key\":\"team\",\"Value\":\"x\"}]," METRIC TERMS "}");
    set_state("a", "ALARM");
    change("PutMetricAlarm", "{\"AlarmName\":\"a\",\"Tags\":[{\"Key\":\"new\",\"Value\":\"y\"}],"
                             "\"AlarmDescription\":\"b\"," METRIC TERMS "}");
    json = alarms_ok("DescribeAlarms", "{\"StateValue\":\"ALARM\"}");
    ck_assert_str_eq(text_at(json, "MetricAlarms.0.AlarmDescription"), "b");
    ck_assert_str_eq(text_at(json, "MetricAlarms.0.StateReason"), "test");
    json_decref(json);
    json = alarms_ok("ListTagsForResource", "{\"ResourceARN\":\"" ALARM_ARN "a\"}");
    ck_assert_uint_eq(json_array_size(json_object_get(json, "Tags")), 1);
    ck_assert_str_eq(text_at(json, "Tags.0.Key"), "team");
    json_decref(json);
    change("TagResource",
           "{\"ResourceARN\":\"" ALARM_ARN "a\",\"Tags\":[{\"Key\":\"more\",\"Value\":\"z\"}]}");
    change("UntagResource", "{\"ResourceARN\":\"" ALARM_ARN "a\",\"TagKeys\":[\"team\"]}");
    json = alarms_ok("ListTagsForResource", "{\"ResourceARN\":\"" ALARM_ARN "a\"}");
    ck_assert_str_eq(text_at(json, "Tags.0.Key"), "more");
    json_decref(json);
    expect_refused("ListTagsForResource", "{\"ResourceARN\":\"" ALARM_ARN "b\"}",
                   "ResourceNotFoundException", "b");
}

/* ---- refusals */

static const struct {
    const char *operation, *body, *code, *error_text;
} refusals[] = {
    {"PutMetricAlarm", "{" METRIC TERMS "}", "ValidationError", "AlarmName"},
    {"PutMetricAlarm", "{\"AlarmName\":\"a\"," TERMS "}", "ValidationError", "MetricName"},
    {"PutMetricAlarm", "{\"AlarmName\":\"a\",\"ExtendedStatistic\":\"p99\"," METRIC TERMS "}",
     "ValidationError", "exactly one of Statistic and ExtendedStatistic"},
    {"PutMetricAlarm",
     "{\"AlarmName\":\"a\",\"Namespace\":\"A\",\"MetricName\":\"m\",\"ExtendedStatistic\":"
     "\"tm90\"," TERMS "}",
     "ValidationError", "tm90"},
    {"PutMetricAlarm", "{\"AlarmName\":\"a\",\"DatapointsToAlarm\":4," METRIC TERMS "}",
     "ValidationError", "DatapointsToAlarm"},
    {"PutMetricAlarm", "{\"AlarmName\":\"a\",\"TreatMissingData\":\"good\"," METRIC TERMS "}",
     "ValidationError", "TreatMissingData"},
    {"PutMetricAlarm",
     "{\"AlarmName\":\"a\"," METRIC "\"Period\":45,\"EvaluationPeriods\":1,\"Threshold\":1,"
     "\"ComparisonOperator\":\"GreaterThanThreshold\"}",
     "ValidationError", "Period"},
    {"PutMetricAlarm",
     "{\"AlarmName\":\"a\"," METRIC "\"Period\":300,\"EvaluationPeriods\":289,\"Threshold\":1,"
     "\"ComparisonOperator\":\"GreaterThanThreshold\"}",
     "ValidationError", "86400"},
    {"PutMetricAlarm",
     "{\"AlarmName\":\"a\"," METRIC "\"Period\":60,\"EvaluationPeriods\":1,\"Threshold\":1,"
     "\"ComparisonOperator\":\"GreaterThanUpperThreshold\"}",
     "ValidationError", "ComparisonOperator"},
    {"PutMetricAlarm",
     "{\"AlarmName\":\"a\",\"AlarmActions\":[\"arn:aws:lambda:us-east-1:0:function:f\"]," METRIC
         TERMS "}",
     "ValidationError", "arn:aws:lambda:us-east-1:0:function:f"},
    {"PutCompositeAlarm",
     "{\"AlarmName\":\"c\",\"AlarmRule\":\"TRUE\",\"AlarmActions\":[\"" POLICY "\"]}",
     "ValidationError", "scalingPolicy"},
    {"PutCompositeAlarm", "{\"AlarmName\":\"c\",\"AlarmRule\":\"ALARM(\"}", "ValidationError",
     "AlarmRule"},
    {"PutCompositeAlarm", "{\"AlarmName\":\"c\",\"AlarmRule\":\"ALARM(c)\"}", "ValidationError",
     "[" ALARM_ARN "c] in the alarm rule do not exist"},
    {"SetAlarmState", "{\"AlarmName\":\"none\",\"StateValue\":\"OK\",\"StateReason\":\"\"}",
     "ResourceNotFound", "none"},
    {"SetAlarmState", "{\"AlarmName\":\"a\",\"StateValue\":\"FINE\",\"StateReason\":\"\"}",
     "ValidationError", "StateValue"},
    {"SetAlarmState",
     "{\"AlarmName\":\"a\",\"StateValue\":\"OK\",\"StateReason\":\"\",\"StateReasonData\":\"{\"}",
     "InvalidFormat", "JSON"},
    {"DescribeAlarms", "{\"NextToken\":\"x\"}", "InvalidNextToken", ""},
    {"DescribeAlarms", "{\"MaxRecords\":101}", "ValidationError", "MaxRecords"},
    {"DeleteAlarms", "{\"AlarmNames\":[]}", "ValidationError", "AlarmNames"},
};

TEST(invalid_alarm_requests_are_refused, .rows = ROWS(refusals))
{
    expect_refused(refusals[_i].operation, refusals[_i].body, refusals[_i].code,
                   refusals[_i].error_text);
}

/* ---- effects of a state change */

/* Create a topic with a confirmed subscription. */
static void make_topic(void)
{
    State__Topic topic = STATE__TOPIC__INIT;
    State__Subscription subscription = STATE__SUBSCRIPTION__INIT;
    scope(txn_abort) struct txn *txn = NULL;

    topic.name = subscription.topic = (char *)"ops";
    subscription.id = (char *)"5f2c1c9e-0000-4000-8000-000000000001";
    subscription.seq = 1;
    subscription.confirmed_ms = 1;
    ck_assert_int_eq(env_write(world.env, &txn), 0);
    ck_assert_int_eq(table_put(txn, &topic_table, &topic), 0);
    ck_assert_int_eq(table_put(txn, &subscription_table, &subscription), 0);
    ck_assert_int_eq(txn_commit(steal(txn)), 0);
}

struct notifications {
    size_t count;
    char *subject;
    json_t *message; /* The newest message. */
};

static void record_notification(struct notifications *notifications,
                                const State__TopicMessage *record)
{
    notifications->count++;
    free(notifications->subject);
    json_decref(notifications->message);
    notifications->subject = mem_string(record->subject);
    notifications->message = json_loads(record->message, 0, NULL);
    ck_assert_msg(notifications->message != NULL, "%s", record->message);
}

static void notifications_fini_scoped(struct notifications *notifications)
{
    free(notifications->subject);
    json_decref(notifications->message);
}

static void read_notifications(struct notifications *out)
{
    scope(txn_abort) struct txn *txn = NULL;
    const State__TopicMessage *record;
    struct scan scan;

    ck_assert_int_eq(env_read(world.env, &txn), 0);
    for (scan = scan_all(txn, &topic_message_table); scan_next(&scan, &record);)
        record_notification(out, record);
    ck_assert_int_eq(scan.error, 0);
}

TEST(a_state_change_is_published_to_topics_in_cloudwatch_format)
{
    scope(notifications_fini) struct notifications notifications = {0};

    make_topic();
    change("PutMetricAlarm", full_alarm);
    set_state("web cpu", "ALARM");
    set_state("web cpu", "ALARM"); /* No change, no message. */
    read_notifications(&notifications);
    ck_assert_uint_eq(notifications.count, 1);
    ck_assert_str_eq(notifications.subject, "ALARM: \"web cpu\" in US East (N. Virginia)");
    ck_assert_str_eq(text_at(notifications.message, "AlarmName"), "web cpu");
    ck_assert_str_eq(text_at(notifications.message, "AlarmDescription"), "It is \"hot\"");
    ck_assert_str_eq(text_at(notifications.message, "AWSAccountId"), "000000000000");
    ck_assert_str_eq(text_at(notifications.message, "NewStateValue"), "ALARM");
    ck_assert_str_eq(text_at(notifications.message, "NewStateReason"), "test");
    ck_assert_str_eq(text_at(notifications.message, "OldStateValue"), "INSUFFICIENT_DATA");
    ck_assert_str_eq(text_at(notifications.message, "Region"), "US East (N. Virginia)");
    ck_assert_str_eq(text_at(notifications.message, "AlarmArn"), ALARM_ARN "web cpu");
    ck_assert_str_eq(text_at(notifications.message, "AlarmActions.1"), POLICY);
    ck_assert_str_eq(text_at(notifications.message, "Trigger.MetricName"), "CPUUtilization");
    ck_assert_str_eq(text_at(notifications.message, "Trigger.Statistic"), "AVERAGE");
    ck_assert_str_eq(text_at(notifications.message, "Trigger.StatisticType"), "Statistic");
    ck_assert_str_eq(text_at(notifications.message, "Trigger.Dimensions.0.value"), "web");
    ck_assert_str_eq(text_at(notifications.message, "Trigger.Dimensions.0.name"), "ServiceName");
    ck_assert_int_eq(number_at(notifications.message, "Trigger.Period"), 60);
    ck_assert_ptr_nonnull(strstr(text_at(notifications.message, "StateChangeTime"), "+0000"));
    change("DisableAlarmActions", "{\"AlarmNames\":[\"web cpu\",\"none\"]}");
    set_state("web cpu", "OK");
    change("EnableAlarmActions", "{\"AlarmNames\":[\"web cpu\"]}");
    read_notifications(&notifications);
    ck_assert_uint_eq(notifications.count, 2); /* The same message, read a second time. */
}

static const struct {
    const char *members;
    const char *notified; /* The only state that is published, or NULL. */
} action_lists[] = {
    {"\"OKActions\":[\"" TOPIC "\"]", "OK"},
    {"\"AlarmActions\":[\"" TOPIC "\"]", "ALARM"},
    {"\"InsufficientDataActions\":[\"" TOPIC "\"]", "INSUFFICIENT_DATA"},
    {"\"AlarmActions\":[\"" TOPIC "\"],\"ActionsEnabled\":false", NULL},
};

TEST(each_state_runs_its_own_actions, .rows = ROWS(action_lists))
{
    scope(notifications_fini) struct notifications notifications = {0};
    scope(text_free) char *alarm =
        mem_format("{\"AlarmName\":\"a\"," METRIC TERMS ",%s}", action_lists[_i].members);
    const char *notified = action_lists[_i].notified;

    make_topic();
    change("PutMetricAlarm", alarm);
    set_state("a", "ALARM");
    set_state("a", "OK");
    set_state("a", "INSUFFICIENT_DATA");
    read_notifications(&notifications);
    ck_assert_uint_eq(notifications.count, notified ? 1 : 0);
    if (notified)
        ck_assert_str_eq(text_at(notifications.message, "NewStateValue"), notified);
}

#define ALLOW(principal, more)                                                                     \
    "{\"Effect\":\"Allow\",\"Action\":\"SNS:Publish\",\"Resource\":\"" TOPIC                       \
    "\",\"Principal\":" principal more "}"
#define SERVICE(name)    "{\"Service\":\"" name ".amazonaws.com\"}"
#define WHEN(key, value) ",\"Condition\":{\"StringEquals\":{\"" key "\":\"" value "\"}}"

static const struct {
    const char *statement;
    unsigned level;
    bool is_allowed;
} topic_policies[] = {
    {ALLOW(SERVICE("cloudwatch"), WHEN("aws:SourceArn", ALARM_ARN "web cpu")), 5, true},
    {ALLOW(SERVICE("cloudwatch"), WHEN("aws:SourceArn", ALARM_ARN "other")), 5, false},
    {ALLOW("{\"AWS\":\"*\"}", WHEN("AWS:SourceOwner", "000000000000")), 5, true}, /* The default. */
    {ALLOW(SERVICE("events"), ""), 5, false},
    {ALLOW(SERVICE("events"), ""), 4, false},
};

TEST(a_topic_s_policy_applies_to_alarms_from_level_5, .rows = ROWS(topic_policies))
{
    scope(text_free) char *policy =
        mem_format("{\"Statement\":[%s]}", topic_policies[_i].statement);
    scope(inspection_free) Operator__Inspection *inspection = inspection_new("cluster");
    scope(notifications_fini) struct notifications notifications = {0};
    scope(settings_record_free) State__Settings *settings = NULL;
    scope(txn_abort) struct txn *txn = NULL;
    Ecs__MapEntry entry = ECS__MAP_ENTRY__INIT, *entries[] = {&entry};
    State__Topic topic = STATE__TOPIC__INIT;

    make_topic();
    change("PutMetricAlarm", full_alarm);
    entry.key = "Policy";
    entry.value = policy;
    topic.name = "ops";
    topic.attributes = entries;
    topic.n_attributes = 1;
    ck_assert_int_eq(env_write(world.env, &txn), 0);
    ck_assert_int_eq(table_put(txn, &topic_table, &topic), 0);
    ck_assert_int_eq(table_settings(txn, &settings), 0);
    settings->level = topic_policies[_i].level;
    ck_assert_int_eq(table_put_settings(txn, settings), 0);
    ck_assert_int_eq(
        inspect_alarm_rights(&(struct render){.txn = txn, .settings = settings}, inspection), 0);
    ck_assert_int_eq(inspection->n_findings == 0, topic_policies[_i].is_allowed);
    ck_assert_int_eq(txn_commit(steal(txn)), 0);

    set_state("web cpu", "ALARM");
    read_notifications(&notifications);
    ck_assert_uint_eq(notifications.count, topic_policies[_i].is_allowed || settings->level < 5);
}

TEST(history_has_what_happened)
{
    json_t *json, *data;

    world.time_ms = (uint64_t)time(NULL) * 1000; /* History is kept for two weeks. */
    put_alarm("other");
    change("PutMetricAlarm", full_alarm);
    set_state("web cpu", "ALARM"); /* There is no such topic. */
    change("DeleteAlarms", "{\"AlarmNames\":[\"web cpu\"]}");
    json = alarms_ok("DescribeAlarmHistory", "{\"AlarmName\":\"web cpu\"}");
    ck_assert_uint_eq(json_array_size(json_object_get(json, "AlarmHistoryItems")), 4);
    ck_assert_str_eq(text_at(json, "AlarmHistoryItems.0.HistorySummary"),
                     "Alarm \"web cpu\" deleted");
    ck_assert_str_eq(text_at(json, "AlarmHistoryItems.1.HistorySummary"),
                     "Failed to execute action " TOPIC);
    ck_assert_str_eq(text_at(json, "AlarmHistoryItems.2.HistorySummary"),
                     "Alarm updated from INSUFFICIENT_DATA to ALARM");
    data = json_loads(text_at(json, "AlarmHistoryItems.2.HistoryData"), 0, NULL);
    ck_assert_str_eq(text_at(data, "newState.stateReason"), "test");
    json_decref(data);
    json_decref(json);
    json =
        alarms_ok("DescribeAlarmHistory", "{\"ScanBy\":\"TimestampAscending\",\"MaxRecords\":1}");
    ck_assert_str_eq(text_at(json, "AlarmHistoryItems.0.AlarmName"), "other");
    data = json_pack("{ssssss}", "ScanBy", "TimestampAscending", "NextToken",
                     text_at(json, "NextToken"), "HistoryItemType", "StateUpdate");
    json_decref(json);
    {
        char *body = json_dumps(data, 0);

        json = alarms_ok("DescribeAlarmHistory", body);
        free(body);
    }
    ck_assert_uint_eq(json_array_size(json_object_get(json, "AlarmHistoryItems")), 1);
    ck_assert_ptr_null(json_object_get(json, "NextToken"));
    json_decref(data);
    json_decref(json);
}

TEST(history_is_limited_to_its_dates)
{
    static const struct {
        const char *member;
        int offset_s;
        size_t count;
    } rows[] = {
        {"StartDate", -60, 1}, {"StartDate", 60, 0}, {"EndDate", -60, 0}, {"EndDate", 60, 1}};
    long now_s = time(NULL);

    world.time_ms = (uint64_t)now_s * 1000;
    put_alarm("a");
    for (int i = 0; i < ROWS(rows); i++) {
        scope(text_free) char *body =
            mem_format("{\"%s\":%ld}", rows[i].member, now_s + rows[i].offset_s);
        json_t *json = alarms_ok("DescribeAlarmHistory", body);

        ck_assert_msg(count_at(json, "AlarmHistoryItems") == rows[i].count, "%s", body);
        json_decref(json);
    }
}

TEST(alarms_of_a_metric_are_filtered)
{
    static const struct {
        const char *members;
        size_t count;
    } rows[] = {
        {"\"Statistic\":\"Average\",\"Period\":60,\"Unit\":\"Count\"", 1},
        {"\"Statistic\":\"Sum\"", 0},
        {"\"ExtendedStatistic\":\"p99\"", 0},
        {"\"Period\":120", 0},
        {"\"Unit\":\"Bytes\"", 0},
    };

    change("PutMetricAlarm", "{\"AlarmName\":\"a\",\"Unit\":\"Count\"," METRIC TERMS "}");
    for (int i = 0; i < ROWS(rows); i++) {
        scope(text_free) char *body =
            mem_format("{\"Namespace\":\"App\",\"MetricName\":\"Depth\",%s}", rows[i].members);
        json_t *json = alarms_ok("DescribeAlarmsForMetric", body);

        ck_assert_msg(count_at(json, "MetricAlarms") == rows[i].count, "%s", body);
        json_decref(json);
    }
}

TEST(composite_alarms_follow_from_others)
{
    put_alarm("a");
    put_alarm("b");
    change("PutCompositeAlarm", "{\"AlarmName\":\"both\",\"AlarmRule\":\"ALARM(a) AND ALARM(b)\"}");
    change("PutCompositeAlarm", "{\"AlarmName\":\"above\",\"AlarmRule\":\"OK(both)\"}");
    expect_composite("both", "StateValue", "OK");
    expect_composite("both", "StateReason", "both was created and its alarm rule evaluates to OK");
    expect_composite("above", "StateValue", "ALARM");
    set_state("a", "ALARM");
    expect_composite("both", "StateValue", "OK");
    set_state("b", "ALARM");
    expect_composite("both", "StateValue", "ALARM");
    expect_composite("both", "StateReason", ALARM_ARN "b transitioned to ALARM at ");
    expect_composite("both", "StateReasonData", "triggeringAlarms");
    expect_composite("above", "StateValue", "OK");
    expect_refused("PutCompositeAlarm", "{\"AlarmName\":\"both\",\"AlarmRule\":\"ALARM(above)\"}",
                   "ValidationError", "creates a cycle");
    expect_refused("DeleteAlarms", "{\"AlarmNames\":[\"b\"]}", "ValidationError",
                   "Cannot delete b as there are composite alarm(s) depending on it.");
    expect_refused("DeleteAlarms", "{\"AlarmNames\":[\"both\",\"above\"]}", "ValidationError",
                   "only one composite alarm");
    change("DeleteAlarms", "{\"AlarmNames\":[\"above\"]}");
    change("DeleteAlarms", "{\"AlarmNames\":[\"both\",\"a\",\"b\",\"none\"]}");
}

TEST(alarms_are_found_by_each_filter)
{
    static const struct {
        const char *body, *first;
        size_t count;
    } rows[] = {
        {"{\"AlarmNamePrefix\":\"a\"}", "a1", 2},
        {"{\"AlarmNames\":[\"b\",\"none\"]}", "b", 1},
        {"{\"ActionPrefix\":\"arn:aws:sns:\"}", "web cpu", 1},
        {"{\"StateValue\":\"OK\"}", "b", 1},
    };
    json_t *json;
    char *body;

    put_alarm("a2");
    put_alarm("a1");
    put_alarm("b");
    set_state("b", "OK");
    change("PutMetricAlarm", full_alarm);
    change("PutCompositeAlarm", "{\"AlarmName\":\"a0\",\"AlarmRule\":\"OK(b)\"}");
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        json = alarms_ok("DescribeAlarms", rows[i].body);
        ck_assert_uint_eq(json_array_size(json_object_get(json, "MetricAlarms")), rows[i].count);
        ck_assert_str_eq(text_at(json, "MetricAlarms.0.AlarmName"), rows[i].first);
        ck_assert_uint_eq(json_array_size(json_object_get(json, "CompositeAlarms")), 0);
        json_decref(json);
    }
    json = alarms_ok("DescribeAlarms", "{\"MaxRecords\":4,\"AlarmTypes\":[\"MetricAlarm\","
                                       "\"CompositeAlarm\"]}");
    ck_assert_uint_eq(json_array_size(json_object_get(json, "MetricAlarms")), 4);
    body = mem_format("{\"AlarmTypes\":[\"MetricAlarm\",\"CompositeAlarm\"],\"NextToken\":\"%s\"}",
                      text_at(json, "NextToken"));
    json_decref(json);
    json = alarms_ok("DescribeAlarms", body);
    ck_assert_str_eq(text_at(json, "CompositeAlarms.0.AlarmName"), "a0");
    ck_assert_uint_eq(json_array_size(json_object_get(json, "MetricAlarms")), 0);
    ck_assert_ptr_null(json_object_get(json, "NextToken"));
    json_decref(json);
    free(body);
    json =
        alarms_ok("DescribeAlarmsForMetric",
                  "{\"Namespace\":\"AWS/ECS\",\"MetricName\":\"CPUUtilization\",\"Dimensions\":[{"
                  "\"Name\":\"ClusterName\",\"Value\":\"default\"},{\"Name\":\"ServiceName\","
                  "\"Value\":\"web\"}]}");
    ck_assert_str_eq(text_at(json, "MetricAlarms.0.AlarmName"), "web cpu");
    json_decref(json);
    json = alarms_ok("DescribeAlarmsForMetric",
                     "{\"Namespace\":\"AWS/ECS\",\"MetricName\":\"CPUUtilization\"}");
    ck_assert_uint_eq(json_array_size(json_object_get(json, "MetricAlarms")), 0);
    json_decref(json);
}

SUITE(.set_up = world_open, .tear_down = world_close);
