/*
 * How a value is stored: encrypted if the environment is (seal.h, with the database's number and
 * the key as associated data), and followed by a checksum (env_checksum.h). Empty values and those
 * from txn_put_plain are not encrypted, and are recognized by being shorter than any encrypted
 * value.
 */
#pragma once

#include "storage/env/env_internal.h"
#include "storage/env/seal.h"

/* Longest value that may be stored unencrypted. */
enum { VALUE_PLAIN_MAX = 16 };

/* Return the bytes that LMDB must reserve for a value, and write the value there. */
size_t value_size(const struct env *env, struct bytes value, bool plain);
void value_write(struct env *env, size_t db, struct bytes key, struct bytes value, bool plain,
                 uint8_t *to);

/* Decode a stored value. An unencrypted result is valid until the transaction ends, a decrypted one
 * until `scratch` changes. */
int value_read(struct txn *txn, size_t db, struct bytes key, struct bytes stored,
               struct buffer *scratch, struct bytes *out);

/* Like value_read, but the result is valid as long as one from txn_get. */
int value_read_retained(struct txn *txn, size_t db, struct bytes key, struct bytes stored,
                        struct bytes *out);

/* Free the values that value_read_retained holds. */
void value_free_retained(struct txn *txn);

/* Acquire what reading needs when the transaction begins, because it may not take a lock later. */
void value_begin(struct txn *txn, bool writes);

/* Release it when the transaction ends. */
void value_end(struct txn *txn);

/* Encrypt and decrypt a journal batch. Without encryption it is passed through. The result is valid
 * until `scratch` changes. */
struct bytes value_seal_batch(struct env *env, struct bytes ops, struct buffer *scratch);
int value_unseal_batch(const struct env *env, struct bytes batch, struct buffer *scratch,
                       struct bytes *out);
