/*
 * Volumes of the machine on a worker that restricts them (--allow-host-paths).
 *
 * Tasks that write to an allowed directory can put symbolic links there at any moment, so a path
 * that was checked may lead elsewhere when the OCI runtime follows it. Each such volume is
 * therefore opened once, without leaving the allowed directory, and mounted by its descriptor at
 * tasks/ID/volumes/NAME in the container's mount namespace. The runtime knows only that place.
 */
#pragma once

#include <stdbool.h>

#include "proto/supervise.pb-c.h"

/* Whether the volume of this name is one of them. */
bool host_volumes_have(const Supervise__Spec *spec, const char *name);

/* Open a volume with O_PATH; missing directories are made. Returns a descriptor or -errno, which is
 * -EXDEV if a symbolic link is absolute or leads out of the allowed directory. */
int host_volume_open(const Supervise__HostVolume *volume);

/* Mount them all in this directory. Call in a private mount namespace. Returns NULL, or gives the
 * reason why the container cannot start. */
char *host_volumes_mount(const Supervise__Spec *spec, const char *dir);
