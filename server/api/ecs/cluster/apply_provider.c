/* CreateCapacityProvider, UpdateCapacityProvider, DeleteCapacityProvider,
 * PutClusterCapacityProviders. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/limits/ecs.h"
#include "proto/limits/names.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/apply_shared.h"
#include "server/api/ecs/cluster/capacity_strategy.h"
#include "server/api/ecs/references.h"
#include "server/api/ecs/tables.h"
#include "server/api/ecs/task/layout/records.h"
#include "server/api/kit/peek.h"
#include "server/api/kit/tables_write.h"
#include "server/api/state/tables_write.h"
#include "server/base/mem.h"
#include "server/model/task/provider.h"
#include "server/model/task/task_phase.h"

static int invalid(struct apply *a, const char *text)
{
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "%s", text);
}

static int in_use(struct apply *a)
{
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_IN_USE,
                        "The specified capacity provider is in use and cannot be removed.");
}

/* ---- finding a provider */

/* Load the ACTIVE provider with this name or ARN. The caller frees *out. */
static int find_provider(struct apply *a, const char *text, State__CapacityProvider **out)
{
    scope(capacity_provider_record_free) State__CapacityProvider *provider = NULL;
    char *name = NULL;
    int r = text ? provider_parse(text, &name) : PROVIDER_MALFORMED;

    if (r == 0 && provider_is_fargate(name)) {
        free(name);
        return invalid(a, "The specified capacity provider is reserved and cannot be changed or "
                          "deleted.");
    }
    if (r == 0)
        r = table_get(a->txn, &capacity_provider_table, key_text(name), &provider);
    free(name);
    if (r < 0)
        return err_up(r);
    if (r > 0 || !provider->active)
        return invalid(a, "The specified capacity provider does not exist. Specify a valid name "
                          "or ARN and try again.");
    *out = steal(provider);
    return 0;
}

static int put_provider(struct apply *a, const State__CapacityProvider *provider)
{
    apply_result_name(a, provider->name);
    return err_up(table_put(a->txn, &capacity_provider_table, provider));
}

/* ---- CreateCapacityProvider */

/* Remove the record of the oldest deleted provider. Return TABLE_ABSENT if none can be removed. */
static int forget_deleted_provider(struct apply *a)
{
    scope(scan_fini) struct scan scan = scan_all(a->txn, &capacity_provider_table);
    scope(capacity_provider_record_free) State__CapacityProvider *oldest = NULL;
    const State__CapacityProvider *provider;

    if (apply_is_before(a, LEVEL_FORGOTTEN_PROVIDERS))
        return TABLE_ABSENT;
    while (scan_next(&scan, &provider)) {
        if (!provider->active && (!oldest || provider->created_ms < oldest->created_ms)) {
            capacity_provider_record_free(oldest);
            oldest = scan_take(&scan);
        }
    }
    if (scan.error < 0)
        return err_up(scan.error);
    return oldest ? err_up(table_del(a->txn, &capacity_provider_table, oldest)) : TABLE_ABSENT;
}

/* Refuse a name or pool that another provider uses, and make space for a new record. */
static int admit_provider(struct apply *a, const Ecs__CreateCapacityProviderRequest *request)
{
    scope(capacity_provider_record_free) State__CapacityProvider *existing = NULL;
    scope(scan_fini) struct scan scan = scan_all(a->txn, &capacity_provider_table);
    State__CapacityProvider *other;
    size_t count = 0;
    int r = table_get(a->txn, &capacity_provider_table, key_text(request->name), &existing);

    if (r < 0)
        return err_up(r);
    if (existing && existing->active)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_CLIENT,
                            "The specified capacity provider already exists. To change the "
                            "configuration of an existing capacity provider, update the capacity "
                            "provider.");
    while (scan_next(&scan, &other) &&
           !(other->active && strcmp(provider_pool(other->spec), provider_pool(request)) == 0))
        count++;
    if (scan.error < 0)
        return err_up(scan.error);
    if (other)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_CLIENT,
                            "The specified Auto Scaling group ARN is already being used by another "
                            "capacity provider. Specify a unique Auto Scaling group ARN and try "
                            "again.");
    r = !existing && count >= LIMIT_PROVIDERS_ALL ? forget_deleted_provider(a) : 0;
    if (r == TABLE_ABSENT)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
                            "There are too many capacity providers, deleted ones included.");
    return err_up(r);
}

