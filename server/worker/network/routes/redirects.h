/*
 * Plans where tasks' calls to floating and shared addresses go.
 *
 * The map does not say which node holds such an address, so the overlay cannot lead there. Outside
 * it, a call would be readable, and would pass security groups as the task's machine. But every
 * node serves the same listener at an address of its own, so the call is redirected to one of
 * those. So is a call to a port of a node's `host` tasks, which listen at all of its addresses.
 */
#pragma once

#include "server/worker/network/routes/route_plan.h"

/* Fill in `plan->redirects`. They lead to this worker if it has the listener, and otherwise to a
 * node whose subnet is in `answering`, if there is one. */
void redirects_plan(const Network__Layout *layout, const Network__Peer *own,
                    const struct subnet_set *answering, struct route_plan *plan);
