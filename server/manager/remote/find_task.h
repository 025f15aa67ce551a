/*
 * Finds the task that an operator's question (ask.proto) or a worker's call is about, and the
 * worker that has it.
 */
#pragma once

#include "proto/ask.pb-c.h"
#include "proto/state.pb-c.h"
#include "server/manager/core/visibility.h"

enum ask_find_outcome {
    ASK_FIND_REFUSED = 1,
};

/* Sets question->task to the task's id. Gives *out_worker, the worker's id, and *out_name, its
 * name. ASK_FIND_REFUSED: gives *out_problem, a sentence. */
int ask_find(struct env *env, Ask__Question *question, char **out_worker, char **out_name,
             char **out_problem);

/* Is this the number of the worker's present registration? */
bool ask_find_session(struct env *env, const char *worker_id, uint64_t session);

/* A task on whose behalf a worker calls. */
struct task_caller {
    const char *task_id;
    const char *worker_id;
    uint64_t session;
};

/* Begin a read transaction and find the task in it. A worker is told to start a task before that is
 * committed, so this waits for the commit if it finds none. Sets *out_txn, which the caller ends,
 * on failure too. The caller frees *out_task. TABLE_ABSENT: the worker has no such task in this
 * session. -EAGAIN: none was found, but only a leader could be sure. */
int task_caller_find(const struct core_door *door, struct env *env,
                     const struct task_caller *caller, struct txn **out_txn,
                     State__Task **out_task);
