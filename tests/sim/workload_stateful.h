/*
 * A client that runs services with state on the cluster's ordinary workers, and at random times
 * deploys, scales, deletes and creates them, moves their volumes and removes copies. It needs
 * workload_volumes.h.
 *
 *   pg       one task that its volume holds by default
 *   report   one task that shares that volume, with cais:volumes=share
 *   cache    one task that only prefers its volume, FACT_LOOSE_VOLUME
 *   etcd     members with volumes and health checks
 *   peer     members without volumes, which drains and rebalancing move
 */
#pragma once

#include "tests/sim/workload.h"

struct workload *workload_stateful_new(struct world *world);
