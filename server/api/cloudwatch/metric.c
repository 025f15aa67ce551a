#include "server/api/cloudwatch/metric.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/fnv.h"

/* ---- order */

static int compare_dimensions(const Cloudwatch__Dimension *a, const Cloudwatch__Dimension *b)
{
    int r = strcmp(a->name, b->name);

    return r != 0 ? r : strcmp(a->value, b->value);
}

int metric_compare(const Cloudwatch__Metric *a, const Cloudwatch__Metric *b)
{
    int r = strcmp(a->namespace_, b->namespace_);

    if (r == 0)
        r = strcmp(a->metric_name, b->metric_name);
    for (size_t i = 0; r == 0 && i < a->n_dimensions && i < b->n_dimensions; i++)
        r = compare_dimensions(a->dimensions[i], b->dimensions[i]);
    return r != 0 ? r : (a->n_dimensions > b->n_dimensions) - (a->n_dimensions < b->n_dimensions);
}

/* Hash a string, including its terminating NUL. */
static uint64_t hash_string(uint64_t hash, const char *text)
{
    return fnv_byte(fnv_text(hash, text), '\0');
}

uint64_t metric_hash(const Cloudwatch__Metric *metric)
{
    uint64_t hash = hash_string(FNV_BASIS, metric->namespace_);

    hash = hash_string(hash, metric->metric_name);
    for (size_t i = 0; i < metric->n_dimensions; i++) {
        hash = hash_string(hash, metric->dimensions[i]->name);
        hash = hash_string(hash, metric->dimensions[i]->value);
    }
    return hash;
}

static int compare(const void *a, const void *b)
{
    return compare_dimensions(*(Cloudwatch__Dimension *const *)a,
                              *(Cloudwatch__Dimension *const *)b);
}

void metric_sort_dimensions(size_t count, Cloudwatch__Dimension **dimensions)
{
    if (count > 1)
        qsort(dimensions, count, sizeof(Cloudwatch__Dimension *), compare);
}

/* ---- keys: sequences of NUL-terminated strings */

const char *metric_unit(size_t index)
{
    static const char *const units[] = {"None",
                                        "Seconds",
                                        "Microseconds",
                                        "Milliseconds",
                                        "Bytes",
                                        "Kilobytes",
                                        "Megabytes",
                                        "Gigabytes",
                                        "Terabytes",
                                        "Bits",
                                        "Kilobits",
                                        "Megabits",
                                        "Gigabits",
                                        "Terabits",
                                        "Percent",
                                        "Count",
                                        "Bytes/Second",
                                        "Kilobytes/Second",
                                        "Megabytes/Second",
                                        "Gigabytes/Second",
                                        "Terabytes/Second",
                                        "Bits/Second",
                                        "Kilobits/Second",
                                        "Megabits/Second",
                                        "Gigabits/Second",
                                        "Terabits/Second",
                                        "Count/Second"};

    return index < sizeof units / sizeof *units ? units[index] : NULL;
}

static void append_text(struct buffer *out, const char *text)
{
    buffer_append(out, text, strlen(text) + 1);
}

void metric_key(const Cloudwatch__Metric *metric, const char *unit, struct buffer *out)
{
    Cloudwatch__Dimension *sorted[METRIC_DIMENSIONS];
    size_t count =
        metric->n_dimensions < METRIC_DIMENSIONS ? metric->n_dimensions : METRIC_DIMENSIONS;

    if (count > 0)
        memcpy(sorted, metric->dimensions, count * sizeof *sorted);
    metric_sort_dimensions(count, sorted);
    append_text(out, metric->namespace_);
    append_text(out, metric->metric_name);
    append_text(out, unit ? unit : "None");
    for (size_t i = 0; i < count; i++) {
        append_text(out, sorted[i]->name);
        append_text(out, sorted[i]->value);
    }
}

/* Consume and return the next string, or NULL. */
static char *next_text(struct bytes *key)
{
    const char *text = key->base, *end = key->len > 0 ? memchr(text, '\0', key->len) : NULL;

    if (!end)
        return NULL;
    key->base = end + 1;
    key->len -= (size_t)(end + 1 - text);
    return (char *)(uintptr_t)text;
}

