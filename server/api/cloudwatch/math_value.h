/*
 * The value of a metric math expression: a number, a series, or an array of series.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/api/cloudwatch/points.h"

#define MATH_TOO_MANY_POINTS                                                                       \
    "it needs too many points: request a shorter time range or longer periods"

enum math_kind { MATH_NUMBER, MATH_SERIES, MATH_ARRAY };

/* Resource limits shared by all expressions of a request. */
struct math_budget {
    uint64_t points;   /* Points that may still be created. This bounds CPU time. */
    uint64_t capacity; /* Additional points that may exist at once. This bounds memory. */
    unsigned depth;    /* Current nesting depth. */
};

struct math_series {
    char *label;
    uint32_t period_s;
    struct metric_points points;
    /* `reserved` is returned to this budget when the series is freed. May be NULL. */
    struct math_budget *budget;
    uint64_t reserved;
};

struct math_value {
    enum math_kind kind;
    double number;             /* NaN means no value, as for 1/0. */
    struct math_series *items; /* Exactly one for MATH_SERIES. */
    size_t count;
};

void math_value_fini(struct math_value *value);
static inline void math_value_fini_scoped(struct math_value *value)
{
    math_value_fini(value);
}

/* Create a value with `count` empty series. */
struct math_value math_value_new(enum math_kind kind, size_t count);
/* Allocate space for `count` points in a series. Return false if the budget is exhausted. */
bool math_series_begin(struct math_series *series, const struct math_series *like, size_t count,
                       struct math_budget *budget);
/* Append a point unless `value` is NaN or infinite. The series must have space for it. */
void math_series_add(struct math_series *series, uint64_t at_ms, double value);

bool math_value_copy(const struct math_value *from, struct math_budget *budget,
                     struct math_value *out);

typedef double math_operator(double a, double b);

/* Combine two values element-wise. Series are combined at each time where either has a point, with
 * 0 for a missing one, and an array series by series. Two arrays cannot be combined. Return NULL or
 * an error message. On success the caller releases *out. */
const char *math_join(const struct math_value *a, const struct math_value *b, math_operator *join,
                      struct math_budget *budget, struct math_value *out);

/* Apply `map` to each number in a value, in place. */
void math_map(struct math_value *value, double (*map)(double number));

/* Reduce a series to a number, or an array to a series. `join` is as for math_join(). With
 * `is_mean`, divide by the number of points or series. */
const char *math_reduce(const struct math_value *value, math_operator *join, bool is_mean,
                        struct math_budget *budget, struct math_value *out);

/* Return the point at this time, or NULL. *at is a search cursor that starts at 0. */
const struct metric_point *math_point(const struct math_series *series, uint64_t at_ms, size_t *at);
