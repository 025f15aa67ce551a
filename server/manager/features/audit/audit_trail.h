/*
 * An audit trail: records in the files of one directory, one JSON object per line. The lines may
 * be encrypted (audit_lines.h).
 *
 * Any thread may add records. A dedicated thread writes them in batches, so that the disk never
 * blocks the API. Records are buffered in memory; if the buffer is full or a write fails, they are
 * dropped, counted and logged. Written data is synced every second.
 *
 * When a file is full, the next one is started and the oldest are removed, so that the total stays
 * within the configured size. Files are numbered: events-000017.jsonl.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/encryption/file_keys.h"

struct audit_trail;

struct audit_counts {
    uint64_t written, dropped; /* Numbers of records since this manager started. */
};

/* `max_bytes` limits the total size of the files. Creates the directory. Borrows the keyring
 * until the caller closes *out. */
int audit_trail_open(const char *dir, uint64_t max_bytes, struct file_keys keys,
                     struct audit_trail **out);

/* Write the pending records and free the trail, which no thread may use any more. Accepts NULL. */
void audit_trail_close(struct audit_trail *trail);

/* Add a record: one line without the newline. Takes ownership of the contents of `line`. */
void audit_trail_add(struct audit_trail *trail, struct buffer *line);

/* Add complete lines, and wait until they are written. Return false if some may have been lost. */
bool audit_trail_add_lines(struct audit_trail *trail, struct bytes lines);

void audit_trail_counts(struct audit_trail *trail, struct audit_counts *out);

struct audit_reader {
    /* Return whether a file with records in this time span is of interest. */
    bool (*wants_span)(void *context, uint64_t oldest_ms, uint64_t newest_ms);
    void (*on_line)(void *context, struct bytes line); /* Borrows `line`. */
    void *context;
};

/* Read the files, newest first, including everything added before the call. An unreadable file is
 * logged and skipped. Thread-safe. */
void audit_trail_read(struct audit_trail *trail, const struct audit_reader *reader);

/* A place between two lines. All zeroes is before the first. */
struct audit_position {
    uint64_t file, offset;
};

/* Return where to continue from a position that an earlier process has saved. */
struct audit_position audit_trail_resume(const struct audit_trail *trail,
                                         struct audit_position saved);

/* Append some of the written lines that follow `position`, until they have half of
 * `max_bytes`, and advance it. It stays only at the end of the trail. Lines that are gone, or
 * longer than `max_bytes`, are skipped. Thread-safe. */
int audit_trail_read_next(struct audit_trail *trail, struct audit_position *position,
                          size_t max_bytes, struct buffer *out);
