/*
 * What can be read from the tables about standby copies (docs/dev/volumes.md#standby-copies).
 */
#pragma once

#include "server/api/volumes/job_ties.h"

/* A standby copy is current if it has what was written until this long ago. */
enum { STANDBY_CURRENT_MS = 90 * 1000 };

/* Return whether a task that writes this shared volume wants it to have a standby copy. `service`
 * is NULL for a standalone task. */
bool standby_is_wanted(const Ecs__Volume *volume, const State__Service *service);

/* Get whether the task's worker should keep a shared volume that the task mounts in its store. */
int standby_is_lasting(struct txn *txn, const State__Task *task,
                       const Ecs__RegisterTaskDefinitionRequest *definition,
                       const Ecs__Volume *volume, bool *out);

/* Return whether a copy should have a standby copy. `users` are those of its worker. */
bool standby_is_needed(const Volume__Volume *volume, const Volume__Copy *copy,
                       const struct volume_users *users);

/* Return whether the volume has a standby copy that it could continue from. */
static inline bool standby_exists(const Volume__Volume *volume)
{
    return volume->standby && volume->standby->current_ms != 0;
}

/* Return whether a backup has newer data than a standby copy. The copy may be newer than its last
 * report says, and only it is of the same instant as the rest of its group. */
static inline bool standby_is_outdated(uint64_t current_ms, uint64_t backup_ms)
{
    return backup_ms > current_ms + STANDBY_CURRENT_MS;
}

/* Return whether it has one that its backup does not outdate, and its own copy is gone or on a
 * worker that is not connected. */
bool standby_is_best_left(const struct sites *sites);

/* Add the seqs of the volumes in the group of a volume that has a Standby, including its own. */
int standby_group_read(struct txn *txn, const Volume__Volume *volume, struct seq_set *out);

/* Return whether the leader moves the volume to its standby copy if its worker is drained. */
bool standby_follows_drain(const Volume__Volume *volume);

/* Get whether a drained worker has a volume that is moving to its standby copy, or is about to. */
int standby_moves_remain(struct txn *txn, const State__Worker *worker, uint64_t now_ms, bool *out);

/* Get how long a volume's worker must have been silent before it may continue from its standby copy
 * without an operator's command, or UINT64_MAX if it may not. */
int standby_failover_delay(struct txn *txn, const Volume__Volume *volume, uint64_t *out_ms);

enum standby_health {
    STANDBY_NOT_NEEDED,
    STANDBY_CURRENT,
    STANDBY_STARTING,
    STANDBY_BEHIND,
    STANDBY_NONE,
};

/* With the last two, *out_problem is the cause and its fix, which the caller frees. */
int standby_check(struct txn *txn, const Volume__Volume *volume, uint64_t now_ms,
                  enum standby_health *out, char **out_problem);
