#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proto/wire/form.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/services/s3/api/api.h"
#include "server/services/s3/api/tags.h"
#include "server/sigv4/canonical.h"

#define CONTROL_PATH "/v20180820/"

enum { PARAMETERS_MAX = 24 };

const char *const s3_key_headers[S3_KEY_HEADERS] = {
    "if-match",
    "if-none-match",
    "x-amz-acl",
    "x-amz-content-sha256",
    "x-amz-metadata-directive",
    "x-amz-server-side-encryption",
    "x-amz-server-side-encryption-aws-kms-key-id",
    "x-amz-storage-class",
};

/* A decoded query parameter. */
struct parameter {
    char *name, *value; /* Both owned. `value` is NULL if there is no '='. */
};

struct parser {
    const struct http_request *http;
    struct s3_request *out;
    struct s3_refusal *refusal;
    struct parameter parameters[PARAMETERS_MAX];
    size_t parameter_count;
    bool is_control;
};

static void name_fini(struct s3_name *name)
{
    free(name->bucket);
    free(name->key);
    free(name->version);
}

void s3_request_fini(struct s3_request *request)
{
    name_fini(&request->name);
    name_fini(&request->source);
    free(request->prefix);
    free(request->delimiter);
    free(request->max_keys);
    free(request->uri);
    free(request->copy_source);
    for (size_t i = 0; i < S3_KEY_HEADERS; i++)
        free(request->key_header_values[i]);
    for (size_t i = 0; i < request->object_count; i++)
        name_fini(&request->objects[i]);
    free(request->objects);
    s3_tags_fini(&request->bucket_tags);
    free(request->acl);
    buffer_fini(&request->body);
    *request = (struct s3_request){0};
}

void s3_refusal_fini(struct s3_refusal *refusal)
{
    free(refusal->text);
    refusal->text = NULL;
}

/* Takes ownership of `text`. */
static int refuse(const struct parser *parser, const char *code, unsigned status, char *text)
{
    *parser->refusal = (struct s3_refusal){code, status, text};
    return S3_REFUSED;
}

/* ---- names */

static int check_bucket(const struct parser *parser, const char *name)
{
    if (name && s3_bucket_is_valid(name))
        return 0;
    return refuse(parser, "InvalidBucketName", 400,
                  mem_format("The specified bucket is not valid: %.100s", name ? name : "?"));
}

/* Return the first slash, which may be encoded, or NULL. */
static const char *find_slash(const char *at, const char *end, size_t *out_len)
{
    for (; at < end; at++) {
        *out_len = *at == '/' ? 1 : strlen("%2F");
        if (*at == '/' || (end - at >= 3 && strncasecmp(at, "%2F", 3) == 0))
            return at;
    }
    return NULL;
}

/* Parse a URI-encoded "/bucket/key". The key, or both parts, may be absent. */
static int read_name(const struct parser *parser, struct bytes path, struct s3_name *out)
{
    const char *base = path.base, *end = base + path.len;
    size_t slash_len = 0;
    const char *slash = find_slash(base, end, &slash_len);

    if (slash && slash == base) {
        base += slash_len;
        slash = find_slash(base, end, &slash_len);
    }
    if (base == end)
        return 0;
    out->bucket = form_decode((struct bytes){base, (size_t)((slash ? slash : end) - base)}, false);
    if (check_bucket(parser, out->bucket) != 0)
        return S3_REFUSED;
    if (!slash || slash + slash_len == end)
        return 0;
    base = slash + slash_len;
    out->key = form_decode((struct bytes){base, (size_t)(end - base)}, false);
    return s3_check_key(out->bucket, out->key, parser->refusal);
}

/* Parse the path of a request to S3 Control. */
static int read_control_name(const struct parser *parser, struct bytes path, struct s3_name *out)
{
    static const char prefix[] = CONTROL_PATH "tags/arn:aws:s3:::";
    scope(text_free) char *text = form_decode(path, false);

    if (!text || !text_starts_with(text, prefix))
        return s3_refuse(parser->refusal, "NotImplemented", 501,
                         "Of S3 Control, Cais supports only the tags of buckets, not %.100s",
                         text ? text : "this path");
    out->bucket = mem_string(text + strlen(prefix));
    return check_bucket(parser, out->bucket);
}

