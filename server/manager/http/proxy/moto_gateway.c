#include "server/manager/http/proxy/moto_gateway.h"

#include <strings.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/manager/guard.h"
#include "server/manager/http/protocol.h"
#include "server/manager/http/proxy/gateway.h"
#include "server/manager/http/proxy/upstream.h"

enum {
    MOTO_BODY_BYTES = 72 << 20, /* Lambda accepts an archive of 50 MiB, in base64. */
    MOTO_HEADERS_MAX = 64,
};

/* The component's state. */
struct moto_link {
    const char *url;
    struct upstream *upstream;
};

/* Stored in exchange->service_state. The body is buffered, because the signature covers it. */
struct forwarded {
    struct relay *relay; /* NULL until the caller is authenticated. */
    size_t sent_bytes;
};

static const struct moto_link *link_of(const struct http_exchange *exchange)
{
    return exchange->settings->states[component_index(&moto_component)];
}

/* ---- which requests */

/* Keep the names in step with server/lab/moto/adapter.py. */
static bool is_missing_bucket_setting(const struct http_exchange *exchange)
{
    static const char *const names[] = {"website",      "replication", "logging",
                                        "notification", "accelerate",  NULL};
    scope(text_free) char *uri = protocol_s3_uri(exchange), *name = NULL;
    const char *end = uri + 1 + strcspn(uri + 1, "/?");

    end += *end == '/';
    if (*end != '?')
        return false;
    name = mem_format("%.*s", (int)strcspn(end + 1, "=&"), end + 1);
    return text_in_list(name, names);
}

static bool matches(const struct http_exchange *exchange)
{
    const char *target;
    struct bytes service;

    if (!link_of(exchange))
        return false;
    target = exchange_header(exchange, "X-Amz-Target");
    if (!protocol_service(exchange, &service)) /* Cognito's users sign in without a key. */
        return target && text_starts_with(target, "AWSCognitoIdentity");
    if (protocol_is_signed_for(exchange, "s3"))
        return *exchange_uri(exchange) == '/' && is_missing_bucket_setting(exchange);
    return !protocol_signed_api(exchange) && !protocol_is_signed_for(exchange, "monitoring") &&
           !(target && api_of_target(target));
}

/* ---- authentication */

struct authentication {
    struct http_exchange *exchange;
    Sts__Session *session;
    Command__Problem *problem;
};

static void authenticate_caller(void *context)
{
    static const struct api_definition plain = {.service = "moto"};
    static const struct api_definition like_s3 = {.service = "moto", .has_header_parameters = true};
    static const struct operation operations[] = {
        {.api = &plain, .name = "this operation", .kind = OPERATION_CHANGES, .open = true},
        {.api = &like_s3, .name = "this operation", .kind = OPERATION_CHANGES},
    };
    struct authentication *check = context;
    struct caller caller = {0};

    check->exchange->operation = &operations[protocol_is_signed_for(check->exchange, "s3")];
    check->problem = caller_problem(check->exchange, &caller, &check->session, NULL);
}

/* Return whether the caller is authenticated. If not, a response was sent. */
static bool is_authenticated(struct http_exchange *exchange, enum MHD_Result *out_result)
{
    struct authentication check = {.exchange = exchange};
    bool has_run = guard_run("moto", authenticate_caller, &check);

    exchange->operation = NULL;
    if (!has_run) {
        *out_result = answer_internal_error(exchange);
        return false;
    }
    session_free(check.session);
    if (!check.problem)
        return true;
    *out_result = answer_problem(exchange, check.problem);
    problem_free(check.problem);
    return false;
}

/* ---- the exchange */

static enum MHD_Result begin(struct http_exchange *exchange)
{
    exchange->protocol = protocol_detect(exchange);
    exchange->service_state = mem_new(struct forwarded);
    return MHD_YES;
}

static enum MHD_Result on_body(struct http_exchange *exchange, const char *data, size_t *len)
{
    if (exchange->body.len + *len > MOTO_BODY_BYTES)
        return answer_http(exchange, MHD_HTTP_CONTENT_TOO_LARGE, "RequestEntityTooLargeException",
                           "A request for moto must be at most 72 MiB.", NULL);
    exchange_store_body(exchange, data, *len);
    *len = 0;
    return MHD_YES;
}

