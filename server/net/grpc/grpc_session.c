#include "server/net/grpc/grpc_session.h"

#include <stdlib.h>
#include <string.h>

#include "proto/limits/rpc.h"
#include "server/base/mem.h"
#include "server/base/must.h"

/*
 * A call:
 *
 *   RECEIVING ──complete──> READY ──called()──> HELD ──reply, fail──> ANSWERED
 *       └─────────────────refused, overdue───────┴──────────────────────^
 *
 * It is freed when its exchange is gone and the owner has ended it. A held call whose exchange is
 * gone, or that has timed out, only waits for the owner to end it.
 */

enum call_state { CALL_RECEIVING, CALL_READY, CALL_HELD, CALL_ANSWERED };

enum {
    /* Max calls that the owner holds per connection. A client may reset calls and make new ones
     * while the owner still works on the old ones. */
    CALLS_MAX = 4 * LIMIT_RPC_STREAMS,
};

struct grpc_call {
    struct http2_exchange exchange; /* Must be first: http2 has a pointer to it. */
    struct list link;               /* In session.calls. */
    struct list ready_link;
    struct grpc_session *session; /* NULL once the connection is closed. */
    enum call_state state;
    bool is_held; /* The owner must end it, whatever the state. */
    bool is_post;
    bool is_grpc;
    bool is_bad; /* A header field is invalid. */
    char *path;
    struct grpc_message message;
    uint64_t timeout_ms; /* From grpc-timeout; 0 if there is none. */
    /* If nonzero, the next grpc_session_process() sets deadline_ms this far ahead. */
    uint64_t wait_ms;
    uint64_t deadline_ms; /* UINT64_MAX if there is none. */
};

struct grpc_session {
    struct grpc_session_owner owner;
    struct http2 *http2;
    struct list calls;
    struct list ready;
    size_t held;      /* Calls with is_held. */
    uint64_t next_ms; /* No later than the earliest deadline; 0 if a call has a wait_ms. */
    bool is_stopped;
};

static const struct http2_field answer_fields[] = {
    {":status", "200"},
    {"content-type", "application/grpc"},
};
static const struct http2_field answer_trailers[] = {{"grpc-status", "0"}};

static struct grpc_call *call_of(struct http2_exchange *exchange)
{
    return list_entry(exchange, struct grpc_call, exchange);
}

static void call_free(struct grpc_call *call)
{
    list_remove(&call->link);
    list_remove(&call->ready_link);
    grpc_message_fini(&call->message);
    free(call->path);
    free(call);
}

static bool is_exchange_gone(const struct grpc_call *call)
{
    return !call->exchange.session;
}

/* Set a deadline relative to the next grpc_session_process(), which knows the time. */
static void set_deadline(struct grpc_call *call, uint64_t wait_ms)
{
    call->wait_ms = wait_ms;
    call->deadline_ms = UINT64_MAX;
    call->session->next_ms = 0;
}

static void clear_deadline(struct grpc_call *call)
{
    call->wait_ms = 0;
    call->deadline_ms = UINT64_MAX;
}

/* Mark the call as answered. The client still has to read the response. */
static void set_answered(struct grpc_call *call)
{
    list_remove(&call->ready_link);
    call->state = CALL_ANSWERED;
    grpc_message_fini(&call->message);
    set_deadline(call, GRPC_IO_TIMEOUT_MS);
}

/* Answer a non-gRPC request with an HTTP status. */
static void answer_http(struct grpc_call *call, const char *status)
{
    const struct http2_field fields[] = {{":status", status}};

    http2_respond(&call->exchange, fields, 1);
    set_answered(call);
}

/* Answer with a status and no message ("Trailers-Only"). */
static void answer_status(struct grpc_call *call, enum grpc_status status, const char *text)
{
    scope(buffer_fini) struct buffer message = {0};
    char number[4] = {(char)('0' + status / 10), (char)('0' + status % 10), '\0'};
    struct http2_field fields[4] = {answer_fields[0], answer_fields[1]};

    must(status > GRPC_OK && status <= GRPC_UNAUTHENTICATED);
    grpc_text_encode(&message, text);
    fields[2] = (struct http2_field){"grpc-status", status < 10 ? number + 1 : number};
    fields[3] = (struct http2_field){"grpc-message", buffer_text(&message)};
    http2_respond(&call->exchange, fields, 4);
    set_answered(call);
}

