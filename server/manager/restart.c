#include "server/manager/restart.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/close_range.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "server/base/bytes.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "storage/files/file.h"

/* Static, because a signal handler gets no context. */
static char program[PATH_MAX];
static char **arguments;
static _Atomic pid_t restartable_pid; /* 0: none. A forked child does not restart. */
static int kept_fd = -1;
static int parent_death_signal;

static int read_arguments(struct buffer *out)
{
    int r = file_read("/proc/self/cmdline", SIZE_MAX, out);

    return r == 0 && out->len == 0 ? err_new(-EIO) : err_up(r);
}

int restart_prepare(void)
{
    struct buffer cmdline = {0}; /* Never freed. Each argument ends with a NUL. */
    ssize_t len = readlink("/proc/self/exe", program, sizeof program - 1);
    size_t count = 0;
    int r = len < 0 ? err_new(-errno) : read_arguments(&cmdline);

    if (r < 0) {
        buffer_fini(&cmdline);
        return err_up(r);
    }
    for (size_t i = 0; i < cmdline.len; i++)
        count += cmdline.base[i] == '\0';
    arguments = mem_new_array(char *, count + 1);
    for (size_t i = 0, at = 0; i < count; i++) {
        arguments[i] = (char *)cmdline.base + at;
        at += strlen(arguments[i]) + 1;
    }
    prctl(PR_GET_PDEATHSIG, &parent_death_signal);
    restartable_pid = getpid();
    return 0;
}

void restart_keep_open(int fd)
{
    kept_fd = fd;
}

void restart_cancel(void)
{
    restartable_pid = 0;
}

void restart_now(void)
{
    sigset_t none;

    if (restartable_pid != getpid())
        return;
    prctl(PR_SET_PDEATHSIG, parent_death_signal); /* Only the main thread has inherited it. */
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    /* Close files at exec and not now: other threads are still running, and some abort if their
     * descriptors disappear. */
    close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_CLOEXEC);
    if (kept_fd >= 0)
        fcntl(kept_fd, F_SETFD, 0);
    execv(program, arguments);
}
