#include "scheduler/placement/home.h"

#include <string.h>

#include "scheduler/placement/capacity_split.h"
#include "scheduler/placement/filter.h"
#include "scheduler/service/zone_balance.h"
#include "scheduler/view/in_flight.h"
#include "server/base/mem.h"

/* Most recently used first. */
static int compare_copies(const void *left, const void *right)
{
    const struct copy *a = *(const struct copy *const *)left;
    const struct copy *b = *(const struct copy *const *)right;

    if (a->used_ms != b->used_ms)
        return a->used_ms > b->used_ms ? -1 : 1;
    return (a->worker_seq > b->worker_seq) - (a->worker_seq < b->worker_seq);
}

static bool was_used_by(const struct copy *copy, const struct service *service)
{
    return service && strcmp(copy->service, service->name) == 0;
}

/* The copies that may have a service's data. */
struct copies {
    const struct copy **items; /* Most recently used first. */
    size_t count;
};

static void copies_fini_scoped(struct copies *copies)
{
    free(copies->items);
}

/* A copy that another's task started empty counts only if there is no other. */
static struct copies copies_for(const struct volume *volume, const struct service *service)
{
    struct copies found = {mem_new_array(const struct copy *, volume->copies.count), 0};
    const struct copy *copy;

    for (int accepts_empty = 0; accepts_empty <= 1 && found.count == 0; accepts_empty++)
        for (size_t at = 0; (copy = seqmap_next(&volume->copies, &at));)
            if (copy->state != VIEW_COPY_RETIRED &&
                (accepts_empty || !copy->started_empty || was_used_by(copy, service)))
                found.items[found.count++] = copy;
    if (found.count > 1)
        qsort(found.items, found.count, sizeof *found.items, compare_copies);
    return found;
}

/* ---- hold */

static struct home blocked(enum view_wait_reason reason, uint64_t worker_seq,
                           const struct volume *volume)
{
    return (struct home){
        .is_blocked = true,
        .wait = {.reason = reason, .worker_seq = worker_seq, .volume = volume->name}};
}

static bool only_reads(const struct deployment *deployment, const struct volume *volume)
{
    for (size_t i = deployment->written_count; i < deployment->volumes.count; i++)
        if (deployment->volumes.items[i] == volume)
            return true;
    return false;
}

/* Of several copies, only the one that a writer itself used last is known to have its data. A
 * reader has no data of its own, and follows the copy that was used last. */
static struct home home_of_volume(const struct view *view, const struct volume *volume,
                                  const struct place_group *group)
{
    const struct service *service = only_reads(group->deployment, volume) ? NULL : group->service;
    scope(copies_fini) struct copies copies = copies_for(volume, service);
    const struct copy *copy = copies.count ? copies.items[0] : NULL;
    struct worker *worker = copy ? seqmap_get(&view->workers, copy->worker_seq) : NULL;

    if (volume->lock != VIEW_UNLOCKED)
        return blocked(VIEW_WAIT_LOCKED, 0, volume);
    if (!copy)
        return (struct home){0};
    if (copies.count > 1 &&
        ((service && !was_used_by(copy, service)) || copies.items[1]->used_ms == copy->used_ms))
        return blocked(VIEW_WAIT_AMBIGUOUS, 0, volume);
    if (!worker || !worker->known || worker->emptying == VIEW_DEREGISTERED)
        return blocked(VIEW_WAIT_REMOVED, copy->worker_seq, volume);
    if (!worker->connected)
        return blocked(VIEW_WAIT_LOST, worker->seq, volume);
    if (copy->state == VIEW_COPY_MISSING)
        return blocked(VIEW_WAIT_MISSING, worker->seq, volume);
    if (!filter_is_open(group, worker))
        return blocked(VIEW_WAIT_DRAINING, worker->seq, volume);
    return (struct home){.worker = worker,
                         .wait = {VIEW_WAIT_UNFIT, worker->seq, .volume = volume->name}};
}

struct home home_find(const struct view *view, const struct place_group *group)
{
    struct home home = {0};

    for (size_t i = 0; i < group->volumes.tying; i++) {
        const struct volume *volume = group->volumes.items[i];
        struct home other = home_of_volume(view, volume, group);

        if (other.is_blocked)
            return other;
        if (home.worker && other.worker && other.worker != home.worker)
            return blocked(VIEW_WAIT_APART, home.worker->seq, volume);
        if (!home.worker)
            home = other;
    }
    return home;
}

/* Return the home of a held deployment that is about to start tasks, if it has one. */
static struct home home_of_founder(const struct view *view, struct deployment *deployment)
{
    const struct service *service = deployment->service;
    const struct place_group group = place_group_of(deployment, 0, 1);

