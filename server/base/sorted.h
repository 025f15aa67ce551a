/*
 * Sorted arrays of 64-bit numbers. An empty array may be NULL.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>

static inline int numbers_compare(const void *a, const void *b)
{
    uint64_t one = *(const uint64_t *)a, other = *(const uint64_t *)b;

    return (one > other) - (one < other);
}

static inline void numbers_sort(uint64_t *numbers, size_t count)
{
    if (count > 1)
        qsort(numbers, count, sizeof *numbers, numbers_compare);
}

/* Return whether the numbers are sorted and distinct. */
static inline bool numbers_ascend(const uint64_t *numbers, size_t count)
{
    for (size_t i = 1; i < count; i++)
        if (numbers[i - 1] >= numbers[i])
            return false;
    return true;
}

/* Return how many of the numbers are less than `number`. */
static inline size_t numbers_lower_bound(const uint64_t *numbers, size_t count, uint64_t number)
{
    size_t low = 0, high = count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (numbers[middle] < number)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static inline bool numbers_contain(const uint64_t *numbers, size_t count, uint64_t number)
{
    size_t at = numbers_lower_bound(numbers, count, number);

    return at < count && numbers[at] == number;
}
