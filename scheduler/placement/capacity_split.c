#include "scheduler/placement/capacity_split.h"

#include <stdlib.h>
#include <string.h>

#include "scheduler/placement/scale_in.h"
#include "server/base/mem.h"

#define NONE SIZE_MAX

void shares_set(struct view *view, struct shares *shares, const struct view_share *to, size_t count)
{
    free(shares->items);
    *shares = (struct shares){.items = mem_new_array(struct share, count), .count = count};
    for (size_t i = 0; i < count; i++)
        shares->items[i] = (struct share){
            .pool = view_pool_at(view, to[i].pool), .base = to[i].base, .weight = to[i].weight};
}

/* ---- choosing a pool */

/* Return the number of tasks above the base. */
static uint64_t above_base(const struct share *share, uint32_t tasks)
{
    return tasks > share->base ? tasks - share->base : 0;
}

/* Return the pool for the next task: one below its base, or else the one with the fewest tasks for
 * its weight. A single pool needs no weight. */
static size_t share_to_grow(const struct shares *shares, const uint32_t *task_counts)
{
    size_t best = NONE;

    for (size_t i = 0; i < shares->count; i++) {
        const struct share *share = &shares->items[i], *other;

        if (task_counts[i] < share->base)
            return i;
        if (share->weight == 0 && shares->count > 1)
            continue;
        other = best == NONE ? NULL : &shares->items[best];
        if (!other || (above_base(share, task_counts[i]) + 1) * other->weight <
                          (above_base(other, task_counts[best]) + 1) * share->weight)
            best = i;
    }
    return best == NONE ? 0 : best;
}

/* Return the pool that should lose a task, the reverse of share_to_grow(), or NONE if all are
 * empty. */
static size_t share_to_shrink(const struct shares *shares, const uint32_t *task_counts)
{
    size_t best = NONE;

    for (size_t i = 0; i < shares->count; i++) {
        const struct share *share = &shares->items[i], *other;

        if (task_counts[i] == 0)
            continue;
        other = best == NONE ? NULL : &shares->items[best];
        if (!other ||
            above_base(share, task_counts[i]) * other->weight >
                above_base(other, task_counts[best]) * share->weight ||
            (above_base(other, task_counts[best]) == 0 && above_base(share, task_counts[i]) > 0))
            best = i;
    }
    return best;
}

static size_t share_of(const struct shares *shares, const struct worker *worker)
{
    for (size_t i = 0; i < shares->count; i++)
        if (shares->items[i].pool == worker->pool)
            return i;
    return NONE;
}

/* Count the deployment's tasks in each pool, excluding leaving ones. The caller frees the
 * result. */
static uint32_t *count_tasks(const struct shares *shares, const struct deployment *deployment)
{
    uint32_t *task_counts = mem_new_array(uint32_t, shares->count);

    if (!deployment)
        return task_counts;
    for (uint32_t i = 0; i < deployment->group_counts.count; i++) {
        const struct presence *presence = &deployment->group_counts.presences[i];
        size_t share = share_of(shares, presence->worker);

        if (share != NONE)
            task_counts[share] += presence->tasks;
    }
    return task_counts;
}

/* ---- starts */

/* Keep Fargate's machines out of the result. A lack of capacity there becomes PLACE_CAPACITY;
 * reasons that users can fix are kept. */
static void hide_fargate_machines(const struct view *view, uint32_t pool,
                                  struct place_result *result)
{
    result->closest_seq = 0;
    result->closest_id[0] = '\0';
    if (result->reason == PLACE_POOL) {
        result->reason = PLACE_NO_FARGATE;
        result->missing = view->pools[pool];
    } else if (result->reason != PLACE_ATTRIBUTE && result->reason != PLACE_MEMBER_OF) {
        result->reason = PLACE_CAPACITY;
    }
}

static void place_in(struct view *view, const struct place_group *group, uint32_t pool,
                     size_t count, struct place_result *out)
{
    struct need need = *group->need; /* Shallow copy. */
    struct place_group part = *group;
    struct place_result result;

    need.pool = pool;
    part.need = &need;
    part.count = count;
    place_group(view, &part, &result);
    if (result.unplaced && pool_is_hidden(pool))
        hide_fargate_machines(view, pool, &result);
    place_result_merge(view, out, &result);
}

void place_by_shares(struct view *view, const struct place_group *group,
                     const struct shares *shares, struct place_result *out)
{
    uint32_t *task_counts;
    size_t *more;

    *out = (struct place_result){0};
    if (shares->count == 0) {
        place_in(view, group, POOL_COMMON, group->count, out);
        return;
    }
    task_counts = count_tasks(shares, group->deployment);
    more = mem_new_array(size_t, shares->count);
    for (size_t i = 0; i < group->count; i++) {
        size_t share = share_to_grow(shares, task_counts);

        task_counts[share]++;
        more[share]++;
    }
    for (size_t i = 0; i < shares->count; i++)
        if (more[i])
            place_in(view, group, shares->items[i].pool, more[i], out);
    free(task_counts);
    free(more);
}

uint32_t share_missing(const struct deployment *deployment, uint32_t pool)
{
    const struct service *service = deployment->service;
    const struct shares *shares = &service->shares;
    uint64_t wanted = service->independent ? deployment->desired_count : service->desired_count;
    uint64_t total = deployment->count[VIEW_TASK_PENDING];
    uint32_t *task_counts, missing = 0;

    if (shares->count == 0)
        return 0;
    task_counts = count_tasks(shares, deployment);
    total += deployment->count[VIEW_TASK_RUNNING];
    for (; total < wanted; total++) {
        size_t share = share_to_grow(shares, task_counts);

        task_counts[share]++;
        missing += shares->items[share].pool == pool;
    }
    free(task_counts);
    return missing;
}

/* ---- stops */

/* Find the first task of a pool at or after `to` and move it to that position; the others keep
 * their order. NONE selects pools without a share. Returns false if there is no such task. */
static bool move_to_front(const struct shares *shares, size_t share, struct stop_candidate *tasks,
                          size_t to, size_t count)
{
    for (size_t i = to; i < count; i++) {
        struct stop_candidate found = tasks[i];

        if (share_of(shares, found.task->worker) != share)
            continue;
        memmove(&tasks[to + 1], &tasks[to], (i - to) * sizeof *tasks);
        tasks[to] = found;
        return true;
    }
    return false;
}

void share_sort_stops(const struct deployment *primary, struct stop_candidate *tasks, size_t count,
                      size_t wanted)
{
    const struct shares *shares = primary ? &primary->service->shares : NULL;
    uint32_t *task_counts;

    if (!shares || shares->count == 0)
        return;
    task_counts = count_tasks(shares, primary);
    for (size_t to = 0; to < wanted && to < count; to++) {
        size_t share;

        if (move_to_front(shares, NONE, tasks, to, count))
            continue;
        share = share_to_shrink(shares, task_counts);
        if (share == NONE || !move_to_front(shares, share, tasks, to, count))
            break;
        task_counts[share]--;
    }
    free(task_counts);
}
