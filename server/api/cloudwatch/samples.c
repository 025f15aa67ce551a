#include "server/api/cloudwatch/samples.h"

#include <string.h>

#include "storage/metrics/columns.h"

void samples_reduce(struct metric_sets *sets, const struct metric_statistic *statistics,
                    size_t count)
{
    bool sum = false, histogram = false, min = false, max = false;

    for (size_t i = 0; i < count; i++) {
        enum statistic_kind kind = statistics[i].kind;

        sum |= kind == STATISTIC_SUM || kind == STATISTIC_AVERAGE;
        histogram |= kind == STATISTIC_PERCENTILE;
        min |= kind == STATISTIC_MINIMUM;
        max |= kind == STATISTIC_MAXIMUM;
    }
    for (size_t i = 0; i < sets->count; i++) {
        struct metric_set *set = &sets->items[i];

        set->sum = sum ? set->sum : 0;
        set->min = min || histogram ? set->min : 0;
        set->max = max || histogram ? set->max : 0;
        if (!histogram) {
            free(set->buckets);
            set->buckets = NULL;
            set->bucket_count = 0;
        }
    }
}

void samples_add(Metrics__Samples *samples, uint32_t query, const char *unit,
                 const struct metric_sets *sets)
{
    struct buffer packed = {0};
    Metrics__Series *series;

    if (sets->count == 0)
        return;
    series = mem_new(Metrics__Series);
    metrics__series__init(series);
    SET(series, query, query);
    series->unit = unit ? mem_string(unit) : NULL;
    columns_append(sets, &packed);
    series->has_sets = true;
    /* Ownership of the buffer moves to `series`. */
    series->sets = (ProtobufCBinaryData){packed.len, packed.base};
    ADD(samples, series, series);
}

static bool series_matches(const Metrics__Series *series, uint32_t query, const char *unit)
{
    return series->has_query && series->query == query && !series->unit == !unit &&
           (!unit || strcmp(series->unit, unit) == 0);
}

void samples_merge(const struct manager_part *parts, size_t count, uint32_t query, const char *unit,
                   struct metric_sets *out)
{
    for (size_t i = 0; i < count; i++) {
        const Metrics__Samples *samples = (const void *)parts[i].response;

        for (size_t n = 0; samples && n < samples->n_series; n++) {
            scope(metric_sets_fini) struct metric_sets sets = {0};
            const Metrics__Series *series = samples->series[n];

            if (series_matches(series, query, unit) &&
                columns_read((struct bytes){series->sets.data, series->sets.len}, &sets))
                metric_sets_merge(out, &sets);
        }
    }
}
