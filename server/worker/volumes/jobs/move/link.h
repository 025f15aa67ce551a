/*
 * The connection between the two workers of a move. All functions block.
 *
 * Each end accepts only the worker that its order names: by its key, over TLS, or by its address in
 * a cluster without TLS.
 */
#pragma once

#include <stdint.h>

#include "proto/limits/ports.h"
#include "proto/volume_step.pb-c.h"
#include "server/base/scope.h"

struct link;

/* Create one end, which is not connected. Borrows `start` until link_free(). */
char *link_new(const Volume__StepStart *start, struct link **out);
void link_free(struct link *link); /* Accepts NULL. */

/* Listen on the order's port, or on a free one if it has none. */
char *link_listen(struct link *link, uint32_t *out_port);

/* Wait for a connection. On failure it was not the source's, and the link still listens. */
char *link_accept(struct link *link);

/* Connect to the target. */
char *link_connect(struct link *link);

/* Send what is read from `in`, and write what is received to `out`, until either `in` or the
 * connection ends. Makes both descriptors non-blocking. */
char *link_relay(struct link *link, int in, int out);

/* Close the connection, if any, once the other end has read what was sent. */
void link_hang_up(struct link *link);

SCOPED(struct link *, link_free);
