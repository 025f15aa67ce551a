#include "server/worker/volumes/standby/state_steps.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <sys/stat.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/model/task/volume_name.h"
#include "server/worker/volumes/jobs/incoming.h"
#include "server/worker/volumes/standby/last_state.h"
#include "server/worker/volumes/standby/source.h"
#include "server/worker/volumes/standby/states.h"
#include "server/worker/volumes/store/snapshot_store.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

enum { ATTEMPTS = 5, RETRY_MS = 200 };

/* ---- sending */

char *state_step_send(const struct step *step, uint64_t *out_state_ms)
{
    const Volume__Order *job = step->order;
    enum round_cause cause = job->step == VOLUME__STEP__STEP_FINISH ? ROUND_FINISH : ROUND_COPY;
    Volume__StandbyPlan plan = VOLUME__STANDBY_PLAN__INIT;
    Volume__StandbyOrder order;
    /* The file system of a volume with a size limit has a cache of its own. */
    char *problem =
        step->source_path != step->volume_path ? states_flush_path(step->source_path) : NULL;

    if (problem)
        return problem;
    if (!step->start->standby)
        return mem_string("the volume has no standby copy any more");
    plan.dir = step->start->dir;
    plan.address = step->start->address;
    plan.credentials = step->start->credentials;
    order = *step->start->standby;
    order.peer_address = job->peer_address;
    order.peer_key = job->peer_key;
    order.port = job->port;
    for (int attempt = 1;; attempt++) {
        scope(message_free) ProtobufCMessage *message =
            &source_round(&plan, &order, cause, -1)->base;
        const Volume__StandbyNews *news = (const Volume__StandbyNews *)message;
        const Volume__RoundResult *result = news->round;

        if (news->wants_round && !result->is_target_full && attempt < ATTEMPTS) {
            poll(NULL, 0, attempt * RETRY_MS);
            continue;
        }
        if (*result->problem)
            return mem_string(result->problem);
        if (!news->state_ms || !text_in_array(job->volume, result->volumes, result->n_volumes))
            return mem_string("the volume has no directory on its worker, or no standby copy");
        *out_state_ms = news->state_ms;
        return NULL;
    }
}

/* ---- installing */

/* Return whether this is only the last data of a copy that the worker had to give up. */
static bool is_set_aside(const char *dir, const char *name, const struct retained_state *state)
{
    return state->kept_ms && !state->is_shared && !state_is_received(dir, name, state->ms);
}

static char *find_state(const struct step *step, uint64_t *out_ms)
{
    const Volume__Order *order = step->order;
    const char *dir = step->start->dir;
    scope(states_fini) struct states states = {0};
    char *problem = states_list(dir, order->volume, &states);

    states_judge(dir, order->volume, &states);
    for (size_t i = states.count; i-- > 0;) {
        uint64_t ms = states.items[i].ms;

        if (order->state_ms ? ms == order->state_ms
                            : !is_set_aside(dir, order->volume, &states.items[i])) {
            *out_ms = ms;
            return NULL;
        }
    }
    if (problem)
        return problem;
    return mem_string(order->state_ms ? "the worker no longer has that state of the volume"
                                      : "the worker has no state of the volume");
}

/* A repeated step finds the copy renamed already. */
static char *rename_superseded(const struct step *step)
{
    const char *name = step->order->aside_name;
    scope(text_free) char *path = state_live_path(step->start->dir, name);
    int r;

    if (!volume_name_is_valid(name))
        return mem_string("the new name of its superseded copy is invalid");
    if (renameat2(AT_FDCWD, step->volume_path, AT_FDCWD, path, RENAME_NOREPLACE) < 0 &&
        errno != ENOENT)
        r = -errno;
    else
        r = directory_sync_parent(path);
    return r < 0 ? mem_format("cannot rename its superseded copy to %s: %s", path, strerror(-r))
                 : NULL;
}

static char *keep_replaced(const struct step *step)
{
    const char *dir = step->start->dir, *name = step->order->volume;
    struct stat st;

    if (*step->order->aside_name)
        return rename_superseded(step);
    if (!step->order->in_place || lstat(step->volume_path, &st) < 0)
        return NULL;
    if (snapshot_store_has_volume(dir, name))
        return last_state_keep(dir, name, step->volume_path);
    if (step->order->is_blank)
        return NULL;
    return mem_string("the volume's present data cannot be kept, since it is not in its "
                      "worker's store: it moves in when its tasks next start");
}

/* Create JOB/data, unless JOB/state says of which state it is already. */
static char *prepare(const struct step *step, uint64_t *out_ms)
{
    const char *dir = step->start->dir;
    scope(text_free) char *link = mem_format("%s/data", step->job_path), *origin = NULL;
    scope(text_free) char *note = mem_format("%s/state", step->job_path);
    char text[24], *problem;
    int r;

    if (file_read_text(note, text, sizeof text) > 0 && number_parse(text, 1, INT64_MAX, out_ms))
        return NULL;
    problem = find_state(step, out_ms);
    origin = state_path(dir, step->order->volume, *out_ms);
    if (!problem)
        problem = snapshot_store_remove(dir, link);
    if (!problem)
        problem = snapshot_store_add(dir, origin, link);
    if (problem)
        return problem;
    snprintf(text, sizeof text, "%" PRIu64, *out_ms);
    r = file_replace(note, text_bytes(text), 0600, FILE_FSYNC);
    return r < 0 ? mem_format("cannot write %s: %s", note, strerror(-r)) : NULL;
}

/* The data that is replaced becomes the newest state, so the choice comes first. */
char *state_step_install(const struct step *step, Volume__StepResult *result)
{
    char *problem = prepare(step, &result->state_ms);

    if (!problem && !incoming_is_installed(step))
        problem = keep_replaced(step);
    return problem ? problem : incoming_install(step, &result->size_bytes);
}
