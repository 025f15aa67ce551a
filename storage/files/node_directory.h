/*
 * Creates the directory of a manager or worker, or of their settings. Containers in user namespaces
 * must be able to traverse the path to it, so the umask does not apply.
 */
#pragma once

#include <sys/types.h>

/* Durably create a directory with `mode`, and missing parents with 0755. Those that exist stay as
 * they are. Returns 0 or -errno. */
int node_directory_make(const char *path, mode_t mode);
