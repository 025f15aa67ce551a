/*
 * The lab's client endpoint, which stays the same across failovers.
 *
 * It relays each connection of the lab's owner (server/net/owner.h) to the leader. If there is no
 * leader, a client waits for as long as a failover should take. Then any responding manager gets
 * the connection, or if there is none, the client gets a 503 with a ServerException, which every
 * SDK retries.
 *
 * Connections to a dead manager are reset immediately, and those to an unresponsive one within
 * about a second. A manager that knows no leader although there is one is cut off; it loses its
 * idle connections, so that keep-alive clients do not stay with it.
 *
 * A request without a response makes the front poll rapidly for a moment. If its leader has been
 * replaced without knowing it, the connection is reset, so that the client retries with the new
 * one.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "server/lab/layout.h"
#include "server/lab/rehearsal/probe.h"

struct front;

enum {
    FRONT_NONE = -1,
    FRONT_WAIT_MS = 3000, /* Longer than a failover takes. */
};

/* Listen on the layout's endpoint. Borrows `layout` until front_close(). `wait_ms` is how long
 * clients wait for a leader. The caller closes *out. */
int front_open(uv_loop_t *loop, const struct layout *layout, unsigned wait_ms, struct front **out);

/* Stop listening and close all connections. A later loop iteration frees `front`. Accepts NULL. */
void front_close(struct front *front);

/* Record whether a manager's process is running. Only running managers are used. */
void front_set_running(struct front *front, size_t manager, bool running);

/* Return the manager that claims leadership in the highest term, or FRONT_NONE. */
int front_leader(const struct front *front);

/* Return that leader's term, even while others elect its successor. Without a leader, return the
 * highest term of any manager. */
uint64_t front_term(const struct front *front);

/* The result is valid until the next loop iteration. */
const struct health *front_health(const struct front *front, size_t manager);
