#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/limits/volumes.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/system/log.h"
#include "server/worker/volumes/jobs/archive/archiver.h"
#include "server/worker/volumes/jobs/backup/backup.h"
#include "server/worker/volumes/jobs/backup/restic.h"
#include "server/worker/volumes/jobs/backup/task_command.h"
#include "server/worker/volumes/standby/reading.h"
#include "server/worker/volumes/store/snapshot_store.h"
#include "storage/files/file.h"

enum { FORGET_WAIT_MS = 30000 }; /* Removing a snapshot needs the repository for itself. */

static char *open_repository(struct restic *restic)
{
    int r = RESTIC_RUN(restic, "cat", "config");

    if (r == RESTIC_NO_REPOSITORY && restic->step->order->creates_repository)
        r = RESTIC_RUN(restic, "init");
    return r == 0 ? NULL : steal(restic->problem);
}

/* restic ignores snapshots that are gone already. */
static char *forget_listed(struct restic *restic)
{
    const Operator__VolumeBackupPlan *plan = restic->step->order->plan;
    const char *arguments[LIMIT_BACKUP_FORGET + 4] = {"forget", "--prune", "--max-unused=0"};

    for (size_t i = 0; i < plan->n_forget && i < LIMIT_BACKUP_FORGET; i++)
        arguments[3 + i] = plan->forget[i];
    return plan->n_forget == 0 || restic_run(restic, arguments) == 0 ? NULL
                                                                     : steal(restic->problem);
}

/* ---- the snapshot */

/* Return the id in the line "snapshot ID saved", or NULL. The caller frees the result. */
static char *saved_id(const char *output)
{
    for (const char *at = output; (at = strstr(at, "\nsnapshot "));) {
        size_t len = strspn(at += strlen("\nsnapshot "), "0123456789abcdef");

        if (len > 0 && text_starts_with(at + len, " saved\n"))
            return mem_format("%.*s", (int)len, at);
    }
    return NULL;
}

/* Before 0.17, restic reports a file that a task deletes during the backup as an error. */
static bool only_files_vanished(const char *errors)
{
    scope(text_free) char *lines = mem_string(errors);
    char *rest = lines;

    for (const char *line; (line = strsep(&rest, "\n"));)
        if (*line && !text_ends_with(line, ": no such file or directory") &&
            !text_starts_with(line, "Warning: at least one source file"))
            return false;
    return true;
}

/* Change to the parent of the volume's directory, which may be behind an operator's symbolic link,
 * and return the relative path; or NULL, with errno set. The caller frees the result. */
static char *enter_parent(const char *volume_path)
{
    scope(text_free) char *path = realpath(volume_path, NULL);
    const char *name = path ? strrchr(path, '/') : NULL;

    return name && chdir(path) == 0 && chdir("..") == 0 ? mem_format(".%s", name) : NULL;
}

/* *out_snapshot is also set if the snapshot is incomplete, which is a failure. */
static char *take_snapshot(struct restic *restic, const char *source, char **out_snapshot)
{
    scope(text_free) char *path = enter_parent(source);
    scope(text_free) char *tags = archive_tag_option(restic->step->order->plan);
    int r;

    if (!path)
        return mem_format("cannot read %s: %s", source, strerror(errno));
    r = RESTIC_RUN(restic, "backup", restic->host_option, "--exclude-if-present=.cais-no-backup",
                   path, tags);
    *out_snapshot = saved_id(buffer_text(&restic->output));
    if (r != 0 && !(r == RESTIC_INCOMPLETE && only_files_vanished(buffer_text(&restic->errors))))
        return steal(restic->problem);
    return *out_snapshot ? NULL : mem_string("restic reported no snapshot");
}

struct attempt {
    char *snapshot;
    char *problem;       /* Why there is no whole snapshot. */
    char *later_problem; /* What failed after it. */
    struct volume_reading reading;
};

/* Fix what the backup will contain. Only a volume outside the store has to be read for that. */
static char *capture_volume(struct restic *restic, struct attempt *attempt)
{
    const struct step *step = restic->step;

    if (!*step->order->source_pool_id &&
        snapshot_store_has_volume(step->start->dir, step->order->volume))
        return reading_begin(&attempt->reading, step);
    return take_snapshot(restic, step->source_path, &attempt->snapshot);
}

/* Once `before` has started, `after` runs whatever happens to the backup or the agent. */
static void capture_between_commands(struct restic *restic, struct attempt *attempt)
{
    const struct step *step = restic->step;
    scope(file_close) int lock_fd = -1;

    attempt->problem = task_command_lock(step, &lock_fd);
    if (attempt->problem)
        return;
    step_set_grace(TASK_COMMAND_TIMEOUT_MS);
    attempt->problem = task_command_before(step);
    if (!attempt->problem)
        attempt->problem = capture_volume(restic, attempt);
    attempt->later_problem = task_command_after(step);
    step_set_grace(0);
}

/* ---- afterwards */

/* While other volumes are being backed up, this is left to the next backup. */
static char *forget_old(struct restic *restic)
{
    const Volume__Order *order = restic->step->order;
    scope(text_free) char *keep = mem_format("--keep-last=%d", order->plan->keep);
    int r = RESTIC_RUN(restic, "forget", restic->host_option, "--group-by=host", keep, "--prune");

    if (r == RESTIC_LOCKED)
        log_warning("volume.forget_postponed volume=%s", order->volume);
    if (r == 0 || r == RESTIC_LOCKED)
        return NULL;
    return mem_format("older ones cannot be removed: %s", restic->problem);
}

static char *conclude(struct restic *restic, struct attempt *attempt)
{
    restic->lock_wait_ms = FORGET_WAIT_MS;
    if (attempt->problem && attempt->snapshot) /* A restore must not take it for the newest. */
        (void)RESTIC_RUN(restic, "forget", attempt->snapshot);
    if (attempt->problem && attempt->later_problem)
        return mem_format("%s; and %s", attempt->problem, attempt->later_problem);
    if (attempt->problem)
        return steal(attempt->problem);
    if (!attempt->later_problem && restic->step->order->plan->keep > 0)
        attempt->later_problem = forget_old(restic);
    if (attempt->later_problem)
        return mem_format("snapshot %s was saved, but %s", attempt->snapshot,
                          attempt->later_problem);
    return NULL;
}

char *volume_backup_save(const struct step *step, char **out_snapshot)
{
    const Volume__Order *order = step->order;
    scope(restic_fini) struct restic restic;
    struct attempt attempt = {0};
    char *problem = restic_init(&restic, step);
    bool has_commands = !problem && *order->task_id && (order->plan->before || order->plan->after);

    /* A wrong password is found before a command disturbs the task. */
    if (!problem && (has_commands || order->creates_repository))
        problem = open_repository(&restic);
    if (!problem)
        problem = archive_expire(&restic);
    if (!problem)
        problem = forget_listed(&restic);
    if (problem)
        return problem;
    if (has_commands)
        capture_between_commands(&restic, &attempt);
    else
        attempt.problem = capture_volume(&restic, &attempt);
    if (attempt.reading.files)
        attempt.problem = take_snapshot(&restic, attempt.reading.files, &attempt.snapshot);
    reading_end(&attempt.reading);
    problem = conclude(&restic, &attempt);
    if (!problem)
        *out_snapshot = steal(attempt.snapshot);
    free(attempt.snapshot);
    free(attempt.problem);
    free(attempt.later_problem);
    return problem;
}
