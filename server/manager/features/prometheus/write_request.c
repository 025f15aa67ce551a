#include "server/manager/features/prometheus/write_request.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "proto/prometheus.pb-c.h"
#include "server/api/cloudwatch/metric.h"
#include "server/api/cloudwatch/statistic.h"
#include "server/base/fnv.h"
#include "server/base/mem.h"
#include "server/manager/features/metrics/metrics.h"

enum { LABELS_MAX = METRIC_DIMENSIONS + 3 }; /* Including the name, job and unit. */

static const struct {
    const char *suffix;
    struct metric_statistic statistic;
} statistics[] = {
    {"_average", {.kind = STATISTIC_AVERAGE}},
    {"_sum", {.kind = STATISTIC_SUM}},
    {"_sample_count", {.kind = STATISTIC_SAMPLE_COUNT}},
    {"_minimum", {.kind = STATISTIC_MINIMUM}},
    {"_maximum", {.kind = STATISTIC_MAXIMUM}},
    {"_p50", {.kind = STATISTIC_PERCENTILE, .percent = 50}},
    {"_p90", {.kind = STATISTIC_PERCENTILE, .percent = 90}},
    {"_p99", {.kind = STATISTIC_PERCENTILE, .percent = 99}},
};

/* How many of the statistics a metric has. */
enum {
    TASK_STATISTICS = 1,
    DEFAULT_STATISTICS = 5,
    DURATION_STATISTICS = sizeof statistics / sizeof *statistics
};

/* ---- names */

/* Append a string in lowercase, with one underscore for each run of non-alphanumeric characters.
 * With `split_words`, also add one before a capital that follows a lowercase letter or a digit. */
static void append_name(struct buffer *out, const char *text, bool split_words)
{
    unsigned char before = 0;

    for (const unsigned char *at = (const unsigned char *)text; *at; before = *at++) {
        bool is_kept = isascii(*at) && isalnum(*at);
        bool begins_word = split_words && isupper(*at) && (islower(before) || isdigit(before));
        bool ends_in_underscore = out->len > 0 && out->base[out->len - 1] == '_';

        if ((!is_kept || begins_word || (out->len == 0 && isdigit(*at))) && !ends_in_underscore)
            buffer_append_text(out, "_");
        if (is_kept)
            buffer_append(out, &(char){(char)tolower(*at)}, 1);
    }
}

struct labels {
    Prometheus__Label items[LABELS_MAX], *sorted[LABELS_MAX]; /* Their names are owned. */
    size_t count;
};

static void labels_fini(struct labels *labels)
{
    for (size_t i = 0; i < labels->count; i++)
        free(labels->items[i].name);
}

static bool has_label(const struct labels *labels, const char *name)
{
    for (size_t i = 0; i < labels->count; i++)
        if (strcmp(labels->items[i].name, name) == 0)
            return true;
    return false;
}

/* Copies the name, and borrows the value. */
static void add_label(struct labels *labels, const char *name, const char *value)
{
    Prometheus__Label *label = &labels->items[labels->count];
    size_t at = labels->count++;

    prometheus__label__init(label);
    label->name = mem_string(name);
    label->value = (char *)(uintptr_t)value;
    for (; at > 0 && strcmp(labels->sorted[at - 1]->name, name) > 0; at--)
        labels->sorted[at] = labels->sorted[at - 1];
    labels->sorted[at] = label;
}

/* A name that is already in use gets a prefix, as Prometheus does for scraped labels. */
static void add_dimension(struct labels *labels, const Cloudwatch__Dimension *dimension)
{
    scope(buffer_fini) struct buffer plain = {0};
    char *name;

    append_name(&plain, dimension->name, true);
    name = mem_string(buffer_text(&plain));
    while (has_label(labels, name)) {
        char *longer = mem_format("exported_%s", name);

        free(name);
        name = longer;
    }
    if (*name && *dimension->value)
        add_label(labels, name, dimension->value);
    free(name);
}

