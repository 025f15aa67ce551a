/*
 * Opens the directory of a shared file system that a task gets as its volume.
 *
 * Other tasks write there, also from other hosts. So the path is walked with descriptors, and
 * symlinks in it are rejected.
 */
#pragma once

#include "proto/supervise.pb-c.h"

/* Open the root directory, creating it if the settings say so. An export is first mounted at
 * `mount_path`, so call this in a private mount namespace. Blocks for as long as the server does.
 * Returns NULL and *out_fd (O_PATH), which the caller closes, or an error message that the caller
 * frees. */
char *file_system_root_open(const Supervise__FileSystem *file_system, const char *task_id,
                            const char *mount_path, int *out_fd);
