/*
 * The log lines of all groups that one manager stores.
 *
 *     append ──> DIR/N.open, durable ──> memory ──┬── 32 MiB ──> DIR/N.lines
 *                                                 └──> searches <──┘
 *
 * Incoming lines are appended to a file as small chunks (chunk.h), and held in memory. When there
 * are enough for large chunks, which compress well and have a word filter, the owner has them
 * written to a finished file. Chunks older than their group's retention are punched out of it. The
 * total size of the finished files is limited by removing the oldest chunks of the largest group,
 * whose lines are counted as dropped.
 *
 * Torn and damaged chunks are skipped. Any thread may call these functions, but only one at a time
 * may finish or expire. Appends and searches wait for neither of those, nor for each other.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "storage/logs/chunk.h"
#include "storage/logs/lines.h"
#include "storage/logs/page.h"

struct log_store;

struct log_store_config {
    const char *dir;    /* Created if missing. Copied. */
    uint64_t max_bytes; /* Limit on disk. */
    /* Bytes of lines held before they become large chunks; 0: derive from max_bytes. */
    size_t memory_bytes;
    struct keyring *keys; /* For decryption. Borrowed until closed; NULL: none. */
    bool encrypts;        /* Encrypt new chunks with `keys`. */
};

enum { LOG_STORE_MEMORY = 32 << 20 }; /* Upper limit of the default memory_bytes. */

/* The caller closes *out. */
int log_store_open(const struct log_store_config *config, struct log_store **out);
void log_store_close(struct log_store *store); /* Accepts NULL. */

/* Durably store lines and their stream entries. -ENOBUFS: the store has been full for too long. */
int log_store_append(struct log_store *store, uint64_t group, const struct log_batch *lines);
/* Return how much more memory appends may use before that. It takes no lock. */
size_t log_store_free_bytes(struct log_store *store);

/* Return whether memory holds so many lines that log_store_finish() is due. */
bool log_store_is_full(struct log_store *store);

/* Write the lines in memory, if any, to a finished file. After a failure they stay in memory, and
 * the next call tries again. */
int log_store_finish(struct log_store *store);

struct log_search {
    uint64_t group;
    uint64_t from_ms, until_ms; /* Both inclusive. */
    const char *stream;         /* The only stream to search; NULL: use wants_stream(). */
    /* Strings that every wanted line contains. They speed up the search. */
    const char *const *words;
    size_t word_count;
    bool (*wants_stream)(void *context, const char *name);                        /* NULL: all. */
    bool (*wants)(void *context, const struct log_line *line, struct bytes text); /* NULL: all. */
    /* Called between chunks of a forward search. Returning true stops the page at a time after
     * from_ms up to which everything was searched. NULL: never stop. */
    bool (*should_stop)(void *context);
    void *context;
};

/* Add the matching lines to the page. */
void log_store_search(struct log_store *store, const struct log_search *search,
                      struct log_page *page);

/* Add the entries of a group's streams, including deleted ones, or with `only_deleted` just
 * those. */
void log_store_streams(struct log_store *store, uint64_t group, bool only_deleted,
                       struct log_batch *out);

struct log_position {
    uint64_t file, at;
};

/* Read the first intact chunk of the finished files at or after *position, and set that to its own.
 * If there is none, return false, and move *position to the start of the next file. */
bool log_store_read_next(struct log_store *store, struct log_position *position,
                         uint64_t *out_group, struct chunk_lines *out);

/* Remove expired lines. `keep_from_ms` returns the oldest time that a group retains, or UINT64_MAX
 * if the group no longer exists. */
void log_store_expire(struct log_store *store,
                      uint64_t (*keep_from_ms)(void *context, uint64_t group), void *context);

struct log_store_counts {
    uint64_t bytes;   /* Size on disk. */
    uint64_t lines;   /* Appended since this store was opened. */
    uint64_t dropped; /* Lines removed for lack of space. */
    uint64_t damaged; /* Chunks that were skipped. */
};

void log_store_counts(struct log_store *store, struct log_store_counts *out);

/* Return the time of the group's newest line that was dropped, or 0. It is stored in
 * DIR/dropped until that line would have expired. */
uint64_t log_store_dropped_until_ms(struct log_store *store, uint64_t group);

/* Return a snapshot of the groups' sizes. The caller frees the result. */
struct log_sizes *log_store_sizes(struct log_store *store);
/* Return the bytes of a group's lines: compressed in finished files, and plain before that. */
uint64_t log_sizes_of(const struct log_sizes *sizes, uint64_t group);
void log_sizes_free(struct log_sizes *sizes);