static struct http2_exchange *call_begun(void *context)
{
    struct grpc_session *session = context;
    struct grpc_call *call = mem_new(struct grpc_call);

    call->session = session;
    list_init(&call->ready_link);
    list_append(&session->calls, &call->link);
    set_deadline(call, GRPC_IO_TIMEOUT_MS);
    return &call->exchange;
}

static bool bytes_equal_text(struct bytes bytes, const char *text)
{
    return bytes.len == strlen(text) && memcmp(bytes.base, text, bytes.len) == 0;
}

static void call_field(struct http2_exchange *exchange, struct bytes name, struct bytes value)
{
    struct grpc_call *call = call_of(exchange);

    if (call->state != CALL_RECEIVING)
        return;
    if (bytes_equal_text(name, ":method"))
        call->is_post = bytes_equal_text(value, "POST");
    else if (bytes_equal_text(name, "content-type"))
        call->is_grpc = grpc_content_type_is_supported(value);
    else if (bytes_equal_text(name, "grpc-timeout"))
        call->is_bad |= !grpc_timeout_parse(value, &call->timeout_ms) || call->timeout_ms == 0;
    else if (bytes_equal_text(name, ":path") && !call->path)
        call->path = mem_format("%.*s", (int)value.len, (const char *)value.base);
}

static void call_fields_ended(struct http2_exchange *exchange)
{
    struct grpc_call *call = call_of(exchange);

    if (call->state != CALL_RECEIVING)
        return;
    if (exchange->fields_bytes > HTTP2_FIELDS_BYTES)
        answer_status(call, GRPC_RESOURCE_EXHAUSTED, "header fields are too large");
    else if (!call->is_post || !call->path)
        answer_http(call, "405");
    else if (!call->is_grpc)
        answer_http(call, "415");
    else if (call->is_bad)
        answer_status(call, GRPC_INTERNAL, "grpc-timeout must be a positive duration");
}

static void call_body(struct http2_exchange *exchange, struct bytes bytes)
{
    struct grpc_call *call = call_of(exchange);

    if (call->state != CALL_RECEIVING)
        return;
    switch (grpc_message_feed(&call->message, bytes)) {
    case GRPC_MESSAGE_COMPRESSED:
        answer_status(call, GRPC_UNIMPLEMENTED, "compressed messages are not supported");
        break;
    case GRPC_MESSAGE_TOO_LARGE:
        answer_status(call, GRPC_RESOURCE_EXHAUSTED, "message is too large");
        break;
    case GRPC_MESSAGE_SECOND:
        answer_status(call, GRPC_UNIMPLEMENTED, "only unary calls are supported");
        break;
    default:
        break;
    }
}

static void call_ended(struct http2_exchange *exchange)
{
    struct grpc_call *call = call_of(exchange);
    struct bytes message;

    if (call->state != CALL_RECEIVING)
        return;
    if (!grpc_message_is_complete(&call->message, &message)) {
        answer_status(call, GRPC_INTERNAL, "the request ended before its message");
        return;
    }
    call->state = CALL_READY;
    clear_deadline(call); /* The next grpc_session_process() delivers it. */
    list_append(&call->session->ready, &call->ready_link);
}

static void call_gone(struct http2_exchange *exchange, uint32_t error_code)
{
    struct grpc_call *call = call_of(exchange);

    (void)error_code;
    clear_deadline(call);
    list_remove(&call->ready_link);
    if (!call->is_held)
        call_free(call);
}

struct grpc_session *grpc_session_new(const struct grpc_session_owner *owner)
{
    struct grpc_session *session = mem_new(struct grpc_session);
    const struct http2_owner http2_owner = {.begun = call_begun,
                                            .field = call_field,
                                            .fields_ended = call_fields_ended,
                                            .body = call_body,
                                            .ended = call_ended,
                                            .gone = call_gone,
                                            .context = session};

    session->owner = *owner;
    list_init(&session->calls);
    list_init(&session->ready);
    session->next_ms = UINT64_MAX;
    session->http2 = http2_new(true, &http2_owner);
    return session;
}

