/*
 * Mounts a part of a volume, for a container that has SUBPATH_LABEL.
 *
 * Other tasks can put links into the volume at any time, so the part is mounted by descriptor like
 * a restricted host volume (host_volumes.h). For the container's mount point N:
 *
 *   tasks/ID/volumes/CONTAINER@part.N         the mount point, in the container's mount namespace
 *   tasks/ID/volumes/CONTAINER@part.N.whole   a link to the volume
 *
 * Both functions return NULL, or an error message that the caller frees.
 */
#pragma once

#include "server/worker/volumes/volumes.h"

/* In the task's directory: create the links, and change the sources of those mounts. */
char *subpaths_prepare(const Supervise__Container *container, struct volumes *volumes);

/* In the bundle and a private mount namespace: mount the parts. */
char *subpaths_mount(const Supervise__Container *container);
