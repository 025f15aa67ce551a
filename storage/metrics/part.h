/*
 * A part of the store is an immutable file with the sets of many series, for one period length.
 * Finding one series takes two reads.
 *
 * Its name is STEP-LEVEL-FIRST-LAST.sets: the period length in seconds, the number of merges that
 * produced it, and the range of journals whose samples it has (store.h).
 *
 * The file has a cell (cell.h) with the sets (columns.h) of each series, then index cells that map
 * series ids to their cells, and a last cell that locates the index cells. That cell's length, a
 * `u32`, ends the file.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "storage/env/seal.h"
#include "storage/metrics/set.h"

struct metric_part_name {
    uint32_t step_s, level;
    uint64_t first, last;
};

/* Return "DIR/NAME". The caller frees the result. */
char *metric_part_path(const char *dir, const struct metric_part_name *name);
/* Parse a file name. Returns false if it is not a part's. */
bool metric_part_parse(const char *file, struct metric_part_name *out);

/* ---- writing */

struct part_writer;

/* Start writing a temporary file next to the final one. End *out with part_writer_end() or
 * part_writer_abort(). */
int part_writer_open(const char *dir, const struct metric_part_name *name, struct keyring *keys,
                     struct part_writer **out);
/* Add a series whose id is greater than all earlier ones. `sets` must be aggregated and not
 * empty. */
int part_writer_add(struct part_writer *writer, uint32_t id, const struct metric_sets *sets);
/* Make the file durable under its final name. Frees the writer, even on failure, in which case
 * there is no file. */
int part_writer_end(struct part_writer *writer);
void part_writer_abort(struct part_writer *writer); /* Accepts NULL. */

/* ---- reading, from any number of threads */

struct metric_part {
    struct metric_part_name name;
    char *file_name; /* Also the associated data of its cells. */
    int fd;
    uint64_t bytes;
    uint32_t series_count;
    uint32_t oldest_s, newest_s;
    struct part_index *index; /* Locations of the index cells. */
    size_t index_count;
    unsigned references;
};

/* The caller frees *out. -EUCLEAN: the part is damaged. */
int metric_part_open(const char *dir, const struct metric_part_name *name, struct keyring *keys,
                     struct metric_part **out);
void metric_part_free(struct metric_part *part); /* Accepts NULL. */

/* Append the sets of a series, if it has any. -EUCLEAN: they are damaged. */
int metric_part_read(const struct metric_part *part, struct keyring *keys, uint32_t id,
                     struct metric_sets *out);

/* A cursor over all series, in id order. */
struct part_cursor {
    const struct metric_part *part;
    struct keyring *keys;
    struct buffer entries; /* Entries of the current index cell. */
    size_t cell, entry;
    uint32_t id; /* Id of the current series; UINT32_MAX: at the end. */
};

int part_cursor_begin(struct part_cursor *cursor, const struct metric_part *part,
                      struct keyring *keys);
/* Append the current series' sets and advance, even after a failure. If the index is damaged, moves
 * to the end. */
int part_cursor_next(struct part_cursor *cursor, struct metric_sets *out);
void part_cursor_fini(struct part_cursor *cursor);
