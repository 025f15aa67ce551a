/*
 * A lab directory with fake tasks. Child processes of the test act as their supervisors and
 * programs.
 */
#pragma once

#include <check.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/lab/faults/lab_inventory.h"
#include "server/worker/runtime/task_dir.h"
#include "tests/unit/scratch.h"

struct staged {
    char id[33];
    struct proc supervisor, program;
};

/* Run a fake supervisor and its program. Both die with the test. */
static inline _Noreturn void stage_supervise(const char *path, int pid_fd)
{
    pid_t program;
    int lock;

    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (task_dir_lock(path, &lock) != 0)
        _exit(1);
    program = fork();
    if (program == 0)
        prctl(PR_SET_PDEATHSIG, SIGKILL);
    else if (write(pid_fd, &program, sizeof program) < 0)
        _exit(1);
    for (;;)
        pause();
}

static inline void stage_spec(const char *path, char *id, const char *service)
{
    Supervise__Container container = SUPERVISE__CONTAINER__INIT, *containers[] = {&container};
    Worker__Assignment assignment = WORKER__ASSIGNMENT__INIT;
    Supervise__Spec spec = SUPERVISE__SPEC__INIT;

    container.name = (char *)"main";
    container.essential = true;
    assignment.service = (char *)service;
    spec.task_id = id;
    spec.assignment = &assignment;
    spec.containers = containers;
    spec.n_containers = 1;
    ck_assert_int_eq(task_dir_write_spec(path, &spec), 0);
}

/* Write the supervisor's state file for the task and its only container. */
static inline void stage_state(const char *worker, const struct staged *task, State__TaskState now)
{
    scope(text_free) char *path = task_dir_path(scratch_path(worker), task->id);
    scope(text_free) char *pid = mem_format("%d", (int)task->program.pid);
    State__Container container = STATE__CONTAINER__INIT, *containers[] = {&container};
    Command__TaskReport report = COMMAND__TASK_REPORT__INIT;
    Supervise__State state = SUPERVISE__STATE__INIT;

    container.runtime_id = pid;
    container.state = report.state = now;
    report.containers = containers;
    report.n_containers = 1;
    state.report = &report;
    ck_assert_int_eq(task_dir_write_state(path, &state), 0);
}

/* Create a running task whose id is `digit` repeated 32 times. */
static inline struct staged stage_task(const char *worker, char digit, const char *service)
{
    struct staged task = {0};
    scope(text_free) char *path = NULL;
    pid_t supervisor, program;
    int pipe_fds[2];

    memset(task.id, digit, sizeof task.id - 1);
    path = task_dir_path(scratch_path(worker), task.id);
    ck_assert_int_eq(task_dir_init(scratch_path(worker)), 0);
    ck_assert_int_eq(task_dir_create(scratch_path(worker), task.id), 0);
    stage_spec(path, task.id, service);
    ck_assert_int_eq(pipe(pipe_fds), 0);
    supervisor = fork();
    if (supervisor == 0)
        stage_supervise(path, pipe_fds[1]);
    close(pipe_fds[1]);
    ck_assert_int_eq(read(pipe_fds[0], &program, sizeof program), sizeof program);
    close(pipe_fds[0]);
    ck_assert_int_eq(proc_identify(supervisor, &task.supervisor), 0);
    ck_assert_int_eq(proc_identify(program, &task.program), 0);
    stage_state(worker, &task, STATE__TASK_STATE__TASK_RUNNING);
    return task;
}

static inline void stage_end(const struct staged *task)
{
    proc_signal(&task->program, SIGKILL);
    proc_signal(&task->supervisor, SIGKILL);
    ck_assert_int_eq(waitpid(task->supervisor.pid, NULL, 0), task->supervisor.pid);
}
