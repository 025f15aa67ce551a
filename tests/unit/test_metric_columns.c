/* Tests sample sets: merging, percentiles, and packing and unpacking. */
#include <check.h>
#include <math.h>
#include <stdlib.h>

#include "server/base/rng.h"
#include "storage/metrics/columns.h"
#include "tests/unit/cases.h"

enum { DAY = 1440, MUTATIONS = 20000 };

static void check_same(const struct metric_sets *a, const struct metric_sets *b)
{
    ck_assert_uint_eq(a->count, b->count);
    for (size_t i = 0; i < a->count; i++) {
        const struct metric_set *x = &a->items[i], *y = &b->items[i];

        ck_assert_uint_eq(x->at_s, y->at_s);
        ck_assert(x->count == y->count && x->sum == y->sum && x->min == y->min && x->max == y->max);
        ck_assert_uint_eq(x->bucket_count, y->bucket_count);
        for (uint32_t n = 0; n < x->bucket_count; n++) {
            ck_assert(x->buckets[n].value == y->buckets[n].value);
            ck_assert(x->buckets[n].count == y->buckets[n].count);
        }
    }
}

/* Check a pack and unpack round trip. Return the packed size. */
static size_t check_packed(const struct metric_sets *sets)
{
    scope(metric_sets_fini) struct metric_sets again = {0};
    scope(buffer_fini) struct buffer packed = {0};

    columns_append(sets, &packed);
    ck_assert(columns_read((struct bytes){packed.base, packed.len}, &again));
    check_same(sets, &again);
    return packed.len;
}

/* ---- packing */

static double percent(struct rng *rng, unsigned i)
{
    return 40 + 20 * sin(i / 200.0) + (double)(rng_next(rng) % 300) / 100;
}

static double rounded(double value)
{
    return round(value * 100) / 100;
}

static double any(struct rng *rng, unsigned i)
{
    (void)i;
    return (double)rng_next(rng) / 7e12 - 1e6;
}

static double cpu(struct rng *rng, unsigned i)
{
    return rounded(percent(rng, i));
}

static double level(struct rng *rng, unsigned i)
{
    (void)rng;
    return i < DAY / 2 ? 0 : 1024;
}

static double wide(struct rng *rng, unsigned i)
{
    return ldexp(i % 2 ? -1 : 1, (int)(rng_next(rng) % 360));
}

static const struct {
    const char *what;
    double (*value)(struct rng *rng, unsigned i);
    size_t max_bytes; /* Per sample, in hundredths of a byte. */
} series[] = {
    {"percentages with two decimals", cpu, 150},
    {"a level that changes once", level, 15},
    {"any numbers", any, 1000},
    {"the widest numbers", wide, 500},
};

TEST(packed_series_round_trip_and_are_compact, .rows = ROWS(series))
{
    scope(metric_sets_fini) struct metric_sets sets = {0};
    struct rng rng = {{1}};
    size_t len;

    for (unsigned i = 0; i < DAY; i++)
        metric_sets_add_value(&sets, 1000000000 + 60 * i, series[_i].value(&rng, i), 1);
    len = check_packed(&sets);
    ck_assert_msg(len * 100 <= series[_i].max_bytes * DAY, "%s: %zu bytes", series[_i].what, len);
}

TEST(sets_of_several_samples_and_gaps_come_back)
{
    scope(metric_sets_fini) struct metric_sets sets = {0};
    struct rng rng = {{1}};

    check_packed(&sets);
    for (unsigned i = 0; i < 5000; i++)
        metric_sets_add_value(&sets, (uint32_t)(rng_next(&rng) % 100000), cpu(&rng, i),
                              (double)(1 + rng_next(&rng) % 3));
    metric_sets_aggregate(&sets, 0, 60);
    ck_assert_uint_le(sets.count, 100000 / 60 + 1);
    check_packed(&sets);
}

