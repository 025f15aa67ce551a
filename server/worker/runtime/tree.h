/*
 * Removes directory trees with untrusted contents: images and containers may leave anything in
 * them.
 */
#pragma once

/* Remove a file, or a directory recursively at any depth, if it exists. Does not follow symlinks.
 * Mounts below the path may be host volumes, so they are left alone and cause -EBUSY. */
int tree_remove(const char *path);
