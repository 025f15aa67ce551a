/*
 * A seqmap for sequence numbers that are mostly consecutive, such as those of tasks. Neighbours
 * share a block, so an entry then takes about 12 bytes instead of 32. An isolated one takes 96.
 */
#pragma once

#include "scheduler/view/seqmap.h"

/* All zeroes is an empty map. */
struct dense_map {
    size_t count;
    struct seqmap blocks; /* Private. */
};

/* These behave like the seqmap functions of the same names. */
void *dense_map_get(const struct dense_map *map, uint64_t seq);
void dense_map_add(struct dense_map *map, uint64_t seq, void *value);
void dense_map_remove(struct dense_map *map, uint64_t seq);

/* Empty the map, and pass each value to `release`, which must not use the map. */
void dense_map_fini(struct dense_map *map, void (*release)(void *context, void *value),
                    void *context);
