#include "server/worker/runtime/api_get.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/url.h"
#include "server/net/address.h"
#include "server/net/stream.h"

enum {
    CODE_MAX_CHARS = 60,
    MESSAGE_MAX_CHARS = 200,
    RETRY_FIRST_MS = 100, /* Delay between attempts; doubles each time. */
    RETRY_MAX_MS = 2000,
    PROPAGATION_MS = 1000, /* A new role or policy reaches all managers within this time. */
};

static const char too_large[] = "it is too large";

struct api_get {
    struct api_get_config config; /* Its strings are set to NULL. */
    struct sockaddr_storage to;
    struct buffer request; /* Empty: the API's address is unknown. */
    struct stream *stream; /* NULL: no attempt is in progress. */
    uv_timer_t timer;
    uint64_t started_ms;         /* Start of the request, on the loop's clock. */
    uint64_t attempt_started_ms; /* Start of the last attempt, on the loop's clock. */
    uint64_t retry_ms;
    struct response_parser response;
};

/* ---- the response */

/* Return the text of an XML element and its length. S3 puts errors in <Code> and <Message>. */
static const char *find_element(const char *text, const char *name, int max_len, int *out_len)
{
    const char *at = strstr(text, name);

    at = at ? at + strlen(name) : "";
    *out_len = (int)strcspn(at, "<\r\n");
    if (*out_len > max_len)
        *out_len = max_len;
    return at;
}

static char *describe(int status, const char *body)
{
    int code_len, message_len;
    const char *code = find_element(body, "<Code>", CODE_MAX_CHARS, &code_len);
    const char *message = find_element(body, "<Message>", MESSAGE_MAX_CHARS, &message_len);

    return code_len ? mem_format("%.*s: %.*s", code_len, code, message_len, message)
                    : mem_format("the managers' API returned status %d", status);
}

/* The statuses that AWS's SDKs retry. */
static bool is_retryable(int status)
{
    return status == 500 || (status >= 502 && status <= 504);
}

enum api_get_result api_get_evaluate(struct response_parser *response, struct bytes received,
                                     struct bytes *out_body, char **out_problem)
{
    bool is_eof = !received.base;
    int r = is_eof ? response_parser_end(response)
                   : response_parser_feed(response, received.base, received.len);
    int status = response->status;

    if (r == RESPONSE_PARTIAL)
        return API_GET_INCOMPLETE;
    if (r < 0 && is_eof) {
        *out_problem = mem_string("the response from the managers' API was truncated");
        return API_GET_RETRY;
    }
    if (status != 200)
        *out_problem = describe(status, buffer_text(&response->bytes) + response->head_len);
    else if (r < 0) /* Of what managers send, the parser refuses only a huge length. */
        *out_problem = mem_string(too_large);
    else
        *out_body = response_parser_body(response);
    if (status == 403)
        return API_GET_DENIED;
    return is_retryable(status) ? API_GET_RETRY : API_GET_DONE;
}

/* ---- finishing */

static void wipe(struct buffer *buffer)
{
    if (buffer->len)
        explicit_bzero(buffer->base, buffer->len);
    buffer_fini(buffer);
}

static void on_timer_closed(uv_handle_t *timer)
{
    struct api_get *get = timer->data;

    wipe(&get->request);
    wipe(&get->response.bytes);
    free(get);
}

static void disconnect(struct api_get *get)
{
    if (get->stream)
        stream_close(steal(get->stream), NULL, NULL);
}

void api_get_cancel(struct api_get *get)
{
    disconnect(get);
    uv_close((uv_handle_t *)&get->timer, on_timer_closed);
}

static void finish(struct api_get *get, struct bytes body, const char *problem)
{
    get->config.done(get->config.context, body, problem);
    api_get_cancel(get);
}

/* ---- attempts */

static void attempt(struct api_get *get);

static uint64_t left_ms(const struct api_get *get)
{
    uint64_t spent_ms = uv_now(get->timer.loop) - get->started_ms;

    return get->config.timeout_ms > spent_ms ? get->config.timeout_ms - spent_ms : 0;
}

static void on_retry_timer(uv_timer_t *timer)
{
    attempt(timer->data);
}

/* Close to the deadline, give up with this attempt's error, which is more useful than the next
 * attempt's timeout. */
static void try_again(struct api_get *get, const char *problem)
{
    if (left_ms(get) < 2 * get->retry_ms) {
        finish(get, (struct bytes){0}, problem);
        return;
    }
    disconnect(get);
    wipe(&get->response.bytes);
    response_parser_fini(&get->response);
    uv_timer_start(&get->timer, on_retry_timer, get->retry_ms, 0);
    get->retry_ms = 2 * get->retry_ms < RETRY_MAX_MS ? 2 * get->retry_ms : RETRY_MAX_MS;
}

static void handle_response(struct api_get *get, struct bytes received)
{
    scope(text_free) char *problem = NULL;
    struct bytes body = {0};
    enum api_get_result result = api_get_evaluate(&get->response, received, &body, &problem);

    if (result == API_GET_RETRY ||
        (result == API_GET_DENIED && get->attempt_started_ms - get->started_ms < PROPAGATION_MS))
        try_again(get, problem);
    else if (result != API_GET_INCOMPLETE)
        finish(get, body, problem);
}

static void on_data(void *context, struct bytes bytes)
{
    struct api_get *get = context;

    if (get->response.bytes.len + bytes.len > get->config.max_bytes + RESPONSE_PARSER_HEAD_MAX)
        finish(get, (struct bytes){0}, too_large);
    else
        handle_response(get, bytes);
}

static void on_eof(void *context, int reason)
{
    (void)reason;
    handle_response(context, (struct bytes){0});
}

static void on_timeout(uv_timer_t *timer)
{
    struct api_get *get = timer->data;

    finish(get, (struct bytes){0},
           get->stream ? "the managers did not respond in time: is the object store running?"
                       : "this worker cannot reach the managers' API");
}

static void attempt(struct api_get *get)
{
    const struct stream_connect_config stream = {
        .to = &get->to, .owner = {.received = on_data, .ended = on_eof, .context = get}};

    get->attempt_started_ms = uv_now(get->timer.loop);
    /* The request is far below a stream's limit. */
    if (get->request.len && stream_connect(get->timer.loop, &stream, &get->stream) == 0)
        (void)stream_write(get->stream, (struct bytes){get->request.base, get->request.len});
    uv_timer_start(&get->timer, on_timeout, get->stream ? left_ms(get) : 0, 0);
}

struct api_get *api_get_start(uv_loop_t *loop, const struct api_get_config *config)
{
    const char *host = config->api ? url_after_scheme(config->api) : NULL;
    struct api_get *get = mem_new(struct api_get);

    get->config = *config;
    get->config.api = get->config.uri = NULL;
    get->started_ms = uv_now(loop);
    get->retry_ms = RETRY_FIRST_MS;
    if (host && address_parse(host, &get->to, NULL) >= 0)
        buffer_append_format(&get->request, "GET %s HTTP/1.0\r\nHost: cais\r\n\r\n", config->uri);
    must_succeed(uv_timer_init(loop, &get->timer));
    get->timer.data = get;
    attempt(get);
    return get;
}
