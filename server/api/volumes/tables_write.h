/*
 * Writes to the tables of volumes. These functions maintain the indexes and announce CHANGE_VOLUME
 * or CHANGE_VOLUME_COPY. Only apply may include this, and only from LEVEL_VOLUMES on.
 */
#pragma once

#include "server/api/volumes/tables.h"

struct apply;

/* Get the volume of this name, and create it if there is none. The caller frees *out. */
int volume_get_or_add(struct apply *a, uint64_t cluster_seq, const char *name,
                      Volume__Volume **out);
int volume_put(struct apply *a, const Volume__Volume *volume);
/* Delete a volume that has no copies. */
int volume_delete(struct apply *a, const Volume__Volume *volume);

int volume_copy_put(struct apply *a, const Volume__Copy *copy);
int volume_copy_delete(struct apply *a, const Volume__Copy *copy);
