/*
 * The directory in which a manager stores its backups. Other files in it are left alone. All
 * functions block.
 *
 * Each returns NULL, or an error message that the caller frees.
 */
#pragma once

#include <stdatomic.h>

#include "proto/state.pb-c.h"
#include "server/manager/features/backups/backup_names.h"
#include "storage/env/disk_key.h"
#include "storage/env/env.h"

/* A backup leaves this much disk space free, because the manager's state may be on the same
 * disk. */
enum { BACKUP_MIN_FREE_MB = 64 };

struct backup_directory {
    const char *path; /* Created when needed. */
    const char *cluster, *manager;
    const atomic_bool *is_closing; /* Once this is set, writing is aborted. */
};

/* Create the directory if it is missing, and check that this process can write to it. */
char *backup_directory_check(const struct backup_directory *directory);

/* Write a backup of `env`, encrypted with `lock` unless that is NULL. The file gets its final name
 * once it is durable and has been read back and verified. The caller frees *out, whose due time is
 * not set. A failure leaves no file. */
char *backup_directory_write(const struct backup_directory *directory, struct env *env,
                             const struct disk_kek *lock, uint64_t now_ms, State__Backup **out);

/* Remove all but `keep` of this manager's backups, always keeping `newest` as one of them.
 * `spared`, unless NULL, is kept in addition. Fills *out with the remaining backups; call
 * backup_names_fini() on it even after a failure. */
char *backup_directory_prune(const struct backup_directory *directory, const char *newest,
                             const char *spared, size_t keep, struct backup_names *out);

/* Get the start of this manager's newest backup, in whole seconds, or 0 if it has none. */
char *backup_directory_newest(const struct backup_directory *directory, uint64_t *out_ms);

char *backup_directory_remove(const struct backup_directory *directory, const char *name);