bool metric_key_has(struct bytes key, const char *namespace_name, const char *dimension)
{
    const char *text = next_text(&key);

    if (!text || strcmp(text, namespace_name) != 0 || !next_text(&key) || !next_text(&key))
        return false;
    while ((text = next_text(&key)) && next_text(&key))
        if (strcmp(text, dimension) == 0)
            return true;
    return false;
}

bool metric_view(struct bytes key, struct metric_view *out)
{
    Cloudwatch__Metric *metric = &out->metric;
    char *name, *value;

    cloudwatch__metric__init(metric);
    metric->namespace_ = next_text(&key);
    metric->metric_name = next_text(&key);
    metric->dimensions = out->list;
    out->unit = next_text(&key);
    while ((name = next_text(&key)) && (value = next_text(&key))) {
        size_t at = metric->n_dimensions++;

        if (at == METRIC_DIMENSIONS)
            return false;
        out->list[at] = &out->dimensions[at];
        cloudwatch__dimension__init(out->list[at]);
        out->list[at]->name = name;
        out->list[at]->value = value;
    }
    return out->unit != NULL;
}

/* ---- checks */

void check_missing(struct check *check, const char *prefix, const char *member)
{
    check_refuse(check, COMMAND__ERROR_CODE__ERROR_INVALID_REQUEST,
                 "The parameter %s%s is required.", prefix, member);
}

/* Require 1 to `max` bytes and no control characters. */
static void check_text(struct check *check, const char *prefix, const char *member,
                       const char *text, size_t max)
{
    if (!text)
        return;
    if (!*text || strlen(text) > max)
        check_parameter(check, "The parameter %s%s must have 1 to %zu characters.", prefix, member,
                        max);
    for (; *text; text++)
        if ((unsigned char)*text < ' ' || *text == 0x7f)
            check_parameter(check, "The parameter %s%s must not have control characters.", prefix,
                            member);
}

void check_metric_namespace(struct check *check, const char *name)
{
    check_text(check, "", "Namespace", name, METRIC_NAME_CHARS);
    if (name && *name == ':')
        check_parameter(check,
                        "The value " QUOTED " for parameter Namespace is invalid: it must "
                        "not begin with a colon.",
                        name);
}

void check_metric_name(struct check *check, const char *prefix, const char *name)
{
    check_text(check, prefix, "MetricName", name, METRIC_NAME_CHARS);
}

static void check_dimension(struct check *check, const char *prefix,
                            const Cloudwatch__Dimension *dimension)
{
    if (!dimension->name)
        check_missing(check, prefix, "Dimensions.member.Name");
    if (!dimension->value)
        check_missing(check, prefix, "Dimensions.member.Value");
    check_text(check, prefix, "Dimensions.member.Name", dimension->name, METRIC_NAME_CHARS);
    check_text(check, prefix, "Dimensions.member.Value", dimension->value, METRIC_VALUE_CHARS);
}

void check_dimensions(struct check *check, const char *prefix, size_t count,
                      Cloudwatch__Dimension *const *dimensions)
{
    if (count > METRIC_DIMENSIONS)
        check_parameter(check, "The parameter %sDimensions must not have more than %d members.",
                        prefix, METRIC_DIMENSIONS);
    for (size_t i = 0; i < count && !check->problem; i++) {
        check_dimension(check, prefix, dimensions[i]);
        for (size_t j = 0; j < i && !check->problem; j++)
            if (strcmp(dimensions[i]->name, dimensions[j]->name) == 0)
                check_parameter(check, "The parameter %sDimensions has " QUOTED " twice.", prefix,
                                dimensions[i]->name);
    }
}

void check_unit(struct check *check, const char *prefix, const char *unit)
{
    const char *known;

    for (size_t i = 0; unit && (known = metric_unit(i)); i++)
        if (strcmp(known, unit) == 0)
            return;
    if (unit)
        check_parameter(check,
                        "The value " QUOTED " for parameter %sUnit is not a valid CloudWatch unit.",
                        unit, prefix);
}