/* Stores act on the current object if the id is empty, so that is what must be authorized. */
static void drop_empty_version(struct s3_name *name)
{
    if (text_equals(name->version, ""))
        free(steal(name->version));
}

static void append_name(const struct s3_name *name, struct buffer *out)
{
    buffer_append_text(out, "/");
    if (name->bucket)
        canonical_encode(name->bucket, false, out);
    if (!name->key)
        return;
    buffer_append_text(out, "/");
    canonical_encode(name->key, true, out);
}

/* ---- the query */

static const struct parameter *find(const struct parser *parser, const char *name)
{
    for (size_t i = 0; i < parser->parameter_count; i++)
        if (strcmp(parser->parameters[i].name, name) == 0)
            return &parser->parameters[i];
    return NULL;
}

static char *copy_value(const struct parser *parser, const char *name)
{
    const struct parameter *found = find(parser, name);

    return found ? mem_string(found->value ? found->value : "") : NULL;
}

/* Return whether the parameter belongs to a presigned URL's signature, or is only for the client's
 * own log. */
static bool is_client_parameter(const char *name)
{
    static const char *const names[] = {"X-Amz-Algorithm", "X-Amz-Credential",    "X-Amz-Expires",
                                        "X-Amz-Signature", "X-Amz-SignedHeaders", "x-id"};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strcasecmp(name, names[i]) == 0)
            return true;
    return false;
}

static int read_parameter(struct parser *parser, struct bytes text)
{
    const char *equals = memchr(text.base, '=', text.len);
    size_t name_len = equals ? (size_t)(equals - (const char *)text.base) : text.len;
    scope(text_free) char *name = form_decode((struct bytes){text.base, name_len}, true);
    scope(text_free) char *value =
        equals ? form_decode((struct bytes){equals + 1, text.len - name_len - 1}, true) : NULL;

    if (!name || (equals && !value))
        return refuse(parser, "InvalidURI", 400, mem_string("Couldn't parse the specified URI."));
    parser->out->is_presigned =
        parser->out->is_presigned || strcasecmp(name, "X-Amz-Signature") == 0;
    if (is_client_parameter(name) || s3_header_is_ignorable(name, value ? value : ""))
        return 0;
    if (strncasecmp(name, "X-Amz-", 6) == 0)
        return refuse(parser, "NotImplemented", 501,
                      mem_format("Cais accepts %.100s only as a header, not in a presigned URL's "
                                 "query: sign the header and send it with the request.",
                                 name));
    if (parser->is_control && text_equals(parser->http->method, "DELETE") &&
        text_equals(name, "tagKeys"))
        return s3_tags_put(&parser->out->bucket_tags, value, NULL, parser->refusal);
    if (find(parser, name) || parser->parameter_count == PARAMETERS_MAX)
        return refuse(
            parser, "InvalidArgument", 400,
            mem_format("The query has too many parameters, or a duplicate: %.100s", name));
    parser->parameters[parser->parameter_count++] = (struct parameter){steal(name), steal(value)};
    return 0;
}

static int read_query(struct parser *parser, const char *query)
{
    int r = 0;

    while (*query && r == 0) {
        size_t len = strcspn(query, "&");

        if (len > 0)
            r = read_parameter(parser, (struct bytes){query, len});
        query += len + (query[len] == '&');
    }
    return r;
}

static bool is_listed(const char *list, const char *name)
{
    size_t len = strlen(name);

    for (const char *at = list; at && len > 0 && (at = strstr(at, name)); at++)
        if ((at == list || at[-1] == ' ') && (at[len] == ' ' || !at[len]))
            return true;
    return false;
}

/* Return whether `value` has a "." or ".." segment. File-based stores may treat a marker as a
 * path. */
