#include "server/api/logs/metric_filter.h"

#include <math.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/cloudwatch/metric.h"
#include "server/api/logs/pattern_condition.h"
#include "server/api/render.h"
#include "server/base/mem.h"
#include "server/base/utf8.h"

struct metric_filter {
    const Logs__MetricTransformation *transformation;
    struct log_pattern *pattern;
    bool high_resolution;
    bool selects_value; /* If false, every matching event has `value`. */
    double value;
};

struct sample {
    int64_t at_ms; /* Rounded down to a whole second. */
    double value;
    struct log_selection selected[FILTER_DIMENSIONS + 1]; /* The dimensions, then the value. */
};

bool metric_value_in_range(double value)
{
    return fabs(value) <= 0x1p360; /* CloudWatch's limit, which keeps sums finite. */
}

bool metric_value_parse(const char *text, double *out)
{
    return log_number_parse((struct bytes){text, strlen(text)}, out) && metric_value_in_range(*out);
}

struct metric_filter *metric_filter_new(const Logs__MetricFilter *record, bool high_resolution)
{
    scope(text_free) char *problem = NULL;
    struct metric_filter *filter;
    struct log_pattern *pattern;

    if (log_pattern_parse(record->filter_pattern, &pattern, &problem) != 0)
        return NULL;
    filter = mem_new(struct metric_filter);
    filter->transformation = record->metric_transformations[0];
    filter->pattern = pattern;
    filter->high_resolution = high_resolution;
    filter->selects_value =
        !metric_value_parse(filter->transformation->metric_value, &filter->value);
    return filter;
}

void metric_filter_free(struct metric_filter *filter)
{
    if (filter)
        log_pattern_free(filter->pattern);
    free(filter);
}

/* ---- one event's sample */

static bool is_dimension(const char *value)
{
    size_t len = value ? strlen(value) : 0;

    for (size_t i = 0; i < len; i++)
        if ((unsigned char)value[i] < ' ' || value[i] == 0x7f)
            return false;
    return len > 0 && len <= METRIC_VALUE_CHARS && utf8_length(value) == len;
}

/* Return false if the event produces no sample. The caller frees the selected values in either
 * case. */
static bool find_sample(const struct metric_filter *filter, struct bytes event, struct sample *out)
{
    const Logs__MetricTransformation *transformation = filter->transformation;
    struct log_selection *value = &out->selected[transformation->n_dimensions];

    for (size_t i = 0; i < transformation->n_dimensions; i++)
        out->selected[i].selector = transformation->dimensions[i]->value;
    value->selector = transformation->metric_value;
    if (!log_pattern_select(filter->pattern, event, out->selected,
                            transformation->n_dimensions + filter->selects_value)) {
        out->value = transformation->default_value;
        return transformation->has_default_value;
    }
    for (size_t i = 0; i < transformation->n_dimensions; i++)
        if (!is_dimension(out->selected[i].value))
            return false;
    out->value = filter->value;
    return !filter->selects_value ||
           (value->value && metric_value_parse(value->value, &out->value));
}

/* ---- samples of the same second and metric form one datum */

static bool belongs_to(const struct sample *sample, const Cloudwatch__MetricDatum *datum)
{
    for (size_t i = 0; i < datum->n_dimensions; i++)
        if (strcmp(datum->dimensions[i]->value, sample->selected[i].value) != 0)
            return false;
    return datum->timestamp == sample->at_ms;
}

static Cloudwatch__MetricDatum *datum_new(const struct metric_filter *filter,
                                          const struct sample *sample)
{
    Cloudwatch__MetricDatum *datum = mem_new(Cloudwatch__MetricDatum);

    cloudwatch__metric_datum__init(datum);
    datum->metric_name = mem_string(filter->transformation->metric_name);
    datum->unit = mem_string(filter->transformation->unit);
    SET(datum, timestamp, sample->at_ms);
    if (filter->high_resolution)
        SET(datum, storage_resolution, 1);
    for (size_t i = 0; i < filter->transformation->n_dimensions; i++) {
        Cloudwatch__Dimension *dimension = mem_new(Cloudwatch__Dimension);

        cloudwatch__dimension__init(dimension);
        dimension->name = mem_string(filter->transformation->dimensions[i]->key);
        dimension->value = mem_string(sample->selected[i].value);
        ADD(datum, dimensions, dimension);
    }
    return datum;
}

static void add_value(Cloudwatch__MetricDatum *datum, double value)
{
    for (size_t i = 0; i < datum->n_values; i++)
        if (datum->values[i] == value) {
            datum->counts[i]++;
            return;
        }
    ADD(datum, values, value);
    ADD(datum, counts, 1);
}

static void add_sample(const struct metric_filter *filter, const struct sample *sample,
                       Cloudwatch__PutMetricDataRequest *samples)
{
    size_t i = 0;

    while (i < samples->n_metric_data && !belongs_to(sample, samples->metric_data[i]))
        i++;
    if (i == samples->n_metric_data)
        ADD(samples, metric_data, datum_new(filter, sample));
    add_value(samples->metric_data[i], sample->value);
}

Cloudwatch__PutMetricDataRequest *
metric_filter_samples(const struct metric_filter *filter, const struct log_batch *lines,
                      size_t from, size_t until, bool (*should_stop)(void *context), void *context)
{
    Cloudwatch__PutMetricDataRequest *samples = mem_new(Cloudwatch__PutMetricDataRequest);
    size_t i = from;

    cloudwatch__put_metric_data_request__init(samples);
    samples->namespace_ = mem_string(filter->transformation->metric_namespace);
    for (; i < until && !should_stop(context); i++) {
        struct sample sample = {.at_ms = (int64_t)(lines->items[i].time_ms / 1000 * 1000)};

        if (find_sample(filter, log_batch_text(lines, i), &sample))
            add_sample(filter, &sample, samples);
        for (size_t j = 0; j <= FILTER_DIMENSIONS; j++)
            free(sample.selected[j].value);
    }
    if (i == until && samples->n_metric_data > 0)
        return samples;
    message_free(&samples->base);
    return NULL;
}
