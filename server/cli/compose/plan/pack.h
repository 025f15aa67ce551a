/*
 * Compresses the files and directories that travel with a task. Equal contents and modes give equal
 * bytes, so that a fresh checkout causes no deployment.
 */
#pragma once

#include "server/base/bytes.h"

enum { PACK_INPUT_MIB = 32, PACK_OUTPUT_MIB = 1 };

/* Append a gzip file, or a gzip-compressed tar file without any .git. Return -EFBIG beyond the
 * limits, or another -errno. */
int pack_bytes(struct bytes content, struct buffer *out);
int pack_directory(const char *path, struct buffer *out);
