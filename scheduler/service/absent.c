#include "scheduler/service/absent.h"

#include <sys/param.h>

#include "scheduler/service/daemon.h"
#include "scheduler/service/event_text.h"
#include "scheduler/view/in_flight.h"
#include "server/base/mem.h"

static bool is_needed(const struct deployment *deployment)
{
    const struct service *service = deployment->service;
    const struct deployment *primary = service->primary;

    if (service->status != VIEW_SERVICE_ACTIVE)
        return false;
    if (service->independent)
        return deployment->desired_count > 0;
    if (primary && deployment != primary)
        return primary->count[VIEW_TASK_RUNNING] - primary->unproven < service->desired_count;
    return service->desired_count > 0 || service_is_daemon(service);
}

static void stop_absent(struct view *view, const struct deployment *deployment, struct plan *plan)
{
    struct service *service = deployment->service;
    struct plan_item *item =
        plan_add(plan, PLAN_STOP, service->seq, flight_begin(view, service, NULL)->token);

    item->reason = event_scaling(deployment->id ? deployment->id : "");
    item->seqs = mem_new_array(uint64_t, PLAN_TASKS_MAX);
    list_each (link, &deployment->tasks) {
        const struct task *task = list_entry(link, struct task, link);

        if (task->absent && item->count < PLAN_TASKS_MAX)
            item->seqs[item->count++] = task->seq;
    }
}

bool absent_stop_unneeded(struct view *view, struct service *service, struct plan *plan)
{
    list_each (link, &service->deployments) {
        const struct deployment *deployment = list_entry(link, struct deployment, link);

        if (deployment->absent > 0 && !is_needed(deployment)) {
            stop_absent(view, deployment, plan);
            return true;
        }
    }
    return false;
}

uint32_t absent_count_returning(const struct service *service)
{
    uint32_t count = 0;

    list_each (link, &service->deployments) {
        const struct deployment *deployment = list_entry(link, struct deployment, link);

        if (deployment->absent == 0)
            continue;
        list_each (at, &deployment->tasks) {
            const struct task *task = list_entry(at, struct task, link);

            count += task->absent && task->worker->connected;
        }
    }
    return count;
}

uint32_t absent_count_spares(const struct deployment *deployment, uint32_t desired_count)
{
    uint32_t running = deployment->count[VIEW_TASK_RUNNING], count = 0;

    if (!deployment->service->has_returned || running <= desired_count)
        return 0;
    list_each (link, &deployment->tasks) {
        const struct task *task = list_entry(link, struct task, link);

        count += task->phase == VIEW_TASK_RUNNING && task->healthy && task->worker->flapping &&
                 !task_leaves(task);
    }
    return MIN(count, running - desired_count);
}

/* A task without health checks gets traffic before it counts as healthy. */
static bool serves(const struct task *task)
{
    return task->phase == VIEW_TASK_RUNNING && task->healthy_ms != VIEW_NEVER &&
           !task->worker->flapping;
}

/* A replacement that is still starting is of use only if the wait is long. */
uint32_t absent_choose_surplus(struct stop_candidate *tasks, size_t count, uint32_t surplus)
{
    uint32_t unready = 0, chosen = 0;
    bool is_wait_long = false;

    shrink_order_by_tag(STOP_FIRST_NEWEST, tasks, count);
    for (size_t i = surplus; i < count; i++) {
        unready += !serves(tasks[i].task);
        is_wait_long |= tasks[i].task->worker->flapping;
    }
    for (size_t i = 0; i < surplus && i < count; i++) {
        if (unready > 0 && (is_wait_long || serves(tasks[i].task)))
            unready--;
        else
            tasks[chosen++] = tasks[i];
    }
    return chosen;
}
