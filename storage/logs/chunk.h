/*
 * A chunk holds log lines of one group, compressed with zstd, and a header that describes them. A
 * log file is a sequence of chunks (storage/format.md).
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "storage/env/seal.h"
#include "storage/logs/lines.h"

enum {
    CHUNK_HEAD_BYTES = 72,
    CHUNK_MAX_BYTES = 64 << 20, /* Limit for each part, uncompressed. */
};

/* The header is followed by the filter, the streams and the lines. If the chunk is encrypted, each
 * is sealed separately (storage/env/seal.h, with the group's id and the part's number as associated
 * data). */
struct chunk_head {
    uint64_t group;
    uint64_t oldest_ms, newest_ms; /* Time range of its lines; 0 if it has none. */
    uint32_t lines;
    uint32_t filter_len;                 /* Size of the word filter (words.h); 0: none. */
    uint32_t streams_len, streams_plain; /* Compressed and uncompressed size. */
    uint32_t lines_len, lines_plain;
    uint32_t crc;       /* Covers everything after the header. */
    bool has_deletions; /* It records the deletion of streams. */
    bool is_sealed;
    bool is_delta_encoded; /* See log_batch_view(). False in the oldest chunks. */
    bool has_trigrams;     /* The word filter includes trigrams, as in every new chunk. */
};

/* Append a chunk. `is_final` means that it is stored long-term and gets a filter. It is sealed with
 * `keys` unless that is NULL. */
void chunk_append(uint64_t group, const struct log_batch *lines, bool is_final,
                  struct keyring *keys, struct buffer *out);

/* Parse CHUNK_HEAD_BYTES bytes. -EUCLEAN: they are not a chunk header. */
int chunk_read_head(const uint8_t *from, struct chunk_head *out);

static inline size_t chunk_body_len(const struct chunk_head *head)
{
    return (size_t)head->filter_len + head->streams_len + head->lines_len;
}

/* The decompressed lines of a chunk. All zeroes is empty. The memory is reused from chunk to
 * chunk. */
struct chunk_lines {
    struct log_batch lines; /* Read-only: its lines and their text point into `plain`. */
    struct buffer plain;
};

void chunk_lines_fini(struct chunk_lines *lines);

/* chunk_read_lines() reads a whole body, replacing the contents of `out`. chunk_read_streams()
 * reads only the streams, from the start of a body, into an empty `out`. -EUCLEAN: the chunk is
 * damaged, and `out` holds nothing useful. -ENOKEY: `keys` cannot decrypt it. */
int chunk_read_lines(const struct chunk_head *head, struct bytes body, struct keyring *keys,
                     struct chunk_lines *out);
int chunk_read_streams(const struct chunk_head *head, struct bytes body, struct keyring *keys,
                       struct log_batch *out);
/* Append the chunk's filter. */
int chunk_read_filter(const struct chunk_head *head, struct bytes body, struct keyring *keys,
                      struct buffer *out);

static inline void chunk_lines_fini_scoped(struct chunk_lines *lines)
{
    chunk_lines_fini(lines);
}
