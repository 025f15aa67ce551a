/* Each snapshot of an archive owns the days from its own up to that of the next one. */
#include <sys/param.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/task/archive_mark.h"
#include "server/system/clock.h"
#include "server/worker/volumes/jobs/archive/day.h"

enum { FORGET_AT_ONCE = 4096 }; /* More than a day has. */

/* Uploads from `kept_ms` on stay, since the repository's name may be in use again. */
static char *empty_day(const struct step *step, const char *archive, uint64_t day, uint64_t kept_ms)
{
    const char *arguments[FORGET_AT_ONCE + 4] = {"forget", "--prune", "--max-unused=0"};
    scope(restic_fini) struct restic restic;
    json_auto_t *uploads = NULL;
    char *problem = archive_day_init(&restic, step, archive, day);
    size_t count = 0;

    if (!problem)
        problem = archive_day_list(&restic, &uploads);
    for (size_t i = 0; i < json_array_size(uploads) && count < FORGET_AT_ONCE; i++)
        if (snapshot_time_ms(json_array_get(uploads, i)) < kept_ms)
            arguments[3 + count++] = snapshot_id(json_array_get(uploads, i));
    if (count > 0 && restic_run(&restic, arguments) != 0)
        return steal(restic.problem);
    return problem;
}

/* Return the time from which the archive's next snapshot needs uploads, or UINT64_MAX. */
static uint64_t needed_later_ms(const json_t *snapshots, size_t index, const char *archive)
{
    while (++index < json_array_size(snapshots))
        if (text_equals(snapshot_tag(json_array_get(snapshots, index), ARCHIVE_TAG), archive))
            return archive_needed_from_ms(snapshot_time_ms(json_array_get(snapshots, index)));
    return UINT64_MAX;
}

static char *empty_days_of(const struct step *step, const json_t *snapshots, size_t index)
{
    const json_t *snapshot = json_array_get(snapshots, index);
    const char *archive = snapshot_tag(snapshot, ARCHIVE_TAG);
    const uint64_t kept_ms = needed_later_ms(snapshots, index, archive);
    const uint64_t first = archive_day_of(archive_needed_from_ms(snapshot_time_ms(snapshot)));
    const uint64_t end = MIN(archive_day_of(kept_ms), archive_day_of(clock_wall_ms()) + 1);
    char *problem = NULL;

    if (!archive_name_is_valid(archive))
        return NULL;
    for (uint64_t day = first; day < MIN(end, first + ARCHIVE_DAYS) && !problem; day++)
        problem = empty_day(step, archive, day, kept_ms);
    return problem;
}

static bool is_forgotten(const Operator__VolumeBackupPlan *plan, const json_t *snapshot)
{
    for (size_t i = 0; i < plan->n_forget; i++)
        if (text_starts_with(snapshot_id(snapshot), plan->forget[i]))
            return true;
    return false;
}

char *archive_expire(struct restic *restic)
{
    const Operator__VolumeBackupPlan *plan = restic->step->order->plan;
    json_auto_t *snapshots = NULL;
    char *problem = plan->n_forget > 0 ? snapshots_list(restic, &snapshots) : NULL;

    for (size_t i = 0; i < json_array_size(snapshots) && !problem; i++)
        if (is_forgotten(plan, json_array_get(snapshots, i)))
            problem = empty_days_of(restic->step, snapshots, i);
    return problem;
}
