/*
 * Computes the signature that a request must have: AWS Signature Version 4 ("Signing AWS API
 * requests" in the IAM User Guide).
 */
#pragma once

#include <stdbool.h>

#include "server/base/bytes.h"
#include "server/sigv4/canonical.h"

enum { SIGNATURE_CHARS = 64, SIGNATURE_KEY_BYTES = 32 };

/* Return whether this lower-case header name is among the signed headers. */
bool signature_covers(const struct sigv4 *parts, const char *name);

/* Compute the hex signature of a request with this X-Amz-Date and secret. */
void signature_make(const struct sigv4 *parts, const struct http_request *request, const char *date,
                    const char *secret, char out[SIGNATURE_CHARS + 1]);

/* Derive the signing key for the scope in `parts`. */
void signature_key(const struct sigv4 *parts, const char *secret, uint8_t out[SIGNATURE_KEY_BYTES]);
/* Sign a string with a signing key. */
void signature_of_text(const uint8_t key[SIGNATURE_KEY_BYTES], const char *text,
                       char out[SIGNATURE_CHARS + 1]);
