/*
 * A disk in a lab: the sparse ext4 image PATH.img, mounted at PATH
 * (docs/dev/decisions/0105-a-power-cut-shuts-down-a-file-system.md).
 *
 * Its loop device is released by the kernel together with the mount, so the mount is the only
 * state. Every function blocks, and leaves others' mounts alone.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define DISK_IMAGE_SUFFIX ".img"

/* Return NULL, or a static string that says what this machine lacks for images. */
const char *disk_image_lacks(void);

bool disk_image_exists(const char *path);
bool disk_image_is_mounted(const char *path);

/* Write an image with a copy of the directory `contents` to `file`. Return NULL, or an error
 * message that the caller frees. */
char *disk_image_format(const char *file, const char *contents);

/* Mount an image that is not in use. Returns 0 or -errno. */
int disk_image_mount_file(const char *file, const char *path, const char *options);

/* Mount an image that only this function mounts, in any number of places and mount namespaces at
 * once. All of them have the same file system. Returns 0 or -errno. */
int disk_image_share_file(const char *file, const char *path, const char *options);

/* Open the one loop device of such an image, which is attached if necessary, and get its path,
 * which the caller frees. `is_direct` bypasses the page cache where possible. Returns a descriptor
 * or -errno. */
int disk_image_share_device(const char *file, bool is_direct, char **out_device);

/* Create and mount the image, and move the files at `path` into it. Return NULL, or an error
 * message that the caller frees; the files are then in the image if that exists, or else where
 * they were. */
char *disk_image_create(const char *path);

/* Mount the image. An earlier mount is shut down and covered, so that the files never appear to
 * be missing. Returns 0 or -errno, as do the next two. */
int disk_image_mount(const char *path);

/* Make all further reads and writes fail. Unless it `flushes`, what was not synced is lost. */
int disk_image_shut_down(const char *path, bool flushes);

/* Flush the image and remove all its mounts, even if they are in use. There may be none. */
int disk_image_unmount(const char *path);

/* Take all free space until the returned descriptor is closed. Returns -errno on failure. */
int disk_image_fill(const char *path);

/* Return the size of the data that waits for its first write. Overwritten data is not counted. */
uint64_t disk_image_unsynced_bytes(const char *path);
