/*
 * The tasks that use shared volumes. There is no record of this: it is derived from a worker's live
 * (not STOPPED) tasks and their definitions, so it also covers tasks that an older version placed.
 *
 *     scope(volume_users_fini) struct volume_users users = {0};
 *     int r = volume_users_of_worker(txn, worker_seq, &users);
 *
 *     for (user = volume_users_find(&users, name); user; user = volume_users_next(&users, user))
 *
 * A volume that a definition declares and no container mounts has no user.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/state.pb-c.h"
#include "server/base/scope.h"
#include "storage/env/env.h"

/* One task's use of one volume. The list owns the strings. */
struct volume_user {
    char *volume; /* Its stored name (server/model/task/volume.h). */
    bool is_written;
    bool limits_size;
    bool is_cache;      /* By its label. */
    bool wants_standby; /* As in standby_is_wanted(). */
    uint64_t task_seq;
    char *task_id;
    uint64_t service_seq; /* 0: a standalone task. */
    char *service;        /* "": a standalone task. */
    uint64_t since_ms;    /* When the task was placed. */
    uint32_t lease_ms;    /* 0: it has no lease. */
    State__TaskState state;
    bool has_started;       /* It has been RUNNING, so the directory has existed. */
    bool is_wanted, serves; /* As in server/model/task/task_phase.h. */
};

struct volume_users {
    struct volume_user *items; /* Sorted by volume, then by task_seq. */
    size_t count;
};

/* List the users on a worker, in one pass over its tasks. *out must be empty. Call
 * volume_users_fini() on it also after a failure. */
int volume_users_of_worker(struct txn *txn, uint64_t worker_seq, struct volume_users *out);

/* The same for one task, in any state. */
int volume_users_of_task(struct txn *txn, const State__Task *task, const State__TaskStatus *status,
                         struct volume_users *out);

/* Return the oldest user of a volume, and the next user of the same volume; or NULL. */
const struct volume_user *volume_users_find(const struct volume_users *users, const char *volume);
const struct volume_user *volume_users_next(const struct volume_users *users,
                                            const struct volume_user *user);

void volume_users_fini(struct volume_users *users);

static inline void volume_users_fini_scoped(struct volume_users *users)
{
    volume_users_fini(users);
}
