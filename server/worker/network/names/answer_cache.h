/*
 * Caches the managers' last answer to each DNS question. Does no I/O.
 *
 * A full cache evicts the least recently used entries, starting with those that anyone can generate
 * without limit: names that do not exist, and types that no name has. So a flood of those does not
 * cost other tasks the answers that they may need while the managers are unreachable.
 */
#pragma once

#include "server/worker/network/names/dns_query.h"

enum {
    CACHE_ANSWERS = 8192,
    CACHE_BYTES = 8 << 20,
    CACHE_KEEP_MS = 3 * 24 * 3600 * 1000, /* RFC 8767 suggests one to three days. */
};

struct answer_cache;

struct answer_cache *answer_cache_new(void);
void answer_cache_free(struct answer_cache *cache);

/* Store a copy of an answer, which must have a header, replacing any earlier one. */
void answer_cache_put(struct answer_cache *cache, const struct dns_query *question,
                      struct bytes answer, uint64_t now_ms);

/* Return false if there is no answer. *out is valid until the next answer_cache_put(). */
bool answer_cache_get(struct answer_cache *cache, const struct dns_query *question, uint64_t now_ms,
                      struct bytes *out, uint64_t *out_age_ms);
