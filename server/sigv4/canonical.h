/*
 * Builds the canonical form of a request, so that client and server sign the same string however it
 * was sent ("Create a signed AWS API request" in the IAM User Guide).
 *
 * S3's form differs: paths are encoded once instead of twice, dots and empty segments are kept, and
 * the body's hash is replaced by the value of x-amz-content-sha256, which may be UNSIGNED-PAYLOAD.
 */
#pragma once

#include "proto/wire/rest.h"
#include "server/base/bytes.h"
#include "server/sigv4/sigv4.h"

/* Append the canonical request, using the headers listed in `parts` and the body as it was sent. */
void canonical_request(const struct sigv4 *parts, const struct http_request *request,
                       struct buffer *out);

/* Append `text`, URI-encoded. Slashes are kept if `slashes` is true. */
void canonical_encode(const char *text, bool slashes, struct buffer *out);

/* Append an encoded path in S3's canonical form. */
void canonical_s3_path(struct buffer *out, struct bytes path);

/* Consume the next name of a semicolon-separated list. Returns NULL at the end. The caller frees
 * the result. */
char *canonical_next_name(struct bytes *list);

/* Append the SHA-256 of these bytes, in hex. */
void canonical_hash(struct buffer *out, struct bytes data);
