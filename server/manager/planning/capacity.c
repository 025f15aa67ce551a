#include "server/manager/planning/capacity.h"

#include <stdlib.h>

#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"

/* Takes ownership of `pool`. */
static void add(struct capacity *capacity, char *pool, uint32_t base, uint32_t weight)
{
    capacity->pools[capacity->count] = pool;
    capacity->shares[capacity->count++] =
        (struct view_share){.pool = pool, .base = base, .weight = weight};
}

int capacity_init(struct txn *txn, struct strategy strategy, bool is_fargate, struct capacity *out)
{
    *out = (struct capacity){
        .shares = mem_new_array(struct view_share, strategy.count + 1),
        .pools = mem_new_array(char *, strategy.count + 1),
    };
    for (size_t i = 0; i < strategy.count; i++) {
        const Ecs__CapacityProviderStrategyItem *item = strategy.items[i];
        const char *name = item->capacity_provider ? item->capacity_provider : "";
        char *pool = NULL;
        int r = table_provider_pool(txn, name, &pool);

        if (r < 0)
            return err_up(r);
        if (!pool) /* The provider was deleted: use a pool name that no worker can have. */
            pool = mem_format("/%s", name);
        add(out, pool, item->has_base_count ? (uint32_t)item->base_count : 0,
            item->has_weight ? (uint32_t)item->weight : 0);
    }
    if (strategy.count == 0 && is_fargate)
        add(out, mem_string(PROVIDER_FARGATE), 0, 1);
    return 0;
}

void capacity_fini(struct capacity *capacity)
{
    for (size_t i = 0; i < capacity->count; i++)
        free(capacity->pools[i]);
    free(capacity->pools);
    free(capacity->shares);
}

/* A strategy's pools are all Fargate's, or none is. */
bool capacity_is_shared(const struct capacity *capacity)
{
    return capacity->count > 0 && provider_is_fargate(capacity->shares[0].pool);
}
