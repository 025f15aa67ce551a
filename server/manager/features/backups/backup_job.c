#include "server/manager/features/backups/backup_job.h"

#include <string.h>

#include "server/base/text.h"
#include "server/base/utf8.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/core_loop.h"
#include "server/system/log.h"

enum { INTERVAL_MS = 1000, BACKOFF_MIN_MS = 2000, BACKOFF_MAX_MS = 10 * 60 * 1000 };

int backups_read(struct env *env, State__Backups **out)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(env, &txn);

    return err_up(r < 0 ? r : table_backups(txn, out));
}

/* ---- calls to the core */

static bool call(struct backup_job *job, Command__ReportBackup *report)
{
    report->manager = (char *)(uintptr_t)job->manager;
    return controller_call(&job->controller, &report_backup_operation, &report->base);
}

bool backup_job_catch_up(struct backup_job *job)
{
    return controller_call(&job->controller, NULL, NULL);
}

bool backup_job_report_made(struct backup_job *job, State__Backup *made)
{
    Command__ReportBackup report = COMMAND__REPORT_BACKUP__INIT;

    report.what_case = COMMAND__REPORT_BACKUP__WHAT_MADE;
    report.made = made;
    return call(job, &report);
}

bool backup_job_offer_key(struct backup_job *job, char *recovery_key)
{
    Command__ReportBackup report = COMMAND__REPORT_BACKUP__INIT;

    report.what_case = COMMAND__REPORT_BACKUP__WHAT_RECOVERY_KEY;
    report.recovery_key = recovery_key;
    return call(job, &report);
}

bool backup_job_report_files(struct backup_job *job, Command__ReportBackup__WhatCase what,
                             const char *place, const struct name_list *files)
{
    Command__ReportBackup report = COMMAND__REPORT_BACKUP__INIT;
    Command__BackupFiles body = COMMAND__BACKUP_FILES__INIT;

    body.place = (char *)(uintptr_t)place;
    body.names = files->names;
    body.n_names = files->count < BACKUP_RECORDS_MAX ? files->count : BACKUP_RECORDS_MAX;
    report.what_case = what;
    report.kept = &body; /* `copies` shares this field of the union. */
    return call(job, &report);
}

/* ---- failures */

/* Sanitize another program's output, so that it can be one value in a log line and a stored
 * reason. */
static void sanitize(char *text)
{
    text[strnlen(text, BACKUP_TEXT_CHARS)] = '\0';
    while (*text) {
        size_t len = utf8_sequence((const unsigned char *)text);

        if (len == 0)
            *text = '?';
        else if ((unsigned char)*text < ' ' || *text == '"')
            *text = *text == '"' ? '\'' : ' ';
        text += len ? len : 1;
    }
}

static void report_failure_to_core(struct backup_job *job, char *problem)
{
    Command__ReportBackup report = COMMAND__REPORT_BACKUP__INIT;

    sanitize(problem);
    if (job->failure == COMMAND__REPORT_BACKUP__WHAT_FAILED)
        log_error("backup.failed error=\"%s\" again_in_ms=%u", problem, job->backoff_ms);
    else
        log_error("backup.copy_failed error=\"%s\" again_in_ms=%u", problem, job->backoff_ms);
    report.what_case = job->failure;
    report.failed = problem; /* `copy_failed` shares this field of the union. */
    call(job, &report);
}

/* A list of the copies that are known changes nothing else. */
void backup_job_clear_copy_failure(struct backup_job *job, const State__Backups *known,
                                   const char *prefix, const char *place)
{
    struct name_list copies = {0};

    if (!known->copy_failure || !text_starts_with(known->copy_failure->reason, prefix))
        return;
    copies.names = mem_new_array(char *, known->n_backups + 1);
    for (size_t i = 0; i < known->n_backups; i++)
        if (text_equals(known->backups[i]->copy, place))
            copies.names[copies.count++] = known->backups[i]->name;
    backup_job_report_files(job, COMMAND__REPORT_BACKUP__WHAT_COPIES, place, &copies);
    free(copies.names);
}

/* ---- the controller */

/* Returns how long to wait. */
static unsigned run_once(struct backup_job *job)
{
    scope(backups_record_free) State__Backups *known = NULL;
    int r = backups_read(job->controller.host.env, &known);
    scope(text_free) char *problem =
        r < 0 ? mem_format("cannot read the state: %s", strerror(-r)) : job->step(job, known);

    if (!problem || job->controller.is_stopping) {
        job->backoff_ms = 0;
        return INTERVAL_MS - (unsigned)(core_loop_wall_ms() % INTERVAL_MS);
    }
    job->backoff_ms = job->backoff_ms ? 2 * job->backoff_ms : BACKOFF_MIN_MS;
    if (job->backoff_ms > BACKOFF_MAX_MS)
        job->backoff_ms = BACKOFF_MAX_MS;
    report_failure_to_core(job, problem);
    return job->backoff_ms;
}

uint64_t backup_job_run(struct controller *controller)
{
    unsigned wait_ms = run_once(list_entry(controller, struct backup_job, controller));

    return core_loop_now_ms() + wait_ms;
}

const struct controller_type backup_job_type = {
    .name = "backups",
    .runs_on_followers = true,
    .run = backup_job_run,
};
