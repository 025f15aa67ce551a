/*
 * Limits on image repositories.
 */
#pragma once

#define LIMIT_REPOSITORIES_PAGE 1000
#define LIMIT_IMAGE_TAGS        1000u
