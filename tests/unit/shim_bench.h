/*
 * A worker's directory with one task in it, for tests that run real supervisors.
 */
#pragma once

#include <check.h>
#include <ftw.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/pidfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/system/clock.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/supervisor/fork_server.h"
#include "server/worker/supervisor/process.h"
#include "tests/unit/as_cais.h"
#include "tests/unit/cases.h"

/* Marker in the environment of every process that a test starts. It is unique so that parallel
 * tests do not kill each other's processes. */
static char bench_mark[96];

static inline const char *bench_mark_value(void)
{
    return strchr(bench_mark, '=') + 1;
}

struct bench {
    char dir[64];
    char *id;   /* Unique, because it names cgroups and marks processes on the whole machine. */
    char *task; /* DIR/tasks/ID */
    int agent;  /* The socket that supervisors notify. */
    int shim;   /* pidfd */
    struct fork_server *fork_server;
};

static struct bench bench;

static inline int bench_remove_entry(const char *path, const struct stat *st, int kind,
                                     struct FTW *at)
{
    (void)st, (void)kind, (void)at;
    return remove(path);
}

static inline void bench_remove(const char *dir)
{
    nftw(dir, bench_remove_entry, 16, FTW_DEPTH | FTW_PHYS);
}

static inline void bench_open(void)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};

    snprintf(bench.dir, sizeof bench.dir, "/tmp/cais-shim-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(bench.dir));
    snprintf(bench_mark, sizeof bench_mark, "BENCH=%s", bench.dir);
    bench.id = mem_format("%032x", (unsigned)getpid());
    ck_assert_int_eq(task_dir_init(bench.dir), 0);
    ck_assert_int_eq(task_dir_create(bench.dir, bench.id), 0);
    bench.task = task_dir_path(bench.dir, bench.id);
    bench.shim = -1;
    bench.fork_server = fork_server_new(bench.dir, 1);
    bench.agent = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    snprintf(at.sun_path, sizeof at.sun_path, "%s/agent.sock", bench.dir);
    ck_assert_int_eq(bind(bench.agent, (struct sockaddr *)&at, sizeof at), 0);
}

static inline bool bench_has_exited(int pidfd, int timeout_ms)
{
    struct pollfd waiting = {.fd = pidfd, .events = POLLIN};

    return poll(&waiting, 1, timeout_ms) == 1;
}

/* Kill the task's supervisor and wait for it to exit. */
static inline void bench_kill_supervisor(void)
{
    pid_t holder = task_dir_lock_holder(bench.task);
    int pidfd = holder > 0 ? pidfd_open(holder, 0) : -1;

    if (pidfd < 0)
        return;
    if (task_dir_lock_holder(bench.task) == holder)
        pidfd_send_signal(pidfd, SIGKILL, NULL, 0);
    bench_has_exited(pidfd, HANG_MS);
    close(pidfd);
}

static inline void bench_close(void)
{
    bench_kill_supervisor();
    if (bench.shim >= 0)
        close(bench.shim);
    process_kill_marked(bench_mark);
    fork_server_free(bench.fork_server);
    close(bench.agent);
    bench_remove(bench.dir);
    free(bench.task);
    free(bench.id);
}

/* Create a container that runs a shell script in the task's work/ directory. The caller frees the
 * result. */
static inline Supervise__Container *bench_container(const char *name, const char *script,
                                                    bool essential, uint32_t stop_timeout_ms)
{
    Supervise__Container *container = mem_new(Supervise__Container);

    supervise__container__init(container);
    container->name = mem_string(name);
    container->argv = mem_new_array(char *, 3);
    container->argv[container->n_argv++] = mem_string("/bin/sh");
    container->argv[container->n_argv++] = mem_string("-c");
    container->argv[container->n_argv++] = mem_string(script);
    container->environment = mem_new_array(char *, 2);
    container->environment[container->n_environment++] = mem_string("PATH=/usr/bin:/bin");
    container->environment[container->n_environment++] = mem_string(bench_mark);
    container->directory = mem_string("work");
    container->essential = essential;
    container->stop_timeout_ms = stop_timeout_ms;
    return container;
}

/* Create a container that runs until stopped, with a shell script as its health check. The caller
 * frees the result. */
