#include "server/manager/backups/backup_job.h"

#include <errno.h>
#include <string.h>
#include <time.h>

#include "proto/base/must.h"
#include "proto/base/utf8.h"
#include "server/base/log.h"
#include "server/manager/core/visibility.h"
#include "server/manager/core_loop.h"

enum { EVERY_MS = 1000, PAUSE_LEAST_MS = 2000, PAUSE_MOST_MS = 10 * 60 * 1000 };

int backups_read(struct env *env, State__Backups **out)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(env, &txn);

    return err_up(r < 0 ? r : table_backups(txn, out));
}

/* ---- calls of the core */

static void call_done(struct call *call)
{
    sem_post(&list_entry(call, struct backup_job, call)->answered);
}

/* Without a report it is a read. */
static bool call(struct backup_job *job, Command__ReportBackup *report)
{
    struct call *call = &job->call;
    bool is_refused;

    *call = (struct call){.done = call_done};
    if (report) {
        report->manager = (char *)(uintptr_t)job->manager;
        call->operation = &report_backup_operation;
        call->write = true;
        call->request = &report->base;
    }
    core_submit(job->core, call);
    while (sem_wait(&job->answered) < 0)
        must(errno == EINTR);
    is_refused = call->result && call->result->problem;
    if (call->result)
        command__command_result__free_unpacked(call->result, NULL);
    return call->outcome == CALL_DONE && !is_refused;
}

bool backup_job_catch_up(struct backup_job *job)
{
    return call(job, NULL);
}

bool backup_job_report_made(struct backup_job *job, State__Backup *made)
{
    Command__ReportBackup report = COMMAND__REPORT_BACKUP__INIT;

    report.what_case = COMMAND__REPORT_BACKUP__WHAT_MADE;
    report.made = made;
    return call(job, &report);
}

bool backup_job_report_files(struct backup_job *job, Command__ReportBackup__WhatCase what,
                             const char *place, const struct name_list *files)
{
    Command__ReportBackup report = COMMAND__REPORT_BACKUP__INIT;
    Command__BackupFiles body = COMMAND__BACKUP_FILES__INIT;

    body.place = (char *)(uintptr_t)place;
    body.names = files->names;
    body.n_names = files->count < BACKUP_RECORDS_MOST ? files->count : BACKUP_RECORDS_MOST;
    report.what_case = what;
    report.kept = &body; /* `copies` is the same member of the union. */
    return call(job, &report);
}

/* ---- failures */

/* What another program has said becomes one value of one line of the log, and a reason. */
static void flatten(char *text)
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

static void tell_failure(struct backup_job *job, char *problem)
{
    Command__ReportBackup report = COMMAND__REPORT_BACKUP__INIT;

    flatten(problem);
    if (job->failure == COMMAND__REPORT_BACKUP__WHAT_FAILED)
        log_error("backup.failed error=\"%s\" again_in_ms=%u", problem, job->pause_ms);
    else
        log_error("backup.copy_failed error=\"%s\" again_in_ms=%u", problem, job->pause_ms);
    report.what_case = job->failure;
    report.failed = problem; /* `copy_failed` is the same member of the union. */
    call(job, &report);
}

/* ---- the thread */

/* Returns how long to wait. */
static unsigned look_once(struct backup_job *job)
{
    scope(backups_record_free) State__Backups *known = NULL;
    int r = backups_read(job->env, &known);
    scope(text_free) char *problem =
        r < 0 ? mem_format("cannot read the state: %s", strerror(-r)) : job->look(job, known);

    if (!problem || job->is_closing) {
        job->pause_ms = 0;
        return EVERY_MS - (unsigned)(core_loop_wall_ms() % EVERY_MS);
    }
    job->pause_ms = job->pause_ms ? 2 * job->pause_ms : PAUSE_LEAST_MS;
    if (job->pause_ms > PAUSE_MOST_MS)
        job->pause_ms = PAUSE_MOST_MS;
    tell_failure(job, problem);
    return job->pause_ms;
}

static void *run(void *context)
{
    struct backup_job *job = context;

    while (!job->is_closing) {
        uint64_t until_ms = look_once(job);

        until_ms += core_loop_now_ms();
        sem_clockwait(
            &job->wake, CLOCK_MONOTONIC,
            &(struct timespec){(time_t)(until_ms / 1000), (long)(until_ms % 1000) * 1000000});
    }
    return NULL;
}

void backup_job_start(struct backup_job *job)
{
    must_succeed(sem_init(&job->wake, 0, 0));
    must_succeed(sem_init(&job->answered, 0, 0));
    must_succeed(pthread_create(&job->thread, NULL, run, job));
    job->is_started = true;
}

void backup_job_stop(struct backup_job *job)
{
    if (!job->is_started)
        return;
    job->is_closing = true;
    sem_post(&job->wake);
    pthread_join(job->thread, NULL);
    sem_destroy(&job->wake);
    sem_destroy(&job->answered);
}
