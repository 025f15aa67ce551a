/* The client side of a relay, which runs on the thread of the client's connection. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/manager/http/proxy/upstream_internal.h"

enum {
    RESUME_BYTES = RELAY_FLOW_BYTES / 2,
    RESPONSE_BLOCK_BYTES = 64 << 10,
    PIPE_BLOCK_BYTES = 16 << 10
};

/* ---- lifecycle */

static void free_all(struct relay *relay)
{
    struct upstream *upstream = relay->upstream;

    upstream->curl->slist_free_all(relay->headers);
    free(relay->method);
    free(relay->url);
    free(relay->failure);
    ring_fini(&relay->up);
    ring_fini(&relay->down);
    buffer_fini(&relay->response_headers);
    pthread_mutex_destroy(&relay->lock);
    free(relay);

    pthread_mutex_lock(&upstream->lock);
    upstream->relay_count--;
    pthread_mutex_unlock(&upstream->lock);
}

void relay_release(struct relay *relay)
{
    if (atomic_fetch_sub(&relay->references, 1) == 1)
        free_all(relay);
}

/* libcurl needs "Name;" for a header with an empty value; "Name:" suppresses one of its default
 * headers. */
static void add_header(struct relay *relay, struct bytes header)
{
    scope(buffer_fini) struct buffer line = {0};

    buffer_append(&line, header.base, header.len);
    while (line.len > 0 && line.base[line.len - 1] == ' ')
        line.len--;
    if (line.len > 0 && line.base[line.len - 1] == ':')
        line.base[line.len - 1] = ';';
    relay->headers = relay->upstream->curl->slist_append(relay->headers, buffer_text(&line));
    mem_must_have(relay->headers);
}

static struct relay *relay_new(struct upstream *upstream, const struct relay_request *request)
{
    static const char *const unwanted[] = {"Expect:", "Accept:"}; /* libcurl would add them. */
    struct relay *relay = mem_new(struct relay);

    relay->upstream = upstream;
    relay->method = mem_string(request->method);
    relay->url = mem_string(request->url);
    relay->length = request->length;
    relay->is_serial = request->is_serial;
    relay->response_length = -1;
    atomic_init(&relay->references, 2);
    list_init(&relay->link);
    list_init(&relay->pending_link);
    must_succeed(pthread_mutex_init(&relay->lock, NULL));
    for (size_t i = 0; i < sizeof unwanted / sizeof *unwanted; i++)
        relay->headers = relay->upstream->curl->slist_append(relay->headers, unwanted[i]);
    for (size_t i = 0; i < request->header_count; i++)
        add_header(relay, request->headers[i]);
    return relay;
}

struct relay *relay_begin(struct upstream *upstream, struct MHD_Connection *connection,
                          const struct relay_request *request)
{
    struct relay *relay = NULL;

    pthread_mutex_lock(&upstream->lock);
    if (!upstream->stopping && upstream->relay_count < UPSTREAM_RELAYS_MAX) {
        upstream->relay_count++;
        relay = relay_new(upstream, request);
        relay->connection = connection;
        list_append(&upstream->pending, &relay->pending_link);
    }
    pthread_mutex_unlock(&upstream->lock);
    if (relay)
        upstream->curl->multi_wakeup(upstream->multi);
    return relay;
}

/* Return whether each side has received all of the other's data. A server may respond before the
 * end of the body and still wait for the rest. */
static bool is_complete(const struct relay *relay)
{
    return relay->is_finished ||
           (relay->up_ended && relay->is_answered && relay->response_length >= 0 &&
            relay->delivered >= (uint64_t)relay->response_length);
}

/* Make libcurl abort the transfer, unless it is about to complete, in which case the connection can
 * be reused. */
static void drop(struct relay *relay)
{
    pthread_mutex_lock(&relay->lock);
    if (!is_complete(relay)) {
        relay->is_dropped = true;
        upstream_notify(relay);
    }
    pthread_mutex_unlock(&relay->lock);
}

void relay_free(struct relay *relay)
{
    if (!relay)
        return;
    must(relay->wait == CLIENT_NOT_WAITING);
    drop(relay);
    relay_release(relay);
}

void relay_abort(struct relay *relay)
{
    drop(relay);
}

/* ---- waiting (with the lock held) */

