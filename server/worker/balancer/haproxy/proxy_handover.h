/*
 * Configures how a replaced HAProxy process hands its HTTP clients over to the current one.
 *
 * Closing an idle connection would race with the client's next request, and serving that request
 * would use outdated rules and targets. So the replaced process keeps the connection, relays its
 * next request to the current process over a Unix socket, and closes with the response.
 */
#pragma once

#include "proto/balancer.pb-c.h"
#include "server/base/bytes.h"

/* Return the name of the listener's socket in the node's directory. The caller frees it. */
char *handover_socket_name(const Balancer__Listener *listener);

/* Append lines to an HTTP or HTTPS listener's frontend: the first before its HTTP rules, the second
 * before its other use_backend rules. `user` is the one that HAProxy's workers run as, or NULL. */
void handover_append_rules(struct buffer *out, const Balancer__Listener *listener,
                           const char *user);
void handover_append_forward(struct buffer *out, const Balancer__Listener *listener);

/* Append the section that those lines refer to. */
void handover_append_backend(struct buffer *out, const Balancer__Listener *listener);
