#include "server/api/cloudwatch/alarms/text.h"

#include <ctype.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/json.h"
#include "server/api/cloudwatch/alarms/names.h"
#include "server/base/date.h"
#include "server/base/mem.h"

enum {
    SECOND_MS = 1000,
    DAY_S = 24 * 60 * 60,
    /* Points listed in StateReason (at most 1,023 characters) and, below, in StateReasonData (at
     * most 4,000). */
    POINTS_IN_REASON = 10,
    POINTS_IN_DATA = 20,
    /* The rest of a subject's 100 characters is for the state and the region. */
    SUBJECT_NAME_CHARS = 63,
};

/* ---- numbers and times */

/* Format a number as Java does: always with a fraction, and with no more digits than needed. */
static void append_number(struct buffer *out, double value)
{
    char text[40];

    snprintf(text, sizeof text, "%.15g", value);
    if (strtod(text, NULL) != value)
        snprintf(text, sizeof text, "%.17g", value);
    buffer_append_text(out, isfinite(value) ? text : "0");
    if (!strpbrk(text, ".en"))
        buffer_append_text(out, ".0");
}

struct clock {
    struct date date;
    unsigned hour, minute, second, ms;
};

static struct clock clock_of(uint64_t at_ms)
{
    uint64_t s = at_ms / SECOND_MS;

    return (struct clock){.date = date_of((int64_t)(s / DAY_S)),
                          .hour = (unsigned)(s % DAY_S / 3600),
                          .minute = (unsigned)(s / 60 % 60),
                          .second = (unsigned)(s % 60),
                          .ms = (unsigned)(at_ms % SECOND_MS)};
}

static void append_time(struct buffer *out, uint64_t at_ms)
{
    struct clock at = clock_of(at_ms);

    buffer_append_format(out, "\"%04d-%02d-%02dT%02u:%02u:%02u.%03u+0000\"", at.date.year,
                         at.date.month, at.date.day, at.hour, at.minute, at.second, at.ms);
}

/* Append a value and the start of its period: "83.5 (24/12/26 08:00:00)". */
static void append_point(struct buffer *out, const struct alarm_point *point)
{
    struct clock at = clock_of(point->at_ms);

    append_number(out, point->value);
    buffer_append_format(out, " (%02d/%02d/%02d %02u:%02u:%02u)", at.date.day, at.date.month,
                         at.date.year % 100, at.hour, at.minute, at.second);
}

/* ---- reasons */

static const char *plural(unsigned count)
{
    return count == 1 ? "" : "s";
}

static const char *were(unsigned count)
{
    return count == 1 ? "was" : "were";
}

/* List the newest points that justify the state: those that breach, or those that do not. */
static void append_points(struct buffer *out, const struct alarm_plan *plan,
                          const struct alarm_point *points, const struct alarm_verdict *verdict,
                          bool breaching)
{
    unsigned seen = 0, listed = 0;

    buffer_append_text(out, " [");
    for (size_t i = 0; i < plan->range && seen < verdict->evaluated && listed < POINTS_IN_REASON;
         i++) {
        if (!points[i].is_present)
            continue;
        seen++;
        if (alarm_breaches(&plan->terms, points[i].value) != breaching)
            continue;
        buffer_append_text(out, listed++ ? ", " : "");
        append_point(out, &points[i]);
    }
    buffer_append_text(out, "]");
}

/* Append "2 out of the last 3 datapoints [...] were greater than the threshold (80.0) (minimum
 * ...)". The minimum is mentioned only for alarms that set DatapointsToAlarm. */
static void append_crossing(struct buffer *out, const Cloudwatch__PutMetricAlarmRequest *alarm,
                            const struct alarm_plan *plan, const struct alarm_point *points,
                            const struct alarm_verdict *verdict)
{
    const struct alarm_terms *terms = &plan->terms;
    bool breaching = verdict->state == STATE__ALARM_STATE__ALARM_ALARM
                         ? verdict->breaching > 0
                         : verdict->breaching == verdict->evaluated;
    unsigned count = breaching ? verdict->breaching : verdict->evaluated - verdict->breaching;
    bool is_m_of_n = alarm->has_datapoints_to_alarm && verdict->filled == 0;

    if (is_m_of_n)
        buffer_append_format(out, "%u out of the last %u datapoints", count, verdict->evaluated);
    else
        buffer_append_format(out, "%u datapoint%s", count, plural(count));
    append_points(out, plan, points, verdict, breaching);
    buffer_append_format(out, " %s %s%s the threshold (", were(count), breaching ? "" : "not ",
                         alarm_comparison_words(terms->comparison));
    append_number(out, terms->threshold);
    buffer_append_text(out, ")");
    if (is_m_of_n) {
        unsigned minimum = breaching ? terms->needed : terms->periods - terms->needed + 1;

        buffer_append_format(out, " (minimum %u datapoint%s for %s transition)", minimum,
                             plural(minimum), breaching ? "OK -> ALARM" : "ALARM -> OK");
    }
}

