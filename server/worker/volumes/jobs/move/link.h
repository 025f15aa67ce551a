/*
 * The connection between the two workers of a move, or of a standby copy. All functions
 * block.
 *
 * Each end accepts only the worker that its order names: by its key, over TLS, or by its address in
 * a cluster without TLS.
 */
#pragma once

#include <stdint.h>

#include "proto/limits/ports.h"
#include "proto/volume_step.pb-c.h"
#include "server/base/bytes.h"
#include "server/base/scope.h"

struct link;

/* Create one end, which is not connected. Borrows `start` until link_free(). Without an
 * order, the end accepts any worker of the cluster, and its owner must ask link_is_from(). */
char *link_new(const Volume__StepStart *start, struct link **out);
void link_free(struct link *link); /* Accepts NULL. */

/* Listen on the order's port, or on a free one if it has none. */
char *link_listen(struct link *link, uint32_t *out_port);

/* Wait for a connection. On failure it was not the source's, and the link still listens. */
char *link_accept(struct link *link);

/* Return the listening socket, for a caller that accepts connections itself. */
int link_listener(const struct link *link);

/* Like link_accept(), with a connection that was accepted elsewhere. Takes ownership of `fd`. */
char *link_adopt(struct link *link, int fd);

/* Return whether the accepted connection is from the worker with this key, or without TLS from this
 * address. */
bool link_is_from(const struct link *link, const char *address, const char *key);

/* Connect to the target. */
char *link_connect(struct link *link);

/* Send what is read from `in`, and write what is received to `out`, until either `in` or the
 * connection ends. Makes both descriptors non-blocking. */
char *link_relay(struct link *link, int in, int out);

/* Send all of `data`, or replace `out` with the next `len` bytes. Both fail once nothing has been
 * transferred for `stall_ms`. */
char *link_write(struct link *link, struct bytes data, uint64_t stall_ms);
char *link_read(struct link *link, size_t len, uint64_t stall_ms, struct buffer *out);

/* Return whether there is something to read. */
bool link_has_input(struct link *link);

/* Close the connection, if any, once the other end has read what was sent. */
void link_hang_up(struct link *link);

SCOPED(struct link *, link_free);
