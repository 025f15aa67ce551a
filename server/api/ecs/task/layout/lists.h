/*
 * The lists of tasks by cluster, service, worker and group, each in the order of the tasks' seqs.
 *
 * Below level 3 a list is *flat*: it has a key for each task. From level 3 on it is *compact*:
 *
 * - Tasks that are placed together have consecutive seqs, so most lists are bitmaps.
 * - A worker's tasks are scattered, and keep a key each. These keys are partitioned by seq, so that
 *   placing a task on each of 5,000 workers changes some hundred pages instead of 5,000.
 *
 * During the migration (migrate.h) both forms exist. All entries of a task have the same form, and
 * flat ones have lower seqs than compact ones.
 */
#pragma once

#include "proto/state.pb-c.h"
#include "storage/record.h"

/* The values are stored. */
enum task_list_kind {
    TASKS_DESIRED_RUNNING, /* Of a cluster. */
    TASKS_DESIRED_STOPPED,
    TASKS_OF_SERVICE,
    TASKS_OF_GROUP,  /* records.h. Always compact. */
    TASKS_OF_WORKER, /* Only those that are not STOPPED. */
};

struct task_list {
    enum task_list_kind kind;
    uint64_t owner_seq;
};

enum { TASK_LISTS_MAX = 4, TASK_BITMAPS_PENDING = 16 };

/* Get the lists that must have this task, other than its group's, and return their number. The
 * first is its cluster's. */
size_t task_lists_of(const State__Task *task, const State__TaskStatus *status,
                     struct task_list out[TASK_LISTS_MAX]);

int task_list_walk(struct txn *txn, struct task_list list, uint64_t after_seq, table_each_seq each,
                   void *context);

/* Get the lowest seq in a list, or 0 if it is empty. */
int task_list_first(struct txn *txn, struct task_list list, uint64_t *out);

/* Get the table that has the task's entry. Returns TABLE_ABSENT if none has. */
int task_list_find(struct txn *txn, struct task_list list, uint64_t seq, enum table *out);

static inline bool task_list_is_compact(enum table table)
{
    return table == TABLE_TASK_BITMAP || table == TABLE_TASK_ON_WORKER;
}

/* Adds entries in one form. It collects those of a bitmap, so call task_lists_flush() before the
 * lists are read or changed in another way. */
struct task_list_writer {
    bool is_compact;
    size_t count;
    struct pending_bitmap {
        struct task_list list;
        uint64_t block, bits;
    } pending[TASK_BITMAPS_PENDING];
};

int task_list_add(struct txn *txn, struct task_list_writer *writer, struct task_list list,
                  uint64_t seq);
int task_lists_flush(struct txn *txn, struct task_list_writer *writer);

/* Remove an entry, or move it to another list in the same form. -EUCLEAN: it does not exist. */
int task_list_remove(struct txn *txn, struct task_list list, uint64_t seq);
int task_list_move(struct txn *txn, struct task_list from, struct task_list to, uint64_t seq);
