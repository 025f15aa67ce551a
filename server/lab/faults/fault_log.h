/*
 * The history of a lab's faults, from both plain orders and injected faults, with their start and
 * end times. Reports plot them.
 *
 * A fault lasts as long as any effect of its order remains: a dead or stopped node, a rule on a
 * link, a zone without power, or an active fault. An end that no order causes is noticed at the
 * next request; a rehearsal sends ten per second.
 */
#pragma once

#include <jansson.h>
#include <stddef.h>

struct daemon;

enum { FAULT_LOG_MAX = 2000 }; /* Older entries are dropped. */

/* Initialize with zeroes. */
struct fault_log {
    json_t *faults;
    json_t *before;   /* The effects that were present before the current order. */
    json_int_t at_ms; /* When that order started. */
    json_t *touched;  /* The tally (touched.h) of that order. */
    size_t dropped;
};

/* Call these before and after each order. `request` is as described in orders.h, or NULL if the
 * order was refused. */
void fault_log_before_order(struct daemon *daemon);
void fault_log_after_order(struct daemon *daemon, const json_t *request);

/* Record the end of the faults whose effects are gone. */
void fault_log_update(struct daemon *daemon);

/* Return {"dropped": N, "faults": [{"verb", "text", "beganMs", "endedMs", "touched"}]}, oldest
 * first. Times are monotonic, and an active fault has no "endedMs". The caller frees the result. */
json_t *fault_log_describe(struct daemon *daemon);

void fault_log_fini(struct fault_log *log);
