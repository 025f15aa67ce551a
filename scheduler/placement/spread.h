/*
 * The tree of workers that spread strategies define: a branch for each value of the first
 * strategy's attribute, below it one for each value of the next, and so on. Workers of one class
 * are on the same branch.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "scheduler/view/view_internal.h"

#define SPREAD_ROOT 0u

struct spread {
    uint32_t *parents; /* Indexed by branch. Parents have lower numbers than their children. */
    size_t count;
    uint32_t *leaves; /* Indexed by worker class. NULL: branches are zones, at zone index + 1. */
};

/* Without spread strategies the branches are the zones. */
void spread_init(struct spread *spread, const struct view *view, const struct order *order);
void spread_fini(struct spread *spread);

/* Count the group's tasks on each branch, excluding leaving tasks and including those in flight.
 * The caller frees the array. */
uint64_t *spread_weigh(const struct spread *spread, const struct group_counts *group_counts);

/* The leaf for a worker. */
uint32_t spread_leaf(const struct spread *spread, const struct worker *worker);
