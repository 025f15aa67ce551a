/*
 * Turns the stored bytes of a task's file into a file or directory. They are untrusted, so archives
 * are read by a child process that is confined to the new directory.
 */
#pragma once

#include "server/base/bytes.h"
#include "server/model/task/secret_file.h"

/* Create `target`, on a file system that is limited to SECRET_FILES_MAX_MIB. `first_id` is the host
 * id of the container's root. For format:archive it is the archive's top directory. Return NULL, or
 * an error message that the caller frees. */
char *unpack_file(const struct secret_file *file, struct bytes stored, uint32_t first_id,
                  const char *target);
