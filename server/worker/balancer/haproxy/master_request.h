/*
 * Sends one command to HAProxy's master process, through its socket in the node's directory. "@!PID
 * COMMAND" addresses one of its workers.
 *
 * For each such command the master opens a connection to the worker, and waits for the response
 * before it reads the next command. Batches are much faster on the worker's own socket.
 */
#pragma once

#include <uv.h>

#define MASTER_SOCKET "master.sock"
#define WORKER_SOCKET "worker.sock"

struct master_request;

/* `text` is borrowed. `r` is negative if the response is missing or incomplete. */
typedef void master_response_fn(void *context, int r, const char *text);

/* Send a command, which is copied. done() is called once, asynchronously; the returned handle is
 * valid until then. */
struct master_request *master_request(uv_loop_t *loop, const char *dir, const char *command,
                                      master_response_fn *done, void *context);

/* Like master_request(), but to whichever worker is serving at the time. Commands are separated by
 * ";". */
struct master_request *master_request_worker(uv_loop_t *loop, const char *dir, const char *commands,
                                             master_response_fn *done, void *context);

/* Like master_request(), but to any socket in `dir` whose server responds to one line and then
 * closes the connection. */
struct master_request *master_request_at(uv_loop_t *loop, const char *dir, const char *socket,
                                         const char *command, master_response_fn *done,
                                         void *context);

/* Set the response timeout. */
void master_request_set_timeout(struct master_request *request, uint64_t timeout_ms);

/* Cancel and free the request. done() is not called. */
void master_request_cancel(struct master_request *request);
