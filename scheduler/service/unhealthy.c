#include "scheduler/service/unhealthy.h"

#include <stdlib.h>

#include "scheduler/service/event_text.h"
#include "scheduler/view/in_flight.h"
#include "server/base/mem.h"

enum { REPLACED_SHARE = 10 }; /* Replace one in this many tasks at a time. */

static uint32_t min(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

static uint32_t max(uint32_t a, uint32_t b)
{
    return a > b ? a : b;
}

void unhealthy_decide(const struct unhealthy_now *now, struct unhealthy_next *out)
{
    uint32_t batch_size = max(now->desired_count / REPLACED_SHARE, 1);
    uint32_t surplus = now->count - min(now->count, now->desired_count);

    *out = (struct unhealthy_next){0};
    if (now->undecided > 0)
        return;
    if (now->replaced > 0)
        out->stop = now->starts ? 0 : min(now->replaced, max(surplus, batch_size));
    else
        out->replace = min(now->unhealthy, batch_size);
}

/* ---- the tasks */

struct scan {
    struct unhealthy_now now;
    const struct task **tasks;     /* Tasks that need a replacement. */
    const struct task **replacing; /* Tasks that are being replaced. */
    uint64_t grace_ends_ms;        /* When the next grace period ends; VIEW_NEVER: none. */
};

static void scan_task(struct scan *scan, const struct task *task, uint64_t now_ms)
{
    uint64_t grace_ends_ms = task->started_ms + task->deployment->service->grace_ms;

    if (task->phase != VIEW_TASK_PENDING && task->phase != VIEW_TASK_RUNNING)
        return;
    scan->now.count++;
    if (task_leaves(task)) {
        if (task->unhealthy && !task->worker->leaving)
            scan->replacing[scan->now.replaced++] = task;
        return;
    }
    if (task->healthy)
        return;
    if (task->unhealthy && grace_ends_ms <= now_ms) {
        scan->tasks[scan->now.unhealthy++] = task;
        return;
    }
    scan->now.undecided++;
    if (task->unhealthy && grace_ends_ms < scan->grace_ends_ms)
        scan->grace_ends_ms = grace_ends_ms;
}

static int compare_age(const void *left, const void *right)
{
    const struct task *a = *(const struct task *const *)left;
    const struct task *b = *(const struct task *const *)right;

    return (a->seq > b->seq) - (a->seq < b->seq);
}

/* Oldest first, so that every task is handled eventually. */
static void add_item(struct view *view, const struct deployment *deployment, enum plan_kind kind,
                     const struct task **tasks, size_t all, size_t count, struct plan *plan)
{
    struct service *service = deployment->service;
    struct plan_item *item;

    if (count == 0)
        return;
    qsort(tasks, all, sizeof *tasks, compare_age);
    item = plan_add(plan, kind, service->seq, flight_begin(view, service, NULL)->token);
    item->count = min((uint32_t)count, PLAN_TASKS_MAX);
    item->seqs = mem_new_array(uint64_t, item->count);
    for (size_t i = 0; i < item->count; i++)
        item->seqs[i] = tasks[i]->seq;
    item->reason = kind == PLAN_STOP ? event_scaling(deployment->id) : mem_string("");
}

uint32_t unhealthy_replace(struct view *view, struct deployment *deployment, uint32_t desired_count,
                           bool starts, uint64_t now_ms, struct plan *plan)
{
    struct service *service = deployment->service;
    struct scan scan = {.grace_ends_ms = VIEW_NEVER};
    struct unhealthy_next next;
    uint32_t count = 0;

    if (deployment->unhealthy == 0 || deployment->rollout == DEPLOY_FAILED || service->flights > 0)
        return 0;
    scan.now.desired_count = desired_count;
    scan.now.starts = starts;
    scan.tasks = mem_new_array(const struct task *, deployment->unhealthy);
    scan.replacing = mem_new_array(const struct task *, deployment->unhealthy);
    list_each (at, &deployment->tasks) {
        scan_task(&scan, list_entry(at, struct task, link), now_ms);
        count++;
    }
    unhealthy_decide(&scan.now, &next);
    add_item(view, deployment, PLAN_MOVE, scan.tasks, scan.now.unhealthy, next.replace, plan);
    add_item(view, deployment, PLAN_STOP, scan.replacing, scan.now.replaced, next.stop, plan);
    if (scan.grace_ends_ms != VIEW_NEVER)
        work_queue_add_at(view, service, scan.grace_ends_ms);
    free(scan.tasks);
    free(scan.replacing);
    return count / 16 + next.replace + next.stop;
}