/* Corrupted bytes are either rejected or decode to other finite numbers. */
TEST(damaged_bytes_do_no_harm)
{
    scope(metric_sets_fini) struct metric_sets sets = {0};
    scope(buffer_fini) struct buffer packed = {0};
    struct rng rng = {{1}};

    for (unsigned i = 0; i < 300; i++)
        metric_sets_add_value(&sets, 60 * (i / 3), i % 2 ? any(&rng, i) : cpu(&rng, i), 1);
    metric_sets_aggregate(&sets, 0, 60);
    columns_append(&sets, &packed);
    for (unsigned i = 0; i < MUTATIONS; i++) {
        scope(metric_sets_fini) struct metric_sets again = {0};
        size_t at = rng_next(&rng) % packed.len, len = i % 3 ? packed.len : at;
        uint8_t before = packed.base[at];

        packed.base[at] = (uint8_t)rng_next(&rng);
        (void)columns_read((struct bytes){packed.base, len}, &again);
        for (size_t n = 0; n < again.count; n++)
            ck_assert(isfinite(again.items[n].sum));
        packed.base[at] = before;
    }
}

/* ---- statistics */

TEST(sets_of_one_period_add_up)
{
    scope(metric_sets_fini) struct metric_sets sets = {0};
    double value;

    for (unsigned i = 100; i > 0; i--)
        metric_sets_add_value(&sets, 3600 + i % 60, i, 1);
    metric_sets_aggregate(&sets, 0, 60);
    ck_assert_uint_eq(sets.count, 1);
    ck_assert_uint_eq(sets.items[0].at_s, 3600);
    ck_assert(sets.items[0].count == 100 && sets.items[0].sum == 5050);
    ck_assert(sets.items[0].min == 1 && sets.items[0].max == 100);
    for (unsigned p = 1; p < 100; p++) {
        ck_assert(metric_set_percentile(&sets.items[0], p, &value));
        ck_assert_double_eq_tol(value, p, p * 0.02);
    }
    ck_assert(metric_set_percentile(&sets.items[0], 100, &value) && value == 100);
    ck_assert(metric_set_percentile(&sets.items[0], 0, &value) && value == 1);
}

TEST(a_set_that_was_made_elsewhere_has_no_percentiles)
{
    scope(metric_sets_fini) struct metric_sets sets = {0};
    double value;

    metric_sets_add(&sets, &(struct metric_set){.count = 3, .sum = 6, .min = 1, .max = 3});
    ck_assert(!metric_set_percentile(&sets.items[0], 50, &value));
    metric_sets_add_value(&sets, 0, 2, 1);
    metric_sets_aggregate(&sets, 0, 60);
    ck_assert(!metric_set_percentile(&sets.items[0], 50, &value));
    metric_sets_add_value(&sets, 60, -2, 1);
    ck_assert(!metric_set_percentile(&sets.items[1], 50, &value));
}

TEST(periods_begin_where_they_are_counted_from)
{
    scope(metric_sets_fini) struct metric_sets sets = {0};

    for (unsigned i = 0; i < 10; i++)
        metric_sets_add_value(&sets, 6000 + 60 * i, 1, 1);
    metric_sets_aggregate(&sets, 6120, 300);
    ck_assert_uint_eq(sets.count, 3);
    ck_assert_uint_eq(sets.items[1].at_s, 6120);
    ck_assert(sets.items[1].count == 5 && sets.items[2].count == 3);
    metric_sets_clip(&sets, 6120, 6420);
    ck_assert_uint_eq(sets.count, 1);
}

/* One manager was down in the second minute, the other for part of the third. */
TEST(of_two_managers_the_one_with_more_samples_is_right)
{
    scope(metric_sets_fini) struct metric_sets one = {0}, other = {0};

    metric_sets_add_value(&one, 0, 5, 2);
    metric_sets_add_value(&one, 120, 7, 4);
    metric_sets_add_value(&other, 0, 5, 2);
    metric_sets_add_value(&other, 60, 6, 1);
    metric_sets_add_value(&other, 120, 7, 3);
    metric_sets_merge(&one, &other);
    ck_assert_uint_eq(one.count, 3);
    ck_assert(one.items[0].count == 2 && one.items[1].count == 1 && one.items[2].count == 4);
    metric_sets_merge(&other, &one);
    check_same(&one, &other);
}
