/*
 * Internals shared by the files of the exec process: exec_process_io.c relays input and output, and
 * exec_process_start.c starts the command.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "proto/ask.pb-c.h"
#include "server/worker/remote/exec_pipe.h"

enum { EXEC_CHUNK_BYTES = 32 << 10 };

struct exec;

/* An output stream of the command. A terminal has only one, which also carries input. */
struct output_stream {
    struct exec *exec;
    uv_pipe_t pipe;
    bool is_open;
    bool is_error;
};

struct exec_config {
    uv_loop_t *loop;
    bool is_resumable;                 /* The session can be resumed. */
    void (*on_closing)(void *context); /* Called when the session can no longer be resumed. */
    void *context;
};

struct exec {
    struct exec_config config;
    struct exec_pipe *conn; /* NULL: the operator is not connected. */
    uv_process_t process;
    uv_timer_t timer;
    uv_pipe_t input; /* Used only without a terminal. */
    uv_shutdown_t input_end;
    struct output_stream outputs[2];
    int master;            /* Master end of the terminal; -1: none. */
    unsigned open_handles; /* Number of handles that are not closed yet. */
    unsigned ticks;
    bool may_send;
    bool is_running;
    bool is_control; /* The command ends with the task, and may have output left by then. */
    bool is_input_open;
    bool is_end_sent; /* The end frame was sent on this connection. */
    bool is_closing;
    bool is_lost;            /* The connection broke, and the operator may reconnect. */
    bool must_send_position; /* Send `reached` to the operator first. */
    bool is_acknowledging;   /* A `input_consumed` frame is in flight to the operator. */
    uint64_t acknowledged;   /* Consumed input bytes that were reported to the operator. */
    uint64_t input_received; /* Bytes of input received. */
    uint64_t input_consumed; /* Bytes of input that the command has read. */
    uint64_t output_sent;    /* Bytes of output sent. */
    /* Length of the last chunk sent from `read_buffer`, which may not have arrived. */
    size_t chunk_len;
    bool is_error; /* The last chunk is from standard error. */
    int code;
    char *problem;
    char *task;
    char *container;
    char read_buffer[EXEC_CHUNK_BYTES];
};

/* ---- exec_process_io.c */

/* Start the requested command in the task's directory. The result frees itself in a loop iteration
 * after on_closing(). */
struct exec *exec_new(const struct exec_config *config, const Ask__Question *request,
                      struct exec_pipe *conn);

/* Resume on the new connection `conn`. The operator has received `received_bytes` bytes of
 * output. */
void exec_resume(struct exec *exec, uint64_t received_bytes, struct exec_pipe *conn);

void exec_on_exit(uv_process_t *process, int64_t status, int number);
void exec_close_handle(void *handle);

/* ---- exec_process_start.c */

/* Choose the container. On failure, sets exec->problem. */
void exec_choose_container(struct exec *exec, const Ask__Question *request);

/* Start the command. Returns 0 or -errno. */
int exec_start(struct exec *exec, const Ask__Exec *requested);
