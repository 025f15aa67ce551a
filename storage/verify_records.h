/*
 * Verifies every record of every database: that it matches its checksum, that the keys ascend, and
 * that the count matches LMDB's. Works in batches, so that it can run in the background.
 */
#pragma once

#include "storage/databases.h"
#include "storage/env/env.h"

enum { VERIFY_KEY_MAX = 511 }; /* LMDB's limit. */

/* The position of a verification, initially all zeroes. Each table must be read within one long
 * read (storage/env/env.h). */
struct verify_records {
    unsigned table; /* TABLE_COUNT when finished. */
    size_t count;   /* Records read so far in this table. */
    size_t key_len; /* Length of the last key read; 0: none yet in this table. */
    uint8_t key[VERIFY_KEY_MAX];
};

/* Verify up to `max_records` more records of a table. *out_problem is NULL, or an error message
 * that the caller frees and that ends the verification. */
int verify_records(struct verify_records *at, struct txn *txn, size_t max_records,
                   char **out_problem);
