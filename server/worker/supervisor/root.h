/*
 * Opens files below another root directory, such as an image's.
 */
#pragma once

/* Open a path as if `root` were the root directory: symlinks, even absolute ones, stay within it.
 * Returns a close-on-exec descriptor or -errno. */
int root_open(const char *root, const char *path, int flags);
