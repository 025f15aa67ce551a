/*
 * A controller that checks for backup work once a second, on followers too, and reports the
 * outcome. After a failure it backs off exponentially.
 */
#pragma once

#include "server/api/operator/backups.h"
#include "server/manager/controllers/controller.h"
#include "server/manager/features/backups/backup_names.h"

struct backup_job {
    struct controller controller;
    const char *manager;
    /* How it reports a failure: "failed" or "copy_failed". */
    Command__ReportBackup__WhatCase failure;
    /* Do any pending work, based on this manager's view of the backups. Returns NULL, or an error
     * message that the caller frees. */
    char *(*step)(struct backup_job *job, const State__Backups *known);
    unsigned backoff_ms; /* Backoff after the last failure; 0 if there was none. */
};

extern const struct controller_type backup_job_type;
/* Its run(), for a job of another type. */
uint64_t backup_job_run(struct controller *controller);

/* The next four functions wait for the cluster and are called from step(). They return false if
 * the call was refused or its outcome is unknown. */

/* Wait until this manager's tables contain everything acknowledged so far. */
bool backup_job_catch_up(struct backup_job *job);
bool backup_job_report_made(struct backup_job *job, State__Backup *made);
bool backup_job_offer_key(struct backup_job *job, char *recovery_key);
/* `what` is "kept" or "copies". */
bool backup_job_report_files(struct backup_job *job, Command__ReportBackup__WhatCase what,
                             const char *place, const struct name_list *files);

/* Clear the recorded failure of a copy to `place`, if its reason starts with `prefix`. */
void backup_job_clear_copy_failure(struct backup_job *job, const State__Backups *known,
                                   const char *prefix, const char *place);

/* Read the backup records from this manager's tables. Thread-safe. The caller frees *out. */
int backups_read(struct env *env, State__Backups **out);
