#include "server/api/cloudwatch/math_value.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"

enum { SERIES_POINTS = 8 }; /* Memory overhead of an empty series, measured in points. */

void math_value_fini(struct math_value *value)
{
    for (size_t i = 0; i < value->count; i++) {
        if (value->items[i].budget)
            value->items[i].budget->capacity += value->items[i].reserved;
        free(value->items[i].label);
        metric_points_fini(&value->items[i].points);
    }
    free(value->items);
    *value = (struct math_value){0};
}

struct math_value math_value_new(enum math_kind kind, size_t count)
{
    return (struct math_value){
        .kind = kind, .items = mem_new_array(struct math_series, count + 1), .count = count};
}

bool math_series_begin(struct math_series *series, const struct math_series *like, size_t count,
                       struct math_budget *budget)
{
    size_t label_len = like->label ? strlen(like->label) : 0;
    uint64_t cost = count + SERIES_POINTS + label_len / sizeof(struct metric_point);

    if (budget->points < cost || budget->capacity < cost)
        return false;
    budget->points -= cost;
    budget->capacity -= cost;
    series->budget = budget;
    series->reserved = cost;
    free(series->label);
    series->label = mem_string(like->label);
    series->period_s = like->period_s;
    series->points.items = mem_new_array(struct metric_point, count + 1);
    return true;
}

void math_series_add(struct math_series *series, uint64_t at_ms, double value)
{
    if (isfinite(value))
        series->points.items[series->points.count++] =
            (struct metric_point){.at_ms = at_ms, .value = value};
}

static bool copy_series(const struct math_series *from, struct math_budget *budget,
                        struct math_series *out)
{
    if (!math_series_begin(out, from, from->points.count, budget))
        return false;
    if (from->points.count > 0)
        memcpy(out->points.items, from->points.items,
               from->points.count * sizeof *from->points.items);
    out->points.count = from->points.count;
    return true;
}

bool math_value_copy(const struct math_value *from, struct math_budget *budget,
                     struct math_value *out)
{
    struct math_value copy = math_value_new(from->kind, from->count);

    copy.number = from->number;
    for (size_t i = 0; i < from->count; i++)
        if (!copy_series(&from->items[i], budget, &copy.items[i])) {
            math_value_fini(&copy);
            return false;
        }
    *out = copy;
    return true;
}

const struct metric_point *math_point(const struct math_series *series, uint64_t at_ms, size_t *at)
{
    while (*at < series->points.count && series->points.items[*at].at_ms < at_ms)
        ++*at;
    return *at < series->points.count && series->points.items[*at].at_ms == at_ms
               ? &series->points.items[*at]
               : NULL;
}

/* ---- binary operators */

static const struct math_series *series_of(const struct math_value *value, size_t index)
{
    return value->kind == MATH_NUMBER ? NULL : &value->items[value->kind == MATH_ARRAY ? index : 0];
}

/* A cursor over one operand's points, in time order. */
struct operand {
    const struct metric_point *next, *end;
    double fallback; /* Value at times without a point: 0 for a series, or the number itself. */
};

static struct operand operand_of(const struct math_value *value, size_t index)
{
    const struct math_series *series = series_of(value, index);

    if (!series || series->points.count == 0)
        return (struct operand){.fallback = series ? 0 : value->number};
    return (struct operand){series->points.items, series->points.items + series->points.count, 0};
}

static uint64_t next_ms(const struct operand *operand)
{
    return operand->next != operand->end ? operand->next->at_ms : UINT64_MAX;
}

static double consume_at(struct operand *operand, uint64_t at_ms)
{
    if (operand->next == operand->end || operand->next->at_ms != at_ms)
        return operand->fallback;
    return operand->next++->value;
}

static bool join_series(const struct math_value *a, const struct math_value *b, size_t index,
                        math_operator *join, struct math_budget *budget, struct math_series *out)
{
    const struct math_series *of_a = series_of(a, index), *of_b = series_of(b, index);
    struct operand left = operand_of(a, index), right = operand_of(b, index);
    size_t max_points = (of_a ? of_a->points.count : 0) + (of_b ? of_b->points.count : 0);

    if (!math_series_begin(out, of_a ? of_a : of_b, max_points, budget))
        return false;
    if (of_b && of_b->period_s > out->period_s)
        out->period_s = of_b->period_s;
    while (left.next != left.end || right.next != right.end) {
        uint64_t at_ms = next_ms(&left) < next_ms(&right) ? next_ms(&left) : next_ms(&right);

        math_series_add(out, at_ms, join(consume_at(&left, at_ms), consume_at(&right, at_ms)));
    }
    return true;
}