static enum MHD_Result copy_header(void *context, enum MHD_ValueKind kind, const char *name,
                                   const char *value)
{
    static const char *const own[] = {"Host", "Content-Length", "Transfer-Encoding", "Connection",
                                      "Expect"};
    struct relay_request *request = context;

    (void)kind;
    for (size_t i = 0; i < sizeof own / sizeof *own; i++)
        if (strcasecmp(name, own[i]) == 0)
            return MHD_YES;
    request->headers[request->header_count++] =
        text_bytes(mem_format("%s: %s", name, value ? value : ""));
    return request->header_count < MOTO_HEADERS_MAX ? MHD_YES : MHD_NO;
}

/* Returns like relay_begin(). */
static struct relay *forward(const struct http_exchange *exchange)
{
    const struct moto_link *link = link_of(exchange);
    scope(text_free) char *uri = protocol_s3_uri(exchange);
    scope(text_free) char *url = mem_format("%s/%s", link->url, uri + (*uri == '/'));
    struct bytes headers[MOTO_HEADERS_MAX];
    struct relay_request request = {.method = exchange->method,
                                    .url = url,
                                    .headers = headers,
                                    .length = (int64_t)exchange->body.len};
    struct relay *relay;

    MHD_get_connection_values(exchange->connection, MHD_HEADER_KIND, copy_header, &request);
    relay = relay_begin(link->upstream, exchange->connection, &request);
    for (size_t i = 0; i < request.header_count; i++)
        free((char *)(uintptr_t)headers[i].base);
    return relay;
}

/* Clients would retry a 503 for a long time, and a moto that cannot start stays so. */
static enum MHD_Result answer_failed(struct http_exchange *exchange, const struct relay *relay)
{
    scope(text_free) char *text =
        mem_format("The lab forwards this request to moto, which has not responded: see moto.log "
                   "in the lab's directory. %s",
                   relay_failure(relay));

    return answer_http(exchange, MHD_HTTP_BAD_REQUEST, "MotoFailed", text, NULL);
}

static enum MHD_Result answer(struct http_exchange *exchange, struct relay *relay)
{
    switch (relay_await(relay)) {
    case RELAY_WAITING:
        return MHD_YES;
    case RELAY_FAILED:
        return answer_failed(exchange, relay);
    case RELAY_ANSWERED:
        break;
    }
    return answer_with(exchange, relay_status(relay), relay_response(relay, NULL, NULL));
}

static enum MHD_Result finish(struct http_exchange *exchange)
{
    struct forwarded *forwarded = exchange->service_state;
    enum MHD_Result result;

    if (!forwarded->relay && !is_authenticated(exchange, &result))
        return result;
    if (!forwarded->relay)
        forwarded->relay = forward(exchange);
    if (!forwarded->relay)
        return answer_http(exchange, MHD_HTTP_BAD_REQUEST, "ThrottlingException", "Rate exceeded",
                           NULL);
    while (forwarded->sent_bytes < exchange->body.len) {
        size_t left = exchange->body.len - forwarded->sent_bytes, space;

        if (!relay_space(forwarded->relay, &space))
            return MHD_NO;
        if (space == 0)
            return MHD_YES;
        space = space < left ? space : left;
        relay_put(forwarded->relay, exchange->body.base + forwarded->sent_bytes, space);
        forwarded->sent_bytes += space;
    }
    relay_end_body(forwarded->relay);
    return answer(exchange, forwarded->relay);
}

static void end(struct http_exchange *exchange)
{
    struct forwarded *forwarded = exchange->service_state;

    relay_free(forwarded->relay);
    free(forwarded);
}

/* ---- the component */

static char *start_link(struct component_start *start)
{
    struct moto_link link = {.url = start->options->lab_moto};
    int r;

    if (!link.url)
        return NULL;
    r = upstream_open(&(struct upstream_config){.name = "moto"}, &link.upstream);
    if (r < 0)
        return mem_format("--lab-moto needs libcurl: %s", strerror(-r));
    start->state = memcpy(mem_new(struct moto_link), &link, sizeof link);
    return NULL;
}

static void stop_link(void *state)
{
    if (state)
        upstream_stop(((struct moto_link *)state)->upstream);
}

static void free_link(void *state)
{
    if (state)
        upstream_free(((struct moto_link *)state)->upstream);
    free(state);
}

static const struct gateway_service moto_gateway = {.matches = matches,
                                                    .begin = begin,
                                                    .on_body = on_body,
                                                    .finish = finish,
                                                    .end = end,
                                                    .stop = stop_link};

const struct component moto_component = {
    .start = start_link, .free = free_link, .gateway = &moto_gateway};
