#include "server/worker/supervisor/oom_watch.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "storage/files/file.h"

enum { FILE_BYTES = 512 };

/* cgroup v1: make the kernel signal an eventfd on each event of this file. */
static int register_event(const char *path, int events)
{
    scope(text_free) char *control =
        mem_format("/sys/fs/cgroup/memory%s/cgroup.event_control", path);
    scope(file_close) int fd = open(control, O_WRONLY | O_CLOEXEC);
    int event_fd = fd < 0 ? -1 : eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);

    if (event_fd >= 0 && dprintf(fd, "%d %d", event_fd, events) < 0) {
        close(event_fd);
        return -1;
    }
    return event_fd;
}

static uint64_t read_kills(const struct oom_watch *watch)
{
    char text[FILE_BYTES + 1];
    ssize_t n = pread(watch->events, text, FILE_BYTES, 0);
    const char *at;

    text[n > 0 ? n : 0] = '\0';
    at = strstr(text, "oom_kill ");
    return at ? number_prefix(at + strlen("oom_kill ")) : 0;
}

void oom_watch_open(struct oom_watch *watch, const char *path)
{
    scope(text_free) char *v2_path = mem_format("/sys/fs/cgroup%s/memory.events", path);
    scope(text_free) char *v1_path = mem_format("/sys/fs/cgroup/memory%s/memory.oom_control", path);

    watch->fd = watch->events = open(v2_path, O_RDONLY | O_CLOEXEC);
    if (watch->events < 0) {
        watch->events = open(v1_path, O_RDONLY | O_CLOEXEC);
        watch->fd = watch->events < 0 ? -1 : register_event(path, watch->events);
    }
}

void oom_watch_close(struct oom_watch *watch)
{
    if (watch->events != watch->fd)
        file_close(watch->events);
    file_close(watch->fd);
    watch->fd = watch->events = -1;
}

/* A v2 file is always readable, and POLLPRI signals a change. */
struct pollfd oom_watch_poll(const struct oom_watch *watch)
{
    return (struct pollfd){.fd = watch->fd,
                           .events = watch->fd == watch->events ? POLLPRI : POLLIN};
}

bool oom_watch_has_event(struct oom_watch *watch)
{
    struct pollfd poll_fd = oom_watch_poll(watch);
    uint64_t count;

    if (watch->fd < 0 || poll(&poll_fd, 1, 0) != 1 || !(poll_fd.revents & poll_fd.events))
        return false;
    if (watch->fd != watch->events)
        return read(watch->fd, &count, sizeof count) == sizeof count;
    read_kills(watch); /* Reading the count resets POLLPRI. */
    return true;
}

bool oom_watch_has_killed(struct oom_watch *watch)
{
    uint64_t before = watch->kills;

    if (watch->fd < 0)
        return false;
    watch->kills = read_kills(watch);
    return watch->kills > before;
}
