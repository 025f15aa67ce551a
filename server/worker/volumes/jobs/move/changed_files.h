/*
 * Finds the files of a volume that may have changed since they were last sent.
 *
 * rsync's own check, by size and modification time, misses a write within the clock tick of the
 * previous one, a write through a mapping, and a program that sets times. So this compares each
 * file's path, inode and ctime with an index of the previous scan, as git does. A file whose ctime
 * was too recent to rule out another write with the same ctime counts as changed.
 */
#pragma once

#include <stdbool.h>

#include "server/base/bytes.h"

/* Initialize it with zeroes. The lists have NUL-terminated paths that start with "./". */
struct changed_files {
    /* The same inodes as in the previous scan, with one name: they may be updated in place. */
    struct buffer modified;
    struct buffer replaced; /* All other changed files, and new ones. */
    struct buffer index;    /* Private. */
};

/* Scan the working directory, and compare with the index at `index_path`, which may be missing.
 * Pass `is_in_use` unless nothing writes to the volume any more. */
char *changed_files_scan(const char *index_path, bool is_in_use, struct changed_files *changes);

/* Store the scan's index. Call this only when all listed files have been sent. */
int changed_files_save(const char *index_path, struct changed_files *changes);

void changed_files_fini(struct changed_files *changes);

static inline void changed_files_fini_scoped(struct changed_files *changes)
{
    changed_files_fini(changes);
}
