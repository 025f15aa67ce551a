#include "server/worker/firelens/send_queue.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/sockios.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/system/clock.h"
#include "storage/files/file.h"

enum {
    /* Initial delay between attempts. It doubles while the listener reads nothing. */
    MIN_PAUSE_MS = 10,
    MAX_PAUSE_MS = 1000,
    MESSAGES_PER_CALL = 128,
    CALLS_PER_RUN = 64, /* Bounded, because the containers' pipes must be read too. */
};

struct message {
    struct message *next;
    size_t len;
    uint8_t bytes[];
};

struct send_queue {
    char *path;
    struct send_queue_limits limits;
    int socket; /* -1 if not connected. */

    /* The messages from `first` up to but excluding `unsent` have been sent, but may not have been
     * read yet. */
    struct message *first, *unsent, *last;
    size_t unsent_at;  /* Bytes of `unsent` that have already been sent. */
    size_t sent_bytes; /* Bytes sent, counted from the start of `first`. */
    size_t count, unsent_count, bytes;
    uint64_t dropped;

    bool is_stalled; /* The last run could not send everything. */
    uint64_t pause_ms, due_ms;
};

struct send_queue *send_queue_open(const char *path, struct send_queue_limits limits)
{
    struct send_queue *queue = mem_new(struct send_queue);

    queue->path = mem_string(path);
    queue->limits = limits;
    queue->socket = -1;
    queue->pause_ms = MIN_PAUSE_MS;
    return queue;
}

static void remove_first(struct send_queue *queue)
{
    struct message *message = queue->first;

    queue->first = message->next;
    queue->count--;
    queue->bytes -= message->len;
    free(message);
}

void send_queue_close(struct send_queue *queue)
{
    if (!queue)
        return;
    while (queue->first)
        remove_first(queue);
    file_close(queue->socket);
    free(queue->path);
    free(queue);
}

/* ---- the connection */

/* Return a connected socket, or -1. Connects through a descriptor, so that it reaches the same file
 * that it has checked. */
static int connect_to(const char *path)
{
    scope(file_close) int file = open(path, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    struct stat status;
    int fd;

    if (file < 0 || fstat(file, &status) < 0 || !S_ISSOCK(status.st_mode))
        return -1;
    snprintf(address.sun_path, sizeof address.sun_path, "/proc/self/fd/%d", file);
    fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd >= 0 && connect(fd, (const struct sockaddr *)&address, sizeof address) == 0)
        return fd;
    file_close(fd);
    return -1;
}

/* The next connection starts with the first message that is not known to have been read. */
static void disconnect(struct send_queue *queue)
{
    close(queue->socket);
    queue->socket = -1;
    queue->unsent = queue->first;
    queue->unsent_count = queue->count;
    queue->unsent_at = queue->sent_bytes = 0;
}

/* Remove the sent messages, except those that overlap the last `unread_bytes`. */
static void remove_read(struct send_queue *queue, size_t unread_bytes)
{
    while (queue->first != queue->unsent && queue->sent_bytes - queue->first->len >= unread_bytes) {
        queue->sent_bytes -= queue->first->len;
        remove_first(queue);
        queue->pause_ms = MIN_PAUSE_MS;
    }
}

/* Find out what the listener has read, and whether it is still connected. SIOCOUTQ is never less
 * than the unread bytes until the listener closes. Then it is 0, and recv() fails if anything was
 * left unread. */
static void check_listener(struct send_queue *queue)
{
    char ignored[256];
    int unread = 0;
    bool is_known = ioctl(queue->socket, SIOCOUTQ, &unread) == 0;
    ssize_t n = recv(queue->socket, ignored, sizeof ignored, 0);
    bool is_broken = !is_known || (n < 0 && errno != EAGAIN);

    if (!is_broken)
        remove_read(queue, (size_t)unread);
    if (is_broken || n == 0)
        disconnect(queue);
}

/* ---- sending */

static void mark_sent(struct send_queue *queue, size_t len)
{
    queue->sent_bytes += len;
    queue->unsent_at += len;
    while (queue->unsent && queue->unsent_at >= queue->unsent->len) {
        queue->unsent_at -= queue->unsent->len;
        queue->unsent = queue->unsent->next;
        queue->unsent_count--;
    }
}

/* Return false if the socket accepts no more. */
static bool send_some(struct send_queue *queue)
{
    struct iovec parts[MESSAGES_PER_CALL];
    struct msghdr call = {.msg_iov = parts};
    size_t from = queue->unsent_at;
    ssize_t n;

    for (struct message *at = queue->unsent; at && call.msg_iovlen < MESSAGES_PER_CALL;
         at = at->next, from = 0)
        parts[call.msg_iovlen++] = (struct iovec){at->bytes + from, at->len - from};
    n = sendmsg(queue->socket, &call, MSG_NOSIGNAL);
    if (n > 0)
        mark_sent(queue, (size_t)n);
    else if (errno != EAGAIN)
        disconnect(queue);
    return n > 0;
}

static void back_off(struct send_queue *queue, uint64_t now_ms)
{
    queue->due_ms = now_ms + queue->pause_ms;
    queue->pause_ms = 2 * queue->pause_ms < MAX_PAUSE_MS ? 2 * queue->pause_ms : MAX_PAUSE_MS;
}

void send_queue_run(struct send_queue *queue)
{
    uint64_t now_ms = clock_steady_ms();
    bool is_due = now_ms >= queue->due_ms;

    if (queue->socket >= 0)
        check_listener(queue);
    if (queue->socket < 0 && queue->first && is_due)
        queue->socket = connect_to(queue->path);
    for (int i = 0; i < CALLS_PER_RUN && queue->socket >= 0 && queue->unsent; i++)
        if (!send_some(queue))
            break;
    queue->is_stalled = queue->unsent != NULL;
    if (queue->first && is_due)
        back_off(queue, now_ms);
}

static bool has_capacity(const struct send_queue *queue, size_t len)
{
    return queue->unsent_count < queue->limits.unsent_count &&
           queue->bytes + len <= queue->limits.bytes;
}

void send_queue_add(struct send_queue *queue, struct bytes bytes)
{
    struct message *message;

    if (!has_capacity(queue, bytes.len) && !queue->is_stalled)
        send_queue_run(queue);
    if (!has_capacity(queue, bytes.len)) {
        queue->dropped++;
        return;
    }
    message = mem_zeroed(1, sizeof *message + bytes.len);
    message->len = bytes.len;
    memcpy(message->bytes, bytes.base, bytes.len);
    *(queue->first ? &queue->last->next : &queue->first) = message;
    queue->last = message;
    if (!queue->unsent)
        queue->unsent = message;
    queue->count++;
    queue->unsent_count++;
    queue->bytes += bytes.len;
}

struct pollfd send_queue_poll(const struct send_queue *queue)
{
    return (struct pollfd){.fd = queue->socket,
                           .events = queue->unsent ? POLLIN | POLLOUT : POLLIN};
}

uint64_t send_queue_due_ms(const struct send_queue *queue)
{
    return queue->first ? queue->due_ms : 0;
}

size_t send_queue_count(const struct send_queue *queue)
{
    return queue->count;
}

uint64_t send_queue_dropped(const struct send_queue *queue)
{
    return queue->dropped;
}