void alarm_reason(const Cloudwatch__PutMetricAlarmRequest *alarm, const struct alarm_plan *plan,
                  const struct alarm_point *points, const struct alarm_verdict *verdict,
                  struct buffer *out)
{
    unsigned periods = plan->terms.periods, filled = verdict->filled;

    if (verdict->state == STATE__ALARM_STATE__ALARM_INSUFFICIENT_DATA) {
        buffer_append_format(out, "Insufficient Data: %u datapoint%s %s unknown.", periods,
                             plural(periods), were(periods));
        return;
    }
    buffer_append_text(out, "Threshold Crossed: ");
    if (verdict->evaluated == 0)
        buffer_append_format(out, "no datapoints were received for %u period%s", periods,
                             plural(periods));
    else
        append_crossing(out, alarm, plan, points, verdict);
    if (filled > 0)
        buffer_append_format(
            out, " and %u missing datapoint%s %s treated as [%s]", filled, plural(filled),
            were(filled), plan->terms.missing == MISSING_BREACHES ? "Breaching" : "NonBreaching");
    buffer_append_text(out, ".");
}

/* Collect the indexes of the points to report, newest first, and return their count. */
static size_t reported_points(const struct alarm_plan *plan, const struct alarm_point *points,
                              size_t indexes[POINTS_IN_DATA])
{
    size_t count = 0;

    for (size_t i = 0; i < plan->range && count < plan->terms.periods && count < POINTS_IN_DATA;
         i++)
        if (points[i].is_present)
            indexes[count++] = i;
    return count;
}

static void append_evaluated(struct buffer *out, const struct alarm_plan *plan,
                             const struct alarm_point *points)
{
    size_t count = plan->terms.periods < POINTS_IN_DATA ? plan->terms.periods : POINTS_IN_DATA;

    buffer_append_text(out, ",\"evaluatedDatapoints\":[");
    for (size_t i = 0; i < count; i++) {
        buffer_append_text(out, i ? ",{\"timestamp\":" : "{\"timestamp\":");
        append_time(out, points[i].at_ms);
        if (points[i].is_present) {
            buffer_append_text(out, ",\"sampleCount\":");
            append_number(out, points[i].samples);
            buffer_append_text(out, ",\"value\":");
            append_number(out, points[i].value);
        }
        buffer_append_text(out, "}");
    }
    buffer_append_text(out, "]");
}

void alarm_reason_data(const Cloudwatch__PutMetricAlarmRequest *alarm,
                       const struct alarm_plan *plan, const struct alarm_point *points,
                       uint64_t now_ms, struct buffer *out)
{
    const char *statistic = alarm->statistic ? alarm->statistic : alarm->extended_statistic;
    size_t indexes[POINTS_IN_DATA], count = reported_points(plan, points, indexes);

    buffer_append_text(out, "{\"version\":\"1.0\",\"queryDate\":");
    append_time(out, now_ms);
    if (count > 0) {
        buffer_append_text(out, ",\"startDate\":");
        append_time(out, points[indexes[count - 1]].at_ms);
    }
    if (alarm->unit) {
        buffer_append_text(out, ",\"unit\":");
        json_print_text(alarm->unit, out);
    }
    if (statistic) {
        buffer_append_text(out, ",\"statistic\":");
        json_print_text(statistic, out);
    }
    buffer_append_format(out, ",\"period\":%llu,\"recentDatapoints\":[",
                         (unsigned long long)(plan->period_ms / SECOND_MS));
    for (size_t i = count; i > 0; i--) {
        append_number(out, points[indexes[i - 1]].value);
        buffer_append_text(out, i > 1 ? "," : "");
    }
    buffer_append_text(out, "],\"threshold\":");
    append_number(out, plan->terms.threshold);
    append_evaluated(out, plan, points);
    buffer_append_text(out, "}");
}

/* Append a time in the form "Friday 24 July, 2020 14:31:38 UTC". */
static void append_long_time(struct buffer *out, uint64_t at_ms)
{
    static const char *const days[] = {"Sunday",   "Monday", "Tuesday", "Wednesday",
                                       "Thursday", "Friday", "Saturday"};
    static const char *const months[] = {"January",   "February", "March",    "April",
                                         "May",       "June",     "July",     "August",
                                         "September", "October",  "November", "December"};
    struct clock at = clock_of(at_ms);

    buffer_append_format(out, "%s %02d %s, %d %02u:%02u:%02u UTC", days[at.date.weekday],
                         at.date.day, months[at.date.month - 1], at.date.year, at.hour, at.minute,
                         at.second);
}

