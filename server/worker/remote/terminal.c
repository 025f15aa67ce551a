#include "server/worker/remote/terminal.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

enum { NAME_BYTES = 64 };

void terminal_resize(int master, uint32_t columns, uint32_t rows)
{
    const struct winsize size = {.ws_col = (unsigned short)columns, .ws_row = (unsigned short)rows};

    ioctl(master, TIOCSWINSZ, &size);
}

/* Whether this open file is the master end of a pseudoterminal, whatever path it was opened by. */
static bool is_master(int dir_fd, const char *name)
{
    char target[NAME_BYTES];
    ssize_t len = readlinkat(dir_fd, name, target, sizeof target);

    return len >= 5 && len < NAME_BYTES && memcmp(target + len - 5, "/ptmx", 5) == 0;
}

void terminal_resize_inner(pid_t program, uint32_t columns, uint32_t rows)
{
    scope(text_free) char *path = mem_format("/proc/%d/fd", (int)program);
    scope(directory_close) DIR *dir = opendir(path);
    scope(file_close) int process = (int)syscall(SYS_pidfd_open, program, 0);

    for (const char *entry; process >= 0 && (entry = directory_read(dir, NULL));) {
        scope(file_close) int master = -1;
        long number = strtol(entry, NULL, 10); /* Names in /proc/PID/fd are numbers. */

        if (number > INT_MAX || !is_master(dirfd(dir), entry))
            continue;
        master = (int)syscall(SYS_pidfd_getfd, process, (int)number, 0);
        if (master >= 0)
            terminal_resize(master, columns, rows);
    }
}

int terminal_open(uint32_t columns, uint32_t rows, int *out_master, int *out_slave)
{
    scope(file_close) int master = posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC);
    char name[NAME_BYTES];
    int slave;

    if (master < 0 || grantpt(master) < 0 || unlockpt(master) < 0)
        return err_new(-errno);
    if (ptsname_r(master, name, sizeof name) != 0)
        return err_new(-errno);
    slave = open(name, O_RDWR | O_NOCTTY | O_CLOEXEC);
    if (slave < 0)
        return err_new(-errno);
    terminal_resize(master, columns, rows);
    *out_master = master;
    *out_slave = slave;
    master = -1;
    return 0;
}
