/*
 * The worker's end of a session with an operator (proto/ask.proto): frames in both directions,
 * carried by the Say and Hear calls to the leader.
 *
 * Output is flow-controlled: in on_ready() the handler sends as many frames as it is willing to
 * buffer, and it is called again when the operator has received them.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/ask.pb-c.h"
#include "server/worker/session/manager_link.h"

struct remote_session;

struct remote_session_callbacks {
    /* Borrows `frame`. NULL: ignore input. */
    void (*on_frame)(void *context, const Ask__Frame *frame);
    void (*on_ready)(void *context); /* All output was received; send more. */
    /* The operator has disconnected, or remote_session_end() has completed. This is the last
     * callback. */
    void (*on_closed)(void *context);
    void *context;
};

/* `link` is borrowed until on_free(), which is called before the session is freed. */
struct remote_session_config {
    struct manager_link *link;
    uint64_t number;
    void (*on_free)(void *context);
    void *context;
};

/* Create a session, which frees itself after on_closed(). */
struct remote_session *remote_session_new(const struct remote_session_config *config);

/* Start the session: calls on_ready(), or on_closed() if the link is broken. After on_closed() the
 * session frees itself and must not be used. */
void remote_session_start(struct remote_session *remote,
                          const struct remote_session_callbacks *callbacks);

/* Borrows `frame`. */
void remote_session_send(struct remote_session *remote, const Ask__Frame *frame);

/* Send the last frame. `problem` says why the output is incomplete, or is "". `code` is a command's
 * exit status. The loop calls on_closed() later. */
void remote_session_end(struct remote_session *remote, const char *problem, int code);

/* In on_closed(), return whether the connection to the operator broke, so that the session may be
 * resumed. */
bool remote_session_is_lost(const struct remote_session *remote);

/* Treat the connection to the operator as broken, and call on_closed() now. */
void remote_session_abort(struct remote_session *remote);
