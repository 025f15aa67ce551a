/*
 * Generates and verifies join tokens.
 *
 * A token's secret is 16 random bytes that only the operator has. The tables hold its digest.
 */
#pragma once

#include <stdint.h>

#include "proto/command.pb-c.h"
#include "proto/state.pb-c.h"
#include "server/base/bytes.h"
#include "server/base/random.h"
#include "storage/env/env.h"

enum {
    TOKEN_SECRET_BYTES = 16,
    TOKEN_DIGEST_BYTES = 32,
    TOKEN_JOINS_MAX = 100, /* The highest limit that a token can have. */
    TOKEN_SECRET_TEXT = 2 * TOKEN_SECRET_BYTES + 1,
    TOKEN_DIGEST_TEXT = 2 * TOKEN_DIGEST_BYTES + 1,
};

enum tokens_outcome {
    TOKENS_UNKNOWN = 1, /* Wrong id, secret or role. The bearer is not told which. */
    TOKENS_REVOKED = 2,
    TOKENS_EXPIRED = 3,
    TOKENS_USED = 4,      /* Other nodes have made all its joins. */
    TOKENS_UNCOUNTED = 5, /* It admits the bearer once tokens_set_use()'s command is applied. */
};

/* Return 0 if the token with this id and secret admits its bearer, the node with `key`, as `role`.
 * Only a bearer with the right secret learns why it does not. `now_ms` is since the epoch. */
int tokens_check(struct txn *txn, uint32_t id, struct bytes secret, State__TokenRole role,
                 const char *key, uint64_t now_ms);

/* Return 0, TOKENS_USED or TOKENS_UNCOUNTED for the node with this key. */
int tokens_check_joins(const State__JoinToken *token, const char *key);

/* Fill a new command so that it counts this node's join. Copies `key`. */
void tokens_set_use(Command__Command *command, uint32_t id, const char *key);

/* Return a static message for the bearer that describes the outcome. */
const char *tokens_reason(int outcome);

/* Generate an id and a secret. The secret and digest are in hex. Fails if `random_fill` does. */
int tokens_generate(random_source *random_fill, uint32_t *out_id,
                    char out_secret[TOKEN_SECRET_TEXT], char out_digest[TOKEN_DIGEST_TEXT]);

/* Format the token that the operator gives to a joining machine: CAIS1-ROLE-DIGEST-ID-SECRET.
 * DIGEST is the SHA-256 of the authority's certificate, which lets the machine authenticate the
 * cluster, or 64 zeroes if the cluster has none. The caller frees the result. */
char *tokens_text(const State__Settings *settings, const char *role, const char *id,
                  const char *secret);

/* Compute a secret's SHA-256, which is what the tables store. */
void tokens_digest(struct bytes secret, uint8_t out[TOKEN_DIGEST_BYTES]);
