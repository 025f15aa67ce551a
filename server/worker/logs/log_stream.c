#include "server/worker/logs/log_stream.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/clock.h"
#include "server/worker/logs/log_journal.h"
#include "server/worker/logs/shipping.h"
#include "storage/files/file.h"

enum {
    READ_BYTES = 16 << 10,
    PIPE_BYTES = 64 << 10, /* The kernel's default. */
    /* Reserved for the content of a blocked pipe when its container exits. */
    RESERVE_BYTES = 16 * PIPE_BYTES,
};

static struct log_sink *open_sink(const Supervise__Log *log, const struct log_source *source)
{
    return log && log->driver == SUPERVISE__LOG_DRIVER__JOURNAL && log_journal_is_available()
               ? log_journal_open(LOG_JOURNAL, source)
               : NULL;
}

static int open_ends(int ends[2], bool terminal)
{
    if (!terminal)
        return pipe2(ends, O_CLOEXEC) < 0 ? err_new(-errno) : 0;
    ends[0] = posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC);
    if (ends[0] < 0 || grantpt(ends[0]) < 0 || unlockpt(ends[0]) < 0)
        return err_new(-errno);
    ends[1] = ioctl(ends[0], TIOCGPTPEER, O_RDWR | O_NOCTTY | O_CLOEXEC);
    return ends[1] < 0 ? err_new(-errno) : 0;
}

int log_stream_open(struct log_stream *stream, const Supervise__Log *log,
                    const struct log_source *source)
{
    scope(text_free) char *name =
        mem_format("%.*s.%s", LOG_CONTAINER_CHARS, source->container, source->name);
    int r = open_ends(stream->ends, source->terminal);

    if (r < 0)
        return err_up(r);
    if (fcntl(stream->ends[0], F_SETFL, O_NONBLOCK) < 0)
        return err_new(-errno);
    log_file_open(&stream->file, name, log ? log->max_bytes : 0, log ? log->max_files : 1);
    if (strcmp(source->name, "health") != 0)
        log_file_enable_marks(&stream->file, clock_wall_ms);
    stream->sink = open_sink(log, source);
    stream->source = *source;
    stream->may_block = log && log->blocking;
    return 0;
}

void log_stream_close(struct log_stream *stream)
{
    file_close(stream->ends[0]);
    file_close(stream->ends[1]);
    stream->ends[0] = stream->ends[1] = -1;
    log_file_close(&stream->file);
    if (stream->sink)
        stream->sink->close(stream->sink);
    stream->sink = NULL;
}

void log_stream_drain(struct log_stream *stream)
{
    char text[READ_BYTES];

    for (size_t taken = 0; taken < PIPE_BYTES; taken += READ_BYTES) {
        ssize_t n = read(stream->ends[0], text, sizeof text);

        if (n <= 0)
            return;
        log_file_write(&stream->file, text, (size_t)n);
        if (stream->sink)
            stream->sink->write(stream->sink, text, (size_t)n);
    }
}

/* A supervisor runs in its task's directory, two levels below the worker's. */
bool log_stream_check_blocked(struct log_stream *stream)
{
    const struct log_source *source = &stream->source;
    uint64_t removed = stream->may_block ? log_file_next_removal(&stream->file, RESERVE_BYTES) : 0;

    stream->is_blocked =
        removed > 0 && removed > shipping_position("../..", source->task_id, source->container,
                                                   strcmp(source->name, "stderr") == 0);
    return stream->is_blocked;
}
