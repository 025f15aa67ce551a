#include "server/net/grpc/grpc_client.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "proto/limits/rpc.h"
#include "server/base/err.h"
#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/net/address.h"
#include "server/net/grpc/http2_link.h"

/*
 * A call is finished when its result is known, notified when done() has been called, and gone when
 * its exchange has ended. It is freed once it is notified and gone. HTTP/2 callbacks only finish
 * calls; client_notify() calls done(), in which the owner may do anything.
 */

struct call {
    struct http2_exchange exchange; /* Must be first: http2 has a pointer to it. */
    struct list link;               /* In client.calls. */
    struct list finished_link;
    struct grpc_client *client;
    grpc_called_fn *done;
    void *context;
    uint64_t deadline_ms; /* UINT64_MAX if there is none. */

    int http_status;
    bool is_grpc;
    bool has_status;
    enum grpc_status received_status; /* grpc-status, if has_status. */
    struct buffer received_text;
    struct grpc_message message;

    bool is_finished;
    bool is_notified;
    enum grpc_status status;
    struct buffer text;
};

struct grpc_client {
    struct grpc_client_config config;
    uv_loop_t *loop;
    struct http2 *http2;
    struct http2_link *io;
    char authority[ADDRESS_TEXT];
    const char *scheme;
    struct list calls;
    struct list finished; /* Calls that are finished but not yet notified. */
    bool is_ended;        /* The connection has ended. */
    bool is_closing;
};

static struct call *call_of(struct http2_exchange *exchange)
{
    return list_entry(exchange, struct call, exchange);
}

static void call_release(struct call *call)
{
    if (!call->is_notified || call->exchange.session)
        return;
    list_remove(&call->link);
    must(list_is_empty(&call->finished_link));
    buffer_fini(&call->received_text);
    buffer_fini(&call->text);
    grpc_message_fini(&call->message);
    free(call);
}

static void call_finish(struct call *call, enum grpc_status status, const char *text)
{
    if (call->is_finished)
        return;
    call->is_finished = true;
    call->deadline_ms = UINT64_MAX;
    call->status = status;
    buffer_append_text(&call->text, text);
    list_append(&call->client->finished, &call->finished_link);
}

/* Finish a call, and cancel it at the server. */
static void call_abandon(struct call *call, enum grpc_status status, const char *text)
{
    call_finish(call, status, text);
    http2_cancel(&call->exchange);
}

static bool bytes_equal_text(struct bytes bytes, const char *text)
{
    return bytes.len == strlen(text) && memcmp(bytes.base, text, bytes.len) == 0;
}

/* Parse an HTTP status, which nghttp2 has checked. */
static int three_digits(struct bytes value)
{
    const uint8_t *digits = value.base;
    int number = 0;

    for (size_t i = 0; i < value.len && i < 3; i++)
        number = number * 10 + (digits[i] - '0');
    return number;
}

static void response_field(struct http2_exchange *exchange, struct bytes name, struct bytes value)
{
    struct call *call = call_of(exchange);

    if (bytes_equal_text(name, ":status")) {
        call->http_status = three_digits(value);
    } else if (bytes_equal_text(name, "content-type")) {
        call->is_grpc = grpc_content_type_is_supported(value);
    } else if (bytes_equal_text(name, "grpc-status")) {
        call->has_status = true;
        call->received_status = grpc_status_parse(value);
    } else if (bytes_equal_text(name, "grpc-message")) {
        buffer_clear(&call->received_text);
        grpc_text_decode(&call->received_text, value);
    }
}

static void response_fields_ended(struct http2_exchange *exchange)
{
    struct call *call = call_of(exchange);
    scope(buffer_fini) struct buffer text = {0};

    if (exchange->fields_bytes > HTTP2_FIELDS_BYTES) {
        call_abandon(call, GRPC_RESOURCE_EXHAUSTED, "header fields are too large");
    } else if (!call->has_status && (call->http_status != 200 || !call->is_grpc)) {
        buffer_append_format(&text, "the server does not speak gRPC: HTTP status %d",
                             call->http_status);
        call_abandon(call, grpc_status_from_http(call->http_status), buffer_text(&text));
    }
}

