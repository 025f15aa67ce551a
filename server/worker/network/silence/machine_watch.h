/*
 * Finds out which other workers' machines are silent, without any manager. Belongs to one loop.
 *
 * It pings each worker's gateway from this worker's. So the pings take the same route as the tasks'
 * traffic, no security group applies, and the kernel answers however busy the machine is.
 */
#pragma once

#include <uv.h>

#include "proto/network.pb-c.h"
#include "server/worker/network/silence/silent_machines.h"

struct machine_watch;

/* The caller closes the result. */
struct machine_watch *machine_watch_open(uv_loop_t *loop);
void machine_watch_close(struct machine_watch *watch);

/* Watch the peers of `own` in `map`, or none if `own` is NULL. Borrows both. */
void machine_watch_use(struct machine_watch *watch, const Network__Map *map,
                       const Network__Peer *own);

/* If a verdict has changed or a machine has first answered since the last call, replace *silent and
 * return true. The caller frees its list. */
bool machine_watch_take(struct machine_watch *watch, struct silent_machines *silent);
