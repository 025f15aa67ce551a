/* The target's side of a move. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/system/clock.h"
#include "server/system/log.h"
#include "server/system/program.h"
#include "server/system/spawn.h"
#include "server/worker/volumes/jobs/incoming.h"
#include "server/worker/volumes/jobs/move/link.h"
#include "server/worker/volumes/jobs/move/move.h"
#include "server/worker/volumes/jobs/steps.h"
#include "storage/files/file.h"

enum {
    EXIT_MS = 10000, /* For rsync to exit after its connection has ended. */
    ERRORS_BYTES = 64 << 10,
    RSYNC_FILE_ERROR = 11, /* Its exit statuses. */
    RSYNC_PARTIAL = 23,
};

/* Without a chroot, the daemon would rewrite symbolic links. A worker that is not root gets the
 * right to use one from a user namespace. */
static const char *const rootless_argv[] = {
    "unshare",  "--map-current-user",   "--keep-caps", "rsync", "--server",
    "--daemon", "--config=rsyncd.conf", ".",           NULL};
static const char *const *const root_argv = rootless_argv + 3;

static char *check_programs(void)
{
    const char *const argv[] = {rootless_argv[0], rootless_argv[1], rootless_argv[2], "true", NULL};
    const struct program probe = {.argv = argv, .timeout_ms = STEP_NO_TIMEOUT_MS};
    scope(text_free) char *reason = NULL;

    if (geteuid() == 0 || program_run(&probe, NULL, &reason) == 0)
        return steps_require("rsync");
    return mem_format("a worker needs root or user namespaces to receive a volume: %s",
                      reason ? reason : "unshare cannot be started");
}

/* The path comes from the environment, because the file's syntax has no quoting. */
static char *configure(const struct step *step)
{
    scope(text_free) char *path = mem_format("%s/rsyncd.conf", step->job_path);
    scope(text_free) char *data = incoming_path(step);
    scope(text_free) char *text =
        mem_format("log file = /dev/null\n"
                   "reverse lookup = no\n"
                   "[" MOVE_MODULE "]\n"
                   "path = %%INCOMING%%\n"
                   "use chroot = yes\n"
                   "read only = no\n"
                   "write only = yes\n"
                   "numeric ids = yes\n"
                   "%s",
                   step->order->job_id, geteuid() == 0 ? "uid = 0\ngid = 0\n" : "");
    int r = file_replace(path, text_bytes(text), 0600, FILE_NO_SYNC);

    setenv("INCOMING", data, 1);
    return r < 0 ? mem_format("cannot write %s: %s", path, strerror(-r)) : NULL;
}

/* Returns 0 or -errno. The caller closes *out_socket. */
static int start_rsync(const struct step *step, int errors_fd, pid_t *out_pid, int *out_socket)
{
    struct spawn_fd fds[] = {{-1, STDIN_FILENO},
                             {-1, STDOUT_FILENO},
                             {errors_fd, STDERR_FILENO},
                             {step->lock_fd, step->lock_fd}};
    const struct spawn spawn = {.argv = geteuid() == 0 ? root_argv : rootless_argv,
                                .dir = step->job_path,
                                .fds = fds,
                                .fd_count = sizeof fds / sizeof *fds,
                                .group = SPAWN_NEW_GROUP};
    int pair[2], r;

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0)
        return -errno;
    fds[0].from = fds[1].from = pair[1];
    r = spawn_start(&spawn, out_pid);
    close(pair[1]);
    *out_socket = pair[0];
    return r;
}

/* Return what rsync could not write here. Other failures are for the source to retry or report. */
static char *own_failure(int errors_fd, int status)
{
    scope(buffer_fini) struct buffer output = {0};
    const char *errors;

    (void)file_read_at(errors_fd, 0, ERRORS_BYTES, &output);
    errors = buffer_text(&output);
    if (move_is_out_of_space(errors))
        return mem_string(MOVE_DISK_FULL);
    if (text_starts_with(errors, "rsync: ") &&
        (WEXITSTATUS(status) == RSYNC_FILE_ERROR || WEXITSTATUS(status) == RSYNC_PARTIAL))
        return mem_format("%.*s", (int)strcspn(errors, "\n"), errors);
    return NULL;
}

/* The source waits for the flush, which leaves little to write while the tasks are stopped. */
static char *serve(const struct step *step, struct link *link)
{
    scope(file_close) int errors_fd = memfd_create("errors", MFD_CLOEXEC);
    int socket = -1, status = 0;
    pid_t pid = 0;
    int r = errors_fd < 0 ? -errno : start_rsync(step, errors_fd, &pid, &socket);

    if (r == 0)
        free(link_relay(link, socket, socket));
    file_close(socket);
    if (r < 0)
        return mem_format("cannot start rsync: %s", strerror(-r));
    program_await(&(struct program){.timeout_ms = EXIT_MS}, pid, &status);
    kill(-pid, SIGKILL); /* Its child must not write during the next connection. */
    return status == 0 ? incoming_flush(step) : own_failure(errors_fd, status);
}

static char *serve_all(const struct step *step, struct link *link)
{
    struct log_quota quota = {0};
    char *problem = NULL;
    uint64_t suppressed;

    while (!problem) {
        scope(text_free) char *refusal = link_accept(link);

        if (!refusal)
            problem = serve(step, link);
        else if (log_quota_admits(&quota, clock_steady_ms(), &suppressed))
            log_warning("volume.link_refused volume=%s error=\"%s\"", step->order->volume, refusal);
        if (!problem)
            link_hang_up(link);
    }
    return problem;
}

char *move_receive(const struct step *step)
{
    Volume__StepResult result = VOLUME__STEP_RESULT__INIT;
    scope(link_free) struct link *link = NULL;
    char *problem = check_programs();

    if (!problem)
        problem = step->order->port ? incoming_check(step) : incoming_start(step);
    if (!problem)
        problem = configure(step);
    if (!problem)
        problem = link_new(step->start, &link);
    if (!problem)
        problem = link_listen(link, &result.port);
    if (problem)
        return problem;
    step_report(&result);
    return serve_all(step, link);
}
