/*
 * An action that drains workers activates them again at its end, but only while they are its own.
 */
#pragma once

#include <stdint.h>

struct apply;

/* A request has set this worker's status, even if to the one that it had: no action undoes that. */
int experiments_hear_status(struct apply *a, uint64_t worker_seq);
