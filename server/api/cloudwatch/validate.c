/* Validates PutMetricData and ListMetrics requests (cloudwatch.proto). */
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "server/api/cloudwatch/api.h"
#include "server/api/cloudwatch/metric.h"
#include "server/api/cloudwatch/metric_list.h"

enum { /* As in AWS. */
       DATA_MAX = 1000,
       VALUES_MAX = 150,
       FILTERS_MAX = 10,
};

#define VALUE_MAX 0x1p360

/* ---- PutMetricData */

/* Refuse NaN, infinity, and values outside CloudWatch's range. */
static void check_value(struct check *check, const char *prefix, const char *member, double value)
{
    if (!(fabs(value) <= VALUE_MAX))
        check_parameter(
            check,
            "The value %g for parameter %s%s is invalid: it must be between -2^360 and 2^360.",
            value, prefix, member);
}

static void check_statistics(struct check *check, const char *prefix,
                             const Cloudwatch__StatisticSet *set)
{
    if (!set->has_sample_count || !set->has_sum || !set->has_minimum || !set->has_maximum)
        check_missing(check, prefix, "StatisticValues with SampleCount, Sum, Minimum and Maximum");
    check_value(check, prefix, "StatisticValues.SampleCount", set->sample_count);
    check_value(check, prefix, "StatisticValues.Sum", set->sum);
    check_value(check, prefix, "StatisticValues.Minimum", set->minimum);
    check_value(check, prefix, "StatisticValues.Maximum", set->maximum);
    if (set->sample_count <= 0)
        check_parameter(check, "The parameter %sStatisticValues.SampleCount must be above 0.",
                        prefix);
    if (set->minimum > set->maximum)
        check_parameter(check,
                        "The parameter %sStatisticValues.Minimum must not be greater than "
                        "Maximum.",
                        prefix);
}

static void check_values(struct check *check, const char *prefix,
                         const Cloudwatch__MetricDatum *datum)
{
    if (datum->n_values > VALUES_MAX)
        check_parameter(check, "The parameter %sValues must not have more than %d members.", prefix,
                        VALUES_MAX);
    if (datum->n_counts > 0 && datum->n_counts != datum->n_values)
        check_parameter(check, "The parameters %sValues and %sCounts must have the same length.",
                        prefix, prefix);
    for (size_t i = 0; i < datum->n_values; i++)
        check_value(check, prefix, "Values", datum->values[i]);
    for (size_t i = 0; i < datum->n_counts; i++) {
        check_value(check, prefix, "Counts", datum->counts[i]);
        if (datum->counts[i] < 0)
            check_parameter(check, "The parameter %sCounts must not have a negative member.",
                            prefix);
    }
}

static void check_datum(struct check *check, const char *prefix,
                        const Cloudwatch__MetricDatum *datum)
{
    int form_count = datum->has_value + (datum->statistic_values != NULL) + (datum->n_values > 0);

    if (!datum->metric_name)
        check_missing(check, prefix, "MetricName");
    check_metric_name(check, prefix, datum->metric_name);
    check_dimensions(check, prefix, datum->n_dimensions, datum->dimensions);
    check_unit(check, prefix, datum->unit);
    if (form_count == 0)
        check_missing(check, prefix, "Value, StatisticValues or Values");
    if (form_count > 1)
        check_refuse(
            check, COMMAND__ERROR_CODE__ERROR_CONFLICT,
            "The parameters %sValue, %sStatisticValues and %sValues are mutually exclusive "
            "and you have specified more than one.",
            prefix, prefix, prefix);
    if (datum->has_value)
        check_value(check, prefix, "Value", datum->value);
    if (datum->statistic_values)
        check_statistics(check, prefix, datum->statistic_values);
    check_values(check, prefix, datum);
    if (datum->has_storage_resolution && datum->storage_resolution != 1 &&
        datum->storage_resolution != 60)
        check_parameter(check, "The parameter %sStorageResolution must be 1 or 60.", prefix);
}

void validate_put_metric_data(struct check *check, const void *request)
{
    const Cloudwatch__PutMetricDataRequest *params = request;
    char prefix[48];

    if (!params->namespace_)
        check_missing(check, "", "Namespace");
    check_metric_namespace(check, params->namespace_);
    if (params->namespace_ && strncmp(params->namespace_, "AWS/", 4) == 0)
        check_parameter(
            check,
            "The value " QUOTED
            " for parameter Namespace is invalid: AWS/ is reserved for Cais's own metrics.",
            params->namespace_);
    if (params->n_metric_data == 0)
        check_missing(check, "", "MetricData");
    if (params->n_metric_data > DATA_MAX)
        check_parameter(check, "The parameter MetricData must not have more than %d members.",
                        DATA_MAX);
    for (size_t i = 0; i < params->n_metric_data && !check->problem; i++) {
        snprintf(prefix, sizeof prefix, "MetricData.member.%zu.", i + 1);
        check_datum(check, prefix, params->metric_data[i]);
    }
}

/* ---- ListMetrics */

void validate_list_metrics(struct check *check, const void *request)
{
    const Cloudwatch__ListMetricsRequest *params = request;
    uint64_t after;

    check_metric_namespace(check, params->namespace_);
    check_metric_name(check, "", params->metric_name);
    if (params->n_dimensions > FILTERS_MAX)
        check_parameter(check, "The parameter Dimensions must not have more than %d members.",
                        FILTERS_MAX);
    for (size_t i = 0; i < params->n_dimensions; i++)
        if (!params->dimensions[i]->name || !*params->dimensions[i]->name)
            check_missing(check, "", "Dimensions.member.Name");
    if (params->recently_active && strcmp(params->recently_active, "PT3H") != 0)
        check_parameter(
            check, "The value " QUOTED " for parameter RecentlyActive is invalid: it must be PT3H.",
            params->recently_active);
    if (params->next_token && !metric_list_position(params->next_token, &after))
        check_parameter(check, "The parameter NextToken is not a valid ListMetrics token.");
}
