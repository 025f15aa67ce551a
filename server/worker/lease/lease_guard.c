#include "server/worker/lease/lease_guard.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/pidfd.h>
#include <sys/prctl.h>
#include <time.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/worker/lease/lease_file.h"
#include "server/worker/runtime/cgroup.h"
#include "server/worker/runtime/cgroup_tree.h"
#include "server/worker/supervisor/process.h"
#include "storage/files/file.h"

enum {
    ALARM_REPEAT_MS = 20,
    GUARD_DELAY_MS = 100, /* The supervisor has this long to end the task in an orderly way. */
    KILL_RETRY_MS = 2,
};

struct lease_guard {
    const Supervise__Spec *spec;
    struct lease_file *file;
    int pidfd; /* Of the guard process. */
    timer_t alarm;
};

/* ---- common to the supervisor and the guard process */

/* SIGCONT is the one signal that continues a stopped process. */
static int alarm_create(timer_t *out)
{
    struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGCONT};

    return timer_create(CLOCK_BOOTTIME, &event, out) < 0 ? err_new(-errno) : 0;
}

/* Send the signal at `at_ms`, or soon if that is 0, and then repeatedly. */
static void alarm_set(timer_t alarm, uint64_t at_ms)
{
    uint64_t ms = at_ms ? at_ms : lease_clock_ms() + ALARM_REPEAT_MS;
    const struct itimerspec when = {
        .it_value = {(time_t)(ms / 1000), (long)(ms % 1000) * 1000000},
        .it_interval = {0, ALARM_REPEAT_MS * 1000000L},
    };

    timer_settime(alarm, TIMER_ABSTIME, &when, NULL);
}

static bool has_exited(int pidfd, int timeout_ms)
{
    return poll(&(struct pollfd){.fd = pidfd, .events = POLLIN}, 1, timeout_ms) > 0;
}

/* Send SIGKILL to the task's processes, and return their number. Control groups come first, because
 * reading a process's environment may block. */
static size_t kill_task(const Supervise__Spec *spec)
{
    scope(text_free) char *marker = mem_format("CAIS_TASK_ID=%s", spec->task_id);
    size_t count = cgroup_tree_kill(spec->cgroup_path);

    for (size_t i = 0; i < spec->n_cgroups; i++)
        count += cgroup_kill(spec->cgroups[i]);
    return count + process_kill_marked(marker);
}

static void kill_and_release(const struct lease_guard *guard)
{
    while (kill_task(guard->spec) > 0)
        poll(NULL, 0, KILL_RETRY_MS);
    (void)lease_file_release(guard->file); /* On failure, the agent tries again. */
}

/* ---- the guard process */

static void on_alarm(int number)
{
    (void)number;
}

/* Make the process hard to delay or to kill by accident. Without privileges, some of this fails. */
static void harden(void)
{
    sigset_t others;

    sigfillset(&others);
    sigdelset(&others, SIGCONT);
    sigaction(SIGCONT, &(struct sigaction){.sa_handler = on_alarm}, NULL);
    sigprocmask(SIG_SETMASK, &others, NULL);
    setsid();
    prctl(PR_SET_NAME, "lease-guard");
    (void)file_write_setting("/proc/self/oom_score_adj", "-1000");
    (void)mlockall(MCL_CURRENT | MCL_ONFAULT);
}

/* Return when the supervisor has exited, or should have ended the task. */
static void await_end(struct lease_file *file, int supervisor)
{
    timer_t alarm;

    if (alarm_create(&alarm) < 0)
        return;
    for (;;) {
        uint64_t kill_ms = lease_file_kill_ms(file);
        uint64_t due_ms = kill_ms ? kill_ms + GUARD_DELAY_MS : 0;

        if (due_ms && lease_clock_ms() >= due_ms)
            return;
        alarm_set(alarm, due_ms);
        if (has_exited(supervisor, -1))
            return;
    }
}

static _Noreturn void run_guard(const struct lease_guard *guard, int supervisor)
{
    harden();
    await_end(guard->file, supervisor);
    pidfd_send_signal(supervisor, SIGKILL, NULL, 0); /* It may be about to start a container. */
    kill_and_release(guard);
    _exit(0);
}

/* ---- the supervisor */

static int fork_guard(struct lease_guard *guard)
{
    scope(file_close) int supervisor = pidfd_open(getpid(), 0);
    pid_t pid = supervisor < 0 ? -1 : fork();

    if (pid == 0)
        run_guard(guard, supervisor);
    guard->pidfd = pid < 0 ? -1 : pidfd_open(pid, 0);
    return guard->pidfd < 0 ? err_new(-errno) : 0;
}

int lease_guard_open(const Supervise__Spec *spec, struct lease_guard **out)
{
    scope(lease_guard_close) struct lease_guard *guard = NULL;
    timer_t alarm;
    int r = alarm_create(&alarm);

    if (r < 0)
        return err_up(r);
    guard = mem_new(struct lease_guard);
    *guard = (struct lease_guard){.spec = spec, .pidfd = -1, .alarm = alarm};
    r = lease_file_open(".", &guard->file);
    if (r != 0)
        return r > 0 ? err_new(-ENOENT) : err_up(r);
    r = fork_guard(guard);
    if (r < 0)
        return err_up(r);
    *out = steal(guard);
    return 0;
}

static const char *find_loss(struct lease_guard *guard)
{
    if (lease_file_has_run_out(guard->file))
        return LEASE_RAN_OUT_REASON;
    if (has_exited(guard->pidfd, 0))
        return "The process that guards the task's lease was killed";
    switch (lease_file_watchdog(guard->file)) {
    case LEASE_WATCHDOG_UNAVAILABLE:
        return "CannotStartContainerError: the worker cannot use its --watchdog device; see "
               "watchdog.log in its directory";
    case LEASE_WATCHDOG_TOO_SLOW:
        return "CannotStartContainerError: the lease is too short for the timeout of the worker's "
               "watchdog; raise cais:lease";
    default:
        return NULL;
    }
}

enum lease_verdict lease_guard_check(struct lease_guard *guard, const char **out_reason)
{
    uint64_t kill_ms = lease_file_kill_ms(guard->file);
    bool is_awaited = kill_ms == 0 || lease_file_watchdog(guard->file) == LEASE_WATCHDOG_WANTED;

    *out_reason = find_loss(guard);
    if (*out_reason)
        return LEASE_LOST;
    alarm_set(guard->alarm, is_awaited ? 0 : kill_ms);
    return is_awaited ? LEASE_AWAITED : LEASE_VALID;
}

void lease_guard_end_task(struct lease_guard *guard)
{
    kill_and_release(guard);
    pidfd_send_signal(guard->pidfd, SIGKILL, NULL, 0);
    timer_settime(guard->alarm, 0, &(struct itimerspec){0}, NULL);
}

void lease_guard_close(struct lease_guard *guard)
{
    if (!guard)
        return;
    timer_delete(guard->alarm);
    file_close(guard->pidfd);
    lease_file_close(guard->file);
    free(guard);
}
