/*
 * Finds the services that cannot be placed now, and those that would not survive the loss of each
 * zone, by running the scheduler on copies of its view (scheduler/service/what_if.h).
 */
#pragma once

#include "server/model/doctor/findings.h"
#include "storage/env/env.h"

/* Zones that are left at `deadline_ms`, on the monotonic clock, are reported as unchecked. */
int survival_inspect(struct txn *txn, uint64_t deadline_ms, Operator__Inspection *inspection);
