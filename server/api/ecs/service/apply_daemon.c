/* Checks and defaults of services whose scheduling strategy is DAEMON. */
#include <errno.h>

#include "server/api/ecs/service/apply.h"

static int invalid(struct apply *a, const char *text)
{
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "%s", text);
}

int daemon_check(struct apply *a, bool has_desired_count, size_t strategies,
                 const Ecs__DeploymentConfiguration *configuration)
{
    if (has_desired_count)
        return invalid(a, "The daemon scheduling strategy does not support a desired count for "
                          "services. Remove the desired count value and try again");
    if (strategies > 0)
        return invalid(a, "The daemon scheduling strategy does not support placement strategies. "
                          "Remove the placement strategy and try again");
    if (configuration && configuration->has_maximum_percent &&
        configuration->maximum_percent != 100)
        return invalid(a, "The daemon scheduling strategy does not support a maximumPercent other "
                          "than 100.");
    if (configuration && configuration->has_strategy &&
        configuration->strategy != ECS__DEPLOYMENT_STRATEGY__VALUE__ROLLING)
        return invalid(a, "The daemon scheduling strategy supports the deployment strategy ROLLING "
                          "only.");
    return 0;
}

int daemon_defaults(struct apply *a, State__Service *service)
{
    struct loaded *count;
    int r = load_cluster_count(a, service->cluster_seq, &count);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    service->minimum_healthy_percent = 0;
    service->maximum_percent = 100;
    service->desired_count = count->count->workers;
    return 0;
}
