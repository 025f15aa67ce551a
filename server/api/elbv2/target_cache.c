#include "server/api/elbv2/target_cache.h"

#include <search.h>
#include <string.h>

#include "server/api/ecs/instance/flapping.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/sorted.h"

struct cached_group {
    uint64_t seq; /* Must be first, because groups are compared as numbers. */
    ProtobufCAllocator memory;
    struct target *targets;
    size_t count;
    int error;
};

static void cached_group_free(void *item)
{
    struct cached_group *cached = item;

    free(cached->targets);
    free(cached);
}

void target_cache_fini(struct target_cache *cache)
{
    tdestroy(cache->groups, cached_group_free);
    tdestroy(cache->workers, free);
    arena_fini(&cache->arena);
}

static void *copy(struct cached_group *cached, const void *from, size_t size)
{
    return memcpy(cached->memory.alloc(cached->memory.allocator_data, size), from, size);
}

static int add_target(void *context, const struct target *target)
{
    struct cached_group *cached = context;
    State__TargetHealth health = STATE__TARGET_HEALTH__INIT;
    struct target kept = *target;

    kept.address = copy(cached, target->address, strlen(target->address) + 1);
    if (target->health) {
        health.state = target->health->state;
        health.reason = copy(cached, target->health->reason, strlen(target->health->reason) + 1);
        kept.health = copy(cached, &health, sizeof health);
    }
    cached->targets = mem_grow(cached->targets, cached->count, sizeof kept);
    cached->targets[cached->count++] = kept;
    return WALK_CONTINUE;
}

static const struct cached_group *load(struct target_cache *cache, struct txn *txn,
                                       const State__TargetGroup *group)
{
    struct cached_group *cached, **found = tfind(&group->seq, &cache->groups, numbers_compare);

    if (found)
        return *found;
    cached = mem_new(struct cached_group);
    cached->seq = group->seq;
    cached->memory = arena_allocator(&cache->arena);
    cached->error = targets_read(txn, group, add_target, cached);
    must_do(tsearch(cached, &cache->groups, numbers_compare));
    return cached;
}

int target_cache_read(struct target_cache *cache, struct txn *txn, const State__TargetGroup *group,
                      int (*each)(void *context, const struct target *target), void *context)
{
    const struct cached_group *cached;
    int r;

    if (!cache)
        return err_up(targets_read(txn, group, each, context));
    cached = load(cache, txn, group);
    r = cached->error;
    for (size_t i = 0; i < cached->count && r == 0; i++)
        r = each(context, &cached->targets[i]);
    return r < 0 ? err_up(r) : 0;
}

static int read_worker_state(struct txn *txn, uint64_t worker_seq, struct worker_state *out)
{
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    scope(worker_record_free) State__Worker *worker = NULL;
    int r = table_worker_usage(txn, worker_seq, &usage);

    if (r == 0)
        r = table_worker(txn, worker_seq, &worker);
    if (r < 0)
        return err_up(r);
    *out = (struct worker_state){.is_lost = usage && !usage->connected,
                                 .is_flapping = worker && worker_is_flapping(worker)};
    return 0;
}

int target_cache_worker(struct target_cache *cache, struct txn *txn, uint64_t worker_seq,
                        struct worker_state *out)
{
    struct cached_worker {
        uint64_t seq;
        struct worker_state state;
    } **found = cache ? tfind(&worker_seq, &cache->workers, numbers_compare) : NULL;
    int r = found ? 0 : read_worker_state(txn, worker_seq, out);

    if (found) {
        *out = (*found)->state;
    } else if (r == 0 && cache) {
        const struct cached_worker worker = {worker_seq, *out};

        must_do(tsearch(mem_copy(&worker, sizeof worker), &cache->workers, numbers_compare));
    }
    return err_up(r);
}
