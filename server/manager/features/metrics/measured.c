#include "server/manager/features/metrics/measured.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "scheduler/view/textmap.h"
#include "server/api/render.h"
#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/manager/features/metrics/broadcast.h"
#include "server/manager/features/metrics/metric_answers.h"

enum {
    DATA_MAX = 1000,    /* Per request. */
    VALUES_MAX = 32768, /* Per request, approximately. */
    DIMENSIONS = MEASURED_DIMENSIONS,
};

struct series {
    struct measured_name name; /* Its dimension values are stored after the key. */
    struct metric_set sum;
    unsigned readings;            /* 0 for a counter. */
    struct metric_bucket *values; /* Distinct values. If there are any, `sum` is unused. */
    size_t value_count;
    char *key;
};

struct measured {
    struct textmap series;
};

struct measured *measured_new(void)
{
    return mem_new(struct measured);
}

static void series_free(struct series *series)
{
    if (!series)
        return;
    free(series->values);
    free(series->key);
    free(series);
}

static void clear(struct measured *measured)
{
    for (size_t i = 0; i < measured->series.cap; i++)
        if (measured->series.slots[i].key)
            series_free(measured->series.slots[i].value);
    textmap_fini(&measured->series);
    measured->series = (struct textmap){0};
}

void measured_free(struct measured *measured)
{
    if (!measured)
        return;
    clear(measured);
    free(measured);
}

/* ---- lookup by name */

/* Join the strings of a name with a separator that none of them contains. */
static void print_key(const struct measured_name *name, struct buffer *out)
{
    buffer_append_text(out, name->space);
    buffer_append_text(out, "\1");
    buffer_append_text(out, name->metric);
    for (size_t i = 0; i < DIMENSIONS && name->dimensions[i][0]; i++) {
        buffer_append_text(out, "\1");
        buffer_append_text(out, name->dimensions[i][0]);
        buffer_append_text(out, "\1");
        buffer_append_text(out, name->dimensions[i][1]);
    }
}

/* Metric and dimension names are static; dimension values are copied after the key. */
static struct series *add_series(struct measured *measured, const struct measured_name *name,
                                 const char *key)
{
    struct series *series = mem_new(struct series);
    size_t len = strlen(key) + 1, at = len;

    for (size_t i = 0; i < DIMENSIONS && name->dimensions[i][0]; i++)
        len += strlen(name->dimensions[i][1]) + 1;
    series->key = mem_zeroed(1, len);
    memcpy(series->key, key, at);
    series->name = *name;
    for (size_t i = 0; i < DIMENSIONS && name->dimensions[i][0]; i++) {
        size_t size = strlen(name->dimensions[i][1]) + 1;

        series->name.dimensions[i][1] = memcpy(series->key + at, name->dimensions[i][1], size);
        at += size;
    }
    textmap_add(&measured->series, series->key, series);
    return series;
}

static struct series *series_of(struct measured *measured, const struct measured_name *name)
{
    scope(buffer_fini) struct buffer key = {0};
    struct series *series;

    print_key(name, &key);
    series = textmap_get(&measured->series, buffer_text(&key));
    return series ? series : add_series(measured, name, buffer_text(&key));
}

void measured_gauge(struct measured *measured, const struct measured_name *name,
                    const struct metric_set *set)
{
    struct series *series;
    struct metric_set *sum;

    if (set->count <= 0)
        return;
    series = series_of(measured, name);
    sum = &series->sum;
    sum->min = series->readings == 0 || set->min < sum->min ? set->min : sum->min;
    sum->max = series->readings == 0 || set->max > sum->max ? set->max : sum->max;
    sum->count += set->count;
    sum->sum += set->sum;
    series->readings++;
}

void measured_count(struct measured *measured, const struct measured_name *name, double count)
{
    struct series *series;

    if (count <= 0)
        return;
    series = series_of(measured, name);
    series->sum.count += count;
    series->sum.sum += count;
    series->sum.min = series->sum.max = 1;
}

void measured_value(struct measured *measured, const struct measured_name *name, double value,
                    double count)
{
    struct series *series;
    size_t i = 0;

    if (count <= 0)
        return;
    series = series_of(measured, name);
    while (i < series->value_count && series->values[i].value != value)
        i++;
    if (i == series->value_count) {
        series->values = mem_resize(series->values, ++series->value_count, sizeof *series->values);
        series->values[i] = (struct metric_bucket){.value = value};
    }
    series->values[i].count += count;
}

void measured_amount(struct measured *measured, const struct measured_name *name, double amount)
{
    struct series *series;

    if (amount <= 0)
        return;
    series = series_of(measured, name);
    series->sum.count = 1;
    series->sum.sum += amount;
}

