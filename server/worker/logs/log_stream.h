/*
 * One output stream of a container: a pipe or terminal that lasts through all restarts, and where
 * the supervisor puts what it reads from it.
 *
 * That is always log files (log_file.h), which `cais logs` reads. Depending on the log driver,
 * also:
 *
 *   json-file    nothing else
 *   journald     systemd's journal, if the machine has one
 *   awslogs      marks beside the files (log_marks.h), from which the agent sends lines
 *   awsfirelens  the task's log router, by a sink that the supervisor sets (firelens/forwarder.h)
 */
#pragma once

#include <poll.h>
#include <stdbool.h>

#include "proto/supervise.pb-c.h"
#include "server/worker/logs/log_file.h"

/* Receives lines beside the log files. */
struct log_sink {
    void (*write)(struct log_sink *sink, const char *text, size_t len);
    void (*close)(struct log_sink *sink);
};

/* Names the stream for its sink. The texts must outlive the stream. */
struct log_source {
    const char *task_id;
    const char *container;
    const char *name; /* "stdout", "stderr" or "health" (output of health checks). */
    bool terminal;    /* The container writes to a terminal. */
};

struct log_stream {
    int ends[2]; /* Our end and the container's; -1: not open. */
    struct log_file file;
    struct log_sink *sink; /* NULL: none. */
    struct log_source source;
    bool may_block;
    bool is_blocked; /* Do not poll or read it: the container waits when the pipe is full. */
};

/* log: limits and driver; NULL: files without limits. */
int log_stream_open(struct log_stream *stream, const Supervise__Log *log,
                    const struct log_source *source);
void log_stream_close(struct log_stream *stream);

static inline struct pollfd log_stream_poll(const struct log_stream *stream)
{
    return (struct pollfd){.fd = stream->is_blocked ? -1 : stream->ends[0], .events = POLLIN};
}

/* Copy what was written so far to the files and the sink: at most a full pipe, so that a busy
 * container cannot keep us. */
void log_stream_take(struct log_stream *stream);

/* Set is_blocked: whether more text could remove lines that the managers do not have yet. Call it
 * before each poll, and every LOG_BLOCKED_MS while it returns true. */
enum { LOG_BLOCKED_MS = 50 };
bool log_stream_check_blocked(struct log_stream *stream);
