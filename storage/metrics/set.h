/*
 * Statistic sets, the stored form of a metric's samples. There is one set per period, with the
 * count, sum, minimum, maximum and a histogram for percentiles.
 *
 * Sets of the same period can be added together. In the histogram, values within 2% of each other
 * may share a bucket. It is omitted if all samples are equal, because it then follows from the
 * rest. Sets that were aggregated elsewhere have no histogram, and so no percentiles.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct metric_bucket {
    double value; /* The value of one of its samples. */
    double count;
};

struct metric_set {
    uint32_t at_s; /* Start of its period, in seconds since the epoch. */
    double count, sum, min, max;
    struct metric_bucket *buckets; /* Sorted by value. Owned by the list of sets. */
    uint32_t bucket_count;
};

/* A list of sets. All zeroes is an empty list. */
struct metric_sets {
    struct metric_set *items;
    size_t count, capacity;
};

void metric_sets_fini(struct metric_sets *sets);
static inline void metric_sets_fini_scoped(struct metric_sets *sets)
{
    metric_sets_fini(sets);
}

/* Add a sample to a set that has no histogram. All zeroes is a set without samples. */
void metric_set_add_sample(struct metric_set *set, double value);

/* Append a set, copying its buckets. */
void metric_sets_add(struct metric_sets *sets, const struct metric_set *set);

/* Append a set for a value that occurred `count` times. Its distribution is known. */
void metric_sets_add_value(struct metric_sets *sets, uint32_t at_s, double value, double count);

/* Aggregate the sets into periods of `step_s`, aligned to `origin_s`, and sort them. */
void metric_sets_aggregate(struct metric_sets *sets, uint32_t origin_s, uint32_t step_s);

/* Discard each set's histogram. */
void metric_sets_drop_histograms(struct metric_sets *sets);

/* Remove all sets outside [from_s, to_s). */
void metric_sets_clip(struct metric_sets *sets, uint32_t from_s, uint32_t to_s);

/* Merge in another manager's sets. Of two sets for one period, the one with more samples is kept.
 * Both lists must be aggregated with the same step. */
void metric_sets_merge(struct metric_sets *sets, const struct metric_sets *other);

/* Compute the value below which `percent` of the samples lie. Returns false if the distribution is
 * unknown or there are negative samples. */
bool metric_set_percentile(const struct metric_set *set, double percent, double *out);
