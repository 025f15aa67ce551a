/* The functions of metric math. */
#include <math.h>
#include <string.h>

#include "server/api/cloudwatch/math_internal.h"
#include "server/base/mem.h"

typedef struct math_value function(struct math *math, struct math_value *arguments, size_t count);

/* ---- element-wise functions */

static struct math_value mapped(struct math *math, const struct math_value *value,
                                double (*map)(double))
{
    struct math_value copy = {0};

    if (math_value_copy(value, math->scope->budget, &copy))
        math_map(&copy, map);
    else
        math_fail(math, MATH_TOO_MANY_POINTS);
    return copy;
}

#define MAPS(name, map)                                                                            \
    static struct math_value name(struct math *math, struct math_value *arguments, size_t count)   \
    {                                                                                              \
        (void)count;                                                                               \
        return mapped(math, arguments, map);                                                       \
    }

MAPS(call_abs, fabs)
MAPS(call_ceil, ceil)
MAPS(call_floor, floor)
MAPS(call_log, log)
MAPS(call_log10, log10)

/* ---- aggregate functions */

static double add(double a, double b)
{
    return a + b;
}

static struct math_value reduced(struct math *math, const struct math_value *value,
                                 math_operator *join, bool is_mean)
{
    struct math_value result = {0};
    const char *error = math_reduce(value, join, is_mean, math->scope->budget, &result);

    if (error)
        math_fail(math, error);
    return result;
}

#define REDUCES(name, join, is_mean)                                                               \
    static struct math_value name(struct math *math, struct math_value *arguments, size_t count)   \
    {                                                                                              \
        (void)count;                                                                               \
        return reduced(math, arguments, join, is_mean);                                            \
    }

REDUCES(call_sum, add, false)
REDUCES(call_avg, add, true)
REDUCES(call_min, fmin, false)
REDUCES(call_max, fmax, false)

/* ---- functions over consecutive points */

/* Compute a value from a point and its predecessor. */
typedef double stepper(const struct metric_point *point, const struct metric_point *before);

static struct math_value stepped(struct math *math, const struct math_value *value, stepper *step)
{
    struct math_value result;

    if (value->kind == MATH_NUMBER) {
        math_fail(math, "DIFF and RATE take a metric, not a number");
        return (struct math_value){0};
    }
    result = math_value_new(value->kind, value->count);
    for (size_t i = 0; i < value->count; i++) {
        const struct metric_points *points = &value->items[i].points;

        if (!math_series_begin(&result.items[i], &value->items[i], points->count,
                               math->scope->budget)) {
            math_fail(math, MATH_TOO_MANY_POINTS);
            break;
        }
        for (size_t n = 1; n < points->count; n++)
            math_series_add(&result.items[i], points->items[n].at_ms,
                            step(&points->items[n], &points->items[n - 1]));
    }
    return result;
}

static double difference(const struct metric_point *point, const struct metric_point *before)
{
    return point->value - before->value;
}

static double rate(const struct metric_point *point, const struct metric_point *before)
{
    return difference(point, before) / ((double)(point->at_ms - before->at_ms) / 1000);
}

static struct math_value call_diff(struct math *math, struct math_value *arguments, size_t count)
{
    (void)count;
    return stepped(math, arguments, difference);
}

static struct math_value call_rate(struct math *math, struct math_value *arguments, size_t count)
{
    (void)count;
    return stepped(math, arguments, rate);
}

static double identity(double number)
{
    return number;
}

static struct math_value call_running_sum(struct math *math, struct math_value *arguments,
                                          size_t count)
{
    struct math_value result = mapped(math, arguments, identity);

    (void)count;
    for (size_t i = 0; i < result.count; i++) {
        struct metric_points *points = &result.items[i].points;

        for (size_t n = 1; n < points->count; n++)
            points->items[n].value += points->items[n - 1].value;
    }
    return result;
}

/* ---- FILL */