static inline Supervise__Container *bench_checked(const char *name, const char *script,
                                                  bool essential)
{
    Supervise__Container *container = bench_container(name, "sleep 600", essential, NEVER_MS);
    Supervise__HealthCheck *check = mem_new(Supervise__HealthCheck);

    supervise__health_check__init(check);
    check->argv = mem_new_array(char *, 3);
    check->argv[check->n_argv++] = mem_string("/bin/sh");
    check->argv[check->n_argv++] = mem_string("-c");
    check->argv[check->n_argv++] = mem_string(script);
    check->interval_ms = 50;
    check->timeout_ms = HANG_MS;
    check->retries = 2;
    container->health_check = check;
    return container;
}

/* Make `container` depend on the first container. */
static inline Supervise__Container *bench_wait(Supervise__Container *container,
                                               Supervise__Until until)
{
    container->waits = mem_new_array(Supervise__Wait *, 1);
    container->n_waits = 1;
    container->waits[0] = mem_new(Supervise__Wait);
    supervise__wait__init(container->waits[0]);
    container->waits[0]->until = until;
    return container;
}

/* Start a supervisor for the task and return its pidfd, which the caller closes. */
static inline int bench_start(void)
{
    int pidfd = -1;

    ck_assert_int_eq(fork_server_start(bench.fork_server, bench.id, &pidfd), 0);
    return pidfd;
}

/* Write the spec and start its supervisor. Takes ownership of the containers. */
static inline void bench_run(Supervise__Container **containers, size_t count)
{
    Supervise__Spec *spec = mem_new(Supervise__Spec);

    supervise__spec__init(spec);
    spec->task_id = mem_string(bench.id);
    spec->containers = mem_new_array(Supervise__Container *, count);
    spec->n_containers = count;
    memcpy(spec->containers, containers, count * sizeof *containers);
    ck_assert_int_eq(task_dir_write_spec(bench.task, spec), 0);
    supervise__spec__free_unpacked(spec, NULL);
    bench.shim = bench_start();
}

static inline void bench_run_one(const char *script, uint32_t stop_timeout_ms)
{
    Supervise__Container *container = bench_container("main", script, true, stop_timeout_ms);

    bench_run(&container, 1);
}

/* Wait until the state file shows `state` or a later one. The caller frees the result. */
static inline Supervise__State *bench_await(State__TaskState state)
{
    uint64_t deadline = clock_steady_ms() + HANG_MS;

    for (;;) {
        struct pollfd waiting = {.fd = bench.agent, .events = POLLIN};
        Supervise__State *found;
        char poke[64];

        if (task_dir_read_state(bench.task, &found) == 0) {
            if (found->report->state >= state)
                return found;
            supervise__state__free_unpacked(found, NULL);
        }
        ck_assert_msg(clock_steady_ms() < deadline, "the task did not get to state %d", state);
        if (poll(&waiting, 1, HANG_MS) == 1)
            ck_assert_int_gt(recv(bench.agent, poke, sizeof poke, 0), 0);
    }
}

/* Wait until a file in the task's directory ends with a newline and return its contents. The caller
 * frees the result. */
static inline char *bench_file(const char *name)
{
    uint64_t deadline = clock_steady_ms() + HANG_MS;
    char path[256], text[4096];

    snprintf(path, sizeof path, "%s/%s", bench.task, name);
    for (;;) {
        FILE *file = fopen(path, "re");
        size_t n = file ? fread(text, 1, sizeof text - 1, file) : 0;

        if (file)
            fclose(file);
        text[n] = '\0';
        if (n > 0 && text[n - 1] == '\n')
            return mem_string(text);
        ck_assert_msg(clock_steady_ms() < deadline, "nothing in %s", name);
        poll(NULL, 0, 2);
    }
}

/* Read a pid that a script wrote to a file in its working directory. */
static inline pid_t bench_pid(const char *name)
{
    char *text = bench_file(name);
    pid_t pid = (pid_t)strtol(text, NULL, 10);

    free(text);
    ck_assert_int_gt(pid, 0);
    return pid;
}

/* Wait for the process to exit. */
static inline void bench_await_gone(pid_t pid)
{
    int pidfd = pidfd_open(pid, 0);

    if (pidfd < 0)
        return;
    ck_assert_msg(bench_has_exited(pidfd, HANG_MS), "process %d is still there", (int)pid);
    close(pidfd);
}

/* Wait for the task and its supervisor to finish and return the final state. The caller frees the
 * result. */
static inline Supervise__State *bench_ended(void)
{
    Supervise__State *state = bench_await(STATE__TASK_STATE__TASK_STOPPED);

    ck_assert(bench_has_exited(bench.shim, HANG_MS));
    return state;
}
