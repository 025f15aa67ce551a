#include "server/api/cloudwatch/data_page.h"

#include <string.h>

#include "server/api/cloudwatch/statistic.h"
#include "server/api/kit/page_token.h"

#define LISTING "GetMetricData"

enum {
    POINTS_MAX = 100800, /* Maximum per response, as in AWS. */
    HISTOGRAM_WEIGHT =
        32, /* Cost of a percentile point, for which managers exchange a histogram. */
    MINUTE_MS = 60 * 1000,
};

bool data_page_number(const char *token, uint64_t *out)
{
    return page_seq(LISTING, token, out) == 0;
}

char *data_page_next(const struct data_page *page)
{
    return page->is_last ? NULL : page_token_seq(LISTING, page->number + 1);
}

bool data_is_ascending(const Cloudwatch__GetMetricDataRequest *request)
{
    return request->scan_by && strcmp(request->scan_by, "TimestampAscending") == 0;
}

static uint64_t least_common_multiple(uint64_t a, uint64_t b)
{
    uint64_t x = a, y = b;

    while (y > 0) {
        uint64_t rest = x % y;

        x = y;
        y = rest;
    }
    return a / x * b;
}

/* Return the weighted number of points per second. *out_cycle_s receives the least common multiple
 * of the periods, after which they all start together again. */
static double points_per_second(const Cloudwatch__GetMetricDataRequest *request,
                                uint64_t *out_cycle_s)
{
    uint64_t cycle_s = 60;
    double points = 0;

    for (size_t i = 0; i < request->n_metric_data_queries; i++) {
        const Cloudwatch__MetricStat *stat = request->metric_data_queries[i]->metric_stat;
        struct metric_statistic statistic;

        if (!stat || stat->period <= 0 || !metric_statistic_parse(stat->stat, &statistic))
            continue;
        points +=
            (statistic.kind == STATISTIC_PERCENTILE ? HISTOGRAM_WEIGHT : 1) / (double)stat->period;
        if (cycle_s < UINT32_MAX)
            cycle_s = least_common_multiple(cycle_s, (uint64_t)stat->period);
    }
    *out_cycle_s = cycle_s;
    return points;
}

static uint64_t page_length_ms(const Cloudwatch__GetMetricDataRequest *request)
{
    double max_points = request->has_max_datapoints ? request->max_datapoints : POINTS_MAX;
    uint64_t cycle_s;
    double points = points_per_second(request, &cycle_s);
    uint64_t cycles = points > 0 ? (uint64_t)(max_points / points / (double)cycle_s) : UINT32_MAX;

    return (cycles > 0 ? cycles : 1) * cycle_s * 1000;
}

void data_page_find(const Cloudwatch__GetMetricDataRequest *request, struct data_page *out)
{
    uint64_t length_ms = page_length_ms(request), number = 0, at, count;
    uint64_t from_ms = request->start_time > 0 ? (uint64_t)request->start_time : 0;
    uint64_t to_ms = request->end_time > 0 ? (uint64_t)request->end_time : 0;

    (void)data_page_number(request->next_token, &number);
    count = to_ms > from_ms ? (to_ms - from_ms + length_ms - 1) / length_ms : 1;
    if (count > 1) /* Each page must start on a period boundary. */
        from_ms -= from_ms % MINUTE_MS;
    count = to_ms > from_ms ? (to_ms - from_ms + length_ms - 1) / length_ms : 1;
    if (number >= count)
        number = count - 1;
    at = data_is_ascending(request) ? number : count - 1 - number;
    *out = (struct data_page){.from_ms = from_ms + at * length_ms,
                              .to_ms = at + 1 == count ? to_ms : from_ms + (at + 1) * length_ms,
                              .is_last = number + 1 == count,
                              .number = number};
}
