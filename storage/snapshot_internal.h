/*
 * The layout of a snapshot's chunks (storage/format.md), shared by its reader and writer.
 */
#pragma once

#include "storage/databases.h"
#include "storage/snapshot.h"
#include "storage/snapshot_digest.h"

/* The first byte of a chunk. */
enum { CHUNK_HEAD = 1, CHUNK_RECORDS = 2, CHUNK_END = 3 };

enum {
    KEY_MAX = 511,    /* LMDB's limit. */
    HEAD_BYTES = 34,  /* kind, format, log format, database count, index, term, index */
    RECORD_BYTES = 7, /* database, key length, value length */
    END_BYTES = 1 + SNAPSHOT_DIGEST_BYTES, /* kind, digest; then a count for each database */
};