/* Return the value for a missing point. `before` and `after` are its neighbors, or NULL. */
static double fill_of(enum math_fill fill, double number, uint64_t at_ms,
                      const struct metric_point *before, const struct metric_point *after)
{
    if (fill == MATH_FILL_CONSTANT)
        return number;
    if (!before || (fill == MATH_LINEAR && !after))
        return (double)NAN;
    if (fill == MATH_REPEAT)
        return before->value;
    return before->value + (after->value - before->value) * (double)(at_ms - before->at_ms) /
                               (double)(after->at_ms - before->at_ms);
}

static bool fill_series(const struct math_scope *scope, const struct math_series *from,
                        enum math_fill fill, double number, struct math_series *out)
{
    const struct metric_points *points = &from->points;
    uint64_t step_ms = (uint64_t)from->period_s * 1000;
    size_t at = 0, capacity = (scope->to_ms - scope->from_ms) / step_ms + 1 + points->count;

    if (!math_series_begin(out, from, capacity, scope->budget))
        return false;
    for (uint64_t at_ms = scope->from_ms; at_ms < scope->to_ms; at_ms += step_ms) {
        const struct metric_point *point = math_point(from, at_ms, &at);

        math_series_add(out, at_ms,
                        point ? point->value
                              : fill_of(fill, number, at_ms, at > 0 ? &points->items[at - 1] : NULL,
                                        at < points->count ? &points->items[at] : NULL));
    }
    return true;
}

static struct math_value call_fill(struct math *math, struct math_value *arguments, size_t count)
{
    enum math_fill fill = math->fill;
    struct math_value result;

    math->fill = MATH_FILL_CONSTANT;
    if (count != 2 || arguments[0].kind == MATH_NUMBER || arguments[1].kind != MATH_NUMBER) {
        math_fail(math, "FILL takes a metric, and a number, REPEAT or LINEAR");
        return (struct math_value){0};
    }
    result = math_value_new(arguments[0].kind, arguments[0].count);
    for (size_t i = 0; i < result.count; i++)
        if (!fill_series(math->scope, &arguments[0].items[i], fill, arguments[1].number,
                         &result.items[i])) {
            math_fail(math, MATH_TOO_MANY_POINTS);
            break;
        }
    return result;
}

/* ---- IF */

/* Return an operand's value at this time, or `missing` if it has no point there or `value` is
 * NULL. */
static double value_at(const struct math_value *value, uint64_t at_ms, double missing, size_t *at)
{
    const struct metric_point *point;

    if (!value || value->kind == MATH_NUMBER)
        return value ? value->number : missing;
    point = math_point(&value->items[0], at_ms, at);
    return point ? point->value : missing;
}

static struct math_value choose_points(struct math *math, const struct math_value *condition,
                                       const struct math_value *yes, const struct math_value *no)
{
    struct math_value result = math_value_new(MATH_SERIES, 1);
    const struct math_series *from = &condition->items[0];
    size_t at_yes = 0, at_no = 0;

    if (!math_series_begin(&result.items[0], from, from->points.count, math->scope->budget)) {
        math_fail(math, MATH_TOO_MANY_POINTS);
        return result;
    }
    for (size_t i = 0; i < from->points.count; i++) {
        const struct metric_point *point = &from->points.items[i];

        /* As in CloudWatch, a missing point counts as 0 only in the true branch. */
        math_series_add(&result.items[0], point->at_ms,
                        point->value != 0 ? value_at(yes, point->at_ms, 0, &at_yes)
                                          : value_at(no, point->at_ms, (double)NAN, &at_no));
    }
    return result;
}

static struct math_value call_if(struct math *math, struct math_value *arguments, size_t count)
{
    const struct math_value *no = count == 3 ? &arguments[2] : NULL;

    if (count < 2 || arguments[0].kind == MATH_ARRAY || arguments[1].kind == MATH_ARRAY ||
        (no && no->kind == MATH_ARRAY)) {
        math_fail(math, "IF takes a condition and one or two values, and no arrays");
        return (struct math_value){0};
    }
    if (arguments[0].kind == MATH_SERIES)
        return choose_points(math, &arguments[0], &arguments[1], no);
    if (arguments[0].number != 0)
        return mapped(math, &arguments[1], identity);
    return no ? mapped(math, no, identity) : (struct math_value){.number = (double)NAN};
}

