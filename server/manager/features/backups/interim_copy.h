/*
 * Sends the state to the off-site place soon after a change (setup_digest.h), so that a restore
 * knows every project whose data is there.
 *
 * These *interim copies* are not recorded, and are pruned apart from the scheduled ones. So a busy
 * day displaces no older backup. A new leader sends one, because it cannot know what is missing.
 */
#pragma once

#include "server/manager/features/backups/backup_directory.h"
#include "server/manager/features/backups/backup_job.h"
#include "server/manager/features/backups/backup_target.h"
#include "server/manager/features/backups/backups.h"

/* Set the first three fields, which are borrowed, and zero the rest. */
struct interim_copy {
    const struct backups_config *config;
    const struct backup_directory *directory; /* Has each file until it is copied. */
    const struct backup_target *target;

    uint64_t digest;        /* Of the last copy. 0: unknown. */
    uint64_t checked_index; /* That copy is current as of this index of the log. */
    uint64_t due_ms;        /* Of the next check, by the controller's clock. */
};

/* As backup_job.step(), for the job that reports failures of copies. */
char *interim_copy_step(struct interim_copy *interim, struct backup_job *job,
                        const State__Backups *known);
