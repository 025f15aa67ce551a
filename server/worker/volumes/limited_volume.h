/*
 * Shared volumes with a size limit (docs/dev/volumes.md#size-limits).
 *
 * The files are in the directory `data` of a sparse ext4 image. Outside the store the image takes
 * the place of the volume's directory. So one rename replaces or removes either form, and an image
 * that is not mounted never looks like an empty volume. In the store it is the only file of the
 * volume's subvolume, and so of its states, and an extended attribute of the subvolume says so.
 *
 * `path` is DIR/volumes/NAME, or a subvolume. Functions block, and those that return a string
 * return NULL, or an error message that the caller frees.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>

/* A task can write any file, but not an attribute of this kind. */
#define LIMITED_VOLUME_ATTRIBUTE "trusted.cais.limited"

/* The sticky bit tells an image from a file that somebody has left in DIR/volumes. */
static inline bool limited_volume_has_mode(mode_t mode)
{
    return S_ISREG(mode) && (mode & S_ISVTX);
}

/* Return the limit in bytes, or 0 if the volume is not an image. */
uint64_t limited_volume_size(const char *path);

enum volume_lock { VOLUME_LOCK_READ, VOLUME_LOCK_WRITE, VOLUME_LOCK_TRY_WRITE };

/* Take a volume's lock. Only its writer may rebuild the volume (rebuild.h). Returns a descriptor,
 * which holds the lock until the caller closes it, or -errno. */
int limited_volume_lock(const char *dir, const char *name, enum volume_lock how);

/* Create an empty image. `path` is an empty subvolume, or does not exist. */
char *limited_volume_create(const char *path, uint64_t size_bytes);

/* Mount the image at `mount_path`, unless it is there already. Get the path of its files, which the
 * caller frees. The image must be writable. */
char *limited_volume_mount(const char *path, const char *mount_path, char **out_files);
