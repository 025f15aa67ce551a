/*
 * The times at which this machine did not run a thread that was ready to run. The watch measures
 * them as the lateness of a timer and the waits in run_queue.h, which no fault causes. Pure.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

enum {
    STALL_MIN_MS = 2,   /* An idle machine's timers may be late by less. */
    STALL_LONG_MS = 20, /* Shorter stalls are the time slices of a machine that keeps up. */
};

struct stall {
    unsigned from_ms, ms; /* Times are relative to the start of the rehearsal. */
    unsigned earlier_ms;  /* The sum of all earlier stalls. */
};

/* Initialize with zeroes. */
struct stalls {
    struct stall *all;
    size_t count;
};

/* Add a stall, unless it is shorter than STALL_MIN_MS. It must not end before the previous one, and
 * absorbs those that it overlaps. */
void stalls_add(struct stalls *stalls, int64_t from_ms, int64_t until_ms);
void stalls_fini(struct stalls *stalls);

/* Return the stalls that lasted `min_ms` or longer. The caller frees the result. */
struct stalls stalls_at_least(const struct stalls *stalls, unsigned min_ms);

/* Return for how much of this interval the machine stalled. */
unsigned stalls_within_ms(const struct stalls *stalls, int64_t from_ms, int64_t until_ms);
