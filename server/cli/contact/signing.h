/*
 * Signs an API call with an access key (AWS Signature Version 4). Every operation is signed for the
 * service `cais`, so that AWS would never accept the request.
 */
#pragma once

#include <time.h>

#include "proto/base/bytes.h"
#include "server/cli/contact/aws_profile.h"

/* A POST to the path "/". */
struct signing {
    const char *host;   /* The Host header. */
    const char *target; /* The X-Amz-Target header. */
    struct bytes body;
    time_t now;
};

/* Append the signature headers, each ending in CRLF. The profile must have a key. */
void signing_append(const struct signing *call, const struct aws_profile *profile,
                    struct buffer *out);
