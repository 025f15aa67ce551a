#include "server/api/cloudwatch/query.h"

#include <ctype.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "server/api/cloudwatch/math.h"
#include "server/api/cloudwatch/metric.h"
#include "server/api/cloudwatch/statistic.h"
#include "server/base/mem.h"

enum {
    POINTS_MAX = 10000000,    /* Points that one request's expressions may create in total. */
    POINTS_AT_ONCE = 1000000, /* Points that may exist at once: 24 MB. */
    QUERIES_MAX = 500,        /* As in AWS. */
    MINUTE_S = 60,
    DAY_S = 24 * 60 * 60,
};

/* ---- ranges */

static uint32_t seconds_of(uint64_t ms)
{
    return ms / 1000 < UINT32_MAX ? (uint32_t)(ms / 1000) : UINT32_MAX;
}

/* Return the granularity to which a start time is rounded down. */
static uint32_t granularity_of(uint32_t from_s, uint32_t period_s, uint32_t now_s)
{
    uint32_t age_s = now_s > from_s ? now_s - from_s : 0;

    if (period_s < MINUTE_S)
        return period_s;
    return age_s < 15 * DAY_S ? MINUTE_S : age_s < 63 * DAY_S ? 5 * MINUTE_S : 60 * MINUTE_S;
}

struct metric_range metric_range_of(uint64_t from_ms, uint64_t to_ms, uint32_t period_s,
                                    uint64_t now_ms)
{
    uint32_t from_s = seconds_of(from_ms), now_s = seconds_of(now_ms);
    uint64_t to_s = (to_ms + 999) / 1000, periods;

    from_s -= from_s % granularity_of(from_s, period_s, now_s);
    periods = to_s > from_s ? (to_s - from_s + period_s - 1) / period_s : 0;
    to_s = from_s + periods * period_s;
    return (struct metric_range){.from_s = from_s,
                                 .to_s = to_s < UINT32_MAX ? (uint32_t)to_s : UINT32_MAX,
                                 .step_s = period_s,
                                 .now_s = now_s};
}

/* ---- evaluation */

enum state { IS_NEW, IS_IN_PROGRESS, IS_DONE };

struct evaluation {
    struct metric_queries queries;
    const struct metric_sets *sets; /* NULL for a dry run that only validates the expressions. */
    uint64_t from_ms, to_ms;
    struct math_value *values;
    enum state *states;
    struct math_budget budget;
    char *error;
};

static const char *find_value(void *context, const char *id, struct math_value *out);
static const char *find_metrics(void *context, const char *substring, struct math_value *out);

static uint32_t period_of(const Cloudwatch__MetricDataQuery *query)
{
    int32_t period_s = query->metric_stat ? query->metric_stat->period : query->period;

    return period_s > 0 ? (uint32_t)period_s : MINUTE_S;
}

static struct math_value value_of_metric(const Cloudwatch__MetricDataQuery *query,
                                         const struct metric_sets *sets)
{
    const Cloudwatch__Metric *metric = query->metric_stat->metric;
    struct math_value value = math_value_new(MATH_SERIES, 1);
    struct math_series *series = &value.items[0];
    struct metric_statistic statistic;

    series->label = mem_string(query->label ? query->label : metric->metric_name);
    series->period_s = period_of(query);
    if (!sets || !metric_statistic_parse(query->metric_stat->stat, &statistic))
        return value;
    metric_statistic_adjust(&statistic, metric->namespace_, metric->metric_name, series->period_s);
    series->points.items = mem_new_array(struct metric_point, sets->count + 1);
    for (size_t i = 0; i < sets->count; i++) {
        const struct metric_set *set = &sets->items[i];
        double number;

        if (metric_statistic_of(&statistic, set, &number) && isfinite(number))
            series->points.items[series->points.count++] =
                (struct metric_point){(uint64_t)set->at_s * 1000, number, set->count};
    }
    return value;
}

