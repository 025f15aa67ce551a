/*
 * One output stream of a container: a pipe or terminal that lasts across all restarts, and the
 * destinations to which the supervisor copies what it reads.
 *
 * The output always goes to log files (log_file.h) with marks of its times (log_marks.h), which
 * `cais logs` reads. Depending on the log driver, it also goes to:
 *
 *   json-file    nothing else
 *   journald     systemd's journal, if the machine has one
 *   awslogs      the managers, to which the agent sends lines from the files
 *   awsfirelens  the task's log router, through a sink that the supervisor sets
 *                (firelens/forwarder.h)
 */
#pragma once

#include <poll.h>
#include <stdbool.h>

#include "proto/supervise.pb-c.h"
#include "server/worker/logs/log_file.h"

/* Receives the output in addition to the log files. */
struct log_sink {
    void (*write)(struct log_sink *sink, const char *text, size_t len);
    void (*close)(struct log_sink *sink);
};

/* Identifies the stream to its sink. The strings must outlive the stream. */
struct log_source {
    const char *task_id;
    const char *container;
    const char *name; /* "stdout", "stderr" or "health" (output of health checks). */
    bool terminal;    /* The container writes to a terminal. */
};

struct log_stream {
    int ends[2]; /* The supervisor's end and the container's; -1 if not open. */
    struct log_file file;
    struct log_sink *sink; /* May be NULL. */
    struct log_source source;
    bool may_block;
    /* Do not poll or read the stream; the container blocks once the pipe is full. */
    bool is_blocked;
};

/* `log` gives the limits and the driver; NULL means files without limits. */
int log_stream_open(struct log_stream *stream, const Supervise__Log *log,
                    const struct log_source *source);
void log_stream_close(struct log_stream *stream);

static inline struct pollfd log_stream_poll(const struct log_stream *stream)
{
    return (struct pollfd){.fd = stream->is_blocked ? -1 : stream->ends[0], .events = POLLIN};
}

/* Copy pending output to the files and the sink. Reads at most one pipe's capacity, so that a busy
 * container cannot monopolize the supervisor. */
void log_stream_drain(struct log_stream *stream);

/* log_stream_check_blocked() sets and returns `is_blocked`: whether more output could remove lines
 * that the managers do not have yet. Call it before each poll, and every LOG_BLOCKED_MS while it
 * returns true. */
enum { LOG_BLOCKED_MS = 50 };
bool log_stream_check_blocked(struct log_stream *stream);
