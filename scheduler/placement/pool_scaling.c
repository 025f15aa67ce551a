#include "scheduler/placement/pool_scaling.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"

enum { FIRST_STEP = 2 }; /* Step for an empty pool, where the machine size is unknown. */

static uint64_t count_ready(const struct pool *pool)
{
    uint64_t count = 0;

    for (size_t i = 0; i < pool->machine_count; i++)
        count += pool->machines[i].state == MACHINE_READY;
    return count;
}

/* A target below 100 requires spare capacity, and so at least one machine. */
uint64_t pool_count_wanted(const struct pool *pool)
{
    uint64_t target = pool->rules.target_percent;
    uint64_t count = (pool->needed * UINT64_C(100) + target - 1) / target;

    return count == 0 && target < 100 ? 1 : count;
}

/* Return the action that a machine needs regardless of the pool's size. */
static enum machine_action required_action(const struct pool *pool,
                                           const struct pool_machine *machine)
{
    bool may_drain = pool->rules.drains && machine->is_connected && machine->has_tasks &&
                     machine->state_ms < POOL_DRAIN_MS;

    if (machine->state == MACHINE_LEAVING && !may_drain)
        return MACHINE_REMOVE;
    if (machine->state == MACHINE_LOST && machine->is_spare &&
        machine->state_ms >= pool->in_after_ms)
        return MACHINE_DRAIN;
    return MACHINE_KEEP;
}

/* ---- scaling out */

/* Reactivate machines that could not be removed; otherwise each rise in load would add new ones. */
static bool reactivate_machines(struct pool *pool)
{
    bool any = false;

    for (size_t i = 0; i < pool->machine_count; i++) {
        struct pool_machine *machine = &pool->machines[i];

        if (machine->state == MACHINE_LEAVING && machine->is_connected &&
            machine->state_ms >= pool->in_after_ms) {
            machine->action = MACHINE_ACTIVATE;
            any = true;
        }
    }
    return any;
}

static bool is_warming_up(const struct pool *pool, const struct pool_memory *memory,
                          uint64_t now_ms)
{
    uint64_t warmup_ms = pool->rules.warmup_ms;
    uint64_t arrival_ms = warmup_ms > POOL_ARRIVAL_MS ? warmup_ms : POOL_ARRIVAL_MS;

    for (size_t i = 0; i < pool->machine_count; i++)
        if (pool->machines[i].state != MACHINE_LEAVING && pool->machines[i].age_ms < warmup_ms)
            return true;
    return memory->requested > 0 && now_ms < memory->requested_ms + arrival_ms;
}

static uint32_t step_out(const struct pool *pool, uint64_t ready, uint64_t wanted)
{
    uint64_t step = ready == 0 && pool->needed > 0 ? FIRST_STEP : wanted - ready;

    if (step < pool->rules.min_step)
        step = pool->rules.min_step;
    return step < pool->rules.max_step ? (uint32_t)step : pool->rules.max_step;
}

/* ---- scaling in */

/* The number of ready machines in machine i's zone is counts[first[i]], where first[i] is the
 * zone's first machine. */
struct zones {
    size_t *first;
    size_t *counts;
};

static struct zones zones_of(const struct pool *pool)
{
    struct zones zones = {mem_new_array(size_t, pool->machine_count),
                          mem_new_array(size_t, pool->machine_count)};

    for (size_t i = 0; i < pool->machine_count; i++) {
        while (strcmp(pool->machines[zones.first[i]].zone, pool->machines[i].zone) != 0)
            zones.first[i]++;
        zones.counts[zones.first[i]] += pool->machines[i].state == MACHINE_READY;
    }
    return zones;
}

/* Drain the first spare machine in the zone with the most machines. Returns false if there is
 * none. */
static bool drain_one(struct pool *pool, struct zones *zones)
{
    struct pool_machine *chosen = NULL;
    size_t *fullest = NULL;

    for (size_t i = 0; i < pool->machine_count; i++) {
        struct pool_machine *machine = &pool->machines[i];
        size_t *count = &zones->counts[zones->first[i]];

        if (machine->state == MACHINE_READY && machine->is_spare &&
            machine->action == MACHINE_KEEP && (!fullest || *count > *fullest)) {
            chosen = machine;
            fullest = count;
        }
    }
    if (!chosen)
        return false;
    chosen->action = MACHINE_DRAIN;
    --*fullest;
    return true;
}

/* One step drains fewer than half of the machines, but at least one. */
static void step_in(struct pool *pool, uint64_t ready, uint64_t wanted)
{
    struct zones zones = zones_of(pool);
    uint64_t step = ready > 2 ? (ready - 1) / 2 : 1;

    if (step > ready - wanted)
        step = ready - wanted;
    while (step > 0 && drain_one(pool, &zones))
        step--;
    free(zones.first);
    free(zones.counts);
}

/* ---- the decision */

uint32_t pool_decide(struct pool *pool, struct pool_memory *memory, uint64_t now_ms)
{
    uint64_t ready = count_ready(pool), wanted = pool_count_wanted(pool);

    for (size_t i = 0; i < pool->machine_count; i++)
        pool->machines[i].action = required_action(pool, &pool->machines[i]);
    if (pool->machine_count >= memory->requested || ready > wanted)
        memory->requested = 0;
    if (!memory->is_too_large)
        memory->shrink_ms = now_ms + pool->in_after_ms;
    memory->is_too_large = ready > wanted;

    if (ready < wanted && !reactivate_machines(pool) && !is_warming_up(pool, memory, now_ms))
        return (uint32_t)pool->machine_count + step_out(pool, ready, wanted);
    if (ready > wanted && now_ms >= memory->shrink_ms) {
        step_in(pool, ready, wanted);
        memory->shrink_ms = now_ms + pool->in_after_ms / POOL_SCALE_IN_STEPS;
    }
    return 0;
}

void pool_record_request(struct pool_memory *memory, uint32_t total, uint64_t now_ms)
{
    memory->requested = total;
    memory->requested_ms = now_ms;
}