/* The first item is the metric's name. */
static void add_labels(struct labels *labels, const struct metric_view *view, const char *name,
                       const char *job)
{
    add_label(labels, "__name__", name);
    add_label(labels, "job", job);
    if (strcmp(view->unit, "None") != 0)
        add_label(labels, "unit", view->unit);
    for (size_t i = 0; i < view->metric.n_dimensions && i < METRIC_DIMENSIONS; i++)
        add_dimension(labels, view->metric.dimensions[i]);
}

/* Return false if a metric with these labels was already added. */
static bool claim(struct write_request *request, const struct labels *labels)
{
    scope(buffer_fini) struct buffer all = {0};
    scope(text_free) char *digest = NULL;

    for (size_t i = 0; i < labels->count; i++) {
        buffer_append_text(&all, labels->sorted[i]->name);
        buffer_append_text(&all, "=");
        buffer_append_text(&all, labels->sorted[i]->value);
        buffer_append_text(&all, "\n");
    }
    digest = mem_format("%" PRIx64, text_hash(buffer_text(&all)));
    if (textmap_get(&request->names, digest))
        return false;
    textmap_add(&request->names, digest, digest);
    digest = NULL;
    return true;
}

/* ---- samples */

/* The NaN value that marks a series as ended. */
static double stale_marker(void)
{
    const uint64_t bits = 0x7ff0000000000002;
    double marker;

    memcpy(&marker, &bits, sizeof marker);
    return marker;
}

/* Concatenated packed requests form one request. */
static void add_sample(struct write_request *request, struct labels *labels, double value)
{
    Prometheus__Sample sample = PROMETHEUS__SAMPLE__INIT, *samples[] = {&sample};
    Prometheus__TimeSeries series = PROMETHEUS__TIME_SERIES__INIT, *all[] = {&series};
    Prometheus__WriteRequest one = PROMETHEUS__WRITE_REQUEST__INIT;

    sample.value = value;
    sample.timestamp = (int64_t)request->at_ms;
    series.n_labels = labels->count;
    series.labels = labels->sorted;
    series.n_samples = one.n_timeseries = 1;
    series.samples = samples;
    one.timeseries = all;
    prometheus__write_request__pack(
        &one, buffer_extend(&request->packed, prometheus__write_request__get_packed_size(&one)));
    request->sample_count++;
}

static size_t statistic_count(struct bytes key, const char *unit)
{
    if (metrics_key_is_per_task(key))
        return TASK_STATISTICS;
    return strcmp(unit, "Seconds") == 0 || strcmp(unit, "Milliseconds") == 0 ||
                   strcmp(unit, "Microseconds") == 0
               ? DURATION_STATISTICS
               : DEFAULT_STATISTICS;
}

static bool add_metric(struct write_request *request, const struct metric_view *view,
                       const struct metric_set *set, size_t count)
{
    scope(buffer_fini) struct buffer name = {0};
    struct labels labels = {0};
    size_t name_len;
    bool is_new;

    append_name(&name, view->metric.namespace_, false);
    append_name(&name, "_", false);
    append_name(&name, view->metric.metric_name, true);
    name.len -= name.base[name.len - 1] == '_'; /* Each suffix starts with an underscore. */
    name_len = name.len;
    add_labels(&labels, view, buffer_text(&name), request->job);
    is_new = claim(request, &labels);
    for (size_t i = 0; is_new && i < count; i++) {
        double value;

        if (!set || !metric_statistic_of(&statistics[i].statistic, set, &value))
            value = stale_marker();
        name.len = name_len;
        buffer_append_text(&name, statistics[i].suffix);
        labels.items[0].value = (char *)(uintptr_t)buffer_text(&name);
        add_sample(request, &labels, value);
    }
    labels_fini(&labels);
    return is_new;
}

bool write_request_add(struct write_request *request, struct bytes key,
                       const struct metric_set *set)
{
    struct metric_view view;

    return !metric_view(key, &view) ||
           add_metric(request, &view, set, statistic_count(key, view.unit));
}

void write_request_clear(struct write_request *request)
{
    buffer_clear(&request->packed);
    request->sample_count = 0;
}

void write_request_fini(struct write_request *request)
{
    for (size_t i = 0; i < request->names.cap; i++)
        if (request->names.slots[i].key)
            free(request->names.slots[i].value);
    textmap_fini(&request->names);
    buffer_fini(&request->packed);
}
