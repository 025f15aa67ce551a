/*
 * Handles `logs` requests: sends chunks of the log files as fast as the operator reads them and,
 * with `follow`, new output as it appears.
 *
 * Files are read in the loop's thread pool, because the disk may be slow and finding the last lines
 * may require reading a whole file.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/system/clock.h"
#include "server/worker/logs/log_files.h"
#include "server/worker/logs/log_marks.h"
#include "server/worker/remote/remote.h"
#include "server/worker/runtime/task_dir.h"
#include "storage/files/file.h"

enum {
    CHUNK_BYTES = 32 << 10,
    POLL_MS = 200,
    ASSIGNMENT_MS = 3000, /* How much earlier than its task's assignment a request may arrive. */
};

/* The standard output or standard error of a task. */
struct stream {
    char *task;
    bool errors;
    bool is_awaited;         /* Output may come even if no supervisor is running now. */
    bool is_finished;        /* Everything was sent, and no more can come. */
    bool is_caught_up;       /* A read has reached the end. */
    struct log_files *files; /* NULL: not open yet, or finished. */
    char *path;              /* The task's directory. */
};

struct logs {
    struct remote_session *remote;               /* NULL: the operator has disconnected. */
    const struct remote_listener_config *config; /* Valid while `remote` is set. */
    uint64_t started_ms;
    uv_timer_t timer;
    uv_work_t work;
    bool has_sent_caught_up;
    bool is_reading; /* While set, the pool thread owns all following fields. */
    char *dir;
    Ask__Question *request;
    struct stream *streams;
    size_t count;
    size_t next_stream; /* Index of the stream to read next. */
    char *problem;      /* Why there are no logs. */
    bool is_running;    /* A task was running or awaited before the last read. */
    struct buffer chunk;
    struct stream *chunk_stream;     /* The stream that `chunk` came from. */
    const char *chunk_container;     /* The container that `chunk` came from. */
    struct log_offset chunk_end;     /* The position just after `chunk`. */
    struct buffer run_bytes, run_ms; /* The arrays of ask.Output for `chunk`. */
};

static void stream_fini(struct stream *stream)
{
    log_files_free(stream->files);
    free(stream->path);
    free(stream->task);
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct logs *logs = handle->data;

    for (size_t i = 0; i < logs->count; i++)
        stream_fini(&logs->streams[i]);
    free(logs->streams);
    ask__question__free_unpacked(logs->request, NULL);
    buffer_fini(&logs->chunk);
    buffer_fini(&logs->run_bytes);
    buffer_fini(&logs->run_ms);
    free(logs->dir);
    free(logs->problem);
    free(logs);
}

static void close_if_idle(struct logs *logs)
{
    if (!logs->remote && !logs->is_reading)
        uv_close((uv_handle_t *)&logs->timer, on_timer_closed);
}

static void on_closed(void *context)
{
    struct logs *logs = context;

    logs->remote = NULL;
    close_if_idle(logs);
}

/* ---- in the pool thread */

/* A missing task is an error only if it is the only one requested. */
static void mark_missing(struct logs *logs, struct stream *stream, char *problem)
{
    stream->is_finished = true;
    if (logs->request->logs->n_tasks > 1) {
        free(problem);
        return;
    }
    free(logs->problem);
    logs->problem = problem;
}

static void resume(const struct logs *logs, const struct stream *stream)
{
    const Ask__Logs *requested = logs->request->logs;

    for (size_t i = 0; i < requested->n_from; i++) {
        const Ask__Place *place = requested->from[i];

        if (strcmp(place->task, stream->task) == 0 && place->error == stream->errors)
            log_files_resume(stream->files, place->container,
                             (struct log_offset){place->file, place->at});
    }
}

/* Logs that appear after the first attempt are new, so `tail` does not apply to them. */
static void open_files(struct logs *logs, struct stream *stream)
{
    struct log_files_config config = {.container = logs->request->container,
                                      .errors = stream->errors,
                                      .tail =
                                          stream->is_caught_up ? -1 : logs->request->logs->tail};
    int r = task_dir_find(logs->dir, stream->task, &stream->path);

    switch (r) {
    case TASK_DIR_AMBIGUOUS:
        mark_missing(logs, stream,
                     mem_format("several task ids on the worker match %s", stream->task));
        return;
    case TASK_DIR_ABSENT:
        stream->is_caught_up = true;
        if (stream->is_awaited)
            return;
        mark_missing(logs, stream,
                     mem_format("the worker has no logs of task %s; they may have been removed",
                                stream->task));
        return;
    case 0:
        config.path = stream->path;
        stream->files = log_files_new(&config);
        resume(logs, stream);
        return;
    default:
        mark_missing(logs, stream,
                     mem_format("the worker cannot list its tasks: %s", strerror(-r)));
    }
}