static void response_body(struct http2_exchange *exchange, struct bytes bytes)
{
    struct call *call = call_of(exchange);

    if (call->is_finished)
        return;
    switch (grpc_message_feed(&call->message, bytes)) {
    case GRPC_MESSAGE_COMPRESSED:
        call_abandon(call, GRPC_INTERNAL, "the response is compressed, which was not requested");
        break;
    case GRPC_MESSAGE_TOO_LARGE:
        call_abandon(call, GRPC_RESOURCE_EXHAUSTED, "the response is too large");
        break;
    case GRPC_MESSAGE_SECOND:
        call_abandon(call, GRPC_INTERNAL, "the response has more than one message");
        break;
    default:
        break;
    }
}

/* Determine the result of a complete response. */
static void response_ended(struct http2_exchange *exchange)
{
    struct call *call = call_of(exchange);
    struct bytes message;

    if (!call->has_status)
        call_finish(call, GRPC_INTERNAL, "the response has no status");
    else if (call->received_status != GRPC_OK)
        call_finish(call, call->received_status, buffer_text(&call->received_text));
    else if (!grpc_message_is_complete(&call->message, &message))
        call_finish(call, GRPC_INTERNAL, "the response has no complete message");
    else
        call_finish(call, GRPC_OK, "");
}

static void response_gone(struct http2_exchange *exchange, uint32_t error_code)
{
    struct call *call = call_of(exchange);

    if (http2_is_goaway(call->client->http2))
        call_finish(call, GRPC_UNAVAILABLE, "the server is going away");
    else
        call_finish(call, grpc_status_from_reset(error_code), "the server reset the call");
    call_release(call);
}

static void call_notify(struct call *call)
{
    struct bytes reply = {NULL, 0};

    list_remove(&call->finished_link);
    if (call->status == GRPC_OK)
        must(grpc_message_is_complete(&call->message, &reply));
    call->done(call->context, call->status, buffer_text(&call->text), reply);
    /* Set this only now: done() may close the client, which frees notified calls. */
    call->is_notified = true;
    call_release(call);
}

/* Call done() for all finished calls. Calls that finish meanwhile wait for the next time, as do all
 * remaining ones if the owner closes the client. */
static void client_notify(struct grpc_client *client)
{
    struct list batch;

    list_init(&batch);
    list_splice(&batch, &client->finished);
    list_each (link, &batch) {
        if (client->is_closing)
            break;
        call_notify(list_entry(link, struct call, finished_link));
    }
    list_splice(&batch, &client->finished);
    list_splice(&client->finished, &batch);
}

static void expire_calls(struct grpc_client *client)
{
    list_each (link, &client->calls) {
        struct call *call = list_entry(link, struct call, link);

        if (call->deadline_ms <= http2_link_time(client->io))
            call_abandon(call, GRPC_DEADLINE_EXCEEDED, "the call timed out");
    }
}

/* Wake up at the earliest deadline, or immediately if a finished call waits for its done(). */
static void set_wake(struct grpc_client *client)
{
    uint64_t at_ms = list_is_empty(&client->finished) ? UINT64_MAX : 0;

    list_each (link, &client->calls)
        at_ms = MIN(at_ms, list_entry(link, struct call, link)->deadline_ms);
    http2_link_wake(client->io, at_ms);
}

static void on_progress(void *context)
{
    struct grpc_client *client = context;

    expire_calls(client);
    client_notify(client);
    if (client->is_closing)
        return;
    if (http2_has_next(client->http2))
        http2_link_send(client->io);
    set_wake(client);
}

static void finish_all(struct grpc_client *client, enum grpc_status status, const char *text)
{
    list_each (link, &client->calls)
        call_finish(list_entry(link, struct call, link), status, text);
}

static enum grpc_status status_of(int reason)
{
    if (reason == -EACCES)
        return GRPC_UNAUTHENTICATED;
    return reason == -EBUSY ? GRPC_RESOURCE_EXHAUSTED : GRPC_UNAVAILABLE;
}

static void client_ended(void *context, int reason)
{
    struct grpc_client *client = context;
    scope(buffer_fini) struct buffer text = {0};
    char error[TLS_REASON];

    client->is_ended = true;
    snprintf(error, sizeof error, "%s", http2_link_error(client->io, reason));
    buffer_append_format(&text, "connection to %s: %s", client->authority, error);
    finish_all(client, status_of(reason), buffer_text(&text));
    client_notify(client);
    if (!client->is_closing && client->config.closed)
        client->config.closed(client->config.context, reason, error);
}

