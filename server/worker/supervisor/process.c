#include "server/worker/supervisor/process.h"

#include <errno.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/pidfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/base/bytes.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/procfs.h"
#include "storage/files/file.h"

int process_start_time(pid_t pid, uint64_t *out)
{
    struct procfs_stat stat;
    int r = procfs_read_stat(pid, &stat);

    if (r < 0)
        return err_up(r);
    *out = stat.start_time;
    return 0;
}

int process_open(pid_t pid, uint64_t start_time, int *out_fd)
{
    scope(file_close) int fd = pidfd_open(pid, 0);
    uint64_t actual_start_time;
    int r;

    if (fd < 0)
        return err_new(-errno);
    r = process_start_time(pid, &actual_start_time);
    if (r < 0)
        return err_up(r);
    if (actual_start_time != start_time)
        return err_new(-ESRCH);
    *out_fd = fd;
    fd = -1;
    return 0;
}

/* ---- killing by environment marker */

static bool is_marked(pid_t pid, const char *marker)
{
    scope(buffer_fini) struct buffer environment = {0};

    procfs_read_environment(pid, &environment);
    for (const char *variable = NULL; (variable = procfs_next_variable(&environment, variable));)
        if (strcmp(variable, marker) == 0)
            return true;
    return false;
}

struct kill_scan {
    const char *marker;
    size_t killed;
};

static void kill_if_marked(void *context, pid_t pid)
{
    struct kill_scan *kill_scan = context;
    scope(file_close) int fd = -1;

    if (pid == getpid() || !is_marked(pid, kill_scan->marker))
        return;
    fd = pidfd_open(pid, 0);
    if (fd < 0 || !is_marked(pid, kill_scan->marker)) /* Check again, in case the pid was reused. */
        return;
    if (pidfd_send_signal(fd, SIGKILL, NULL, 0) == 0)
        kill_scan->killed++;
}

size_t process_kill_marked(const char *marker)
{
    struct kill_scan kill_scan = {.marker = marker};

    procfs_each(kill_if_marked, &kill_scan);
    return kill_scan.killed;
}

/* ---- descendants */

static void kill_if_ours(void *context, pid_t pid)
{
    struct procfs_stat stat;

    (void)context;
    if (procfs_read_stat(pid, &stat) == 0 && stat.parent == getpid())
        kill(pid, SIGKILL); /* The pid is safe to use: a child stays a zombie until it is reaped. */
}

/* Read the children from the kernel's list instead of searching all of /proc. The list may miss a
 * child while another one exits; that one can then be reaped, and the caller repeats. */
static void kill_children(void)
{
    scope(file_fclose) FILE *file = fopen("/proc/thread-self/children", "re");
    int pid;

    if (!file) {
        procfs_each(kill_if_ours, NULL);
        return;
    }
    while (fscanf(file, "%d", &pid) == 1)
        kill(pid, SIGKILL);
}

void process_kill_descendants(void)
{
    siginfo_t info;

    while (waitid(P_ALL, 0, &info, WEXITED | WNOHANG) == 0) {
        kill_children();
        waitid(P_ALL, 0, &info, WEXITED);
    }
}
