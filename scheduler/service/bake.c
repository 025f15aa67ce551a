#include "scheduler/service/bake.h"

bool bake_is_pending(struct view *view, struct deployment *deployment, uint64_t now_ms)
{
    if (deployment->rollout != DEPLOY_IN_PROGRESS || deployment->bake_ms == 0)
        return false;
    if (deployment->bake_end_ms == 0)
        deployment->bake_end_ms = now_ms + deployment->bake_ms;
    if (now_ms >= deployment->bake_end_ms)
        return false;
    work_queue_add_at(view, deployment->service, deployment->bake_end_ms);
    return true;
}
