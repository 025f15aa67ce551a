/*
 * Handles `exec` requests by relaying frames between the operator and the exec process
 * (exec_process.h). If either connection breaks, the exec process waits for the operator to
 * reconnect.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/unpacking.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/net/grpc/frame.h"
#include "server/net/local.h"
#include "server/worker/remote/exec_process.h"
#include "server/worker/remote/remote.h"
#include "server/worker/runtime/task_dir.h"
#include "storage/files/file.h"

enum { READ_BUFFER_BYTES = 64 << 10 };

struct relay {
    struct remote_session *remote; /* NULL: the session is closed. */
    uv_pipe_t pipe;
    uv_shutdown_t end;
    struct frame_reader reader;
    uint32_t sent_count; /* Frames relayed to the operator. */
    bool is_end_sent;    /* The last frame was relayed. */
    char *problem;       /* Why the command could not be started or reached. */
    char read_buffer[READ_BUFFER_BYTES];
};

static void on_pipe_closed(uv_handle_t *handle)
{
    struct relay *relay = handle->data;

    frame_reader_fini(&relay->reader);
    free(relay->problem);
    free(relay);
}

/* ---- to the command */

struct write_request {
    uv_write_t write;
    struct buffer packed;
};

static void on_write_done(uv_write_t *write, int status)
{
    struct write_request *write_request = (struct write_request *)write;

    (void)status;
    buffer_fini(&write_request->packed);
    free(write_request);
}

static void send_frame(struct relay *relay, const Ask__Frame *frame)
{
    struct write_request *write_request = mem_new(struct write_request);
    uv_buf_t buf;

    ask__frame__pack(frame, frame_open(&write_request->packed, ask__frame__get_packed_size(frame)));
    buf = uv_buf_init((char *)write_request->packed.base, (unsigned)write_request->packed.len);
    if (uv_write(&write_request->write, (uv_stream_t *)&relay->pipe, &buf, 1, on_write_done) < 0)
        on_write_done(&write_request->write, 0);
}

/* Relay only these kinds of frames. Others would be mistaken for the agent's own, and may exceed
 * the size limit when repacked. */
static void on_frame(void *context, const Ask__Frame *frame)
{
    if (frame->body_case == ASK__FRAME__BODY_INPUT || frame->body_case == ASK__FRAME__BODY_SIZE ||
        frame->body_case == ASK__FRAME__BODY_SIGNAL)
        send_frame(context, frame);
}

/* ---- to the operator */

static void send_end(struct relay *relay, const char *problem, int code)
{
    if (relay->remote && !relay->is_end_sent)
        remote_session_end(relay->remote, problem, code);
    relay->is_end_sent = true;
}

static void on_ready(void *context)
{
    struct relay *relay = context;
    Ask__Frame frame = ASK__FRAME__INIT;

    if (relay->problem) {
        send_end(relay, relay->problem, 1);
        return;
    }
    frame.body_case = ASK__FRAME__BODY_TAKEN;
    frame.taken = relay->sent_count;
    send_frame(relay, &frame);
}

static void write_output(struct relay *relay, const Ask__Frame *frame)
{
    relay->sent_count++;
    if (frame->body_case == ASK__FRAME__BODY_END)
        send_end(relay, frame->end->problem, (int)frame->end->code);
    else if (relay->remote && !relay->is_end_sent)
        remote_session_send(relay->remote, frame);
}

static void on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    struct relay *relay = stream->data;
    struct bytes message;

    if (n < 0)
        send_end(relay, "the command has ended, and its exit status is unknown", 1);
    if (n <= 0)
        return;
    frame_feed(&relay->reader, (struct bytes){buf->base, (size_t)n});
    while (frame_next(&relay->reader, &message) == 0) {
        Ask__Frame *frame = ask__frame__unpack(&unpacking, message.len, message.base);

        if (!frame)
            continue;
        write_output(relay, frame);
        ask__frame__free_unpacked(frame, NULL);
    }
}

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *out)
{
    struct relay *relay = handle->data;

    (void)suggested;
    *out = uv_buf_init(relay->read_buffer, sizeof relay->read_buffer);
}

/* ---- shutdown */

static void on_shutdown_done(uv_shutdown_t *end, int status)
{
    (void)status;
    uv_close((uv_handle_t *)&((struct relay *)end->data)->pipe, on_pipe_closed);
}

