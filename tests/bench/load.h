/*
 * Interface of the load generator. Each caller has one connection to one server and makes one call
 * at a time. load.c counts the results; load_http.c and load_grpc.c implement the protocols.
 */
#pragma once

#include <stdint.h>
#include <sys/socket.h>
#include <uv.h>

enum {
    LOAD_CLIENTS_MAX = 1024,
    LOAD_SERVERS_MAX = 8,
    LOAD_PAYLOAD_BYTES = 256, /* Size of a small write: a request body or a key's value. */
    LOAD_PREFIX_CHARS = 8,
};

/* Called when the outstanding call ends. `failure` is NULL if it was acknowledged, otherwise a
 * borrowed error message. After a failure the caller makes no more calls and must be closed, which
 * this callback may do. */
typedef void load_done_fn(void *context, const char *failure);

struct load_target {
    uv_loop_t *loop;
    struct sockaddr_storage to;
    const char *operation;
    const char *argument; /* The operation's target; NULL for its default. */
    const char *prefix;   /* Unique to each run, so names that start with it are unused. */
    load_done_fn *done;
};

struct load_protocol {
    const char *name;
    const char *const *operations; /* NULL-terminated. */

    /* Start connecting. Borrows `target` until close. Return a new caller, or NULL with errno
     * set. */
    void *(*open)(const struct load_target *target, unsigned client, void *context);

    /* Make the call with this number as soon as the connection is established. No call may be
     * outstanding. */
    void (*call)(void *caller, uint64_t number);

    /* Free the caller. An outstanding call is dropped without a callback. */
    void (*close)(void *caller);
};

extern const struct load_protocol load_http;
extern const struct load_protocol load_grpc;
