/*
 * Records stored under keys: packed messages, sequence numbers, and walks in key order. Only for
 * the tables of each API (tables*.c).
 */
#pragma once

#include <protobuf-c/protobuf-c.h>

#include "storage/databases.h"
#include "storage/env/env.h"
#include "storage/key.h"

/* Unpack a record. `out` is the address of a pointer to the message's type. The caller frees the
 * message. */
int record_get(struct txn *txn, enum table table, const struct key *key,
               const ProtobufCMessageDescriptor *type, void *out);
/* Like record_get, but allocate the message from `memory` instead of the heap. */
int record_get_in(ProtobufCAllocator *memory, struct txn *txn, enum table table,
                  const struct key *key, const ProtobufCMessageDescriptor *type, void *out);
int record_put(struct txn *txn, enum table table, const struct key *key,
               const ProtobufCMessage *message);

/* Read and store a sequence number as a value. */
int record_get_seq(struct txn *txn, enum table table, const struct key *key, uint64_t *out);
int record_put_seq(struct txn *txn, enum table table, const struct key *key, uint64_t seq);

/* Store a key without a value. */
int record_mark(struct txn *txn, enum table table, const struct key *key);
/* Remove a key. -EUCLEAN: it did not exist, so the tables are inconsistent. */
int record_drop(struct txn *txn, enum table table, const struct key *key);

/* Walk the keys that start with the first `prefix_len` bytes of `from`, in order, from the first
 * key >= `from`. `each` returns 0 to continue, 1 to stop, or -errno to fail, and must not write to
 * `table`. `key` and `value` are valid until it writes anywhere. */
typedef int (*record_each)(void *context, struct txn *txn, struct bytes key, struct bytes value);
int record_walk(struct txn *txn, enum table table, const struct key *from, size_t prefix_len,
                record_each each, void *context);

/* Walk all keys below `before`, highest first. */
int record_walk_down(struct txn *txn, enum table table, const struct key *before, record_each each,
                     void *context);

/* Walk the keys (first, seq) whose seq is below `before`, newest first. */
int record_walk_back(struct txn *txn, enum table table, uint64_t first, uint64_t before,
                     record_each each, void *context);

/* Walk the keys (prefix, seq) whose seq is above `after_seq`. `prefix` may be empty. */
int record_walk_seqs(struct txn *txn, enum table table, const struct key *prefix,
                     uint64_t after_seq, table_each_seq each, void *context);

/* Unpack a value from a walk. The caller frees the message. */
int record_unpack(struct bytes value, const ProtobufCMessageDescriptor *type, void *out);
