#include "server/services/s3/manager/s3_store.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/base/url.h"
#include "server/services/s3/api/api.h"
#include "server/sigv4/signature.h"
#include "server/system/key_file.h"

#define REGION "us-east-1"

enum { DATE_CHARS = 16, DAY_CHARS = 8, OWN_HEADERS = 3, LISTING_BYTES_MAX = 8 << 20 };

struct s3_store {
    char *url, *host, *authority;
    char *key, *secret, *region, *lifecycle, *tags, *program;
    _Atomic enum s3_store_kind kind;
    struct upstream *upstream;
    pthread_mutex_t lock; /* Guards `claims`. */
    struct list claims;
};

/* ---- configuration */

/* Return NULL, or an error message that the caller frees. */
static char *read_keys(struct s3_store *store, const char *file)
{
    const struct key_field fields[] = {
        {"aws_access_key_id", &store->key, .is_required = true},
        {"aws_secret_access_key", &store->secret, .is_required = true},
        {"region", .out = &store->region},
        {"lifecycle", &store->lifecycle, .only = "cais"},
        {"tags", &store->tags, .only = "cais"},
        {"store", &store->program, .only = "seaweedfs"},
        {0}};
    char *error = key_file_read_profile(file, fields);

    if (!store->region)
        store->region = mem_string(REGION);
    return error;
}

/* Return the host as libcurl writes it in the request, without a default port. */
static char *host_of(const char *url)
{
    static const char *const defaults[][2] = {{"http://", ":80"}, {"https://", ":443"}};
    const char *host = url_after_http(url);
    size_t len = strlen(host);

    for (size_t i = 0; i < sizeof defaults / sizeof *defaults; i++) {
        size_t port = strlen(defaults[i][1]);

        if (text_starts_with(url, defaults[i][0]) && len > port &&
            strcmp(host + len - port, defaults[i][1]) == 0)
            len -= port;
    }
    return mem_format("%.*s", (int)len, host);
}

/* Return NULL, or an error message that the caller frees. */
static char *read_url(struct s3_store *store, const char *url)
{
    const char *host = url_after_http(url);
    size_t len = strcspn(host, "/?#@ ");

    if (len == 0 || host[len + strspn(host + len, "/")])
        return mem_format("\"%s\" is not a valid store URL, such as http://10.0.0.7:8333", url);
    store->url = mem_format("%.*s", (int)(host + len - url), url);
    store->host = host_of(store->url);
    return NULL;
}

char *s3_store_open(const struct s3_store_config *config, struct s3_store **out)
{
    const struct upstream_config upstream = {.name = "s3", .authority = config->authority};
    struct s3_store *store = mem_new(struct s3_store);
    char *error;
    int r;

    must_succeed(pthread_mutex_init(&store->lock, NULL));
    list_init(&store->claims);
    store->authority = mem_string(config->authority);
    error = read_url(store, config->url);
    if (!error)
        error = read_keys(store, config->keys);
    r = error ? 0 : upstream_open(&upstream, &store->upstream);
    if (r < 0)
        error = mem_format("cannot start a thread: %s", strerror(-r));
    if (error) {
        s3_store_free(store);
        return error;
    }
    *out = store;
    return NULL;
}

void s3_store_stop(struct s3_store *store)
{
    if (store)
        upstream_stop(store->upstream);
}

void s3_store_free(struct s3_store *store)
{
    if (!store)
        return;
    upstream_free(store->upstream);
    pthread_mutex_destroy(&store->lock);
    if (store->secret)
        explicit_bzero(store->secret, strlen(store->secret));
    free(store->url);
    free(store->host);
    free(store->authority);
    free(store->key);
    free(store->secret);
    free(store->region);
    free(store->lifecycle);
    free(store->tags);
    free(store->program);
    free(store);
}

bool s3_store_lacks_lifecycle(const struct s3_store *store)
{
    return store->lifecycle != NULL;
}

bool s3_store_loses_tags(const struct s3_store *store)
{
    return store->tags != NULL;
}

enum s3_store_kind s3_store_kind(const struct s3_store *store)
{
    return store->program ? S3_STORE_SEAWEEDFS : atomic_load(&store->kind);
}

void s3_store_set_kind(struct s3_store *store, enum s3_store_kind kind)
{
    atomic_store(&store->kind, kind);
}

/* ---- claims */

static bool is_below(const struct s3_name *name, const struct s3_name *above)
{
    return text_equals(name->bucket, above->bucket) && text_starts_with(name->key, above->key) &&
           name->key[strlen(above->key)] == '/';
}

bool s3_store_claim(struct s3_store *store, const struct s3_name *name, struct s3_claim *claim)
{
    bool is_free = true;

    pthread_mutex_lock(&store->lock);
    list_each (link, &store->claims) {
        const struct s3_name *other = list_entry(link, struct s3_claim, link)->name;

        is_free = is_free && !is_below(name, other) && !is_below(other, name);
    }
    if (is_free) {
        claim->name = name;
        list_append(&store->claims, &claim->link);
    }
    pthread_mutex_unlock(&store->lock);
    return is_free;
}

void s3_store_release(struct s3_store *store, struct s3_claim *claim)
{
    if (!claim->name)
        return;
    pthread_mutex_lock(&store->lock);
    list_remove(&claim->link);
    claim->name = NULL;
    pthread_mutex_unlock(&store->lock);
}

