/*
 * The files of a log store (log_store.h), and an index of their chunks. Not thread-safe.
 */
#pragma once

#include <stdbool.h>

#include "storage/logs/chunk.h"

enum { STORE_BLOCK = 4096 }; /* Alignment of chunks in finished files. */

struct chunk_location {
    struct chunk_head head;
    uint64_t file; /* The file's number. */
    uint64_t at;
};

struct store_file {
    uint64_t number;
    uint64_t bytes; /* Size of its remaining chunks. */
};

struct store_files {
    char *dir;
    struct chunk_location *chunks; /* Chunks of finished files, in order. */
    size_t chunk_count, chunk_cap;
    struct store_file *files; /* Finished files, in order. */
    size_t file_count;
    uint64_t last; /* The highest file number. */
    uint64_t damaged;
};

/* Scan the directory. open_file() is called for each unfinished file in order, and may add it to
 * `out`. Its errors are passed up. */
int store_files_open(const char *dir, struct store_files *out,
                     int (*open_file)(void *context, uint64_t number), void *context);
void store_files_close(struct store_files *files);

/* Copy the index. The copy must be closed too. */
void store_files_copy(const struct store_files *files, struct store_files *out);

/* The caller frees the result. */
char *store_file_path(const char *dir, uint64_t number, bool is_finished);

/* Pad to the next block, before appending another chunk. */
void store_file_pad(struct buffer *chunks);

/* Durably write a finished file of padded chunks. */
int store_files_add(struct store_files *files, uint64_t number, struct bytes chunks);

uint64_t store_files_bytes(const struct store_files *files);

/* Remove the oldest chunks of whichever group is largest, until `max_bytes` remain. If the file
 * system cannot free parts of files, remove the oldest files too, but never the last. */
void store_files_shrink(struct store_files *files, uint64_t max_bytes);

/* Remove the chunks for which is_expired() returns true. It is called for each, in order. */
void store_files_remove_chunks(struct store_files *files,
                               bool (*is_expired)(void *context, const struct chunk_head *head),
                               void *context);

int store_file_append(int fd, struct bytes bytes);

/* Read the first `len` bytes of a chunk's body. -ENOENT: its file has been removed. */
int chunk_location_read(const char *dir, const struct chunk_location *location, size_t len,
                        struct buffer *out);

static inline void store_files_close_scoped(struct store_files *files)
{
    store_files_close(files);
}
