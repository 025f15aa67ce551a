/*
 * Host volumes on a worker that restricts them (--allow-host-paths).
 *
 * Tasks that write to an allowed directory can plant symlinks there at any time, so a checked path
 * may point elsewhere by the time the OCI runtime follows it. Each such volume is therefore opened
 * once, without leaving the allowed directory, and mounted by descriptor at tasks/ID/volumes/NAME
 * in the container's mount namespace. The runtime only sees that path.
 */
#pragma once

#include <stdbool.h>

#include "proto/supervise.pb-c.h"

/* Return whether the named volume is a restricted host volume. */
bool host_volumes_contain(const Supervise__Spec *spec, const char *name);

/* Open a volume with O_PATH, creating missing directories. Returns a descriptor or -errno; -EXDEV
 * means that a symlink is absolute or escapes the allowed directory. */
int host_volume_open(const Supervise__HostVolume *volume);

/* Open a volume, and mount it at `target`, which is created. Returns 0 or -errno. */
int host_volume_mount(const Supervise__HostVolume *volume, const char *target);

/* Mount all such volumes in `dir`. Call in a private mount namespace. Return NULL, or the reason
 * why the container cannot start, which the caller frees. */
char *host_volumes_mount(const Supervise__Spec *spec, const char *dir);
