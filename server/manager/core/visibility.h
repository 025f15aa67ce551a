/*
 * How threads other than the core's read the tables.
 *
 * A write is committed before it is answered, so every reader sees it. The exception are the
 * deferred tables (storage/databases.h), whose commit may follow the answer by the commit delay.
 * So a reader chooses: read_stale() accepts that, read_latest() waits. The lint refuses a bare
 * env_read() in a manager. Reads of the API need neither wait: the core hands them back when all
 * that they must show is committed (call.h).
 *
 * A follower applies a write a moment after the leader has answered it. Until then only
 * read_linearizable() sees it there, whatever the table.
 */
#pragma once

#include "server/manager/core/call.h"
#include "storage/env/env.h"

/* Begin a read transaction on the last commit, as env_read() does. Never waits for the core. */
static inline int read_stale(struct env *env, struct txn **out)
{
    return env_read(env, out);
}

/* The functions below block. Call them without an open transaction, and not on the core's thread.
 */

/* Wait until the tables show every write that this manager has applied, and so all that it has
 * answered. That takes one turn of the core and at most one commit, with or without a leader.
 * -EAGAIN: the disk is full, or the core has stopped. */
int read_catch_up(const struct core_door *door);

/* read_catch_up(), then begin a read transaction. */
int read_latest(const struct core_door *door, struct env *env, struct txn **out);

/* Begin a read transaction that shows every write that any manager has answered. This asks the
 * leader, so it is not for threads that run an event loop. -EAGAIN: no answer within a second. */
int read_linearizable(const struct core_door *door, struct env *env, struct txn **out);
