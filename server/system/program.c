/*
 * Standard input, output and error are memfds rather than pipes, so the only thing to wait for is
 * the program's exit.
 */
#include "server/system/program.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/pidfd.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/clock.h"
#include "server/system/spawn.h"
#include "storage/files/file.h"

enum {
    PROBLEM_MAX_BYTES = 1000,
    OUTPUT_MAX_BYTES = 16 << 20,
    STEP_MS = 200, /* Interval between calls to should_continue(). */
};

/* Standard input, output and error. */
struct files {
    int fds[3];
};

static void files_close(struct files files)
{
    for (int i = 0; i < 3; i++)
        if (files.fds[i] >= 0)
            close(files.fds[i]);
}
SCOPED(struct files, files_close);

static int files_open(struct files *out, struct bytes input)
{
    for (int i = 0; i < 3; i++) {
        out->fds[i] = memfd_create("program", MFD_CLOEXEC | MFD_ALLOW_SEALING);
        if (out->fds[i] < 0)
            return err_new(-errno);
    }
    if (input.len && pwrite(out->fds[0], input.base, input.len, 0) != (ssize_t)input.len)
        return err_new(-EIO);
    return 0;
}

/* Append at most the last `max_bytes` bytes of the file. */
static void read_tail(int fd, size_t max_bytes, struct buffer *out)
{
    off_t size = lseek(fd, 0, SEEK_END);
    size_t len = size < 0 ? 0 : (size_t)size < max_bytes ? (size_t)size : max_bytes;

    (void)file_read_at(fd, (uint64_t)size - len, len, out);
}

static bool is_too_long(int fd)
{
    struct stat file;

    return fstat(fd, &file) == 0 && file.st_size > OUTPUT_MAX_BYTES;
}

static bool files_overflow(const struct files *files)
{
    return is_too_long(files->fds[1]) || is_too_long(files->fds[2]);
}

/* Returns 0 or -errno. */
static int start(const struct program *program, const struct files *files, pid_t *out)
{
    const struct spawn_fd fds[] = {{files->fds[0], STDIN_FILENO},
                                   {files->fds[1], STDOUT_FILENO},
                                   {files->fds[2], STDERR_FILENO},
                                   {program->held_fd, program->held_fd}};
    const struct spawn spawn = {
        .argv = program->argv,
        .environment = program->environment,
        .fds = fds,
        .fd_count = program->held_fd > 0 ? 4 : 3,
        .group = SPAWN_NEW_GROUP,
        .is_isolated = program->is_foreign,
    };

    return spawn_start(&spawn, out);
}

/* Wait one interval for the process to exit. Return 1 if it has, 0 if not yet, or -ETIME on timeout
 * or if should_continue() returned false. */
static int poll_exit(const struct program *program, pid_t pid, int pidfd, uint64_t until_ms)
{
    struct pollfd ended = {.fd = pidfd, .events = POLLIN};
    uint64_t now_ms = clock_steady_ms(), left_ms = until_ms > now_ms ? until_ms - now_ms : 0;
    int r;

    if (program->should_continue && left_ms > STEP_MS)
        left_ms = STEP_MS;
    r = poll(&ended, 1, (int)(left_ms < INT_MAX ? left_ms : INT_MAX));
    if (r != 0)
        return r < 0 && errno == EINTR ? 0 : r;
    if (clock_steady_ms() >= until_ms ||
        (program->should_continue && !program->should_continue(program->context, pid)))
        return -ETIME;
    return 0;
}

bool program_await(const struct program *program, pid_t pid, int *out_status)
{
    uint64_t until_ms = clock_steady_ms() + program->timeout_ms;
    int pidfd = pidfd_open(pid, 0);
    int r = pidfd < 0 ? -errno : 0;

    while (r == 0)
        r = poll_exit(program, pid, pidfd, until_ms);
    if (pidfd >= 0)
        close(pidfd);
    if (r < 0)
        kill(-pid, SIGKILL);
    while (waitpid(pid, out_status, 0) < 0 && errno == EINTR)
        ;
    return r > 0;
}

struct foreign {
    const struct program *program;
    const struct files *files;
};

static bool foreign_should_continue(void *context, pid_t pid)
{
    const struct foreign *foreign = context;
    const struct program *program = foreign->program;

    return !files_overflow(foreign->files) &&
           (!program->should_continue || program->should_continue(program->context, pid));
}

static bool await_foreign(const struct program *program, const struct files *files, pid_t pid,
                          int *out_status)
{
    struct foreign foreign = {program, files};
    const struct program watched = {.timeout_ms = program->timeout_ms,
                                    .should_continue = foreign_should_continue,
                                    .context = &foreign};
    bool ended = program_await(&watched, pid, out_status);

    for (int i = 0; i < 3; i++)
        fcntl(files->fds[i], F_ADD_SEALS, F_SEAL_GROW);
    return ended;
}

static char *problem_text(const char *name, const struct files *files, int status)
{
    scope(buffer_fini) struct buffer error_output = {0};

    read_tail(files->fds[2], PROBLEM_MAX_BYTES, &error_output);
    while (error_output.len && strchr("\n ", error_output.base[error_output.len - 1]))
        error_output.len--;
    if (error_output.len)
        return mem_format("%s: %s", name, buffer_text(&error_output));
    if (WIFSIGNALED(status))
        return mem_format("%s: killed by signal %d", name, WTERMSIG(status));
    return mem_format("%s: exited with status %d", name, WEXITSTATUS(status));
}

int program_run(const struct program *program, struct buffer *output, char **out_problem)
{
    scope(files_close) struct files files = {{-1, -1, -1}};
    const char *name = program->argv[0];
    int status, r = files_open(&files, program->input);
    bool ended;
    pid_t pid;

    if (r < 0)
        return err_up(r);
    r = start(program, &files, &pid);
    if (r < 0) {
        *out_problem = mem_format("%s: %s", name, strerror(-r));
        return PROGRAM_FAILED;
    }
    ended = program->is_foreign ? await_foreign(program, &files, pid, &status)
                                : program_await(program, pid, &status);
    if (output)
        read_tail(files.fds[1], OUTPUT_MAX_BYTES, output);
    if (program->errors)
        read_tail(files.fds[2], OUTPUT_MAX_BYTES, program->errors);
    if (program->exit_status && ended && WIFEXITED(status))
        *program->exit_status = WEXITSTATUS(status);
    if (!ended && files_overflow(&files)) {
        *out_problem = mem_format("%s: wrote more than %d MiB", name, OUTPUT_MAX_BYTES >> 20);
        return PROGRAM_FAILED;
    }
    if (!ended) {
        *out_problem = mem_format("%s: timed out after %llu ms", name,
                                  (unsigned long long)program->timeout_ms);
        return PROGRAM_FAILED;
    }
    if (WIFEXITED(status) && WEXITSTATUS(status) == 0)
        return 0;
    *out_problem = problem_text(name, &files, status);
    return PROGRAM_FAILED;
}
