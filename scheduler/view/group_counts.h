/*
 * Counts the tasks of a group on each worker. A group is a deployment, or a task group of
 * standalone tasks.
 */
#pragma once

#include "proto/base/list.h"
#include "scheduler/view/seqmap.h"

struct view;
struct worker;

/* A group's tasks on a worker. */
struct presence {
    struct list link; /* group->presences */
    struct worker *worker;
    uint32_t tasks;     /* PENDING and RUNNING tasks that are not leaving. */
    uint32_t leaving;   /* PENDING and RUNNING tasks that are leaving. */
    uint32_t in_flight; /* Standalone tasks in flight. */
    size_t refs;        /* Tasks in any phase, and those in flight. */
};

struct group_counts {
    struct list presences;
    struct seqmap by_worker;
};

void group_counts_init(struct group_counts *group_counts);
void group_counts_fini(struct group_counts *group_counts);

/* Return the group's presence on a worker, or NULL if it has no tasks there. */
struct presence *group_counts_on(const struct group_counts *group_counts,
                                 const struct worker *worker);

/* Get a reference to the presence on a worker; release it with group_counts_release(). */
struct presence *group_counts_hold(struct group_counts *group_counts, struct worker *worker);
void group_counts_release(struct group_counts *group_counts, struct presence *presence);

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
