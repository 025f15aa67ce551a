/* Validates CloudWatch Logs requests about metric filters (logs.proto). */
#include <string.h>

#include "proto/logs.pb-c.h"
#include "server/api/cloudwatch/metric.h"
#include "server/api/logs/api.h"
#include "server/api/logs/metric_filter.h"
#include "server/base/mem.h"
#include "server/base/text.h"

enum {
    FILTER_NAME_CHARS = 512,
    VALUE_CHARS = 100,
    TEST_MESSAGES_MAX = 50,
};

static bool is_filter_name(const char *name)
{
    return !strpbrk(name, ":*");
}

/* Return the parsed pattern, or NULL if it is refused. The caller frees the result. */
static struct log_pattern *check_pattern(struct check *check, const char *text)
{
    scope(text_free) char *problem = NULL;
    struct log_pattern *pattern = NULL;

    if (!text)
        check_parameter(check, "filterPattern is missing: use an empty one to match all events.");
    else if (log_pattern_parse(text, &pattern, &problem) != 0)
        check_parameter(check, "%s", problem);
    return pattern;
}

/* ---- metric transformations */

static void check_metric(struct check *check, const Logs__MetricTransformation *transformation)
{
    if (!transformation->metric_name || !transformation->metric_namespace) {
        check_parameter(check, "A metric transformation must have metricName and metricNamespace.");
        return;
    }
    check_metric_name(check, "", transformation->metric_name);
    check_metric_namespace(check, transformation->metric_namespace);
    if (strpbrk(transformation->metric_name, ":*$") ||
        strpbrk(transformation->metric_namespace, ":*$"))
        check_parameter(check, "metricName and metricNamespace must not contain : * or $.");
    if (text_starts_with(transformation->metric_namespace, "AWS/"))
        check_parameter(check, "metricNamespace may not begin with AWS/.");
    check_unit(check, "", transformation->unit);
}

static void check_value(struct check *check, const struct log_pattern *pattern,
                        const Logs__MetricTransformation *transformation)
{
    const char *value = transformation->metric_value ? transformation->metric_value : "";
    double number;

    check_length(check, "metricValue", value, VALUE_CHARS);
    if (!metric_value_parse(value, &number) && !log_pattern_has_selector(pattern, value))
        check_parameter(check,
                        "Value '" QUOTED
                        "' at 'metricValue' must be a number or a selector: $.NAME for a JSON "
                        "pattern, or $NAME for a field of the pattern.",
                        value);
    if (!metric_value_in_range(transformation->default_value))
        check_parameter(check, "defaultValue is too large for a metric.");
}

static void check_dimension(struct check *check, const struct log_pattern *pattern,
                            const Ecs__MapEntry *entry)
{
    Cloudwatch__Dimension dimension = CLOUDWATCH__DIMENSION__INIT, *const one = &dimension;

    dimension.name = entry->key;
    dimension.value = entry->value;
    check_dimensions(check, "", 1, &one);
    check_length(check, "dimensions", entry->value, METRIC_NAME_CHARS);
    if (!check->problem && !log_pattern_has_selector(pattern, entry->value))
        check_parameter(check,
                        "Value '" QUOTED "' at 'dimensions' must be a selector: $.NAME for a JSON "
                        "pattern, or $NAME for a field of the pattern.",
                        entry->value);
}

static void check_transformation(struct check *check, const struct log_pattern *pattern,
                                 const Logs__MetricTransformation *transformation)
{
    check_metric(check, transformation);
    check_value(check, pattern, transformation);
    check_count(check, "dimensions", transformation->n_dimensions, FILTER_DIMENSIONS);
    for (size_t i = 0; i < transformation->n_dimensions && !check->problem; i++) {
        check_dimension(check, pattern, transformation->dimensions[i]);
        for (size_t j = 0; j < i && !check->problem; j++)
            if (strcmp(transformation->dimensions[i]->key, transformation->dimensions[j]->key) == 0)
                check_parameter(check, "dimensions has " QUOTED " twice.",
                                transformation->dimensions[i]->key);
    }
    if (transformation->n_dimensions > 0 && transformation->has_default_value)
        check_parameter(check, "dimensions and defaultValue cannot be used together.");
}

/* ---- requests */

static void check_filter(struct check *check, const void *message)
{
    const Logs__PutMetricFilterRequest *request = message;
    scope(log_pattern_free) struct log_pattern *pattern =
        check_pattern(check, request->filter_pattern);

    if (request->n_metric_transformations != 1)
        check_parameter(check, "metricTransformations must have exactly one member.");
    else if (pattern)
        check_transformation(check, pattern, request->metric_transformations[0]);
}

static void check_metric_selection(struct check *check, const void *message)
{
    const Logs__DescribeMetricFiltersRequest *request = message;

    if (!request->metric_name != !request->metric_namespace)
        check_parameter(check, "metricName and metricNamespace must be specified together.");
}

static void check_tested_pattern(struct check *check, const char *text)
{
    log_pattern_free(check_pattern(check, text));
}

#define FILTER_NAME                                                                                \
    .max = FILTER_NAME_CHARS, .valid = is_filter_name,                                             \
    .error = "Value '{value}' at '{name}' is invalid: a filter name must have 1 to {max} "         \
             "characters, without : or *."

const struct field_rule metric_filter_rules[] = {
    {"filter_name", .required = true, FILTER_NAME},
    {"filter_name_prefix", FILTER_NAME},
    {"limit", .min = 1, .max = FILTERS_PAGE},
    {"metric_name", .max = METRIC_NAME_CHARS},
    {"metric_namespace", .max = METRIC_NAME_CHARS},
    {.only = "PutMetricFilter", .check = check_filter},
    {.only = "DescribeMetricFilters", .check = check_metric_selection},
    {"filter_pattern", .only = "TestMetricFilter", .text = check_tested_pattern},
    {"log_event_messages", .required = true, .max = TEST_MESSAGES_MAX,
     .error = "logEventMessages must have 1 to {max} messages."},
    {0},
};
