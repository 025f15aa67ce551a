#include "server/lab/rehearsal/http_check.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/lab/rehearsal/timeline.h"
#include "server/net/address.h"
#include "server/net/channel_unverified.h"
#include "server/net/response_parser.h"

enum {
    ROUND_MS = 25, /* Timeout of one poll() call. */
    /* Maximum time charged per round; any more means that this thread was stalled. */
    ROUND_MAX_MS = 50,
};

/* The start of a response. The full parser is too strict for users' servers: here the status
 * alone counts, whatever follows it, and lines may end in a bare "\n". */
struct head {
    char bytes[sizeof "HTTP/1.1 200" - 1];
    size_t len;
    bool is_line_empty; /* The current line of an interim response is empty so far. */
};

struct exchange {
    struct http_check_target *target;
    struct channel channel;
    struct head head;
    struct response_parser response; /* Only from an entry. */
};

/* Start connecting. Returns the socket, which the caller closes, or -1 on failure. */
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

/* Return the status code, or 0 if there is none. */
static int status_of(const struct head *head)
{
    return response_status((struct bytes){head->bytes, head->len});
}

/* Parse one byte. An interim response such as 103 ends with an empty line and is followed by the
 * next response. */
static void parse_byte(struct head *head, char byte)
{
    if (head->len < sizeof head->bytes)
        head->bytes[head->len++] = byte;
    else if (byte == '\n' && head->is_line_empty)
        *head = (struct head){0};
    else if (byte != '\r')
        head->is_line_empty = byte == '\n';
}

/* Return whether more data is expected. A response is read to its end, so that servers do not log a
 * broken connection. */
static bool receive(struct exchange *exchange)
{
    struct head *head = &exchange->head;
    scope(buffer_fini) struct buffer bytes = {0};
    int r = channel_receive(&exchange->channel, &bytes);

    for (size_t i = 0;
         i < bytes.len && (head->len < sizeof head->bytes || status_of(head) / 100 == 1); i++)
        parse_byte(head, (char)bytes.base[i]);
    if (r == 0 && exchange->target->entry && exchange->response.head_len == 0)
        (void)response_parser_feed(&exchange->response, bytes.base, bytes.len);
    return r == 0 || r == CHANNEL_WAIT;
}

static void format_request(const struct http_check_target *target, struct buffer *out)
{
    const char *path = target->entry ? target->entry->path : target->path;

    buffer_append_format(out, "GET %s HTTP/1.1\r\n", path && *path ? path : "/");
    if (target->entry)
        entry_append_headers(target->entry, true, out);
    else
        buffer_append_text(out, "Host: service\r\nConnection: close\r\n");
    buffer_append_text(out, "\r\n");
}

/* Send the request once the channel is open. Returns whether input is expected. */
static bool open_and_send(struct exchange *exchange, struct ssl_ctx_st *tls)
{
    struct http_check_target *target = exchange->target;
    bool is_tls = target->entry && target->entry->is_tls;
    scope(buffer_fini) struct buffer request = {0};
    int r = channel_open_unverified(&exchange->channel, is_tls ? tls : NULL,
                                    is_tls ? target->entry->host : "");

    if (r != 0)
        return r == CHANNEL_WAIT;
    if (!target->only_connects)
        format_request(target, &request);
    target->is_connected =
        channel_send(&exchange->channel, (struct bytes){request.base, request.len}, 0) == 0;
    return target->is_connected && !target->only_connects;
}

static void exchange_open(struct exchange *exchange, struct http_check_target *target)
{
    scope(text_free) char *address = target->entry ? entry_address(target->entry) : NULL;

    *exchange = (struct exchange){.target = target,
                                  .channel.fd = dial(address ? address : target->address),
                                  .response = {.accepts_chunks = true, .drops_body = true}};
    target->is_connected = false;
}

static bool is_from_service(const struct exchange *exchange)
{
    const struct service_entry *entry = exchange->target->entry;

    return !entry || !entry->is_http ||
           (exchange->response.head_len > 0 &&
            entry_source_of(entry, &exchange->response) != ENTRY_FROM_ELSEWHERE);
}

/* Set the target's results. */
static void exchange_close(struct exchange *exchange)
{
    struct http_check_target *target = exchange->target;
    int status = status_of(&exchange->head);
    bool counts = is_from_service(exchange);

    target->status = status;
    target->has_timed_out = exchange->channel.fd >= 0;
    target->is_answered =
        target->only_connects ? target->is_connected : counts && status >= 200 && status < 400;
    target->is_server_error = status / 100 == 5 && status != 501;
    target->is_rejected = counts && status >= 400 && !target->is_server_error;
    channel_close(&exchange->channel);
    response_parser_fini(&exchange->response);
}

void http_check(struct http_check_target *targets, size_t count, unsigned timeout_ms)
{
    int64_t left_ms = timeout_ms, now_ms = timeline_now_ms();
    struct pollfd connections[HTTP_CHECK_MAX];
    struct exchange exchanges[HTTP_CHECK_MAX];
    struct ssl_ctx_st *tls = NULL;
    size_t open_count = 0;

    must(count <= HTTP_CHECK_MAX);
    for (size_t i = 0; i < count; i++) {
        if (!tls && targets[i].entry && targets[i].entry->is_tls)
            tls = channel_unverified_new();
        exchange_open(&exchanges[i], &targets[i]);
        connections[i] = (struct pollfd){.fd = exchanges[i].channel.fd, .events = POLLOUT};
        open_count += connections[i].fd >= 0;
    }
    while (open_count > 0 && left_ms > 0) {
        int64_t start_ms = now_ms;
        bool is_any_ready = poll(connections, count, ROUND_MS) > 0;

        for (size_t i = 0; i < count && is_any_ready; i++) {
            if (!connections[i].revents)
                continue;
            connections[i].events = POLLIN;
            if (targets[i].is_connected ? receive(&exchanges[i])
                                        : open_and_send(&exchanges[i], tls))
                continue;
            channel_close(&exchanges[i].channel);
            connections[i].fd = -1;
            open_count--;
        }
        now_ms = timeline_now_ms();
        left_ms -= MIN(now_ms - start_ms, ROUND_MAX_MS);
    }
    for (size_t i = 0; i < count; i++)
        exchange_close(&exchanges[i]);
    channel_unverified_free(tls);
}
