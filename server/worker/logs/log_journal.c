#include "server/worker/logs/log_journal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/base/utf8.h"
#include "server/model/task/short_id.h"
#include "server/system/clock.h"
#include "storage/files/file.h"

enum {
    LINE_BYTES = 16 << 10, /* Longer lines are split, as in Docker. */
    /* Send timeout for a journal that does not read. The container waits meanwhile. */
    SEND_TIMEOUT_MS = 100,
    PAUSE_MS = 1000,    /* No further attempts for this long after a failure. */
    PRIORITY_ERROR = 3, /* The syslog priority. */
    PRIORITY_INFO = 6,
};

struct log_journal {
    struct log_sink sink; /* Must be first. */
    struct sockaddr_un journal;
    int socket;
    char *fields;       /* The fields before the message, which are the same for all entries. */
    struct buffer line; /* An unfinished line. */
    uint64_t retry_ms;  /* When to try the journal again. */
};

bool log_journal_is_available(void)
{
    return access(LOG_JOURNAL, W_OK) == 0;
}

/* Send an entry as a datagram of "FIELD=text" lines, the format that sd_journal_send() uses for
 * strings without newlines. */
static void send_entry(struct log_journal *self, const char *text, size_t len)
{
    struct iovec parts[] = {{self->fields, strlen(self->fields)}, {(char *)text, len}, {"\n", 1}};
    const struct msghdr message = {.msg_name = &self->journal,
                                   .msg_namelen = sizeof self->journal,
                                   .msg_iov = parts,
                                   .msg_iovlen = 3};

    if (clock_steady_ms() < self->retry_ms)
        return;
    if (sendmsg(self->socket, &message, MSG_NOSIGNAL) < 0)
        self->retry_ms = clock_steady_ms() + PAUSE_MS;
}

/* Send the first `len` bytes of the buffered line. */
static void send_line(struct log_journal *self, size_t len)
{
    if (len == 0)
        return;
    send_entry(self, (const char *)self->line.base, len);
    buffer_consume(&self->line, len);
}

static void journal_write(struct log_sink *sink, const char *text, size_t len)
{
    struct log_journal *self = (struct log_journal *)sink;

    while (len > 0) {
        const char *end = memchr(text, '\n', len);
        size_t piece = end ? (size_t)(end - text) : len;

        if (piece > LINE_BYTES - self->line.len) {
            piece = LINE_BYTES - self->line.len;
            end = NULL;
        }
        buffer_append(&self->line, text, piece);
        if (end)
            send_line(self, self->line.len);
        else if (self->line.len == LINE_BYTES)
            send_line(self, utf8_cut(self->line.base, LINE_BYTES));
        piece += end != NULL;
        text += piece;
        len -= piece;
    }
}

static void journal_close(struct log_sink *sink)
{
    struct log_journal *self = (struct log_journal *)sink;

    send_line(self, self->line.len);
    buffer_fini(&self->line);
    file_close(self->socket);
    free(self->fields);
    free(self);
}

struct log_sink *log_journal_open(const char *path, const struct log_source *source)
{
    const struct timeval timeout = {.tv_usec = SEND_TIMEOUT_MS * 1000};
    struct log_journal *self = mem_new(struct log_journal);

    self->sink = (struct log_sink){journal_write, journal_close};
    self->journal.sun_family = AF_UNIX;
    snprintf(self->journal.sun_path, sizeof self->journal.sun_path, "%s", path);
    self->socket = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    setsockopt(self->socket, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
    self->fields = mem_format("PRIORITY=%d\nSYSLOG_IDENTIFIER=%s\nCONTAINER_NAME=%s\n"
                              "CONTAINER_ID=%s\nCONTAINER_ID_FULL=%s\nCAIS_TASK_ID=%s\nMESSAGE=",
                              !strcmp(source->name, "stderr") ? PRIORITY_ERROR : PRIORITY_INFO,
                              source->container, source->container, id_suffix(source->task_id, 12),
                              source->task_id, source->task_id);
    return &self->sink;
}
