/*
 * Derives a target's health from its check results. Does no I/O: results and times are passed in.
 *
 * A new target is checked in quick succession, and its first success makes it healthy, as in ELB.
 * Its failures count only once per check interval, so a slow starter is not yet unhealthy. After
 * that, the state changes after as many consecutive results as the group specifies.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/state.pb-c.h"

enum check_result {
    CHECK_GOOD,
    CHECK_MISMATCH, /* The target responded with an unexpected code. */
    CHECK_TIMEOUT,
    CHECK_FAILED,  /* No connection, or no readable response. */
    CHECK_NOT_RUN, /* The check never reached the target, so it does not count. */
};

struct verdict_rules {
    uint64_t interval_ms;
    uint32_t healthy_count;
    uint32_t unhealthy_count;
};

struct verdict {
    State__HealthState health; /* UNKNOWN until a check has succeeded, or enough have failed. */
    enum check_result last;    /* The result that made the target unhealthy. */
    uint32_t streak;           /* Consecutive results that contradict `health`. */
    uint64_t counts_from_ms;   /* A new target's next failure counts only from this time on. */
    uint64_t pause_ms;         /* Delay between a new target's checks. */
};

/* Record a check's result. Return whether `health` has changed. */
bool verdict_record(struct verdict *verdict, const struct verdict_rules *rules, uint64_t now_ms,
                    enum check_result result);

/* Return the delay between the end of one check and the start of the next. */
uint64_t verdict_pause_ms(struct verdict *verdict, const struct verdict_rules *rules);

/* Return ELBv2's reason code for an unhealthy result. */
const char *check_reason(enum check_result result);
