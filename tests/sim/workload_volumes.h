/*
 * Shared volumes and members. Workers report their directories (sim_volumes.h) and carry out
 * removals and the steps of moves, and managers run the controller for jobs.
 *
 * The SyncVolumes call itself is not simulated. Every few seconds a worker that can reach the
 * leader submits its last report, carries out the last response, and reads the next one from the
 * leader's tables. So both are out of date when they take effect.
 */
#pragma once

#include "tests/sim/workload.h"

struct workload *workload_volumes_new(struct world *world);
