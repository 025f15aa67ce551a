#include "server/sigv4/canonical.h"

#include <ctype.h>
#include <openssl/sha.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/base/text.h"

/* Separates a name from its value during sorting. It is lower than any byte of a name. */
#define SORT_SEPARATOR '\1'

static const char signature_name[] = "X-Amz-Signature";

/* ---- the path */

static void append_byte(struct buffer *out, unsigned char c)
{
    static const char hex[] = "0123456789ABCDEF";

    if (isalnum(c) || (c && strchr("-._~", c)))
        buffer_append(out, &c, 1);
    else
        buffer_append(out, (char[3]){'%', hex[c >> 4], hex[c & 15]}, 3);
}

static void append_encoded(struct buffer *out, const char *text, size_t len)
{
    for (size_t i = 0; i < len; i++)
        append_byte(out, (unsigned char)text[i]);
}

void canonical_encode(const char *text, bool slashes, struct buffer *out)
{
    for (; *text; text++)
        if (slashes && *text == '/')
            buffer_append(out, text, 1);
        else
            append_byte(out, (unsigned char)*text);
}

/* Remove the last segment, as ".." does, but never go above the root. */
static void drop_segment(struct buffer *out, size_t root)
{
    while (out->len > root && out->base[--out->len] != '/')
        ;
}

/* Append the path without empty segments and dots. It is encoded once more, as the client has
 * encoded it already. */
static void append_path(struct buffer *out, const char *path, size_t len)
{
    const char *end = path + len;
    size_t root = out->len;

    for (const char *at = path; at < end; at++) {
        const char *slash = memchr(at, '/', (size_t)(end - at));
        size_t part = (size_t)((slash ? slash : end) - at);

        if (part == 2 && memcmp(at, "..", 2) == 0) {
            drop_segment(out, root);
        } else if (part > 0 && !(part == 1 && *at == '.')) {
            buffer_append(out, "/", 1);
            append_encoded(out, at, part);
        }
        at += part;
    }
    if (out->len == root || (len > 0 && end[-1] == '/'))
        buffer_append(out, "/", 1);
}

/* ---- re-encoding */

static int digit_of(char c)
{
    return isdigit((unsigned char)c) ? c - '0' : (c | 0x20) - 'a' + 10;
}

/* Decode and re-encode a string, so that the client's choice of encoding does not matter. The
 * character `kept` is left as it is; in a query '+' is a space. */
static void append_reencoded(struct buffer *out, const char *text, size_t len, char kept)
{
    for (size_t i = 0; i < len; i++) {
        bool escaped = text[i] == '%' && i + 2 < len && isxdigit((unsigned char)text[i + 1]) &&
                       isxdigit((unsigned char)text[i + 2]);

        if (escaped) {
            append_byte(out, (unsigned char)(digit_of(text[i + 1]) << 4 | digit_of(text[i + 2])));
            i += 2;
        } else if (text[i] == kept) {
            buffer_append(out, &kept, 1);
        } else {
            append_byte(out, text[i] == '+' && !kept ? ' ' : (unsigned char)text[i]);
        }
    }
}

/* ---- the query */

/* Build a sortable name-value pair. The caller frees the result. */
static char *pair_of(const char *text, size_t len)
{
    const char *equals = memchr(text, '=', len);
    size_t name = equals ? (size_t)(equals - text) : len;
    struct buffer pair = {0};

    append_reencoded(&pair, text, name, 0);
    buffer_append(&pair, (char[1]){SORT_SEPARATOR}, 1);
    if (equals)
        append_reencoded(&pair, equals + 1, len - name - 1, 0);
    buffer_append(&pair, "", 1);
    return (char *)pair.base;
}

static bool is_signature(const char *pair)
{
    size_t len = strlen(signature_name);

    return strncmp(pair, signature_name, len) == 0 && pair[len] == SORT_SEPARATOR;
}

static void append_pair(struct buffer *out, char *pair, bool is_first)
{
    *strchr(pair, SORT_SEPARATOR) = '=';
    buffer_append_text(out, is_first ? "" : "&");
    buffer_append_text(out, pair);
}

