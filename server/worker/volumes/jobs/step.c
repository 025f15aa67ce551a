/*
 * The step runs in a child of this process, which only watches it and the agent. So whatever the
 * step is doing, there is a subreaper that can kill it and everything that it has started.
 */
#include "server/worker/volumes/jobs/step.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/pidfd.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/limits/volumes.h"
#include "server/base/mem.h"
#include "server/model/task/volume_name.h"
#include "server/system/clock.h"
#include "server/worker/supervisor/process.h"
#include "server/worker/volumes/encrypted_disk.h"
#include "server/worker/volumes/jobs/job_dir.h"
#include "server/worker/volumes/standby/freeze.h"

enum {
    AGENT_FD = STDIN_FILENO,
    LOCK_FD = 3,
    GRACE_FD = 4, /* A memfd in which the step stores its grace period. */
    GRACE_POLL_MS = 50,
    SNAPSHOT_CHARS = 255,
};

/* ---- for the step */

/* Return a copy that is cut before a UTF-8 sequence, not within one. The caller frees it. */
static char *shortened(const char *text, size_t max_len)
{
    size_t len = strnlen(text ? text : "", max_len);

    while (len > 0 && (text[len] & 0xc0) == 0x80)
        len--;
    return mem_format("%.*s", (int)len, text ? text : "");
}

void step_report(const Volume__StepResult *result)
{
    Volume__StepResult sent = VOLUME__STEP_RESULT__INIT;
    scope(text_free) char *problem = shortened(result->problem, STEP_PROBLEM_BYTES);
    scope(text_free) char *snapshot = shortened(result->snapshot, SNAPSHOT_CHARS);
    scope(text_free) char *mark = shortened(result->mark, LIMIT_ARCHIVE_MARK_CHARS);
    scope(text_free) char *label = shortened(result->label, LIMIT_ARCHIVE_LABEL_CHARS);
    uint8_t message[STEP_RESULT_BYTES];

    sent.job_id = 1; /* The agent replaces it. An empty message would read as the end. */
    sent.problem = problem;
    sent.snapshot = snapshot;
    sent.snapshot_ms = result->snapshot_ms;
    sent.mark = mark;
    sent.label = label;
    sent.state_ms = result->state_ms;
    sent.was_missing = result->was_missing;
    sent.port = result->port;
    sent.size_bytes = result->size_bytes;
    (void)send(AGENT_FD, message, volume__step_result__pack(&sent, message), MSG_NOSIGNAL);
}

void step_fail(const char *format, ...)
{
    Volume__StepResult result = VOLUME__STEP_RESULT__INIT;
    char problem[2 * STEP_PROBLEM_BYTES];
    va_list args;

    va_start(args, format);
    vsnprintf(problem, sizeof problem, format, args);
    va_end(args);
    result.problem = *problem ? problem : "the step failed";
    step_report(&result);
}

void step_set_grace(uint64_t grace_ms)
{
    if (pwrite(GRACE_FD, &grace_ms, sizeof grace_ms, 0) < 0)
        perror("cais " STEP_COMMAND ": grace period");
}

bool step_is_cancelled(void)
{
    return poll(&(struct pollfd){.fd = AGENT_FD, .events = POLLRDHUP}, 1, 0) > 0;
}

/* ---- the two processes */

static _Noreturn void run_child(const Volume__StepStart *start, step_function *run, pid_t parent)
{
    const char *home = volume_home_of(start->dir, start->order->volume);
    const char *path = mem_format("%s/volumes/%s", home, start->order->volume);
    const struct step step = {
        .order = start->order,
        .start = start,
        .volume_path = path,
        .source_path = path,
        .job_path = job_dir_path(home, start->order->job_id),
        .lock_fd = LOCK_FD,
    };

    if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent)
        run(&step);
    _exit(EXIT_SUCCESS);
}

static uint64_t grace_ms(void)
{
    uint64_t ms = 0;

    return pread(GRACE_FD, &ms, sizeof ms, 0) == sizeof ms ? ms : 0;
}

/* Wait until the child has exited, or the agent has hung up and the grace period is over. */
static void wait_for_end(int child_fd)
{
    struct pollfd ends[] = {{child_fd, POLLIN, 0}, {AGENT_FD, POLLRDHUP, 0}};
    uint64_t since_ms;

    while (poll(ends, 2, -1) < 0 && errno == EINTR)
        continue;
    since_ms = clock_steady_ms();
    while (clock_steady_ms() - since_ms < grace_ms() && poll(ends, 1, GRACE_POLL_MS) <= 0)
        continue;
}

static bool arrange_descriptors(void)
{
    int fd;

    if (dup2(STDOUT_FILENO, LOCK_FD) < 0 || dup2(STDERR_FILENO, STDOUT_FILENO) < 0)
        return false;
    fd = memfd_create("grace", MFD_CLOEXEC);
    return fd == GRACE_FD || (fd >= 0 && dup3(fd, GRACE_FD, O_CLOEXEC) >= 0);
}

static void supervise(const Volume__StepStart *start, step_function *run)
{
    pid_t self = getpid(), child = -1;
    int child_fd = -1;

    if (prctl(PR_SET_CHILD_SUBREAPER, 1) == 0 && arrange_descriptors())
        child = fork();
    if (child == 0)
        run_child(start, run, self);
    if (child > 0)
        child_fd = pidfd_open(child, 0);
    if (child_fd < 0)
        step_fail("the step's process cannot be started: %s", strerror(errno));
    else
        wait_for_end(child_fd);
    process_kill_descendants();
    freeze_sweep(start->dir); /* The step may have been killed in a round. */
}

int step_main(int argc, char **argv, step_function *run)
{
    uint8_t *message = mem_zeroed(1, STEP_START_BYTES);
    ssize_t len = argc == 1 ? recv(AGENT_FD, message, STEP_START_BYTES, MSG_DONTWAIT) : -1;
    Volume__StepStart *start =
        len > 0 ? volume__step_start__unpack(NULL, (size_t)len, message) : NULL;

    (void)argv;
    if (!start || !start->order || !volume_name_is_valid(start->order->volume)) {
        fputs("cais " STEP_COMMAND ": this command is for a worker's internal use\n", stderr);
        _exit(EXIT_FAILURE);
    }
    if (!step_is_cancelled())
        supervise(start, run);
    _exit(EXIT_SUCCESS);
}
