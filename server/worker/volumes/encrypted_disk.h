/*
 * A lab's encrypted disks: images (disk_image.h) of which only an fscrypt directory is mounted.
 *
 *   LAB/storage.key                  the key of all of them
 *   LAB/WORKER/encrypted             has a second `volumes`, for DB instances with StorageEncrypted
 *   LAB/file-systems/ID--encrypted   Multi-AZ instances; EFS file systems with Encrypted
 *   LAB/WORKER                       a spare worker that was launched with Ebs.Encrypted
 *
 * Each is created by its first user, so a lab that encrypts nothing has no mounts. The lab unmounts
 * them. `lab` is its directory.
 */
#pragma once

#include <stdbool.h>

#include "server/model/task/lab_encryption.h"

/* Create the key, if there is none and this machine can have such disks. Returns 0 or -errno. */
int encrypted_disk_create_key(const char *lab);

bool encrypted_disk_is_offered(const char *lab);

/* Create and mount the disk at `path`, as far as necessary. Call in the lab's mount namespace.
 * Return NULL, or an error message that the caller frees. */
char *encrypted_disk_provide(const char *lab, const char *path);

/* ---- shared volumes; `dir` is the worker's directory, and the caller frees all results */

bool volume_is_encrypted(const char *name);

/* Return the directory whose `volumes` has the volumes of one kind, or the one with this name. */
char *volume_home(const char *dir, bool is_encrypted);
char *volume_home_of(const char *dir, const char *name);

/* Call encrypted_disk_provide() if the volume needs it. */
char *volume_home_provide(const char *dir, const char *name);
