/*
 * The destination that gets a copy of each backup: a directory, or an rclone remote for SSH, S3 and
 * others.
 *
 * Every step runs as a separate program with a timeout, even for a directory: a mount whose server
 * is gone would block a thread forever, but a process can be killed. No shell is involved. All
 * functions block.
 *
 * Functions that return `char *` return NULL, or an error message that the caller frees.
 */
#pragma once

#include <stdatomic.h>

#include "proto/state.pb-c.h"
#include "server/base/bytes.h"
#include "server/manager/features/backups/backup_names.h"

struct backup_target {
    const char *place;         /* "/mnt/backups" or "REMOTE:PATH". */
    const char *rclone_config; /* If NULL, rclone uses its default. */
    const char *cluster;
    uint64_t timeout_ms;           /* Per step. */
    const atomic_bool *is_closing; /* Once this is set, the running step is killed. */
    const char *manager;           /* Whose backups are pruned, as in struct backup_names. */
};

/* Return NULL if `place` is a valid target, or else a static error message. */
const char *backup_target_validate(const char *place);
bool backup_target_is_remote(const char *place);

/* Copy a local backup to the target. The copy gets its final name once it has been read back and
 * matches the backup's SHA-256. */
char *backup_target_put(const struct backup_target *target, const State__Backup *backup);

/* The same for any file of a local directory. */
char *backup_target_put_file(const struct backup_target *target, const char *directory,
                             const char *name);

/* Copy a file of the target to the local path `to`. */
char *backup_target_get(const struct backup_target *target, const char *name, const char *to);

/* Create the target's directory, but not its parent. It may be an error if it exists. */
char *backup_target_make(const struct backup_target *target);

/* Append the names of the target's files, one on each line. */
char *backup_target_list(const struct backup_target *target, struct buffer *out);

char *backup_target_remove(const struct backup_target *target, const char *name);

/* Remove all but `keep` of this cluster's backups, always keeping `newest` as one of them, and
 * remove partial files older than it. Fills *out with the remaining backups, or with none if the
 * target could not be listed; call backup_names_fini() on it even after a failure. */
char *backup_target_prune(const struct backup_target *target, const char *newest, size_t keep,
                          struct backup_names *out);
