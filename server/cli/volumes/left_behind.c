#include "server/cli/volumes/left_behind.h"

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/reply.h"
#include "server/cli/volumes/volume_job.h"
#include "server/cli/volumes/volume_print.h"

/* Return the volume's first usable copy in this place, or NULL. */
static const json_t *copy_in(const json_t *volume, struct copy_place place)
{
    const json_t *copy;
    size_t i;

    json_array_foreach(json_object_get(volume, "copies"), i, copy)
    {
        if (place.value && text_equals(reply_text(copy, place.key), place.value) &&
            copy_may_be_used(copy))
            return copy;
    }
    return NULL;
}

/* Return the first service that the copy holds, or NULL. */
static const char *held_service(const json_t *copy)
{
    return json_string_value(json_array_get(json_object_get(copy, "heldServices"), 0));
}

/* Return the first service that writes to the copy, or NULL. */
static const char *writing_service(const json_t *copy)
{
    const json_t *user;
    size_t i;

    json_array_foreach(json_object_get(copy, "users"), i, user)
    {
        if (reply_text(user, "service") && !json_is_true(json_object_get(user, "readOnly")))
            return reply_text(user, "service");
    }
    return NULL;
}

size_t left_behind_print(FILE *to, const json_t *volumes, struct copy_place place)
{
    const json_t *volume;
    size_t i, held_count = 0;

    json_array_foreach(volumes, i, volume)
    {
        const json_t *copy = copy_in(volume, place);
        const char *name = reply_text(volume, "name");

        if (copy && json_object_get(volume, "followsDrain")) {
            fprintf(to, "The volume %s moves to its standby copy, with its tasks.\n", name);
            continue;
        }
        held_count += held_service(copy) != NULL;
        if (held_service(copy))
            fprintf(to, "The volume %s holds the service %s on %s.\n", name, held_service(copy),
                    copy_worker(copy));
        else if (writing_service(copy))
            fprintf(to, "The volume %s stays on %s, and the service %s goes on without its data.\n",
                    name, copy_worker(copy), writing_service(copy));
    }
    return held_count;
}

struct departure {
    struct copy_place place;
    long long old_job_id; /* The last job before the drain. */
};

/* Return whether the managers are not, or no longer, moving the volume themselves. */
static bool has_settled(void *context, const json_t *volume)
{
    const struct departure *departure = context;
    const json_t *last = json_object_get(volume, "lastJob");

    return !json_object_get(volume, "job") &&
           (!copy_in(volume, departure->place) || !json_object_get(volume, "followsDrain") ||
            (reply_text(last, "problem") && reply_number(last, "id") != departure->old_job_id));
}

/* *out is as in volume_job_run(). */
static enum job_result move(const struct volume_ref *ref, const json_t *volume,
                            struct copy_place place, json_t **out)
{
    struct departure departure = {place, reply_number(json_object_get(volume, "lastJob"), "id")};
    json_auto_t *now = NULL;

    if (volume_watch(ref, has_settled, &departure, &now) != WATCH_DONE)
        return JOB_ABANDONED;
    if (copy_in(now, place))
        return volume_job_run(ref, "MoveVolume", volume_request(ref, NULL), out);
    *out = json_pack("{s:O*, s:O*}", "job", json_object_get(now, "lastJob"), "volume", now);
    if (!ref->operate->json) {
        scope(text_free) char *location = volume_location(now);

        printf("%s has moved. %s\n", ref->name, location);
    }
    return JOB_SUCCEEDED;
}

bool left_behind_move(const char *program, const struct operate *operate, const json_t *volumes,
                      struct copy_place place, json_t *results)
{
    const json_t *volume;
    size_t i;

    json_array_foreach(volumes, i, volume)
    {
        const struct volume_ref ref = {program, operate, reply_text(volume, "name"),
                                       reply_text(volume, "cluster")};
        json_t *result = NULL;
        enum job_result outcome;

        if (!held_service(copy_in(volume, place)))
            continue;
        outcome = move(&ref, volume, place, &result);
        if (result)
            json_array_append_new(results, result);
        if (outcome != JOB_SUCCEEDED)
            return false;
    }
    return true;
}

static bool can_fail_over(const json_t *volume, struct copy_place place)
{
    return reply_has_text(copy_in(volume, place), "workerState", "lost") &&
           reply_number(volume, "usableCount") == 1 &&
           reply_has_text(json_object_get(volume, "standbyCopy"), "workerState", "connected");
}

bool left_behind_can_fail_over(const json_t *volumes, struct copy_place place)
{
    const json_t *volume;
    size_t i;

    json_array_foreach(volumes, i, volume)
    {
        if (copy_in(volume, place) && !can_fail_over(volume, place))
            return false;
    }
    return true;
}

static bool has_no_job(void *context, const json_t *volume)
{
    (void)context;
    return !json_object_get(volume, "job");
}

/* The volume may have left with its group, or be leaving by an earlier command. */
static bool fail_over(const struct volume_ref *ref, struct copy_place place, bool is_gone)
{
    json_auto_t *now = NULL, *result = NULL;
    json_t *request;

    if (volume_watch(ref, has_no_job, NULL, &now) != WATCH_DONE)
        return false;
    if (!copy_in(now, place))
        return true;
    request = volume_request(ref, NULL);
    json_object_set_new(request, "gone", json_boolean(is_gone));
    return volume_job_run(ref, "RestoreVolume", request, &result) == JOB_SUCCEEDED;
}

bool left_behind_fail_over(const char *program, const struct operate *operate,
                           const json_t *volumes, struct copy_place place, bool is_gone)
{
    const json_t *volume;
    size_t i;

    json_array_foreach(volumes, i, volume)
    {
        const struct volume_ref ref = {program, operate, reply_text(volume, "name"),
                                       reply_text(volume, "cluster")};

        if (can_fail_over(volume, place) && !fail_over(&ref, place, is_gone))
            return false;
    }
    return true;
}

void left_behind_print_waits(const struct operate *operate, const char *zone, json_t *printed)
{
    json_auto_t *response = operate_try(operate, "ListWaits", json_pack("{s:s}", "zone", zone));
    const json_t *wait;
    size_t i;

    json_array_foreach(json_object_get(response, "waits"), i, wait)
    {
        const char *text = reply_text(wait, "text");

        if (!text || json_object_get(printed, text))
            continue;
        json_object_set_new(printed, text, json_true());
        reply_print_message(text);
        putchar('\n');
    }
    fflush(stdout);
}
