#include "scheduler/schedule.h"

#include "scheduler/service/evict.h"
#include "scheduler/service/reconcile.h"
#include "scheduler/view/silent_workers.h"
#include "scheduler/view/view_internal.h"

void schedule(struct view *view, uint64_t now_ms, uint32_t budget, struct plan *out)
{
    uint64_t empty_ms = evict_tasks(view, now_ms, out);
    uint64_t silent_ms = silent_workers(view, now_ms, out);
    uint64_t spent = 0;

    work_queue_wake(view, now_ms);
    do {
        struct service *service = work_queue_take(view);

        if (!service)
            break;
        spent += reconcile(view, service, now_ms, out);
    } while (spent < budget);
    out->next_wakeup_ms = view->work_queue.queued ? now_ms : work_queue_wakeup_ms(view);
    if (empty_ms < out->next_wakeup_ms)
        out->next_wakeup_ms = empty_ms;
    if (silent_ms < out->next_wakeup_ms)
        out->next_wakeup_ms = silent_ms;
}

void schedule_on_clock_set_back(struct view *view)
{
    struct service *service;

    for (size_t at = 0; (service = seqmap_next(&view->services, &at));)
        service->hold_until_ms = 0;
    view->emptying_hold_until_ms = 0;
    silent_reset(view);
    work_queue_wake(view, PLAN_NEVER);
}
