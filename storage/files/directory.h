/*
 * Lists, creates and syncs directories. A directory entry survives a power failure once its
 * directory has been synced; syncing the file is not enough.
 */
#pragma once

#include <dirent.h>

#include "proto/base/scope.h"

/* Sync a directory's entries. Returns 0 or -errno. */
int directory_sync(const char *path);

/* Sync the directory that contains `path`. Returns 0 or -errno. */
int directory_sync_parent(const char *path);

/* Durably create a directory, private to its owner, and any missing parents. It may already exist.
 * Returns 0 or -errno. */
int directory_make(const char *path);

/* Return the next name in a directory, skipping "." and "..". It is valid until the next call.
 * Returns NULL at the end, on an error, or if `dir` is NULL, so that a directory that cannot be
 * opened lists as empty:
 *
 *     scope(directory_close) DIR *dir = opendir(path);
 *
 *     for (const char *name; (name = directory_read(dir));) */
const char *directory_read(DIR *dir);

static inline void directory_close(DIR *dir)
{
    if (dir)
        closedir(dir);
}

SCOPED(DIR *, directory_close);
