#include "server/api/cloudwatch/alarms/plan.h"

#include <stdlib.h>
#include <string.h>

enum { SECOND_MS = 1000 };

static const struct {
    const char *name, *words;
} comparisons[] = {
    [ALARM_ABOVE] = {"GreaterThanThreshold", "greater than"},
    [ALARM_AT_LEAST] = {"GreaterThanOrEqualToThreshold", "greater than or equal to"},
    [ALARM_BELOW] = {"LessThanThreshold", "less than"},
    [ALARM_AT_MOST] = {"LessThanOrEqualToThreshold", "less than or equal to"},
};

static const char *const treatments[] = {
    [MISSING_IS_MISSING] = "missing",
    [MISSING_IS_IGNORED] = "ignore",
    [MISSING_BREACHES] = "breaching",
    [MISSING_NOT_BREACHING] = "notBreaching",
};

const char *alarm_comparison_words(enum alarm_comparison comparison)
{
    return comparisons[comparison].words;
}

static bool read_comparison(const char *text, enum alarm_comparison *out)
{
    for (unsigned i = 0; text && i < sizeof comparisons / sizeof *comparisons; i++)
        if (strcmp(comparisons[i].name, text) == 0) {
            *out = (enum alarm_comparison)i;
            return true;
        }
    return false;
}

static bool read_treatment(const char *text, enum alarm_missing *out)
{
    *out = MISSING_IS_MISSING;
    for (unsigned i = 0; text && i < sizeof treatments / sizeof *treatments; i++)
        if (strcmp(treatments[i], text) == 0) {
            *out = (enum alarm_missing)i;
            return true;
        }
    return !text;
}

double alarm_percentile(const char *statistic)
{
    char *end;
    double value;

    if (!statistic || *statistic != 'p' || strspn(statistic + 1, "0123456789.") == 0 ||
        statistic[1 + strspn(statistic + 1, "0123456789.")])
        return -1;
    value = strtod(statistic + 1, &end);
    return *end || value > 100 ? -1 : value;
}

/* All metrics of an expression have the same period. */
static int32_t period_of(const Cloudwatch__PutMetricAlarmRequest *alarm)
{
    for (size_t i = 0; i < alarm->n_metrics; i++) {
        const Cloudwatch__MetricDataQuery *query = alarm->metrics[i];

        if (query->metric_stat && query->metric_stat->period > 0)
            return query->metric_stat->period;
        if (query->period > 0)
            return query->period;
    }
    return alarm->period;
}

bool alarm_plan_read(const Cloudwatch__PutMetricAlarmRequest *alarm, struct alarm_plan *out)
{
    struct alarm_plan plan = {.period_ms = (uint64_t)period_of(alarm) * SECOND_MS};
    struct alarm_terms *terms = &plan.terms;
    const char *low = alarm->evaluate_low_sample_count_percentile;

    terms->periods = alarm->evaluation_periods > 0 ? (unsigned)alarm->evaluation_periods : 1;
    terms->needed =
        alarm->datapoints_to_alarm > 0 ? (unsigned)alarm->datapoints_to_alarm : terms->periods;
    terms->threshold = alarm->threshold;
    if (low && strcmp(low, "ignore") == 0)
        terms->min_samples = alarm_low_samples(alarm_percentile(alarm->extended_statistic));
    plan.range = terms->periods + ALARM_EXTRA_PERIODS;
    if (!read_comparison(alarm->comparison_operator, &terms->comparison) ||
        !read_treatment(alarm->treat_missing_data, &terms->missing))
        return false;
    *out = plan;
    return true;
}

void alarm_queries_init(struct alarm_queries *out, const Cloudwatch__PutMetricAlarmRequest *alarm,
                        const char *statistic)
{
    if (alarm->n_metrics > 0) {
        out->queries = alarm->metrics;
        out->count = alarm->n_metrics;
        return;
    }
    cloudwatch__metric__init(&out->metric);
    cloudwatch__metric_stat__init(&out->stat);
    cloudwatch__metric_data_query__init(&out->query);
    out->metric.namespace_ = alarm->namespace_;
    out->metric.metric_name = alarm->metric_name;
    out->metric.dimensions = alarm->dimensions;
    out->metric.n_dimensions = alarm->n_dimensions;
    out->stat.metric = &out->metric;
    out->stat.has_period = true;
    out->stat.period = alarm->period;
    out->stat.stat = (char *)(statistic          ? statistic
                              : alarm->statistic ? alarm->statistic
                                                 : alarm->extended_statistic);
    out->stat.unit = alarm->unit;
    out->query.id = (char *)"m";
    out->query.metric_stat = &out->stat;
    out->only = &out->query;
    out->queries = &out->only;
    out->count = 1;
}
