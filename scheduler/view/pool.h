/*
 * Pools of workers: a worker belongs to the pool of its capacity provider, or to none.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Special values of need.pool, which is otherwise an index into view.pools. */
#define POOL_COMMON 0u         /* Any pool except Fargate's. */
#define POOL_ANY    UINT32_MAX /* Any pool. */

/* Indexes of Fargate's pools, whose workers only take tasks that request them. */
#define POOL_FARGATE 1u
#define POOL_SPOT    2u

/* A pool's share in a capacity provider strategy. */
struct share {
    uint32_t pool;
    uint32_t base;
    uint32_t weight;
};

struct shares {
    struct share *items; /* Empty: POOL_COMMON. */
    size_t count;
};

/* Return whether the pool's workers are hidden from users. */
static inline bool pool_is_hidden(uint32_t pool)
{
    return pool == POOL_FARGATE || pool == POOL_SPOT;
}

static inline bool pool_matches(uint32_t requested, uint32_t pool)
{
    if (requested == POOL_COMMON)
        return !pool_is_hidden(pool);
    return requested == POOL_ANY || requested == pool;
}
