/*
 * A snapshot is the state as of one applied index, as a sequence of chunks (storage/format.md).
 *
 * The reader uses a long read of an environment (storage/env/env.h), and any chunk can be read
 * again by its position. The writer fills a new environment in chunk order and never trusts its
 * input: any bytes yield a result, never a crash. Memory use is constant, whatever the size.
 */
#pragma once

#include "storage/env/env.h"
#include "storage/log.h"

enum {
    SNAPSHOT_FORMAT = 2,
    SNAPSHOT_POSITION_MAX = 544,
    SNAPSHOT_CHUNK_MAX = 2 << 20, /* Each chunk holds at least one record, however large. */
};

enum snapshot_outcome {
    SNAPSHOT_BAD = 1, /* Not a valid next chunk: damaged, out of order, or from another version. */
    /* The snapshot is complete, but the tables differ from what the reader read. */
    SNAPSHOT_MISMATCH,
};

/* The start of a chunk. All zeroes is the start of the snapshot. */
struct snapshot_position {
    size_t len;
    uint8_t at[SNAPSHOT_POSITION_MAX];
};

struct snapshot_reader;

/* The caller frees *out. */
int snapshot_reader_open(struct env *env, struct snapshot_reader **out);
void snapshot_reader_free(struct snapshot_reader *reader); /* Accepts NULL. */

/* Return the last applied log index in the snapshot. */
uint64_t snapshot_reader_index(const struct snapshot_reader *reader);

/* Append the chunk at a position, about `max_bytes` long, to the buffer, and return the position of
 * the next. Sets *out_last if there is none. SNAPSHOT_BAD: the position is not from this reader.
 * -ESTALE: the long read was aborted (storage/env/env.h), so start again with a new reader. */
int snapshot_read(struct snapshot_reader *reader, const struct snapshot_position *position,
                  size_t max_bytes, struct buffer *chunk, struct snapshot_position *out_next,
                  bool *out_last);

/* Get a snapshot's applied entry from its first chunk. SNAPSHOT_BAD: it is not a first chunk, or is
 * from another version. */
int snapshot_head(struct bytes chunk, struct log_applied *out);

struct snapshot_writer;

/* Start filling an empty environment in an existing directory, encrypted with `keys` if given. If
 * its map may not grow, -ENOSPC from the calls below may mean that the map is full
 * (snapshot_writer_map_is_full). The caller frees *out. */
int snapshot_writer_open(const char *dir, size_t map_size, bool map_grows, struct keyring *keys,
                         struct snapshot_writer **out);
void snapshot_writer_free(struct snapshot_writer *writer); /* Accepts NULL. */

bool snapshot_writer_map_is_full(const struct snapshot_writer *writer);

/* Write the next chunk, whose CRC-32C is `crc`. After SNAPSHOT_BAD, start again in an empty
 * directory. */
int snapshot_write(struct snapshot_writer *writer, struct bytes chunk, uint32_t crc);

/* Commit what was written so far. No transaction is open afterwards, so another thread may
 * continue. */
int snapshot_flush(struct snapshot_writer *writer);

/* Call after the last chunk. Verifies the tables by rereading them, and makes them durable with an
 * empty log. The caller frees *out_env, and adds owner and vote before the state is used
 * (log_owner, log_vote_put). Returns SNAPSHOT_BAD if something is missing, or SNAPSHOT_MISMATCH.
 * After any failure, start again in an empty directory. */
int snapshot_finish(struct snapshot_writer *writer, struct env **out_env);

SCOPED(struct snapshot_reader *, snapshot_reader_free);
SCOPED(struct snapshot_writer *, snapshot_writer_free);
