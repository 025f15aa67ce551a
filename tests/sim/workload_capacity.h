/*
 * Managed scaling. A separate cluster, POOL_CLUSTER, has a capacity provider and a service that
 * needs one machine per task, and a client changes the service's desired count.
 *
 * The capacity command is simulated: it powers machines on and off, takes a few seconds, and
 * sometimes fails. The machines are simulated workers without faults. The checkers of tasks and
 * workers assume one cluster, so they are told nothing about this one.
 */
#pragma once

#include "tests/sim/workload.h"

#define POOL_CLUSTER "pool"

/* The manager's --capacity-in-after-ms, and the interval between evaluations that results. */
enum { POOL_IN_AFTER_MS = 60000, POOL_INTERVAL_MS = 4000 };

struct workload *workload_capacity_new(struct world *world);
