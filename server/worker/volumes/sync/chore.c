#include "server/worker/volumes/sync/chore.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include "server/base/err.h"
#include "server/system/spawn.h"
#include "storage/files/file.h"

enum {
    LOWEST_NICE = 19,
    /* From linux/ioprio.h. The idle class could starve it for ever, so this is the lowest level of
     * the best-effort class. */
    IO_OF_PROCESS = 1,
    LOWEST_IO = 2 << 13 | 7,
};

int chore_start(struct chore *chore, const char *path, const char *const *argv)
{
    scope(file_close) int output_fd = memfd_create("chore", MFD_CLOEXEC);
    const struct spawn_fd fds[] = {{SPAWN_DEV_NULL, STDIN_FILENO},
                                   {output_fd, STDOUT_FILENO},
                                   {SPAWN_DEV_NULL, STDERR_FILENO}};
    const struct spawn spawn = {
        .path = path, .argv = argv, .dir = "/", .fds = fds, .fd_count = 3, .is_isolated = true};
    pid_t pid;
    int r = output_fd < 0 ? err_new(-errno) : spawn_start(&spawn, &pid);

    if (r < 0)
        return err_up(r);
    (void)setpriority(PRIO_PROCESS, (id_t)pid, LOWEST_NICE);
    (void)syscall(SYS_ioprio_set, IO_OF_PROCESS, pid, LOWEST_IO);
    *chore = (struct chore){pid, output_fd};
    output_fd = -1;
    return 0;
}

bool chore_poll(struct chore *chore, char *out_line, size_t size)
{
    ssize_t len;

    if (waitpid(chore->pid, NULL, WNOHANG) == 0)
        return false;
    len = pread(chore->output_fd, out_line, size - 1, 0);
    out_line[len < 0 ? 0 : len] = '\0';
    out_line[strcspn(out_line, "\n")] = '\0';
    close(chore->output_fd);
    *chore = (struct chore){0};
    return true;
}

void chore_kill(const struct chore *chore)
{
    if (chore->pid)
        kill(chore->pid, SIGKILL);
}

void chore_fini(struct chore *chore)
{
    chore_kill(chore);
    if (chore->pid)
        close(chore->output_fd);
    *chore = (struct chore){0};
}
