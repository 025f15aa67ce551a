/*
 * The log lines that one manager keeps, of all groups.
 *
 *     append ──> DIR/N.open, durable ──> memory ──┬── 32 MiB ──> DIR/N.lines
 *                                                 └──> searches <──┘
 *
 * What comes is appended to a file as small chunks (chunk.h), and is held in memory. When that is
 * enough for large chunks, which compress well and have a filter of their words, the owner has them
 * written to a finished file. Chunks that are older than their group keeps lines are cut out of it.
 * The finished files together stay below a size that is configured: then the oldest goes, and its
 * lines are counted.
 *
 * Half-written and damaged chunks are passed over. Any thread may call these functions, but only
 * one at a time may finish or tidy. Appending and searching wait for neither, nor for each other.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "storage/logs/lines.h"
#include "storage/logs/page.h"

struct log_store;

struct log_store_config {
    const char *dir;     /* Made if absent. Copied. */
    uint64_t most_bytes; /* On the disk. */
    size_t memory_bytes; /* Of lines before they become large chunks; 0: what fits most_bytes. */
    struct keyring
        *keys;      /* Open what is enciphered. Borrowed until closed; NULL: there are none. */
    bool enciphers; /* By them. */
};

enum { LOG_STORE_MEMORY = 32 << 20 }; /* The most that memory_bytes is by default. */

/* Gives *out. */
int log_store_open(const struct log_store_config *config, struct log_store **out);
void log_store_close(struct log_store *store); /* NULL is fine. */

/* Keep lines, and what is said of their streams. They are durable on return. -ENOBUFS: the store
 * has been full for too long. */
int log_store_append(struct log_store *store, uint64_t group, const struct log_batch *lines);

/* Does it hold so many lines in memory that log_store_finish() is due? */
bool log_store_is_full(struct log_store *store);

/* Write the lines that are in memory to a finished file, if there are any. After a failure they are
 * still there, and the next call tries again. */
int log_store_finish(struct log_store *store);

struct log_search {
    uint64_t group;
    uint64_t from_ms, until_ms; /* Both included. */
    const char *stream;         /* The only one; NULL: those that wants_stream() wants. */
    const char *const *words;   /* Texts that each wanted line contains: they speed a search up. */
    size_t word_count;
    bool (*wants_stream)(void *context, const char *name);                        /* NULL: all. */
    bool (*wants)(void *context, const struct log_line *line, struct bytes text); /* NULL: all. */
    /* Asked between chunks of a search that goes forward. True stops the page at a time after
     * from_ms up to which all is searched. NULL: never. */
    bool (*should_stop)(void *context);
    void *context;
};

/* Add what is found to the page. */
void log_store_search(struct log_store *store, const struct log_search *search,
                      struct log_page *page);

/* Add what is known of a group's streams; of deleted ones too, and if only_deleted of no others. */
void log_store_streams(struct log_store *store, uint64_t group, bool only_deleted,
                       struct log_batch *out);

/* Remove what is older than it may be. keep_from_ms says the oldest time of lines that the group
 * keeps; UINT64_MAX: the group is not there any more. */
void log_store_tidy(struct log_store *store,
                    uint64_t (*keep_from_ms)(void *context, uint64_t group), void *context);

struct log_store_counts {
    uint64_t bytes;   /* On the disk. */
    uint64_t lines;   /* Appended since this store was opened. */
    uint64_t dropped; /* Lines that went, since there was no room for more. */
    uint64_t damaged; /* Chunks that were passed over. */
};

void log_store_counts(struct log_store *store, struct log_store_counts *out);
