/*
 * Finds when the files of a volume were last written.
 */
#pragma once

#include <stdint.h>

/* Return the latest ctime in a tree on one file system, or UINT64_MAX if any of it cannot be
 * read. `path` may be a link to it. */
uint64_t written_last_ms(const char *path);
