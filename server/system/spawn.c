#include "server/system/spawn.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/base/err.h"

static void set_actions(const struct spawn *spawn, posix_spawn_file_actions_t *out)
{
    posix_spawn_file_actions_init(out);
    for (size_t i = 0; i < spawn->fd_count; i++) {
        const struct spawn_fd *fd = &spawn->fds[i];

        if (fd->from == SPAWN_DEV_NULL)
            posix_spawn_file_actions_addopen(out, fd->to, "/dev/null", O_RDONLY, 0);
        else /* In posix_spawn, dup2() onto the same descriptor clears FD_CLOEXEC. */
            posix_spawn_file_actions_adddup2(out, fd->from, fd->to);
    }
    if (spawn->is_isolated)
        posix_spawn_file_actions_addclosefrom_np(out, STDERR_FILENO + 1);
    if (spawn->dir)
        posix_spawn_file_actions_addchdir_np(out, spawn->dir);
}

static void set_attributes(const struct spawn *spawn, posix_spawnattr_t *out)
{
    static const short flags[] = {
        [SPAWN_NEW_GROUP] = POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK,
        [SPAWN_NEW_SESSION] = POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGMASK,
    };
    sigset_t none, all;

    sigemptyset(&none);
    sigfillset(&all);
    posix_spawnattr_init(out);
    posix_spawnattr_setsigmask(out, &none);
    posix_spawnattr_setsigdefault(out, spawn->is_isolated ? &all : &none);
    posix_spawnattr_setflags(out, (short)(flags[spawn->group] | POSIX_SPAWN_SETSIGDEF));
}

int spawn_start(const struct spawn *spawn, pid_t *out_pid)
{
    char *const *argv = (char *const *)spawn->argv;
    char *const *environment = spawn->environment ? (char *const *)spawn->environment : environ;
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    int error;

    set_actions(spawn, &actions);
    set_attributes(spawn, &attributes);
    error = spawn->path
                ? posix_spawn(out_pid, spawn->path, &actions, &attributes, argv, environment)
                : posix_spawnp(out_pid, argv[0], &actions, &attributes, argv, environment);
    posix_spawnattr_destroy(&attributes);
    posix_spawn_file_actions_destroy(&actions);
    return err_new(-error);
}

int spawn_wait(pid_t pid)
{
    int status = -1;

    while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
        continue;
    return status;
}
