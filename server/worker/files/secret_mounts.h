/*
 * Provides the secrets that containers mount as files (server/model/task/secret_file.h).
 *
 *   tasks/ID/private/CONTAINER.N.file     the stored bytes, from the agent (private_files.h)
 *   tasks/ID/volumes/@files/CONTAINER.N   what `cais task up` unpacks from them
 *   tasks/ID/volumes/CONTAINER@file.N     instead, a copy from an image (file_image.h)
 *
 * Each task has its own tmpfs at @files, which limits the size and, unlike /run, allows programs.
 * Kernels before 6.3 cannot id-map a tmpfs, so the files there have the host's ids.
 *
 * Functions that return a string return NULL, or an error message that the caller frees. Those
 * without `task_path` are called in the task's directory.
 */
#pragma once

#include "server/model/task/secret_file.h"
#include "server/worker/spec/secrets.h"
#include "server/worker/volumes/volumes.h"

#define SECRET_MOUNTS_DIR "volumes/@files"

/* Write the stored bytes of all files of a task. `api` is as for secret_image_login(). */
char *secret_mounts_store(const char *task_path, const Supervise__Spec *spec,
                          const struct secret_sources *sources, const char *api);

/* Mount the task's tmpfs, unless that was done already. */
char *secret_mounts_prepare(void);

/* Unpack a container's files and add them to `volumes`, which then borrows from `files`. `first_id`
 * is the host id of the container's root. */
char *secret_mounts_add(const Supervise__Container *container, const struct secret_files *files,
                        uint32_t first_id, struct volumes *volumes);

/* If the container has a seed for the mount point `path`, copy it into the directory `volume`, set
 * *out_problem, and return true. */
bool secret_mounts_seed(const Supervise__Container *container, const char *path, const char *volume,
                        char **out_problem);

/* Create the mount points that lie in unpacked directories, or in the worker's read-only volumes.
 * The OCI runtime cannot, if those are read-only. */
void secret_mounts_nest(const Supervise__Spec *spec, const Supervise__Container *container,
                        const struct volumes *volumes);

/* Return whether the source of a mount is an unpacked file or directory. */
bool secret_mounts_contain(const char *task_path, const char *source);

/* Discard the unpacked files, if there are any. Returns 0 or -errno. */
int secret_mounts_remove(void);