/* ---- other functions */

static struct math_value array_element(struct math *math, const struct math_value *array,
                                       size_t index)
{
    struct math_value result = {0};

    if (array->kind != MATH_ARRAY || array->count == 0) {
        math_fail(math, "FIRST and LAST take an array");
        return result;
    }
    if (!math_value_copy(
            &(struct math_value){.kind = MATH_SERIES, .items = &array->items[index], .count = 1},
            math->scope->budget, &result))
        math_fail(math, MATH_TOO_MANY_POINTS);
    return result;
}

static struct math_value call_first(struct math *math, struct math_value *arguments, size_t count)
{
    (void)count;
    return array_element(math, arguments, 0);
}

static struct math_value call_last(struct math *math, struct math_value *arguments, size_t count)
{
    (void)count;
    return array_element(math, arguments, arguments->count - 1);
}

static struct math_value call_metric_count(struct math *math, struct math_value *arguments,
                                           size_t count)
{
    (void)count;
    if (arguments->kind != MATH_ARRAY)
        math_fail(math, "METRIC_COUNT takes an array");
    return (struct math_value){.number = (double)arguments->count};
}

static struct math_value call_period(struct math *math, struct math_value *arguments, size_t count)
{
    (void)count;
    if (arguments->kind != MATH_SERIES) {
        math_fail(math, "PERIOD takes a metric");
        return (struct math_value){0};
    }
    return (struct math_value){.number = arguments->items[0].period_s};
}

static struct math_value call_time_series(struct math *math, struct math_value *arguments,
                                          size_t count)
{
    const struct math_series none = {.period_s = math->scope->period_s};
    struct math_value result = math_value_new(MATH_SERIES, 1);

    (void)count;
    if (arguments->kind != MATH_NUMBER)
        math_fail(math, "TIME_SERIES takes a number");
    else if (!fill_series(math->scope, &none, MATH_FILL_CONSTANT, arguments->number,
                          &result.items[0]))
        math_fail(math, MATH_TOO_MANY_POINTS);
    return result;
}

static const struct {
    const char *name;
    size_t min_args, max_args; /* Number of arguments. */
    function *call;
} functions[] = {
    {"ABS", 1, 1, call_abs},
    {"AVG", 1, 1, call_avg},
    {"CEIL", 1, 1, call_ceil},
    {"DIFF", 1, 1, call_diff},
    {"FILL", 2, 2, call_fill},
    {"FIRST", 1, 1, call_first},
    {"FLOOR", 1, 1, call_floor},
    {"IF", 2, 3, call_if},
    {"LAST", 1, 1, call_last},
    {"LOG", 1, 1, call_log},
    {"LOG10", 1, 1, call_log10},
    {"MAX", 1, 1, call_max},
    {"METRIC_COUNT", 1, 1, call_metric_count},
    {"MIN", 1, 1, call_min},
    {"PERIOD", 1, 1, call_period},
    {"RATE", 1, 1, call_rate},
    {"RUNNING_SUM", 1, 1, call_running_sum},
    {"SUM", 1, 1, call_sum},
    {"TIME_SERIES", 1, 1, call_time_series},
};

static size_t function_index(const char *name)
{
    size_t i = 0;

    while (i < sizeof functions / sizeof *functions && strcmp(functions[i].name, name) != 0)
        i++;
    return i;
}

bool math_has_function(const char *name)
{
    return function_index(name) < sizeof functions / sizeof *functions;
}

struct math_value math_call(struct math *math, const char *name,
                            struct math_value arguments[MATH_ARGUMENTS], size_t count)
{
    size_t i = function_index(name);

    if (count < functions[i].min_args || count > functions[i].max_args) {
        math_fail(math, "a function has too few or too many arguments");
        return (struct math_value){0};
    }
    return functions[i].call(math, arguments, count);
}
