#include "server/api/cloudwatch/put.h"

#include <math.h>

enum { HOUR_MS = 60 * 60 * 1000, OLDEST_MS = 14 * 24 * HOUR_MS, NEWEST_MS = 2 * HOUR_MS };

static uint64_t time_of(const Cloudwatch__MetricDatum *datum, uint64_t now_ms)
{
    return !datum->has_timestamp ? now_ms : datum->timestamp > 0 ? (uint64_t)datum->timestamp : 0;
}

size_t metric_data_first_out_of_range(const Cloudwatch__PutMetricDataRequest *request,
                                      uint64_t now_ms)
{
    size_t i = 0;

    for (; i < request->n_metric_data; i++) {
        uint64_t at_ms = time_of(request->metric_data[i], now_ms);

        if (at_ms + OLDEST_MS < now_ms || at_ms > now_ms + NEWEST_MS)
            break;
    }
    return i;
}

void metric_datum_set(const Cloudwatch__MetricDatum *datum, uint64_t now_ms,
                      struct metric_sets *out)
{
    uint32_t at_s = (uint32_t)(time_of(datum, now_ms) / 1000);
    const Cloudwatch__StatisticSet *set = datum->statistic_values;

    if (datum->has_value)
        metric_sets_add_value(out, at_s, datum->value, 1);
    else if (set)
        metric_sets_add(out, &(struct metric_set){.at_s = at_s,
                                                  .count = set->sample_count,
                                                  .sum = set->sum,
                                                  .min = set->minimum,
                                                  .max = set->maximum});
    for (size_t i = 0; i < datum->n_values; i++) {
        double count = i < datum->n_counts ? datum->counts[i] : 1;

        if (count > 0)
            metric_sets_add_value(out, at_s, datum->values[i], count);
    }
    metric_sets_aggregate(out, 0, 1);
}

bool metric_datum_is_complete(const Cloudwatch__MetricDatum *datum)
{
    const Cloudwatch__StatisticSet *set = datum->statistic_values;

    for (size_t i = 0; i < datum->n_dimensions; i++)
        if (!datum->dimensions[i]->name || !datum->dimensions[i]->value)
            return false;
    if (set && !(isfinite(set->sum) && isfinite(set->minimum) && isfinite(set->maximum) &&
                 isfinite(set->sample_count) && set->sample_count > 0))
        return false;
    return datum->metric_name && isfinite(datum->value);
}
