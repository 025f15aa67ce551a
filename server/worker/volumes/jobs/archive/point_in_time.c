/*
 * Restores the newest snapshot before a time, and adds the uploads that lead from it to that time:
 *
 *   archived/NUMBER/archive  the files of one batch. The numbers sort in the order of writing
 *   archived/time            the time, in ISO 8601
 */
#include <inttypes.h>
#include <sys/param.h>

#include "proto/limits/volumes.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/base/timestamp.h"
#include "server/model/task/archive_mark.h"
#include "server/system/clock.h"
#include "server/worker/runtime/tree.h"
#include "server/worker/volumes/jobs/archive/day.h"
#include "server/worker/volumes/jobs/backup/backup.h"
#include "server/worker/volumes/jobs/incoming.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

struct upload {
    struct archive_mark mark;
    uint64_t day;
    char id[LIMIT_SNAPSHOT_CHARS + 1];
};

/* A snapshot, and the uploads that follow it without a gap, the oldest first. */
struct chain {
    const json_t *snapshot;
    struct upload *uploads;
    size_t count;
};

static void chain_fini_scoped(struct chain *chain)
{
    free(chain->uploads);
}

static uint64_t chain_end_ms(const struct chain *chain)
{
    return chain->count > 0 ? chain->uploads[chain->count - 1].mark.time_ms : 0;
}

/* ---- finding */

static int compare_uploads(const void *left, const void *right)
{
    const struct archive_mark *a = left, *b = right;

    if (a->since_ms != b->since_ms)
        return a->since_ms < b->since_ms ? -1 : 1;
    return a->time_ms < b->time_ms ? -1 : a->time_ms > b->time_ms;
}

/* Of the runs without a gap that began before the snapshot, only the last can continue it. */
static void keep_last_run(struct chain *chain)
{
    size_t first = 0;

    if (chain->count == 0)
        return;
    qsort(chain->uploads, chain->count, sizeof *chain->uploads, compare_uploads);
    while (chain->uploads[first].mark.since_ms != chain->uploads[chain->count - 1].mark.since_ms)
        first++;
    chain->count -= first;
    memmove(chain->uploads, chain->uploads + first, chain->count * sizeof *chain->uploads);
}

static char *add_day(const struct step *step, uint64_t day, struct chain *chain)
{
    const uint64_t snapshot_ms = snapshot_time_ms(chain->snapshot);
    scope(restic_fini) struct restic restic;
    json_auto_t *list = NULL;
    char *problem = archive_day_init(&restic, step, step->order->plan->archive, day);

    if (!problem)
        problem = archive_day_list(&restic, &list);
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *item = json_array_get(list, i);
        struct upload upload = {.day = day};

        if (!archive_mark_parse(snapshot_tag(item, ARCHIVE_MARK_TAG), &upload.mark) ||
            upload.mark.since_ms > snapshot_ms ||
            upload.mark.time_ms < archive_needed_from_ms(snapshot_ms))
            continue;
        snprintf(upload.id, sizeof upload.id, "%s", snapshot_id(item));
        chain->uploads = mem_grow(chain->uploads, chain->count, sizeof upload);
        chain->uploads[chain->count++] = upload;
    }
    keep_last_run(chain);
    return problem;
}

/* The last day is tomorrow, in case the clock of the uploading worker was ahead. */
static char *read_chain(const struct step *step, uint64_t until_ms, struct chain *chain)
{
    const uint64_t first =
        archive_day_of(archive_needed_from_ms(snapshot_time_ms(chain->snapshot)));
    const uint64_t last = MIN(archive_day_of(clock_wall_ms()) + 1, first + ARCHIVE_DAYS - 1);
    char *problem = NULL;

    for (uint64_t day = first; day <= last && !problem && chain_end_ms(chain) < until_ms; day++)
        problem = add_day(step, day, chain);
    return problem;
}

static char *explain_absence(const char *archive, const struct chain *chain)
{
    scope(buffer_fini) struct buffer end = {0};

    if (!chain->snapshot)
        return mem_format("the repository has no snapshot of %s that the log continues to that "
                          "time: check the id, the repository and the time",
                          archive);
    timestamp_print((int64_t)chain_end_ms(chain), &end);
    return mem_format("the archive of %s ends or has a gap after %s: restore to an earlier time",
                      archive, buffer_text(&end));
}