static void evaluate(struct evaluation *all, size_t index)
{
    const Cloudwatch__MetricDataQuery *query = all->queries.items[index];
    const struct math_scope scope = {.find = find_value,
                                     .metrics = find_metrics,
                                     .context = all,
                                     .from_ms = all->from_ms,
                                     .to_ms = all->to_ms,
                                     .period_s = period_of(query),
                                     .budget = &all->budget};
    scope(text_free) char *error = NULL;

    all->states[index] = IS_IN_PROGRESS;
    if (query->metric_stat)
        all->values[index] = value_of_metric(query, all->sets ? &all->sets[index] : NULL);
    else if (!all->error)
        error = math_evaluate(query->expression, &scope, &all->values[index]);
    /* Otherwise keep the error from the referenced expression, which is the cause. */
    if (!all->error)
        all->error = steal(error);
    all->states[index] = IS_DONE;
}

static const char *find_value(void *context, const char *id, struct math_value *out)
{
    struct evaluation *all = context;
    size_t i = 0;

    while (i < all->queries.count && strcmp(all->queries.items[i]->id, id) != 0)
        i++;
    if (i == all->queries.count)
        return "is not the id of a query";
    if (all->states[i] == IS_IN_PROGRESS)
        return "refers to itself";
    if (all->states[i] == IS_NEW)
        evaluate(all, i);
    if (all->error)
        return "is malformed";
    if (math_value_copy(&all->values[i], &all->budget, out))
        return NULL;
    all->error = mem_string(MATH_TOO_MANY_POINTS);
    return "is too large";
}

static const char *find_metrics(void *context, const char *substring, struct math_value *out)
{
    struct evaluation *all = context;
    struct math_value array = math_value_new(MATH_ARRAY, all->queries.count);
    const char *error = NULL;

    array.count = 0;
    for (size_t i = 0; !error && i < all->queries.count; i++) {
        const Cloudwatch__MetricDataQuery *query = all->queries.items[i];
        struct math_value one = {0};

        if (!query->metric_stat || !strstr(query->id, substring))
            continue;
        error = find_value(context, query->id, &one);
        if (!error)
            array.items[array.count++] = one.items[0];
        free(one.items);
    }
    if (error)
        math_value_fini(&array);
    else
        *out = array;
    return error;
}

char *metric_queries_evaluate(struct metric_queries queries, const struct metric_sets *sets,
                              uint64_t from_ms, uint64_t to_ms, struct math_value *out)
{
    struct evaluation all = {.queries = queries,
                             .sets = sets,
                             .from_ms = from_ms,
                             .to_ms = to_ms,
                             .values = out,
                             .states = mem_new_array(enum state, queries.count + 1),
                             .budget = {.points = POINTS_MAX, .capacity = POINTS_AT_ONCE}};

    for (size_t i = 0; i < queries.count && !all.error; i++)
        if (all.states[i] == IS_NEW && metric_query_is_returned(queries.items[i]))
            evaluate(&all, i);
    for (size_t i = 0; i < queries.count; i++)
        for (size_t n = 0; n < out[i].count; n++)
            out[i].items[n].budget = NULL; /* The values outlive the budget. */
    free(all.states);
    return all.error;
}

/* ---- checks */

void check_period(struct check *check, const char *member, int32_t period_s)
{
    static const int32_t sub_minute[] = {1, 5, 10, 20, 30};

    for (size_t i = 0; i < sizeof sub_minute / sizeof *sub_minute; i++)
        if (period_s == sub_minute[i])
            return;
    if (period_s <= 0 || period_s % MINUTE_S != 0 || period_s > 365 * DAY_S)
        check_parameter(check,
                        "The value %d for parameter %s is invalid: it must be 1, 5, 10, 20, "
                        "30 or a multiple of 60 seconds.",
                        period_s, member);
}

