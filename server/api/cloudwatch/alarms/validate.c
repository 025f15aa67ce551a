/* Validates alarm requests (cloudwatch.proto). */
#include <ctype.h>
#include <jansson.h>
#include <math.h>
#include <string.h>

#include "proto/limits/ecs.h"
#include "server/api/cloudwatch/alarms/names.h"
#include "server/api/cloudwatch/alarms/plan.h"
#include "server/api/cloudwatch/alarms/rule.h"
#include "server/api/cloudwatch/api.h"
#include "server/api/cloudwatch/metric.h"
#include "server/api/cloudwatch/query.h"
#include "server/base/text.h"

enum { /* As in CloudWatch. */
       DESCRIPTION_CHARS = 1024,
       ACTIONS_MAX = 5,
       METRICS_MAX = 10,
       NAMES_MAX = 100,
       RECORDS_MAX = 100,
       REASON_CHARS = 1023,
       REASON_DATA_CHARS = 4000,
       MINUTE_S = 60,
       HOUR_S = 60 * MINUTE_S,
       DAY_S = 24 * HOUR_S,
};

#define check_valid(check, ...)                                                                    \
    check_refuse((check), COMMAND__ERROR_CODE__ERROR_VALIDATION, __VA_ARGS__)

/* ---- members shared by several requests */

static void check_listed_name(struct check *check, const char *name)
{
    if (!*name || strlen(name) > LIMIT_NAME_CHARS)
        check_valid(check, "An alarm name must have 1 to %u bytes.", LIMIT_NAME_CHARS);
}

/* Control characters are refused only when an alarm is put, so that older alarms with such names
 * can still be deleted. */
static void check_new_name(struct check *check, const char *name)
{
    for (; name && *name; name++)
        if (iscntrl((unsigned char)*name))
            check_valid(check, "AlarmName can't contain ASCII control characters.");
}

static bool is_topic_or_policy(const char *arn)
{
    return alarm_action_is_topic(arn) || alarm_action_is_policy(arn);
}

/* Refuse actions that Cais cannot perform, such as invoking a function or rebooting a machine. */
#define BAD_ACTION                                                                                 \
    "The action {value} in {name} is not supported by Cais: an action must be the ARN of an SNS "  \
    "topic"
#define ACTIONS(field)                                                                             \
    {field, .max = ACTIONS_MAX, .error = "{name} must have at most {max} members."},               \
        {field, .only = "PutCompositeAlarm", .valid = alarm_action_is_topic,                       \
         .error = BAD_ACTION "."},                                                                 \
    {                                                                                              \
        field, .valid = is_topic_or_policy,                                                        \
               .error = BAD_ACTION ", or of a scaling policy of an ECS service."                   \
    }

/* ---- PutMetricAlarm */

static void check_alarm_period(struct check *check, int32_t period)
{
    if (period != 10 && period != 20 && period != 30 && (period < 1 || period % MINUTE_S != 0))
        check_valid(check, "Period must be 10, 20, 30 or a multiple of 60 seconds.");
}

static void check_single(struct check *check, const Cloudwatch__PutMetricAlarmRequest *request)
{
    static const char *const statistics[] = {"SampleCount", "Average", "Sum",
                                             "Minimum",     "Maximum", NULL};

    if (!request->metric_name || !request->namespace_)
        check_valid(check, "An alarm must have a MetricName and a Namespace, or Metrics.");
    if (!request->statistic == !request->extended_statistic)
        check_valid(check, "An alarm must have exactly one of Statistic and ExtendedStatistic.");
    if (request->statistic && !text_in_list(request->statistic, statistics))
        check_valid(check,
                    "Statistic " QUOTED
                    " must be one of SampleCount, Average, Sum, Minimum and Maximum.",
                    request->statistic);
    if (request->extended_statistic && alarm_percentile(request->extended_statistic) < 0)
        check_valid(check,
                    "ExtendedStatistic " QUOTED
                    " is not supported: it must be a percentile from p0 to p100.",
                    request->extended_statistic);
    if (!request->has_period)
        check_valid(check, "Period is required.");
    check_alarm_period(check, request->period);
    check_metric_namespace(check, request->namespace_);
    check_metric_name(check, "", request->metric_name);
    check_dimensions(check, "", request->n_dimensions, request->dimensions);
    check_unit(check, "", request->unit);
}

