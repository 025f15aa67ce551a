/*
 * Sizes and durations of the benchmark programs. common.py has the same size() for Python.
 */
#pragma once

#include <stdbool.h>
#include <stdlib.h>

/* Whether this run only shows that the program works: tests/bench/run --smallest. */
static inline bool bench_is_smallest(void)
{
    const char *value = getenv("BENCH_SMALLEST");

    return value && *value;
}

static inline unsigned bench_size(unsigned full, unsigned smallest)
{
    return bench_is_smallest() ? smallest : full;
}

/* Parse seconds such as "4" or "0.05". Returns milliseconds, or 0 unless they are 0.01 to max_s. */
static inline unsigned bench_parse_ms(const char *seconds, unsigned max_s)
{
    char *end;
    double value = strtod(seconds, &end);

    return *end == '\0' && value >= 0.01 && value <= max_s ? (unsigned)(value * 1000 + 0.5) : 0;
}
