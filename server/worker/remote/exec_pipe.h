/*
 * The connection between the exec process and the agent (exec_process.h), which carries frames in
 * both directions.
 */
#pragma once

#include <stdbool.h>
#include <uv.h>

#include "proto/ask.pb-c.h"

struct exec_pipe;

struct exec_pipe_callbacks {
    void (*on_frame)(void *context, const Ask__Frame *frame); /* Borrows `frame`. */
    void (*on_ready)(void *context);  /* Everything sent so far has arrived. */
    void (*on_closed)(void *context); /* The connection is closed. This is the last callback. */
    void *context;
};

/* Takes ownership of `fd`. The pipe frees itself after on_closed(). Returns NULL if `fd` is not a
 * socket. */
struct exec_pipe *exec_pipe_new(uv_loop_t *loop, int fd,
                                const struct exec_pipe_callbacks *callbacks);

/* Replace the callbacks. */
void exec_pipe_set_callbacks(struct exec_pipe *exec_pipe,
                             const struct exec_pipe_callbacks *callbacks);

void exec_pipe_send(struct exec_pipe *exec_pipe, const Ask__Frame *frame); /* Borrows `frame`. */

/* Send the last frame. `problem` says why the output is incomplete, or is "". `code` is the
 * command's exit status. */
void exec_pipe_send_end(struct exec_pipe *exec_pipe, const char *problem, int code);

/* In on_closed(), return whether the operator lost the connection, and may reconnect, instead of
 * leaving. */
bool exec_pipe_is_lost(const struct exec_pipe *exec_pipe);

/* Close the connection and call on_closed() now, for example when the operator has reconnected on
 * another one. */
void exec_pipe_abort(struct exec_pipe *exec_pipe);
