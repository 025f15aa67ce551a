/*
 * Decides which files of the machine tasks may use as images: those that every user of the machine
 * may read, and those at or below the paths of the setting allow-image-paths.
 */
#pragma once

#include <stdbool.h>

#define IMAGE_PATHS_SETTING "allow-image-paths"

/* Return whether the setting is "all", "none", or absolute paths that are separated by commas. */
bool image_paths_are_valid(const char *setting);

/* Return whether every user may read the archive or OCI layout at this absolute path, or may see
 * that there is none. */
bool image_file_is_public(const char *path);