static bool is_id(const char *id)
{
    size_t len = 0;

    while (isalnum((unsigned char)id[len]) || id[len] == '_')
        len++;
    return islower((unsigned char)*id) && !id[len] && len <= METRIC_NAME_CHARS;
}

static void check_metric_stat(struct check *check, const char *prefix,
                              const Cloudwatch__MetricStat *stat)
{
    const Cloudwatch__Metric *metric = stat->metric;

    if (!metric || !metric->namespace_ || !metric->metric_name)
        check_missing(check, prefix, "MetricStat.Metric with Namespace and MetricName");
    if (!stat->has_period)
        check_missing(check, prefix, "MetricStat.Period");
    if (!stat->stat)
        check_missing(check, prefix, "MetricStat.Stat");
    if (check->problem || !metric)
        return;
    check_metric_namespace(check, metric->namespace_);
    check_metric_name(check, prefix, metric->metric_name);
    check_dimensions(check, prefix, metric->n_dimensions, metric->dimensions);
    check_period(check, "MetricStat.Period", stat->period);
    check_statistic(check, "MetricStat.Stat", stat->stat);
    check_unit(check, prefix, stat->unit);
}

static void check_query(struct check *check, const char *prefix,
                        const Cloudwatch__MetricDataQuery *query)
{
    if (!query->id)
        check_missing(check, prefix, "Id");
    else if (!is_id(query->id))
        check_parameter(check,
                        "The value " QUOTED
                        " for parameter %sId is invalid: it must start with a lower-case letter "
                        "and contain only letters, digits and _.",
                        query->id, prefix);
    if (!query->metric_stat == !query->expression)
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_CONFLICT,
                     "Exactly one of %sMetricStat and %sExpression must be specified.", prefix,
                     prefix);
    if (query->label && strstr(query->label, "${"))
        check_parameter(check, "Dynamic labels such as " QUOTED " are not supported by Cais.",
                        query->label);
    if (query->has_period)
        check_period(check, "Period", query->period);
    if (query->metric_stat)
        check_metric_stat(check, prefix, query->metric_stat);
}

static void check_ids(struct check *check, const char *member, struct metric_queries queries)
{
    for (size_t i = 0; i < queries.count; i++)
        for (size_t n = 0; n < i; n++)
            if (strcmp(queries.items[i]->id, queries.items[n]->id) == 0)
                check_parameter(check, "%s has the Id " QUOTED " twice.", member,
                                queries.items[i]->id);
}

/* Validate the expressions by evaluating them without any points. */
static void check_expressions(struct check *check, const char *member,
                              struct metric_queries queries)
{
    struct math_value *values = mem_new_array(struct math_value, queries.count + 1);
    scope(text_free) char *error = metric_queries_evaluate(queries, NULL, 0, 0, values);

    if (error)
        check_parameter(check, "Error in an expression of %s: %s.", member, error);
    for (size_t i = 0; i < queries.count; i++) {
        if (metric_query_is_returned(queries.items[i]) && values[i].kind == MATH_NUMBER)
            check_parameter(check,
                            "The expression " QUOTED
                            " evaluates to a number, not a time series: wrap it in TIME_SERIES.",
                            queries.items[i]->expression ? queries.items[i]->expression : "");
        math_value_fini(&values[i]);
    }
    free(values);
}

void check_metric_queries(struct check *check, const char *member, struct metric_queries queries)
{
    char prefix[64];

    if (queries.count > QUERIES_MAX)
        check_parameter(check, "The parameter %s must not have more than %d members.", member,
                        QUERIES_MAX);
    for (size_t i = 0; i < queries.count && !check->problem; i++) {
        snprintf(prefix, sizeof prefix, "%s.member.%zu.", member, i + 1);
        check_query(check, prefix, queries.items[i]);
    }
    if (!check->problem)
        check_ids(check, member, queries);
    if (!check->problem)
        check_expressions(check, member, queries);
}
