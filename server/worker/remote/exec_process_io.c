/*
 * Relays the input and output of an operator's command, each only as fast as the other side reads.
 *
 * With a terminal, the command's standard streams are the slave end and this process holds the
 * master; otherwise they are pipes. The command is stopped when the operator leaves (SIGHUP, then
 * SIGKILL) or the task stops. If the operator's connection breaks, output is paused and the last
 * chunk is retained, because it may not have arrived.
 */
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/worker/remote/exec_process_internal.h"
#include "server/worker/remote/terminal.h"
#include "server/worker/runtime/task_dir.h"

enum {
    MAX_QUEUED_BYTES = 128 << 10, /* Limit of unread input (ask.proto). */
    TICK_MS = 200,                /* Length of the ticks that the following constants count. */
    DRAIN_TICKS = 2, /* Time to wait for output from processes that the command left behind. */
    KILL_TICKS = 10, /* Time from SIGHUP to SIGKILL. */
    RECONNECT_TICKS = 150, /* Time to wait for the operator to reconnect. */
};

/* ---- shutdown */

static void on_handle_closed(uv_handle_t *handle)
{
    struct exec *exec = handle->data;

    if (--exec->open_handles > 0)
        return;
    free(exec->problem);
    free(exec->task);
    free(exec->container);
    free(exec);
}

void exec_close_handle(void *handle)
{
    uv_close(handle, on_handle_closed);
}

static void close_output(struct output_stream *output_stream)
{
    if (output_stream->is_open)
        exec_close_handle(&output_stream->pipe);
    output_stream->is_open = false;
}

static void close_input(struct exec *exec)
{
    if (exec->is_input_open)
        exec_close_handle(&exec->input);
    exec->is_input_open = false;
}

/* Close all handles once the command has exited and the operator has left. */
static void close_if_done(struct exec *exec)
{
    if (exec->conn || exec->is_lost || exec->is_running || exec->is_closing)
        return;
    exec->is_closing = true;
    exec->config.on_closing(exec->config.context);
    close_input(exec);
    for (int i = 0; i < 2; i++)
        close_output(&exec->outputs[i]);
    exec_close_handle(&exec->timer);
}

static void signal_group(const struct exec *exec, int number)
{
    if (exec->is_running)
        kill(-exec->process.pid, number); /* Not reaped yet, so the pid cannot have been reused. */
}

/* Send the end frame once all output was sent, or only processes that the command left behind could
 * write more. */
static void send_end_if_done(struct exec *exec)
{
    bool is_drained = !exec->outputs[0].is_open && !exec->outputs[1].is_open;

    if (!exec->conn || exec->is_running || exec->is_end_sent)
        return;
    if (is_drained || exec->problem || exec->ticks > DRAIN_TICKS) {
        exec->is_end_sent = true;
        exec_pipe_send_end(exec->conn, exec->problem ? exec->problem : "", exec->code);
    }
}

/* ---- output */

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *out)
{
    struct exec *exec = handle->data;

    (void)suggested;
    *out = uv_buf_init(exec->read_buffer, sizeof exec->read_buffer);
}

/* Send the last `len` bytes of the chunk. */
static void write_output(const struct exec *exec, size_t len)
{
    Ask__Frame frame = ASK__FRAME__INIT;
    Ask__Output output = ASK__OUTPUT__INIT;

    output.container = exec->container;
    output.data =
        (ProtobufCBinaryData){len, (uint8_t *)(uintptr_t)exec->read_buffer + exec->chunk_len - len};
    output.error = exec->is_error;
    frame.body_case = ASK__FRAME__BODY_OUTPUT;
    frame.output = &output;
    exec_pipe_send(exec->conn, &frame);
}

static void stop_reading(struct exec *exec)
{
    exec->may_send = false;
    for (int i = 0; i < 2; i++)
        if (exec->outputs[i].is_open)
            uv_read_stop((uv_stream_t *)&exec->outputs[i].pipe);
}

static struct output_stream *output_of(struct exec *exec, const uv_stream_t *stream)
{
    return &exec->outputs[stream == (uv_stream_t *)&exec->outputs[1].pipe];
}

