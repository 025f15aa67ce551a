#include "server/api/volumes/advice.h"

#include "server/api/render.h"
#include "server/api/volumes/standby/standby.h"
#include "server/base/text.h"

struct advice {
    Operator__Volume *volume;
    const char *name; /* From volume_argument(). */
    int64_t now_ms;
};

#define TROUBLE(advice, ...) ADD((advice)->volume, troubles, mem_format(__VA_ARGS__))
#define HINT(advice, ...)    ADD((advice)->volume, hints, mem_format(__VA_ARGS__))

static const char *place_of(const Operator__VolumeCopy *copy)
{
    return copy->worker ? copy->worker : "a former worker";
}

/* Return the command that deletes this copy. A name may also belong to the worker's successor. The
 * caller frees the result. */
static char *removal_of(const struct advice *advice, const Operator__VolumeCopy *copy)
{
    const bool has_left = text_equals(copy->worker_state, "removed") ||
                          text_equals(copy->worker_state, "deregistered");
    const char *worker = has_left ? copy->worker_id : copy->worker;

    return mem_format("`cais volumes remove %s%s%s`", advice->name, worker ? " --worker " : "",
                      worker ? worker : "");
}

/* Return whether the other usable copies, if any, have all started empty. */
static bool is_last_original(const Operator__Volume *volume, const Operator__VolumeCopy *copy,
                             bool is_usable)
{
    int32_t others = volume->usable_count - is_usable;

    for (size_t i = 0; i < volume->n_copies && !copy->started_empty; i++)
        others -=
            volume->copies[i]->started_empty && !text_equals(volume->copies[i]->state, "missing");
    return others <= 0;
}

/* Return how to go on without a copy whose data is gone. A lost worker's tasks count as its users
 * until that worker is removed. The caller frees the result. */
static char *recovery_of(const struct advice *advice, const Operator__VolumeCopy *copy,
                         bool is_usable, const char *removal)
{
    const Operator__Volume *volume = advice->volume;
    const Operator__VolumeCopy *standby = volume->standby_copy;
    const bool is_lost = text_equals(copy->worker_state, "lost");

    if (is_last_original(volume, copy, is_usable) && standby &&
        !(volume->backup_plan &&
          standby_is_outdated((uint64_t)standby->current_at, (uint64_t)volume->backed_up_at))) {
        scope(text_free) char *age = volume_age_text(standby->current_at, advice->now_ms);

        return mem_format(
            "%scontinue from the standby copy on %s with `cais volumes restore %s%s`. "
            "It has what was written until %s ago, and anything newer is left behind",
            is_lost ? "switch it off, and " : "", place_of(standby), advice->name,
            is_lost ? " --gone" : "", age);
    }
    if (volume->usable_count <= is_usable && volume->backed_up_at && volume->backup_plan)
        return mem_format("restore the newest backup with `cais volumes restore %s`", advice->name);
    if (is_lost && copy->user_count > 0)
        return mem_format("run `cais workers remove %s`, and give up its data with %s",
                          copy->worker_id, removal);
    return mem_format("give up its data with %s", removal);
}

static bool may_have_data(const Operator__VolumeCopy *copy)
{
    return text_equals(copy->state, "present") || text_equals(copy->state, "claimed") ||
           text_equals(copy->state, "missing");
}

/* Return whether a copy remains that did not start empty. All copies are marked as started empty if
 * tasks alternate between workers that have not reported their directories yet. */
static bool has_original(const Operator__Volume *volume)
{
    for (size_t i = 0; i < volume->n_copies; i++)
        if (may_have_data(volume->copies[i]) && !volume->copies[i]->started_empty)
            return true;
    return false;
}

static void advise_on_usable(struct advice *advice, const Operator__VolumeCopy *copy,
                             const char *removal, const char *recovery)
{
    if (text_equals(copy->worker_state, "lost"))
        TROUBLE(advice, "%s is lost. Start it again. If it is gone for good, %s.", place_of(copy),
                recovery);
    else if (text_equals(copy->worker_state, "deregistered"))
        TROUBLE(advice,
                "%s is deregistered. Restart that worker, and it joins again with this copy. If it "
                "is gone for good, %s.",
                place_of(copy), recovery);
    else if (text_equals(copy->worker_state, "removed"))
        TROUBLE(advice, "The copy is on %s, which has left the cluster. To go on, %s.",
                place_of(copy), recovery);
    if (copy->started_empty && !has_original(advice->volume) && advice->volume->usable_count > 1)
        TROUBLE(advice,
                "The copy on %s may have started empty, like every other copy. Check which one has "
                "the data. If this one does not, stop the tasks that use it and run %s.",
                place_of(copy), removal);
    else if (copy->started_empty && has_original(advice->volume))
        TROUBLE(advice,
                "The copy on %s started empty while another worker had the data. To return to "
                "that data, stop the tasks that use this copy and run %s. To keep this copy, "
                "remove the other.",
                place_of(copy), removal);
}

static void advise_on_copy(struct advice *advice, const Operator__VolumeCopy *copy)
{
    bool is_usable = text_equals(copy->state, "present") || text_equals(copy->state, "claimed");
    scope(text_free) char *removal = removal_of(advice, copy);
    scope(text_free) char *recovery = recovery_of(advice, copy, is_usable, removal);

    if (text_equals(copy->state, "missing"))
        TROUBLE(advice,
                "%s no longer has the volume's directory. If its disk is not mounted, mount it. "
                "Otherwise %s.",
                place_of(copy), recovery);
    else if (text_equals(copy->state, "superseded"))
        HINT(advice,
             "The old copy on %s is no longer used, but may have writes that are nowhere else. You "
             "can read them in volumes/%s/ in that worker's directory. Once you do not need them, "
             "delete it with %s.",
             place_of(copy), advice->volume->name, removal);
    else if (text_equals(copy->worker_state, "no-pool"))
        TROUBLE(advice,
                "No connected worker has the file system pool, where its directory is %s. Give the "
                "workers that pool. If it is gone for good, give them a new one, and %s.",
                copy->pool_directory, recovery);
    else if (copy->pool_directory)
        HINT(advice, "Its directory in the file system pool is %s.", copy->pool_directory);
    else if (is_usable)
        advise_on_usable(advice, copy, removal, recovery);
    else if (copy->problem)
        TROUBLE(advice, "%s cannot delete its copy: %s", place_of(copy), copy->problem);
    else if (text_equals(copy->state, "removing") && !text_equals(copy->worker_state, "connected"))
        HINT(advice, "%s will delete its copy when it returns.", place_of(copy));
}

