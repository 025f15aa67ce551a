/*
 * Tests a machine's processes and tasks. Child processes stand in for supervisors and their
 * programs.
 */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/lab/machine.h"
#include "server/lab/proc.h"
#include "tests/unit/cases.h"

#define TASK "0123456789abcdef0123456789abcdef"

static char dir[32];
static char task[128];

static void set_up(void)
{
    char path[64];

    strcpy(dir, "/tmp/machine-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(dir));
    snprintf(path, sizeof path, "%s/tasks", dir);
    ck_assert_int_eq(mkdir(path, 0700), 0);
    snprintf(task, sizeof task, "%s/" TASK, path);
    ck_assert_int_eq(mkdir(task, 0700), 0);
}

static int remove_one(const char *path, const struct stat *st, int kind, struct FTW *at)
{
    (void)st, (void)kind, (void)at;
    return remove(path);
}

static void tear_down(void)
{
    nftw(dir, remove_one, 8, FTW_DEPTH | FTW_PHYS);
}

static void hold_lock(void)
{
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    char file[160];
    int fd;

    snprintf(file, sizeof file, "%s/lock", task);
    fd = open(file, O_RDWR | O_CREAT, 0600);
    if (fd < 0 || fcntl(fd, F_SETLK, &lock) < 0)
        _exit(1);
}

/* Create an orphaned grandchild in its own session, so that only the adopting supervisor ties it to
 * the task. It writes its pid to `to`. */
static void leave_a_grandchild(int to)
{
    if (fork() == 0) {
        if (fork() > 0)
            _exit(0);
        setsid();
        signal(SIGTERM, SIG_IGN);
        pid_t self = getpid();
        if (write(to, &self, sizeof self) < 0)
            _exit(1);
        for (;;)
            pause();
    }
}

/* Start a supervisor that holds the lock and adopts a grandchild. */
static void start_supervisor(struct proc *out, struct proc *out_grandchild)
{
    int ends[2];
    pid_t pid, grandchild;

    ck_assert_int_eq(pipe(ends), 0);
    pid = fork();
    if (pid == 0) {
        signal(SIGTERM, SIG_DFL); /* The test runner has a handler of its own. */
        prctl(PR_SET_CHILD_SUBREAPER, 1);
        hold_lock();
        leave_a_grandchild(ends[1]);
        for (;;)
            pause();
    }
    ck_assert_int_eq(read(ends[0], &grandchild, sizeof grandchild), sizeof grandchild);
    ck_assert_int_eq(proc_identify(pid, out), 0);
    ck_assert_int_eq(proc_identify(grandchild, out_grandchild), 0);
    close(ends[0]);
    close(ends[1]);
}

TEST(losing_a_machine_ends_its_tasks_to_the_last_descendant)
{
    struct proc supervisor, grandchild;
    int status;

    ck_assert_uint_eq(machine_task_count(dir), 0);
    start_supervisor(&supervisor, &grandchild);
    ck_assert_uint_eq(machine_task_count(dir), 1);
    ck_assert_uint_eq(machine_destroy_tasks(dir), 1);
    ck_assert_int_eq(proc_state(&supervisor), PROC_GONE);
    ck_assert_int_eq(proc_state(&grandchild), PROC_GONE);
    ck_assert_int_eq(waitpid(supervisor.pid, &status, 0), supervisor.pid);
    ck_assert(WIFSIGNALED(status));
    ck_assert_int_eq(WTERMSIG(status), SIGKILL);
    ck_assert_uint_eq(machine_task_count(dir), 0);
    ck_assert_uint_eq(machine_destroy_tasks(dir), 0);
}

TEST(stopping_tasks_is_left_to_their_supervisors)
{
    struct proc supervisor, grandchild;
    int status;

    start_supervisor(&supervisor, &grandchild);
    ck_assert_uint_eq(machine_stop_tasks(dir), 1);
    ck_assert_int_eq(waitpid(supervisor.pid, &status, 0), supervisor.pid);
    ck_assert_int_eq(WTERMSIG(status), SIGTERM);
    ck_assert_int_eq(proc_state(&grandchild), PROC_RUNNING);
    ck_assert_int_eq(proc_signal(&grandchild, SIGKILL), 0);
}

/* Start a process with a supervisor's command line: a shell whose script is named `shim` and blocks
 * reading a line. */
static void start_fake_supervisor(const char *path, struct proc *out)
{
    char script[64];
    FILE *file;
    int ends[2];
    pid_t pid;

    snprintf(script, sizeof script, "%s/shim", dir);
    file = fopen(script, "w");
    ck_assert_ptr_nonnull(file);
    fputs("echo ready >&2; read line\n", file);
    fclose(file);
    ck_assert_int_eq(pipe(ends), 0);
    pid = fork();
    if (pid == 0) {
        int input_pipe[2];

        if (chdir(dir) < 0 || pipe(input_pipe) < 0)
            _exit(1);
        dup2(input_pipe[0], STDIN_FILENO);
        dup2(ends[1], STDERR_FILENO);
        execl("/bin/sh", "cais", "shim", path, NULL);
        _exit(1);
    }
    ck_assert_int_eq(read(ends[0], script, 1), 1); /* The exec has completed. */
    ck_assert_int_eq(proc_identify(pid, out), 0);
    close(ends[0]);
    close(ends[1]);
}

TEST(a_stray_is_found_by_how_it_was_started)
{
    struct proc inside, outside;
    char path[96];

    snprintf(path, sizeof path, "%s/w1/tasks/" TASK, dir);
    start_fake_supervisor(path, &inside);
    snprintf(path, sizeof path, "%s-2/w1/tasks/" TASK, dir); /* Another lab with a similar path. */
    start_fake_supervisor(path, &outside);
    ck_assert_uint_eq(machine_destroy_strays(dir), 1);
    ck_assert_int_eq(proc_state(&inside), PROC_GONE);
    ck_assert_int_eq(proc_state(&outside), PROC_RUNNING);
    ck_assert_int_eq(proc_signal(&outside, SIGKILL), 0);
}

TEST(a_process_is_known_by_more_than_its_pid)
{
    struct proc self, other;

    ck_assert_int_eq(proc_identify(getpid(), &self), 0);
    ck_assert_int_eq(proc_state(&self), PROC_RUNNING);
    ck_assert_int_eq(proc_signal(&self, 0), 0);
    other = self;
    other.start_time++;
    ck_assert_int_eq(proc_state(&other), PROC_GONE);
    ck_assert_int_eq(proc_signal(&other, SIGKILL), -ESRCH);
    ck_assert_int_eq(proc_signal(&(struct proc){0}, SIGKILL), -ESRCH);
    ck_assert_int_eq(proc_state(&(struct proc){0}), PROC_GONE);
}

TEST(stopped_and_gone_are_seen)
{
    struct proc child;
    int status;
    pid_t pid = fork();

    if (pid == 0) {
        for (;;)
            pause();
    }
    ck_assert_int_eq(proc_identify(pid, &child), 0);
    ck_assert_int_eq(proc_signal(&child, SIGSTOP), 0);
    ck_assert_int_eq(waitpid(pid, &status, WUNTRACED), pid);
    ck_assert_int_eq(proc_state(&child), PROC_STOPPED);
    ck_assert_int_eq(proc_signal(&child, SIGKILL), 0);
    ck_assert_int_eq(waitid(P_PID, (id_t)pid, &(siginfo_t){0}, WEXITED | WNOWAIT), 0);
    ck_assert_int_eq(proc_state(&child), PROC_GONE); /* A zombie counts as gone. */
    waitpid(pid, &status, 0);
    ck_assert_int_eq(proc_identify(pid, &child), -ESRCH);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
