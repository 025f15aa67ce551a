/*
 * Schedule expressions, as used by Application Auto Scaling and EventBridge:
 *
 *     at(2026-12-24T18:00:00)       once
 *     rate(5 minutes)               minutes, hours or days, counted from a start time
 *     cron(0 8 ? * MON-FRI *)       minutes, hours, day of month, month, day of week, year
 *
 * `at` and `cron` use local time (time_zone.h). A time that is skipped in spring is delayed by the
 * length of the gap, and a time that repeats in autumn fires once, unless the schedule is for every
 * hour.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/cron/time_zone.h"

enum schedule_kind { SCHEDULE_AT, SCHEDULE_RATE, SCHEDULE_CRON };

/* Bit sets. Bit 0 is the field's minimum value. */
struct cron {
    uint64_t minutes, hours, days, months, weekdays; /* Bit 0 is 0, 0, 1, 1, and Sunday. */
    uint64_t years[4];                               /* Bit 0 is 1970. */
    bool last_day;                                   /* "L" */
    bool last_workday;                               /* "LW" */
    int near_day;          /* "15W": the workday nearest to the 15th; 0: none. */
    uint64_t last_weekday; /* "FRIL": the last Friday. */
    int nth, nth_weekday;  /* "FRI#2": the second Friday; 0: none. */
};

struct schedule {
    enum schedule_kind kind;
    int64_t at_s; /* Local time. */
    int64_t rate_s;
    struct cron cron;
};

#define SCHEDULE_NEVER INT64_MAX

/* Parse an expression. On failure, returns false and sets *out_why to a static clause for an error
 * message. */
bool schedule_parse(const char *text, struct schedule *out, const char **out_why);

/* Return the first scheduled time after after_s, in seconds since 1970, or SCHEDULE_NEVER. A rate
 * counts from begin_s. */
int64_t schedule_next(const struct schedule *schedule, const struct time_zone *zone,
                      int64_t begin_s, int64_t after_s);

/* Return the last scheduled time in (after_s, until_s], or SCHEDULE_NEVER. */
int64_t schedule_last(const struct schedule *schedule, const struct time_zone *zone,
                      int64_t begin_s, int64_t after_s, int64_t until_s);
