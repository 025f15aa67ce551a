/*
 * Polls all HAProxy processes: which exist, the state of their slots, and their counters.
 */
#pragma once

#include <uv.h>

#include "server/worker/balancer/haproxy/master_responses.h"

struct polled_server {
    pid_t pid;
    struct server_row server;
};

struct polled_traffic {
    pid_t pid;
    struct traffic_row traffic;
};

struct poll_result {
    struct processes processes;
    char shape[SHAPE_CHARS + 1]; /* The shape of the serving worker's configuration. */
    bool is_partial;             /* A replaced process did not respond, and may have sessions. */
    bool old_may_get_requests;   /* Clients of replaced processes may still send them requests. */
    struct polled_server *rows;
    size_t count;
    struct polled_traffic *traffic;
    size_t traffic_count;
};

struct proxy_poll;

/* `result` is borrowed, and is NULL if HAProxy did not respond. */
typedef void proxy_poll_done(void *context, const struct poll_result *result);

/* Start a poll. done() is called once, asynchronously; the handle is valid until then. */
struct proxy_poll *proxy_poll_start(uv_loop_t *loop, const char *dir, proxy_poll_done *done,
                                    void *context);

/* Cancel and free the poll. done() is not called. */
void proxy_poll_cancel(struct proxy_poll *polling);
