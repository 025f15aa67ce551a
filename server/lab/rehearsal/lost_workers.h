/*
 * Notices when the managers give up a worker whose agent is alive. Without a fault, that means that
 * the machine did not let it run for seconds.
 */
#pragma once

#include <jansson.h>
#include <stdbool.h>

/* Initialize with zeroes. */
struct lost_workers {
    json_t *connected; /* A boolean for each worker's name, from the last poll. */
    json_t *losses;    /* An array of {"name", "atMs"}, with values of timeline_now_ms(). */
};

/* Query the leader in `status`, which is that of the lab in `dir`. Blocks. */
void lost_workers_poll(struct lost_workers *lost, const char *dir, const json_t *status);

/* Return whether a fault in the log (faults/fault_log.h) may have caused a loss at this time. */
bool lost_workers_is_explained(json_int_t at_ms, const json_t *fault_log);

void lost_workers_fini(struct lost_workers *lost);
