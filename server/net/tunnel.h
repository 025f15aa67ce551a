/*
 * Tunnels a connection's bytes between a local socket and a stream to another machine.
 *
 * Both ends of cais-api/1 use it. A worker dials a manager for each connection of a task. The
 * manager sends TUNNEL_ACCEPTED if it has capacity, and otherwise closes. From then on the stream
 * carries the connection's own bytes. When one side closes, what it has sent is delivered, and then
 * the other side is closed.
 *
 * A side that does not read slows the other: each direction buffers TUNNEL_WAITING_BYTES, plus at
 * most one more read.
 */
#pragma once

#include <stdint.h>
#include <uv.h>

#include "server/net/stream.h"

struct tunnel;

enum {
    TUNNEL_ACCEPTED = 1, /* The manager's first byte. */
    TUNNEL_WAITING_BYTES = 64 << 10,
};

struct tunnel_config {
    int fd;                /* A connected socket. The tunnel takes ownership, even on failure. */
    struct stream *stream; /* An open stream. The tunnel takes ownership, even on failure. */
    uint64_t idle_ms;      /* The connection ends when no byte has moved for this long. */
    void (*ended)(void *context); /* The owner must then call tunnel_close(). */
    void *context;
};

/* Start the tunnel. The caller closes *out. */
int tunnel_open(uv_loop_t *loop, const struct tunnel_config *config, struct tunnel **out);

/* Close both sides immediately and free `tunnel`; ended() is no longer called. closed(), which may
 * be NULL, is called in a later loop iteration. */
void tunnel_close(struct tunnel *tunnel, void (*closed)(void *context), void *context);
