/*
 * Recognizes a connection to AWS by the host that its client names first: in a TLS ClientHello, or
 * in the head of an HTTP request, which may be a proxy's CONNECT. No I/O.
 *
 * No bytes are held back, so other protocols are not delayed. It is enough to drop those that
 * complete the name, since the server can respond to nothing before them.
 */
#pragma once

#include <stdbool.h>

#include "server/base/bytes.h"

/* Initialize with zeroes. */
struct aws_guard {
    struct buffer start; /* What the client has sent, until that is decided. */
    bool is_decided;
};

/* Add the client's next bytes. Return whether they complete the name of one of AWS's APIs. */
bool aws_guard_inspect(struct aws_guard *guard, struct bytes bytes);

void aws_guard_fini(struct aws_guard *guard);
