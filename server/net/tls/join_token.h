/*
 * Join tokens: CAIS1-ROLE-CA-ID-SECRET.
 *
 * ROLE is `manager` or `worker`. CA is the SHA-256 of the authority's certificate (64 hex digits),
 * by which a new node recognizes the cluster. ID (8 digits) names the token, and SECRET (32) proves
 * it.
 */
#pragma once

#include <stdint.h>

enum {
    TOKEN_CA_BYTES = 32,
    TOKEN_PROOF_BYTES = 16,
    TOKEN_TEXT = 128, /* Space for any token and its NUL. */
};

enum token_role {
    TOKEN_MANAGER = 1,
    TOKEN_WORKER = 2,
};

enum token_outcome {
    TOKEN_MALFORMED = 1,
};

struct token {
    enum token_role role;
    uint8_t authority[TOKEN_CA_BYTES];
    uint32_t id;
    uint8_t secret[TOKEN_PROOF_BYTES];
};

/* Parse a token. Accepts exactly what token_format() writes, without spaces around it. */
int token_parse(const char *text, struct token *out);

/* Reduce pasted or saved text to its first word, in place, removing a byte order mark, white space
 * and further lines. Return `text`. */
char *token_trim(char *text);

/* Return `out`. */
const char *token_format(const struct token *token, char out[TOKEN_TEXT]);
