#include "server/lab/rehearsal/survey.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/must.h"
#include "server/lab/rehearsal/timeline.h"
#include "server/net/address.h"

enum {
    READ_BYTES = 16 << 10,
    ROUND_MS = 25,     /* A round waits so long for the servers. */
    ROUND_MAX_MS = 50, /* Beyond this the thread was held up, which is not their time. */
};

/* The beginning of an answer. */
struct head {
    char bytes[sizeof "HTTP/1.1 200" - 1];
    size_t len;
    bool is_line_empty; /* So far, in an interim answer. */
};

/* Begin to connect. Gives the socket; -1: it has failed. */
static int dial(const char *address)
{
    struct sockaddr_storage to;
    int fd;

    if (address_parse(address, &to, NULL) < 0)
        return -1;
    fd = socket(to.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0 || connect(fd, (const struct sockaddr *)&to, sizeof to) == 0 || errno == EINPROGRESS)
        return fd;
    close(fd);
    return -1;
}

/* The first digit of the status; 0: there is none. */
static int class_of(const struct head *head)
{
    bool has_status = head->len == sizeof head->bytes && memcmp(head->bytes, "HTTP/1.", 7) == 0;

    return has_status ? head->bytes[sizeof "HTTP/1.1 " - 1] - '0' : 0;
}

/* An interim answer, such as 103, ends with an empty line, and the next answer follows it. */
static void take(struct head *head, char byte)
{
    if (head->len < sizeof head->bytes)
        head->bytes[head->len++] = byte;
    else if (byte == '\n' && head->is_line_empty)
        *head = (struct head){0};
    else if (byte != '\r')
        head->is_line_empty = byte == '\n';
}

/* Returns whether more is to come. An answer is read to its end, so that servers do not log a
 * broken connection. */
static bool receive(int fd, struct head *head)
{
    char bytes[READ_BYTES];
    ssize_t n = recv(fd, bytes, sizeof bytes, 0);

    for (ssize_t i = 0; i < n && (head->len < sizeof head->bytes || class_of(head) == 1); i++)
        take(head, bytes[i]);
    return n > 0 || (n < 0 && errno == EAGAIN);
}

static bool ask(struct pollfd *line)
{
    static const char request[] = "GET / HTTP/1.1\r\nHost: service\r\nConnection: close\r\n\r\n";

    line->events = POLLIN;
    return send(line->fd, request, sizeof request - 1, MSG_NOSIGNAL) == sizeof request - 1;
}

void survey(struct survey_question *questions, size_t count, unsigned timeout_ms)
{
    int64_t left_ms = timeout_ms, now_ms = account_now_ms();
    struct pollfd lines[SURVEY_MAX];
    struct head heads[SURVEY_MAX] = {0};
    size_t open = 0;

    must(count <= SURVEY_MAX);
    for (size_t i = 0; i < count; i++) {
        lines[i] = (struct pollfd){.fd = dial(questions[i].address), .events = POLLOUT};
        open += lines[i].fd >= 0;
    }
    while (open > 0 && left_ms > 0) {
        int64_t began_ms = now_ms;
        bool is_any_ready = poll(lines, count, ROUND_MS) > 0;

        for (size_t i = 0; i < count && is_any_ready; i++) {
            struct pollfd *line = &lines[i];

            if (!line->revents ||
                (line->events == POLLOUT ? ask(line) : receive(line->fd, &heads[i])))
                continue;
            close(line->fd);
            line->fd = -1;
            open--;
        }
        now_ms = account_now_ms();
        left_ms -= MIN(now_ms - began_ms, ROUND_MAX_MS);
    }
    for (size_t i = 0; i < count; i++) {
        questions[i].is_answered = class_of(&heads[i]) == 2 || class_of(&heads[i]) == 3;
        if (lines[i].fd >= 0)
            close(lines[i].fd);
    }
}
