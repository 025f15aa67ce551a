/* Validates GetMetricStatistics and GetMetricData requests (cloudwatch.proto). */
#include <string.h>

#include "server/api/cloudwatch/api.h"
#include "server/api/cloudwatch/data_page.h"
#include "server/api/cloudwatch/metric.h"
#include "server/api/cloudwatch/query.h"
#include "server/api/cloudwatch/statistic.h"

enum { /* As in AWS. */
       POINTS_MAX = 100800,
       DATAPOINTS_MAX = 1440, /* Limit for GetMetricStatistics. */
       STATISTICS_MAX = 5,
       EXTENDED_MAX = 10,
};

static void check_times(struct check *check, bool has_start, int64_t start, bool has_end,
                        int64_t end)
{
    if (!has_start)
        check_missing(check, "", "StartTime");
    if (!has_end)
        check_missing(check, "", "EndTime");
    if (start >= end)
        check_parameter(check, "The parameter StartTime must be less than the parameter EndTime.");
}

/* ---- GetMetricStatistics */

static void check_statistics(struct check *check,
                             const Cloudwatch__GetMetricStatisticsRequest *params)
{
    struct metric_statistic statistic;

    if ((params->n_statistics > 0) == (params->n_extended_statistics > 0))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_CONFLICT,
                     "Exactly one of Statistics and ExtendedStatistics must be specified.");
    if (params->n_statistics > STATISTICS_MAX || params->n_extended_statistics > EXTENDED_MAX)
        check_parameter(check, "At most %d Statistics or %d ExtendedStatistics can be specified.",
                        STATISTICS_MAX, EXTENDED_MAX);
    for (size_t i = 0; i < params->n_statistics; i++) {
        check_statistic(check, "Statistics", params->statistics[i]);
        if (*params->statistics[i] == 'p')
            check_parameter(check, "The percentile " QUOTED " belongs in ExtendedStatistics.",
                            params->statistics[i]);
    }
    for (size_t i = 0; i < params->n_extended_statistics; i++) {
        const char *text = params->extended_statistics[i];

        check_statistic(check, "ExtendedStatistics", text);
        if (metric_statistic_parse(text, &statistic) && statistic.kind != STATISTIC_PERCENTILE)
            check_parameter(check, QUOTED " belongs in Statistics.", text);
    }
}

static void check_size(struct check *check, const Cloudwatch__GetMetricStatisticsRequest *params)
{
    int64_t span_s = (params->end_time - params->start_time) / 1000;

    if (!check->problem && span_s / params->period > DATAPOINTS_MAX)
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_CONFLICT,
                     "You have requested up to %lld datapoints, which exceeds the limit of %d. You "
                     "may reduce the datapoints requested by increasing Period, or decreasing the "
                     "time range.",
                     (long long)(span_s / params->period), DATAPOINTS_MAX);
}

void validate_get_metric_statistics(struct check *check, const void *request)
{
    const Cloudwatch__GetMetricStatisticsRequest *params = request;

    if (!params->namespace_)
        check_missing(check, "", "Namespace");
    if (!params->metric_name)
        check_missing(check, "", "MetricName");
    check_metric_namespace(check, params->namespace_);
    check_metric_name(check, "", params->metric_name);
    check_dimensions(check, "", params->n_dimensions, params->dimensions);
    check_times(check, params->has_start_time, params->start_time, params->has_end_time,
                params->end_time);
    if (!params->has_period)
        check_missing(check, "", "Period");
    check_period(check, "Period", params->period);
    check_unit(check, "", params->unit);
    check_statistics(check, params);
    check_size(check, params);
}

/* ---- GetMetricData */

void validate_get_metric_data(struct check *check, const void *request)
{
    const Cloudwatch__GetMetricDataRequest *params = request;
    uint64_t number;

    if (params->n_metric_data_queries == 0)
        check_missing(check, "", "MetricDataQueries");
    check_times(check, params->has_start_time, params->start_time, params->has_end_time,
                params->end_time);
    if (params->scan_by && strcmp(params->scan_by, "TimestampDescending") != 0 &&
        strcmp(params->scan_by, "TimestampAscending") != 0)
        check_parameter(check,
                        "The value " QUOTED " for parameter ScanBy is neither "
                        "TimestampDescending nor TimestampAscending.",
                        params->scan_by);
    check_range(check, "MaxDatapoints", params->has_max_datapoints, params->max_datapoints, 1,
                POINTS_MAX);
    if (params->next_token && !data_page_number(params->next_token, &number))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT,
                     "The parameter NextToken is not a valid GetMetricData token.");
    if (!check->problem)
        check_metric_queries(
            check, "MetricDataQueries",
            (struct metric_queries){params->metric_data_queries, params->n_metric_data_queries});
}
