/*
 * The time range of a GetCost request, and its periods. Times are seconds since the epoch. Days and
 * months are in UTC.
 */
#pragma once

#include <stdint.h>

#include "proto/operator.pb-c.h"

enum {
    COST_HOUR_S = 60 * 60,
    COST_DAY_S = 24 * COST_HOUR_S,
    COST_HOURS_KEPT_DAYS = 62, /* Older data has only daily resolution. */
    COST_KEPT_DAYS = 800,
};

enum cost_period { COST_WHOLE, COST_HOUR, COST_DAY, COST_MONTH };

/* Return COST_WHOLE if `name` is NULL or is not "hour", "day" or "month". */
enum cost_period cost_period_named(const char *name);

struct cost_range {
    uint32_t since_s, until_s; /* Multiples of step_s. */
    uint32_t step_s;           /* An hour or a day: the longest unit that divides every period. */
    enum cost_period period;
};

/* Round a request's range outward to the usage store's resolution, and clip it to the retention
 * period. Return NULL, or a static error message. */
const char *cost_range_of(const Operator__GetCostRequest *request, uint64_t now_ms,
                          struct cost_range *out);

/* Return the end of the period that starts at `begin_s`. */
uint32_t cost_period_end(const struct cost_range *range, uint32_t begin_s);
