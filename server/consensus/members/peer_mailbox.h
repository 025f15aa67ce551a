/*
 * Accepts frames for other managers from any thread, and hands them to the loop that owns the
 * links.
 */
#pragma once

#include <stdint.h>
#include <uv.h>

#include "server/base/bytes.h"

struct peer_mailbox;

/* `send` is called on the loop's thread. The caller closes the result. */
struct peer_mailbox *peer_mailbox_open(uv_loop_t *loop,
                                       void (*send)(void *context, uint64_t to, struct bytes frame),
                                       void *context);

/* Callable from any thread. Borrows `frame`, a packed PeerFrame. It is dropped if too many are
 * waiting. */
void peer_mailbox_send(struct peer_mailbox *mailbox, uint64_t to, struct bytes frame);

/* Takes ownership of `mailbox`. Call this once no thread sends any more. The loop must run until it
 * is freed. Accepts NULL. */
void peer_mailbox_close(struct peer_mailbox *mailbox);
