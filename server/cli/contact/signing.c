#include "server/cli/contact/signing.h"

#include <string.h>

#include "proto/base/text.h"
#include "proto/sigv4/signature.h"

#define REGION  "us-east-1" /* Managers accept any region. */
#define SERVICE "cais"

enum { DAY_CHARS = 8, DATE_CHARS = 16 };

struct signed_header {
    const char *name, *value;
};

static const char *header_at(const void *context, const char *name, size_t index)
{
    for (const struct signed_header *header = context; header->name && index == 0; header++)
        if (strcmp(header->name, name) == 0)
            return header->value;
    return NULL;
}

void signing_append(const struct signing *call, const struct aws_profile *profile,
                    struct buffer *out)
{
    char date[DATE_CHARS + 1], signature[SIGNATURE_CHARS + 1];
    const char *names = profile->token ? "host;x-amz-date;x-amz-security-token;x-amz-target"
                                       : "host;x-amz-date;x-amz-target";
    const struct signed_header headers[] = {{"host", call->host},
                                            {"x-amz-date", date},
                                            {"x-amz-security-token", profile->token},
                                            {"x-amz-target", call->target},
                                            {NULL, NULL}};
    const struct http_request request = {"POST", "/", call->body, header_at, headers};
    const struct sigv4 parts = {.date = {date, DAY_CHARS},
                                .region = text_bytes(REGION),
                                .service = text_bytes(SERVICE),
                                .signed_headers = text_bytes(names)};
    struct tm tm;

    strftime(date, sizeof date, "%Y%m%dT%H%M%SZ", gmtime_r(&call->now, &tm));
    signature_make(&parts, &request, date, profile->secret, signature);
    buffer_append_format(out,
                         "X-Amz-Date: %s\r\nAuthorization: AWS4-HMAC-SHA256 "
                         "Credential=%s/%.8s/" REGION "/" SERVICE "/aws4_request, "
                         "SignedHeaders=%s, Signature=%s\r\n",
                         date, profile->key, date, names, signature);
    if (profile->token)
        buffer_append_format(out, "X-Amz-Security-Token: %s\r\n", profile->token);
}