/* ---- requests */

/* More decimals would be meaningless and cost space. */
static double rounded(double value)
{
    return fabs(value) < 10000 ? round(value * 1000) / 1000 : round(value);
}

static Cloudwatch__StatisticSet *statistics_of(const struct series *series)
{
    Cloudwatch__StatisticSet *set = mem_new(Cloudwatch__StatisticSet);
    const struct metric_set *sum = &series->sum;
    double count = series->readings > 1 ? round(sum->count / series->readings) : sum->count;

    count = count < 1 ? 1 : count;
    cloudwatch__statistic_set__init(set);
    SET(set, sample_count, count);
    SET(set, sum, rounded(series->readings > 1 ? sum->sum / sum->count * count : sum->sum));
    SET(set, minimum, rounded(sum->min));
    SET(set, maximum, rounded(sum->max));
    if (count == 1) /* Make them equal, so that the set is stored as a single number. */
        set->minimum = set->maximum = set->sum;
    return set;
}

static Cloudwatch__MetricDatum *datum_of(const struct series *series, uint32_t at_s, bool is_fine)
{
    const struct measured_name *name = &series->name;
    Cloudwatch__MetricDatum *datum = mem_new(Cloudwatch__MetricDatum);

    cloudwatch__metric_datum__init(datum);
    datum->metric_name = mem_string(name->metric);
    datum->unit = mem_string(name->unit);
    SET(datum, timestamp, (int64_t)at_s * 1000);
    if (is_fine)
        SET(datum, storage_resolution, 1);
    if (series->value_count == 0)
        datum->statistic_values = statistics_of(series);
    for (size_t i = 0; i < series->value_count; i++) {
        ADD(datum, values, series->values[i].value);
        ADD(datum, counts, series->values[i].count);
    }
    for (size_t i = 0; i < DIMENSIONS && name->dimensions[i][0]; i++) {
        Cloudwatch__Dimension *dimension = mem_new(Cloudwatch__Dimension);

        cloudwatch__dimension__init(dimension);
        dimension->name = mem_string(name->dimensions[i][0]);
        dimension->value = mem_string(name->dimensions[i][1]);
        ADD(datum, dimensions, dimension);
    }
    return datum;
}

static bool has_space(const Cloudwatch__PutMetricDataRequest *request, const struct series *series)
{
    size_t values = 0;

    for (size_t i = 0; i < request->n_metric_data && series->value_count > 0; i++)
        values += request->metric_data[i]->n_values;
    return request->n_metric_data < DATA_MAX && values < VALUES_MAX;
}

/* Return a request for the series' namespace that has space, creating one if needed. */
static Cloudwatch__PutMetricDataRequest *request_for(Cloudwatch__PutMetricDataRequest ***all,
                                                     size_t *count, const struct series *series)
{
    const char *space = series->name.space;
    Cloudwatch__PutMetricDataRequest *request;

    for (size_t i = *count; i-- > 0;)
        if (strcmp((*all)[i]->namespace_, space) == 0 && has_space((*all)[i], series))
            return (*all)[i];
    request = mem_new(Cloudwatch__PutMetricDataRequest);
    cloudwatch__put_metric_data_request__init(request);
    request->namespace_ = mem_string(space);
    request->metric_data = mem_new_array(Cloudwatch__MetricDatum *, DATA_MAX);
    *all = mem_resize(*all, *count + 1, sizeof **all);
    (*all)[(*count)++] = request;
    return request;
}

Cloudwatch__PutMetricDataRequest **measured_end_period(struct measured *measured, uint32_t at_s,
                                                       bool is_fine, size_t *out_count)
{
    Cloudwatch__PutMetricDataRequest **all = NULL;
    size_t count = 0;

    for (size_t i = 0; i < measured->series.cap; i++) {
        const struct textmap_slot *slot = &measured->series.slots[i];
        const struct series *series = slot->key ? slot->value : NULL;
        Cloudwatch__PutMetricDataRequest *request;

        if (!series)
            continue;
        request = request_for(&all, &count, series);
        request->metric_data[request->n_metric_data++] = datum_of(series, at_s, is_fine);
    }
    clear(measured);
    *out_count = count;
    return all;
}

void measured_broadcast(struct measured *measured, uint32_t at_s, bool is_fine,
                        struct broadcast *out)
{
    size_t count;
    Cloudwatch__PutMetricDataRequest **requests =
        measured_end_period(measured, at_s, is_fine, &count);

    for (size_t i = 0; i < count; i++) {
        broadcast_add(out, METRICS_MEASURED, &requests[i]->base, (uint64_t)at_s * 1000);
        message_free(&requests[i]->base);
    }
    free(requests);
}
