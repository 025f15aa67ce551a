#include "server/cli/volumes/volume_job.h"

#include <stdio.h>
#include <sys/param.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/cli_command.h"
#include "server/cli/reply.h"
#include "server/cli/volumes/volume_print.h"

struct follower {
    const struct volume_ref *volume;
    json_t *job; /* As last read. Owned. */
    const char *kind;
};

static void print_step(const struct follower *follower)
{
    scope(text_free) char *activity = job_activity(follower->job);

    if (follower->volume->operate->json)
        return;
    printf("%s: %s\n", follower->volume->name, activity);
    fflush(stdout);
}

/* Return this member of the volume if it is the followed job, and otherwise NULL. */
static json_t *own_job(const struct follower *follower, const json_t *described, const char *key)
{
    json_t *job = json_object_get(described, key);

    return job && reply_number(job, "id") == reply_number(follower->job, "id") ? job : NULL;
}

static bool differs(const json_t *job, const json_t *other)
{
    return !reply_has_text(job, "step", reply_text(other, "step")) ||
           reply_number(job, "leaseSeconds") != reply_number(other, "leaseSeconds");
}

static bool has_ended(void *context, const json_t *described)
{
    struct follower *follower = context;
    json_t *job = own_job(follower, described, "job");

    if (job && differs(job, follower->job)) {
        json_object_del(follower->job, "leaseSeconds");
        json_object_update(follower->job, job);
        print_step(follower);
    }
    return !job;
}

/* The state of an idle volume is older than the time until which its standby copy was current. */
static void print_state(const char *name, const json_t *job)
{
    const double at = json_number_value(json_object_get(job, "stateAt"));
    const double current_at = json_number_value(json_object_get(job, "snapshotAt"));
    scope(text_free) char *state = state_text(at), *age = age_text(MAX(at, current_at));

    printf("%s is restored to its state of %s. It has what was written until %s.\n", name, state,
           age);
}

static void print_success(const struct follower *follower, const json_t *job)
{
    const char *name = follower->volume->name, *snapshot = reply_text(job, "snapshot");
    const char *target = reply_text(job, "target");

    if (text_equals(follower->kind, "move"))
        printf("%s is moved to %s.\n", name, target ? target : "a former worker");
    else if (text_equals(follower->kind, "backup"))
        printf("%s is backed up%s%s.\n", name, snapshot ? " as snapshot " : "",
               snapshot ? snapshot : "");
    else if (json_object_get(job, "leftAlone"))
        printf("%s is still in the pool, and is left alone.\n", name);
    else if (json_object_get(job, "fromState"))
        print_state(name, job);
    else
        printf("%s is restored%s%s.\n", name, snapshot ? " from snapshot " : "",
               snapshot ? snapshot : "");
}

static void print_snapshot_age(const json_t *job, const json_t *described)
{
    const char *snapshot = reply_text(job, "snapshot");
    bool is_newest = snapshot && reply_has_text(described, "backupSnapshot", snapshot);
    const json_t *time =
        is_newest ? json_object_get(described, "backedUpAt") : json_object_get(job, "snapshotAt");
    scope(text_free) char *age = age_text(json_number_value(time));

    if (time)
        printf("That backup started %s. What was written since is not in it.\n", age);
    else
        puts("The cluster does not know how old that snapshot is: `restic snapshots` shows its "
             "time.");
}

static void print_old_copies(const struct volume_ref *volume, const json_t *described)
{
    scope(text_free) char *removal = volume_command(volume, "remove");
    const json_t *copy;
    size_t i;

    json_array_foreach(json_object_get(described, "copies"), i, copy)
    {
        if (text_equals(reply_text(copy, "state"), "superseded") && reply_text(copy, "worker"))
            printf("%s keeps its old copy, which may have writes that are nowhere else, in "
                   "volumes/%s/ in its directory. It is unused, and stays until: %s --worker %s\n",
                   copy_worker(copy), volume->name, removal, copy_worker(copy));
    }
}

