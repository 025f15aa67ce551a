/*
 * A task's managed EBS volume: an ext4 file system of the requested size, in a sparse file on the
 * worker. The file is unlinked once it is mounted, so unmounting it frees everything. The key of an
 * encrypted one is random, and exists only in the kernel.
 */
#pragma once

#include <stdbool.h>

#include "proto/ecs.pb-c.h"

/* The directory in it that containers get, because fscrypt cannot encrypt a file system's root. */
#define TASK_DISK_DATA "data"

bool task_disk_is_offered(void);

/* Create the disk and mount it at `path`. Return NULL, or an error message that the caller frees.
 * The caller unmounts it in both cases. */
char *task_disk_create(const Ecs__ServiceManagedEbsVolume *disk, const char *path);