void alarm_rule_reason(const State__Settings *settings, const State__Alarm *alarm,
                       enum alarm_cause cause, State__AlarmState state, const State__Alarm *child,
                       struct buffer *out)
{
    bool by_child = cause == ALARM_CHILD_CHANGED && child;
    scope(text_free) char *arn = alarm_arn(settings, by_child ? child->name : alarm->name);

    buffer_append_text(out, arn);
    if (!by_child) {
        buffer_append_format(out, " was %s and its alarm rule evaluates to %s",
                             cause == ALARM_CREATED ? "created" : "updated",
                             alarm_state_name(state));
        return;
    }
    buffer_append_format(out, " transitioned to %s at ", alarm_state_name(child->state));
    append_long_time(out, child->state_ms);
}

void alarm_rule_reason_data(const State__Settings *settings, const State__Alarm *child,
                            struct buffer *out)
{
    scope(text_free) char *arn = alarm_arn(settings, child->name);

    buffer_append_text(out, "{\"triggeringAlarms\":[{\"arn\":");
    json_print_text(arn, out);
    buffer_append_format(
        out, ",\"state\":{\"value\":\"%s\",\"timestamp\":", alarm_state_name(child->state));
    append_time(out, child->state_ms);
    buffer_append_text(out, "}}]}");
}

/* ---- messages to topics */

/* Return the name that AWS uses for a region in notifications, or the region's code if it is
 * unknown. */
static const char *region_name(const char *region)
{
    static const char *const names[][2] = {
        {"us-east-1", "US East (N. Virginia)"},
        {"us-east-2", "US East (Ohio)"},
        {"us-west-1", "US West (N. California)"},
        {"us-west-2", "US West (Oregon)"},
        {"ca-central-1", "Canada (Central)"},
        {"eu-central-1", "EU (Frankfurt)"},
        {"eu-west-1", "EU (Ireland)"},
        {"eu-west-2", "EU (London)"},
        {"eu-west-3", "EU (Paris)"},
        {"eu-north-1", "EU (Stockholm)"},
        {"ap-south-1", "Asia Pacific (Mumbai)"},
        {"ap-southeast-1", "Asia Pacific (Singapore)"},
        {"ap-northeast-1", "Asia Pacific (Tokyo)"},
        {"ap-southeast-2", "Asia Pacific (Sydney)"},
        {"sa-east-1", "South America (Sao Paulo)"},
    };

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strcmp(names[i][0], region) == 0)
            return names[i][1];
    return region;
}

/* Return how many bytes of the name fit into a subject, without splitting a UTF-8 character. */
static size_t subject_name_len(const char *name)
{
    size_t len = strlen(name);

    if (len <= SUBJECT_NAME_CHARS)
        return len;
    len = SUBJECT_NAME_CHARS;
    while (len > 0 && ((unsigned char)name[len] & 0xc0) == 0x80)
        len--;
    return len;
}

void alarm_subject(const State__Settings *settings, const State__Alarm *alarm, struct buffer *out)
{
    size_t len = subject_name_len(alarm->name);

    buffer_append_format(out, "%s: \"%.*s%s\" in %s", alarm_state_name(alarm->state), (int)len,
                         alarm->name, alarm->name[len] ? "..." : "", region_name(settings->region));
}

/* Append a string member and a comma. NULL becomes null. */
static void append_member(struct buffer *out, const char *name, const char *value)
{
    buffer_append_format(out, "\"%s\":", name);
    if (value)
        json_print_text(value, out);
    else
        buffer_append_text(out, "null");
    buffer_append_text(out, ",");
}

static void append_list(struct buffer *out, const char *name, struct alarm_actions actions)
{
    buffer_append_format(out, "\"%s\":[", name);
    for (size_t i = 0; i < actions.count; i++) {
        buffer_append_text(out, i ? "," : "");
        json_print_text(actions.arns[i], out);
    }
    buffer_append_text(out, "],");
}

/* Here "SampleCount" is written as SAMPLE_COUNT. */
static void append_statistic(struct buffer *out, const char *statistic)
{
    buffer_append_text(out, "\"StatisticType\":\"Statistic\",\"Statistic\":\"");
    for (const char *at = statistic; *at; at++)
        buffer_append_format(out, "%s%c", at > statistic && isupper((unsigned char)*at) ? "_" : "",
                             toupper((unsigned char)*at));
    buffer_append_text(out, "\",");
}

