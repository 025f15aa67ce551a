#include "server/lab/network/nodes/timers.h"

#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"

struct timers {
    int fd;
    uv_poll_t poll;
    uint64_t armed_us;   /* When the timerfd expires, which is no later than the first timer. */
    struct timer **heap; /* A min-heap by due time, indexed from 1. */
    size_t count, capacity;
};

uint64_t timers_now_us(void)
{
    return uv_hrtime() / 1000;
}

static void put(struct timers *timers, struct timer *timer, size_t slot)
{
    timers->heap[slot] = timer;
    timer->heap_index = slot;
}

/* Sift a timer from a free heap slot to where it belongs. */
static void sift(struct timers *timers, struct timer *timer, size_t slot)
{
    struct timer **heap = timers->heap;

    for (; slot > 1 && heap[slot / 2]->due_us > timer->due_us; slot /= 2)
        put(timers, heap[slot / 2], slot);
    for (size_t child = 2 * slot; child <= timers->count; slot = child, child *= 2) {
        child += child < timers->count && heap[child + 1]->due_us < heap[child]->due_us;
        if (heap[child]->due_us >= timer->due_us)
            break;
        put(timers, heap[child], slot);
    }
    put(timers, timer, slot);
}

static void heap_remove(struct timers *timers, struct timer *timer)
{
    struct timer *last = timers->heap[timers->count--];

    if (last != timer)
        sift(timers, last, timer->heap_index);
    timer->heap_index = 0;
}

/* This also makes an expired timerfd unreadable. */
static void arm(struct timers *timers, uint64_t due_us)
{
    struct itimerspec when = {0};

    if (due_us != UINT64_MAX) /* A time of zero would disarm it. */
        when.it_value =
            (struct timespec){(time_t)(due_us / 1000000), (long)(due_us % 1000000 * 1000 + 1)};
    timers->armed_us = due_us;
    must_do(timerfd_settime(timers->fd, TFD_TIMER_ABSTIME, &when, NULL) == 0);
}

static void expired(uv_poll_t *poll, int status, int events)
{
    struct timers *timers = poll->data;
    uint64_t now_us = timers_now_us();

    (void)status;
    (void)events;
    timers->armed_us = 0; /* So that the timerfd is armed only once, at the end. */
    while (timers->count > 0 && timers->heap[1]->due_us <= now_us) {
        struct timer *timer = timers->heap[1];

        heap_remove(timers, timer);
        timer->fire(timer->owner);
    }
    arm(timers, timers->count > 0 ? timers->heap[1]->due_us : UINT64_MAX);
}

void timer_set(struct timers *timers, struct timer *timer, uint64_t due_us)
{
    if (timer->heap_index && timer->due_us == due_us)
        return;
    if (timer->heap_index)
        heap_remove(timers, timer);
    if (due_us == UINT64_MAX)
        return;
    timers->count++;
    mem_reserve(timers->heap, timers->count, timers->capacity);
    timer->due_us = due_us;
    sift(timers, timer, timers->count);
    if (due_us < timers->armed_us)
        arm(timers, due_us);
}

int timers_open(uv_loop_t *loop, struct timers **out)
{
    int fd = timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC);
    struct timers *timers;

    if (fd < 0)
        return err_new(-errno);
    timers = mem_new(struct timers);
    timers->fd = fd;
    timers->armed_us = UINT64_MAX;
    must_do(uv_poll_init(loop, &timers->poll, fd) == 0);
    timers->poll.data = timers;
    uv_poll_start(&timers->poll, UV_READABLE, expired);
    *out = timers;
    return 0;
}

static void closed(uv_handle_t *poll)
{
    struct timers *timers = poll->data;

    close(timers->fd);
    free(timers->heap);
    free(timers);
}

void timers_close(struct timers *timers)
{
    if (!timers)
        return;
    must(timers->count == 0);
    uv_close((uv_handle_t *)&timers->poll, closed);
}
