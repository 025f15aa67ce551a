/*
 * Lines of one log group, in memory and packed. Each line belongs to a stream and has a globally
 * unique id, so a reader of several sources can drop duplicates.
 *
 * Packed integers are in host byte order, which is little-endian wherever Cais runs.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/base/bytes.h"

enum { LOG_STREAM_CHARS = 512 }; /* Longest stream name, as in AWS. */

struct log_id {
    uint64_t high, low;
};

struct log_line {
    uint64_t time_ms, ingested_ms;
    struct log_id id;
    uint32_t stream; /* Index into the batch's streams. */
    uint32_t end;    /* End of its text, which starts where the previous line's ends. */
};

/* A stream and the time range of its lines in this batch. Unknown times are 0. */
struct log_stream_entry {
    char *name;
    uint64_t created_ms; /* As reported by a client. */
    uint64_t deleted_ms; /* Lines ingested up to this time are deleted. */
    uint64_t oldest_ms, newest_ms, ingested_ms;
};

/* All zeroes is an empty batch. */
struct log_batch {
    struct log_line *items;
    size_t count, cap;
    struct buffer text;
    struct log_stream_entry *streams;
    size_t stream_count;
    uint32_t *slots; /* Open addressing; 1 + index of a stream, 0: free. */
    size_t slot_count;
    uint64_t oldest_ms, newest_ms; /* Time range of its lines. */
};

void log_batch_fini(struct log_batch *lines);

/* Return the index of the named stream, adding it if it is missing. */
uint32_t log_batch_stream(struct log_batch *lines, const char *name);
/* Like log_batch_stream(), but return the entry, which is valid until another stream is added. */
struct log_stream_entry *log_batch_entry(struct log_batch *lines, const char *name);

/* Add a line with a copy of `text`. Ignores line->end. */
void log_batch_add(struct log_batch *lines, const struct log_line *line, struct bytes text);

struct bytes log_batch_text(const struct log_batch *lines, size_t index);

/* Add everything in another batch, or only its stream entries. */
void log_batch_merge(struct log_batch *lines, const struct log_batch *more);
void log_batch_merge_streams(struct log_batch *lines, const struct log_batch *more);

/* Append the packed streams, or the packed lines. A line's numbers are stored as deltas from the
 * previous line's, which are similar, so they compress well and decompress fast. */
void log_batch_pack_streams(const struct log_batch *lines, struct buffer *out);
void log_batch_pack(const struct log_batch *lines, struct buffer *out);

/* Unpack the streams into an empty `out`. -EUCLEAN: the data is corrupt, and `out` may only be
 * freed. */
int log_batch_unpack_streams(struct bytes packed, struct log_batch *out);

/* After unpacking the streams, point `out` at the packed lines without copying. Its `items` and
 * `text` borrow from `packed`, and must be zeroed before it is freed, even on failure. With
 * `is_delta_encoded`, as written by log_batch_pack(), the deltas are decoded in place. -EUCLEAN:
 * the data is corrupt. */
int log_batch_view(struct buffer *packed, bool is_delta_encoded, struct log_batch *out);

static inline void log_batch_fini_scoped(struct log_batch *lines)
{
    log_batch_fini(lines);
}