/* Only streams that are being read have open files. */
static void close_files(struct stream *stream)
{
    stream->is_finished = true;
    log_files_free(steal(stream->files));
}

/* The directory of a task moves when it stops. Return whether the path has changed. */
static bool update_path(const struct logs *logs, struct stream *stream)
{
    char *moved;

    if (access(stream->path, F_OK) == 0 || task_dir_find(logs->dir, stream->task, &moved) != 0)
        return false;
    free(stream->path);
    stream->path = moved;
    log_files_set_path(stream->files, moved);
    return true;
}

static int open_marks(const struct logs *logs)
{
    const struct stream *stream = logs->chunk_stream;
    scope(text_free) char *name = mem_format("%s/%s.%s", stream->path, logs->chunk_container,
                                             stream->errors ? "stderr" : "stdout");
    scope(text_free) char *path = log_marks_path(name, logs->chunk_end.file);

    return open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
}

/* Find when the chunk's lines were written. A line gets the time of its end. */
static void find_runs(struct logs *logs)
{
    const uint64_t start = logs->chunk_end.at - logs->chunk.len;
    scope(buffer_fini) struct buffer found = {0};
    const uint8_t *text = logs->chunk.base;
    const struct log_mark *marks;
    int fd = open_marks(logs);
    uint64_t before_ms = 0;
    size_t count, done = 0;

    if (fd < 0 && update_path(logs, logs->chunk_stream))
        fd = open_marks(logs);
    log_marks_read(fd, start, logs->chunk_end.at, &found);
    file_close(fd);
    marks = (const void *)found.base;
    count = found.len / sizeof *marks;
    buffer_clear(&logs->run_bytes);
    buffer_clear(&logs->run_ms);
    for (size_t i = 0; i < count; i++) {
        uint64_t end = i + 1 < count ? marks[i + 1].at - start : logs->chunk.len;
        int64_t ms = (int64_t)(marks[i].time_ms - before_ms);
        const uint8_t *last;
        uint32_t len;

        if (end <= done || end > logs->chunk.len)
            continue;
        last = i + 1 < count ? memrchr(text + done, '\n', end - done) : text + end - 1;
        if (!last)
            continue;
        len = (uint32_t)(last + 1 - (text + done));
        buffer_append(&logs->run_bytes, &len, sizeof len);
        buffer_append(&logs->run_ms, &ms, sizeof ms);
        before_ms = marks[i].time_ms;
        done += len;
    }
}

/* Checks before reading whether the task can still write: if not, the log is complete. */
static void read_stream(struct logs *logs, struct stream *stream)
{
    const char *container = logs->request->container;
    bool is_running;

    logs->is_running |= stream->is_awaited;
    if (!stream->files && !stream->is_finished)
        open_files(logs, stream);
    if (!stream->files)
        return;
    is_running = stream->is_awaited || task_dir_lock_holder(stream->path) > 0;
    logs->is_running |= is_running;
    if (!log_files_read(stream->files, CHUNK_BYTES, &logs->chunk, &logs->chunk_container) &&
        update_path(logs, stream))
        log_files_read(stream->files, CHUNK_BYTES, &logs->chunk, &logs->chunk_container);
    stream->is_caught_up |= logs->chunk.len == 0;
    if (logs->chunk.len > 0) {
        logs->chunk_stream = stream;
        logs->chunk_end = log_files_offset(stream->files);
        find_runs(logs);
    } else if (!is_running && *container && log_files_count(stream->files) == 0) {
        mark_missing(logs, stream, mem_format("the task has no log for container %s", container));
    } else if (!is_running || !logs->request->logs->follow) {
        close_files(stream);
    }
}

/* Read a chunk of the next stream. Streams are read one after the other or, with `follow`,
 * round-robin so that a busy one does not starve the rest. */
static void read_next_chunk(uv_work_t *work)
{
    struct logs *logs = work->data;

    buffer_clear(&logs->chunk);
    logs->is_running = false;
    for (size_t i = 0; i < logs->count && logs->chunk.len == 0; i++) {
        read_stream(logs, &logs->streams[logs->next_stream]);
        if (logs->chunk.len == 0 || logs->request->logs->follow)
            logs->next_stream = (logs->next_stream + 1) % logs->count;
    }
}

/* ---- in the loop thread */

