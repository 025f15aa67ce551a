/*
 * Load for the ECS API over keep-alive HTTP/1.1, as an SDK sends it. The signature is a well-formed
 * dummy, unless LOAD_KEY=ID:SECRET is in the environment, in which case that key signs.
 */
#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/net/address.h"
#include "server/net/stream.h"
#include "server/sigv4/signature.h"
#include "tests/bench/load.h"

enum { RESPONSE_MAX = 4 << 20, FAILURE_CHARS = 400, DAY_CHARS = 8 };

#define REGION         "us-east-1"
#define SERVICE        "ecs"
#define JSON_TYPE      "application/x-amz-json-1.1"
#define TARGET         "AmazonEC2ContainerServiceV20141113."
#define SIGNED_HEADERS "content-type;host;x-amz-date;x-amz-target"
#define ZEROES         "0000000000000000000000000000000000000000000000000000000000000000"

/* Header values needed for the signature. */
struct head {
    char host[ADDRESS_TEXT];
    char target[64];
    char date[17];
    char key[64]; /* Access key id. */
    char signature[SIGNATURE_CHARS + 1];
};

struct operation {
    const char *name;
    const char *action;
    bool stale;
    const char *default_argument;
};

struct http_caller {
    const struct load_target *target;
    const struct operation *operation;
    unsigned client;
    struct stream *stream;
    struct buffer request;
    struct buffer response;
    bool is_calling;
    void *context;
};

static const struct operation operations[] = {
    {"register", "RegisterTaskDefinition", false, NULL},
    {"create", "CreateCluster", false, NULL},
    {"run", "RunTask", false, "bench"},
    {"describe", "DescribeClusters", false, "default"},
    {"stale", "DescribeClusters", true, "default"},
    {"describe-tasks", "DescribeTasks", false, NULL},
    {"stale-tasks", "DescribeTasks", true, NULL},
};

static const char *const operation_names[] = {
    "register", "create", "run", "describe", "stale", "describe-tasks", "stale-tasks", NULL};

/* ---- requests */

/* Build a new revision of the client's own family, padded to the size of a small write. */
static void body_register(struct buffer *body, const struct http_caller *caller)
{
    static const char end[] = "\"}]}]}";

    buffer_append_format(body,
                         "{\"family\":\"bench-%s-%u\",\"containerDefinitions\":[{\"name\":\"web\","
                         "\"image\":\"busybox\",\"cpu\":64,\"memory\":32,\"environment\":[{"
                         "\"name\":\"PADDING\",\"value\":\"",
                         caller->target->prefix, caller->client);
    while (body->len + sizeof end - 1 < LOAD_PAYLOAD_BYTES)
        buffer_append(body, "x", 1);
    buffer_append_text(body, end);
}

static void make_body(struct buffer *body, const struct http_caller *caller, uint64_t number)
{
    const char *argument =
        caller->target->argument ? caller->target->argument : caller->operation->default_argument;
    const char *action = caller->operation->action;

    if (strcmp(action, "RegisterTaskDefinition") == 0)
        body_register(body, caller);
    else if (strcmp(action, "CreateCluster") == 0)
        buffer_append_format(body, "{\"clusterName\":\"bench-%s-%llu\"}", caller->target->prefix,
                             (unsigned long long)number);
    else if (strcmp(action, "RunTask") == 0)
        buffer_append_format(body, "{\"taskDefinition\":\"%s\",\"count\":1}", argument);
    else if (strcmp(action, "DescribeTasks") == 0)
        buffer_append_format(body, "{\"tasks\":[\"%s\"]}", argument);
    else
        buffer_append_format(body, "{\"clusters\":[\"%s\"]}", argument);
}

static const char *signed_header(const void *context, const char *name, size_t index)
{
    const struct head *head = context;

    if (index > 0)
        return NULL;
    if (strcasecmp(name, "host") == 0)
        return head->host;
    if (strcasecmp(name, "x-amz-target") == 0)
        return head->target;
    return strcasecmp(name, "x-amz-date") == 0 ? head->date : JSON_TYPE;
}

static struct bytes text(const char *chars)
{
    return (struct bytes){chars, strlen(chars)};
}

static void sign(struct head *head, const struct buffer *body)
{
    const char *key = getenv("LOAD_KEY"), *secret = key ? strchr(key, ':') : NULL;
    const struct http_request request = {.method = "POST",
                                         .uri = "/",
                                         .body = {body->base, body->len},
                                         .header = signed_header,
                                         .context = head};
    const struct sigv4 parts = {.date = {head->date, DAY_CHARS},
                                .region = text(REGION),
                                .service = text(SERVICE),
                                .signed_headers = text(SIGNED_HEADERS)};
    time_t now = time(NULL);
    struct tm utc;

    strftime(head->date, sizeof head->date, "%Y%m%dT%H%M%SZ", gmtime_r(&now, &utc));
    snprintf(head->key, sizeof head->key, "%.*s", secret ? (int)(secret - key) : 5,
             secret ? key : "bench");
    if (secret)
        signature_make(&parts, &request, head->date, secret + 1, head->signature);
    else
        memcpy(head->signature, ZEROES, sizeof ZEROES);
}

