/*
 * An action that drains workers reactivates them when it ends, but only if nobody else has set
 * their status since.
 */
#pragma once

#include <stdint.h>

struct apply;

/* Record that a request set this worker's status, even to the same value, so that no action reverts
 * it. */
int experiments_on_worker_status(struct apply *a, uint64_t worker_seq);
