#include "server/api/ecs/service/exclusive.h"

#include "proto/task/service_tags.h"
#include "server/api/ecs/service/apply.h"

uint32_t exclusive_lease_ms(const Ecs__CreateServiceRequest *spec)
{
    const struct service_tags tags = service_tags_of(spec);

    if (!tags.exclusive)
        return 0;
    return tags.lease_ms ? tags.lease_ms : SERVICE_LEASE_DEFAULT_SECONDS * 1000;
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
