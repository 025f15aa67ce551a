/*
 * Keeps a store's sparse image (store_image.h) from promising more space than its disk has
 * (docs/dev/volumes.md#the-store). `dir` is the worker's directory. Functions block.
 */
#pragma once

#include <stdint.h>

/* Return how much more of the disk the image may take, whether or not it exists. */
uint64_t store_space_available(const char *dir);

/* Make the free space of the mounted image about as large as that, and reserve the disk's blocks
 * for its metadata. It writes nothing if little has changed. Returns 0 or -errno. */
int store_space_adjust(const char *dir);