int apply_create_capacity_provider(struct apply *a, const void *message)
{
    const Command__CreateCapacityProvider *body = message;
    State__CapacityProvider provider = STATE__CAPACITY_PROVIDER__INIT;
    Ecs__CreateCapacityProviderRequest *request = body->request;
    int r;

    if (!request || !request->name || !*provider_pool(request) ||
        strnlen(request->name, LIMIT_NAME_CHARS + 1) > LIMIT_NAME_CHARS || !*request->name)
        return invalid(a, "A capacity provider must have a name and an Auto Scaling group.");
    r = admit_provider(a, request);
    if (r != 0)
        return out_up(r);
    provider.name = request->name;
    provider.active = true;
    provider.created_ms = a->now_ms;
    provider.spec = request;
    return err_up(put_provider(a, &provider));
}

/* ---- UpdateCapacityProvider */

#define OVERLAY(member)                                                                            \
    do {                                                                                           \
        if (from->has_##member) {                                                                  \
            to->has_##member = true;                                                               \
            to->member = from->member;                                                             \
        }                                                                                          \
    } while (0)

static void overlay_scaling(Ecs__ManagedScaling *to, const Ecs__ManagedScaling *from)
{
    OVERLAY(status);
    OVERLAY(target_capacity);
    OVERLAY(minimum_scaling_step_size);
    OVERLAY(maximum_scaling_step_size);
    OVERLAY(instance_warmup_period);
}

static void overlay_group(Ecs__AutoScalingGroupProvider *to,
                          const Ecs__AutoScalingGroupProviderUpdate *from)
{
    OVERLAY(managed_termination_protection);
    OVERLAY(managed_draining);
    if (!from->managed_scaling)
        return;
    if (!to->managed_scaling) {
        to->managed_scaling = mem_new(Ecs__ManagedScaling);
        ecs__managed_scaling__init(to->managed_scaling);
    }
    overlay_scaling(to->managed_scaling, from->managed_scaling);
}

int apply_update_capacity_provider(struct apply *a, const void *message)
{
    const Command__UpdateCapacityProvider *body = message;
    scope(capacity_provider_record_free) State__CapacityProvider *provider = NULL;
    const Ecs__UpdateCapacityProviderRequest *request = body->request;
    int r;

    if (!request || !request->auto_scaling_group_provider)
        return invalid(a, "The request is missing.");
    r = find_provider(a, request->name, &provider);
    if (r != 0)
        return out_up(r);
    if (!provider->spec || !provider->spec->auto_scaling_group_provider)
        return err_new(-EUCLEAN);
    overlay_group(provider->spec->auto_scaling_group_provider,
                  request->auto_scaling_group_provider);
    return err_up(put_provider(a, provider));
}

/* ---- DeleteCapacityProvider */

int apply_delete_capacity_provider(struct apply *a, const void *message)
{
    const Command__DeleteCapacityProvider *body = message;
    scope(capacity_provider_record_free) State__CapacityProvider *provider = NULL;
    uint64_t cluster_seq;
    int r = find_provider(a, body->request ? body->request->capacity_provider : NULL, &provider);

    if (r != 0)
        return out_up(r);
    r = references_first(a->txn, (struct reference){CLUSTER_HAS_PROVIDER, .id = provider->name},
                         &cluster_seq);
    if (r < 0)
        return err_up(r);
    if (cluster_seq)
        return in_use(a);
    provider->active = false;
    return err_up(put_provider(a, provider));
}

/* ---- PutClusterCapacityProviders */

struct usage_search {
    const char *name;
    uint64_t cluster_seq;
    bool found;
};

static int each_task(void *context, struct txn *txn, uint64_t seq)
{
    struct usage_search *search = context;
    uint64_t group_seq;
    int r = task_record_group(txn, seq, &group_seq);

    if (r == 0)
        r = table_peek_equals(txn, group_seq ? &task_group_table : &ecs_task_table,
                              group_seq ? group_seq : seq, "capacity_provider", search->name,
                              &search->found);
    return r < 0 ? err_up(r) : search->found;
}

/* Searches for the cluster's tasks on the workers of this pool. */
struct pool_walk {
    struct usage_search *search;
    const char *pool;
    table_each_seq each_task;
};

static int each_worker(void *context, struct txn *txn, uint64_t seq)
{
    struct pool_walk *walk = context;
    bool is_in_pool;
    int r =
        table_peek_equals(txn, &worker_table, seq, "capacity_provider", walk->pool, &is_in_pool);

    if (r == 0 && is_in_pool)
        r = table_tasks_of_worker(txn, seq, 0, walk->each_task, walk->search);
    return r < 0 ? err_up(r) : walk->search->found;
}