static void append_metric(struct buffer *out, const Cloudwatch__PutMetricAlarmRequest *metric)
{
    append_member(out, "MetricName", metric->metric_name);
    append_member(out, "Namespace", metric->namespace_);
    if (metric->statistic) {
        append_statistic(out, metric->statistic);
    } else {
        append_member(out, "StatisticType", "ExtendedStatistic");
        append_member(out, "ExtendedStatistic", metric->extended_statistic);
    }
    append_member(out, "Unit", metric->unit);
    buffer_append_text(out, "\"Dimensions\":[");
    for (size_t i = 0; i < metric->n_dimensions; i++) {
        buffer_append_text(out, i ? ",{\"value\":" : "{\"value\":");
        json_print_text(metric->dimensions[i]->value, out);
        buffer_append_text(out, ",\"name\":");
        json_print_text(metric->dimensions[i]->name, out);
        buffer_append_text(out, "}");
    }
    buffer_append_text(out, "],");
}

/* Append the queries of an expression alarm, as the request specified them. */
static void append_queries(struct buffer *out, const Cloudwatch__PutMetricAlarmRequest *metric)
{
    buffer_append_text(out, "\"Metrics\":[");
    for (size_t i = 0; i < metric->n_metrics; i++) {
        buffer_append_text(out, i ? "," : "");
        json_print(&metric->metrics[i]->base, out);
    }
    buffer_append_text(out, "],");
}

static void append_trigger(struct buffer *out, const Cloudwatch__PutMetricAlarmRequest *metric)
{
    const char *missing = metric->treat_missing_data;
    const char *low = metric->evaluate_low_sample_count_percentile;

    buffer_append_text(out, "\"Trigger\":{");
    if (metric->n_metrics > 0)
        append_queries(out, metric);
    else
        append_metric(out, metric);
    if (metric->has_period)
        buffer_append_format(out, "\"Period\":%d,", metric->period);
    buffer_append_format(out, "\"EvaluationPeriods\":%d,", metric->evaluation_periods);
    if (metric->has_datapoints_to_alarm)
        buffer_append_format(out, "\"DatapointsToAlarm\":%d,", metric->datapoints_to_alarm);
    append_member(out, "ComparisonOperator", metric->comparison_operator);
    buffer_append_text(out, "\"Threshold\":");
    append_number(out, metric->threshold);
    buffer_append_text(out, ",");
    append_member(out, "TreatMissingData", missing ? missing : "");
    append_member(out, "EvaluateLowSampleCountPercentile", low ? low : "");
    out->len--; /* Remove the trailing comma. */
    buffer_append_text(out, "}");
}

void alarm_message(const State__Settings *settings, const struct alarm_change *change,
                   struct buffer *out)
{
    const State__Alarm *alarm = change->alarm;
    scope(text_free) char *arn = alarm_arn(settings, alarm->name);

    buffer_append_text(out, "{");
    append_member(out, "AlarmName", alarm->name);
    append_member(out, "AlarmDescription", alarm_description(alarm));
    append_member(out, "AWSAccountId", settings->account);
    buffer_append_text(out, "\"AlarmConfigurationUpdatedTimestamp\":");
    append_time(out, alarm->put_ms);
    buffer_append_text(out, ",");
    if (alarm->composite)
        append_member(out, "AlarmRule", alarm->composite->alarm_rule);
    append_member(out, "NewStateValue", alarm_state_name(alarm->state));
    append_member(out, "NewStateReason", alarm->reason);
    buffer_append_text(out, "\"StateChangeTime\":");
    append_time(out, alarm->state_ms);
    buffer_append_text(out, ",");
    append_member(out, "Region", region_name(settings->region));
    append_member(out, "AlarmArn", arn);
    append_member(out, "OldStateValue", alarm_state_name(change->old_state));
    append_list(out, "OKActions", alarm_actions_of(alarm, STATE__ALARM_STATE__ALARM_OK));
    append_list(out, "AlarmActions", alarm_actions_of(alarm, STATE__ALARM_STATE__ALARM_ALARM));
    append_list(out, "InsufficientDataActions",
                alarm_actions_of(alarm, STATE__ALARM_STATE__ALARM_INSUFFICIENT_DATA));
    if (alarm->metric)
        append_trigger(out, alarm->metric);
    else
        out->len--; /* Remove the trailing comma. */
    buffer_append_text(out, "}");
}

/* ---- history */

/* `data` is JSON and is inserted verbatim. */
static void append_state(struct buffer *out, const char *name, State__AlarmState state,
                         const char *reason, const char *data)
{
    buffer_append_format(out, ",\"%s\":{\"stateValue\":\"%s\",\"stateReason\":", name,
                         alarm_state_name(state));
    json_print_text(reason, out);
    if (data && *data)
        buffer_append_format(out, ",\"stateReasonData\":%s", data);
    buffer_append_text(out, "}");
}

void alarm_history_data(const struct alarm_change *change, struct buffer *out)
{
    buffer_append_text(out, "{\"version\":\"1.0\"");
    append_state(out, "oldState", change->old_state, change->old_reason, change->old_reason_data);
    append_state(out, "newState", change->alarm->state, change->alarm->reason,
                 change->alarm->reason_data);
    buffer_append_text(out, "}");
}
