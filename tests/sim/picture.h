/*
 * The cluster state as the checkers see it, accumulated from the facts so far. check.c runs the
 * checkers on a fact before adding it here, so they see the state before that fact.
 */
#pragma once

#include "tests/sim/fact.h"
#include "tests/sim/idmap.h"

/* A manager. */
struct seen_manager {
    bool up, leads, ready;
    uint64_t term; /* The last term in which it was leader. */
    uint64_t committed, applied;
    uint64_t stored_index, stored_term;
    uint64_t voters, voters_before; /* 0 if not reported. */
    bool unheard;
    uint64_t heard_us; /* When it last became reachable. */
};

/* A worker, by its id. */
struct seen_worker {
    uint32_t node;
    bool hindered;
    uint64_t free_us; /* When it last stopped being hindered. */
};

/* A task on a worker, by its id. */
struct seen_run {
    uint32_t node;
    bool live;
    uint64_t started_us, ended_us;
    uint64_t how; /* How it ended. */
    /* No later entry can have caused its end. This may be above the reported commit index: a turn
     * that finds the disk full sends orders for committed entries, but reports no facts. */
    uint64_t ended_index;
};

/* The rows from one inspection of the tables. */
struct seen_rows {
    uint32_t manager;
    uint64_t index;
    bool workers_only;                       /* Only worker rows were read. */
    struct fact *workers, *services, *tasks; /* The picture owns their strings. */
    size_t worker_count, service_count, task_count;
    size_t worker_capacity, service_capacity, task_capacity;
    char **texts;
    size_t text_count, text_capacity;
};

struct picture {
    uint64_t now_us;
    bool quiet;
    uint64_t quiet_us;  /* When `quiet` last changed. */
    uint64_t committed; /* The highest index that any manager reported as committed. */
    uint64_t stored;    /* The same, for stored entries. */
    struct seen_manager managers[FACT_MANAGERS_MAX + 1];
    struct idmap workers; /* struct seen_worker, by id. */
    struct idmap nodes;   /* struct fact_id of a worker, by its number. */
    struct idmap runs;    /* struct seen_run. */
    struct seen_rows rows;
};

void picture_init(struct picture *picture);
void picture_fini(struct picture *picture);
void picture_add(struct picture *picture, const struct fact *fact);

/* Return a manager's state, or NULL if the number is out of range. */
struct seen_manager *picture_manager(struct picture *picture, uint32_t node);

/* Return the worker's row, or NULL if it is not among the rows. */
const struct fact *picture_worker_row(const struct picture *picture, uint64_t worker_seq);

/* Return whether the worker in this row can accept another task of this size. */
bool row_has_capacity(const struct fact *worker, uint64_t cpu, uint64_t memory);
