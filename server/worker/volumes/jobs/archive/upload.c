/*
 * One round of an archive's order. Rounds share two files in the job's directory, so that they
 * continue while no manager stores their results:
 *
 *   JOB/mark  how far the archive reaches. Without it, the order's mark counts
 *   JOB/day   the day whose repository is known to work. It is absent after a failure
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>

#include "proto/limits/volumes.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/task/archive_mark.h"
#include "server/system/clock.h"
#include "server/worker/runtime/tree.h"
#include "server/worker/volumes/jobs/archive/day.h"
#include "server/worker/volumes/jobs/backup/task_command.h"
#include "storage/files/file.h"

#define SPOOL "archive" /* The directory of the volume that the command writes to. */

enum { TIMEOUT_MS = 60000, NOTE_BYTES = LIMIT_ARCHIVE_MARK_CHARS + 1 };

/* `out` is "" if there is no such file. */
static void read_note(const struct step *step, const char *name, char out[NOTE_BYTES])
{
    scope(text_free) char *path = mem_format("%s/%s", step->job_path, name);

    (void)file_read_text(path, out, NOTE_BYTES);
}

/* A note that is lost only makes a later round repeat some work. */
static void write_note(const struct step *step, const char *name, const char *text)
{
    scope(text_free) char *path = mem_format("%s/%s", step->job_path, name);

    (void)file_replace(path, text_bytes(text), 0600, FILE_NO_SYNC);
}

/* While the repository is unreachable, the command does not run, and so copies nothing. */
static char *open_day(struct restic *restic, uint64_t day)
{
    scope(text_free) char *wanted = mem_format("%" PRIu64, day);
    scope(text_free) char *cache = mem_format("%s/" ARCHIVE_CACHE, restic->step->job_path);
    char opened[NOTE_BYTES];
    int r;

    read_note(restic->step, "day", opened);
    if (text_equals(opened, wanted))
        return NULL;
    if (*opened)
        (void)tree_remove(cache);
    r = RESTIC_RUN(restic, "cat", "config", "--no-lock");
    if (r == RESTIC_NO_REPOSITORY)
        r = RESTIC_RUN(restic, "init");
    if (r != 0)
        return steal(restic->problem);
    write_note(restic->step, "day", wanted);
    return NULL;
}

/* With --force, restic does not read the day's other snapshots to find a parent. */
static char *upload(struct restic *restic, const char *mark)
{
    static const char host[] = "--host=" RESTIC_HOST_PREFIX "archive";
    scope(text_free) char *tag = mem_format("--tag=" ARCHIVE_MARK_TAG "%s", mark);
    struct archive_mark parsed;

    if (!archive_mark_parse(mark, &parsed))
        return mem_string("the archive's command has printed no valid mark");
    if (chdir(restic->step->source_path) < 0)
        return mem_format("cannot read %s: %s", restic->step->source_path, strerror(errno));
    if (RESTIC_RUN(restic, "backup", "--force", host, tag, SPOOL) != 0)
        return steal(restic->problem);
    write_note(restic->step, "mark", mark);
    return NULL;
}

static char *run_round(struct restic *restic, char **out_mark)
{
    const Volume__Order *order = restic->step->order;
    scope(buffer_fini) struct buffer output = {0};
    scope(text_free) char *command = NULL, *mark = NULL;
    struct archive_mark parsed;
    char saved[NOTE_BYTES], *problem;
    bool is_first;

    read_note(restic->step, "mark", saved);
    is_first = !archive_mark_parse(saved, &parsed);
    command = mem_format("%s %s %s", order->plan->before, is_first ? "first" : "again",
                         is_first ? order->mark : saved);
    problem = task_command_capture(restic->step, command, &output);
    if (problem)
        return problem;
    mark = mem_format("%.*s", (int)strcspn(buffer_text(&output), "\n"), buffer_text(&output));
    if (*mark || is_first)
        problem = upload(restic, mark);
    if (!problem)
        *out_mark = mem_string(*mark ? mark : saved);
    return problem;
}

char *archive_save(const struct step *step, char **out_mark)
{
    const uint64_t day = archive_day_of(clock_wall_ms());
    scope(restic_fini) struct restic restic;
    char *problem = archive_day_init(&restic, step, step->order->plan->archive, day);

    restic.lock_wait_ms = restic.stall_ms = TIMEOUT_MS;
    if (!problem)
        problem = open_day(&restic, day);
    if (!problem)
        problem = run_round(&restic, out_mark);
    if (problem)
        (void)unlinkat(step->lock_fd, "day", 0);
    return problem;
}
