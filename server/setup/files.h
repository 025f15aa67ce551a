/*
 * Reads and replaces whole small files for `cais setup`.
 */
#pragma once

#include <sys/types.h>

#include "server/base/bytes.h"

/* Append the file's content from `offset` on to `out`. Return -EFBIG if that exceeds 1 MiB. */
int setup_file_read(const char *path, off_t offset, struct buffer *out);

/* Replace the file's content atomically and durably. An existing file keeps its owner and mode, and
 * a symlink is preserved. A new file is accessible only to its owner. */
int setup_file_write(const char *path, const char *text);
