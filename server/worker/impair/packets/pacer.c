#include "server/worker/impair/packets/pacer.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <sys/prctl.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/system/low_latency.h"
#include "storage/files/file.h"

#define NS_PER_S UINT64_C(1000000000)

/* Minimum time between the starts of rounds; otherwise each packet of a flood would wake the thread
 * twice. */
enum { ROUND_NS = 50 * 1000 };

struct pacer {
    pthread_t thread;
    int wake_fd; /* An eventfd that tells the thread to go to the barrier. */
    /* Both threads wait here once when a pause starts, and once when it ends. */
    pthread_barrier_t barrier;

    /* The following fields are changed only during a pause. */
    bool is_stopping;
    size_t count;
    struct lane *lanes[PACKETS_LANES_MAX];
    struct pollfd polled[PACKETS_LANES_MAX + 1]; /* `wake_fd` comes after the lanes. */
};

static struct timespec timespec_of(uint64_t ns)
{
    return (struct timespec){.tv_sec = (time_t)(ns / NS_PER_S), .tv_nsec = (long)(ns % NS_PER_S)};
}

static void wait_until(struct pacer *pacer, uint64_t until_ns)
{
    uint64_t now_ns = lane_now_ns();
    struct timespec timeout = timespec_of(until_ns - MIN(until_ns, now_ns));

    ppoll(pacer->polled, pacer->count + 1, until_ns == UINT64_MAX ? NULL : &timeout, NULL);
}

/* Return when the next round is due, unless packets arrive earlier. */
static uint64_t serve_round(struct pacer *pacer)
{
    uint64_t earliest_ns = lane_now_ns() + ROUND_NS, due_ns = UINT64_MAX;
    struct timespec earliest = timespec_of(earliest_ns);
    bool has_read = false, is_behind = false;

    for (size_t i = 0; i < pacer->count; i++) {
        if (pacer->polled[i].revents) {
            has_read = true;
            is_behind |= lane_receive(pacer->lanes[i]);
        }
    }
    for (size_t i = 0; i < pacer->count; i++) {
        uint64_t next_ns = lane_release(pacer->lanes[i], lane_now_ns());

        due_ns = MIN(due_ns, next_ns);
    }
    if (has_read && !is_behind && lane_now_ns() < earliest_ns)
        clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &earliest, NULL);
    return MAX(due_ns, earliest_ns);
}

static void *run(void *context)
{
    struct pacer *pacer = context;
    eventfd_t wakeups;

    prctl(PR_SET_NAME, "packets");
    low_latency_enable();
    while (!pacer->is_stopping) {
        wait_until(pacer, serve_round(pacer));
        if (pacer->polled[pacer->count].revents && eventfd_read(pacer->wake_fd, &wakeups) == 0) {
            pthread_barrier_wait(&pacer->barrier);
            pthread_barrier_wait(&pacer->barrier);
        }
    }
    return NULL;
}

/* Block all signals in the new thread, so that the process's other threads handle them. */
static int start_thread(struct pacer *pacer)
{
    sigset_t all, before;
    int r;

    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    r = -pthread_create(&pacer->thread, NULL, run, pacer);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return err_new(r);
}

static void pacer_free(struct pacer *pacer)
{
    pthread_barrier_destroy(&pacer->barrier);
    file_close(pacer->wake_fd);
    free(pacer);
}

int pacer_open(struct pacer **out)
{
    struct pacer *pacer = mem_new(struct pacer);
    int r;

    must_do(pthread_barrier_init(&pacer->barrier, NULL, 2) == 0);
    pacer->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    pacer->polled[0] = (struct pollfd){.fd = pacer->wake_fd, .events = POLLIN};
    r = pacer->wake_fd < 0 ? err_new(-errno) : start_thread(pacer);
    if (r < 0) {
        pacer_free(pacer);
        return err_up(r);
    }
    *out = pacer;
    return 0;
}

void pacer_close(struct pacer *pacer)
{
    if (!pacer)
        return;
    pacer_pause(pacer);
    pacer->is_stopping = true;
    pacer_resume(pacer, NULL, 0);
    pthread_join(pacer->thread, NULL);
    pacer_free(pacer);
}

void pacer_pause(struct pacer *pacer)
{
    eventfd_write(pacer->wake_fd, 1);
    pthread_barrier_wait(&pacer->barrier);
}

void pacer_resume(struct pacer *pacer, struct lane *const *lanes, size_t count)
{
    must(count <= PACKETS_LANES_MAX);
    for (size_t i = 0; i < count; i++) {
        pacer->lanes[i] = lanes[i];
        pacer->polled[i] = (struct pollfd){.fd = lane_fd(lanes[i]), .events = POLLIN};
    }
    pacer->polled[count] = (struct pollfd){.fd = pacer->wake_fd, .events = POLLIN};
    pacer->count = count;
    pthread_barrier_wait(&pacer->barrier);
}
