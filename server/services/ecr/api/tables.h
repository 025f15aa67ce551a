/*
 * The tables of repositories and their images.
 *
 * Each image is a record keyed by its repository and digest. Each tag is a record that holds only
 * the digest of its image. A reference is a digest or a tag.
 */
#pragma once

#include "proto/ecr_state.pb-c.h"
#include "server/api/kit/table.h"
#include "server/api/render.h"

RECORD(Repository, repository);
RECORD(RepositoryImage, repository_image);

extern const struct record_table repository_table, repository_image_table;

/* Get an image or tag, or scan all of a repository. Both hide the records of a deleted repository,
 * which may be waiting for removal (state/deletions.h). */
int table_repository_image(struct txn *txn, const char *repository, const char *reference,
                           State__RepositoryImage **out);
struct scan scan_images(struct txn *txn, const char *repository);
/* Return the reference of that scan's current record. It is valid until the next step. */
const char *scanned_reference(struct scan *scan);

bool reference_is_digest(const char *reference);
