/*
 * A set of the paths in a layer. A directory is "implied" if the layer has files in it, but no
 * entry for the directory itself that gives its mode and owner.
 */
#pragma once

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>

/* A zeroed struct is an empty set. */
struct image_paths {
    void *tree;
    size_t bytes; /* Memory in use. */
};

/* Normalize an archive path: make it relative to the root, and remove "." and double slashes. The
 * root is "". Return false if the path is too long or contains "..". */
bool image_path_clean(const char *path, char out[PATH_MAX]);

bool image_paths_contain(const struct image_paths *paths, const char *path);

/* Add a path and its parent directories. `implied` means that the path has no entry of its own.
 * Return false if there are too many paths. */
bool image_paths_add(struct image_paths *paths, const char *path, bool implied);

/* Call each() for all paths, in no particular order. */
void image_paths_each(const struct image_paths *paths,
                      void (*each)(void *context, const char *path, bool implied), void *context);

void image_paths_fini(struct image_paths *paths);
