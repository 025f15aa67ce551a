/*
 * Implements broker.h with SQS's JSON protocol over keep-alive HTTP/1.1. The signature is a
 * well-formed dummy, as in tests/bench/load_http.c. A client with a window of one uses no batch
 * operations.
 */
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/net/address.h"
#include "tests/bench/queue/broker.h"

enum { RESPONSE_MAX = 64 << 10, WAIT_S = 20 };

struct broker {
    int fd;
    const char *queue;
    size_t window;
    char host[ADDRESS_TEXT], date[17];
    struct buffer body, request;
    char response[RESPONSE_MAX + 1];
    /* Receipt handles of the last receive; they point into `response`. */
    struct bytes handles[BROKER_BATCH_MAX];
    size_t handle_count;
};

/* ---- HTTP */

static void write_request(struct broker *broker, const char *action)
{
    struct buffer *request = &broker->request;

    buffer_clear(request);
    buffer_append_format(
        request,
        "POST / HTTP/1.1\r\nHost: %s\r\nUser-Agent: cais-bench\r\n"
        "Content-Type: application/x-amz-json-1.0\r\n"
        "X-Amz-Target: AmazonSQS.%s\r\nX-Amz-Date: %s\r\n"
        "Authorization: AWS4-HMAC-SHA256 Credential=bench/%.8s/us-east-1/sqs/aws4_request, "
        "SignedHeaders=content-type;host;x-amz-date;x-amz-target, Signature=%064d\r\n"
        "Content-Length: %zu\r\n\r\n",
        broker->host, action, broker->date, broker->date, 0, broker->body.len);
    buffer_append(request, broker->body.base, broker->body.len);
    if (send(broker->fd, request->base, request->len, MSG_NOSIGNAL) != (ssize_t)request->len)
        broker_fail(action, strerror(errno));
}

/* Return the response body, or NULL while it is incomplete. */
static const char *whole_body(const char *response, size_t len)
{
    static const char name[] = "\r\ncontent-length:";
    const char *end = strstr(response, "\r\n\r\n"), *field = strcasestr(response, name);

    if (!end || !field)
        return NULL;
    end += 4;
    return (size_t)(response + len - end) >= strtoul(field + sizeof name - 1, NULL, 10) ? end
                                                                                        : NULL;
}

/* Send broker->body. Return the response body, which is valid until the next call. */
static const char *call(struct broker *broker, const char *action)
{
    const char *body = NULL;

    write_request(broker, action);
    for (size_t len = 0; !body; body = whole_body(broker->response, len)) {
        ssize_t got = recv(broker->fd, broker->response + len, RESPONSE_MAX - len, 0);

        if (got <= 0)
            broker_fail(action, got < 0 ? strerror(errno) : "the answer is not whole");
        len += (size_t)got;
        broker->response[len] = '\0';
    }
    if (strncmp(broker->response, "HTTP/1.1 200", 12) != 0 || strstr(body, "\"Failed\":[{"))
        broker_fail(action, body);
    return body;
}

/* ---- requests */

static void begin_body(struct broker *broker)
{
    buffer_clear(&broker->body);
    buffer_append_format(&broker->body, "{\"QueueUrl\":\"http://%s/000000000000/%s\",",
                         broker->host, broker->queue);
}

static void append_member(struct buffer *body, const char *name, struct bytes value)
{
    buffer_append_format(body, "\"%s\":\"", name);
    buffer_append(body, value.base, value.len);
    buffer_append_text(body, "\"}");
}

/* Call an operation, or its batch variant, with one value of `member` per message. */
static void call_each(struct broker *broker, const char *action, const char *batch_action,
                      const char *member, const struct bytes *values, size_t count)
{
    begin_body(broker);
    if (broker->window <= 1) {
        append_member(&broker->body, member, values[0]);
        call(broker, action);
        return;
    }
    for (size_t i = 0; i < count; i++) {
        buffer_append_format(&broker->body, "%s{\"Id\":\"%zu\",", i ? "," : "\"Entries\":[", i);
        append_member(&broker->body, member, values[i]);
    }
    buffer_append_text(&broker->body, "]}");
    call(broker, batch_action);
}

void broker_send(struct broker *broker, const char *body, size_t count)
{
    struct bytes bodies[BROKER_BATCH_MAX];

    for (size_t i = 0; i < BROKER_BATCH_MAX; i++)
        bodies[i] = (struct bytes){body, BROKER_MESSAGE_BYTES};
    call_each(broker, "SendMessage", "SendMessageBatch", "MessageBody", bodies, count);
}

size_t broker_receive(struct broker *broker, size_t max_count)
{
    static const char name[] = "\"ReceiptHandle\":\"";
    const char *at;
    size_t count = 0;

    begin_body(broker);
    buffer_append_format(&broker->body, "\"MaxNumberOfMessages\":%zu,\"WaitTimeSeconds\":%d}",
                         max_count, WAIT_S);
    at = call(broker, "ReceiveMessage");
    while (count < max_count && (at = strstr(at, name))) {
        at += sizeof name - 1;
        broker->handles[count++] = (struct bytes){at, strcspn(at, "\"")};
    }
    if (count == 0)
        broker_fail("ReceiveMessage", "a message that was sent has not come");
    broker->handle_count = count;
    return count;
}

void broker_delete(struct broker *broker)
{
    call_each(broker, "DeleteMessage", "DeleteMessageBatch", "ReceiptHandle", broker->handles,
              broker->handle_count);
}

struct broker *broker_open(const struct sockaddr_storage *server, const char *queue, size_t window)
{
    struct broker *broker = mem_new(struct broker);
    const time_t now = time(NULL);
    const int yes = 1;
    struct tm utc;

    broker->queue = queue;
    broker->window = window;
    address_format(server, broker->host);
    strftime(broker->date, sizeof broker->date, "%Y%m%dT%H%M%SZ", gmtime_r(&now, &utc));
    broker->fd = socket(server->ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (broker->fd < 0 || setsockopt(broker->fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes) < 0 ||
        connect(broker->fd, (const struct sockaddr *)server, sizeof *server) < 0)
        broker_fail(broker->host, strerror(errno));
    buffer_append_format(&broker->body, "{\"QueueName\":\"%s\"}", queue);
    call(broker, "CreateQueue");
    return broker;
}
