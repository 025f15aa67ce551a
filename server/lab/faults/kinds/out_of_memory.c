/*
 * A task hits its memory limit, and the kernel kills its program.
 *
 * A child of the daemon joins the program's cgroup and fills a memfd. The file is charged to the
 * cgroup but not to the child, so the OOM killer chooses the program. A high limit is lowered
 * first, so that the machine need not give a task gigabytes for this.
 */
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/pidfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/lab/daemon.h"
#include "server/lab/faults/kinds/kinds.h"
#include "server/lab/faults/programs.h"
#include "server/system/spawn.h"
#include "storage/files/file.h"

enum {
    HEADROOM_BYTES = 48 << 20, /* Headroom that the lowered limit leaves. */
    DEATH_MS = 12000,
    VALUE_SIZE = 32,
};

/* The names of a cgroup's memory files. */
struct controls {
    const char *usage, *limit, *swap;
};

static const struct controls version_1 = {"memory.usage_in_bytes", "memory.limit_in_bytes",
                                          "memory.swappiness"};
static const struct controls version_2 = {"memory.current", "memory.max", "memory.swap.max"};

struct victim {
    char id[TARGET_ID_SIZE];
    char *group;
    struct proc program, supervisor;
};

struct victims {
    struct victim *all;
    size_t count;
};

/* ---- cgroups */

static bool read_value(const char *dir, const char *name, char out[VALUE_SIZE])
{
    scope(text_free) char *path = mem_format("%s/%s", dir, name);

    return file_read_text(path, out, VALUE_SIZE) > 0;
}

static bool write_value(const char *dir, const char *name, const char *value)
{
    scope(text_free) char *path = mem_format("%s/%s", dir, name);

    return file_write_setting(path, value) == 0;
}

/* ---- in the worker thread */

/* Start a small program that joins the cgroup and fills a memfd. Return its pid, or 0. */
static pid_t start_filling(const char *group, uint64_t bytes)
{
    static char script[] = "echo 0 >\"$1\"/cgroup.procs && exec head -c \"$2\" /dev/zero";
    scope(text_free) char *count = mem_format("%" PRIu64, bytes);
    scope(file_close) int file = memfd_create("out-of-memory", MFD_CLOEXEC);
    const struct spawn spawn = {
        .path = "/bin/sh",
        .argv = (const char *const[]){"sh", "-c", script, "sh", group, count, NULL},
        .fds = &(struct spawn_fd){file, STDOUT_FILENO},
        .fd_count = 1,
    };
    pid_t pid;

    return file >= 0 && spawn_start(&spawn, &pid) == 0 ? pid : 0;
}

/* Return whether the program has died. */
static bool fill_until_dead(const struct victim *victim, uint64_t limit_bytes)
{
    scope(text_free) char *process = mem_format("/proc/%d", (int)victim->program.pid);
    scope(file_close) int program = pidfd_open(victim->program.pid, 0);
    struct pollfd death = {.fd = program, .events = POLLIN};
    pid_t filler;

    if (program < 0 || proc_state(&victim->program) == PROC_GONE)
        return true;
    write_value(process, "oom_score_adj", "1000");
    filler = start_filling(victim->group, 2 * limit_bytes);
    if (filler == 0)
        return false;
    while (poll(&death, 1, DEATH_MS) < 0 && errno == EINTR)
        ;
    kill(filler, SIGKILL);
    spawn_wait(filler);
    return death.revents != 0;
}

/* The cgroup's settings are restored afterwards, for a program that its restart policy restarts. */
static bool exhaust(const struct victim *victim)
{
    char usage[VALUE_SIZE], limit[VALUE_SIZE], swap[VALUE_SIZE], lowered[VALUE_SIZE];
    const struct controls *controls =
        read_value(victim->group, version_2.usage, usage) ? &version_2 : &version_1;
    uint64_t bytes;
    bool is_dead;

    if (!read_value(victim->group, controls->usage, usage) ||
        !read_value(victim->group, controls->limit, limit))
        return proc_state(&victim->program) == PROC_GONE;
    bytes = number_prefix(usage) + HEADROOM_BYTES;
    snprintf(lowered, sizeof lowered, "%" PRIu64, bytes);
    if ((strcmp(limit, "max\n") == 0 || number_prefix(limit) > bytes) &&
        !write_value(victim->group, controls->limit, lowered))
        return false;
    if (read_value(victim->group, controls->swap, swap))
        write_value(victim->group, controls->swap, "0");
    is_dead = fill_until_dead(victim, bytes);
    write_value(victim->group, controls->limit, limit);
    write_value(victim->group, controls->swap, swap);
    return is_dead;
}

