/* Validates GetMetricStatistics and GetMetricData requests (cloudwatch.proto). */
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

static void check_query(struct check *check, const void *request)
{
    const Cloudwatch__GetMetricStatisticsRequest *params = request;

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

const struct field_rule metric_statistics_rules[] = {
    {"namespace", .present = true, METRIC_REQUIRED},
    {"metric_name", .present = true, METRIC_REQUIRED},
    {"namespace", .text = check_metric_namespace},
    {.check = check_query},
    {0},
};

/* ---- GetMetricData */

static void check_data_times(struct check *check, const void *request)
{
    const Cloudwatch__GetMetricDataRequest *params = request;

    check_times(check, params->has_start_time, params->start_time, params->has_end_time,
                params->end_time);
}

static bool is_token(const char *text)
{
    return data_page_number(text, &(uint64_t){0});
}

static void check_queries(struct check *check, size_t count, const void *queries)
{
    check_metric_queries(check, "MetricDataQueries", (struct metric_queries){queries, count});
}

const struct field_rule metric_data_rules[] = {
    {"metric_data_queries", METRIC_REQUIRED},
    {.check = check_data_times},
    {"scan_by", .choices = CHOICES("TimestampDescending", "TimestampAscending"),
     METRIC_ERROR("The value {value} for parameter ScanBy is neither TimestampDescending nor "
                  "TimestampAscending.")},
    {"max_datapoints", .min = 1, .max = POINTS_MAX},
    {"next_token", .valid = is_token, .code = COMMAND__ERROR_CODE__ERROR_INVALID_INPUT,
     .error = "The parameter NextToken is not a valid GetMetricData token."},
    {"metric_data_queries", .list = check_queries},
    {0},
};
