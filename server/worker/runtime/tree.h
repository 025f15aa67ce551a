/*
 * Removes and measures directory trees with untrusted contents: images and containers may leave
 * anything in them.
 */
#pragma once

#include <stdint.h>

/* Remove a file, or a directory recursively at any depth, if it exists. Does not follow symlinks.
 * Mounts below the path may be host volumes, so they are left alone and cause -EBUSY. */
int tree_remove(const char *path);

struct tree_size {
    uint64_t bytes;    /* On the disk, so without holes. */
    uint64_t files;    /* Of all types. */
    int64_t changed_s; /* The latest ctime. */
    /* -errno if a part could not be measured, so that the figures are too low. -ESTALE: a directory
     * was moved meanwhile. */
    int error;
};

/* Add the size of a file or tree to *size. It may have any depth. Symlinks are not
 * followed, and mounts are omitted. */
void tree_add_size(const char *path, struct tree_size *size);