static bool has_reachable_copy(const Operator__Volume *volume)
{
    for (size_t i = 0; i < volume->n_copies; i++)
        if (text_equals(volume->copies[i]->state, "present") &&
            text_equals(volume->copies[i]->worker_state, "connected"))
            return true;
    return false;
}

/* Return the service whose restart leaves the volume without a task for a moment, or NULL. */
static const char *sole_service(const Operator__Volume *volume)
{
    for (size_t i = 0; i < volume->n_copies; i++) {
        const Operator__VolumeCopy *copy = volume->copies[i];

        if (copy->user_count == 1 && copy->n_held_services == 1 && volume->usable_count == 1)
            return copy->held_services[0];
    }
    return NULL;
}

static void advise_on_moving_in(struct advice *advice)
{
    const Operator__Volume *volume = advice->volume;
    const char *service = sole_service(volume);
    scope(text_free) char *argument = service ? volume_argument(service, volume->cluster) : NULL;

    if (service)
        TROUBLE(
            advice,
            "It has no standby copy: %s. Move it in with `cais services restart %s`. The service "
            "is down while its files are copied, and the disk needs space for that copy.",
            volume->standby_problem, argument);
    else
        TROUBLE(
            advice,
            "It has no standby copy: %s. It moves in by itself when a task starts while no other "
            "uses it, or within 15 minutes without tasks and writes. The disk needs space for a "
            "second copy.",
            volume->standby_problem);
}

/* Without the volume's own copy, the advice on that one says what the standby copy is worth. */
static void advise_on_standby(struct advice *advice)
{
    const Operator__Volume *volume = advice->volume;
    const Operator__VolumeCopy *standby = volume->standby_copy;
    scope(text_free) char *age =
        standby ? volume_age_text(standby->current_at, advice->now_ms) : NULL;

    if (!has_reachable_copy(volume))
        return;
    if (text_equals(volume->standby, "none") && volume->standby_needs_restart)
        advise_on_moving_in(advice);
    else if (text_equals(volume->standby, "none"))
        TROUBLE(advice,
                "It has no standby copy: %s. If it is only a cache, give it the label "
                "cais.standby=off, or `x-cais-cache: true` in a compose file.",
                volume->standby_problem);
    else if (text_equals(volume->standby, "behind"))
        TROUBLE(advice, "Its standby copy is %s old: %s.", age, volume->standby_problem);
    else if (text_equals(volume->standby, "starting"))
        HINT(advice, "Its first standby copy is on its way.");
    else if (standby && standby->problem)
        HINT(advice, "A drain cannot move it to its standby copy on %s now: %s.", place_of(standby),
             standby->problem);
}

static void advise_on_last_job(struct advice *advice)
{
    const Operator__VolumeJob *job = advice->volume->last_job;

    if (job && job->aside_name && !job->problem)
        HINT(advice, "Its last %s renamed the old copy on %s to the volume %s.", job->kind,
             job->target ? job->target : "a former worker", job->aside_name);
}

static void advise_on_backups(struct advice *advice)
{
    const Operator__Volume *volume = advice->volume;

    if (volume->backup_problem)
        TROUBLE(advice, "The last backup failed: %s", volume->backup_problem);
    else if (!volume->backup_plan && volume->usable_count > 0 && !volume->job)
        HINT(advice,
             "It has no backup. Create one with `cais volumes backup %s --repository REPOSITORY "
             "--secret SECRET --create-repository`.",
             advice->name);
}

char *volume_argument(const char *name, const char *cluster)
{
    return text_equals(cluster, "default") ? mem_string(name)
                                           : mem_format("%s --cluster %s", name, cluster);
}

char *volume_age_text(int64_t then_ms, int64_t now_ms)
{
    enum { MINUTE = 60, HOUR = 60 * MINUTE, DAY = 24 * HOUR };
    const long long age = now_ms > then_ms ? (now_ms - then_ms) / 1000 : 0;

    if (age < 2 * MINUTE)
        return mem_format("%llds", age);
    if (age < 2 * HOUR)
        return mem_format("%lldm", age / MINUTE);
    return age < 2 * DAY ? mem_format("%lldh", age / HOUR) : mem_format("%lldd", age / DAY);
}

void volume_add_advice(Operator__Volume *volume, uint64_t now_ms)
{
    scope(text_free) char *name = volume_argument(volume->name, volume->cluster);
    struct advice advice = {volume, name, (int64_t)now_ms};

    for (size_t i = 0; i < volume->n_copies; i++)
        advise_on_copy(&advice, volume->copies[i]);
    if (volume->usable_count > 1)
        HINT(&advice, "%d workers have a copy of their own. Copies are not kept in sync.",
             volume->usable_count);
    advise_on_standby(&advice);
    advise_on_last_job(&advice);
    advise_on_backups(&advice);
    if (volume->job)
        HINT(&advice, "A %s is in progress. Stop it with `cais volumes cancel %s`.",
             volume->job->kind, name);
}
