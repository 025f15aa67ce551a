/*
 * A digest over all records of a snapshot, in order. If sender and receiver compute the same one,
 * the receiver's tables hold what the sender read.
 *
 * Its state can be serialized between chunks. Its 128 bits protect against bugs and corruption, not
 * forgery: the sender is a cluster member, authenticated by its certificate.
 */
#pragma once

#include "storage/databases.h"
#include "storage/env/env.h"
#include "storage/log.h"

enum { SNAPSHOT_DIGEST_BYTES = 16 };

struct snapshot_digest {
    uint64_t words[2];
};

void snapshot_digest_begin(struct snapshot_digest *digest, const struct log_applied *applied,
                           struct bytes configuration);
void snapshot_digest_add(struct snapshot_digest *digest, unsigned table, struct bytes key,
                         struct bytes value);
void snapshot_digest_put(const struct snapshot_digest *digest, uint8_t out[SNAPSHOT_DIGEST_BYTES]);
void snapshot_digest_get(const uint8_t in[SNAPSHOT_DIGEST_BYTES], struct snapshot_digest *out);

/* Count the records of each table that belong in a snapshot. Cheap. */
int snapshot_counts(struct txn *txn, uint64_t out[TABLE_COUNT]);

/* Compute the digest that a snapshot of this state would have. Reads everything. */
int snapshot_digest_of(struct txn *txn, struct snapshot_digest *out);
