/*
 * Typed reads of repositories and their images. See state/tables.h for the conventions.
 *
 * Each image is a record keyed by its digest. Each tag is a record that holds only the digest of
 * its image.
 */
#pragma once

#include "server/api/render.h"

RECORD(Repository, repository);
RECORD(RepositoryImage, repository_image);

int table_repository(struct txn *txn, const char *name, State__Repository **out);
/* Iterate in order of name. */
int table_repositories(struct txn *txn, const char *after_name,
                       int (*each)(void *context, const State__Repository *record), void *context);

/* Look up by digest or tag. For a tag, the record holds only its image's digest. */
int table_repository_image(struct txn *txn, const char *repository, const char *reference,
                           State__RepositoryImage **out);
/* Iterate over a repository's images and tags, starting after `after` ("" for all). A NULL
 * `repository` selects all repositories, including deleted ones. `reference` is the digest or
 * tag. */
int table_repository_images(struct txn *txn, const char *repository, const char *after,
                            int (*each)(void *context, const char *reference,
                                        const State__RepositoryImage *record),
                            void *context);

/* Return whether `reference` is a digest rather than a tag. */
bool reference_is_digest(const char *reference);
