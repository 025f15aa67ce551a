#include "scheduler/service/evict.h"

#include <stdlib.h>

#include "scheduler/service/event_text.h"
#include "scheduler/view/in_flight.h"
#include "server/base/mem.h"

/* The tasks to stop on all due workers. A service's tasks are stopped together, so that many
 * workers need no more commands than one. */
struct batch {
    const struct task **tasks;
    size_t count;
    size_t cap;
    uint64_t next_ms; /* When more are due. */
};

static const struct service *service_of(const struct task *task)
{
    return task->deployment ? task->deployment->service : NULL;
}

/* Return whether an earlier plan for the task's service, or for standalone tasks, is still waiting
 * to be applied. */
static bool in_flight(const struct view *view, const struct task *task)
{
    const struct service *service = service_of(task);

    return service ? service->flights > 0 : seqmap_get(&view->flights, view->emptying_token) != 0;
}

/* Return when the task may be stopped, which is later after a refused plan. */
static uint64_t hold_until_ms(const struct view *view, const struct task *task)
{
    return service_of(task) ? service_of(task)->hold_until_ms : view->emptying_hold_until_ms;
}

/* If not, note the time in the batch. */
static bool is_due(struct batch *batch, uint64_t at_ms, uint64_t now_ms)
{
    if (now_ms < at_ms && at_ms < batch->next_ms)
        batch->next_ms = at_ms;
    return now_ms >= at_ms;
}

static void add(struct batch *batch, const struct task *task)
{
    mem_reserve(batch->tasks, batch->count, batch->cap);
    batch->tasks[batch->count++] = task;
}

static void collect(const struct view *view, const struct worker *worker, uint64_t now_ms,
                    struct batch *batch)
{
    list_each (link, &worker->residents) {
        const struct task *task = list_entry(link, struct task, on_worker);

        if (batch->count == EVICT_TASKS_MAX)
            return;
        if ((task->phase == VIEW_TASK_PENDING || task->phase == VIEW_TASK_RUNNING) &&
            !in_flight(view, task) && is_due(batch, hold_until_ms(view, task), now_ms))
            add(batch, task);
    }
}

static int compare(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

static uint64_t service_seq(const struct task *task)
{
    return service_of(task) ? service_of(task)->seq : 0;
}

/* By service, then by reason, then by seq. */
static int by_item(const void *left, const void *right)
{
    const struct task *a = *(const struct task *const *)left;
    const struct task *b = *(const struct task *const *)right;
    int order = compare(service_seq(a), service_seq(b));

    if (order == 0)
        order = compare(a->worker->emptying, b->worker->emptying);
    return order ? order : compare(a->seq, b->seq);
}

/* Return whether both tasks can be in one plan item. */
static bool is_same_item(const struct task *a, const struct task *b)
{
    return service_of(a) == service_of(b) && a->worker->emptying == b->worker->emptying;
}

static void stop(struct view *view, const struct task *const *tasks, size_t count,
                 struct plan *plan)
{
    struct service *service = tasks[0]->deployment ? tasks[0]->deployment->service : NULL;
    uint64_t token = flight_begin(view, service, NULL)->token;
    struct plan_item *item = plan_add(plan, PLAN_STOP, service_seq(tasks[0]), token);

    if (!service)
        view->emptying_token = token;
    item->reason = event_emptying(tasks[0]->worker->emptying);
    item->seqs = mem_new_array(uint64_t, count);
    for (size_t i = 0; i < count; i++)
        item->seqs[item->count++] = tasks[i]->seq;
}

uint64_t evict_tasks(struct view *view, uint64_t now_ms, struct plan *plan)
{
    struct batch batch = {.next_ms = PLAN_NEVER};

    list_each (link, &view->emptying) {
        const struct worker *worker = list_entry(link, struct worker, emptying_link);

        if (worker->tasks > 0 && is_due(&batch, worker->empty_by_ms, now_ms))
            collect(view, worker, now_ms, &batch);
    }
    if (batch.count > 0)
        qsort(batch.tasks, batch.count, sizeof *batch.tasks, by_item);
    for (size_t first = 0, end; first < batch.count; first = end) {
        for (end = first + 1; end < batch.count && end - first < PLAN_TASKS_MAX &&
                              is_same_item(batch.tasks[first], batch.tasks[end]);
             end++)
            ;
        stop(view, batch.tasks + first, end - first, plan);
    }
    free(batch.tasks);
    return batch.count == EVICT_TASKS_MAX ? now_ms : batch.next_ms;
}