static bool is_ready(const struct relay *relay, enum client_wait wait)
{
    switch (wait) {
    case CLIENT_WAITS_FOR_SPACE:
        return relay->is_finished || ring_space(&relay->up) >= RESUME_BYTES;
    case CLIENT_WAITS_FOR_HEADERS:
        return relay->is_finished || relay->is_answered;
    case CLIENT_WAITS_FOR_BODY:
        return relay->is_finished || relay->down.len > 0;
    case CLIENT_NOT_WAITING:
        break;
    }
    return false;
}

void relay_wake(struct relay *relay)
{
    if (!is_ready(relay, relay->wait))
        return;
    relay->wait = CLIENT_NOT_WAITING;
    MHD_resume_connection(relay->connection);
}

static void suspend(struct relay *relay, enum client_wait wait)
{
    relay->wait = wait;
    MHD_suspend_connection(relay->connection);
}

/* ---- request body */

bool relay_space(struct relay *relay, size_t *out)
{
    bool can_continue = true;

    pthread_mutex_lock(&relay->lock);
    *out = relay->is_finished ? RELAY_FLOW_BYTES : ring_space(&relay->up);
    if (relay->is_finished)
        can_continue = relay->discarded < RELAY_DISCARD_BYTES;
    else if (*out == 0)
        suspend(relay, CLIENT_WAITS_FOR_SPACE);
    pthread_mutex_unlock(&relay->lock);
    return can_continue;
}

void relay_put(struct relay *relay, const void *data, size_t len)
{
    pthread_mutex_lock(&relay->lock);
    if (relay->is_finished)
        relay->discarded += len;
    else {
        ring_put(&relay->up, data, len);
        if (relay->up_paused)
            upstream_notify(relay);
    }
    pthread_mutex_unlock(&relay->lock);
}

/* Suspend if part of the data does not fit: libmicrohttpd delivers the remainder again only after a
 * suspension. */
enum MHD_Result relay_write(struct relay *relay, const char *data, size_t *len)
{
    size_t room;

    while (*len > 0) {
        if (!relay_space(relay, &room))
            return MHD_NO;
        if (room == 0)
            return MHD_YES;
        room = room < *len ? room : *len;
        relay_put(relay, data, room);
        data += room;
        *len -= room;
    }
    return MHD_YES;
}

void relay_end_body(struct relay *relay)
{
    pthread_mutex_lock(&relay->lock);
    if (!relay->up_ended && !relay->is_finished) {
        relay->up_ended = true;
        upstream_notify(relay);
    }
    pthread_mutex_unlock(&relay->lock);
}

/* ---- response */

enum relay_state relay_await(struct relay *relay)
{
    enum relay_state state = RELAY_WAITING;

    pthread_mutex_lock(&relay->lock);
    if (relay->is_answered)
        state = RELAY_ANSWERED;
    else if (relay->is_finished)
        state = RELAY_FAILED;
    else
        suspend(relay, CLIENT_WAITS_FOR_HEADERS);
    pthread_mutex_unlock(&relay->lock);
    return state;
}

unsigned relay_status(const struct relay *relay)
{
    return relay->status;
}

int64_t relay_response_length(const struct relay *relay)
{
    return relay->response_length;
}

const char *relay_failure(const struct relay *relay)
{
    return relay->failure ? relay->failure : "the server has not answered";
}

void relay_store_header(struct relay *relay, const char *line, size_t len)
{
    const char *colon = memchr(line, ':', len);
    size_t name = colon ? (size_t)(colon - line) : 0;
    size_t value = name + 1;

    if (!colon || memchr(line, '\0', len))
        return;
    while (value < len && (line[value] == ' ' || line[value] == '\t'))
        value++;
    buffer_append(&relay->response_headers, line, name);
    buffer_append(&relay->response_headers, "", 1);
    buffer_append(&relay->response_headers, line + value, len - value);
    buffer_append(&relay->response_headers, "", 1);
}

/* Return the header name after `name` (the first if `name` is NULL), or NULL at the end. */
static const char *next_header(const struct relay *relay, const char *name, const char **out_value)
{
    const char *first = (const char *)relay->response_headers.base, *next = first;

    if (name) {
        next = name + strlen(name) + 1;
        next += strlen(next) + 1;
    }
    if (!next || next >= first + relay->response_headers.len)
        return NULL;
    *out_value = next + strlen(next) + 1;
    return next;
}

