/*
 * Changes the records of volumes that are in the file system pool (docs/dev/volumes.md#the-pool).
 * Only apply may include this.
 */
#pragma once

#include "server/api/operation.h"
#include "server/api/volumes/tables.h"

/* Return the id of a new directory. The caller frees it. */
char *pool_new_id(const struct apply *a);

/* Make `id` the volume's directory, or none if it is "", and have the former one erased. The caller
 * writes the volume. */
int pool_replace(struct apply *a, Volume__Volume *volume, const char *id, bool is_filled);

/* Have a directory erased. */
int pool_erase(struct apply *a, const char *id);

/* Get the record of the volume on a worker that is going to use the pool. One that is new is
 * COPY_POOLED. The caller writes and frees *out. */
int pool_attach(struct apply *a, const Volume__Volume *volume, uint64_t worker_seq,
                Volume__Copy **out);

/* Call in place of volume_copy_delete() when only the worker's directory is gone. Its tasks may
 * still use the pool. */
int pool_keep_or_delete(struct apply *a, const Volume__Volume *volume, const Volume__Copy *copy);
