/*
 * Decodes and verifies the body of an S3 request as it arrives.
 *
 * x-amz-content-sha256 selects one of two forms: plain, or aws-chunked, where each chunk may be
 * signed and a checksum may follow ("Signature Calculations for the Authorization Header:
 * Transferring Payload in Multiple Chunks" in the S3 API Reference).
 *
 * A body can only be verified at its end. Its last byte is held back until then, so the store never
 * receives the whole of an invalid body.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/wire/rest.h"
#include "server/services/s3/api/api.h"
#include "server/sigv4/signature.h"

struct s3_body;

/* Parameters for verifying chunk signatures. */
struct s3_signing {
    bool is_known; /* If false, any key and any signature are accepted. */
    uint8_t key[SIGNATURE_KEY_BYTES];
    char signature[SIGNATURE_CHARS + 1]; /* The request's own signature. */
    char *date, *scope; /* "20130524T000000Z", "20130524/us-east-1/s3/aws4_request" */
};

/* Read the body's encoding from the headers. The caller frees *out. Takes ownership of the strings
 * in `signing`. Outcomes: enum s3_outcome. */
int s3_body_open(const struct http_request *http, const struct s3_signing *signing,
                 struct s3_body **out, struct s3_refusal *out_refusal);
void s3_body_free(struct s3_body *body);

/* Return the decoded length. */
int64_t s3_body_length(const struct s3_body *body);
/* Return the body's SHA-256 in hex, or UNSIGNED-PAYLOAD if the client did not send it. */
const char *s3_body_payload(const struct s3_body *body);

/* Consume all or a prefix of *piece, and set *piece to the remainder. Set *out to the bytes to
 * forward, which point into the piece and may be empty. */
int s3_body_feed(struct s3_body *body, struct bytes *piece, struct bytes *out,
                 struct s3_refusal *out_refusal);
/* Verify the complete body. Set *out to its last byte, if it is not empty. */
int s3_body_end(struct s3_body *body, struct bytes *out, struct s3_refusal *out_refusal);
