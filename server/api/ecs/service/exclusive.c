#include "server/api/ecs/service/exclusive.h"

#include <errno.h>

#include "proto/task/service_tags.h"
#include "server/api/ecs/service/apply.h"

static struct service_tags tags_of(const Ecs__CreateServiceRequest *spec)
{
    struct service_tags tags = {0};

    if (spec)
        (void)service_tags_read(spec->n_tags, spec->tags, &tags);
    return tags;
}

uint32_t exclusive_lease_ms(const Ecs__CreateServiceRequest *spec)
{
    const struct service_tags tags = tags_of(spec);

    if (!tags.exclusive)
        return 0;
    return tags.lease_ms ? tags.lease_ms : SERVICE_LEASE_DEFAULT_SECONDS * 1000;
}

static bool shifts_traffic(const Ecs__DeploymentConfiguration *configuration)
{
    return configuration && configuration->has_strategy &&
           configuration->strategy != ECS__DEPLOYMENT_STRATEGY__VALUE__ROLLING;
}

static const char *find_conflict(const Ecs__CreateServiceRequest *spec)
{
    const struct service_tags tags = tags_of(spec);

    if (!tags.exclusive)
        return tags.lease_ms ? "The tag cais:lease needs the tag cais:exclusive=on." : NULL;
    if (tags.lost_after_ms)
        return "The tag cais:exclusive cannot be combined with cais:lost-after: use cais:lease to "
               "set how long a silent worker's task is waited for.";
    if (daemon_requested(spec))
        return "The tag cais:exclusive needs the REPLICA scheduling strategy.";
    if (service_is_external(spec) || service_is_code_deploy(spec))
        return "The tag cais:exclusive needs the ECS deployment controller.";
    if (shifts_traffic(spec->deployment_configuration))
        return "The tag cais:exclusive needs the ROLLING deployment strategy, because the others "
               "run two revisions at once.";
    return NULL;
}

int exclusive_check(struct apply *a, const Ecs__CreateServiceRequest *spec)
{
    const char *conflict = find_conflict(spec);

    return conflict ? apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "%s", conflict)
                    : 0;
}

int exclusive_check_tagged(struct apply *a, const State__Service *service)
{
    State__Service *before;
    bool was_exclusive;
    uint64_t live;
    int r = exclusive_check(a, service->spec);

    if (r != 0 || exclusive_lease_ms(service->spec) == 0)
        return out_up(r);
    r = table_service(a->txn, service->seq, &before);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    was_exclusive = exclusive_lease_ms(before->spec) != 0;
    state__service__free_unpacked(before, NULL);
    r = service_live_tasks(a, service->seq, &live);
    if (r < 0 || was_exclusive || (live == 0 && service->shifting_deployment_seq == 0))
        return err_up(r);
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                        "The tag cais:exclusive cannot be switched on while the service has tasks "
                        "or shifts traffic, because running tasks have no lease. Scale it to 0, "
                        "wait until its tasks have stopped, and then add the tag.");
}

int exclusive_vacancies(struct apply *a, const State__Service *service, size_t *out)
{
    uint64_t live;
    int r;

    *out = SIZE_MAX;
    if (exclusive_lease_ms(service->spec) == 0)
        return 0;
    r = service_live_tasks(a, service->seq, &live);
    if (r < 0)
        return err_up(r);
    *out = live < service->desired_count ? service->desired_count - live : 0;
    return 0;
}
