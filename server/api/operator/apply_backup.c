/* ReportBackup: a manager reports that it created a backup or a copy, removed old ones, or
 * failed. */
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/kit/tables_write.h"
#include "server/api/operator/api.h"
#include "server/api/operator/backups.h"
#include "server/api/state/apply_internal.h"

static bool is_valid_text(const char *text)
{
    return *text && strlen(text) <= BACKUP_TEXT_CHARS;
}

static bool is_valid_backup(const State__Backup *made)
{
    return made && is_valid_text(made->name) && is_valid_text(made->directory) &&
           is_valid_text(made->sha256) && made->due_ms != 0 && made->due_ms <= made->made_ms &&
           made->made_ms <= INT64_MAX && made->bytes <= INT64_MAX && made->index <= INT64_MAX;
}

static bool is_well_formed(const Command__ReportBackup *report)
{
    if (!is_valid_text(report->manager))
        return false;
    switch (report->what_case) {
    case COMMAND__REPORT_BACKUP__WHAT_MADE:
        return is_valid_backup(report->made);
    case COMMAND__REPORT_BACKUP__WHAT_KEPT:
        return report->kept && is_valid_text(report->kept->place);
    case COMMAND__REPORT_BACKUP__WHAT_COPIES:
        return report->copies && is_valid_text(report->copies->place);
    case COMMAND__REPORT_BACKUP__WHAT_FAILED:
        return is_valid_text(report->failed);
    case COMMAND__REPORT_BACKUP__WHAT_COPY_FAILED:
        return is_valid_text(report->copy_failed);
    case COMMAND__REPORT_BACKUP__WHAT_RECOVERY_KEY:
        return true;
    default:
        return false;
    }
}

static void clear_failure(State__BackupFailure **failure)
{
    message_free((ProtobufCMessage *)steal(*failure));
}

static void set_failure(State__BackupFailure **failure, uint64_t now_ms, const char *manager,
                        const char *reason)
{
    clear_failure(failure);
    *failure = (State__BackupFailure *)message_new(&state__backup_failure__descriptor);
    (*failure)->failed_ms = now_ms;
    (*failure)->manager = mem_string(manager);
    (*failure)->reason = mem_string(reason);
}

static void add_backup(State__Backups *backups, const Command__ReportBackup *report)
{
    State__Backup *backup = (State__Backup *)message_copy(&report->made->base);

    message_set_text(&backup->manager, mem_string(report->manager));
    message_set_text(&backup->copy, mem_string(""));
    ADD(backups, backups, backup);
    backups->last_due_ms = backup->due_ms;
    backups->last_made_ms = backup->made_ms;
    clear_failure(&backups->failure);
}

/* Return the location if it holds this backup, or else "". The caller frees the result. */
static char *location_of(const State__Backup *backup, const Command__BackupFiles *files)
{
    for (size_t i = 0; i < files->n_names; i++)
        if (strcmp(files->names[i], backup->name) == 0)
            return mem_string(files->place);
    return mem_string("");
}

static void update_directories(State__Backups *backups, const Command__ReportBackup *report)
{
    for (size_t i = 0; i < backups->n_backups; i++) {
        State__Backup *backup = backups->backups[i];

        if (strcmp(backup->manager, report->manager) == 0)
            message_set_text(&backup->directory, location_of(backup, report->kept));
    }
}

static void update_copies(State__Backups *backups, const Command__BackupFiles *copies)
{
    for (size_t i = 0; i < backups->n_backups; i++) {
        State__Backup *backup = backups->backups[i];

        message_set_text(&backup->copy, location_of(backup, copies));
        if (*backup->copy)
            backups->last_copied_ms = backup->made_ms;
    }
    clear_failure(&backups->copy_failure);
}

/* Drop the records of backups that no longer exist anywhere, and the oldest if there are too
 * many. */
static void prune_records(State__Backups *backups)
{
    size_t count = 0;

    for (size_t i = 0; i < backups->n_backups; i++) {
        State__Backup *backup = backups->backups[i];

        if ((*backup->directory || *backup->copy) && backups->n_backups - i <= BACKUP_RECORDS_MAX)
            backups->backups[count++] = backup;
        else
            message_free(&backup->base);
    }
    backups->n_backups = count;
}

int apply_report_backup(struct apply *a, const void *message)
{
    const Command__ReportBackup *report = message;
    scope(backups_record_free) State__Backups *backups = NULL;
    int r;

    if (!is_well_formed(report))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "The backup report is malformed.");
    r = table_backups(a->txn, &backups);
    if (r < 0)
        return err_up(r);
    switch (report->what_case) {
    case COMMAND__REPORT_BACKUP__WHAT_MADE:
        if (report->made->due_ms <= backups_done_until(backups, a->now_ms) ||
            backups_find(backups, report->made->name))
            return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                                "A backup already exists for that due time.");
        add_backup(backups, report);
        break;
    case COMMAND__REPORT_BACKUP__WHAT_KEPT:
        update_directories(backups, report);
        break;
    case COMMAND__REPORT_BACKUP__WHAT_COPIES:
        update_copies(backups, report->copies);
        break;
    case COMMAND__REPORT_BACKUP__WHAT_RECOVERY_KEY:
        r = recovery_key_offer(a, backups, report->recovery_key);
        if (r != 0)
            return out_up(r);
        break;
    case COMMAND__REPORT_BACKUP__WHAT_FAILED:
        set_failure(&backups->failure, a->now_ms, report->manager, report->failed);
        break;
    default:
        set_failure(&backups->copy_failure, a->now_ms, report->manager, report->copy_failed);
    }
    prune_records(backups);
    return err_up(table_put(a->txn, &backups_table, backups));
}
