#include <pthread.h>
#include <stdlib.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/scope.h"
#include "server/system/clock.h"
#include "server/worker/usage.h"

enum { MAX_AGE_MS = 1000 };

struct usage_cache {
    pthread_mutex_t lock;
    char *dir;
    Worker__Usage *usage; /* NULL before the first measurement. */
    uint64_t measured_ms;
};

struct usage_cache *usage_cache_new(const char *dir)
{
    struct usage_cache *cache = mem_new(struct usage_cache);

    must_succeed(pthread_mutex_init(&cache->lock, NULL));
    cache->dir = mem_string(dir);
    return cache;
}

static void clear_usage(struct usage_cache *cache)
{
    if (cache->usage)
        worker__usage__free_unpacked(steal(cache->usage), NULL);
}

void usage_cache_free(struct usage_cache *cache)
{
    if (!cache)
        return;
    clear_usage(cache);
    pthread_mutex_destroy(&cache->lock);
    free(cache->dir);
    free(cache);
}

const Worker__Usage *usage_cache_lock(struct usage_cache *cache)
{
    uint64_t now_ms = clock_steady_ms();

    pthread_mutex_lock(&cache->lock);
    if (cache->usage && now_ms < cache->measured_ms + MAX_AGE_MS)
        return cache->usage;
    clear_usage(cache);
    cache->usage = mem_new(Worker__Usage);
    worker__usage__init(cache->usage);
    usage_of_worker(cache->dir, cache->usage);
    cache->measured_ms = clock_steady_ms();
    return cache->usage;
}

void usage_cache_unlock(struct usage_cache *cache)
{
    pthread_mutex_unlock(&cache->lock);
}