static void client_closed(void *context)
{
    struct grpc_client *client = context;

    list_each (link, &client->finished)
        call_notify(list_entry(link, struct call, finished_link));
    http2_free(client->http2);
    must(list_is_empty(&client->calls));
    free(client);
}

int grpc_client_open(uv_loop_t *loop, const struct grpc_client_config *config,
                     struct grpc_client **out)
{
    struct grpc_client *client = mem_new(struct grpc_client);
    const struct http2_owner http2_owner = {.field = response_field,
                                            .fields_ended = response_fields_ended,
                                            .body = response_body,
                                            .ended = response_ended,
                                            .gone = response_gone,
                                            .context = client};
    struct http2_link_config link = {
        .keepalive_ms = config->keepalive_ms > 0 ? config->keepalive_ms : GRPC_CLIENT_KEEPALIVE_MS,
        .owner = {.on_progress = on_progress, .ended = client_ended, .context = client}};
    const struct stream_connect_config stream = {.to = &config->to,
                                                 .source = config->source,
                                                 .timeout_ms = config->connect_timeout_ms,
                                                 .handshake_ms = config->handshake_ms,
                                                 .tls = config->tls};
    int r;

    client->config = *config;
    client->config.source = NULL; /* This and the next field are borrowed during this call only. */
    client->config.tls = NULL;
    client->scheme = config->tls ? "https" : "http";
    client->loop = loop;
    list_init(&client->calls);
    list_init(&client->finished);
    address_format(&config->to, client->authority);
    link.session = client->http2 = http2_new(false, &http2_owner);
    r = http2_link_connect(loop, &link, &stream, &client->io);
    if (r < 0) {
        http2_free(client->http2);
        free(client);
        return err_up(r);
    }
    *out = client;
    return 0;
}

static int call_send(struct call *call, const char *path, struct bytes message, uint64_t timeout_ms)
{
    struct grpc_client *client = call->client;
    scope(buffer_fini) struct buffer body = {0};
    char timeout[GRPC_TIMEOUT_TEXT];
    struct http2_field fields[8] = {
        {":method", "POST"},
        {":scheme", client->scheme},
        {":path", path},
        {":authority", client->authority},
        {"te", "trailers"},
        {"content-type", "application/grpc+proto"},
        {"user-agent", "cais/" CAIS_VERSION},
    };

    if (timeout_ms > 0) {
        grpc_timeout_format(timeout_ms, timeout);
        fields[7] = (struct http2_field){"grpc-timeout", timeout};
    }
    grpc_message_append(&body, message);
    return err_up(
        http2_request(client->http2, &call->exchange, fields, timeout_ms > 0 ? 8 : 7, &body));
}

static struct call *call_new(struct grpc_client *client, grpc_called_fn *done, void *context)
{
    struct call *call = mem_new(struct call);

    call->client = client;
    call->done = done;
    call->context = context;
    call->deadline_ms = UINT64_MAX;
    list_init(&call->finished_link);
    list_append(&client->calls, &call->link);
    return call;
}

void grpc_client_call(struct grpc_client *client, const char *path, struct bytes message,
                      uint64_t timeout_ms, grpc_called_fn *done, void *context)
{
    struct call *call = call_new(client, done, context);

    must(!client->is_closing);
    uv_update_time(client->loop); /* This iteration may already have taken a long time. */
    if (client->is_ended)
        call_finish(call, GRPC_UNAVAILABLE, "the connection has ended");
    else if (message.len > LIMIT_RPC_BYTES)
        call_finish(call, GRPC_RESOURCE_EXHAUSTED, "message is too large");
    else if (call_send(call, path, message, timeout_ms) < 0)
        call_finish(call, GRPC_UNAVAILABLE, "the server is going away");

    if (!call->is_finished) {
        http2_link_send(client->io);
        if (timeout_ms > 0)
            call->deadline_ms = uv_now(client->loop) + timeout_ms;
    }
    set_wake(client);
}

void grpc_client_set_keepalive(struct grpc_client *client, uint64_t keepalive_ms)
{
    http2_link_set_keepalive(client->io, keepalive_ms);
}

void grpc_client_close(struct grpc_client *client)
{
    must(!client->is_closing);
    client->is_closing = true;
    finish_all(client, GRPC_CANCELLED, "the client was closed");
    http2_link_close(client->io, client_closed, client);
}