/* The supervisor is stopped meanwhile, because it could not remove a cgroup that contains the
 * filler. */
static bool exhaust_while_stopped(const struct victim *victim)
{
    bool was_running = proc_state(&victim->supervisor) == PROC_RUNNING, is_dead;

    proc_signal(&victim->supervisor, SIGSTOP);
    is_dead = exhaust(victim);
    if (was_running)
        proc_signal(&victim->supervisor, SIGCONT);
    return is_dead;
}

static char *exhaust_all(struct fault_job *job, void *own)
{
    const struct victims *victims = own;

    (void)job;
    for (size_t i = 0; i < victims->count; i++)
        if (!exhaust_while_stopped(&victims->all[i]))
            return mem_format("the kernel has not killed the program of task %s in %s",
                              victims->all[i].id, victims->all[i].group);
    return NULL;
}

/* ---- on the loop */

static void free_victims(struct fault_job *job, struct daemon *daemon, void *own)
{
    struct victims *victims = own;

    (void)job, (void)daemon;
    for (size_t i = 0; i < victims->count; i++)
        free(victims->all[i].group);
    free(victims->all);
    free(victims);
}

/* The victim is the program of the first essential container. Real containers have their own
 * cgroups under the task's. */
static void add_victim(struct victims *victims, const struct lab_task *task)
{
    const char *group = task->spec->cgroups[task->spec->n_cgroups - 1];
    struct victim *victim = &victims->all[victims->count];

    if (proc_identify(task->programs[0], &victim->program) != 0)
        return;
    snprintf(victim->id, sizeof victim->id, "%s", task->id);
    victim->group =
        *task->spec->runtime ? mem_format("%s/%s", group, task->container) : mem_string(group);
    victim->supervisor = task->supervisor;
    victims->count++;
}

static char *begin(struct fault *fault, struct daemon *daemon)
{
    scope(programs_fini) struct programs programs =
        programs_of(&fault->targets[0], &daemon->inventory);
    struct victims *victims;

    if (programs.count == 0)
        return mem_format("%s: no task runs there", fault->text);
    for (size_t i = 0; i < programs.count; i++)
        if (programs.tasks[i]->spec->n_cgroups == 0)
            return mem_format(
                "out-of-memory: the tasks of %s have no control groups; see cgroup.none in its log",
                daemon->layout->nodes[programs.tasks[i]->node].name);
    victims = mem_new(struct victims);
    victims->all = mem_new_array(struct victim, programs.count);
    for (size_t i = 0; i < programs.count; i++)
        add_victim(victims, programs.tasks[i]);
    programs_count_target(fault, &daemon->inventory);
    programs_report(programs, fault, daemon->layout, "runs out of memory", "run out of memory");
    fault_jobs_add(daemon->jobs, fault,
                   (struct fault_job_plan){FAULT_JOB_MACHINES, exhaust_all, free_victims, victims});
    return NULL;
}

static char *lacks(const struct layout_options *options)
{
    if (access("/sys/fs/cgroup/memory", W_OK) == 0 ||
        access("/sys/fs/cgroup/cgroup.subtree_control", W_OK) == 0)
        return programs_lack(options);
    return mem_string("tasks have no enforced memory limit, because this user cannot create "
                      "control groups; start the lab as root, or within deploy/rootless");
}

const struct fault_kind fault_out_of_memory = {
    .name = "out-of-memory",
    .usage = "TARGET",
    .summary = "tasks hit their memory limit, and the kernel kills their programs, once",
    .lacks = lacks,
    .read = fault_read_any,
    .begin = begin,
};