/* `job` is NULL if its result is no longer on record. */
static enum job_result report_end(const struct follower *follower, const json_t *job,
                                  const json_t *described)
{
    const struct volume_ref *volume = follower->volume;
    scope(text_free) char *location = volume_location(described);
    const char *problem = job ? reply_text(job, "problem") : NULL;
    bool succeeded = job && !problem;

    if (!job)
        cli_failed(volume->program, "the %s of %s has ended, but its result is no longer on record",
                   follower->kind, volume->name);
    else if (problem)
        cli_failed(volume->program, "the %s of %s failed: %s", follower->kind, volume->name,
                   problem);
    if (succeeded && !volume->operate->json) {
        print_success(follower, job);
        if (text_equals(follower->kind, "restore") && !json_object_get(job, "fromState") &&
            !json_object_get(job, "leftAlone"))
            print_snapshot_age(job, described);
        if (reply_text(job, "asideName"))
            printf("The old copy that was there is now the volume %s. It may have writes that are "
                   "nowhere else.\n",
                   reply_text(job, "asideName"));
        if (!text_equals(follower->kind, "backup"))
            print_old_copies(volume, described);
    }
    if (!volume->operate->json)
        printf("%s\n", location);
    return succeeded ? JOB_SUCCEEDED : JOB_FAILED;
}

static void print_how_to_follow(FILE *to, const struct follower *follower, const char *state)
{
    scope(text_free) char *show = volume_command(follower->volume, "show");
    scope(text_free) char *cancel = volume_command(follower->volume, "cancel");

    fflush(stdout);
    fprintf(to, "The %s of %s %s.\n  watch it:   %s\n  cancel it:  %s\n", follower->kind,
            follower->volume->name, state, show, cancel);
}

static enum job_result follow(struct follower *follower, json_t *result)
{
    json_auto_t *described = NULL;
    enum watch_end end;
    json_t *job;

    print_step(follower);
    end = volume_watch(follower->volume, has_ended, follower, &described);
    if (end != WATCH_DONE) {
        print_how_to_follow(stderr, follower,
                            end == WATCH_INTERRUPTED ? "goes on without this command"
                                                     : "may still be in progress");
        return JOB_ABANDONED;
    }
    job = own_job(follower, described, "lastJob");
    if (job)
        json_object_set(result, "job", job);
    if (described)
        json_object_set(result, "volume", described);
    return report_end(follower, job, described);
}

/* The other volumes of a group have jobs with the same id. */
static enum job_result follow_group(struct follower *follower, json_t *result)
{
    enum job_result outcome = follow(follower, result);
    struct volume_ref other = *follower->volume;
    const json_t *name;

    reply_each (name, result, "companions") {
        json_auto_t *ignored = json_object();
        enum job_result its_outcome;

        other.name = json_string_value(name);
        if (outcome == JOB_ABANDONED || !other.name)
            break;
        its_outcome = follow(&(struct follower){&other, follower->job, follower->kind}, ignored);
        outcome = its_outcome == JOB_SUCCEEDED ? outcome : its_outcome;
    }
    return outcome;
}

enum job_result volume_job_run(const struct volume_ref *volume, const char *action, json_t *request,
                               json_t **out)
{
    struct follower follower = {.volume = volume};
    scope(text_free) char *kind = NULL;
    json_auto_t *job = NULL;

    volume_watch_catch_signals();
    *out = operate_request(volume->program, volume->operate, action, request);
    follower.job = job = json_incref(json_object_get(*out, "job"));
    if (*out && !job) { /* MoveVolume had nothing to move. */
        if (!volume->operate->json)
            printf("%s is created in the pool.\n", volume->name);
        return JOB_SUCCEEDED;
    }
    if (!reply_text(job, "kind"))
        return JOB_FAILED;
    follower.kind = kind = mem_string(reply_text(job, "kind"));
    if (!volume->operate->no_wait)
        return follow_group(&follower, *out);
    if (!volume->operate->json)
        print_how_to_follow(stdout, &follower, "has started");
    return JOB_SUCCEEDED;
}
