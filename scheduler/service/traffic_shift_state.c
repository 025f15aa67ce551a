#include "scheduler/service/traffic_shift_state.h"

static uint32_t tasks_left(const struct deployment *deployment)
{
    uint32_t left = 0;

    for (int phase = 0; phase < VIEW_TASK_STOPPED; phase++)
        left += deployment->count[phase] + deployment->leaving_count[phase];
    return left;
}

/* Leaving tasks count, because they serve until they are replaced. */
static struct shift_revision revision_of(const struct deployment *deployment)
{
    if (!deployment)
        return (struct shift_revision){0};
    return (struct shift_revision){
        .healthy = deployment->count[VIEW_TASK_RUNNING] - deployment->unproven +
                   deployment->leaving_count[VIEW_TASK_RUNNING] - deployment->leaving_unproven,
        .left = tasks_left(deployment),
    };
}

static uint32_t others_left(struct service *service)
{
    uint32_t left = 0;

    list_each (link, &service->deployments) {
        const struct deployment *deployment = list_entry(link, struct deployment, link);

        if (deployment->seq != service->shift->blue_seq &&
            deployment->seq != service->shift->green_seq)
            left += tasks_left(deployment);
    }
    return left;
}

void shifting_decide(struct service *service, uint64_t now_ms, struct shift_next *out)
{
    const struct view_shift *shift = service->shift;
    struct shift_now now = {
        .now_ms = now_ms,
        .config = shift->config,
        .at = shift->at,
        .desired_count = service->desired_count,
        .blue = revision_of(view_deployment(service, shift->blue_seq)),
        .green = revision_of(view_deployment(service, shift->green_seq)),
        .others_left = others_left(service),
        .first = shift->blue_seq == 0,
        .give_up = shift->give_up,
        .held_until_ms = shift->held_until_ms,
        .hooks = shift->hooks,
        .hook_count = shift->hook_count,
    };

    shift_decide(&now, out);
}