const char *relay_header(const struct relay *relay, const char *name)
{
    const char *value = NULL;
    const char *at = NULL;

    while ((at = next_header(relay, at, &value)))
        if (strcasecmp(at, name) == 0)
            return value;
    return NULL;
}

/* Hop-by-hop headers (RFC 9110, 7.6.1), plus Content-Length, which libmicrohttpd sets. */
static bool is_hop_by_hop(const char *name)
{
    static const char *const names[] = {
        "Connection", "Keep-Alive", "Proxy-Authenticate", "Proxy-Connection", "TE",
        "Trailer",    "Upgrade",    "Transfer-Encoding",  "Content-Length"};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strcasecmp(name, names[i]) == 0)
            return true;
    return false;
}

static void copy_headers(const struct relay *relay, relay_filter *filter, void *context,
                         struct MHD_Response *response)
{
    const char *value = NULL;

    for (const char *name = NULL; (name = next_header(relay, name, &value));) {
        scope(buffer_fini) struct buffer replacement = {0};

        if (is_hop_by_hop(name) || (filter && !filter(context, name, value, &replacement)))
            continue;
        MHD_add_response_header(response, name,
                                replacement.len ? buffer_text(&replacement) : value);
    }
}

/* Called when libmicrohttpd wants more of the response body. */
static ssize_t read_response(void *context, uint64_t position, char *out, size_t max_len)
{
    struct relay *relay = context;
    ssize_t len;

    (void)position;
    pthread_mutex_lock(&relay->lock);
    len = (ssize_t)ring_take(&relay->down, out, max_len);
    relay->delivered += (uint64_t)len;
    if (relay->down_paused && ring_space(&relay->down) >= RESUME_BYTES)
        upstream_notify(relay);
    if (len == 0 && relay->is_finished)
        len = relay->failure ? MHD_CONTENT_READER_END_WITH_ERROR : MHD_CONTENT_READER_END_OF_STREAM;
    else if (len == 0)
        suspend(relay, CLIENT_WAITS_FOR_BODY);
    pthread_mutex_unlock(&relay->lock);
    return len;
}

enum relay_state relay_await_body(struct relay *relay, size_t max_bytes, struct buffer *out)
{
    char block[4096];
    ssize_t len;

    while ((len = read_response(relay, 0, block, sizeof block)) > 0 && out->len < max_bytes)
        buffer_append(out, block, (size_t)len);
    if (len == 0)
        return RELAY_WAITING;
    return len == MHD_CONTENT_READER_END_OF_STREAM ? relay_await(relay) : RELAY_FAILED;
}

enum relay_state relay_pipe(struct relay *from, struct relay *to)
{
    char block[PIPE_BLOCK_BYTES];
    size_t room;

    while (relay_space(to, &room)) {
        ssize_t len;

        if (room == 0)
            return RELAY_WAITING;
        len = read_response(from, 0, block, room < sizeof block ? room : sizeof block);
        if (len == 0)
            return RELAY_WAITING;
        if (len < 0)
            return len == MHD_CONTENT_READER_END_OF_STREAM ? RELAY_ANSWERED : RELAY_FAILED;
        relay_put(to, block, (size_t)len);
    }
    return RELAY_ANSWERED;
}

static void release(void *context)
{
    relay_release(context);
}

/* If the length is unknown, libmicrohttpd 0.9.75 writes a body terminator even for a response
 * without a body. The client must not mistake that for the next response. */
static bool has_body(const struct relay *relay)
{
    return strcmp(relay->method, "HEAD") != 0 && relay->status != MHD_HTTP_NOT_MODIFIED;
}

struct MHD_Response *relay_response(struct relay *relay, relay_filter *filter, void *context)
{
    uint64_t length =
        relay->response_length < 0 ? MHD_SIZE_UNKNOWN : (uint64_t)relay->response_length;
    struct MHD_Response *response;

    if (relay->status == MHD_HTTP_NO_CONTENT)
        length = 0;
    atomic_fetch_add(&relay->references, 1);
    response = MHD_create_response_from_callback(length, RESPONSE_BLOCK_BYTES, read_response, relay,
                                                 release);
    mem_must_have(response);
    copy_headers(relay, filter, context, response);
    if (length == MHD_SIZE_UNKNOWN && !has_body(relay))
        MHD_add_response_header(response, "Connection", "close");
    return response;
}
