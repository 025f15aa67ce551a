/*
 * Provides access to an image's files without a container.
 */
#pragma once

#include "proto/oci.pb-c.h"

/* Open the image's root directory read-only, as a container would see it. The process must be
 * single-threaded. Return a close-on-exec descriptor, or -errno. */
int image_view_open(const Oci__Image *image);
