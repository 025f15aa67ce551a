/*
 * Decides whether managed scaling may remove a worker.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "storage/env/env.h"

/* Check whether all of the worker's tasks that are not STOPPED belong to daemon services. */
int worker_is_idle(struct txn *txn, uint64_t worker_seq, bool *out);
