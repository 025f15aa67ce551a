/*
 * Limits on image repositories.
 */
#pragma once

#define LIMIT_REPOSITORIES_PAGE 1000
#define LIMIT_IMAGE_TAGS        1000u

#define LIMIT_REPOSITORY_POLICY_BYTES 10240u
#define LIMIT_LIFECYCLE_POLICY_BYTES  30720u
#define LIMIT_LIFECYCLE_RULES         50u
#define LIMIT_IMAGE_CHILDREN          256u /* Recorded for an index. */

/* Of images that the managers store. */
#define LIMIT_IMAGE_BLOBS     256u
#define LIMIT_BLOB_BYTES      (32ll << 30)
#define LIMIT_BLOB_PART_BYTES (720u << 10) /* In base64, this fits in a request. */