/* ---- requests */

/* All headers of a request, including the ones added here, sorted by name. */
struct signing {
    struct bytes *headers;
    size_t header_count;
    char *own[OWN_HEADERS], *authorization;
};

static bool is_named(struct bytes header, const char *name)
{
    size_t len = strlen(name);

    return header.len > len && strncasecmp(header.base, name, len) == 0 &&
           ((const char *)header.base)[len] == ':';
}

/* Header lookup callback for signature_make(). Each header is a NUL-terminated string. */
static const char *value_of(const void *context, const char *name, size_t index)
{
    const struct signing *signing = context;

    for (size_t i = 0; index == 0 && i < signing->header_count; i++)
        if (is_named(signing->headers[i], name)) {
            const char *value = (const char *)signing->headers[i].base + strlen(name) + 1;

            return value + strspn(value, " ");
        }
    return NULL;
}

/* The colon must not count: "a" comes before "a-b". */
static int by_name(const void *one, const void *other)
{
    const struct bytes *a = one, *b = other;
    size_t a_len = strcspn(a->base, ":"), b_len = strcspn(b->base, ":");
    int order = memcmp(a->base, b->base, a_len < b_len ? a_len : b_len);

    return order != 0 ? order : (a_len > b_len) - (a_len < b_len);
}

/* Append the names of the signed headers, separated by semicolons. */
static void append_signed(const struct signing *signing, struct buffer *out)
{
    for (size_t i = 0; i < signing->header_count; i++) {
        const char *header = signing->headers[i].base;

        if (text_starts_with(header, "x-amz-") || text_starts_with(header, "host:"))
            buffer_append_format(out, "%s%.*s", out->len ? ";" : "", (int)strcspn(header, ":"),
                                 header);
    }
}

/* Return the Authorization header. The caller frees the result. */
static char *sign(const struct s3_store *store, const struct s3_store_request *request,
                  const struct signing *signing, const char *date)
{
    scope(buffer_fini) struct buffer names = {0};
    const struct http_request http = {
        .method = request->method, .uri = request->uri, .header = value_of, .context = signing};
    struct sigv4 parts = {.date = {date, DAY_CHARS},
                          .region = {store->region, strlen(store->region)},
                          .service = {"s3", 2}};
    char signature[SIGNATURE_CHARS + 1];

    append_signed(signing, &names);
    parts.signed_headers = (struct bytes){names.base, names.len};
    signature_make(&parts, &http, date, store->secret, signature);
    return mem_format("authorization: AWS4-HMAC-SHA256 Credential=%s/%.*s/%s/s3/aws4_request, "
                      "SignedHeaders=%s, Signature=%s",
                      store->key, DAY_CHARS, date, store->region, buffer_text(&names), signature);
}

static struct signing signing_of(const struct s3_store *store,
                                 const struct s3_store_request *request)
{
    struct signing out = {.headers =
                              mem_new_array(struct bytes, request->header_count + OWN_HEADERS + 1)};
    char date[DATE_CHARS + 1];
    time_t now = time(NULL);
    struct tm tm;

    strftime(date, sizeof date, "%Y%m%dT%H%M%SZ", gmtime_r(&now, &tm));
    out.own[0] = mem_format("host: %s", store->host);
    out.own[1] = mem_format("x-amz-content-sha256: %s", request->payload);
    out.own[2] = mem_format("x-amz-date: %s", date);
    for (size_t i = 0; i < request->header_count; i++)
        out.headers[out.header_count++] = request->headers[i];
    for (size_t i = 0; i < OWN_HEADERS; i++)
        out.headers[out.header_count++] = text_bytes(out.own[i]);
    qsort(out.headers, out.header_count, sizeof *out.headers, by_name);
    out.authorization = sign(store, request, &out, date);
    out.headers[out.header_count++] = text_bytes(out.authorization);
    return out;
}

static void signing_fini_scoped(struct signing *signing)
{
    for (size_t i = 0; i < OWN_HEADERS; i++)
        free(signing->own[i]);
    free(signing->authorization);
    free(signing->headers);
}

struct relay *s3_store_forward(struct s3_store *store, struct MHD_Connection *connection,
                               const struct s3_store_request *request)
{
    scope(signing_fini) struct signing signing = signing_of(store, request);
    scope(text_free) char *url = mem_format("%s%s", store->url, request->uri);
    const struct relay_request relay_request = {.method = request->method,
                                                .url = url,
                                                .headers = signing.headers,
                                                .header_count = signing.header_count,
                                                .length = request->length,
                                                .is_serial = request->is_serial};

    return relay_begin(store->upstream, connection, &relay_request);
}

const char *s3_store_fetch(const struct s3_store *store, const struct s3_store_request *request,
                           const atomic_bool *is_cancelled, long *out_status,
                           struct buffer *out_body)
{
    scope(signing_fini) struct signing signing = signing_of(store, request);
    scope(text_free) char *url = mem_format("%s%s", store->url, request->uri);
    const struct fetch fetch = {request->method,      url,
                                signing.headers,      signing.header_count,
                                store->authority,     .is_cancelled = is_cancelled,
                                .is_tunnelled = true, .max_bytes = LISTING_BYTES_MAX};

    return fetch_perform(&fetch, out_status, out_body);
}
