/*
 * Counts the tasks of a group on each worker. A group is a deployment, or a task group of
 * standalone tasks.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

struct view;
struct worker;

/* A group's tasks on a worker. */
struct presence {
    struct worker *worker;
    uint32_t tasks;     /* PENDING and RUNNING tasks that are not leaving. */
    uint32_t leaving;   /* PENDING and RUNNING tasks that are leaving. */
    uint32_t in_flight; /* Standalone tasks in flight. */
    uint32_t refs;      /* Tasks in any phase, and those in flight. */
    uint32_t next;      /* Private: the link to the next presence in its bucket. */
};

/* A hash table by worker. Services that spread have a presence for each task, so presences are
 * stored in one array. They move when one is held or released, and results must not depend on their
 * order. All zeroes is an empty table, and an empty table owns no memory. */
struct group_counts {
    struct presence *presences;
    uint32_t count;

    /* Private. */
    uint32_t cap;      /* Of both arrays: 0 or a power of two. */
    uint32_t *buckets; /* Links: an index into `presences` plus one, or 0 at the end. */
};

/* Return the group's presence on a worker, or NULL if it has no tasks there. */
struct presence *group_counts_on(const struct group_counts *group_counts,
                                 const struct worker *worker);

/* Add a reference to the presence on a worker, or remove one. */
struct presence *group_counts_hold(struct group_counts *group_counts, struct worker *worker);
void group_counts_release(struct group_counts *group_counts, const struct worker *worker);

/* A task group of standalone tasks. */
struct task_group {
    char *key;  /* "CLUSTER_SEQ/NAME" */
    char *name; /* Points into `key`. */
    struct group_counts group_counts;
    size_t refs;
};

/* Get a reference to the task group. Returns NULL if `name` is NULL or empty. */
struct task_group *task_group_hold(struct view *view, uint64_t cluster_seq, const char *name);
void task_group_release(struct view *view, struct task_group *task_group); /* Accepts NULL. */
