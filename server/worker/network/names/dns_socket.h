/*
 * A connected socket on a loop that carries whole messages: as datagrams, or on a stream with a
 * two-byte length prefix (RFC 1035, section 4.2.2).
 *
 * The owner's callbacks are called only from the loop, and may close the socket.
 */
#pragma once

#include <stdbool.h>
#include <uv.h>

#include "server/base/bytes.h"

struct dns_socket;

struct dns_socket_owner {
    void (*received)(void *context, struct bytes message); /* Borrows `message`. */

    /* Nothing more will be received. Sending still works if the peer has only closed its own
     * direction. */
    void (*ended)(void *context);
    void *context;
};

/* Takes ownership of `fd`, which may still be connecting. */
struct dns_socket *dns_socket_open(uv_loop_t *loop, int fd, bool is_stream,
                                   const struct dns_socket_owner *owner);

/* Send a message, or queue a copy of it. Return false if it is dropped because it is too long, the
 * socket has failed, or the peer is not reading. */
bool dns_socket_send(struct dns_socket *socket, struct bytes message);

/* Close and free `socket`, which may be NULL. Queued data is lost. */
void dns_socket_close(struct dns_socket *socket);
