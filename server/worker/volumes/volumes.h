/*
 * Finds and makes what a container has of this machine: the volumes of its task, and devices.
 *
 *   host.sourcePath, o bind     that path; a missing directory is made
 *     with --allow-host-paths   tasks/ID/volumes/NAME, where host_volumes.h puts it
 *   neither, or scope task      tasks/ID/volumes/NAME, removed with the task; or a tmpfs there
 *   scope shared                DIR/volumes/NAME, which stays
 *   efsVolumeConfiguration      tasks/ID/volumes/NAME, where file_systems.h puts it
 *
 *   VOLUME of an image          tasks/ID/volumes/CONTAINER@N, removed with the task
 *
 * A volume that is made for a container starts with the files and the owner that the image has at
 * that path, as in Docker.
 */
#pragma once

#include "proto/supervise.pb-c.h"
#include "server/worker/oci/oci_config.h"

struct volumes {
    struct oci_mount *mounts; /* `struct volumes` owns their sources. */
    size_t mount_count;
    struct oci_device *devices;
    size_t device_count;
};

/* Find the container's mounts and devices, and make the volumes that are missing. Call in the
 * task's directory. Returns NULL, or gives a text that says what failed. *out needs volumes_fini()
 * in both cases. */
char *volumes_find(const Supervise__Spec *spec, const Supervise__Container *container,
                   struct volumes *out);
/* Whether something is mounted at this path of the container. */
bool volumes_has(const struct volumes *volumes, const char *destination);
/* Add a file of the task's directory to the mounts, unless that place is taken. Copies path. */
void volumes_add(struct volumes *volumes, const char *path, const char *destination);
void volumes_fini(struct volumes *volumes);

/* Unmount the task's tmpfs volumes, and remove half-made shared ones. Call when no process of the
 * task is left. 0 or -errno. */
int volumes_down(const Supervise__Spec *spec);