/* Exactly one query must return data, and all metrics must have the same period. */
static void check_queries(struct check *check, const Cloudwatch__PutMetricAlarmRequest *request)
{
    const struct metric_queries queries = {request->metrics, request->n_metrics};
    size_t returned = 0, metrics = 0;
    int32_t period = 0;

    check_metric_queries(check, "Metrics", queries);
    for (size_t i = 0; i < queries.count && !check->problem; i++) {
        const Cloudwatch__MetricStat *stat = queries.items[i]->metric_stat;

        returned += metric_query_is_returned(queries.items[i]);
        metrics += stat != NULL;
        if (!stat)
            continue;
        check_alarm_period(check, stat->period);
        if (period && stat->period != period)
            check_valid(check, "All metrics of an alarm must have the same Period.");
        period = stat->period;
    }
    if (returned != 1)
        check_valid(check, "Exactly one element of the metrics list should return data.");
    if (metrics == 0 || metrics > METRICS_MAX)
        check_valid(check, "Metrics must contain 1 to %d metrics, not counting expressions.",
                    METRICS_MAX);
}

static void check_expression_alarm(struct check *check,
                                   const Cloudwatch__PutMetricAlarmRequest *request)
{
    if (request->metric_name || request->namespace_ || request->statistic ||
        request->extended_statistic || request->has_period || request->n_dimensions > 0 ||
        request->unit)
        check_valid(check, "An alarm with Metrics must not also have MetricName, Namespace, "
                           "Dimensions, Period, Unit, Statistic or ExtendedStatistic.");
    check_queries(check, request);
}

/* Check the evaluation settings, including the total time range that they cover. */
static void check_evaluation(struct check *check, const void *message)
{
    const Cloudwatch__PutMetricAlarmRequest *request = message;
    struct alarm_plan plan;
    uint64_t total_s;

    if (request->has_datapoints_to_alarm &&
        (request->datapoints_to_alarm < 1 ||
         request->datapoints_to_alarm > request->evaluation_periods))
        check_valid(check, "DatapointsToAlarm must be from 1 to EvaluationPeriods.");
    if (!request->has_threshold || !isfinite(request->threshold))
        check_valid(check, "Threshold is required and must be a finite number.");
    if (request->evaluate_low_sample_count_percentile &&
        !text_in_list(request->evaluate_low_sample_count_percentile, CHOICES("evaluate", "ignore")))
        check_valid(check, "EvaluateLowSampleCountPercentile must be evaluate or ignore.");
    if (check->problem)
        return;
    if (!alarm_plan_read(request, &plan)) {
        check_valid(
            check,
            "ComparisonOperator must be GreaterThanThreshold, GreaterThanOrEqualToThreshold, "
            "LessThanThreshold or LessThanOrEqualToThreshold; TreatMissingData must be missing, "
            "ignore, breaching or notBreaching.");
        return;
    }
    total_s = plan.period_ms / 1000 * plan.terms.periods;
    if (total_s > DAY_S && (plan.period_ms / 1000 < HOUR_S || total_s > 7 * DAY_S))
        check_valid(check, "Metrics cannot be checked across more than a day (EvaluationPeriods * "
                           "Period must be <= 86400), or a week with a Period of an hour or more.");
}

static void check_metric_alarm(struct check *check, const void *message)
{
    const Cloudwatch__PutMetricAlarmRequest *request = message;

    if (request->n_metrics > 0)
        check_expression_alarm(check, request);
    else
        check_single(check, request);
}

/* ---- PutCompositeAlarm */

