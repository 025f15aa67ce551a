/*
 * Mounts a container's files in the mount namespace of its OCI runtime. Part of bundle.c.
 *
 * A container without a user namespace has its files in the bundle. Users in a user namespace
 * cannot enter the worker's directories, so for them all files are mounted in one directory:
 *
 *   /run/cais/root      root file system
 *             network   network namespace
 *             users     user namespace
 *             shm       the task's /dev/shm
 *             0, 1 ...  volumes
 */
#pragma once

#include "proto/supervise.pb-c.h"

#define FILES_ROOT    "/run/cais/root"
#define FILES_NETWORK "/run/cais/network"
#define FILES_USERS   "/run/cais/users"
#define FILES_VOLUME  "/run/cais/%zu"

/* Return where the runtime finds the /dev/shm that a task shares. It is not mounted on the
 * runtime's own, which may hold its configuration (private_files.h). */
const char *bundle_files_shm(const Supervise__Container *container);

/* Mount the files. Call in the bundle, in a new mount namespace. Returns NULL, or the name of the
 * failed step with errno set. */
const char *bundle_files_mount(const Supervise__Container *container);

/* Like bundle_files_mount(), for a runtime that only enters the container. Creates just the
 * directories, which the runtime checks for. */
const char *bundle_files_enter(const Supervise__Container *container);
