#include "server/manager/planning/reservations.h"

#include <stdio.h>
#include <stdlib.h>

#include "proto/limits/ecs.h"
#include "server/api/ecs/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/manager/planning/planning.h"
#include "server/model/task/provider.h"
#include "server/services/autoscaling/api/tables.h"

enum { EVERY_MS = 15 * 1000 };

struct pool_list {
    struct planning *planning;
    struct managed_pool *pools;
    size_t count;
};

static bool is_managed(const State__CapacityProvider *provider)
{
    const Ecs__AutoScalingGroupProvider *group =
        provider->spec ? provider->spec->auto_scaling_group_provider : NULL;
    const Ecs__ManagedScaling *scaling = group ? group->managed_scaling : NULL;

    return provider->active && scaling && scaling->has_status &&
           scaling->status == ECS__MANAGED_SCALING_STATUS__VALUE__ENABLED;
}

static uint32_t positive_or(int32_t given, uint32_t otherwise)
{
    return given > 0 ? (uint32_t)given : otherwise;
}

static struct pool_rules rules_of(const Ecs__AutoScalingGroupProvider *group)
{
    const Ecs__ManagedScaling *scaling = group->managed_scaling;
    uint64_t warmup_s = scaling->has_instance_warmup_period
                            ? positive_or(scaling->instance_warmup_period, 0)
                            : PROVIDER_WARMUP_S;

    return (struct pool_rules){
        .target_percent = positive_or(scaling->target_capacity, 100),
        .min_step = positive_or(scaling->minimum_scaling_step_size, 1),
        .max_step = positive_or(scaling->maximum_scaling_step_size, LIMIT_SCALING_STEP),
        .warmup_ms = warmup_s * 1000,
        .drains = !group->has_managed_draining ||
                  group->managed_draining == ECS__MANAGED_DRAINING__VALUE__ENABLED,
    };
}

static int add_managed(struct pool_list *pool_list, const State__Cluster *cluster,
                       const State__CapacityProvider *provider)
{
    const Ecs__AutoScalingGroupProvider *group = provider->spec->auto_scaling_group_provider;
    struct managed_pool *pool;
    scope(asg_free) Fleet__Group *record = NULL;
    int r = table_get(pool_list->planning->turn->txn, &asg_table,
                      key_text(provider_pool(provider->spec)), &record);

    pool_list->pools = mem_resize(pool_list->pools, pool_list->count + 1, sizeof *pool_list->pools);
    pool = &pool_list->pools[pool_list->count++];
    pool->cluster_seq = cluster->seq;
    snprintf(pool->cluster, sizeof pool->cluster, "%s", cluster->name);
    snprintf(pool->provider, sizeof pool->provider, "%s", provider->name);
    snprintf(pool->name, sizeof pool->name, "%s", provider_pool(provider->spec));
    pool->rules = rules_of(group);
    pool->manages_protection = group->has_managed_termination_protection &&
                               group->managed_termination_protection ==
                                   ECS__MANAGED_TERMINATION_PROTECTION__VALUE__ENABLED;
    reservation_of(pool_list->planning->turn->view, cluster->seq, pool->name, &pool->reservation);
    pool->has_group = r == 0 || provider->had_group;
    pool->resized_ms = record ? record->resized_ms : 0;
    return r < 0 ? err_up(r) : 0;
}

static int add(struct pool_list *pool_list, const State__Cluster *cluster, const char *name)
{
    State__CapacityProvider *provider;
    int r = table_get(pool_list->planning->turn->txn, &capacity_provider_table, key_text(name),
                      &provider);

    if (r != 0)
        return r > 0 ? 0 : err_up(r); /* Fargate's providers have no record. */
    if (is_managed(provider))
        r = add_managed(pool_list, cluster, provider);
    state__capacity_provider__free_unpacked(provider, NULL);
    return err_up(r);
}

static int each_cluster(void *context, const State__Cluster *cluster)
{
    int r = 0;

    if (cluster->status != STATE__CLUSTER_STATUS__CLUSTER_ACTIVE)
        return 0;
    for (size_t i = 0; i < cluster->n_capacity_providers && r == 0; i++)
        r = add(context, cluster, cluster->capacity_providers[i]);
    return err_up(r);
}

/* Clusters are read only if some provider has managed scaling. */
static int find_pools(struct pool_list *pool_list)
{
    scope(scan_fini) struct scan scan =
        scan_all(pool_list->planning->turn->txn, &capacity_provider_table);
    State__CapacityProvider *provider;

    while (scan_next(&scan, &provider))
        if (is_managed(provider))
            return err_up(
                table_clusters(pool_list->planning->turn->txn, 0, each_cluster, pool_list));
    return err_up(scan.error);
}

/* Takes ownership of `pools`. */
static void publish(struct planning *planning, struct managed_pool *pools, size_t count)
{
    struct managed_pool *old = planning->pools;

    pthread_mutex_lock(&planning->pools_lock);
    planning->pools = pools;
    planning->pool_count = count;
    pthread_mutex_unlock(&planning->pools_lock);
    free(old);
}

int reservations_turn(struct planning *planning)
{
    struct pool_list pool_list = {.planning = planning};
    unsigned every_ms = planning->config->reservations_ms;
    int r;

    if (planning->turn->now_ms < planning->reservations_at_ms)
        return 0;
    planning->reservations_at_ms = planning->turn->now_ms + (every_ms ? every_ms : EVERY_MS);
    r = find_pools(&pool_list);
    publish(planning, pool_list.pools, pool_list.count);
    return err_up(r);
}

void reservations_forget(struct planning *planning)
{
    planning->reservations_at_ms = 0;
    publish(planning, NULL, 0);
}

bool reservations_get(struct planning *planning, size_t index, struct managed_pool *out)
{
    bool exists;

    pthread_mutex_lock(&planning->pools_lock);
    exists = index < planning->pool_count;
    if (exists)
        *out = planning->pools[index];
    pthread_mutex_unlock(&planning->pools_lock);
    return exists;
}

void reservations_print(struct planning *planning, struct buffer *out)
{
    pthread_mutex_lock(&planning->pools_lock);
    for (size_t i = 0; i < planning->pool_count; i++) {
        const struct managed_pool *pool = &planning->pools[i];

        buffer_append_format(
            out, "cais_capacity_provider_reservation{cluster=\"%s\",capacity_provider=\"%s\"} %g\n",
            pool->cluster, pool->provider, reservation_percent(&pool->reservation));
    }
    pthread_mutex_unlock(&planning->pools_lock);
}
