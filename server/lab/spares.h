/*
 * The lab's side of managed scaling: spare workers, which run only while they belong to a pool.
 *
 * The lab's managers use `cais lab capacity` as their --capacity-command
 * (docs/reference/scheduling.md).
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "server/lab/layout.h"

struct daemon;

/* Return whether the node is a spare worker that belongs to no pool. */
bool spare_is_unused(const struct daemon *daemon, size_t node);

/* Start spare workers, each in the zone where the pool has the fewest, until the pool has `total`.
 * `zones` is the comma-separated zones of the pool's Auto Scaling group, or NULL if it has none.
 * With `encrypts`, their directories are encrypted disks.
 * Return NULL, or a message that says why it has fewer, which the caller frees. */
char *spares_grow(struct daemon *daemon, const struct layout_pool *pool, unsigned total,
                  const char *zones, bool encrypts);

/* Kill the pool's worker with this name, if there is one, and its tasks. */
void spares_remove(struct daemon *daemon, const struct layout_pool *pool, const char *name);