static void make_request(struct http_caller *caller, uint64_t number)
{
    scope(buffer_fini) struct buffer body = {0};
    struct head head;

    make_body(&body, caller, number);
    address_format(&caller->target->to, head.host);
    snprintf(head.target, sizeof head.target, TARGET "%s", caller->operation->action);
    sign(&head, &body);
    buffer_append_format(&caller->request,
                         "POST / HTTP/1.1\r\n"
                         "Host: %s\r\n"
                         "User-Agent: cais-bench\r\n"
                         "Content-Type: " JSON_TYPE "\r\n"
                         "X-Amz-Target: %s\r\n"
                         "X-Amz-Date: %s\r\n"
                         "Authorization: AWS4-HMAC-SHA256 Credential=%s/%.8s/" REGION "/" SERVICE
                         "/aws4_request, SignedHeaders=" SIGNED_HEADERS ", Signature=%s\r\n"
                         "%sContent-Length: %zu\r\n\r\n",
                         head.host, head.target, head.date, head.key, head.date, head.signature,
                         caller->operation->stale ? "X-Cais-Consistency: stale\r\n" : "", body.len);
    buffer_append(&caller->request, body.base, body.len);
}

/* ---- responses */

static void finish(struct http_caller *caller, const char *failure)
{
    caller->is_calling = false;
    caller->target->done(caller->context, failure);
}

/* Return the length of the headers, or 0 while they are incomplete. `text` is the whole response,
 * so the headers are not NUL-terminated. */
static size_t head_len(const char *text)
{
    const char *end = strstr(text, "\r\n\r\n");

    return end ? (size_t)(end + 4 - text) : 0;
}

/* Read Content-Length from complete headers. Return false if it is missing. */
static bool content_len(const char *head, size_t len, size_t *out)
{
    static const char name[] = "\r\ncontent-length:";
    const char *field = strcasestr(head, name);
    char *end;

    if (!field || field >= head + len)
        return false;
    errno = 0;
    *out = strtoul(field + sizeof name - 1, &end, 10);
    return *end == '\r' && errno == 0 && *out < RESPONSE_MAX;
}

/* Return whether the status is 200 and the "failures" list is empty or absent. */
static bool is_acknowledged(const char *response, const char *body)
{
    const char *failures = strstr(body, "\"failures\":");

    return strncmp(response, "HTTP/1.1 200", 12) == 0 &&
           (!failures || strncmp(failures, "\"failures\":[]", 13) == 0);
}

static void handle_response(struct http_caller *caller, const char *response, const char *body)
{
    char failure[FAILURE_CHARS];

    if (is_acknowledged(response, body)) {
        finish(caller, NULL);
        return;
    }
    snprintf(failure, sizeof failure, "%.12s %s", response, body);
    finish(caller, failure);
}

static void on_data(void *context, struct bytes bytes)
{
    struct http_caller *caller = context;
    const char *text;
    size_t head, content;

    buffer_append(&caller->response, bytes.base, bytes.len);
    text = buffer_text(&caller->response);
    head = head_len(text);
    if (!caller->is_calling || caller->response.len > RESPONSE_MAX)
        finish(caller, "the server says more than was asked");
    else if (head > 0 && !content_len(text, head, &content))
        finish(caller, "an answer without a length");
    else if (head > 0 && caller->response.len >= head + content)
        handle_response(caller, text, text + head);
}

static void on_end(void *context, int reason)
{
    finish(context, reason == STREAM_EOF ? "the server closed the connection" : strerror(-reason));
}

/* ---- callers */

static const struct operation *operation_named(const char *name)
{
    for (size_t i = 0; i < sizeof operations / sizeof *operations; i++)
        if (strcmp(operations[i].name, name) == 0)
            return &operations[i];
    must(!"an operation that is not listed");
}

static void *http_open(const struct load_target *target, unsigned client, void *context)
{
    struct http_caller *caller = mem_new(struct http_caller);
    struct stream_connect_config config = {
        .to = &target->to, .owner = {.received = on_data, .ended = on_end, .context = caller}};
    int r;

    caller->target = target;
    caller->operation = operation_named(target->operation);
    caller->client = client;
    caller->context = context;
    r = stream_connect(target->loop, &config, &caller->stream);
    if (r == 0)
        return caller;
    free(caller);
    errno = -r;
    return NULL;
}

static void http_call(void *handle, uint64_t number)
{
    struct http_caller *caller = handle;

    buffer_clear(&caller->response);
    buffer_clear(&caller->request);
    make_request(caller, number);
    caller->is_calling = true;
    must_succeed(
        stream_write(caller->stream, (struct bytes){caller->request.base, caller->request.len}));
}

static void http_freed(void *handle)
{
    struct http_caller *caller = handle;

    buffer_fini(&caller->request);
    buffer_fini(&caller->response);
    free(caller);
}

static void http_close(void *handle)
{
    struct http_caller *caller = handle;

    stream_close(caller->stream, http_freed, caller);
}

const struct load_protocol load_http = {"http", operation_names, http_open, http_call, http_close};
