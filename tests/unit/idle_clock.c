#include "tests/unit/idle_clock.h"

#include <dlfcn.h>
#include <sys/epoll.h>
#include <time.h>

static _Thread_local uint64_t now_ms; /* 0: this thread uses the real clock. */

static int read_real_clock(clockid_t id, struct timespec *out)
{
    static _Thread_local int (*real)(clockid_t, struct timespec *);

    if (!real)
        *(void **)&real = dlsym(RTLD_NEXT, "clock_gettime");
    return real(id, out);
}

void idle_clock_start(void)
{
    struct timespec now;

    read_real_clock(CLOCK_MONOTONIC, &now);
    now_ms = ((uint64_t)now.tv_sec + 1) * 1000;
}

void idle_clock_advance(uint64_t ms)
{
    now_ms += ms;
}

int clock_gettime(clockid_t id, struct timespec *out)
{
    if (now_ms == 0 || (id != CLOCK_MONOTONIC && id != CLOCK_MONOTONIC_COARSE))
        return read_real_clock(id, out);
    *out = (struct timespec){(time_t)(now_ms / 1000), (long)(now_ms % 1000) * 1000000};
    return 0;
}

int epoll_wait(int fd, struct epoll_event *events, int most, int timeout_ms)
{
    int count = epoll_pwait(fd, events, most, timeout_ms, NULL);

    if (now_ms > 0 && count == 0 && timeout_ms > 0)
        now_ms += (uint64_t)timeout_ms;
    return count;
}
