/*
 * A Prometheus histogram of durations. Any thread may add and print at any time. Zero-initialize
 * before use.
 */
#pragma once

#include <stdatomic.h>
#include <stdint.h>

#include "server/base/bytes.h"

enum { HISTOGRAM_BOUNDS = 13 };

struct histogram {
    /* Not cumulative. The last bucket is above all bounds. */
    atomic_uint_fast64_t counts[HISTOGRAM_BOUNDS + 1];
    atomic_uint_fast64_t sum_us;
};

void histogram_add(struct histogram *histogram, uint64_t took_us);

/* Append the histogram's lines, in seconds, unless it is empty. `labels` comes from
 * exposition_label() and must have at least one label. */
void histogram_print(const struct histogram *histogram, const char *name, const char *labels,
                     struct buffer *out);