static bool has_dot_segment(const char *value)
{
    for (;;) {
        size_t len = strcspn(value, "/");

        if (len > 0 && len <= 2 && memcmp(value, "..", len) == 0)
            return true;
        if (!value[len])
            return false;
        value += len + 1;
    }
}

static bool is_harmless(const struct parameter *parameter)
{
    static const char ids[] = "uploadId versionId upload-id-marker version-id-marker";
    static const char markers[] = "marker start-after key-marker continuation-token";
    const char *value = parameter->value ? parameter->value : "";

    if (strcmp(parameter->name, "prefix") == 0)
        return s3_key_is_safe(value, true);
    if (is_listed(ids, parameter->name))
        return s3_id_is_safe(value);
    return !is_listed(markers, parameter->name) || !has_dot_segment(value);
}

/* ---- the operation */

static bool row_matches(const struct parser *parser, const struct s3_operation *row,
                        enum s3_level level)
{
    return strcmp(row->method, parser->http->method) == 0 && row->level == level &&
           (!row->selector || find(parser, row->selector)) &&
           (!row->copies || parser->http->header(parser->http->context, "x-amz-copy-source", 0));
}

/* `parameter` is the unknown parameter, or NULL. */
static int refuse_unknown(const struct parser *parser, const char *parameter)
{
    const struct s3_name *name = &parser->out->name;

    return refuse(parser, "NotImplemented", 501,
                  mem_format("Cais does not support this S3 request: %.20s on %s%s%.50s",
                             parser->http->method,
                             name->key      ? "an object"
                             : name->bucket ? "a bucket"
                                            : "all buckets",
                             parameter ? " with ?" : "", parameter ? parameter : ""));
}

static int find_row(struct parser *parser)
{
    const struct s3_name *name = &parser->out->name;
    enum s3_level level = parser->is_control ? S3_CONTROL
                          : name->key        ? S3_OBJECT
                          : name->bucket     ? S3_BUCKET
                                             : S3_SERVICE;

    for (size_t i = 0; i < s3_operation_count && !parser->out->row; i++)
        if (row_matches(parser, &s3_operations[i], level))
            parser->out->row = &s3_operations[i];
    if (parser->out->row)
        return 0;
    return refuse_unknown(parser, parser->parameter_count ? parser->parameters[0].name : NULL);
}

/* Refuse parameters that the row does not list, because its IAM action would not cover them. */
static int check_parameters(const struct parser *parser)
{
    const struct s3_operation *row = parser->out->row;

    for (size_t i = 0; i < parser->parameter_count; i++) {
        const struct parameter *parameter = &parser->parameters[i];
        bool is_selector = row->selector && strcmp(row->selector, parameter->name) == 0;

        if (!is_selector && !is_listed(row->parameters, parameter->name))
            return refuse_unknown(parser, parameter->name);
        if (!is_harmless(parameter))
            return refuse(parser, "InvalidArgument", 400,
                          mem_format("%s has a segment that is empty or only dots: %.200s",
                                     parameter->name, parameter->value));
    }
    return 0;
}

static char *build_uri(const struct parser *parser)
{
    struct buffer uri = {0};

    append_name(&parser->out->name, &uri);
    for (size_t i = 0; i < parser->parameter_count; i++) {
        buffer_append_text(&uri, i ? "&" : "?");
        canonical_encode(parser->parameters[i].name, false, &uri);
        buffer_append_text(&uri, "=");
        if (parser->parameters[i].value)
            canonical_encode(parser->parameters[i].value, false, &uri);
    }
    buffer_append(&uri, "", 1);
    return (char *)uri.base;
}

/* ---- copy source: URI-encoded "bucket/key?versionId=...", with or without a leading slash */

