#include "server/lab/machine.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/logs/task_files.h"
#include "server/lab/proc.h"
#include "server/net/local.h"
#include "server/system/procfs.h"
#include "server/system/program_path.h"
#include "server/system/spawn.h"
#include "server/worker/balancer/haproxy/master_request.h"
#include "server/worker/oci/task_setup.h"
#include "storage/files/file.h"

enum {
    STEP_MS = 2,
    STEPS_MAX = 200, /* A process that survives SIGKILL for longer is stuck in the kernel. */
};

static void count_one(void *context, const char *path)
{
    size_t *count = context;

    *count += task_files_supervisor(path) > 0;
}

size_t machine_task_count(const char *worker_dir)
{
    size_t count = 0;

    task_files_each(worker_dir, count_one, &count);
    return count;
}

bool machine_may_have_tasks(const char *worker_dir)
{
    size_t count = 0;

    return task_files_each(worker_dir, count_one, &count) < 0 || count > 0;
}

/* Identify a task's supervisor. The lock is checked again afterwards, to be sure that the identity
 * is its holder's. */
static bool identify(const char *path, struct proc *out)
{
    pid_t pid = task_files_supervisor(path);

    return pid > 0 && proc_identify(pid, out) == 0 && task_files_supervisor(path) == pid;
}

static void stop_one(void *context, const char *path)
{
    struct proc shim;
    size_t *count = context;

    if (identify(path, &shim) && proc_signal(&shim, SIGTERM) == 0)
        ++*count;
}

size_t machine_stop_tasks(const char *worker_dir)
{
    size_t count = 0;

    task_files_each(worker_dir, stop_one, &count);
    return count;
}

/* Stop the supervisor first. It then reacts to nothing and, as a subreaper, keeps all its
 * descendants, so they can be killed before it. */
static bool destroy(const struct proc *shim)
{
    if (proc_signal(shim, SIGSTOP) < 0)
        return false;
    for (int i = 0; i < STEPS_MAX && proc_signal_descendants(shim, SIGKILL) > 0; i++)
        usleep(STEP_MS * 1000);
    proc_signal(shim, SIGKILL);
    for (int i = 0; i < STEPS_MAX && proc_state(shim) != PROC_GONE; i++)
        usleep(STEP_MS * 1000);
    return true;
}

static void destroy_one(void *context, const char *path)
{
    struct proc shim;
    size_t *count = context;

    if (identify(path, &shim) && destroy(&shim))
        ++*count;
}

/* Parallel `cais task down` processes for tasks with real containers. */
struct clearing {
    pid_t *pids;
    size_t count;
};

static void start_clearing(void *context, const char *path)
{
    struct clearing *clearing = context;
    pid_t pid;

    if (!task_has_bundles(path) || task_files_supervisor(path) > 0 ||
        task_down_spawn(path, &pid) < 0)
        return;
    clearing->pids = mem_resize(clearing->pids, clearing->count + 1, sizeof pid);
    clearing->pids[clearing->count++] = pid;
}

void machine_clear_tasks(const char *worker_dir)
{
    struct clearing clearing = {0};

    task_files_each(worker_dir, start_clearing, &clearing);
    for (size_t i = 0; i < clearing.count; i++)
        spawn_wait(clearing.pids[i]);
    free(clearing.pids);
}

size_t machine_destroy_balancer(const char *worker_dir)
{
    scope(text_free) char *dir = mem_format("%s/balancer", worker_dir);
    scope(text_free) char *rules = mem_format("%s/filter/applied", worker_dir);
    const char *const argv[] = {"cais", "task", "unguard", worker_dir, NULL};
    size_t count;
    pid_t pid;

    if (access(dir, F_OK) < 0)
        return 0;
    count = machine_destroy_strays(dir);
    if (access(rules, F_OK) == 0 &&
        spawn_start(&(struct spawn){.path = SPAWN_SELF, .argv = argv}, &pid) == 0)
        spawn_wait(pid);
    return count;
}

size_t machine_destroy_tasks(const char *worker_dir)
{
    size_t count = 0;

    machine_destroy_balancer(worker_dir);
    task_files_each(worker_dir, destroy_one, &count);
    machine_clear_tasks(worker_dir);
    return count;
}

void machine_halt(const char *worker_dir)
{
    size_t count = 0;

    machine_destroy_strays(worker_dir); /* Also catches supervisors that were just starting. */
    machine_destroy_balancer(worker_dir);
    task_files_each(worker_dir, destroy_one, &count);
}

/* ---- supervisors whose directory is gone */

struct stray_search {
    const char *dir;
    size_t count;
};

/* A directory counts as below itself. */
static bool is_below(const char *path, const char *dir)
{
    return text_starts_with(path, dir) && (path[strlen(dir)] == '/' || !path[strlen(dir)]);
}

/* Return whether these are the arguments of an HAProxy master, `haproxy ... -f DIR/...`. The master
 * inserts arguments before those it was started with. */
static bool is_haproxy_below(const char *args, const char *dir)
{
    const char *name = strrchr(args, '/');

    if (strcmp(name ? name + 1 : args, "haproxy") != 0)
        return false;
    for (const char *arg = args; *arg; arg += strlen(arg) + 1)
        if (is_below(arg, dir))
            return true;
    return false;
}

/* Return whether the process was started as `cais shim DIR/...`, `cais names DIR/...` or `cais task
 * COMMAND DIR/...`, or is an HAProxy or UDP relay of a node under DIR. */
static bool supervises_below(pid_t pid, const char *dir)
{
    char args[PROC_COMMAND_SIZE];
    const char *command, *next;

    if (proc_command(pid, args) < 0)
        return false;
    command = args + strlen(args) + 1; /* Three more NULs follow the end. */
    next = command + strlen(command) + 1;
    if (strcmp(args, "cais") != 0)
        return is_haproxy_below(args, dir);
    if (strcmp(command, "task") == 0)
        return is_below(next + strlen(next) + 1, dir);
    return (strcmp(command, "shim") == 0 || strcmp(command, "names") == 0 ||
            strcmp(command, "relay") == 0 || strcmp(command, "watchdog") == 0) &&
           is_below(next, dir);
}

static void destroy_stray(void *context, pid_t pid)
{
    struct stray_search *search = context;
    struct proc shim;

    if (proc_identify(pid, &shim) == 0 && supervises_below(pid, search->dir) && destroy(&shim))
        search->count++;
}

size_t machine_destroy_strays(const char *dir)
{
    struct stray_search search = {dir, 0};

    procfs_each(destroy_stray, &search);
    return search.count;
}

bool machine_has_balancer(const char *worker_dir)
{
    scope(text_free) char *dir = mem_format("%s/balancer", worker_dir);
    scope(file_close) int fd = -1;

    return local_dial(dir, MASTER_SOCKET, &fd) == 0;
}

bool machine_has_haproxy(void)
{
    scope(text_free) char *program = program_path("haproxy");

    return program != NULL;
}
