/*
 * Sends requests around a target that accepts no connections, without failing them on a slow
 * network. HAProxy does this alone, so it needs neither the agent nor a manager.
 *
 * A backend has only one connect timeout, so a target group has two, with the same slots:
 *
 *   backend gN  has a short timeout. A target that misses it is marked down until it accepts a
 *               check in time, and the request is tried at the next.
 *   listen fN   is the fallback, with a long timeout. It is the backup server of gN, so it gets
 *               requests only while all targets are marked down.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/base/bytes.h"

enum {
    /* Three dead targets in a row still cost less than a second. */
    CONNECT_TIMEOUT_MS = 300,
    TLS_CONNECT_TIMEOUT_MS = 450, /* It includes the handshake. */
    FALLBACK_CONNECT_TIMEOUT_MS = 5000,
};

#define FALLBACK_SERVER              "fallback"
/* The variable with the address and port of the target that the fallback chose. */
#define FALLBACK_TARGET              "txn.target"
/* If a worker has this variable, idle connections to targets stay open for seconds. */
#define FALLBACK_KEEPS_IDLE_VARIABLE "CAIS_LAB_KEEPS_IDLE"

struct fallback {
    uint64_t group;
    bool is_opaque, is_http_2, is_tls, is_sticky;
    const char *user; /* As in proxy_file. */
};

/* Return the name of the fallback's socket in the node's directory. The caller frees the result. */
char *fallback_socket_name(uint64_t group);

/* Append the start of section fN. */
void fallback_append_listen(struct buffer *out, const struct fallback *fallback);

/* Append the lines that give the servers after them this many attempts of `timeout_ms`, and then
 * mark them down. Service Connect, which has fallbacks of its own, uses these too. */
void fallback_append_timeouts(struct buffer *out, unsigned timeout_ms, unsigned attempts);

/* Append the timeouts of gN, and the server that leads to fN. These must precede the backend's
 * `default-server` lines. */
void fallback_append_use(struct buffer *out, const struct fallback *fallback);

/* Append the rules of an HTTP backend gN for responses that came through fN. These must be its last
 * `http-response` rules. */
void fallback_append_response_rules(struct buffer *out);
