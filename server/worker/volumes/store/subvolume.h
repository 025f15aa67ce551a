/*
 * btrfs subvolumes, by their paths. Functions block, and return 0 or -errno.
 */
#pragma once

#include <stdbool.h>

int subvolume_create(const char *path);

/* The snapshot is on disk when this returns. */
int subvolume_snapshot(const char *origin, const char *path, bool is_read_only);

/* The kernel frees its space later. */
int subvolume_delete(const char *path);

/* Remove a directory as far as possible, with the subvolumes at its top. */
void subvolume_delete_all(const char *path);

/* Make the creations and deletions so far durable, on the file system of the directory `path`.
 * Unlike syncfs(), it does not wait for files' data. */
int subvolume_commit(const char *path);
