/* Requests that read samples (cloudwatch.proto). */
#include <string.h>

#include "server/api/cloudwatch/api.h"
#include "server/api/cloudwatch/data_page.h"
#include "server/api/cloudwatch/metric.h"
#include "server/api/cloudwatch/query.h"
#include "server/api/cloudwatch/statistic.h"

enum { /* As in AWS. */
       POINTS_MOST = 100800,
       DATAPOINTS_MOST = 1440, /* Of GetMetricStatistics. */
       STATISTICS_MOST = 5,
       EXTENDED_MOST = 10,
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
                             const Cloudwatch__GetMetricStatisticsRequest *asked)
{
    struct metric_statistic statistic;

    if ((asked->n_statistics > 0) == (asked->n_extended_statistics > 0))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_CONFLICT,
                     "Statistics or ExtendedStatistics has to be there, and not both.");
    if (asked->n_statistics > STATISTICS_MOST || asked->n_extended_statistics > EXTENDED_MOST)
        check_parameter(check, "There can be %d Statistics or %d ExtendedStatistics at most.",
                        STATISTICS_MOST, EXTENDED_MOST);
    for (size_t i = 0; i < asked->n_statistics; i++) {
        check_statistic(check, "Statistics", asked->statistics[i]);
        if (*asked->statistics[i] == 'p')
            check_parameter(check, "The percentile " QUOTED " belongs to ExtendedStatistics.",
                            asked->statistics[i]);
    }
    for (size_t i = 0; i < asked->n_extended_statistics; i++) {
        const char *text = asked->extended_statistics[i];

        check_statistic(check, "ExtendedStatistics", text);
        if (metric_statistic_parse(text, &statistic) && statistic.kind != STATISTIC_PERCENTILE)
            check_parameter(check, QUOTED " belongs to Statistics.", text);
    }
}

static void check_size(struct check *check, const Cloudwatch__GetMetricStatisticsRequest *asked)
{
    int64_t span_s = (asked->end_time - asked->start_time) / 1000;

    if (!check->problem && span_s / asked->period > DATAPOINTS_MOST)
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_CONFLICT,
                     "You have requested up to %lld datapoints, which exceeds the limit of %d. You "
                     "may reduce the datapoints requested by increasing Period, or decreasing the "
                     "time range.",
                     (long long)(span_s / asked->period), DATAPOINTS_MOST);
}

void validate_get_metric_statistics(struct check *check, const void *request)
{
    const Cloudwatch__GetMetricStatisticsRequest *asked = request;

    if (!asked->namespace_)
        check_missing(check, "", "Namespace");
    if (!asked->metric_name)
        check_missing(check, "", "MetricName");
    check_metric_namespace(check, asked->namespace_);
    check_metric_name(check, "", asked->metric_name);
    check_dimensions(check, "", asked->n_dimensions, asked->dimensions);
    check_times(check, asked->has_start_time, asked->start_time, asked->has_end_time,
                asked->end_time);
    if (!asked->has_period)
        check_missing(check, "", "Period");
    check_period(check, "Period", asked->period);
    check_unit(check, "", asked->unit);
    check_statistics(check, asked);
    check_size(check, asked);
}

/* ---- GetMetricData */

void validate_get_metric_data(struct check *check, const void *request)
{
    const Cloudwatch__GetMetricDataRequest *asked = request;
    uint64_t number;

    if (asked->n_metric_data_queries == 0)
        check_missing(check, "", "MetricDataQueries");
    check_times(check, asked->has_start_time, asked->start_time, asked->has_end_time,
                asked->end_time);
    if (asked->scan_by && strcmp(asked->scan_by, "TimestampDescending") != 0 &&
        strcmp(asked->scan_by, "TimestampAscending") != 0)
        check_parameter(check,
                        "The value " QUOTED " for parameter ScanBy is neither "
                        "TimestampDescending nor TimestampAscending.",
                        asked->scan_by);
    check_range(check, "MaxDatapoints", asked->has_max_datapoints, asked->max_datapoints, 1,
                POINTS_MOST);
    if (asked->next_token && !data_page_number(asked->next_token, &number))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT,
                     "The parameter NextToken is none that GetMetricData has given.");
    if (!check->problem)
        check_metric_queries(
            check, "MetricDataQueries",
            (struct metric_queries){asked->metric_data_queries, asked->n_metric_data_queries});
}