static int read_source(const struct parser *parser)
{
    static const char version[] = "?versionId=";
    const char *header = parser->http->header(parser->http->context, "x-amz-copy-source", 0);
    const char *query = strstr(header, version);
    struct s3_name *source = &parser->out->source;
    size_t len = query ? (size_t)(query - header) : strlen(header);
    struct buffer encoded = {0};

    if (read_name(parser, (struct bytes){header, len}, source) != 0)
        return S3_REFUSED;
    if (query)
        source->version = form_decode(
            (struct bytes){query + strlen(version), strlen(query) - strlen(version)}, false);
    if (!source->key || (query && (!source->version || !s3_id_is_safe(source->version))))
        return refuse(parser, "InvalidArgument", 400,
                      mem_string("Copy Source must mention the source bucket and key: "
                                 "sourcebucket/sourcekey"));
    drop_empty_version(source);
    append_name(source, &encoded);
    if (source->version) {
        buffer_append_text(&encoded, version);
        canonical_encode(source->version, false, &encoded);
    }
    buffer_append(&encoded, "", 1);
    parser->out->copy_source = (char *)encoded.base;
    return 0;
}

/* A checksum on CompleteMultipartUpload covers the whole object, which only the store has seen. */
static int check_complete_upload(const struct parser *parser)
{
    const struct s3_operation *row = parser->out->row;

    if (strcmp(row->operation.name, "s3.CompleteMultipartUpload") != 0)
        return 0;
    for (size_t i = 0; i < S3_CHECKSUM_HEADERS; i++)
        if (parser->http->header(parser->http->context, s3_checksum_headers[i], 0))
            return refuse(parser, "NotImplemented", 501,
                          mem_format("Cais verifies each part of an upload, but not a checksum of "
                                     "the whole object: omit %s.",
                                     s3_checksum_headers[i]));
    return 0;
}

/* SeaweedFS treats a part without a valid number as a PutObject. */
static int check_part_number(const struct parser *parser)
{
    scope(text_free) char *text = copy_value(parser, "partNumber");

    if (!text_equals(parser->http->method, "PUT") || !find(parser, "uploadId") ||
        (text && *text && !text[strspn(text, "0123456789")]))
        return 0;
    return s3_refuse(parser->refusal, "InvalidArgument", 400,
                     "Part number must be an integer between 1 and 10000, inclusive");
}

static int read_all(struct parser *parser)
{
    const char *uri = parser->http->uri;
    struct s3_request *out = parser->out;
    size_t path = strcspn(uri, "?");
    int r = (parser->is_control ? read_control_name : read_name)(parser, (struct bytes){uri, path},
                                                                 &out->name);

    if (r == 0)
        r = read_query(parser, uri + path + (uri[path] == '?'));
    if (r == 0)
        r = find_row(parser);
    if (r == 0)
        r = check_parameters(parser);
    if (r == 0)
        r = check_complete_upload(parser);
    if (r == 0)
        r = check_part_number(parser);
    if (r == 0 && out->row->copies)
        r = read_source(parser);
    if (r != 0)
        return r;
    out->tags = parser->http->header(parser->http->context, "x-amz-tagging", 0) != NULL;
    for (size_t i = 0; i < S3_KEY_HEADERS; i++)
        out->key_header_values[i] =
            mem_string(parser->http->header(parser->http->context, s3_key_headers[i], 0));
    out->acl = mem_string(parser->http->header(parser->http->context, "x-amz-acl", 0));
    out->name.version = copy_value(parser, "versionId");
    drop_empty_version(&out->name);
    out->prefix = copy_value(parser, "prefix");
    out->delimiter = copy_value(parser, "delimiter");
    out->max_keys = copy_value(parser, "max-keys");
    out->uri = build_uri(parser);
    return 0;
}

int s3_read(const struct http_request *http, struct s3_request *out, struct s3_refusal *out_refusal)
{
    struct parser parser = {.http = http,
                            .out = out,
                            .refusal = out_refusal,
                            .is_control = text_starts_with(http->uri, CONTROL_PATH) &&
                                          http->header(http->context, "x-amz-account-id", 0)};
    int r = read_all(&parser);

    for (size_t i = 0; i < parser.parameter_count; i++) {
        free(parser.parameters[i].name);
        free(parser.parameters[i].value);
    }
    return r;
}
