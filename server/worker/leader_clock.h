/*
 * The time by which a worker names and expires what it keeps for days, such as the states of
 * volumes. A wall clock that is wrong for a moment would misdate or delete those for good.
 *
 * The agent notes the leader's time in the worker's directory, relative to this machine's boot. So
 * the note serves all of the worker's processes, also without managers, and a step of the wall
 * clock does not affect it.
 */
#pragma once

#include <stdint.h>

/* A larger difference from the leader's clock means that this machine's is wrong. */
enum { LEADER_CLOCK_SKEW_MS = 5000 };

/* Note the leader's current time. A failure is ignored, since the next call repeats the write. */
void leader_clock_note(const char *dir, uint64_t leader_ms);

/* Return the wall clock's time or, if a note of this boot shows it to be wrong, the leader's. */
uint64_t leader_clock_ms(const char *dir);
