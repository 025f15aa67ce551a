#include "scheduler/service/bake.h"

bool bake_goes_on(struct view *view, struct deployment *deployment, uint64_t now_ms)
{
    if (deployment->rollout != DEPLOY_GOING || deployment->bake_ms == 0)
        return false;
    if (deployment->baked_ms == 0)
        deployment->baked_ms = now_ms + deployment->bake_ms;
    if (now_ms >= deployment->baked_ms)
        return false;
    work_queue_add_at(view, deployment->service, deployment->baked_ms);
    return true;
}
