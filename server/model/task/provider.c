#include "server/model/task/provider.h"

#include <string.h>

#include "server/base/mem.h"
#include "server/model/arn/arn.h"

struct strategy strategy_choose(struct strategy requested, bool has_launch_type,
                                const State__Cluster *cluster)
{
    if (requested.count > 0 || has_launch_type)
        return requested;
    return (struct strategy){cluster->n_default_strategy, cluster->default_strategy};
}

bool service_is_fargate(const Ecs__CreateServiceRequest *spec)
{
    if (!spec)
        return false;
    /* A strategy never mixes Fargate with other providers. */
    if (spec->n_capacity_provider_strategy > 0)
        return provider_is_fargate(spec->capacity_provider_strategy[0]->capacity_provider);
    return spec->has_launch_type && spec->launch_type == ECS__LAUNCH_TYPE__VALUE__FARGATE;
}

bool provider_is_fargate(const char *name)
{
    return strcmp(name, PROVIDER_FARGATE) == 0 || strcmp(name, PROVIDER_SPOT) == 0;
}

const char *provider_pool(const Ecs__CreateCapacityProviderRequest *spec)
{
    const Ecs__AutoScalingGroupProvider *group = spec ? spec->auto_scaling_group_provider : NULL;
    const char *arn = group && group->auto_scaling_group_arn ? group->auto_scaling_group_arn : "";
    const char *slash = strrchr(arn, '/');

    return slash ? slash + 1 : arn;
}

char *provider_arn(const State__Settings *settings, const char *name)
{
    return mem_format("arn:aws:ecs:%s:%s:capacity-provider/%s", settings->region, settings->account,
                      name);
}

int provider_parse(const char *text, char **out)
{
    static const char kind[] = ":capacity-provider/";
    const char *name = text;

    if (strncmp(text, "arn:", 4) == 0) {
        name = strstr(text, kind);
        if (!name)
            return PROVIDER_MALFORMED;
        name += strlen(kind);
    }
    if (!name_is_valid(name))
        return PROVIDER_MALFORMED;
    *out = mem_string(name);
    return 0;
}
