/*
 * An exclusive service with one task, on the cluster's ordinary workers. It is redeployed, and
 * deleted and created again, at random times.
 */
#pragma once

#include "tests/sim/workload.h"

struct workload *workload_leases_new(struct world *world);
