/*
 * Taking tasks one by one from the fullest zone and worker is equivalent to sorting. A worker with
 * c tasks loses them in a fixed order: the first when it has c tasks, the next when it has c - 1,
 * and so on. That number is the task's level. Within a zone, higher levels go first. So a zone also
 * loses its tasks in a fixed order, at its own levels z, z - 1, ..., and likewise for larger
 * groups.
 */
#include "scheduler/placement/scale_in.h"

#include <stdlib.h>

#include "scheduler/placement/spread.h"
#include "server/base/mem.h"

static int compare(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

/* Not RUNNING before RUNNING, then newest first. */
static int by_task(const void *left, const void *right)
{
    const struct stop_candidate *a = left, *b = right;
    int order = compare(a->task->phase == VIEW_TASK_RUNNING, b->task->phase == VIEW_TASK_RUNNING);

    return order ? order : compare(b->task->seq, a->task->seq);
}

static int by_node(const void *left, const void *right)
{
    const struct stop_candidate *a = left, *b = right;

    return a->node != b->node ? compare(a->node, b->node) : compare(a->rank, b->rank);
}

static int by_level(const void *left, const void *right)
{
    const struct stop_candidate *a = left, *b = right;

    return a->level != b->level ? compare(b->level, a->level) : compare(a->rank, b->rank);
}

static void sort(struct stop_candidate *tasks, size_t count, int (*by)(const void *, const void *))
{
    qsort(tasks, count, sizeof *tasks, by);
    for (size_t i = 0; i < count; i++)
        tasks[i].rank = i;
}

/* Compute levels and sort by them. On entry, `node` is the task's worker or group and `level` is
 * the number of its tasks that stay. Each node's tasks are numbered downwards, ending at 1 above
 * that number. */
static void sort_by_levels(struct stop_candidate *tasks, size_t count)
{
    qsort(tasks, count, sizeof *tasks, by_node);
    for (size_t first = 0, end; first < count; first = end) {
        for (end = first; end < count && tasks[end].node == tasks[first].node; end++)
            ;
        for (size_t i = first; i < end; i++)
            tasks[i].level += end - i;
    }
    sort(tasks, count, by_level);
}

/* ---- workers */

static void by_fullest_worker(struct stop_candidate *tasks, size_t count,
                              const struct deployment *staying)
{
    for (size_t i = 0; i < count; i++) {
        const struct worker *worker = tasks[i].task->worker;
        const struct presence *presence =
            staying ? group_counts_on(&staying->group_counts, worker) : NULL;

        tasks[i].node = worker->seq;
        tasks[i].level = presence ? presence->tasks : 0;
    }
    sort_by_levels(tasks, count);
}

/* A worker that loses a task has even more free resources, so it also loses the next one. */
static void by_emptiest_worker(struct stop_candidate *tasks, size_t count, enum order_part part)
{
    for (size_t i = 0; i < count; i++) {
        const struct worker *worker = tasks[i].task->worker;
        int64_t left = part == ORDER_CPU ? worker_cpu_left(worker) : worker_memory_left(worker);

        tasks[i].node = worker->seq;
        tasks[i].level = left > 0 ? (uint64_t)left : 0;
    }
    sort(tasks, count, by_node);
    sort(tasks, count, by_level);
}

static void by_worker(const struct order *order, struct stop_candidate *tasks, size_t count,
                      const struct deployment *staying)
{
    enum order_part part = order->parts[0];

    if (part == ORDER_CPU || part == ORDER_MEMORY)
        by_emptiest_worker(tasks, count, part);
    else
        by_fullest_worker(tasks, count, staying);
}

/* ---- zones and other attributes */

static void by_branches(const struct view *view, const struct order *order,
                        struct stop_candidate *tasks, size_t count,
                        const struct deployment *staying)
{
    struct spread spread;
    uint64_t *stay;

    spread_init(&spread, view, order);
    stay = staying ? spread_weigh(&spread, &staying->group_counts)
                   : mem_new_array(uint64_t, spread.count);
    for (size_t up = 0; up < order->level_count; up++) {
        for (size_t i = 0; i < count; i++) {
            uint32_t branch = up > 0 ? spread.parents[tasks[i].node]
                                     : spread_leaf(&spread, tasks[i].task->worker);

            tasks[i].node = branch;
            tasks[i].level = stay[branch];
        }
        sort_by_levels(tasks, count);
    }
    free(stay);
    spread_fini(&spread);
}

void shrink_order(const struct view *view, const struct order *order, struct stop_candidate *tasks,
                  size_t count, const struct deployment *staying)
{
    if (count == 0)
        return;
    sort(tasks, count, by_task);
    by_worker(order, tasks, count, staying);
    by_branches(view, order, tasks, count, staying);
}

/* ---- by the service's tag */

static int by_running(const struct stop_candidate *a, const struct stop_candidate *b)
{
    return compare(a->task->phase == VIEW_TASK_RUNNING, b->task->phase == VIEW_TASK_RUNNING);
}

static int oldest_first(const void *left, const void *right)
{
    int order = by_running(left, right);

    return order ? order
                 : compare(((const struct stop_candidate *)left)->task->seq,
                           ((const struct stop_candidate *)right)->task->seq);
}

static int fullest_first(const void *left, const void *right)
{
    const struct stop_candidate *a = left, *b = right;
    int order = by_running(a, b);

    if (order == 0)
        order = compare(b->task->worker->tasks, a->task->worker->tasks);
    return order ? order : by_task(a, b);
}

void shrink_order_by_tag(enum service_stop_first first, struct stop_candidate *tasks, size_t count)
{
    static int (*const orders[])(const void *, const void *) = {
        [STOP_FIRST_OLDEST] = oldest_first,
        [STOP_FIRST_NEWEST] = by_task,
        [STOP_FIRST_FULLEST] = fullest_first,
    };

    if (first != STOP_FIRST_BALANCED && count > 0)
        qsort(tasks, count, sizeof *tasks, orders[first]);
}
