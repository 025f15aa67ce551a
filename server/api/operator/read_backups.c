/* ListBackups: the scheduled backups, and when the next is due. ExportRecoveryKey: their key. */
#include "proto/codec/message.h"
#include "proto/operator.pb-c.h"
#include "server/api/operator/api.h"
#include "server/api/operator/backups.h"
#include "server/migrations/state/levels.h"

/* Return a copy that the caller frees, or NULL for "". */
static char *text_if_any(const char *text)
{
    return *text ? mem_string(text) : NULL;
}

static Operator__ScheduledBackup *describe(const State__Backup *backup)
{
    Operator__ScheduledBackup *out = mem_new(Operator__ScheduledBackup);

    operator__scheduled_backup__init(out);
    out->name = mem_string(backup->name);
    SET_TIME(out, due_at, backup->due_ms);
    SET_TIME(out, created_at, backup->made_ms);
    out->manager = mem_string(backup->manager);
    out->directory = text_if_any(backup->directory);
    out->copy = text_if_any(backup->copy);
    SET(out, bytes, (int64_t)backup->bytes);
    SET(out, index, (int64_t)backup->index);
    SET(out, enciphered, backup->enciphered);
    out->sha256 = mem_string(backup->sha256);
    return out;
}

static Operator__BackupFailure *describe_failure(const State__BackupFailure *failure)
{
    Operator__BackupFailure *out;

    if (!failure)
        return NULL;
    out = mem_new(Operator__BackupFailure);
    operator__backup_failure__init(out);
    SET_TIME(out, failed_at, failure->failed_ms);
    out->manager = mem_string(failure->manager);
    out->reason = mem_string(failure->reason);
    return out;
}

static void describe_plan(const struct backup_plan *plan, uint64_t now_ms,
                          Operator__ListBackupsResponse *out)
{
    uint64_t next_ms = backup_plan_next(plan, now_ms);

    out->schedule = mem_string(plan->text);
    if (next_ms != BACKUP_NEVER)
        SET_TIME(out, next_due_at, next_ms);
    SET(out, keep, as_count(plan->keep));
    out->copy = mem_string(plan->copy);
}

int render_list_backups(struct render *render)
{
    Operator__ListBackupsResponse *response = render->response;
    scope(backups_record_free) State__Backups *backups = NULL;
    int r = table_backups(render->txn, &backups);

    if (r < 0)
        return err_up(r);
    for (size_t i = backups->n_backups; i > 0; i--)
        ADD(response, backups, describe(backups->backups[i - 1]));
    SET_TIME(response, last_success_at, backups->last_made_ms);
    SET_TIME(response, last_copy_at, backups->last_copied_ms);
    response->failure = describe_failure(backups->failure);
    response->copy_failure = describe_failure(backups->copy_failure);
    if (!settings_are_before(render->settings, LEVEL_ENCRYPTION))
        SET(response, is_recovery_key_exported, backups->is_key_exported);
    if (render->backups && render->backups->text)
        describe_plan(render->backups, render->now_ms, response);
    return 0;
}

int render_export_recovery_key(struct render *render)
{
    Operator__ExportRecoveryKeyResponse *response = render->response;
    scope(backups_record_free) State__Backups *backups = NULL;
    int r = table_backups(render->txn, &backups);

    if (r == 0)
        response->secret = text_if_any(backups->recovery_key);
    return err_up(r);
}
