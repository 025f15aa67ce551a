/*
 * A volume's backup plan: how requests change it, and when its next backup is due.
 */
#pragma once

#include "server/api/volumes/tables.h"

enum {
    /* A failed backup is retried after this time, which doubles with each failure, up to the
     * maximum or the plan's interval. */
    BACKUP_RETRY_MIN_MS = 30 * 1000,
    BACKUP_RETRY_MAX_MS = 60 * 60 * 1000,
};

/* Return `stored` with the members that `changes` sets. An empty string or 0 clears a member.
 * Either may be NULL. The caller frees the result. */
Operator__VolumeBackupPlan *backup_plan_merge(const Operator__VolumeBackupPlan *stored,
                                              const Operator__VolumeBackupPlan *changes);

/* Check that the plan has a repository and a secret with a value. If not, set *out_obstacle to the
 * cause and its fix; the caller frees it. */
int backup_plan_check(struct txn *txn, const Operator__VolumeBackupPlan *plan, char **out_obstacle);

/* Return whether a scheduled backup should start. Missed times are not made up for. */
bool backup_is_due(const Volume__Volume *volume, uint64_t now_ms);