const char *math_join(const struct math_value *a, const struct math_value *b, math_operator *join,
                      struct math_budget *budget, struct math_value *out)
{
    enum math_kind kind = a->kind > b->kind ? a->kind : b->kind;
    struct math_value joined;

    if (a->kind == MATH_ARRAY && b->kind == MATH_ARRAY)
        return "two arrays cannot be joined by an operator";
    if (kind == MATH_NUMBER) {
        *out = (struct math_value){.kind = kind, .number = join(a->number, b->number)};
        return NULL;
    }
    joined = math_value_new(kind, a->kind == kind ? a->count : b->count);
    for (size_t i = 0; i < joined.count; i++)
        if (!join_series(a, b, i, join, budget, &joined.items[i])) {
            math_value_fini(&joined);
            return MATH_TOO_MANY_POINTS;
        }
    *out = joined;
    return NULL;
}

static void keep_finite(struct metric_points *points)
{
    size_t count = 0;

    for (size_t i = 0; i < points->count; i++)
        if (isfinite(points->items[i].value))
            points->items[count++] = points->items[i];
    points->count = count;
}

void math_map(struct math_value *value, double (*map)(double number))
{
    value->number = map(value->number);
    for (size_t i = 0; i < value->count; i++) {
        struct metric_points *points = &value->items[i].points;

        for (size_t n = 0; n < points->count; n++)
            points->items[n].value = map(points->items[n].value);
        keep_finite(points);
    }
}

/* ---- reducing */

static double reduce_series(const struct metric_points *points, math_operator *join, bool is_mean)
{
    double number = points->count > 0 ? points->items[0].value : (double)NAN;

    for (size_t i = 1; i < points->count; i++)
        number = join(number, points->items[i].value);
    return is_mean ? number / (double)points->count : number;
}

static int compare(const void *a, const void *b)
{
    const struct metric_point *first = a, *second = b;

    return (first->at_ms > second->at_ms) - (first->at_ms < second->at_ms);
}

/* Concatenate and sort all points, then combine those with the same time. */
static bool reduce_array(const struct math_value *value, math_operator *join, bool is_mean,
                         struct math_budget *budget, struct math_series *out)
{
    const struct math_series none = {.period_s = 60};
    size_t total = 0, count = 0, at = 0;
    struct metric_point *items;

    for (size_t i = 0; i < value->count; i++)
        total += value->items[i].points.count;
    if (!math_series_begin(out, value->count > 0 ? &value->items[0] : &none, total, budget))
        return false;
    items = out->points.items;
    for (size_t i = 0; i < value->count; i++) {
        const struct metric_points *points = &value->items[i].points;

        if (points->count > 0)
            memcpy(items + at, points->items, points->count * sizeof *items);
        at += points->count;
    }
    if (total > 1)
        qsort(items, total, sizeof *items, compare);
    for (size_t i = 0, same; i < total; i += same) {
        struct metric_point point = {.at_ms = items[i].at_ms, .value = items[i].value};

        for (same = 1; i + same < total && items[i + same].at_ms == point.at_ms; same++)
            point.value = join(point.value, items[i + same].value);
        point.value /= is_mean ? (double)value->count : 1;
        items[count++] = point;
    }
    out->points.count = count;
    keep_finite(&out->points);
    return true;
}

const char *math_reduce(const struct math_value *value, math_operator *join, bool is_mean,
                        struct math_budget *budget, struct math_value *out)
{
    struct math_value reduced;

    if (value->kind == MATH_NUMBER)
        return "SUM, AVG, MIN and MAX cannot be applied to a number";
    if (value->kind == MATH_SERIES) {
        *out = (struct math_value){.number = reduce_series(&value->items[0].points, join, is_mean)};
        return NULL;
    }
    reduced = math_value_new(MATH_SERIES, 1);
    if (!reduce_array(value, join, is_mean, budget, &reduced.items[0])) {
        math_value_fini(&reduced);
        return MATH_TOO_MANY_POINTS;
    }
    *out = reduced;
    return NULL;
}
