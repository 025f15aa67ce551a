/*
 * Provides a task's volumes that have an efsVolumeConfiguration, or are in the pool
 * (pool_volume.h), at tasks/ID/volumes/NAME.
 *
 * The agent never touches such a file system, and only a lab's disks are mounted in the host's
 * namespace. First a child of the task's supervisor probes each one, with a timeout. A plain
 * process then gets a symlink. A container mounts the file system again in its own mount namespace,
 * so that the mount disappears with its last process.
 *
 * An access point's user is enforced with an id-mapped mount. Where that is unsupported, as on NFS,
 * the container must run as that user. Root is squashed with such a mount too, if the task has a
 * user namespace or starts as root. Otherwise the container is kept from becoming root.
 *
 * Functions that return a string return NULL, or the reason why the task cannot start, which the
 * caller frees.
 */
#pragma once

#include <stdbool.h>

#include "proto/supervise.pb-c.h"
#include "server/worker/volumes/volumes.h"

/* Enter a new mount namespace, whose mounts do not reach the host's. */
char *file_systems_isolate_mounts(void);

/* Like file_system_root_open(), for a short-lived process in the host's mount namespace, which it
 * may leave. */
char *file_systems_open(const Supervise__FileSystem *file_system, const char *task_id,
                        const char *mount_path, int *out_fd);

/* Call `run` in a child process, which may use file_systems_open(), and return its result. */
char *file_systems_run_apart(char *(*run)(const void *context), const void *context);

/* Probe the task's file systems, create their root directories, and set their maps_ids. Call in the
 * task's directory, before preparing anything else. A failure may leave a killed child that does
 * not exit until the server responds. */
char *file_systems_probe(const Supervise__Spec *spec);

/* Record in the container which of its volumes are file systems, and how to mount them. `uid` and
 * `gid` are its user, and `first_id` is the host id of its root. */
char *file_systems_assign(const Supervise__Spec *spec, const struct volumes *volumes, uint32_t uid,
                          uint32_t gid, uint32_t first_id, Supervise__Container *container);

/* Mount what file_systems_assign() recorded. Call in a new mount namespace. Blocks for as long as a
 * server does. */
char *file_systems_mount(const Supervise__Container *container, const char *task_id);

/* Return whether file_systems_mount() maps ids at this path. They cannot be mapped twice. */
bool file_systems_are_mapped(const Supervise__Container *container, const char *path);

/* Return whether a file system squashes root, but its mount cannot. The container's processes must
 * then neither gain privileges nor be in group 0. */
bool file_systems_forbid_root(const Supervise__Container *container);
