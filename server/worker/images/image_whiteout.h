/*
 * Whiteouts are names in a layer that hide files of lower layers. ".wh.NAME" hides NAME, and
 * ".wh..wh..opq" hides everything in its directory. They never hide files of their own layer,
 * regardless of order.
 *
 * Paths are relative to the working directory, as returned by image_path_clean(). Call these
 * functions only in a process that can reach nothing but the image.
 */
#pragma once

#include <stdio.h>

#include "server/worker/images/image_paths.h"

enum image_whiteout {
    IMAGE_WHITEOUT_NONE, /* An ordinary name. */
    IMAGE_WHITEOUT_NAME,
    IMAGE_WHITEOUT_ALL,
    IMAGE_WHITEOUT_OTHER,   /* Specific to aufs; ignored. */
    IMAGE_WHITEOUT_INVALID, /* It has no name to hide. */
};

enum image_whiteout image_whiteout_of(const char *path);

/* Remove the files that the whiteout hides, except those in `own`. Returns 0 or -errno. */
int image_whiteout_remove(const char *path, const struct image_paths *own);

/* Convert the whiteout to overlayfs's format, for a layer that is unpacked on its own. Call after
 * the whole layer is unpacked. Return 0 or -errno. */
int image_whiteout_convert(const char *path, FILE *marks);
