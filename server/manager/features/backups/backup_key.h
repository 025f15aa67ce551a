/*
 * Chooses the key of a backup for which the operator has named none (docs/guides/recovery.md).
 *
 * That is the cluster's recovery key. Until an operator has exported it, a manager that has an
 * operator's disk key uses that instead, and the others' backups must not leave the cluster.
 */
#pragma once

#include "proto/state.pb-c.h"
#include "storage/env/disk_key.h"
#include "storage/env/env.h"

struct backup_key {
    const struct disk_kek *kek; /* NULL at a level without a recovery key, and if it is missing. */
    struct disk_kek *owned;     /* `kek`, unless that is the disk key's. */
    bool is_recovery_key;       /* Also if the cluster has yet to create it. */
    bool is_exported;
};

/* `disk_key` is NULL unless an operator's key encrypts this manager's disk. *out borrows it. */
int backup_key_choose(struct env *env, const struct disk_key *disk_key, struct backup_key *out);

/* The same for a backup that a manager takes by itself. `file` is the setting backup-key, and may
 * be NULL. It is read each time, so that the operator can change the key. Returns NULL, or an error
 * message that the caller frees. */
char *backup_key_scheduled(const char *file, struct env *env, const struct disk_key *disk_key,
                           struct backup_key *out);

/* Use an operator's secret instead. */
void backup_key_set(struct backup_key *key, struct bytes secret);

void backup_key_fini(struct backup_key *key);

static inline void backup_key_fini_scoped(struct backup_key *key)
{
    backup_key_fini(key);
}
