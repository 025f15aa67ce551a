/*
 * Reads the files of PostgreSQL's write-ahead log (WAL): segments, and timelines' histories. Only
 * the framing of records is read, which has been the same since PostgreSQL 9.5. Another framing
 * fails the checksums, and so gives no record.
 *
 * A position is an LSN. `dir` is the directory pg_wal.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct wal_end {
    uint64_t timeline;
    uint64_t lsn; /* Where the last complete record starts. */
};

/* Find the end of the log, and sync the log up to there. No process may be writing it. A timeline
 * above `known_timeline` counts only if it has a record of its own. *out is zeroed if there is no
 * record. Returns 0 or -errno. */
int wal_find_end(const char *dir, uint64_t segment_bytes, uint64_t known_timeline,
                 struct wal_end *out);

/* Return the timeline of a segment or history file, or 0 for another name. */
uint64_t wal_timeline_of(const char *name);

/* Parse an LSN such as 0/3000148. Return 0 if the text does not start with one. */
uint64_t wal_parse_lsn(const char *text);

/* Return where a segment starts, given the last 16 digits of its name, or 0 if they are invalid. */
uint64_t wal_segment_start(const char *digits, uint64_t segment_bytes);

/* ---- histories. A timeline's has a line for each ancestor: its number, and where it was left. */

enum { WAL_NAME_SIZE = 25 };

void wal_history_name(uint64_t timeline, char out[WAL_NAME_SIZE]);

/* Return where the history leaves a timeline, or 0 if that is no ancestor. */
uint64_t wal_history_fork(const char *history, uint64_t timeline);

/* Return the length of the part that is an ancestor's own history, or 0 if it is no ancestor. */
size_t wal_history_len(const char *history, uint64_t timeline);
