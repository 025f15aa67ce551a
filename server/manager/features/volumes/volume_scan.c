#include "server/manager/features/volumes/volume_scan.h"

#include <inttypes.h>

#include "server/api/render.h"
#include "server/api/volumes/backup_plan.h"
#include "server/api/volumes/job.h"
#include "server/api/volumes/job_checks.h"
#include "server/api/volumes/job_draft.h"
#include "server/base/mem.h"

struct due_backup {
    uint64_t tried_ms, volume_seq;
};

struct survey {
    struct txn *txn;
    uint64_t wall_ms;
    struct volume_commands *commands;
    uint64_t busy_seqs[BACKUPS_AT_ONCE]; /* The worker of each backup in progress. */
    size_t busy_count;
    struct due_backup *due;
    size_t due_count;
};

void volume_commands_add(struct volume_commands *commands, ProtobufCMessage *request)
{
    if (commands->count < VOLUME_SCAN_COMMANDS)
        commands->items[commands->count++] = request;
    else
        message_free(request);
}

void volume_commands_advance(struct volume_commands *commands, const Volume__Volume *volume,
                             const char *problem)
{
    Volume__Advance *advance = (Volume__Advance *)message_new(&volume__advance__descriptor);

    advance->volume_seq = volume->seq;
    advance->job_id = volume->job ? volume->job->id : 0;
    advance->step = volume->job ? volume->job->step : VOLUME__STEP__STEP_LISTEN;
    advance->problem = mem_string(problem ? problem : "");
    volume_commands_add(commands, &advance->base);
}

/* ---- jobs in progress */

/* Return NULL while the backup has time left. Its worker detects a restic that makes no progress,
 * but neither one that crawls nor a disk that hangs. */
static char *find_backup_timeout(const struct survey *survey, const struct sites *sites)
{
    enum { HOUR_MS = 60 * 60 * 1000 };
    const Volume__Job *job = sites->volume->job;
    const struct site *source = sites_find(sites, job->source_seq);
    uint64_t hours = BACKUP_TIMEOUT_HOURS + (source ? source->copy->size_bytes >> 30 : 0);

    if (survey->wall_ms < job->started_ms + hours * HOUR_MS)
        return NULL;
    return mem_format("the backup did not end within %" PRIu64 " hours: check the worker's disk "
                      "and its connection to the repository",
                      hours);
}

/* Return NULL while the step has time left. COPY locks no running task out, and takes as long as
 * the volume is large. */
static char *find_timeout(const struct survey *survey, const struct sites *sites)
{
    const Volume__Job *job = sites->volume->job;
    const struct volume_user *user = job_blocking_user(sites);
    uint64_t limit_ms = JOB_STEP_TIMEOUT_MS + (user ? user->lease_ms : 0);

    if (job->kind == VOLUME__JOB_KIND__JOB_BACKUP)
        return find_backup_timeout(survey, sites);
    limit_ms += job->step_ms > job->started_ms ? job->step_ms - job->started_ms : 0;
    if (job->step == VOLUME__STEP__STEP_COPY || job_awaits_outcome(sites) ||
        survey->wall_ms < job->step_ms + limit_ms)
        return NULL;
    if (job->step == VOLUME__STEP__STEP_STOP && user)
        return mem_format("task %s did not stop within %u minutes: see its service's events",
                          user->task_id, (unsigned)(limit_ms / 60000));
    return mem_format("the step \"%s\" did not end within %u minutes: see the workers' logs",
                      job_step_name(job->step), (unsigned)(limit_ms / 60000));
}

static int check_job(struct survey *survey, const Volume__Volume *volume)
{
    scope(sites_fini) struct sites sites = {0};
    scope(text_free) char *problem = NULL;
    int r = sites_read(survey->txn, volume, &sites);

    if (r < 0)
        return err_up(r);
    problem = job_obstacle(&sites) ?: find_timeout(survey, &sites);
    if (problem)
        volume_commands_advance(survey->commands, volume, problem);
    return 0;
}

/* ---- scheduled backups */

static void count_backup(struct survey *survey, uint64_t worker_seq)
{
    if (survey->busy_count < BACKUPS_AT_ONCE)
        survey->busy_seqs[survey->busy_count++] = worker_seq;
}

static bool worker_is_busy(const struct survey *survey, uint64_t worker_seq)
{
    size_t count = 0;

    for (size_t i = 0; i < survey->busy_count; i++)
        count += survey->busy_seqs[i] == worker_seq;
    return count >= BACKUPS_AT_ONCE_ON_WORKER;
}

static int start_backup(struct survey *survey, uint64_t volume_seq)
{
    scope(volume_record_free) Volume__Volume *volume = NULL;
    scope(job_draft_fini) struct job_draft draft = {0};
    int r = table_get(survey->txn, &volume_table, key_number(volume_seq), &volume);

    if (r == 0)
        r = job_draft_scheduled(survey->txn, volume, &draft);
    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    if (draft.problem) {
        volume_commands_advance(survey->commands, volume, draft.problem->text);
    } else if (!worker_is_busy(survey, draft.job->source_seq)) {
        count_backup(survey, draft.job->source_seq);
        volume_commands_advance(survey->commands, volume, NULL);
    }
    return 0;
}

static int compare_due(const void *left, const void *right)
{
    const struct due_backup *a = left, *b = right;

    if (a->tried_ms != b->tried_ms)
        return a->tried_ms < b->tried_ms ? -1 : 1;
    return a->volume_seq < b->volume_seq ? -1 : a->volume_seq > b->volume_seq;
}

static int start_backups(struct survey *survey)
{
    int r = 0;

    if (survey->due_count > 1)
        qsort(survey->due, survey->due_count, sizeof *survey->due, compare_due);
    for (size_t i = 0; i < survey->due_count && r == 0; i++) {
        if (survey->busy_count == BACKUPS_AT_ONCE ||
            survey->commands->count == VOLUME_SCAN_COMMANDS)
            break;
        r = start_backup(survey, survey->due[i].volume_seq);
    }
    return err_up(r);
}

/* ---- the scan */

static int visit(struct survey *survey, const Volume__Volume *volume)
{
    if (backup_is_due(volume, survey->wall_ms)) {
        survey->due = mem_grow(survey->due, survey->due_count, sizeof *survey->due);
        survey->due[survey->due_count++] =
            (struct due_backup){volume->backup_tried_ms, volume->seq};
    }
    if (volume->job && volume->job->kind == VOLUME__JOB_KIND__JOB_BACKUP)
        count_backup(survey, volume->job->source_seq);
    return volume->job ? err_up(check_job(survey, volume)) : 0;
}

int volume_scan(struct txn *txn, uint64_t wall_ms, struct volume_commands *out)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &volume_table);
    struct survey survey = {.txn = txn, .wall_ms = wall_ms, .commands = out};
    Volume__Volume *volume;
    int r;

    while (scan_next(&scan, &volume))
        scan.error = visit(&survey, volume);
    r = scan.error < 0 ? scan.error : start_backups(&survey);
    free(survey.due);
    return err_up(r);
}
