#include "scheduler/view/work_queue.h"

#include <stdlib.h>

#include "scheduler/view/view_internal.h"
#include "server/base/mem.h"
#include "server/base/sorted.h"

void work_queue_fini(struct work_queue *work_queue)
{
    free(work_queue->next);
    free(work_queue->round);
    free(work_queue->wakes);
    *work_queue = (struct work_queue){0};
}

/* Only the leader takes services from the queue, so on other managers deleted services would pile
 * up in it. */
static void drop_stale_entries(struct view *view)
{
    struct work_queue *work_queue = &view->work_queue;
    size_t kept = 0;

    for (size_t i = 0; i < work_queue->next_count; i++) {
        const struct service *service = seqmap_get(&view->services, work_queue->next[i]);

        if (service && service->work.queued)
            work_queue->next[kept++] = work_queue->next[i];
    }
    work_queue->next_count = kept;
}

static void reserve_next(struct view *view)
{
    struct work_queue *work_queue = &view->work_queue;

    drop_stale_entries(view);
    if (work_queue->next_count * 2 < work_queue->next_cap)
        return;
    work_queue->next_cap = work_queue->next_cap ? work_queue->next_cap * 2 : 16;
    work_queue->next = mem_resize(work_queue->next, work_queue->next_cap, sizeof *work_queue->next);
}

void work_queue_add(struct view *view, struct service *service)
{
    struct work_queue *work_queue = &view->work_queue;

    if (service->work.queued || service->flights)
        return;
    if (work_queue->next_count == work_queue->next_cap)
        reserve_next(view);
    work_queue->next[work_queue->next_count++] = service->seq;
    service->work.queued = true;
    work_queue->queued++;
}

void work_queue_remove(struct view *view, struct service *service)
{
    if (service->work.queued)
        view->work_queue.queued--;
    service->work.queued = false; /* Its seq stays in the array, and is skipped. */
}

static void begin_round(struct work_queue *work_queue)
{
    uint64_t *seqs = work_queue->round;
    size_t cap = work_queue->round_cap;

    work_queue->round = work_queue->next;
    work_queue->round_cap = work_queue->next_cap;
    work_queue->round_count = work_queue->next_count;
    work_queue->round_at = 0;
    work_queue->next = seqs;
    work_queue->next_cap = cap;
    work_queue->next_count = 0;
    if (work_queue->round_count)
        qsort(work_queue->round, work_queue->round_count, sizeof *work_queue->round,
              numbers_compare);
}

struct service *work_queue_take(struct view *view)
{
    struct work_queue *work_queue = &view->work_queue;

    while (work_queue->queued) {
        struct service *service;

        if (work_queue->round_at == work_queue->round_count)
            begin_round(work_queue);
        service = seqmap_get(&view->services, work_queue->round[work_queue->round_at++]);
        if (service && service->work.queued) {
            work_queue_remove(view, service);
            return service;
        }
    }
    return NULL;
}

/* ---- wake-ups: a binary heap by (time, seq) */

static bool wakes_before(const struct work_wake *a, const struct work_wake *b)
{
    return a->at_ms != b->at_ms ? a->at_ms < b->at_ms : a->seq < b->seq;
}

static void push(struct work_queue *work_queue, struct work_wake wake)
{
    size_t at = work_queue->wake_count++;

    mem_reserve(work_queue->wakes, at, work_queue->wake_cap);
    for (; at && wakes_before(&wake, &work_queue->wakes[(at - 1) / 2]); at = (at - 1) / 2)
        work_queue->wakes[at] = work_queue->wakes[(at - 1) / 2];
    work_queue->wakes[at] = wake;
}

static struct work_wake pop(struct work_queue *work_queue)
{
    struct work_wake first = work_queue->wakes[0],
                     last = work_queue->wakes[--work_queue->wake_count];
    size_t at = 0;

    for (size_t child = 1; child < work_queue->wake_count; child = at * 2 + 1) {
        if (child + 1 < work_queue->wake_count &&
            wakes_before(&work_queue->wakes[child + 1], &work_queue->wakes[child]))
            child++;
        if (!wakes_before(&work_queue->wakes[child], &last))
            break;
        work_queue->wakes[at] = work_queue->wakes[child];
        at = child;
    }
    work_queue->wakes[at] = last;
    return first;
}

void work_queue_add_at(struct view *view, struct service *service, uint64_t at_ms)
{
    if (at_ms == VIEW_NEVER || (service->work.wake_ms && service->work.wake_ms <= at_ms))
        return;
    service->work.wake_ms = at_ms;
    push(&view->work_queue, (struct work_wake){at_ms, service->seq});
}

void work_queue_wake(struct view *view, uint64_t now_ms)
{
    struct work_queue *work_queue = &view->work_queue;

    while (work_queue->wake_count && work_queue->wakes[0].at_ms <= now_ms) {
        struct work_wake wake = pop(work_queue);
        struct service *service = seqmap_get(&view->services, wake.seq);

        if (!service || service->work.wake_ms != wake.at_ms)
            continue; /* Outdated: the service is gone, or an earlier wake-up has replaced it. */
        service->work.wake_ms = 0;
        work_queue_add(view, service);
    }
}

uint64_t work_queue_wakeup_ms(const struct view *view)
{
    return view->work_queue.wake_count ? view->work_queue.wakes[0].at_ms : UINT64_MAX;
}
