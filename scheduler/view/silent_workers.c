#include "scheduler/view/silent_workers.h"

#include <stdlib.h>

#include "scheduler/service/tied.h"
#include "scheduler/view/in_flight.h"
#include "server/base/mem.h"
#include "server/model/task/service_tags.h"

static uint64_t due_ms(const struct task *task)
{
    uint64_t timeout_ms = task->deployment && !task->absent
                              ? task->deployment->service->tags.lost_after_ms
                              : task->worker->grace_ms;

    if (task->phase == VIEW_TASK_STOPPING && !task->absent)
        return 0;
    return timeout_ms == SERVICE_TAG_NEVER ? PLAN_NEVER : task->worker->silent_ms + timeout_ms;
}

static bool is_due(const struct view *view, const struct worker *worker, uint64_t now_ms)
{
    if (worker->grace_ms != 0 && worker->silent_ms > now_ms)
        return true; /* A clock was ahead, and apply corrects the time. */
    list_each (link, &worker->residents) {
        const struct task *task = list_entry(link, struct task, on_worker);

        if (due_ms(task) <= now_ms && !tied_outlasts_loss(view, task))
            return true;
    }
    return false;
}

/* The workers of one plan item. Each has a task, so the limit on tasks also bounds their number. */
struct batch {
    uint64_t seqs[PLAN_TASKS_MAX];
    size_t count, tasks;
};

static void add_worker(struct batch *batch, const struct worker *worker)
{
    batch->seqs[batch->count++] = worker->seq;
    list_each (link, &worker->residents)
        batch->tasks++;
}

static void lose(struct view *view, const struct batch *batch, struct plan *plan)
{
    struct plan_item *item = plan_add(plan, PLAN_LOSE, 0, flight_begin(view, NULL, NULL)->token);

    view->losing_token = item->token;
    item->seqs = mem_copy(batch->seqs, batch->count * sizeof *batch->seqs);
    item->count = batch->count;
}

uint64_t silent_workers(struct view *view, uint64_t now_ms, struct plan *plan)
{
    struct batch batch = {0};
    uint64_t next_ms = PLAN_NEVER;

    if (seqmap_get(&view->flights, view->losing_token))
        return PLAN_NEVER; /* Its release calls the scheduler again. */
    list_each (link, &view->silent) {
        struct worker *worker = list_entry(link, struct worker, silent_link);

        if (list_is_empty(&worker->residents)) {
            list_remove(link);
            continue;
        }
        if (worker->silent_check_ms == 0) {
            worker->silent_check_ms = now_ms + SILENT_GRACE_MS;
        } else if (now_ms >= worker->silent_check_ms && batch.tasks < PLAN_TASKS_MAX) {
            worker->silent_check_ms = now_ms + SILENT_CHECK_MS;
            if (is_due(view, worker, now_ms))
                add_worker(&batch, worker);
        }
        if (worker->silent_check_ms < next_ms)
            next_ms = worker->silent_check_ms;
    }
    if (batch.count == 0)
        return next_ms;
    lose(view, &batch, plan);
    return PLAN_NEVER;
}

void silent_reset(struct view *view)
{
    list_each (link, &view->silent)
        list_entry(link, struct worker, silent_link)->silent_check_ms = 0;
}
