/*
 * A container's OCI bundle: a directory with config.json and a root file system layered over the
 * image.
 *
 *   tasks/ID/containers/NAME/
 *     config.json
 *     hostname, hosts, resolv.conf   mounted in the container's /etc
 *     rootfs/                mount point of the root file system
 *                            (elsewhere with a user namespace, see bundle_files.h)
 *     upper/, work/          overlayfs directories that hold the container's changes
 *     router.conf, var-run/  files of a log router (firelens/router.h)
 *
 * Nothing is mounted on the host: all mounts are in a mount namespace that only the container's
 * processes hold. So they disappear with those processes, even if the supervisor is killed.
 */
#pragma once

#include <stdbool.h>

#include "proto/supervise.pb-c.h"
#include "server/worker/users/task_users.h"

/* Create the bundle of a container whose definition and image are known. Fills in container->users.
 * Call in the task's directory. Return NULL, or an error message that the caller frees. */
char *bundle_create(const Supervise__Spec *spec, Supervise__Container *container,
                    const Supervise__Network *network, const struct task_users *users);

/* Return the path of a bundle file, relative to the task's directory. The caller frees the
 * result. */
char *bundle_path(const Supervise__Container *container, const char *name);

/* Enter the bundle in a new mount namespace. Call in a child that will execute the OCI runtime
 * `runtime`. With `first`, the runtime will create the container, so its files are mounted. Do that
 * only once: a second overlayfs mount on the same upper directory breaks the first. Returns NULL,
 * or the name of the failed step with errno set, or a complete message with errno 0. */
const char *bundle_enter(const Supervise__Spec *spec, const Supervise__Container *container,
                         const char *runtime, bool first);

/* Remove any bundles and volumes of the task in the working directory. Returns 0 or -errno. */
int bundle_remove_all(void);
