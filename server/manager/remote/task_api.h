/*
 * Tasks' access to the API. Workers tunnel each connection here (net/tunnel.h), and it is handed to
 * the API's HTTP server. So a task reaches this manager's API and nothing else.
 *
 * Use from one loop's thread only.
 */
#pragma once

#include <stdbool.h>
#include <uv.h>

struct stream;
struct task_api;

/* The server that receives the connections. `adopt` takes ownership of `fd`, a stream socket, and
 * returns false if the server is full. */
struct task_api_server {
    bool (*adopt)(void *context, int fd);
    void *context;
};

/* Copies `server`. The caller closes the result. */
struct task_api *task_api_new(uv_loop_t *loop, const struct task_api_server *server);

/* Accept a worker's connection for a task. Takes ownership of `stream`. If the limit is reached, it
 * is closed before anything is sent, and the worker tries another manager. */
void task_api_accept(struct task_api *tasks, struct stream *stream);

/* Close all connections and free `tasks`. The loop must run until it is freed. Accepts NULL. */
void task_api_close(struct task_api *tasks);