/* Reading a terminal that no process has open fails with EIO. */
static void on_output(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    struct exec *exec = stream->data;
    struct output_stream *output_stream = output_of(exec, stream);

    (void)buf;
    if (n == 0 || !exec->conn)
        return;
    exec->ticks = 0;
    if (n > 0) {
        stop_reading(exec);
        exec->chunk_len = (size_t)n;
        exec->output_sent += exec->chunk_len;
        exec->is_error = output_stream->is_error;
        write_output(exec, exec->chunk_len);
    } else {
        close_output(output_stream);
        send_end_if_done(exec);
    }
}

/* Send the first frame of a connection, which reports the session's position. */
static void send_position(struct exec *exec)
{
    Ask__Frame frame = ASK__FRAME__INIT;
    Ask__Reached reached = ASK__REACHED__INIT;

    exec->must_send_position = false;
    reached.task = exec->task;
    reached.input = exec->input_received;
    reached.taken = exec->acknowledged = exec->input_consumed;
    frame.body_case = ASK__FRAME__BODY_REACHED;
    frame.reached = &reached;
    exec_pipe_send(exec->conn, &frame);
    if (exec->chunk_len > 0)
        write_output(exec, exec->chunk_len);
}

/* Tell the operator how much more input may be sent. Only one such frame is in flight at a time,
 * because the agent would have to buffer them all for an operator who does not read. */
static void acknowledge(struct exec *exec)
{
    Ask__Frame frame = ASK__FRAME__INIT;
    uint64_t len = exec->input_consumed - exec->acknowledged;

    if (len == 0 || !exec->conn || exec->is_end_sent || exec->must_send_position ||
        exec->is_acknowledging)
        return;
    frame.body_case = ASK__FRAME__BODY_TAKEN;
    frame.taken = len < UINT32_MAX ? (uint32_t)len : UINT32_MAX;
    exec->acknowledged += frame.taken;
    exec->is_acknowledging = true;
    exec_pipe_send(exec->conn, &frame);
}

static void on_ready(void *context)
{
    struct exec *exec = context;

    exec->is_acknowledging = false;
    if (exec->must_send_position) {
        send_position(exec);
        return;
    }
    acknowledge(exec);
    exec->chunk_len = 0;
    exec->may_send = true;
    exec->ticks = 0;
    for (int i = 0; i < 2; i++)
        if (exec->outputs[i].is_open)
            uv_read_start((uv_stream_t *)&exec->outputs[i].pipe, on_alloc, on_output);
    send_end_if_done(exec);
}

/* ---- input */

struct input_write {
    uv_write_t write;
    struct exec *exec;
    size_t len;
    char data[];
};

static uv_stream_t *input_of(struct exec *exec)
{
    if (exec->master >= 0)
        return exec->outputs[0].is_open ? (uv_stream_t *)&exec->outputs[0].pipe : NULL;
    return exec->is_input_open ? (uv_stream_t *)&exec->input : NULL;
}

/* Let the operator send `len` more bytes. This also counts input that the command never read. */
static void consume_input(struct exec *exec, size_t len)
{
    exec->input_consumed += len;
    acknowledge(exec);
}

static void on_input_written(uv_write_t *write, int status)
{
    struct input_write *input_write = (struct input_write *)write;

    (void)status;
    consume_input(input_write->exec, input_write->len);
    free(input_write);
}

/* Called once all pending input has been written. */
static void on_input_shutdown(uv_shutdown_t *end, int status)
{
    (void)status;
    close_input(end->data);
}

static void end_input(struct exec *exec)
{
    if (exec->input_end.data)
        return; /* An operator who reconnects sends the end of input again. */
    exec->input_end.data = exec;
    if (exec->is_input_open &&
        uv_shutdown(&exec->input_end, (uv_stream_t *)&exec->input, on_input_shutdown) < 0)
        close_input(exec);
}

static void write_input(struct exec *exec, const ProtobufCBinaryData *data)
{
    uv_stream_t *input = input_of(exec);
    struct input_write *input_write;
    uv_buf_t buf;

    exec->input_received += data->len;
    if (data->len == 0) {
        end_input(exec);
        return;
    }
    if (!input || uv_stream_get_write_queue_size(input) > MAX_QUEUED_BYTES) {
        consume_input(exec,
                      data->len); /* Drop the input: nobody reads it, or too much is queued. */
        return;
    }
    input_write = mem_zeroed(1, sizeof *input_write + data->len);
    input_write->exec = exec;
    input_write->len = data->len;
    memcpy(input_write->data, data->data, data->len);
    buf = uv_buf_init(input_write->data, (unsigned)data->len);
    if (uv_write(&input_write->write, input, &buf, 1, on_input_written) < 0)
        free(input_write);
}

