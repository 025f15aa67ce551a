#include "scheduler/service/tied.h"

#include "scheduler/service/event_text.h"
#include "scheduler/view/in_flight.h"
#include "server/base/mem.h"

/* The caller frees the result's items. */
static struct volume_set volumes_of(const struct view *view, const struct task *task)
{
    struct volume_set set = task->deployment->volumes;

    if (task->member)
        return volumes_of_member(view, task->deployment, task->member - 1);
    set.items = mem_copy(set.items, set.count * sizeof *set.items);
    return set;
}

static void add_wait(const struct view *view, const struct task *task, enum view_wait_reason reason,
                     struct waits *waits)
{
    scope(volume_set_fini) struct volume_set volumes = volumes_of(view, task);
    const struct volume *first = volumes_on_workers(&volumes);
    bool is_held = first && volumes.tying > 0 && task->deployment->policy == VOLUMES_HOLD;

    waits_add(waits, (struct view_wait){reason, task->worker->seq, task->member,
                                        is_held ? first->name : ""});
}

void tied_add_waits(const struct view *view, const struct service *service, struct waits *waits)
{
    list_each (link, &service->deployments) {
        const struct deployment *deployment = list_entry(link, struct deployment, link);
        bool holds = deployment->policy == VOLUMES_HOLD;

        if (!holds && !service->tags.members)
            continue;
        list_each (at, &deployment->tasks) {
            const struct task *task = list_entry(at, struct task, link);

            if (!task->worker->connected && !task->absent)
                add_wait(view, task, VIEW_WAIT_LOST, waits);
            else if (holds && task->worker->leaving && task->phase != VIEW_TASK_STOPPING)
                add_wait(view, task, VIEW_WAIT_DRAINING, waits);
        }
    }
}

static void stop_tasks(struct view *view, const struct deployment *deployment,
                       const struct volume *locked, struct plan *plan)
{
    struct plan_item *item = NULL;

    list_each (link, &deployment->tasks) {
        const struct task *task = list_entry(link, struct task, link);

        if (task->phase == VIEW_TASK_STOPPING || (item && item->count == PLAN_TASKS_MAX))
            continue;
        if (!item) {
            item = plan_add(plan, PLAN_STOP, deployment->service->seq,
                            flight_begin(view, deployment->service, NULL)->token);
            item->seqs = mem_new_array(uint64_t, PLAN_TASKS_MAX);
            item->reason = event_locked(locked->name);
        }
        item->seqs[item->count++] = task->seq;
    }
}

bool tied_stop_for_lock(struct view *view, struct service *service, struct plan *plan,
                        struct waits *waits)
{
    bool is_locked = false;

    list_each (link, &service->deployments) {
        const struct deployment *deployment = list_entry(link, struct deployment, link);
        const struct volume *locked = volumes_locked(&deployment->volumes);

        if (!locked || service->tags.members || service->desired_count == 0)
            continue;
        stop_tasks(view, deployment, locked, plan);
        waits_add(waits, (struct view_wait){VIEW_WAIT_LOCKED, .volume = locked->name});
        is_locked = true;
    }
    return is_locked;
}

bool tied_outlasts_loss(const struct view *view, const struct task *task)
{
    const struct deployment *deployment = task->deployment;

    if (!deployment || (!task->member && deployment->policy != VOLUMES_HOLD))
        return false;
    if (task->phase != VIEW_TASK_STOPPING)
        return true;
    if (!task->member || task->worker->emptying == VIEW_DEREGISTERED)
        return false;
    scope(volume_set_fini) struct volume_set volumes = volumes_of(view, task);

    for (size_t i = 0; i < volumes.tying; i++)
        if (volumes.items[i]->lock == VIEW_RESTORING)
            return false;
    return true;
}
