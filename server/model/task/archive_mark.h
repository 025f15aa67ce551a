/*
 * The names and marks of archives (docs/dev/volumes.md#archives).
 *
 * A mark says how far an archive reaches. It is a line of decimal numbers, written by the archive's
 * command. Those after the first three mean something only to that command.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct archive_mark {
    uint64_t time_ms;  /* The archive has everything that was written before this time. */
    uint64_t since_ms; /* It has no gap since this time. Each gap changes the value. */
    uint64_t batch;    /* An upload repeats the files of all earlier ones of its batch. */
};

/* A valid mark needs no quotes in a shell command. `text` may be NULL. */
bool archive_mark_parse(const char *text, struct archive_mark *out);

/* A valid name can be part of a path, and of one of restic's tags. */
bool archive_name_is_valid(const char *name);
