#include "server/api/ecs/cluster/capacity_strategy.h"

#include <stdlib.h>
#include <string.h>

#include "proto/limits/ecs.h"
#include "server/api/ec2/interfaces/task_attachment.h"
#include "server/api/ecs/service/apply.h"
#include "server/model/task/fargate.h"
#include "server/model/task/provider.h"
#include "server/model/task/task_network.h"

static int invalid(struct apply *a, const char *text)
{
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "%s", text);
}

bool cluster_has_provider(const State__Cluster *cluster, const char *name)
{
    for (size_t i = 0; i < cluster->n_capacity_providers; i++)
        if (strcmp(cluster->capacity_providers[i], name) == 0)
            return true;
    return false;
}

int strategy_check(struct apply *a, const State__Cluster *cluster, struct strategy strategy)
{
    if (strategy.count > LIMIT_PROVIDERS)
        return invalid(a, "A capacity provider strategy cannot have more than 20 elements.");
    for (size_t i = 0; i < strategy.count; i++)
        if (!strategy.items[i]->capacity_provider ||
            !cluster_has_provider(cluster, strategy.items[i]->capacity_provider))
            return invalid(a, "The specified capacity provider strategy cannot contain a capacity "
                              "provider that is not associated with the cluster. Associate the "
                              "capacity provider with the cluster and try again.");
    return 0;
}

int strategy_check_usable(struct apply *a, struct strategy strategy)
{
    if (strategy.count < 2)
        return 0;
    for (size_t i = 0; i < strategy.count; i++)
        if (strategy.items[i]->weight > 0)
            return 0;
    if (apply_is_before(a, LEVEL_CHECKED_WEIGHTS))
        return 0;
    return invalid(a, "No capacity provider in the cluster's default strategy has a weight greater "
                      "than 0. Specify a launchType or a capacityProviderStrategy.");
}

int providers_check(struct apply *a, const State__Cluster *cluster)
{
    const struct strategy defaults = {cluster->n_default_strategy, cluster->default_strategy};

    if (cluster->n_capacity_providers > LIMIT_PROVIDERS)
        return invalid(a, "The maximum number of capacity providers per cluster has been "
                          "exceeded.");
    for (size_t i = 0; i < cluster->n_capacity_providers; i++) {
        char *pool = NULL;
        int r = table_provider_pool(a->txn, cluster->capacity_providers[i], &pool);

        if (r < 0)
            return err_up(r);
        if (!pool)
            return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                                "The specified capacity provider \"%.255s\" does not exist.",
                                cluster->capacity_providers[i]);
        free(pool);
    }
    return out_up(strategy_check(a, cluster, defaults));
}

int strategy_provider_of(struct txn *txn, struct strategy strategy, const char *pool,
                         const char **out)
{
    for (size_t i = 0; i < strategy.count; i++) {
        char *provider_pool_name = NULL;
        int r = table_provider_pool(txn, strategy.items[i]->capacity_provider, &provider_pool_name);
        bool matches = provider_pool_name && strcmp(provider_pool_name, pool) == 0;

        free(provider_pool_name);
        if (r < 0)
            return err_up(r);
        if (matches) {
            *out = strategy.items[i]->capacity_provider;
            return 0;
        }
    }
    return 0;
}

int service_choose_capacity(struct apply *a, const State__Cluster *cluster,
                            Ecs__CreateServiceRequest *request)
{
    const struct strategy requested = {request->n_capacity_provider_strategy,
                                       request->capacity_provider_strategy};

    if (daemon_requested(request) && requested.count > 0)
        return invalid(a, "Specifying a capacity provider strategy is not supported when you "
                          "create a service using the DAEMON scheduling strategy.");
    if (requested.count == 0 && !request->has_launch_type && !daemon_requested(request)) {
        request->n_capacity_provider_strategy = cluster->n_default_strategy;
        request->capacity_provider_strategy = cluster->default_strategy;
        return out_up(strategy_check_usable(a, strategy_choose(requested, false, cluster)));
    }
    return out_up(strategy_check(a, cluster, requested));
}

int capacity_check_definition(struct apply *a, struct strategy strategy, bool has_launch_type,
                              Ecs__LaunchType__Value launch_type,
                              const State__TaskDefinition *definition)
{
    const Ecs__RegisterTaskDefinitionRequest *spec = definition->spec;
    bool is_fargate = has_launch_type && launch_type == ECS__LAUNCH_TYPE__VALUE__FARGATE;

    /* Either all of a strategy's providers are Fargate providers, or none is. */
    if (strategy.count > 0)
        is_fargate = provider_is_fargate(strategy.items[0]->capacity_provider);
    if (is_fargate && !(spec && fargate_accepts(spec->cpu, spec->memory)))
        return invalid(a, "Task definition does not support launch_type FARGATE.");
    return 0;
}

int network_check_definition(struct apply *a, const Ecs__NetworkConfiguration *network,
                             const State__TaskDefinition *definition)
{
    const char *error = definition->spec ? network_config_error(definition->spec, network) : NULL;

    return error ? invalid(a, error) : out_up(attachment_check(a, network));
}