static void send_chunk(struct logs *logs)
{
    Ask__Frame frame = ASK__FRAME__INIT;
    Ask__Output output = ASK__OUTPUT__INIT;
    Ask__Place place = ASK__PLACE__INIT;

    place.task = logs->chunk_stream->task;
    place.container = output.container = (char *)logs->chunk_container;
    place.error = output.error = logs->chunk_stream->errors;
    place.file = logs->chunk_end.file;
    place.at = logs->chunk_end.at;
    output.place = &place;
    output.containers = (uint32_t)log_files_count(logs->chunk_stream->files);
    output.data = (ProtobufCBinaryData){logs->chunk.len, logs->chunk.base};
    output.run_bytes = (void *)logs->run_bytes.base;
    output.run_ms = (void *)logs->run_ms.base;
    output.n_run_bytes = output.n_run_ms = logs->run_ms.len / sizeof *output.run_ms;
    frame.body_case = ASK__FRAME__BODY_OUTPUT;
    frame.output = &output;
    remote_session_send(logs->remote, &frame);
}

/* Report once that the existing lines of all streams were sent. Return whether it did so now. */
static bool send_caught_up(struct logs *logs)
{
    Ask__Frame frame = ASK__FRAME__INIT;

    if (logs->has_sent_caught_up || !logs->request->logs->follow)
        return false;
    for (size_t i = 0; i < logs->count; i++)
        if (!logs->streams[i].is_caught_up && !logs->streams[i].is_finished)
            return false;
    logs->has_sent_caught_up = true;
    frame.body_case = ASK__FRAME__BODY_CAUGHT_UP;
    frame.caught_up = true;
    remote_session_send(logs->remote, &frame);
    return true;
}

static void send_more(void *context);

static void on_poll_timer(uv_timer_t *timer)
{
    send_more(timer->data);
}

static void on_read_done(uv_work_t *work, int status)
{
    struct logs *logs = work->data;

    (void)status;
    logs->is_reading = false;
    if (!logs->remote)
        close_if_idle(logs);
    else if (logs->problem)
        remote_session_end(logs->remote, logs->problem, 0);
    else if (logs->chunk.len > 0)
        send_chunk(logs);
    else if (logs->request->logs->follow && logs->is_running)
        uv_timer_start(&logs->timer, on_poll_timer, POLL_MS, 0);
    else
        remote_session_end(logs->remote, "", 0);
}

/* A task that is starting has no supervisor, and at first no directory. */
static bool is_awaited(const struct logs *logs, const struct stream *stream)
{
    const struct remote_listener_config *config = logs->config;

    if (!logs->request->logs->follow || stream->is_finished ||
        (stream->files && log_files_count(stream->files) > 0))
        return false;
    return (config->is_task_active && config->is_task_active(config->context, stream->task)) ||
           clock_steady_ms() < logs->started_ms + ASSIGNMENT_MS;
}

static void send_more(void *context)
{
    struct logs *logs = context;

    if (logs->is_reading || !logs->remote || send_caught_up(logs))
        return;
    for (size_t i = 0; i < logs->count; i++)
        logs->streams[i].is_awaited = is_awaited(logs, &logs->streams[i]);
    logs->is_reading = true;
    must_succeed(uv_queue_work(logs->timer.loop, &logs->work, read_next_chunk, on_read_done));
}

static void add_streams(struct logs *logs, const char *task)
{
    const Ask__Logs *requested = logs->request->logs;

    for (int errors = 0; errors < 2; errors++)
        if (requested->both || requested->errors == (errors == 1))
            logs->streams[logs->count++] =
                (struct stream){.task = mem_string(task), .errors = errors == 1};
}

void remote_handle_logs(uv_loop_t *loop, const struct remote_listener_config *config,
                        const Ask__Question *request, struct remote_session *remote)
{
    struct logs *logs = mem_new(struct logs);
    const struct remote_session_callbacks callbacks = {
        .on_ready = send_more, .on_closed = on_closed, .context = logs};
    const Ask__Logs *requested = request->logs;

    logs->remote = remote;
    logs->config = config;
    logs->started_ms = clock_steady_ms();
    logs->dir = mem_string(config->dir);
    logs->request = (Ask__Question *)message_copy(&request->base);
    logs->streams = mem_new_array(struct stream, 2 * (requested->n_tasks + 1));
    for (size_t i = 0; i < requested->n_tasks; i++)
        add_streams(logs, requested->tasks[i]);
    if (requested->n_tasks == 0)
        add_streams(logs, request->task);
    uv_timer_init(loop, &logs->timer);
    logs->timer.data = logs->work.data = logs;
    remote_session_start(remote, &callbacks);
}
