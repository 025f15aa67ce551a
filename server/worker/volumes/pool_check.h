/*
 * The check `pool` of `cais doctor`: whether this worker's file system pool depends on one machine.
 *
 * It reads the mount table, and queries GlusterFS. It never touches the pool, which may hang.
 */
#pragma once

#include "server/model/doctor/findings.h"
#include "server/worker/volumes/file_system_settings.h"

struct pool_check;

/* Copy what the check needs of `settings`, which may be NULL. Returns NULL if there is no pool, or
 * if the worker is a lab's. The caller frees the result. */
struct pool_check *pool_check_new(const struct file_system_settings *settings);
void pool_check_free(struct pool_check *check);

/* Add the findings. `mount_table` is a file for mounts_read(). Blocks. Thread-safe. */
void pool_check_run(const struct pool_check *check, const char *mount_table,
                    Operator__Inspection *inspection);

SCOPED(struct pool_check *, pool_check_free);
