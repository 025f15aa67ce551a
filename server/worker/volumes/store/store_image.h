/*
 * The file that has a worker's store (snapshot_store.h) on a disk without btrfs. It is sparse, as
 * large as the disk, and beside the plain volumes, so that it is on the disk that was meant for
 * them. Its loop device is released with the last mount.
 *
 * `dir` is the worker's directory. Functions block. Those that return `char *` return NULL, or an
 * error message that the caller frees.
 */
#pragma once

#include <stdbool.h>

#define STORE_IMAGE_PATH "%s/volumes/.store.img" /* Of the worker's directory. */
#define STORE_PATH       "%s/store"

bool store_image_exists(const char *dir);

/* Return whether an image is mounted at DIR/store, even one that has been deleted. */
bool store_image_is_mounted(const char *dir);

/* Wait for the lock that the callers of the next two functions hold. Returns a descriptor, which
 * holds it until it is closed, or -errno. */
int store_image_lock(const char *dir);

/* Create the image atomically. */
char *store_image_create(const char *dir);

char *store_image_mount(const char *dir);

/* Enlarge a mounted image if its disk has grown. Returns 0 or -errno. */
int store_image_grow(const char *dir);

/* Remove the image's mount, if there is one, from all mount namespaces. The file system lasts until
 * its last user has ended. An operator's own mount is left alone. Returns 0 or -errno. */
int store_image_unmount(const char *dir);
