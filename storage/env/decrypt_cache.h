/*
 * Caches decrypted values. Decrypting one costs half a microsecond, ten times as much as the rest
 * of a read, and the same values are read repeatedly.
 *
 * No two values have the same ciphertext (seal.h), so an entry is never stale. Only the header and
 * the tag are compared; the caller has checked the rest for damage.
 */
#pragma once

#include <stdbool.h>

#include "server/base/bytes.h"

struct decrypt_cache;

struct decrypt_cache *decrypt_cache_new(void);
void decrypt_cache_free(struct decrypt_cache *decrypt_cache); /* Accepts NULL. */

/* Store a copy, evicting another entry. Long values are not cached. */
void decrypt_cache_put(struct decrypt_cache *decrypt_cache, struct bytes aad, struct bytes sealed,
                       struct bytes plaintext);

/* Append the plaintext, or return false if it is not cached. */
bool decrypt_cache_find(const struct decrypt_cache *decrypt_cache, struct bytes aad,
                        struct bytes sealed, struct buffer *out);
