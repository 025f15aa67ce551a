/*
 * Unpacks a layer of an image into this process's root directory.
 *
 * Call this only in a process that can reach nothing else, because the paths and links in a layer
 * are untrusted. There are two ways to unpack:
 *
 * Flattened: layers are unpacked lowest first, and each one adds to, replaces and hides the files
 * of those below it. Links of lower layers are never followed: a directory replaces a link of the
 * same name.
 *
 * On its own: the layer becomes a lower directory of an overlayfs mount, on top of whatever layers
 * are below it there. A whiteout becomes a 0:0 device, which any process may create, or a mark
 * (image_xattrs.h).
 */
#pragma once

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "server/worker/users/id_range.h"

enum image_layer_outcome {
    IMAGE_LAYER_REFUSED = 1, /* See `problem`. */
    IMAGE_LAYER_DAMAGED = 2, /* The layer's bytes do not match its digest. */
    /* The layer cannot be unpacked on its own, for example because it has a hard link to a file of
     * a lower layer. Unpack it on top of the others. */
    IMAGE_LAYER_NEEDS_LOWER = 3,
};

struct image_layer {
    int fd;          /* The layer's archive. */
    const char *hex; /* The archive's SHA-256. */
    uint64_t limit;  /* Maximum bytes for all layers together. */
    FILE *marks;     /* Marks file for unpacking a single layer; NULL for several. */
};

/* The total size of unpacked files, and their high owner IDs. */
struct image_sum {
    uint64_t bytes;                    /* Includes a fixed overhead per file. */
    uint32_t high_ids[ID_RANGE_SPARE]; /* Owners and groups above 65535. */
    size_t high_id_count;
};

/* Add a high ID unless it is already listed. It is ignored if the list is full. */
void image_sum_add_id(struct image_sum *sum, uint32_t id);

/* Shared with the parent process. */
struct image_layer_report {
    struct image_sum sum; /* Totals of all layers so far. */
    size_t layer;         /* The layer being unpacked; set by the caller. */
    char problem[1000];
};

/* Return the error message for an image that exceeds the limit. The caller frees the result. */
char *image_layer_too_large(uint64_t limit);

/* Make `root` this process's root directory, and drop the privileges to leave it. Returns 0 or
 * -errno. */
int image_layer_confine(const char *root);

int image_layer_apply(const struct image_layer *from, struct image_layer_report *report);