/* Append the query, sorted by names and then by values, without a presigned request's own
 * signature. */
static void append_query(struct buffer *out, const char *query)
{
    char **pairs = mem_new_array(char *, strlen(query) / 2 + 1);
    size_t count = 0, begin = out->len;

    while (*query) {
        size_t len = strcspn(query, "&");

        if (len > 0)
            pairs[count++] = pair_of(query, len);
        query += len + (query[len] == '&');
    }
    if (count > 1)
        qsort(pairs, count, sizeof *pairs, text_compare_indirect);
    for (size_t i = 0; i < count; i++) {
        if (!is_signature(pairs[i]))
            append_pair(out, pairs[i], out->len == begin);
        free(pairs[i]);
    }
    free(pairs);
}

/* ---- the headers that were signed, in the order of their list */

char *canonical_next_name(struct bytes *list)
{
    const char *end = list->len ? memchr(list->base, ';', list->len) : NULL;
    size_t len = end ? (size_t)(end - (const char *)list->base) : list->len;
    char *name;

    if (list->len == 0)
        return NULL;
    name = strndup(list->base, len);
    mem_must_have(name);
    len += end != NULL;
    *list = (struct bytes){(const char *)list->base + len, list->len - len};
    return name;
}

/* Append a header's value, trimmed and with runs of spaces collapsed. */
static void append_value(struct buffer *out, const char *value)
{
    static const char blanks[] = " \t";

    value += strspn(value, blanks);
    while (*value) {
        size_t len = strcspn(value, blanks);

        buffer_append(out, value, len);
        value += len + strspn(value + len, blanks);
        if (*value)
            buffer_append(out, " ", 1);
    }
}

static void append_header(struct buffer *out, const char *name, const struct http_request *request)
{
    const char *value;

    buffer_append_format(out, "%s:", name);
    for (size_t i = 0; (value = request->header(request->context, name, i)); i++) {
        buffer_append_text(out, i ? "," : "");
        append_value(out, value);
    }
    buffer_append(out, "\n", 1);
}

void canonical_hash(struct buffer *out, struct bytes data)
{
    uint8_t hash[SHA256_DIGEST_LENGTH];
    char digits[2 * SHA256_DIGEST_LENGTH + 1];

    SHA256(data.base, data.len, hash);
    buffer_append_text(out, hex_put(hash, sizeof hash, digits));
}

/* ---- S3: a key may have any form, and the payload hash comes from a header */

static bool is_s3(const struct sigv4 *parts)
{
    return parts->service.len == 2 && memcmp(parts->service.base, "s3", 2) == 0;
}

void canonical_s3_path(struct buffer *out, struct bytes path)
{
    append_reencoded(out, path.base, path.len, '/');
}

static void append_payload(const struct http_request *request, struct buffer *out)
{
    const char *payload = request->header(request->context, "x-amz-content-sha256", 0);

    buffer_append_text(out, payload ? payload : "UNSIGNED-PAYLOAD"); /* A presigned request. */
}

void canonical_request(const struct sigv4 *parts, const struct http_request *request,
                       struct buffer *out)
{
    size_t path = strcspn(request->uri, "?");
    struct bytes list = parts->signed_headers;
    char *name;

    buffer_append_format(out, "%s\n", request->method);
    if (is_s3(parts))
        canonical_s3_path(out, (struct bytes){request->uri, path});
    else
        append_path(out, request->uri, path);
    buffer_append(out, "\n", 1);
    append_query(out, request->uri + path + (request->uri[path] == '?'));
    buffer_append(out, "\n", 1);
    for (; (name = canonical_next_name(&list)); free(name))
        append_header(out, name, request);
    buffer_append(out, "\n", 1);
    buffer_append(out, parts->signed_headers.base, parts->signed_headers.len);
    buffer_append(out, "\n", 1);
    if (is_s3(parts))
        append_payload(request, out);
    else
        canonical_hash(out, request->body);
}
