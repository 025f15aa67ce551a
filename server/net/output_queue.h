/*
 * A connection's send queue: the owner's waiting bytes, and the batch that is being handed to the
 * kernel.
 *
 * With TLS, bytes are encrypted only when they move from the first to the second, so that few are
 * in memory twice. TLS's own messages go first.
 */
#pragma once

#include <stdbool.h>

#include "server/net/chunks.h"
#include "server/net/tls/tls.h"

/* A zeroed struct is empty. */
struct output_queue {
    struct chunks waiting;
    struct chunks sending;
    size_t sending_owned; /* How many of the owner's bytes `sending` holds. */
};

void output_queue_fini(struct output_queue *output_queue);

/* Return how many of the owner's bytes have not been sent yet. */
size_t output_queue_bytes(const struct output_queue *output_queue);

/* Return whether there is something to send. `tls` is NULL without TLS; `is_open` means that the
 * owner's bytes may be sent. */
bool output_queue_has_data(const struct output_queue *output_queue, const struct tls *tls,
                           bool is_open);

/* Move all or part of the waiting bytes to `sending`, which must be empty. A negative result means
 * that TLS failed; `sending` may still hold its alert. */
int output_queue_begin(struct output_queue *output_queue, struct tls *tls, bool is_open);

/* Report that `sending` has been sent. */
void output_queue_sent(struct output_queue *output_queue);
