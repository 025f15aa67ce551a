/*
 * The workers' side of standby copies, for workload_volumes.h. A state is a directory's version,
 * and a round copies it at once if the target has the order and can be reached.
 */
#pragma once

#include "proto/volume.pb-c.h"
#include "tests/sim/world.h"

/* Execute the response's standby orders, and add the rounds, the store and the histories to the
 * report, which has an inventory. `wall_ms` dates the rounds. */
void sim_standby_execute(const struct world *world, struct sim_worker *worker,
                         const Volume__SyncResponse *response, uint64_t wall_ms,
                         Volume__Report *report);

/* Run the step of an order with from_state. Return its problem, or "". */
const char *sim_standby_step(const struct world *world, struct sim_worker *worker,
                             const Volume__Order *order);