/* If the operator left, notify the exec process after all remaining input. */
static void on_closed(void *context)
{
    struct relay *relay = context;
    Ask__Frame frame = ASK__FRAME__INIT;
    Ask__End end = ASK__END__INIT;
    bool is_lost = remote_session_is_lost(steal(relay->remote));

    frame.body_case = ASK__FRAME__BODY_END;
    frame.end = &end;
    relay->end.data = relay;
    if (!is_lost && !relay->problem)
        send_frame(relay, &frame);
    if (is_lost || uv_shutdown(&relay->end, (uv_stream_t *)&relay->pipe, on_shutdown_done) < 0)
        uv_close((uv_handle_t *)&relay->pipe, on_pipe_closed);
}

/* ---- starting or finding the exec process */

static void on_launcher_exit(uv_process_t *process, int64_t status, int number)
{
    (void)status;
    (void)number;
    uv_close((uv_handle_t *)process, (uv_close_cb)free);
}

static int spawn_exec_process(struct relay *relay, const char *path, const char *task)
{
    uv_process_t *process = mem_new(uv_process_t);
    uv_stdio_container_t stdin_pipe = {
        .flags = UV_CREATE_PIPE | UV_READABLE_PIPE | UV_WRITABLE_PIPE,
        .data.stream = (uv_stream_t *)&relay->pipe,
    };
    char *args[] = {"cais", "beside", (char *)(uintptr_t)task, NULL};
    const uv_process_options_t options = {
        .file = "/proc/self/exe",
        .args = args,
        .exit_cb = on_launcher_exit,
        .cwd = path,
        .stdio = &stdin_pipe,
        .stdio_count = 1,
    };
    int r = uv_spawn(relay->pipe.loop, process, &options);

    if (r < 0)
        uv_close((uv_handle_t *)process, (uv_close_cb)free);
    return r;
}

static int connect_exec_process(struct relay *relay, const char *path, const char *session)
{
    scope(text_free) char *name = exec_process_socket_name(session);
    int fd;
    int r = name ? local_dial(path, name, &fd) : -ENOENT;

    if (r == 0)
        must_succeed(uv_pipe_open(&relay->pipe, fd));
    return r;
}

/* Record in the task's directory that a session has started. -EEXIST: it had before. */
static int mark_used(const char *path, const char *session)
{
    scope(text_free) char *name = exec_process_socket_name(session);
    scope(text_free) char *file = name ? mem_format("%s/%s.used", path, name) : NULL;

    return file ? file_write(file, O_CREAT | O_EXCL, 0600, (struct bytes){0}) : -EINVAL;
}

/* Start the command, or connect to that of a resumed session. Return NULL, or an error message that
 * the caller frees. */
static char *find_command(struct relay *relay, const char *dir, const Ask__Question *request)
{
    scope(text_free) char *path = task_dir_path(dir, request->task);
    int r;

    if (request->exec->resume)
        return connect_exec_process(relay, path, request->exec->session) == 0
                   ? NULL
                   : mem_string("the command has ended: its task stopped, or the session was not "
                                "resumed in time");
    if (task_dir_lock_holder(path) == 0)
        return mem_format("task %s is not running", request->task);
    r = request->exec->once ? mark_used(path, request->exec->session) : 0;
    if (r == -EEXIST)
        return mem_string("the token was already used: call ExecuteCommand again");
    if (r == 0)
        r = spawn_exec_process(relay, path, request->task);
    return r < 0 ? mem_format("the command could not be started: %s", strerror(-r)) : NULL;
}

void remote_handle_exec(uv_loop_t *loop, const char *dir, const Ask__Question *request,
                        struct remote_session *remote)
{
    struct relay *relay = mem_new(struct relay);
    const struct remote_session_callbacks callbacks = {on_frame, on_ready, on_closed, relay};
    Ask__Frame frame = ASK__FRAME__INIT;

    relay->remote = remote;
    must_succeed(uv_pipe_init(loop, &relay->pipe, 0));
    relay->pipe.data = relay;
    relay->problem = find_command(relay, dir, request);
    if (!relay->problem) {
        frame.body_case = ASK__FRAME__BODY_QUESTION;
        frame.question = (Ask__Question *)(uintptr_t)request;
        send_frame(relay, &frame);
        must_succeed(uv_read_start((uv_stream_t *)&relay->pipe, on_alloc, on_read));
    }
    remote_session_start(remote, &callbacks);
}
