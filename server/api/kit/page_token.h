/*
 * nextToken: an opaque string that says where the next page of a listing starts.
 *
 * A token holds the position of the last item shown, and a checksum over that position and the
 * listing, so that a made-up or truncated token, or one from another listing, is refused. It is not
 * a secret and grants nothing: positions are keys of items that the user may list anyway. It needs
 * no server state, so any manager can continue a listing that another started.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "server/base/bytes.h"

enum page_outcome {
    PAGE_BAD_TOKEN = 1,
};

enum { PAGE_POSITION_MAX = 300 }; /* Fits a family and a revision. */

/* Create the token that continues `listing` (any string that identifies it) after `position`, which
 * has at most PAGE_POSITION_MAX bytes. The caller frees the result. */
char *page_token(const char *listing, struct bytes position);

/* Decode a token of this listing into `out` and *out_len. Returns 0 or PAGE_BAD_TOKEN. */
int page_position(const char *listing, const char *token, uint8_t out[PAGE_POSITION_MAX],
                  size_t *out_len);

/* Tokens for listings that are ordered by sequence number. A NULL token means the start: 0. */
char *page_token_seq(const char *listing, uint64_t seq);
int page_seq(const char *listing, const char *token, uint64_t *out);
