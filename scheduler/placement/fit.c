#include "scheduler/placement/fit.h"

#include "scheduler/placement/filter.h"
#include "scheduler/service/daemon.h"

/* `sum` has the CPU and memory of the services that were checked before. */
static struct fit_result fit_service(const struct view *view, struct service *service,
                                     const struct worker *worker, struct need *sum)
{
    struct place_group group = place_group_of(service->primary, 0, 1);
    struct fit_result result = {.service = service->name};
    struct need need = *group.need;

    need.cpu = sum->cpu += need.cpu;
    need.memory = sum->memory += need.memory;
    group.volumes.count = 0; /* The job replaces an old copy, or is refused for it. */
    group.need = &need;
    result.reason = filter_named_worker(view, &group, &service->shares, worker);
    if (result.reason == PLACE_RESOURCES)
        result.missing = filter_missing_resource(view, worker, &need);
    if (result.reason == PLACE_ATTRIBUTE)
        result.missing = expression_text(group.rules->platform);
    return result;
}

struct fit_result fit_services(const struct view *view, const uint64_t *service_seqs, size_t count,
                               uint64_t worker_seq)
{
    const struct worker *worker = seqmap_get(&view->workers, worker_seq);
    struct fit_result result = {.reason = PLACE_OK};
    struct need sum = {0};

    for (size_t i = 0; worker && worker->known && i < count && result.reason == PLACE_OK; i++) {
        struct service *service = seqmap_get(&view->services, service_seqs[i]);

        /* A daemon's tasks do not follow their volumes. */
        if (service && service->known && service->primary && !service_is_daemon(service))
            result = fit_service(view, service, worker, &sum);
    }
    return result;
}

static bool may_move_to(const struct view *view, const struct service *service,
                        const struct worker *worker)
{
    return service->known && service->status == VIEW_SERVICE_ACTIVE && service->primary &&
           service->cluster == worker->cluster && !service_is_daemon(service) &&
           filter_is_eligible(view, service, worker);
}

void fit_candidates(const struct view *view, uint64_t worker_seq,
                    void (*each)(void *context, const struct fit_candidate *candidate),
                    void *context)
{
    const struct worker *worker = seqmap_get(&view->workers, worker_seq);
    const struct service *service;

    if (!worker || !worker->known)
        return;
    for (size_t at = 0; (service = seqmap_next(&view->services, &at));) {
        if (!may_move_to(view, service, worker))
            continue;
        list_each (link, &service->deployments) {
            const struct deployment *deployment = list_entry(link, struct deployment, link);

            if (deployment->count[VIEW_TASK_RUNNING] + deployment->leaving_count[VIEW_TASK_RUNNING])
                each(context,
                     &(struct fit_candidate){service->seq, deployment->seq, service->name});
        }
    }
}
