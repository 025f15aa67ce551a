/*
 * Internals shared by the files of the log store (log_store.h).
 */
#pragma once

#include <pthread.h>

#include "storage/logs/log_files.h"
#include "storage/logs/log_store.h"
#include "storage/logs/open_file.h"

/* The streams of one group that were deleted. */
struct deleted_streams {
    uint64_t group;
    struct log_batch streams;
};

/* The newest line of a group that was dropped for lack of space. */
struct group_loss {
    uint64_t group, newest_ms;
};

struct log_store {
    struct log_store_config config;
    char *dir;
    /* Memory limit of an open file. Even a small store accepts a worker's whole request. */
    size_t max_memory_bytes;
    _Atomic size_t current_bytes; /* A copy of current->memory_bytes that needs no lock. */
    pthread_mutex_t writing;      /* Serializes appends to the file. Taken before `lock`. */
    pthread_mutex_t lock;         /* Guards all following fields, and is never held during I/O. */
    struct store_files files;     /* Replaced as a whole by the thread that finishes and expires. */
    struct open_file *current;    /* The file being appended to. Changes under both locks. */
    struct open_file *full;       /* The file being finished, or NULL. */
    struct deleted_streams *deleted;
    size_t deleted_count;
    struct group_loss *losses;
    size_t loss_count;
    struct log_store_counts counts;
};

/* Call with the lock held. Returns NULL if none of the group's streams was deleted. */
struct log_batch *log_store_deleted(const struct log_store *store, uint64_t group);

/* Read a chunk's stream entries. */
int log_store_read_streams(const struct log_store *store, const struct chunk_location *location,
                           struct log_batch *out);
