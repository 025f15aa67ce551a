#include "server/system/disk_secret.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/system/spawn.h"

extern char **environ;

/* Wait for `fd` to become readable. Return false if cancelled by `stop`, which may be -1. */
static bool wait_readable(int fd, int stop)
{
    struct pollfd both[] = {{.fd = fd, .events = POLLIN}, {.fd = stop, .events = POLLIN}};

    while (poll(both, 2, -1) < 0 && errno == EINTR)
        continue;
    return both[1].revents == 0;
}

/* Read until EOF, or until one byte past the maximum size. */
static int read_to_end(int fd, int stop, struct buffer *out)
{
    while (out->len <= DISK_SECRET_MAX) {
        size_t space = DISK_SECRET_MAX + 1 - out->len;
        ssize_t n;

        if (!wait_readable(fd, stop))
            return -ECANCELED;
        n = read(fd, buffer_extend(out, space), space);
        out->len -= space - (n > 0 ? (size_t)n : 0);
        if (n == 0)
            return 0;
        if (n < 0 && errno != EINTR)
            return -errno;
    }
    return 0;
}

static char *trim_and_check(const char *where, struct buffer *secret)
{
    if (secret->len > 0 && secret->base[secret->len - 1] == '\n')
        secret->len--;
    if (secret->len < DISK_SECRET_MIN)
        return mem_format("%s: a key must have at least %d characters", where, DISK_SECRET_MIN);
    if (secret->len > DISK_SECRET_MAX)
        return mem_format("%s: a key must have at most %d bytes", where, DISK_SECRET_MAX);
    return NULL;
}

static char *read_key_file(const char *file, int stop, struct buffer *out)
{
    int fd = open(file, O_RDONLY | O_CLOEXEC);
    int r = fd < 0 ? -errno : read_to_end(fd, stop, out);

    if (fd >= 0)
        close(fd);
    return r < 0 ? mem_format("%s: %s", file, strerror(-r)) : trim_and_check(file, out);
}

/* Start the command with its stdout on a pipe, whose read end is returned in *out_fd. */
static int start(const char *command, pid_t *out_child, int *out_fd)
{
    const char *const argv[] = {"sh", "-c", command, NULL};
    int ends[2], r;

    if (pipe2(ends, O_CLOEXEC) < 0)
        return -errno;
    r = spawn_start(&(struct spawn){.path = "/bin/sh",
                                    .argv = argv,
                                    .fds = &(struct spawn_fd){ends[1], STDOUT_FILENO},
                                    .fd_count = 1},
                    out_child);
    close(ends[1]);
    if (r < 0)
        close(ends[0]);
    else
        *out_fd = ends[0];
    return r;
}

static char *run(const char *command, int stop, struct buffer *out)
{
    pid_t child = 0;
    int fd = -1, status = 0, r = start(command, &child, &fd);

    if (r == 0) {
        r = read_to_end(fd, stop, out);
        close(fd);
        if (r == -ECANCELED)
            kill(child, SIGKILL);
        while (waitpid(child, &status, 0) < 0 && errno == EINTR)
            ;
    }
    if (r < 0)
        return mem_format("%s: %s", command, strerror(-r));
    if (status != 0)
        return WIFEXITED(status)
                   ? mem_format("%s: exited with status %d", command, WEXITSTATUS(status))
                   : mem_format("%s: killed by signal %d", command, WTERMSIG(status));
    return trim_and_check(command, out);
}

char *disk_secret_await(const char *file, const char *command, int stop, struct buffer *out)
{
    return file ? read_key_file(file, stop, out) : run(command, stop, out);
}

char *disk_secret_read(const char *file, const char *command, struct buffer *out)
{
    return disk_secret_await(file, command, -1, out);
}

void disk_secret_fini(struct buffer *secret)
{
    if (secret->base)
        explicit_bzero(secret->base, secret->cap);
    buffer_fini(secret);
}
