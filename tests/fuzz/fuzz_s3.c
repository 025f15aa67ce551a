/* Fuzzes S3 requests, bodies that are parsed for authorization, and chunked bodies. The forwarded
 * request must be the one that was authorized. */
#include <string.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/services/s3/api/api.h"
#include "server/services/s3/manager/s3_body.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char *const methods[] = {"GET", "HEAD", "PUT", "POST", "DELETE"};

struct input {
    char *uri, *source;
    const char *payload;
};

static const char *header_of(const void *context, const char *name, size_t index)
{
    const struct input *input = context;

    if (index > 0)
        return NULL;
    if (strcasecmp(name, "x-amz-content-sha256") == 0)
        return input->payload;
    if (strcasecmp(name, "x-amz-trailer") == 0)
        return "x-amz-checksum-crc32c";
    if (strcasecmp(name, "Content-Length") == 0 ||
        strcasecmp(name, "x-amz-decoded-content-length") == 0)
        return "20";
    return strcasecmp(name, "x-amz-copy-source") == 0 && *input->source ? input->source : NULL;
}

static bool is_same(const char *one, const char *other)
{
    return one == other || (one && other && strcmp(one, other) == 0);
}

/* The store parses the forwarded URI itself, and must find the same bucket and key. */
static void read_again(const struct http_request *http, const struct s3_request *request)
{
    struct http_request again = *http;
    struct s3_request found = {0};
    struct s3_refusal refusal = {0};

    again.uri = request->uri;
    must_do(s3_read(&again, &found, &refusal) == 0);
    must(found.row == request->row && is_same(found.uri, request->uri));
    must(is_same(found.name.bucket, request->name.bucket) &&
         is_same(found.name.key, request->name.key) &&
         is_same(found.name.version, request->name.version) &&
         is_same(found.prefix, request->prefix));
    s3_request_fini(&found);
}

static void read_body(const struct http_request *http, struct bytes bytes)
{
    const struct s3_signing signing = {.is_known = false};
    struct s3_refusal refusal = {0};
    struct s3_body *body = NULL;
    struct bytes out;
    size_t passed = 0;
    int r = s3_body_open(http, &signing, &body, &refusal);

    while (r == 0 && bytes.len > 0) {
        r = s3_body_feed(body, &bytes, &out, &refusal);
        passed += r == 0 ? out.len : 0;
        must(passed < 20);
    }
    if (r == 0)
        r = s3_body_end(body, &out, &refusal);
    must_imply(r == 0, passed + out.len == 20);
    must_imply(r != 0, refusal.text && *refusal.text);
    s3_refusal_fini(&refusal);
    s3_body_free(body);
}

/* The first byte selects the method and payload type. The URI, the copy source and the body follow,
 * separated by newlines. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const payloads[] = {"UNSIGNED-PAYLOAD", "STREAMING-UNSIGNED-PAYLOAD-TRAILER",
                                           "STREAMING-AWS4-HMAC-SHA256-PAYLOAD",
                                           "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER"};
    scope(text_free) char *text = mem_zeroed(1, size + 1);
    struct s3_request request = {0};
    struct s3_refusal refusal = {0};
    struct input input = {.uri = text};
    struct http_request http = {.header = header_of, .context = &input};
    char *body;

    if (size == 0)
        return 0;
    memcpy(text, data + 1, size - 1);
    input.payload = payloads[data[0] / 8 % 4];
    input.source = input.uri + strcspn(input.uri, "\n");
    input.source += *input.source == '\n' ? (*input.source = '\0', 1) : 0;
    body = input.source + strcspn(input.source, "\n");
    body += *body == '\n' ? (*body = '\0', 1) : 0;
    http.method = methods[data[0] % 5];
    http.uri = input.uri;
    if (s3_read(&http, &request, &refusal) != 0)
        must(refusal.text && *refusal.text);
    else {
        read_again(&http, &request);
        if (request.row->buffers_body)
            s3_read_body(&request, (struct bytes){body, strlen(body)}, "us-east-1", &refusal);
    }
    s3_refusal_fini(&refusal);
    s3_request_fini(&request);
    read_body(&http, (struct bytes){body, (size_t)(text + size - 1 - body)});
    return 0;
}
