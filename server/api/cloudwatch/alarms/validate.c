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

static void check_alarm_name(struct check *check, const char *member, const char *name)
{
    if (!name || !*name || strlen(name) > LIMIT_NAME_CHARS)
        check_valid(check, "%s must have 1 to %u bytes.", member, LIMIT_NAME_CHARS);
}

/* Control characters are refused only when an alarm is put, so that older alarms with such names
 * can still be deleted. */
static void check_new_name(struct check *check, const char *name)
{
    check_alarm_name(check, "AlarmName", name);
    for (; name && *name; name++)
        if (iscntrl((unsigned char)*name))
            check_valid(check, "AlarmName can't contain ASCII control characters.");
}

static void check_names(struct check *check, size_t count, char *const *names)
{
    if (count > NAMES_MAX)
        check_valid(check, "AlarmNames must have at most %d members.", NAMES_MAX);
    for (size_t i = 0; i < count && !check->problem; i++)
        check_alarm_name(check, "An alarm name", names[i]);
}

static void check_description(struct check *check, const char *description)
{
    if (description && strlen(description) > DESCRIPTION_CHARS)
        check_valid(check, "AlarmDescription must have at most %d bytes.", DESCRIPTION_CHARS);
}

/* Refuse actions that Cais cannot perform, such as invoking a function or rebooting a machine. */
static void check_actions(struct check *check, const char *member, bool may_scale, size_t count,
                          char *const *arns)
{
    if (count > ACTIONS_MAX)
        check_valid(check, "%s must have at most %d members.", member, ACTIONS_MAX);
    for (size_t i = 0; i < count && !check->problem; i++)
        if (!alarm_action_is_topic(arns[i]) && !(may_scale && alarm_action_is_policy(arns[i])))
            check_valid(
                check,
                "The action " QUOTED
                " in %s is not supported by Cais: an action must be the ARN of an SNS topic%s.",
                arns[i], member, may_scale ? ", or of a scaling policy of an ECS service" : "");
}

#define CHECK_ACTIONS(check, request, may_scale)                                                   \
    do {                                                                                           \
        check_actions((check), "AlarmActions", (may_scale), (request)->n_alarm_actions,            \
                      (request)->alarm_actions);                                                   \
        check_actions((check), "OKActions", (may_scale), (request)->n_ok_actions,                  \
                      (request)->ok_actions);                                                      \
        check_actions((check), "InsufficientDataActions", (may_scale),                             \
                      (request)->n_insufficient_data_actions,                                      \
                      (request)->insufficient_data_actions);                                       \
    } while (0)

