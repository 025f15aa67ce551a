/*
 * Shared volumes with a size limit (docs/dev/volumes.md#size-limits).
 *
 * DIR/volumes/NAME is then no directory, but a sparse ext4 image whose directory `data` has the
 * files. So one rename replaces or removes either form, and an image that is not mounted never
 * looks like an empty volume.
 *
 * `path` is DIR/volumes/NAME. Functions block, and those that return a string return NULL, or an
 * error message that the caller frees.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>

/* The sticky bit tells an image from a file that somebody has left in DIR/volumes. */
static inline bool limited_volume_has_mode(mode_t mode)
{
    return S_ISREG(mode) && (mode & S_ISVTX);
}

/* Return the limit in bytes, or 0 if the volume is not an image. */
uint64_t limited_volume_size(const char *path);

/* Wait for a volume's lock. Only the holder of the exclusive one may rebuild it. Returns a
 * descriptor, which holds the lock until the caller closes it, or -errno. */
int limited_volume_lock(const char *dir, const char *name, bool is_exclusive);

/* Mount the image at `mount_path`, unless it is there already. Get the path of its files, which the
 * caller frees. */
char *limited_volume_mount(const char *path, const char *mount_path, char **out_files);

/* Copy the volume, in either form, into a new image at `draft`, and exchange the two atomically.
 * Nothing may use it. `scratch` is a directory for mount points. On failure the volume is as
 * before. */
char *limited_volume_rebuild(const char *path, uint64_t size_bytes, const char *draft,
                             const char *scratch);
