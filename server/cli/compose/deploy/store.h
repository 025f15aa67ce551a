/*
 * The project's repository of images, and uploads to the managers' store
 * (proto/operator_images.proto). A reference is HOST/REPOSITORY@DIGEST, or NULL after an error.
 */
#pragma once

#include "server/cli/compose/deploy/calls.h"

/* An image with a tag of this prefix is a service's latest build, and is not pruned. */
#define LATEST_BUILD_PREFIX "service-"

const char *repository_name(struct project *project);

/* Return HOST/REPOSITORY, after creating the repository if needed. */
const char *repository_ensure(struct deploy *deploy);

/* Return the name of the repository's image with this tag, or NULL if there is none. */
const char *repository_find(struct deploy *deploy, const char *tag);

/* Store an image with a list of tags, and return its reference. Only the blobs that the managers
 * lack are sent. A layer is a tar file, which may be compressed with gzip or zstd. */
const char *store_image(struct deploy *deploy, struct bytes config, const struct bytes *layers,
                        size_t layer_count, json_t *tags);

/* The same for the image in a file that `docker save` wrote. */
const char *store_saved_image(struct deploy *deploy, const char *path, json_t *tags);

/* The same for an image that has only this layer, and no tag. */
const char *store_directory(struct deploy *deploy, struct bytes tar);

/* Delete the stored images whose references are not in the set `used`, except the latest builds. */
void store_prune(struct deploy *deploy, json_t *used);
