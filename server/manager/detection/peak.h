/*
 * The largest recent value of a delay. It rises at once, and fades to 0 over PEAK_FADE_MS. Timeouts
 * follow peaks, because one outlier is enough for a false verdict. All zeroes is an empty peak.
 */
#pragma once

#include <stdint.h>

enum { PEAK_FADE_MS = 30 * 1000 };

struct peak {
    uint64_t value_ms, at_ms;
};

static inline uint64_t peak_ms(const struct peak *peak, uint64_t now_ms)
{
    uint64_t age_ms = now_ms - peak->at_ms;

    return age_ms < PEAK_FADE_MS ? peak->value_ms - peak->value_ms * age_ms / PEAK_FADE_MS : 0;
}

static inline void peak_add(struct peak *peak, uint64_t now_ms, uint64_t value_ms)
{
    if (value_ms >= peak_ms(peak, now_ms))
        *peak = (struct peak){value_ms, now_ms};
}
