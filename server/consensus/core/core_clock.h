/*
 * The leader's check of its own wall clock, which stamps every command and by which workers judge
 * theirs. Followers and workers report their time with each response or Pull.
 *
 * A majority of the voters decides which time is right. If they have none, as with one manager or
 * two that disagree, the workers vote too. A leader whose clock is the odd one gives workers the
 * majority's time (core_status), and transfers leadership to a voter that has it.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/limits/consensus.h"

struct core;

struct peer_clock {
    uint64_t id;
    uint64_t read_ms;
    int64_t origin_ms; /* See detection/clock_vote.h. */
};

struct core_clock {
    struct peer_clock peers[LIMIT_MANAGERS];
    uint64_t check_at_ms, transfer_at_ms;
    uint64_t odd_since_ms; /* Since when this leader's clock seems odd; 0 if it does not. */
    int64_t ahead_ms;      /* Of the majority's, once that has lasted; otherwise 0. */
};

/* Record the time that a peer has reported.  */
void core_note_clock(struct core *core, uint64_t peer, uint64_t wall_ms);

int lead_clock_turn(struct core *core);
