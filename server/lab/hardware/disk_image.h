/*
 * A worker's disk in a lab: the sparse ext4 image WORKER/volumes.img, mounted at WORKER/volumes
 * (docs/dev/decisions/0105-a-power-cut-shuts-down-a-file-system.md).
 *
 * Its loop device is released by the kernel together with the mount, so the mount is the only
 * state. Every function takes the worker's directory, blocks, and leaves others' mounts alone.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* Return NULL, or a static string that says what this machine lacks for images. */
const char *disk_image_lacks(void);

bool disk_image_exists(const char *dir);

/* Create and mount the image, and move the worker's volumes into it. Return NULL, or an error
 * message that the caller frees; the volumes are then in the image if that exists, or else where
 * they were. */
char *disk_image_create(const char *dir);

/* Mount the image. An earlier mount is shut down and covered, so that the volumes never appear to
 * be missing. Returns 0 or -errno, as do the next two. */
int disk_image_mount(const char *dir);

/* Make all further reads and writes fail. Unless it `flushes`, what was not synced is lost. */
int disk_image_shut_down(const char *dir, bool flushes);

/* Flush the image and remove all its mounts, even if they are in use. There may be none. */
int disk_image_unmount(const char *dir);

/* Take all free space until the returned descriptor is closed. Returns -errno on failure. */
int disk_image_fill(const char *dir);

/* Return the size of the data that waits for its first write. Overwritten data is not counted. */
uint64_t disk_image_unsynced_bytes(const char *dir);