static int each_fargate_task(void *context, struct txn *txn, uint64_t seq)
{
    struct usage_search *search = context;
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    scope(task_record_free) State__Task *task = NULL;
    int r = table_task(txn, seq, &task);

    if (r == 0 && task->cluster_seq == search->cluster_seq &&
        strcmp(task->capacity_provider, search->name) == 0)
        r = table_task_status(txn, seq, &status);
    search->found = status && task_is_wanted(status);
    return r < 0 ? err_up(r) : search->found;
}

static int count_tasks(void *context, struct txn *txn, uint64_t seq)
{
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    int r = table_worker_usage(txn, seq, &usage);

    if (r == 0)
        *(size_t *)context += usage->running_tasks + usage->pending_tasks;
    return r < 0 ? err_up(r) : WALK_CONTINUE;
}

/* Fargate workers run tasks of every cluster. So search the cluster's tasks, or those of these
 * workers if they are fewer. */
static int find_fargate_task(struct apply *a, struct usage_search *search)
{
    scope(cluster_count_record_free) State__ClusterCount *count = NULL;
    struct pool_walk walk = {search, search->name, each_fargate_task};
    size_t in_pool = 0;
    int r = table_cluster_count(a->txn, search->cluster_seq, &count);

    if (r == 0)
        r = table_workers_containing(a->txn, walk.pool, count_tasks, &in_pool);
    if (r < 0)
        return err_up(r);
    if (apply_is_before(a, LEVEL_FARGATE_SEARCH) || !count ||
        in_pool >= count->running_tasks + count->pending_tasks)
        return err_up(
            table_tasks_of_cluster(a->txn, search->cluster_seq, false, 0, each_task, search));
    return in_pool == 0 ? 0
                        : err_up(table_workers_containing(a->txn, walk.pool, each_worker, &walk));
}

static int find_task_of_pool(struct apply *a, struct usage_search *search)
{
    scope(text_free) char *pool = NULL;
    bool may_have_workers = false;
    int r = table_provider_pool(a->txn, search->name, &pool);

    if (r == 0 && pool)
        r = table_contains_text(a->txn, &worker_table, pool, &may_have_workers);
    if (r == 0 && may_have_workers)
        r = table_workers(a->txn, search->cluster_seq, 0, each_worker,
                          &(struct pool_walk){search, pool, each_task});
    return err_up(r);
}

/* Refuse to remove a provider from the cluster while it is in use there. */
static int check_unused(struct apply *a, const State__Cluster *cluster, const char *name)
{
    struct usage_search search = {.name = name, .cluster_seq = cluster->seq};
    uint64_t service_seq = 0;
    int r = references_first(a->txn, (struct reference){SERVICE_USES_PROVIDER, name, cluster->seq},
                             &service_seq);

    if (r == 0 && !service_seq)
        r = provider_is_fargate(name) && !apply_is_before(a, LEVEL_SHARED_FARGATE)
                ? find_fargate_task(a, &search)
                : find_task_of_pool(a, &search);
    if (r < 0)
        return err_up(r);
    return service_seq || search.found ? in_use(a) : 0;
}

static int check_removed(struct apply *a, const State__Cluster *before, const State__Cluster *after)
{
    int r = 0;

    for (size_t i = 0; i < before->n_capacity_providers && r == 0; i++)
        if (!cluster_has_provider(after, before->capacity_providers[i]))
            r = check_unused(a, before, before->capacity_providers[i]);
    return out_up(r);
}

int apply_put_cluster_capacity_providers(struct apply *a, const void *message)
{
    const Command__PutClusterCapacityProviders *body = message;
    const Ecs__PutClusterCapacityProvidersRequest *request = body->request;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    State__Cluster after;
    int r;

    if (!request)
        return invalid(a, "The request is missing.");
    r = find_cluster(a, request->cluster, &cluster);
    if (r != 0)
        return out_up(r);
    after = *cluster;
    after.capacity_providers = request->capacity_providers;
    after.n_capacity_providers = request->n_capacity_providers;
    after.default_strategy = request->default_capacity_provider_strategy;
    after.n_default_strategy = request->n_default_capacity_provider_strategy;
    r = providers_check(a, &after);
    if (r == 0)
        r = check_removed(a, cluster, &after);
    if (r == 0)
        r = table_put_cluster(a->txn, &after);
    if (r != 0)
        return out_up(r);
    apply_changed(a, CHANGE_CLUSTER, cluster->seq);
    a->result->seq = cluster->seq;
    a->result->cluster_seq = cluster->seq;
    apply_result_name(a, cluster->name);
    return 0;
}
