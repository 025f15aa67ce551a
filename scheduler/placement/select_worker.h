/*
 * Selects a worker for each task of a group, one after the other.
 *
 * Candidates are in a tree, with branches for the spread strategies
 * (scheduler/placement/spread.h) and workers in the leaves; every level is a heap. Placing a
 * task changes only the path from its worker to the root, so the next selection takes logarithmic
 * time. Workers that were just used mostly keep their relative order, so they are stored in a
 * sorted array, the run.
 *
 * If the zone is the only level, as for most groups, workers are read lazily from the sorted
 * indexes (scheduler/view/worker_index.h). Other attributes, and `random`, need a scan of
 * all workers.
 */
#pragma once

#include "scheduler/placement/place_group.h"
#include "scheduler/placement/spread.h"

struct candidate {
    uint64_t key[ORDER_PARTS / 2]; /* The parts of the order (strategy_order.h), 32 bits each. */
    uint64_t seq;                  /* Copy of worker->seq, for faster comparisons. */
    struct worker *worker;
    uint32_t group_tasks; /* The group's tasks on this worker. */
    uint32_t random_key;  /* For `random`: redrawn after each task. */
};

struct branch {
    uint64_t weight; /* Tasks that the level's strategy counts; the lowest weight comes first. */
    size_t level;
    struct branch **children; /* A heap. A leaf has candidates instead. */
    size_t child_count;
    struct candidate *candidates; /* A heap. */
    size_t count;
    size_t cap;
    struct candidate *run; /* More candidates, sorted, from run_first to run_end. */
    size_t run_first;
    size_t run_end;
    size_t run_cap;
    struct candidate *best;  /* The best of the heap and the run; NULL: none. */
    const struct rank *next; /* The index's workers that were not examined yet. */
    const struct rank *end;
};

struct pick {
    const struct view *view;
    const struct place_group *group;
    /* The group's counts; NULL: count only the tasks placed now. */
    const struct group_counts *group_counts;
    bool is_random;
    struct spread spread;
    struct branch *branches;  /* Same indices as in spread; the first is the root. */
    struct branch **children; /* Memory for all heaps of branches. */
    uint64_t step;            /* Weight of a task. */
};

/* Start a selection. Borrows `group` until pick_fini(). */
void pick_init(struct pick *pick, const struct view *view, const struct place_group *group);
void pick_fini(struct pick *pick);

/* Return the worker for the next task, or NULL if none can take it. After reserving capacity on it,
 * call pick_taken(). */
struct worker *pick_next(const struct pick *pick);
void pick_taken(struct pick *pick);
