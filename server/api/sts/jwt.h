/*
 * JSON Web Tokens (RFC 7519) as OpenID Connect issuers sign them: with RS256, RS384, RS512, ES256,
 * ES384 or ES512. Keys or URLs in a token's own header are never used.
 */
#pragma once

#include <jansson.h>
#include <stdint.h>

#include "server/base/bytes.h"

enum { JWT_BYTES_MAX = 20000 };

struct jwt {
    json_t *header, *claims;
    struct bytes signed_part; /* Borrowed from the token. */
    struct buffer signature;
};

/* Decode a token without verifying it. Return false unless it has a supported algorithm and the
 * claims iss, sub, aud and exp. In both cases the caller calls jwt_fini(). */
bool jwt_decode(const char *token, struct jwt *out);
void jwt_fini(struct jwt *jwt);

/* Return a value of a claim that is a string or a list of them, or NULL past the end. Borrowed. */
const char *jwt_claim(const struct jwt *jwt, const char *name, size_t index);

enum jwt_outcome {
    JWT_UNKNOWN_KEY = 1,
    JWT_BAD_SIGNATURE,
    JWT_EXPIRED,
    JWT_NOT_YET_VALID,
};

/* Check the signature and the validity period. `keys` is the list in a JWK Set (RFC 7517). */
int jwt_verify(const struct jwt *jwt, const json_t *keys, uint64_t now_ms);

static inline void jwt_fini_scoped(struct jwt *jwt)
{
    jwt_fini(jwt);
}
