/*
 * The first or last lines of a search, ordered by time and then id, without duplicates. A page
 * holds a bounded number of lines however many it is given, and reports which times it no longer
 * wants.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "storage/logs/lines.h"

struct log_found {
    struct log_line line; /* Its `stream` and `end` are unused. */
    char *stream;
    char *text;
    size_t len;
};

struct log_page {
    size_t max_lines; /* At least 1. */
    size_t max_bytes; /* Limit on texts and names. A single line may exceed it. */
    bool backward;    /* Keep the last lines instead of the first. */

    struct log_found *items; /* Sorted once log_page_end() has been called. */
    size_t count;
    bool is_truncated; /* There were more lines than it holds. */

    size_t cap, bytes; /* The fields from here on are private. */
    struct log_line bound;
    bool is_stopped; /* `bound` is the end of a millisecond, not a line. */
};

void log_page_fini(struct log_page *page);

/* Return whether the page still accepts lines in this time range. */
bool log_page_wants(const struct log_page *page, uint64_t oldest_ms, uint64_t newest_ms);

/* Add a copy of a line. */
void log_page_add(struct log_page *page, const struct log_line *line, const char *stream,
                  struct bytes text);

/* Make a forward page hold no lines after this time, as if it were full. */
void log_page_stop_at(struct log_page *page, uint64_t time_ms);

/* If the page ended where log_page_stop_at() said and not earlier, store that time and return
 * true. */
bool log_page_was_stopped(const struct log_page *page, uint64_t *out_ms);

/* Sort the lines, oldest first. */
void log_page_end(struct log_page *page);

/* Compare by time, then by id. */
int log_line_compare(const struct log_line *a, const struct log_line *b);

/* Return the position after all lines of this time. */
struct log_line log_time_end(uint64_t time_ms);
