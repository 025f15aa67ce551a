#include "server/api/ecs/deployment/shift_source.h"

#include "server/api/ecs/apply_shared.h"
#include "server/api/elbv2/listener/forward_share.h"

struct search {
    struct apply *a;
    uint64_t completed_seq;
    bool completed_runs;
    struct shift_source best;
    uint32_t best_running;
};

/* Deployments are visited oldest first. In a tie the older one wins, since it has served longer. */
static int each_deployment(void *context, const State__Deployment *deployment)
{
    struct search *search = context;
    scope(service_revision_record_free) State__ServiceRevision *revision = NULL;
    const State__Shift *shift;
    struct loaded *record;
    bool has_rules;
    int r;

    if (deployment->seq == search->completed_seq)
        search->completed_runs = deployment->running_count > 0;
    if (deployment->seq <= search->completed_seq ||
        deployment->running_count <= search->best_running)
        return 0;
    r = table_service_revision(search->a->txn, deployment->service_seq, deployment->seq, &revision);
    if (r != 0) /* A deployment that predates revision records cannot be rolled back to. */
        return r > 0 ? 0 : err_up(r);
    r = load_service_deployment(search->a, deployment->service_seq, deployment->seq, &record);
    if (r < 0)
        return err_up(r);
    shift = r == 0 ? record->service_deployment->shift : NULL;
    has_rules = shift && shift->n_rules > 0;
    if (has_rules && shift->production < SHARE_ALL)
        return 0;
    search->best = (struct shift_source){deployment->seq, has_rules};
    search->best_running = deployment->running_count;
    return 0;
}

int shift_source_find(struct apply *a, const State__Service *service, struct shift_source *out)
{
    const struct shift_source completed = {.seq = service->completed_deployment_seq};
    struct search search = {.a = a, .completed_seq = completed.seq, .best = completed};
    int r = 0;

    if (!apply_is_before(a, LEVEL_UNFINISHED_SOURCE))
        r = table_deployments(a->txn, service->seq, each_deployment, &search);
    *out = search.completed_runs ? completed : search.best;
    return err_up(r);
}
