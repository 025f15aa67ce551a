/*
 * One health check of a target: a connection, or an HTTP request over it.
 *
 * What needs TLS or HTTP/2 goes by HAProxy's own door for this (PROBE_SOCKET in proxy_file.h),
 * which speaks both.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "server/worker/balancer/health/verdict.h"

struct probe;

struct probe_config {
    const char *address;
    uint32_t port;
    const char *path;    /* NULL: a connection is enough. */
    const char *matcher; /* Codes that are fine (matcher.h). */
    const char *way;     /* The backend of HAProxy's door: "tls", "tls2" or "h2"; NULL: directly. */
    bool is_grpc;        /* The codes are gRPC's. */
    bool sends_proxy;    /* The connection begins with the PROXY protocol's header. */
    const char *dir;     /* Where that door is. */
    const char *source;  /* As in source.h; NULL: none. Borrowed during probe_start(). */
    uint64_t timeout_ms;

    /* How it ended, once, later. Borrows text, which is for users. */
    void (*done)(void *context, enum check_result result, const char *text);
    void *context;
};

/* Begin. Copies what is pointed to. */
struct probe *probe_start(uv_loop_t *loop, const struct probe_config *config);

/* done() is not called any more. Takes probe; not from within done(), nor after it. */
void probe_cancel(struct probe *probe);
