/*
 * Images that the managers store themselves (proto/operator_images.proto). The tables list each
 * image's blobs, and every manager has those as files (manager/blob_store.h).
 */
#pragma once

#include "server/services/ecr/api/names.h"
#include "storage/env/env.h"

/* Only repositories with this prefix have such images, so that managers need not scan the rest. */
#define STORED_PREFIX        "compose/"
#define STORED_MANIFEST_TYPE "application/vnd.oci.image.manifest.v1+json"

/* Find the digest of a stored image's manifest or other blob, by digest or by the image's tag.
 * Return TABLE_ABSENT if no stored image of the repository has it. */
int stored_blob_find(struct txn *txn, const char *repository, const char *reference,
                     char out[IMAGE_DIGEST_CHARS + 1]);
