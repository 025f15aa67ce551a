/*
 * Lifecycle policies: which of a repository's images have expired. Pure.
 */
#pragma once

#include <stdbool.h>

#include "proto/ecr_state.pb-c.h"
#include "proto/state.pb-c.h"
#include "server/base/scope.h"

/* A younger image without a tag is ignored, because it may belong to an index that is still being
 * pushed. */
enum { LIFECYCLE_UNTAGGED_GRACE_MS = 60 * 60 * 1000 };

struct lifecycle;

/* Return NULL and set *out, or return an error message. The caller frees either. */
char *lifecycle_parse(const char *document, struct lifecycle **out);
void lifecycle_free(struct lifecycle *lifecycle);

/* Move the expired ones among all images of a repository to the front, and return their number.
 * Parts of an index and artifacts of another image never expire while that exists. */
size_t lifecycle_select(const struct lifecycle *lifecycle, uint64_t now_ms,
                        State__RepositoryImage **images, size_t count);

SCOPED(struct lifecycle *, lifecycle_free);
