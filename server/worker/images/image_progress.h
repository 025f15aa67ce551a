/*
 * Measures how much of an image has been fetched, from the sizes in its manifest and the files on
 * disk.
 */
#pragma once

#include <stdint.h>

#include "server/base/bytes.h"
#include "server/worker/images/image_internal.h"

enum image_download_outcome {
    IMAGE_DOWNLOAD_INDEX =
        1, /* The manifest is an index; `out_hex` is the image for this machine. */
    IMAGE_DOWNLOAD_UNKNOWN = 2, /* The manifest has no sizes. */
};

/* The blobs that a fetch must download. Zeroed if unknown. */
struct image_download {
    uint64_t total; /* Total size of `blobs`, which excludes those that were already present. */
    size_t count;
    struct {
        char hex[IMAGE_HEX_CHARS + 1];
        uint64_t size;
    } blobs[IMAGE_LAYERS_MAX];
};

/* Fill in `download` from the manifest of an image whose fetch started at `began_ms` (wall
 * clock). */
int image_download_plan(struct image_download *download, const struct image_store *store,
                        struct bytes manifest, uint64_t began_ms,
                        char out_hex[IMAGE_HEX_CHARS + 1]);

/* Return the bytes fetched so far, including partial blobs in `layout`. */
uint64_t image_download_measure(const struct image_download *download,
                                const struct image_store *store, const char *layout);
