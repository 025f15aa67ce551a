#include "storage/metrics/set.h"

#include <float.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"

enum { BUCKET_BITS = 6 };

/* ---- lists */

void metric_sets_fini(struct metric_sets *sets)
{
    for (size_t i = 0; i < sets->count; i++)
        free(sets->items[i].buckets);
    free(sets->items);
    *sets = (struct metric_sets){0};
}

/* Takes ownership of the set's buckets. */
static void append(struct metric_sets *sets, const struct metric_set *set)
{
    mem_reserve(sets->items, sets->count, sets->capacity);
    sets->items[sets->count++] = *set;
}

static struct metric_bucket *copy_buckets(const struct metric_set *set)
{
    return set->bucket_count > 0 ? mem_copy(set->buckets, set->bucket_count * sizeof *set->buckets)
                                 : NULL;
}

void metric_set_add_sample(struct metric_set *set, double value)
{
    set->min = set->count == 0 || value < set->min ? value : set->min;
    set->max = set->count == 0 || value > set->max ? value : set->max;
    set->sum += value;
    set->count++;
}

void metric_sets_add(struct metric_sets *sets, const struct metric_set *set)
{
    struct metric_set own = *set;

    own.buckets = copy_buckets(set);
    append(sets, &own);
}

void metric_sets_add_value(struct metric_sets *sets, uint32_t at_s, double value, double count)
{
    append(sets,
           &(struct metric_set){
               .at_s = at_s, .count = count, .sum = value * count, .min = value, .max = value});
}

/* ---- histograms */

/* Return a value's bucket. Values share one if their exponent and first 6 mantissa bits are
 * equal. */
static uint64_t bucket_of(double value)
{
    uint64_t bits;

    memcpy(&bits, &value, sizeof bits);
    return bits >> (DBL_MANT_DIG - 1 - BUCKET_BITS);
}

/* Return whether the distribution is known and there are no negative samples. */
static bool is_distribution_known(const struct metric_set *set)
{
    return set->min >= 0 && (set->bucket_count > 0 || set->min == set->max);
}

static int by_value(const void *a, const void *b)
{
    const struct metric_bucket *first = a, *second = b;

    return (first->value > second->value) - (first->value < second->value);
}

/* Merge equal buckets in place. Returns how many are left. */
static uint32_t merge_buckets(struct metric_bucket *buckets, size_t count)
{
    uint32_t left = 0;

    qsort(buckets, count, sizeof *buckets, by_value);
    for (size_t i = 0; i < count; i++) {
        struct metric_bucket *last = left > 0 ? &buckets[left - 1] : NULL;

        if (!last || bucket_of(last->value) != bucket_of(buckets[i].value)) {
            buckets[left++] = buckets[i];
            continue;
        }
        if (buckets[i].count > last->count)
            last->value = buckets[i].value;
        last->count += buckets[i].count;
    }
    return left;
}

/* Return the combined buckets of several sets, which the caller frees. A set without buckets counts
 * as one bucket. */
static struct metric_bucket *join_buckets(const struct metric_set *sets, size_t count,
                                          uint32_t *out_count)
{
    struct metric_bucket *joined;
    size_t total = 0;

    for (size_t i = 0; i < count; i++)
        total += sets[i].bucket_count > 0 ? sets[i].bucket_count : 1;
    joined = mem_new_array(struct metric_bucket, total);
    total = 0;
    for (size_t i = 0; i < count; i++) {
        const struct metric_set *set = &sets[i];

        if (set->bucket_count > 0)
            memcpy(joined + total, set->buckets, set->bucket_count * sizeof *joined);
        else
            joined[total] = (struct metric_bucket){set->min, set->count};
        total += set->bucket_count > 0 ? set->bucket_count : 1;
    }
    *out_count = merge_buckets(joined, total);
    return joined;
}

bool metric_set_percentile(const struct metric_set *set, double percent, double *out)
{
    double wanted = set->count * percent / 100, seen = 0, value = set->max;

    if (!is_distribution_known(set))
        return false;
    for (uint32_t i = 0; i < set->bucket_count; i++) {
        seen += set->buckets[i].count;
        if (seen >= wanted) {
            value = set->buckets[i].value;
            break;
        }
    }
    if (percent <= 0 || value < set->min)
        value = set->min;
    *out = value > set->max || percent >= 100 ? set->max : value;
    return true;
}