static bool is_among(const char *text, const char *const *known)
{
    while (*known && strcmp(text, *known) != 0)
        known++;
    return *known;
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
    if (request->statistic && !is_among(request->statistic, statistics))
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
static void check_evaluation(struct check *check, const Cloudwatch__PutMetricAlarmRequest *request)
{
    struct alarm_plan plan;
    uint64_t total_s;

    if (!request->has_evaluation_periods || request->evaluation_periods < 1)
        check_valid(check, "EvaluationPeriods is required and must be at least 1.");
    if (request->has_datapoints_to_alarm &&
        (request->datapoints_to_alarm < 1 ||
         request->datapoints_to_alarm > request->evaluation_periods))
        check_valid(check, "DatapointsToAlarm must be from 1 to EvaluationPeriods.");
    if (!request->has_threshold || !isfinite(request->threshold))
        check_valid(check, "Threshold is required and must be a finite number.");
    if (request->evaluate_low_sample_count_percentile &&
        !is_among(request->evaluate_low_sample_count_percentile,
                  (const char *const[]){"evaluate", "ignore", NULL}))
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

void validate_put_metric_alarm(struct check *check, const void *message)
{
    const Cloudwatch__PutMetricAlarmRequest *request = message;

    check_new_name(check, request->alarm_name);
    check_description(check, request->alarm_description);
    CHECK_ACTIONS(check, request, true);
    if (request->n_metrics > 0)
        check_expression_alarm(check, request);
    else
        check_single(check, request);
    check_evaluation(check, request);
    check_plain_tags(check, request->n_tags, request->tags);
}

/* ---- PutCompositeAlarm */

void validate_put_composite_alarm(struct check *check, const void *message)
{
    const Cloudwatch__PutCompositeAlarmRequest *request = message;
    struct alarm_rule *rule = NULL;
    const char *error = "it is missing";

    check_new_name(check, request->alarm_name);
    check_description(check, request->alarm_description);
    CHECK_ACTIONS(check, request, false);
    if (!request->alarm_rule || alarm_rule_parse(request->alarm_rule, &rule, &error) != 0)
        check_valid(check, "AlarmRule is not valid: %s.", error);
    alarm_rule_free(rule);
    check_plain_tags(check, request->n_tags, request->tags);
}

/* ---- other write operations */

void validate_alarm_names(struct check *check, const void *message)
{
    /* All requests that contain only alarm names have the same layout. */
    const Cloudwatch__DeleteAlarmsRequest *request = message;

    if (request->n_alarm_names == 0)
        check_valid(check, "AlarmNames is required.");
    check_names(check, request->n_alarm_names, request->alarm_names);
}

void validate_set_alarm_state(struct check *check, const void *message)
{
    const Cloudwatch__SetAlarmStateRequest *request = message;
    const char *data = request->state_reason_data;
    State__AlarmState state;
    json_t *json = data && *data ? json_loads(data, 0, NULL) : NULL;

    check_alarm_name(check, "AlarmName", request->alarm_name);
    if (!alarm_state_read(request->state_value, &state))
        check_valid(check, "StateValue must be OK, ALARM or INSUFFICIENT_DATA.");
    if (!request->state_reason || strlen(request->state_reason) > REASON_CHARS)
        check_valid(check, "StateReason is required and must have at most %d bytes.", REASON_CHARS);
    if (data && strlen(data) > REASON_DATA_CHARS)
        check_valid(check, "StateReasonData must have at most %d bytes.", REASON_DATA_CHARS);
    if (data && *data && !json)
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_SERIALIZATION,
                     "StateReasonData was not syntactically valid JSON.");
    json_decref(json);
}

void validate_tag_alarm(struct check *check, const void *message)
{
    const Cloudwatch__TagResourceRequest *request = message;

    if (!request->resource_arn)
        check_valid(check, "ResourceARN is required.");
    check_plain_tags(check, request->n_tags, request->tags);
}

void validate_untag_alarm(struct check *check, const void *message)
{
    const Cloudwatch__UntagResourceRequest *request = message;

    if (!request->resource_arn)
        check_valid(check, "ResourceARN is required.");
    check_count(check, "TagKeys", request->n_tag_keys, LIMIT_TAGS);
}

/* ---- read operations */

static void check_records(struct check *check, bool has, int32_t max_records)
{
    if (has && (max_records < 1 || max_records > RECORDS_MAX))
        check_valid(check, "MaxRecords must be from 1 to %d.", RECORDS_MAX);
}

static void check_types(struct check *check, size_t count, char *const *types)
{
    static const char *const known[] = {ALARM_METRIC_TYPE, ALARM_COMPOSITE_TYPE, NULL};

    for (size_t i = 0; i < count; i++)
        if (!is_among(types[i], known))
            check_valid(check, "AlarmTypes must contain only MetricAlarm and CompositeAlarm.");
}

void validate_describe_alarms(struct check *check, const void *message)
{
    const Cloudwatch__DescribeAlarmsRequest *request = message;
    State__AlarmState state;

    check_names(check, request->n_alarm_names, request->alarm_names);
    check_types(check, request->n_alarm_types, request->alarm_types);
    check_records(check, request->has_max_records, request->max_records);
    if (request->n_alarm_names > 0 && request->alarm_name_prefix)
        check_valid(check, "AlarmNamePrefix and AlarmNames cannot be used in the same request.");
    if (request->state_value && !alarm_state_read(request->state_value, &state))
        check_valid(check, "StateValue must be OK, ALARM or INSUFFICIENT_DATA.");
}

void validate_describe_alarms_for_metric(struct check *check, const void *message)
{
    const Cloudwatch__DescribeAlarmsForMetricRequest *request = message;

    if (!request->metric_name || !request->namespace_)
        check_valid(check, "MetricName and Namespace are required.");
    check_dimensions(check, "", request->n_dimensions, request->dimensions);
}

void validate_describe_alarm_history(struct check *check, const void *message)
{
    const Cloudwatch__DescribeAlarmHistoryRequest *request = message;

    check_types(check, request->n_alarm_types, request->alarm_types);
    check_records(check, request->has_max_records, request->max_records);
    if (request->history_item_type &&
        !is_among(request->history_item_type,
                  (const char *const[]){"ConfigurationUpdate", "StateUpdate", "Action", NULL}))
        check_valid(check, "HistoryItemType must be ConfigurationUpdate, StateUpdate or Action.");
    if (request->scan_by &&
        !is_among(request->scan_by,
                  (const char *const[]){"TimestampDescending", "TimestampAscending", NULL}))
        check_valid(check, "ScanBy must be TimestampDescending or TimestampAscending.");
}

void validate_list_tags_of_alarm(struct check *check, const void *message)
{
    if (!((const Cloudwatch__ListTagsForResourceRequest *)message)->resource_arn)
        check_valid(check, "ResourceARN is required.");
}
