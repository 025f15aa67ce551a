#include "server/lab/disks_clocks/failed_calls.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/perf_event.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

enum { THREADS_MAX = 512 }; /* Each takes a descriptor. */

/* Returns 0 if there is none. The mount is attached nowhere, and ends with its descriptor. */
static uint64_t find_tracepoint(void)
{
    scope(file_close) int tracefs = fsopen("tracefs", FSOPEN_CLOEXEC);
    scope(file_close) int root = fsconfig(tracefs, FSCONFIG_CMD_CREATE, NULL, NULL, 0) < 0
                                     ? -1
                                     : fsmount(tracefs, FSMOUNT_CLOEXEC, MOUNT_ATTR_RDONLY);
    scope(file_close) int fd =
        openat(root, "events/raw_syscalls/sys_exit/id", O_RDONLY | O_CLOEXEC);
    char text[24] = "";

    return read(fd, text, sizeof text - 1) > 0 ? number_prefix(text) : 0;
}

/* Returns a descriptor or -errno. */
static int open_counter(uint64_t tracepoint, pid_t thread, bool is_full)
{
    struct perf_event_attr event = {.type = PERF_TYPE_TRACEPOINT,
                                    .size = sizeof event,
                                    .config = tracepoint,
                                    .disabled = true,
                                    .inherit = true};
    scope(text_free) char *filter =
        mem_format("(ret == -%d || ret == -%d) && comm != \"exe\" && !(comm ~ \"cais*\")",
                   is_full ? ENOSPC : EIO, is_full ? EDQUOT : EROFS);
    int fd = (int)syscall(SYS_perf_event_open, &event, thread, -1, -1, PERF_FLAG_FD_CLOEXEC);
    int error;

    if (fd >= 0 && ioctl(fd, PERF_EVENT_IOC_SET_FILTER, filter) == 0 &&
        ioctl(fd, PERF_EVENT_IOC_ENABLE, 0) == 0)
        return fd;
    error = errno;
    file_close(fd);
    return -error;
}

void failed_calls_add(struct failed_calls *calls, pid_t pid)
{
    scope(text_free) char *path = mem_format("/proc/%d/task", (int)pid);
    scope(directory_close) DIR *threads = opendir(path);
    uint64_t tracepoint = find_tracepoint();

    for (const char *thread; (thread = directory_read(threads, NULL));) {
        int fd = tracepoint && calls->count < THREADS_MAX
                     ? open_counter(tracepoint, (pid_t)number_prefix(thread), calls->is_full)
                     : -ENOTSUP;

        if (fd < 0) {
            calls->is_incomplete |= fd != -ESRCH;
            continue;
        }
        calls->counters = mem_resize(calls->counters, calls->count + 1, sizeof fd);
        calls->counters[calls->count++] = fd;
    }
}

uint64_t failed_calls_total(const struct failed_calls *calls)
{
    uint64_t total = 0, count;

    for (size_t i = 0; i < calls->count; i++)
        if (read(calls->counters[i], &count, sizeof count) == sizeof count)
            total += count;
    return total;
}

void failed_calls_fini(struct failed_calls *calls)
{
    while (calls->count > 0)
        close(calls->counters[--calls->count]);
    free(steal(calls->counters));
}
