#include "server/api/operator/backups.h"

#include <string.h>

#include "proto/codec/message.h"

enum { CLOCK_SKEW_MS = 3600 * 1000 };

static uint64_t due_ms(int64_t due_s)
{
    return due_s == SCHEDULE_NEVER ? BACKUP_NEVER : (uint64_t)due_s * 1000;
}

uint64_t backup_plan_next(const struct backup_plan *plan, uint64_t after_ms)
{
    scope(time_zone_free) struct time_zone *utc = time_zone_utc();

    return due_ms(schedule_next(&plan->schedule, utc, 0, (int64_t)(after_ms / 1000)));
}

uint64_t backup_plan_last(const struct backup_plan *plan, uint64_t after_ms, uint64_t until_ms)
{
    scope(time_zone_free) struct time_zone *utc = time_zone_utc();

    if (after_ms >= until_ms)
        return BACKUP_NEVER;
    return due_ms(schedule_last(&plan->schedule, utc, 0, (int64_t)(after_ms / 1000),
                                (int64_t)(until_ms / 1000)));
}

uint64_t backups_done_until(const State__Backups *backups, uint64_t now_ms)
{
    return backups->last_due_ms <= now_ms + CLOCK_SKEW_MS ? backups->last_due_ms : 0;
}

const State__Backup *backups_find(const State__Backups *backups, const char *name)
{
    for (size_t i = 0; i < backups->n_backups; i++)
        if (strcmp(backups->backups[i]->name, name) == 0)
            return backups->backups[i];
    return NULL;
}

/* ---- the single record */

static struct key only_key(const void *record)
{
    (void)record;
    return key_text("*");
}

const struct record_table backups_table = {TABLE_BACKUPS, &state__backups__descriptor,
                                           .key_of = only_key};

int table_backups(struct txn *txn, State__Backups **out)
{
    return err_up(table_get_or_new(txn, &backups_table, only_key(NULL), out));
}

/* ---- the command */

static void build_report(Command__Command *out, const ProtobufCMessage *request, struct rng *rng)
{
    (void)rng;
    out->body_case = COMMAND__COMMAND__BODY_REPORT_BACKUP;
    out->report_backup = (Command__ReportBackup *)message_copy(request);
}

const struct operation report_backup_operation = {.name = "ReportBackup",
                                                  .request = &command__report_backup__descriptor,
                                                  .kind = OPERATION_CHANGES,
                                                  .build = build_report};
