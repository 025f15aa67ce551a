/*
 * Lists, creates and syncs directories. A directory entry survives a power failure once its
 * directory has been synced; syncing the file is not enough.
 */
#pragma once

#include <dirent.h>

#include "server/base/scope.h"

/* Sync a directory's entries. Returns 0 or -errno. */
int directory_sync(const char *path);

/* Sync the directory that contains `path`. Returns 0 or -errno. */
int directory_sync_parent(const char *path);

/* Durably create a directory, private to its owner, and any missing parents. It may already exist.
 * Returns 0 or -errno. */
int directory_make(const char *path);

/* Open a directory for listing. If it does not exist, *out is NULL and lists as empty. Returns 0 or
 * -errno. */
int directory_open(const char *path, DIR **out);

/* Return the next name in a directory, skipping "." and "..". It is valid until the next call.
 * Returns NULL at the end, if `dir` is NULL, or after storing -errno in *out_error. Pass NULL for
 * that only if a short listing does no harm.
 *
 *     scope(directory_close) DIR *dir = NULL;
 *     int r = directory_open(path, &dir);
 *
 *     for (const char *name; (name = directory_read(dir, &r));) */
const char *directory_read(DIR *dir, int *out_error);

static inline void directory_close(DIR *dir)
{
    if (dir)
        closedir(dir);
}

SCOPED(DIR *, directory_close);
