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

static void check_data(struct check *check, const void *request)
{
    const Cloudwatch__PutMetricDataRequest *params = request;
    char prefix[48];

    for (size_t i = 0; i < params->n_metric_data && !check->problem; i++) {
        snprintf(prefix, sizeof prefix, "MetricData.member.%zu.", i + 1);
        check_datum(check, prefix, params->metric_data[i]);
    }
}

static bool is_custom(const char *namespace)
{
    return strncmp(namespace, "AWS/", 4) != 0;
}

/* ---- ListMetrics */

static void check_listed_name(struct check *check, const char *name)
{
    check_metric_name(check, "", name);
}

#define TOO_MANY     METRIC_ERROR("The parameter {name} must not have more than {max} members.")
#define INVALID(why) METRIC_ERROR("The value {value} for parameter {name} is invalid: " why)

const struct field_rule metric_rules[] = {
    {"namespace", .only = "PutMetricData", .present = true, METRIC_REQUIRED},
    {"namespace", .text = check_metric_namespace},
    {"namespace", .only = "PutMetricData", .valid = is_custom,
     INVALID("AWS/ is reserved for Cais's own metrics.")},
    {"metric_data", METRIC_REQUIRED},
    {"metric_data", .max = DATA_MAX, TOO_MANY},
    {.only = "PutMetricData", .check = check_data},
    {"metric_name", .text = check_listed_name},
    {"dimensions", .max = FILTERS_MAX, TOO_MANY,
     .rules = RULES({"name", .name = "Dimensions.member.Name", METRIC_REQUIRED})},
    {"recently_active", .choices = CHOICES("PT3H"), INVALID("it must be PT3H.")},
    {"next_token", .valid = metric_list_token_is_valid,
     METRIC_ERROR("The parameter NextToken is not a valid ListMetrics token.")},
    {0},
};
