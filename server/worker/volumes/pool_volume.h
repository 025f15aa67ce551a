/*
 * A worker's side of shared volumes in the file system pool (server/model/task/volume_pool.h). A
 * task mounts one like a file system of the EFS API (file_systems.h).
 *
 * Functions that return a string return NULL, or an error message that the caller frees.
 */
#pragma once

#include "proto/supervise.pb-c.h"
#include "server/model/task/volume_pool.h"
#include "server/worker/volumes/file_system_settings.h"

/* Return the assignment's entry for a volume, or NULL if that is not in the pool. */
const Worker__PoolVolume *pool_volume_find(const Worker__Assignment *assignment, const char *name);

/* Return the task's file system for this volume, or NULL. */
const Supervise__FileSystem *pool_volume_file_system(const Supervise__Spec *spec, const char *name);

/* Return the worker's pool, which the caller frees, or NULL. `settings` may be NULL. */
Supervise__FileSystem *pool_of_worker(const struct file_system_settings *settings);

/* The caller frees *out. */
char *pool_volume_resolve(const struct file_system_settings *settings,
                          const Worker__PoolVolume *volume, Supervise__FileSystem **out);

/* Check that the pool is there, and get the path of its top, which the caller frees. An export is
 * mounted at `mount_path` as by file_systems_open(). */
char *pool_enter(const Supervise__FileSystem *pool, const char *task_id, const char *mount_path,
                 char **out_top);

/* Write a tree to the pool's disks, file by file: syncfs() does not reach the server of a FUSE file
 * system. Returns 0 or -errno. */
int pool_sync_tree(const char *path);

typedef char *pool_volume_filler(const void *context, const char *path);

/* Create a volume unless it exists, with the contents that `fill` writes to a new directory. It
 * appears whole and durable, even if tasks on several machines do this at once. Blocks for as long
 * as the pool's server does. */
char *pool_volume_seed(const Supervise__FileSystem *volume, const char *task_id,
                       const char *mount_path, pool_volume_filler *fill, const void *context);
