/*
 * The records of TABLE_TASK: everything about a task except its status.
 *
 * Tasks that one command places mostly differ only in their seq, id and worker. From level 3 on,
 * they form a *group*: the rest is stored once, as a state.Task in TABLE_TASK_GROUP, and each
 * task's record is a short *reference* to that. The first task of its kind gets a whole record, so
 * that a single task costs no group. A group never changes, and is removed with its last reference.
 */
#pragma once

#include "server/api/ecs/task/layout/lists.h"

enum { TASK_WRITER_GROUPS = 8, TASK_READER_GROUPS = 251 };

/* Reads tasks into an arena, and unpacks a group only once for all its tasks. */
struct task_reader {
    ProtobufCAllocator *memory;
    State__Task *groups[TASK_READER_GROUPS];
};

/* Like table_task(), which passes no reader. With one, *out lives as long as the arena, and shares
 * its strings with other tasks. */
int task_record_read(struct txn *txn, struct task_reader *reader, uint64_t seq, State__Task **out);

/* Read all tasks in the order of their seqs, at a fraction of the cost of reading each. `each`
 * borrows the records, and returns what a table_each_seq does. */
typedef int task_visitor(void *context, struct txn *txn, const State__Task *task,
                         const State__TaskStatus *status);
int task_records_walk(struct txn *txn, task_visitor *each, void *context);

/* Get the group of a task that exists, or 0 if it has a whole record. */
int task_record_group(struct txn *txn, uint64_t seq, uint64_t *out);

/* Get the worker of a task that exists, without unpacking its group. */
int task_record_worker(struct txn *txn, uint64_t seq, uint64_t *out);

/* Writes a series of tasks. Initialise it with zeroes, and set lists.is_compact. */
struct task_writer {
    struct task_list_writer lists;
    struct buffer packed;
    struct recent_group {
        struct buffer packed;
        uint64_t seq; /* That of the task for which it was stored; 0: not stored yet. */
    } groups[TASK_WRITER_GROUPS];
    size_t added_count; /* The oldest of `groups` is replaced. */
};

void task_writer_fini(struct task_writer *writer);

/* Store the record of a task that has no group yet, and add the task to its lists. */
int task_record_write(struct txn *txn, struct task_writer *writer, const State__Task *task,
                      const State__TaskStatus *status);

/* Remove a task's record, but not its entries in the lists of task_lists_of(). */
int task_record_remove(struct txn *txn, uint64_t seq);
