#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/manager/http/audit_calls.h"
#include "server/manager/http/protocol.h"
#include "server/manager/http/proxy/gateway.h"

#define JSON_1_0 "application/x-amz-json-1.0"

/* Objects and images are user content. A browser that displays one must not give it the origin of
 * the console, which holds a key. */
#define SANDBOX "sandbox allow-downloads allow-forms allow-modals allow-popups allow-scripts"

/* Max length of a refusal; longer than any message from sigv4_parse(). */
enum { TEXT_CHARS = 500 };

void answer_count(const struct http_exchange *exchange, unsigned status)
{
    size_t row = counted_row(exchange->api, exchange->operation);
    enum counted_status column = status <= MHD_HTTP_OK                      ? COUNTED_200
                                 : status == MHD_HTTP_BAD_REQUEST           ? COUNTED_400
                                 : status == MHD_HTTP_INTERNAL_SERVER_ERROR ? COUNTED_500
                                                                            : COUNTED_OTHER;

    atomic_fetch_add(&exchange->api->answers[row][column], 1);
    histogram_add(&exchange->api->durations[row], (uv_hrtime() - exchange->began_ns) / 1000);
}

enum MHD_Result answer_with(struct http_exchange *exchange, unsigned status,
                            struct MHD_Response *response)
{
    enum MHD_Result result;

    MHD_add_response_header(response, "x-amzn-RequestId", exchange->id);
    if (exchange->service)
        MHD_add_response_header(response, "Content-Security-Policy", SANDBOX);
    if (exchange->service && exchange->service->add_headers)
        exchange->service->add_headers(exchange, response);
    answer_count(exchange, status);
    share_release(exchange);
    if (gateway_defer_response(exchange, status, response))
        return MHD_YES;
    result = MHD_queue_response(exchange->connection, status, response);
    MHD_destroy_response(response);
    return result;
}

/* Optional response headers. Each value may be NULL. */
struct headers {
    const char *allow, *error, *query_error, *connection;
};

static void add_header(struct MHD_Response *response, const char *name, const char *value)
{
    if (value)
        MHD_add_response_header(response, name, value);
}

static enum MHD_Result queue(struct http_exchange *exchange, unsigned status,
                             const char *content_type, struct buffer *body,
                             const struct headers *headers)
{
    struct MHD_Response *response =
        MHD_create_response_from_buffer(body->len, body->base, MHD_RESPMEM_MUST_FREE);

    mem_must_have(response);
    *body = (struct buffer){0};
    MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, content_type);
    add_header(response, "smithy-protocol", exchange->protocol == API_CBOR ? "rpc-v2-cbor" : NULL);
    add_header(response, MHD_HTTP_HEADER_ALLOW, headers->allow);
    add_header(response, "x-amzn-errortype", headers->error);
    add_header(response, "x-amzn-query-error", headers->query_error);
    add_header(response, MHD_HTTP_HEADER_CONNECTION, headers->connection);
    return answer_with(exchange, status, response);
}

enum MHD_Result answer_text(struct http_exchange *exchange, unsigned status,
                            const char *content_type, struct buffer *body)
{
    return queue(exchange, status, content_type, body, &(struct headers){0});
}

/* Respond in the same JSON version as the request. */
static const char *content_type(const struct http_exchange *exchange)
{
    return exchange->protocol == API_JSON && protocol_has_type(exchange, JSON_1_0)
               ? JSON_1_0
               : protocols[exchange->protocol].content_type;
}

enum MHD_Result answer_printed(struct http_exchange *exchange, struct buffer *body)
{
    record_answer(exchange, NULL, NULL);
    return queue(exchange, MHD_HTTP_OK, content_type(exchange), body, &(struct headers){0});
}

/* Clients of a service that used to take forms ask for the Query form of the error. The first JSON
 * clients of SQS read it without asking. Return that header's value, or NULL. The caller frees the
 * result. */
static char *query_error(const struct http_exchange *exchange, const struct refusal *refusal)
{
    const char *mode = exchange_header(exchange, "x-amzn-query-mode");
    bool is_expected = exchange->operation && exchange->operation->api->sends_query_errors;

    if (!is_expected && (!mode || strcasecmp(mode, "true") != 0))
        return NULL;
    return mem_format("%s;%s", operation_query_error(exchange->operation, refusal->name),
                      refusal_is_server_error(refusal) ? "Receiver" : "Sender");
}

static enum MHD_Result refuse(struct http_exchange *exchange, const struct refusal *refusal,
                              const char *allow)
{
    scope(text_free) char *query = query_error(exchange, refusal);
    struct headers headers = {.allow = allow, .query_error = query};
    struct buffer body = {0};

    record_answer(exchange, refusal->name, refusal->text);
    protocols[exchange->protocol].refuse(exchange, refusal, &body);
    headers.error = exchange->protocol == API_REST ? refusal->name : NULL;
    if (exchange->operation && exchange->operation->polls &&
        strcmp(refusal->name, exchange->operation->polls->throttled) == 0)
        headers.connection = "close"; /* Free the connection slot for other requests. */
    return queue(exchange, refusal->status, content_type(exchange), &body, &headers);
}

enum MHD_Result answer_problem(struct http_exchange *exchange, const Command__Problem *problem)
{
    const char *name =
        *problem->name ? problem->name : operation_error(exchange->operation, problem->code);
    scope(text_free) char *explained = region_explain(exchange, problem);
    const struct refusal refusal = {
        name, explained ? explained : problem->text,
        operation_error_status(exchange->operation, problem->code, name), problem->resource_ids,
        problem->n_resource_ids};

    return refuse(exchange, &refusal, NULL);
}

enum MHD_Result answer_refusal(struct http_exchange *exchange, Command__ErrorCode code,
                               const char *format, ...)
{
    scope(problem_free) Command__Problem *problem = NULL;
    char text[TEXT_CHARS];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    problem = problem_new(code, "%s", text);
    return answer_problem(exchange, problem);
}

enum MHD_Result answer_http(struct http_exchange *exchange, unsigned status, const char *name,
                            const char *text, const char *allow)
{
    const struct refusal refusal = {.name = name, .text = text, .status = status};

    return refuse(exchange, &refusal, allow);
}
