/*
 * Finds and creates the host resources of a container: its task's volumes, and devices.
 *
 *   host.sourcePath, o bind     that path; a missing directory is created
 *     with --allow-host-paths   tasks/ID/volumes/NAME, where host_volumes.h mounts it
 *   neither, or scope task      tasks/ID/volumes/NAME, removed with the task; or a tmpfs there
 *   scope shared                DIR/volumes/NAME, which persists
 *     in the store              the same, which is then a link (store/snapshot_store.h)
 *     with a size limit         tasks/ID/volumes/NAME@limited/data (limited_volume.h)
 *     in the pool               tasks/ID/volumes/NAME, as for efsVolumeConfiguration
 *   configuredAtLaunch          tasks/ID/volumes/NAME/data, on a disk of task_disk.h
 *   efsVolumeConfiguration      tasks/ID/volumes/NAME, where file_systems.h mounts it
 *
 *   VOLUME of an image          tasks/ID/volumes/CONTAINER@N, removed with the task
 *
 * As in Docker, a volume that is created for a container starts with the files and owner that the
 * image has at that path, unless it has a seed (secret_mounts.h).
 */
#pragma once

#include "proto/supervise.pb-c.h"
#include "server/worker/oci/oci_config.h"

struct volumes {
    struct oci_mount *mounts; /* The struct owns each mount's `source`. */
    size_t mount_count;
    struct oci_device *devices;
    size_t device_count;
};

/* Find the container's mounts and devices, and create missing volumes. Call in the task's
 * directory. Return NULL, or an error message that the caller frees. Call volumes_fini() on *out in
 * both cases. */
char *volumes_find(const Supervise__Spec *spec, const Supervise__Container *container,
                   struct volumes *out);
/* Return whether something is mounted at this path in the container. */
bool volumes_has(const struct volumes *volumes, const char *destination);
/* Return whether the container's definition has a mount point or a tmpfs at this path. */
bool volumes_are_declared_at(const Supervise__Container *container, const char *path);
/* Add a mount for a file in the task's directory, unless the destination is taken. Copies
 * `path`. */
void volumes_add(struct volumes *volumes, const char *path, const char *destination);
/* Like volumes_add(), but in place of any mount at the destination. */
void volumes_replace(struct volumes *volumes, const char *path, const char *destination,
                     bool read_only);
void volumes_fini(struct volumes *volumes);

/* Copy a file, or a directory's contents, with all metadata. `to` may exist. Return NULL, or an
 * error message that the caller frees. */
char *volumes_copy(const char *from, const char *to);

/* Return the name of the volume's directory, like volume_stored_name(), which cannot use a spec's
 * definition because that has no containers. The caller frees the result. */
char *volumes_stored_name(const Supervise__Spec *spec, const Ecs__Volume *volume);

/* Remove DIR/volumes/NAME.TASK_ID, the shared volumes that the task has partly created or copied.
 * Returns 0 or -errno. */
int volumes_remove_drafts(const Supervise__Spec *spec);

/* Free the memory of the task's tmpfs volumes. Call when no process of the task is left. Failures
 * are left to volumes_clean_up(). */
void volumes_free_memory(const Supervise__Spec *spec);

/* Unmount the task's tmpfs volumes and disks, and remove its drafts. Call when no
 * process of the task is left. Returns 0 or -errno. */
int volumes_clean_up(const Supervise__Spec *spec);