void grpc_session_free(struct grpc_session *session)
{
    if (!session)
        return;
    http2_free(session->http2);
    list_each (link, &session->calls) {
        struct grpc_call *call = list_entry(link, struct grpc_call, link);

        must(call->is_held);
        list_remove(&call->link);
        call->session = NULL;
    }
    free(session);
}

struct http2 *grpc_session_http2(struct grpc_session *session)
{
    return session->http2;
}

void grpc_session_stop(struct grpc_session *session)
{
    session->is_stopped = true;
}

static void call_overdue(struct grpc_call *call)
{
    if (call->state == CALL_READY || call->state == CALL_HELD) {
        answer_status(call, GRPC_DEADLINE_EXCEEDED, "the call timed out");
        return;
    }
    clear_deadline(call); /* The client was too slow to send or to read. */
    http2_cancel(&call->exchange);
}

/* This is the only place that compares with the clock. */
static void enforce_deadlines(struct grpc_session *session, uint64_t now_ms)
{
    uint64_t next_ms = UINT64_MAX;

    if (now_ms < session->next_ms)
        return;
    list_each (link, &session->calls) {
        struct grpc_call *call = list_entry(link, struct grpc_call, link);

        if (call->deadline_ms <= now_ms)
            call_overdue(call);
        if (call->wait_ms > 0) {
            call->deadline_ms = now_ms + call->wait_ms;
            call->wait_ms = 0;
        }
        if (call->deadline_ms < next_ms)
            next_ms = call->deadline_ms;
    }
    session->next_ms = next_ms;
}

static void deliver_call(struct grpc_session *session, struct grpc_call *call)
{
    struct grpc_message message = call->message;
    struct bytes bytes;

    must(grpc_message_is_complete(&message, &bytes));
    call->message = (struct grpc_message){0};
    call->state = CALL_HELD;
    call->is_held = true;
    session->held++;
    if (call->timeout_ms > 0)
        set_deadline(call, call->timeout_ms);
    session->owner.called(session->owner.context, call, call->path, bytes);
    grpc_message_fini(&message);
}

uint64_t grpc_session_process(struct grpc_session *session, uint64_t now_ms)
{
    while (!session->is_stopped && !list_is_empty(&session->ready)) {
        struct grpc_call *call = list_entry(session->ready.next, struct grpc_call, ready_link);

        list_remove(&call->ready_link);
        if (session->held >= CALLS_MAX)
            answer_status(call, GRPC_RESOURCE_EXHAUSTED, "too many calls are in progress");
        else
            deliver_call(session, call);
    }
    enforce_deadlines(session, now_ms);
    return session->next_ms;
}

const struct identity *grpc_call_peer(const struct grpc_call *call)
{
    const struct grpc_session_owner *owner = &call->session->owner;

    return owner->peer ? owner->peer(owner->context) : NULL;
}

/* Take a call back from the owner. Return whether the client is still waiting; otherwise the call
 * may have been freed. */
static bool release_call(struct grpc_call *call)
{
    must(call->is_held);
    call->is_held = false;
    if (call->session)
        call->session->held--;
    if (!is_exchange_gone(call))
        return call->state == CALL_HELD;
    call_free(call);
    return false;
}

void grpc_reply(struct grpc_call *call, struct bytes message)
{
    struct buffer body = {0};

    if (message.len > LIMIT_RPC_BYTES) {
        grpc_fail(call, GRPC_RESOURCE_EXHAUSTED, "the response is too large");
        return;
    }
    if (!release_call(call))
        return;
    grpc_message_append(&body, message);
    http2_respond_body(&call->exchange, answer_fields, 2, &body, answer_trailers, 1);
    set_answered(call);
    call->session->owner.answered(call->session->owner.context);
}

void grpc_fail(struct grpc_call *call, enum grpc_status status, const char *text)
{
    must(status != GRPC_OK);
    if (!release_call(call))
        return;
    answer_status(call, status, text);
    call->session->owner.answered(call->session->owner.context);
}

bool grpc_call_is_gone(const struct grpc_call *call)
{
    must(call->is_held);
    return is_exchange_gone(call) || call->state == CALL_ANSWERED;
}
