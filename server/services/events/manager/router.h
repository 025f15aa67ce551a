/*
 * Matches the events on the bus against the rules, on the leader.
 *
 * It caches the rules' parsed patterns, and reloads them when one has changed and an event is
 * waiting. It uses no socket and no clock. Not thread-safe.
 */
#pragma once

#include "proto/events_state.pb-c.h"
#include "server/services/events/api/tables.h"

struct router;

struct router *router_new(void);
void router_free(struct router *router); /* Accepts NULL. */

/* Match the oldest events, as many as fit in one command. The caller frees *out, which stays NULL
 * if no event is waiting. */
int router_match(struct router *router, struct txn *txn, const State__Settings *settings,
                 const State__Bus *bus, Command__RouteEvents **out);

SCOPED(struct router *, router_free);