static void resize(const struct exec *exec, const Ask__Size *size)
{
    if (exec->master < 0 || !exec->outputs[0].is_open)
        return;
    terminal_resize(exec->master, size->columns, size->rows);
    if (exec->is_running)
        terminal_resize_inner(exec->process.pid, size->columns, size->rows);
}

static void on_frame(void *context, const Ask__Frame *frame)
{
    struct exec *exec = context;

    if (frame->body_case == ASK__FRAME__BODY_INPUT)
        write_input(exec, &frame->input);
    else if (frame->body_case == ASK__FRAME__BODY_SIZE)
        resize(exec, frame->size);
    else if (frame->body_case == ASK__FRAME__BODY_SIGNAL && frame->signal < (unsigned)SIGRTMIN)
        signal_group(exec, (int)frame->signal);
}

/* ---- the command */

static void hang_up(struct exec *exec)
{
    exec->is_lost = false;
    exec->ticks = 0;
    signal_group(exec, SIGHUP);
    close_if_done(exec);
}

static void on_disconnected(void *context)
{
    struct exec *exec = context;
    bool is_lost = exec_pipe_is_lost(exec->conn) && exec->config.is_resumable && !exec->problem;

    exec->conn = NULL;
    if (!is_lost) {
        hang_up(exec);
        return;
    }
    exec->is_lost = true;
    exec->is_end_sent = false;
    exec->ticks = 0;
    stop_reading(exec); /* Output waits in the pipes. */
}

void exec_on_exit(uv_process_t *process, int64_t status, int number)
{
    struct exec *exec = process->data;

    exec->is_running = false;
    exec->code = number ? 128 + number : (int)status;
    exec->ticks = 0;
    exec_close_handle(process);
    send_end_if_done(exec);
    close_if_done(exec);
}

static void on_tick(uv_timer_t *timer)
{
    struct exec *exec = timer->data;
    bool task_is_over = task_dir_lock_holder(".") == 0;

    exec->ticks++;
    if ((task_is_over && !exec->is_control) ||
        (!exec->conn && !exec->is_lost && exec->ticks > KILL_TICKS))
        signal_group(exec, SIGKILL);
    else if (exec->may_send)
        send_end_if_done(exec);
    if (exec->is_lost && (task_is_over || exec->ticks > RECONNECT_TICKS))
        hang_up(exec);
}

/* ---- resuming */

static void attach(struct exec *exec, struct exec_pipe *conn)
{
    const struct exec_pipe_callbacks callbacks = {on_frame, on_ready, on_disconnected, exec};

    exec->conn = conn;
    exec_pipe_set_callbacks(conn, &callbacks);
}

/* Resends the part of the last chunk that did not arrive. */
void exec_resume(struct exec *exec, uint64_t received_bytes, struct exec_pipe *conn)
{
    uint64_t missing = exec->output_sent > received_bytes ? exec->output_sent - received_bytes : 0;

    if (exec->conn)
        exec_pipe_abort(exec->conn); /* The old connection's close has not been noticed yet. */
    exec->is_lost = false;
    exec->ticks = 0;
    exec->must_send_position = true;
    if (missing < exec->chunk_len) {
        memmove(exec->read_buffer, exec->read_buffer + exec->chunk_len - missing, missing);
        exec->chunk_len = missing;
    }
    attach(exec, conn);
}

/* ---- creation */

struct exec *exec_new(const struct exec_config *config, const Ask__Question *request,
                      struct exec_pipe *conn)
{
    struct exec *exec = mem_new(struct exec);

    exec->config = *config;
    exec->master = -1;
    exec->is_control = request->exec->control != NULL;
    exec->task = mem_string(request->task);
    uv_timer_init(config->loop, &exec->timer);
    exec->timer.data = exec;
    exec->open_handles = 1;
    exec_choose_container(exec, request);
    if (!exec->problem) {
        int r = exec_start(exec, request->exec);

        if (r < 0)
            exec->problem = mem_format("the command could not be started: %s", strerror(-r));
    }
    exec->must_send_position = *request->exec->session != '\0';
    uv_timer_start(&exec->timer, on_tick, TICK_MS, TICK_MS);
    attach(exec, conn);
    return exec;
}
