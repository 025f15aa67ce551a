/*
 * The cluster's record of its scheduled backups, and when the next is due. Managers create backups
 * (server/manager/features/backups) and report them in a command, which accepts one per due time.
 */
#pragma once

#include "proto/operator_settings.pb-c.h"
#include "server/api/kit/table.h"
#include "server/api/operation.h"
#include "server/cron/schedule.h"

enum {
    BACKUP_RECORDS_MAX = 1000, /* Beyond this, the oldest are no longer listed. */
    BACKUP_TEXT_CHARS = 1024,  /* Limit for a path, a target or a reason. */
};

#define BACKUP_NEVER UINT64_MAX

/* A manager's backup settings. */
struct backup_plan {
    const char *text; /* The schedule as the operator wrote it, or NULL if there is none. */
    struct schedule schedule;
    unsigned keep;
    const char *copy; /* The copy target, or NULL for no copies. */
};

/* Return the first due time after `after_ms`, or BACKUP_NEVER. Times are in UTC and rates count
 * from 1970, so that all managers compute the same times. */
uint64_t backup_plan_next(const struct backup_plan *plan, uint64_t after_ms);
/* Return the last due time in (after_ms, until_ms], or BACKUP_NEVER. */
uint64_t backup_plan_last(const struct backup_plan *plan, uint64_t after_ms, uint64_t until_ms);

/* Return the due time up to which backups are done, or 0 if there is none. A time far ahead of
 * `now_ms` came from a wrong clock and is ignored, because backups would otherwise pause until
 * then. */
uint64_t backups_done_until(const State__Backups *backups, uint64_t now_ms);

/* Return the borrowed backup with this file name, or NULL. */
const State__Backup *backups_find(const State__Backups *backups, const char *name);

extern const struct record_table backups_table; /* It has one record. */

/* Read the record, which is empty before the first report. The caller frees *out. */
int table_backups(struct txn *txn, State__Backups **out);

/* The operation for a command.ReportBackup. Clients cannot request it, but managers forward it to
 * the leader, because a manager that loses leadership must still report the outcome of its
 * backup. */
extern const struct operation report_backup_operation;

/* Make `key` the recovery key in this record, unless it has one. Refuses a malformed key. */
int recovery_key_offer(struct apply *a, State__Backups *backups, const char *key);

/* Refuse to set backup-copy if no operator has the key of the copies. */
int recovery_key_check_copies(struct apply *a, const Operator__StoredSettings *stored);

RECORD(Backups, backups);