    if (deployment != service->primary || deployment->policy != VOLUMES_HOLD ||
        service->desired_count == 0)
        return (struct home){0};
    return home_find(view, &group);
}

struct home home_foresee(const struct view *view, const struct place_group *group)
{
    const struct home home = home_find(view, group);

    for (size_t i = 0; home.worker && i < group->volumes.tying; i++) {
        const struct volume *volume = group->volumes.items[i];
        struct deployment *user;

        if (volume->copies.count > 0 || volume->is_pooled)
            continue;
        for (size_t at = 0; (user = seqmap_next(&volume->users, &at));) {
            struct home other = home_of_founder(view, user);

            if (other.worker && other.worker != home.worker)
                return (struct home){
                    .is_blocked = true,
                    .wait = {VIEW_WAIT_APART, other.worker->seq, .volume = home.wait.volume}};
        }
    }
    return home;
}

bool home_is_being_freed(const struct worker *worker, const struct service *service)
{
    list_each (link, &worker->residents) {
        const struct task *task = list_entry(link, struct task, on_worker);

        if (task->phase == VIEW_TASK_STOPPING && task->deployment &&
            task->deployment->service == service)
            return true;
    }
    return false;
}

void home_place(struct view *view, const struct place_group *group, const struct shares *shares,
                struct worker *worker, struct place_result *out)
{
    struct flight *flight = NULL;

    *out = (struct place_result){.unplaced = group->count};
    while (out->unplaced && !(flight && group->rules->distinct) &&
           filter_named_worker(view, group, shares, worker) == PLACE_OK)
        place_hold(view, group, worker, &flight, out);
}

/* ---- prefer */

/* Return whether the worker's copy is taken by a task of the group. A task that is being replaced
 * gives it up, unless the point is to move that task. */
static bool is_taken(const struct place_group *group, const struct worker *worker, bool is_moving)
{
    const struct presence *presence =
        group->deployment ? group_counts_on(&group->deployment->group_counts, worker) : NULL;

    return presence && (presence->tasks > 0 || (is_moving && presence->leaving > 0));
}

/* Use the copies of the first volume that has any. Return how many tasks should wait. */
static size_t place_on_copies(struct view *view, const struct place_group *group,
                              const struct shares *shares, struct place_result *out)
{
    scope(copies_fini) struct copies copies = {0};
    bool is_moving = group->service && balance_is_moving(group->service);
    struct flight *flight = NULL;
    size_t waiting = 0;

    for (size_t i = 0; i < group->volumes.tying && copies.count == 0; i++) {
        free(copies.items);
        copies = copies_for(group->volumes.items[i], group->service);
    }
    for (size_t i = 0; i < copies.count && out->unplaced > waiting; i++) {
        struct worker *worker = seqmap_get(&view->workers, copies.items[i]->worker_seq);
        enum place_reason reason;

        if (copies.items[i]->state != VIEW_COPY_USABLE || !worker || !worker->known ||
            is_taken(group, worker, is_moving))
            continue;
        reason = filter_named_worker(view, group, shares, worker);
        if (reason == PLACE_OK && !filter_avoids(group, worker))
            place_hold(view, group, worker, &flight, out);
        else if (reason >= PLACE_CPU && home_is_being_freed(worker, group->service))
            waiting++;
    }
    return waiting;
}

void home_place_preferring(struct view *view, const struct place_group *group,
                           const struct shares *shares, struct place_result *out)
{
    struct place_group rest = *group;
    struct place_result others;
    size_t waiting;

    *out = (struct place_result){.unplaced = group->count};
    waiting = place_on_copies(view, group, shares, out);
    rest.count = out->unplaced - waiting;
    out->unplaced = 0;
    /* A deployment's tasks in flight are not counted for spreading, so the rest follows later. */
    if (rest.count == 0 || (out->placed && group->deployment))
        return;
    place_by_shares(view, &rest, shares, &others);
    place_result_merge(view, out, &others);
}

/* ---- standalone tasks */

void home_place_standalone(struct view *view, const struct place_group *group, size_t volume_count,
                           const struct shares *shares, struct place_result *out)
{
    struct place_group part = *group;
    struct place_result others;

    part.volumes.holds = true;
    if (volume_count > group->volumes.count || volumes_on_workers(&group->volumes))
        part.count = 1;
    home_place_preferring(view, &part, shares, out);
    if (part.count == group->count)
        return;
    if (out->placed == 0) {
        out->unplaced = group->count;
        return;
    }
    part.volumes.home_seq = out->workers[0];
    part.count = group->count - 1;
    place_by_shares(view, &part, shares, &others);
    place_result_merge(view, out, &others);
}