/* ---- aggregation */

/* 0.1 + 0.2 is 0.30000000000000004, which takes eight bytes to store where 0.3 takes one. So round
 * a sum that is this close to a multiple of one millionth. */
static double without_noise(double sum)
{
    double decimal = round(sum * 1e6) / 1e6;

    return fabs(sum) < 1e9 && fabs(decimal - sum) <= fabs(sum) * 1e-14 ? decimal : sum;
}

/* Return the sum of several sets of one period, and free their buckets. */
static struct metric_set sum_sets(struct metric_set *sets, size_t count)
{
    struct metric_set sum = sets[0];
    bool is_known = is_distribution_known(&sum);

    if (count == 1)
        return sum;
    for (size_t i = 1; i < count; i++) {
        sum.count += sets[i].count;
        sum.sum += sets[i].sum;
        sum.min = sets[i].min < sum.min ? sets[i].min : sum.min;
        sum.max = sets[i].max > sum.max ? sets[i].max : sum.max;
        is_known = is_known && is_distribution_known(&sets[i]);
    }
    sum.sum = without_noise(sum.sum);
    sum.buckets = NULL;
    sum.bucket_count = 0;
    if (is_known && sum.min != sum.max)
        sum.buckets = join_buckets(sets, count, &sum.bucket_count);
    for (size_t i = 0; i < count; i++)
        free(sets[i].buckets);
    return sum;
}

static int compare(const void *a, const void *b)
{
    const struct metric_set *first = a, *second = b;

    return (first->at_s > second->at_s) - (first->at_s < second->at_s);
}

static void sort(struct metric_sets *sets)
{
    for (size_t i = 1; i < sets->count; i++)
        if (sets->items[i].at_s < sets->items[i - 1].at_s) {
            qsort(sets->items, sets->count, sizeof *sets->items, compare);
            return;
        }
}

void metric_sets_aggregate(struct metric_sets *sets, uint32_t origin_s, uint32_t step_s)
{
    uint32_t phase_s = origin_s % step_s;
    size_t count = 0;

    for (size_t i = 0; i < sets->count; i++) {
        struct metric_set *set = &sets->items[i];

        if (set->at_s >= phase_s)
            set->at_s -= (set->at_s - phase_s) % step_s;
    }
    sort(sets);
    for (size_t i = 0, same; i < sets->count; i += same) {
        for (same = 1; i + same < sets->count; same++)
            if (sets->items[i + same].at_s != sets->items[i].at_s)
                break;
        sets->items[count++] = sum_sets(&sets->items[i], same);
    }
    sets->count = count;
}

void metric_sets_drop_histograms(struct metric_sets *sets)
{
    for (size_t i = 0; i < sets->count; i++) {
        free(steal(sets->items[i].buckets));
        sets->items[i].bucket_count = 0;
    }
}

void metric_sets_clip(struct metric_sets *sets, uint32_t from_s, uint32_t to_s)
{
    size_t count = 0;

    for (size_t i = 0; i < sets->count; i++) {
        struct metric_set *set = &sets->items[i];

        if (set->at_s >= from_s && set->at_s < to_s)
            sets->items[count++] = *set;
        else
            free(set->buckets);
    }
    sets->count = count;
}

void metric_sets_merge(struct metric_sets *sets, const struct metric_sets *other)
{
    size_t at = 0, before = sets->count;

    for (size_t i = 0; i < other->count; i++) {
        const struct metric_set *set = &other->items[i];

        while (at < before && sets->items[at].at_s < set->at_s)
            at++;
        if (at == before || sets->items[at].at_s != set->at_s) {
            metric_sets_add(sets, set);
        } else if (set->count > sets->items[at].count) {
            free(sets->items[at].buckets);
            sets->items[at] = *set;
            sets->items[at].buckets = copy_buckets(set);
        }
    }
    sort(sets);
}
