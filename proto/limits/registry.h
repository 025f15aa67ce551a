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
