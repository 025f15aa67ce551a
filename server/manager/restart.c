#include "server/manager/restart.h"

#include <errno.h>
#include <limits.h>
#include <linux/close_range.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/bytes.h"
#include "proto/base/err.h"
#include "proto/base/mem.h"
#include "storage/files/file.h"

/* Static, because a signal handler gets no context. */
static char program[PATH_MAX];
static char **arguments; /* NULL until prepared. */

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
    return 0;
}

void restart_now(void)
{
    sigset_t none;

    if (!arguments)
        return;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    /* Close files at exec and not now: other threads are still running, and some abort if their
     * descriptors disappear. */
    close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_CLOEXEC);
    execv(program, arguments);
}
