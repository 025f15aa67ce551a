/*
 * A monotonic clock that advances only while the event loop is idle, for tests that have both ends
 * of a connection on one loop. A timer then fires only when nothing else is left to do, so a stall
 * of the machine cannot make a short timeout expire.
 *
 * It replaces CLOCK_MONOTONIC for the calling thread, also inside libuv. Do not fork after it.
 */
#pragma once

#include <stdint.h>

/* Call this before creating the loop. */
void idle_clock_start(void);

/* Advance the clock, as if the process had been stopped for `ms`. */
void idle_clock_advance(uint64_t ms);
