/*
 * Decides when a source's group gets its next round or backfill, and which failures are reported.
 * Times are monotonic.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/volume_standby.pb-c.h"

struct pace {
    uint64_t since_ms;    /* When the order arrived. */
    uint64_t started_ms;  /* When the last round started, or `since_ms`. */
    uint64_t earliest_ms; /* For the next round. */
    bool is_wanted, is_running;
    unsigned failure_count; /* In a row. */
    bool is_delivered;      /* The last round has reached the target. */
    uint64_t backfill_ms;   /* For the next backfill. */
};

/* A new order gets a round at once. */
void pace_init(struct pace *pace, uint64_t now_ms);

/* Return when the next round should start, or UINT64_MAX. */
uint64_t pace_due_ms(const struct pace *pace);

void pace_start(struct pace *pace, uint64_t now_ms);

/* Record the end of a round. Returns whether its result is to be reported. */
bool pace_end(struct pace *pace, const Volume__StandbyNews *news, uint64_t now_ms);

/* Return whether to report the result of a check that started at `started_ms`. */
bool pace_accepts_check(const struct pace *pace, const Volume__StandbyNews *news,
                        uint64_t started_ms);

/* Return whether to send earlier states now. That is due when rounds have started to reach the
 * target, or do so again, and each hour. */
bool pace_wants_backfill(const struct pace *pace, uint64_t now_ms);

void pace_start_backfill(struct pace *pace, uint64_t now_ms);
void pace_fail_backfill(struct pace *pace, uint64_t started_ms, uint64_t now_ms);
