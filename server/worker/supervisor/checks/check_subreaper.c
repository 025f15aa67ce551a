#include "server/worker/supervisor/checks/check_subreaper.h"

#include <signal.h>
#include <stdbool.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/worker/supervisor/process.h"

/* Die with the supervisor. The agent finds any remaining processes by their environment. */
static void die_with(pid_t parent)
{
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent)
        _exit(128 + SIGKILL);
}

/* Reap exited children. If the check was among them, store its exit status and return true. */
static bool has_ended(pid_t check, int *out_code)
{
    siginfo_t info = {0};

    while (waitid(P_ALL, 0, &info, WEXITED | WNOHANG) == 0 && info.si_pid) {
        if (info.si_pid == check) {
            *out_code = info.si_code == CLD_EXITED ? info.si_status : 128 + info.si_status;
            return true;
        }
        info = (siginfo_t){0};
    }
    return false;
}

static _Noreturn void supervise_check(pid_t check, const sigset_t *signals)
{
    int code = 128 + SIGKILL;

    while (sigwaitinfo(signals, NULL) != SIGTERM && !has_ended(check, &code))
        continue;
    process_kill_descendants();
    _exit(code);
}

pid_t check_subreaper_start(void)
{
    pid_t parent = getppid(), subreaper = getpid(), check;
    sigset_t signals;

    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    sigaddset(&signals, SIGCHLD);
    sigprocmask(SIG_SETMASK, &signals, NULL);
    if (prctl(PR_SET_CHILD_SUBREAPER, 1) < 0)
        return -1;
    check = fork();
    if (check <= 0)
        return check == 0 ? subreaper : -1;
    close_range(0, ~0U, 0); /* Otherwise readers of the check's output would never see EOF. */
    die_with(parent);
    supervise_check(check, &signals);
}
