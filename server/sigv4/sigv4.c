#include "server/sigv4/sigv4.h"

#include <ctype.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/wire/form.h"
#include "server/base/mem.h"

#define ALGORITHM "AWS4-HMAC-SHA256"
#define DIGITS    "0123456789"

enum {
    SCOPE_PARTS = 5, /* key id, date, region, service, "aws4_request" */
    DATE_CHARS = 8,
    SIGNATURE_CHARS = 64,
    QUOTE_CHARS = 100, /* Maximum length of user input quoted in an error. */
};

static bool bytes_equal(struct bytes part, const char *text)
{
    return part.len == strlen(text) && memcmp(part.base, text, part.len) == 0;
}

/* `part` must lie within a string. */
static bool consists_of(struct bytes part, const char *chars)
{
    return strspn(part.base, chars) >= part.len;
}

static struct bytes trimmed(const char *from, const char *to)
{
    while (from < to && isblank((unsigned char)*from))
        from++;
    while (to > from && isblank((unsigned char)to[-1]))
        to--;
    return (struct bytes){from, (size_t)(to - from)};
}

/* Parse one `Name=value` of the comma-separated list. Names other than these three are ignored. */
static void parse_parameter(struct bytes text, struct bytes *credential, struct sigv4 *out)
{
    const char *base = text.base;
    const char *equals = memchr(base, '=', text.len);
    struct bytes name, value;

    if (!equals)
        return;
    name = trimmed(base, equals);
    value = trimmed(equals + 1, base + text.len);
    if (bytes_equal(name, "Credential"))
        *credential = value;
    else if (bytes_equal(name, "SignedHeaders"))
        out->signed_headers = value;
    else if (bytes_equal(name, "Signature"))
        out->signature = value;
}

static void parse_parameters(const char *list, struct bytes *credential, struct sigv4 *out)
{
    for (;;) {
        const char *end = strchrnul(list, ',');

        parse_parameter(trimmed(list, end), credential, out);
        if (!*end)
            return;
        list = end + 1;
    }
}

/* Split at slashes into exactly five parts. */
static bool parse_scope(struct bytes credential, struct sigv4 *out)
{
    struct bytes parts[SCOPE_PARTS];
    const char *at = credential.base;
    const char *end = at + credential.len;

    for (int i = 0; i < SCOPE_PARTS; i++) {
        const char *slash = memchr(at, '/', (size_t)(end - at));

        if ((slash == NULL) != (i == SCOPE_PARTS - 1))
            return false;
        parts[i] = (struct bytes){at, (size_t)((slash ? slash : end) - at)};
        if (parts[i].len == 0)
            return false;
        at = slash ? slash + 1 : end;
    }
    out->access_key = parts[0];
    out->date = parts[1];
    out->region = parts[2];
    out->service = parts[3];
    return out->date.len == DATE_CHARS && consists_of(out->date, DIGITS) &&
           bytes_equal(parts[4], "aws4_request");
}

/* Check that all parts are present. Reports all missing ones at once, in AWS's wording. */
static bool check_complete(const struct sigv4 *parts, struct bytes credential, const char *date,
                           char why[SIGV4_WHY_CHARS])
{
    bool is_complete = credential.len && parts->signed_headers.len && parts->signature.len && date;

    if (!is_complete)
        snprintf(
            why, SIGV4_WHY_CHARS, "%s%s%s%s",
            credential.len ? "" : "Authorization header requires 'Credential' parameter. ",
            parts->signature.len ? "" : "Authorization header requires 'Signature' parameter. ",
            parts->signed_headers.len ? ""
                                      : "Authorization header requires 'SignedHeaders' parameter. ",
            date ? ""
                 : "Authorization header requires existence of either a 'X-Amz-Date' or a "
                   "'Date' header. ");
    return is_complete;
}

int sigv4_parse(const char *authorization, const char *date, struct sigv4 *out,
                char out_why[SIGV4_WHY_CHARS])
{
    struct sigv4 parts = {0};
    struct bytes credential = {0};
    size_t algorithm;

    if (!authorization)
        return SIGV4_MISSING;
    algorithm = strcspn(authorization, " \t");
    if (algorithm != strlen(ALGORITHM) || memcmp(authorization, ALGORITHM, algorithm) != 0) {
        snprintf(out_why, SIGV4_WHY_CHARS, "Unsupported AWS 'algorithm': '%.*s'.",
                 (int)(algorithm < QUOTE_CHARS ? algorithm : QUOTE_CHARS), authorization);
        return SIGV4_INCOMPLETE;
    }

    parse_parameters(authorization + algorithm, &credential, &parts);
    if (!check_complete(&parts, credential, date, out_why))
        return SIGV4_INCOMPLETE;
    if (!parse_scope(credential, &parts)) {
        snprintf(out_why, SIGV4_WHY_CHARS,
                 "Credential must have exactly 5 slash-delimited elements, "
                 "keyid/yyyymmdd/region/service/aws4_request, got '%.*s'.",
                 (int)(credential.len < QUOTE_CHARS ? credential.len : QUOTE_CHARS),
                 (const char *)credential.base);
        return SIGV4_INCOMPLETE;
    }
    if (parts.signature.len != SIGNATURE_CHARS ||
        !consists_of(parts.signature, DIGITS "abcdefABCDEF")) {
        snprintf(out_why, SIGV4_WHY_CHARS, "Signature must be %d hexadecimal digits.",
                 SIGNATURE_CHARS);
        return SIGV4_INCOMPLETE;
    }
    *out = parts;
    return 0;
}

static void append_parameter(struct bytes query, const char *name, const char *header,
                             struct buffer *out)
{
    scope(text_free) char *value = form_value(query, name);

    if (value)
        buffer_append_format(out, "%s=%s, ", header, value);
}

void presigned_read(struct bytes query, struct presigned *out)
{
    scope(text_free) char *algorithm = form_value(query, "X-Amz-Algorithm");
    struct buffer text = {0};

    *out = (struct presigned){0};
    if (!algorithm)
        return;
    buffer_append_format(&text, "%s ", algorithm);
    append_parameter(query, "X-Amz-Credential", "Credential", &text);
    append_parameter(query, "X-Amz-SignedHeaders", "SignedHeaders", &text);
    append_parameter(query, "X-Amz-Signature", "Signature", &text);
    buffer_append(&text, "", 1);
    out->authorization = (char *)text.base;
    out->date = form_value(query, "X-Amz-Date");
    out->expires = form_value(query, "X-Amz-Expires");
    out->token = form_value(query, "X-Amz-Security-Token");
}

void presigned_fini(struct presigned *presigned)
{
    free(presigned->authorization);
    free(presigned->date);
    free(presigned->expires);
    free(presigned->token);
    *presigned = (struct presigned){0};
}
