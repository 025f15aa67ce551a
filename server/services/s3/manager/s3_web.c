#include "server/services/s3/manager/s3_web.h"

#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/services/s3/api/cors.h"
#include "server/services/s3/api/settings.h"
#include "server/services/s3/manager/component.h"

static bool is_preflight(const struct http_exchange *exchange)
{
    return text_equals(exchange->method, MHD_HTTP_METHOD_OPTIONS);
}

/* Return a setting of the bucket in the request's path, or NULL. The caller frees it. A bucket
 * never takes over one of the manager's own paths. */
static char *read_setting(const struct http_exchange *exchange, const char *name)
{
    static const char *const own[] = {"cais", "console", "metrics", NULL};
    const char *path = exchange_uri(exchange) + (*exchange_uri(exchange) == '/');
    scope(text_free) char *bucket = mem_format("%.*s", (int)strcspn(path, "/?"), path);
    scope(txn_abort) struct txn *txn = NULL;
    char *document = NULL;

    if (s3_bucket_is_valid(bucket) && !text_in_list(bucket, own) &&
        !component_of_path(exchange_uri(exchange)) &&
        read_stale(exchange->api->config.env, &txn) == 0)
        s3_setting_get(txn, bucket, name, &document);
    return document;
}

bool s3_web_matches(const struct http_exchange *exchange)
{
    scope(text_free) char *setting = NULL;

    if (s3_store_of(exchange) && !exchange_authorization(exchange) &&
        !text_equals(exchange->method, MHD_HTTP_METHOD_POST))
        setting = read_setting(exchange, is_preflight(exchange) ? S3_CORS : S3_POLICY);
    return setting != NULL;
}

bool s3_web_may_be_public(const struct http_exchange *exchange, const char *bucket)
{
    scope(txn_abort) struct txn *txn = NULL;
    bool is_restricted = true;

    if (read_stale(exchange->api->config.env, &txn) == 0)
        s3_public_access_flag(txn, bucket, "RestrictPublicBuckets", &is_restricted);
    return !is_restricted;
}

static bool evaluate_cors(const struct http_exchange *exchange, s3_header_sink *sink, void *context)
{
    struct s3_cors_request request = {.origin = exchange_header(exchange, "Origin"),
                                      .method = exchange->method};
    scope(text_free) char *rules = request.origin ? read_setting(exchange, S3_CORS) : NULL;

    if (is_preflight(exchange)) {
        request.method = exchange_header(exchange, "Access-Control-Request-Method");
        request.headers = exchange_header(exchange, "Access-Control-Request-Headers");
    }
    return rules && request.method && s3_cors_allows(rules, &request, sink, context);
}

bool s3_web_allows_origin(const struct http_exchange *exchange)
{
    return evaluate_cors(exchange, NULL, NULL);
}

static void add_header(void *response, const char *name, const char *value)
{
    MHD_add_response_header(response, name, value);
}

void s3_web_add_headers(const struct http_exchange *exchange, struct MHD_Response *response)
{
    evaluate_cors(exchange, add_header, response);
}