static void check_alarm_rule(struct check *check, const char *text)
{
    struct alarm_rule *rule = NULL;
    const char *error = "it is missing";

    if (!text || alarm_rule_parse(text, &rule, &error) != 0)
        check_valid(check, "AlarmRule is not valid: %s.", error);
    alarm_rule_free(rule);
}

/* ---- other operations */

static void check_reason_data(struct check *check, const char *data)
{
    json_t *json = data && *data ? json_loads(data, 0, NULL) : NULL;

    if (data && *data && !json)
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_SERIALIZATION,
                     "StateReasonData was not syntactically valid JSON.");
    json_decref(json);
}

static void check_name_filters(struct check *check, const void *message)
{
    const Cloudwatch__DescribeAlarmsRequest *request = message;

    if (request->n_alarm_names > 0 && request->alarm_name_prefix)
        check_valid(check, "AlarmNamePrefix and AlarmNames cannot be used in the same request.");
}

static void check_metric_filter(struct check *check, const void *message)
{
    const Cloudwatch__DescribeAlarmsForMetricRequest *request = message;

    if (!request->metric_name || !request->namespace_)
        check_valid(check, "MetricName and Namespace are required.");
    check_dimensions(check, "", request->n_dimensions, request->dimensions);
}

#define BAD_STATE "StateValue must be OK, ALARM or INSUFFICIENT_DATA."

const struct field_rule alarm_rules[] = {
    {"alarm_name", .except = "DescribeAlarmHistory", .required = true, .max = LIMIT_NAME_CHARS,
     .error = "AlarmName must have 1 to {max} bytes."},
    {"alarm_name", .only = "PutMetricAlarm PutCompositeAlarm", .text = check_new_name},
    {"alarm_description", .max = DESCRIPTION_CHARS,
     .error = "AlarmDescription must have at most {max} bytes."},
    ACTIONS("alarm_actions"),
    ACTIONS("ok_actions"),
    ACTIONS("insufficient_data_actions"),
    {.only = "PutMetricAlarm", .check = check_metric_alarm},
    {"evaluation_periods", .present = true, .min = 1, .max = INT32_MAX,
     .error = "EvaluationPeriods is required and must be at least 1."},
    {.only = "PutMetricAlarm", .check = check_evaluation},
    {"alarm_rule", .text = check_alarm_rule},
    {"alarm_names", .except = "DescribeAlarms", .required = true,
     .error = "AlarmNames is required."},
    {"alarm_names", .max = NAMES_MAX, .error = "AlarmNames must have at most {max} members.",
     .text = check_listed_name},
    {"alarm_types", .choices = CHOICES(ALARM_METRIC_TYPE, ALARM_COMPOSITE_TYPE),
     .error = "AlarmTypes must contain only MetricAlarm and CompositeAlarm."},
    {"max_records", .min = 1, .max = RECORDS_MAX, .error = "MaxRecords must be from 1 to {max}."},
    {.only = "DescribeAlarms", .check = check_name_filters},
    {.only = "DescribeAlarmsForMetric", .check = check_metric_filter},
    {"state_value", .only = "SetAlarmState", .required = true, .error = BAD_STATE},
    {"state_value", .choices = CHOICES("OK", "ALARM", "INSUFFICIENT_DATA"), .error = BAD_STATE},
    {"state_reason", .present = true, .max = REASON_CHARS,
     .error = "StateReason is required and must have at most {max} bytes."},
    {"state_reason_data", .max = REASON_DATA_CHARS,
     .error = "StateReasonData must have at most {max} bytes.", .text = check_reason_data},
    {"history_item_type", .choices = CHOICES("ConfigurationUpdate", "StateUpdate", "Action"),
     .error = "HistoryItemType must be ConfigurationUpdate, StateUpdate or Action."},
    {"scan_by", .only = "DescribeAlarmHistory",
     .choices = CHOICES("TimestampDescending", "TimestampAscending"),
     .error = "ScanBy must be TimestampDescending or TimestampAscending."},
    {"resource_arn", .present = true, .error = "ResourceARN is required."},
    {"tags", .tags = true},
    {"tag_keys", .max = LIMIT_TAGS},
    {0},
};
