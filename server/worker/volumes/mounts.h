/*
 * The host's mounts, from /proc/self/mountinfo. Used to find which files a path really refers to,
 * through any symlinks and bind mounts.
 *
 * File systems served over a network or by another program, such as NFS, are not read, because that
 * may block forever. Symlinks on them are treated as files.
 */
#pragma once

#include <stdbool.h>

#include "server/base/scope.h"
#include "server/worker/volumes/locations.h"

struct mounts;

/* Read a file in the format of /proc/self/mountinfo; an unreadable file yields no mounts. The
 * caller frees the result. */
struct mounts *mounts_read(const char *file);
void mounts_free(struct mounts *mounts);

struct mount_info {
    const char *type;   /* "ext4", "fuse.glusterfs" */
    const char *source; /* "/dev/sda1", "host:/export" */
    bool is_local;      /* It is on a block device or in memory. */
    bool is_top;        /* The path is its mount point. */
};

/* Find the mount that an absolute path is on, after symlinks. The strings are borrowed from
 * `mounts`. Returns false if there is none. */
bool mounts_find(const struct mounts *mounts, const char *path, struct mount_info *out);

/* Return whether something is mounted at an absolute path or below it, after symlinks. */
bool mounts_are_within(const struct mounts *mounts, const char *path);

/* Add the locations that an absolute path, which need not exist, gives access to: the path with
 * symlinks resolved ("/srv/db/"), its location on its file system ("8:1/db/"), and that of each
 * mount below it. Adds nothing for a socket, pipe or device. A volume in the store also has the
 * location of its link, where it was before it moved in or when it did not exist yet. */
void mounts_locations(const struct mounts *mounts, const char *path, struct locations *out);

SCOPED(struct mounts *, mounts_free);