/* A snapshot that no upload has followed yet is passed over. */
static char *find_chain(const struct step *step, const json_t *snapshots, struct chain *chain)
{
    const Operator__VolumeBackupPlan *plan = step->order->plan;
    const uint64_t wanted_ms = (uint64_t)plan->restore_time;
    const uint64_t until_ms = plan->use_latest ? UINT64_MAX : wanted_ms;

    for (size_t i = json_array_size(snapshots); i-- > 0 && !chain->snapshot;) {
        const json_t *snapshot = json_array_get(snapshots, i);
        char *problem;

        if (!text_equals(snapshot_tag(snapshot, ARCHIVE_TAG), plan->archive) ||
            snapshot_time_ms(snapshot) > until_ms)
            continue;
        chain->snapshot = snapshot;
        chain->count = 0;
        problem = read_chain(step, until_ms, chain);
        if (problem)
            return problem;
        if (chain_end_ms(chain) < snapshot_time_ms(snapshot))
            chain->snapshot = NULL;
    }
    return chain->snapshot && chain_end_ms(chain) >= wanted_ms
               ? NULL
               : explain_absence(plan->archive, chain);
}

/* ---- extracting */

/* Each upload gets a new directory, so that none writes through another's symbolic link. */
static char *extract_upload(const struct step *step, const struct upload *upload, const char *path)
{
    scope(restic_fini) struct restic restic;
    char *problem = archive_day_init(&restic, step, step->order->plan->archive, upload->day);

    if (!problem && RESTIC_RUN(&restic, "restore", "--no-lock", "--target", path, upload->id) != 0)
        return steal(restic.problem);
    return problem;
}

static char *start_directory(const char *directory, uint64_t time_ms)
{
    scope(text_free) char *path = mem_format("%s/time", directory);
    scope(buffer_fini) struct buffer time = {0};
    int r = tree_remove(directory);

    timestamp_print((int64_t)time_ms, &time);
    if (r == 0)
        r = directory_make(directory);
    if (r == 0)
        r = file_replace(path, text_bytes(buffer_text(&time)), 0600, FILE_NO_SYNC);
    return r < 0 ? mem_format("cannot write %s: %s", path, strerror(-r)) : NULL;
}

/* The last upload of a batch has all its files. */
static char *extract_uploads(const struct step *step, const struct chain *chain, uint64_t time_ms)
{
    scope(text_free) char *incoming = incoming_path(step);
    scope(text_free) char *directory = mem_format("%s/archived", incoming);
    char *problem = start_directory(directory, time_ms);

    for (size_t i = 0; i < chain->count && !problem; i++) {
        const struct upload *upload = &chain->uploads[i];
        scope(text_free) char *path = mem_format("%s/%08zu", directory, i);
        bool is_last = upload->mark.time_ms >= time_ms;

        if (is_last || upload[1].mark.batch != upload->mark.batch)
            problem = extract_upload(step, upload, path);
        if (is_last)
            break;
    }
    return problem;
}

char *archive_restore(const struct step *step, Volume__StepResult *result)
{
    const Operator__VolumeBackupPlan *plan = step->order->plan;
    scope(restic_fini) struct restic restic;
    scope(chain_fini) struct chain chain = {0};
    json_auto_t *snapshots = NULL;
    char *problem = restic_init(&restic, step);

    if (!problem)
        problem = incoming_start(step);
    if (!problem)
        problem = snapshots_list(&restic, &snapshots);
    if (!problem)
        problem = find_chain(step, snapshots, &chain);
    if (problem)
        return problem;
    result->snapshot = mem_format("%.8s", snapshot_id(chain.snapshot));
    result->label = mem_string(snapshot_tag(chain.snapshot, ARCHIVE_LABEL_TAG));
    result->snapshot_ms = plan->use_latest ? chain_end_ms(&chain) : (uint64_t)plan->restore_time;
    problem = volume_backup_extract(&restic, snapshot_id(chain.snapshot));
    if (!problem)
        problem = extract_uploads(step, &chain, result->snapshot_ms);
    return problem ? problem : incoming_flush(step);
}
