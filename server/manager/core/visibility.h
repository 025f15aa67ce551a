/*
 * How threads other than the core's read the tables.
 *
 * A write is committed before it is answered, so every reader sees it. The exception are the
 * deferred tables (storage/databases.h), whose commit may follow the answer by the commit delay.
 * So a reader chooses: read_stale() accepts that, read_latest() waits. The lint refuses a bare
 * env_read() in a manager. Reads of the API need neither wait: the core hands them back when all
 * that they must show is committed (call.h).
 *
 * A follower applies a write a moment after the leader has answered it. Until then read_stale()
 * misses it there, whatever the table.
 */
#pragma once

#include "server/manager/core/call.h"
#include "storage/env/env.h"

/* Begin a read transaction on the last commit, as env_read() does. Never waits for the core. */
static inline int read_stale(struct env *env, struct txn **out)
{
    return env_read(env, out);
}

/* read_catch_up(), then begin a read transaction. */
int read_latest(const struct core_door *door, struct env *env, struct txn **out);

/* Block until this manager's tables show every write that was answered so far. The leader needs a
 * turn and at most one commit for that; a follower asks the leader first. -ETIMEDOUT: no leader
 * answered within LIMIT_API_TIMEOUT_MS, or the core has stopped. Call it without an open
 * transaction, and not on the core's thread. */
int read_catch_up(const struct core_door *door);
