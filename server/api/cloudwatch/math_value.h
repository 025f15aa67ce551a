/*
 * What an expression of metric math comes to: a number, a series, or an array of series.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/api/cloudwatch/points.h"

#define MATH_TOO_MUCH "it needs too many points: ask for a shorter time or longer periods"

enum math_kind { MATH_NUMBER, MATH_SERIES, MATH_ARRAY };

/* What all expressions of a request may cost together. */
struct math_budget {
    uint64_t points; /* That may still be made: this bounds the time. */
    uint64_t room;   /* How many more may exist at once: this bounds the memory. */
    unsigned depth;  /* How deeply values are nested now. */
};

struct math_series {
    char *label;
    uint32_t period_s;
    struct metric_points points;
    struct math_budget *budget; /* Gets `room` back when the series is freed. May be NULL. */
    uint64_t room;
};

struct math_value {
    enum math_kind kind;
    double number;             /* NaN: there is none, as of 1/0. */
    struct math_series *items; /* One of MATH_SERIES. */
    size_t count;
};

void math_value_fini(struct math_value *value);
static inline void math_value_fini_scoped(struct math_value *value)
{
    math_value_fini(value);
}

/* Make a value with `count` series without points. */
struct math_value math_value_new(enum math_kind kind, size_t count);
/* Give a series room for so many points. False: the budget is used up. */
bool math_series_begin(struct math_series *series, const struct math_series *like, size_t count,
                       struct math_budget *budget);
/* Append a point for which there is room, if the number is one. */
void math_series_add(struct math_series *series, uint64_t at_ms, double value);

bool math_value_copy(const struct math_value *from, struct math_budget *budget,
                     struct math_value *out);

typedef double math_operator(double a, double b);

/* Join two values, number by number: series where either has a point, with 0 for a missing one, and
 * an array's series one by one. An array is not joined to another. Gives *out; a text says what is
 * wrong, NULL: nothing. */
const char *math_join(const struct math_value *a, const struct math_value *b, math_operator *join,
                      struct math_budget *budget, struct math_value *out);

/* Call for each number of a value, in place. */
void math_map(struct math_value *value, double (*map)(double number));

/* One number of all of a series, or one series of all of an array. `join` as of math_join();
 * is_mean: divide by how many points, or series, there are. */
const char *math_reduce(const struct math_value *value, math_operator *join, bool is_mean,
                        struct math_budget *budget, struct math_value *out);

/* The point at this time, or NULL. *at: where to go on looking; 0 at first. */
const struct metric_point *math_point(const struct math_series *series, uint64_t at_ms, size_t *at);
