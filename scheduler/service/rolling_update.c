#include "scheduler/service/rolling_update.h"

static uint64_t min(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* Saturating subtraction: a - b, or 0. */
static uint64_t sub_or_zero(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

static uint64_t upper_of(const struct deploy_now *now)
{
    uint64_t percent = now->maximum_percent < 100 ? 100 : now->maximum_percent;

    return now->desired_count * percent / 100;
}

static uint64_t lower_of(const struct deploy_now *now)
{
    uint64_t lower = (now->desired_count * min(now->minimum_percent, 100) + 99) / 100;

    return now->exclusive ? min(lower, sub_or_zero(now->desired_count, 1)) : lower;
}

static uint64_t staying(const struct deploy_count *count)
{
    return (uint64_t)count->pending + count->running;
}

static uint64_t starts(const struct deploy_now *now)
{
    uint64_t missing = sub_or_zero(now->desired_count, staying(&now->primary));
    uint64_t all = staying(&now->primary) + staying(&now->older);
    uint64_t stopping = (uint64_t)now->primary.stopping + now->older.stopping;

    if (now->exclusive)
        return sub_or_zero(now->desired_count, all + stopping);
    return min(missing, sub_or_zero(upper_of(now), all));
}

static uint64_t healthy(const struct deploy_count *count)
{
    return count->running - count->unproven;
}

/* Return how many old RUNNING tasks can be stopped while `lower` healthy tasks remain, even if all
 * stopped surplus tasks are healthy. */
static uint64_t old_stoppable(const struct deploy_now *now, uint64_t surplus, uint64_t lower)
{
    uint64_t serving = sub_or_zero(healthy(&now->primary), surplus) + healthy(&now->older);

    if (serving < lower)
        return 0;
    return min(now->older.running, serving - lower + now->older.unproven);
}

static bool is_empty(const struct deploy_count *count)
{
    return count->pending + count->running + count->stopping == 0;
}

static bool rolled_out(const struct deploy_now *now)
{
    return is_empty(&now->older) && now->primary.pending == 0 &&
           now->primary.running == now->desired_count && now->primary.unproven == 0;
}

static void decide_in_progress(const struct deploy_now *now, struct deploy_next *out)
{
    uint64_t start = starts(now);
    uint64_t surplus = sub_or_zero(staying(&now->primary), now->desired_count);
    uint64_t stoppable = old_stoppable(now, surplus, lower_of(now));
    bool moves = start || surplus || stoppable || now->older.pending || now->primary.pending ||
                 now->primary.unproven || now->older.unproven ||
                 (now->exclusive && now->primary.stopping + now->older.stopping > 0);

    *out = (struct deploy_next){
        .start = (uint32_t)start,
        .stop_surplus = (uint32_t)surplus,
        .stop_old_pending = now->older.pending,
        .stop_old_running = (uint32_t)stoppable,
        .stuck = now->older.running && !moves,
        .complete = rolled_out(now) && now->rollout == DEPLOY_IN_PROGRESS,
        .steady = rolled_out(now) && now->primary.stopping == 0,
    };
}

/* After a failed rollout: old tasks are only stopped above the desired count, since no new ones
 * will replace them. */
static void decide_failed(const struct deploy_now *now, struct deploy_next *out)
{
    uint64_t all = staying(&now->primary) + staying(&now->older);
    uint64_t surplus = sub_or_zero(staying(&now->primary), now->desired_count);

    *out = (struct deploy_next){
        .stop_surplus = (uint32_t)surplus,
        .stop_old_pending = (uint32_t)min(now->older.pending, sub_or_zero(all, now->desired_count)),
        .stop_old_running = (uint32_t)old_stoppable(now, surplus, now->desired_count),
    };
}

void deploy_decide(const struct deploy_now *now, struct deploy_next *out)
{
    if (now->rollout == DEPLOY_FAILED)
        decide_failed(now, out);
    else
        decide_in_progress(now, out);
}
