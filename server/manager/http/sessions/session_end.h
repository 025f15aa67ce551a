/*
 * One end of a session: a non-blocking socket, which may have TLS.
 */
#pragma once

#include <poll.h>
#include <stdbool.h>

#include "server/base/bytes.h"

struct session_end {
    int fd;            /* -1: not connected. */
    void *tls;         /* A gnutls_session_t, or NULL. Borrowed. */
    struct buffer out; /* Waiting to be sent. */
};

/* Both return false if the peer has disconnected. Receiving appends a bounded amount, and leaves
 * nothing that poll() would miss. */
bool session_end_receive(struct session_end *end, struct buffer *out);
bool session_end_flush(struct session_end *end);

/* Return what to poll for. */
struct pollfd session_end_interest(const struct session_end *end, bool wants_input);

/* Close the socket, if there is one, and drop what was not sent. */
void session_end_close(struct session_end *end);
