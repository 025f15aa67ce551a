#include "server/services/s3/manager/s3_part_copy.h"

#include <time.h>

#include "server/base/text.h"
#include "server/services/s3/api/document.h"

#define SOURCE "x-amz-copy-source-"
#define SSE    "server-side-encryption"

/* The client's headers, and which request to the store gets them under which name. */
static const struct {
    const char *from, *method, *to;
} mapped_headers[] = {
    {SOURCE "range", "GET", "range"},
    {SOURCE "if-match", "GET", "if-match"},
    {SOURCE "if-none-match", "GET", "if-none-match"},
    {SOURCE "if-modified-since", "GET", "if-modified-since"},
    {SOURCE "if-unmodified-since", "GET", "if-unmodified-since"},
    {SOURCE SSE "-customer-algorithm", "GET", "x-amz-" SSE "-customer-algorithm"},
    {SOURCE SSE "-customer-key", "GET", "x-amz-" SSE "-customer-key"},
    {SOURCE SSE "-customer-key-md5", "GET", "x-amz-" SSE "-customer-key-md5"},
    {"x-amz-" SSE "-customer-algorithm", "PUT", "x-amz-" SSE "-customer-algorithm"},
    {"x-amz-" SSE "-customer-key", "PUT", "x-amz-" SSE "-customer-key"},
    {"x-amz-" SSE "-customer-key-md5", "PUT", "x-amz-" SSE "-customer-key-md5"},
};
enum { MAPPED_HEADERS = sizeof mapped_headers / sizeof *mapped_headers };

/* Each stage returns 0 to go on, S3_REFUSED, or one of these. */
enum copy_outcome { COPY_ANSWERED = S3_REFUSED + 1, COPY_SUSPENDED };

static int call_store(struct s3_part_copy *copy, struct s3_store *store,
                      struct MHD_Connection *connection, struct s3_store_request request,
                      struct relay **out)
{
    struct bytes headers[MAPPED_HEADERS];

    for (size_t i = 0; i < MAPPED_HEADERS; i++) {
        const char *value =
            MHD_lookup_connection_value(connection, MHD_HEADER_KIND, mapped_headers[i].from);

        if (value && text_equals(mapped_headers[i].method, request.method))
            headers[request.header_count++] =
                text_bytes(mem_format("%s: %s", mapped_headers[i].to, value));
    }
    request.headers = headers;
    request.payload = "UNSIGNED-PAYLOAD";
    *out = s3_store_forward(store, connection, &request);
    for (size_t i = 0; i < request.header_count; i++)
        free((char *)(uintptr_t)headers[i].base);
    return *out ? 0
                : s3_refuse(&copy->refusal, "SlowDown", 503, "Please reduce your request rate.");
}

static int outcome_of(struct s3_part_copy *copy, const struct relay *relay, enum relay_state state)
{
    if (state == RELAY_FAILED)
        return s3_refuse(&copy->refusal, "ServiceUnavailable", 503, "%s", relay_failure(relay));
    return state == RELAY_WAITING ? COPY_SUSPENDED : 0;
}

/* End the request's body, and wait for the response's headers. An error becomes the result. */
static int await_success(struct s3_part_copy *copy, struct relay *relay)
{
    int r;

    relay_end_body(relay);
    r = outcome_of(copy, relay, relay_await(relay));
    if (r != 0 || relay_status(relay) < MHD_HTTP_MULTIPLE_CHOICES)
        return r;
    copy->status = relay_status(relay);
    if (copy->status == MHD_HTTP_NOT_MODIFIED)
        return s3_refuse(&copy->refusal, "PreconditionFailed", 412,
                         "At least one of the pre-conditions you specified did not hold");
    r = outcome_of(copy, relay, relay_await_body(relay, RELAY_FLOW_BYTES, &copy->body));
    return r != 0 ? r : COPY_ANSWERED;
}

/* GetObject ignores a malformed range, and shortens one that ends after the object. */
static int require_range(struct s3_part_copy *copy, struct MHD_Connection *connection)
{
    const char *asked = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, SOURCE "range");
    const char *served = relay_header(copy->download, MHD_HTTP_HEADER_CONTENT_RANGE);
    scope(text_free) char *expected = NULL;

    if (!asked)
        return 0;
    if (text_starts_with(asked, "bytes="))
        expected = mem_format("bytes %s/", asked + strlen("bytes="));
    if (served && expected && text_starts_with(served, expected))
        return 0;
    return s3_refuse(&copy->refusal, "InvalidArgument", 400,
                     SOURCE "range must be bytes=FIRST-LAST, and lie within the source object.");
}

static int start(struct s3_part_copy *copy, struct s3_store *store,
                 struct MHD_Connection *connection, const struct s3_request *request)
{
    struct s3_store_request get = {.method = "GET", .uri = request->copy_source};
    struct s3_store_request put = {.method = "PUT", .uri = request->uri};
    int r = copy->download ? 0 : call_store(copy, store, connection, get, &copy->download);

    if (r == 0)
        r = await_success(copy, copy->download);
    if (r == 0)
        r = require_range(copy, connection);
    if (r != 0)
        return r;
    put.length = relay_response_length(copy->download);
    return call_store(copy, store, connection, put, &copy->upload);
}

static void print_result(struct s3_part_copy *copy)
{
    char date[sizeof "2006-03-01T12:00:00Z"];
    time_t now = time(NULL);
    struct tm tm;

    strftime(date, sizeof date, "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&now, &tm));
    copy->status = MHD_HTTP_OK;
    buffer_append_text(&copy->body, "<CopyPartResult>");
    s3_print_element("LastModified", date, &copy->body);
    s3_print_element("ETag", relay_header(copy->upload, MHD_HTTP_HEADER_ETAG), &copy->body);
    buffer_append_text(&copy->body, "</CopyPartResult>");
}

bool s3_part_copy_continue(struct s3_part_copy *copy, struct s3_store *store,
                           struct MHD_Connection *connection, const struct s3_request *request)
{
    int r = copy->upload ? 0 : start(copy, store, connection, request);

    if (r == 0)
        r = outcome_of(copy, copy->download, relay_pipe(copy->download, copy->upload));
    if (r == 0)
        r = await_success(copy, copy->upload);
    if (r == 0)
        print_result(copy);
    return r != COPY_SUSPENDED;
}

static void add_header(struct MHD_Response *response, const char *name, const char *value)
{
    if (value)
        MHD_add_response_header(response, name, value);
}

void s3_part_copy_add_headers(const struct s3_part_copy *copy, struct MHD_Response *response)
{
    static const char *const names[] = {"x-amz-" SSE, "x-amz-" SSE "-aws-kms-key-id",
                                        "x-amz-" SSE "-customer-algorithm",
                                        "x-amz-" SSE "-customer-key-md5"};

    if (copy->status != MHD_HTTP_OK)
        return;
    add_header(response, SOURCE "version-id", relay_header(copy->download, "x-amz-version-id"));
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        add_header(response, names[i], relay_header(copy->upload, names[i]));
}

void s3_part_copy_fini(struct s3_part_copy *copy)
{
    relay_free(copy->download);
    relay_free(copy->upload);
    s3_refusal_fini(&copy->refusal);
    buffer_fini(&copy->body);
}
