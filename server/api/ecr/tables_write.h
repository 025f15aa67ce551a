/*
 * Typed writes of repositories and their images. See state/tables_write.h for the conventions.
 */
#pragma once

#include "server/api/ecr/tables.h"
#include "storage/key.h"

/* Add or overwrite a record. */
int table_put_repository(struct txn *txn, const State__Repository *record);
int table_del_repository(struct txn *txn, const char *name);

int table_put_repository_image(struct txn *txn, const char *repository, const char *reference,
                               const State__RepositoryImage *record);

/* Build the key prefix of a repository's images and tags (state/deletions.h). */
void repository_images_prefix(struct key *key, const char *repository);
