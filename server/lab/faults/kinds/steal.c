/*
 * CPU time and memory are taken away, as by a noisy neighbour (server/lab/cpu_memory).
 */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/lab/cpu_memory/squeeze.h"
#include "server/lab/cpu_memory/throttle.h"
#include "server/lab/daemon.h"
#include "server/lab/faults/kinds/kinds.h"
#include "server/lab/faults/programs.h"
#include "server/lab/launch.h"
#include "server/system/log.h"

enum { CPU_PERCENT = 80, MEMORY_PERCENT = 90, MIB = 1 << 20 };

/* A node's process, or a task's supervisor. */
struct squeezed {
    pid_t pid;
    struct squeeze *squeeze;
};

struct theft {
    unsigned percent;
    struct squeezed *squeezed;
    size_t count;
    bool has_failed; /* Limiting a later process failed, and this was logged. */
};

static void read_theft(struct fault *fault, struct words *words, const struct layout *layout,
                       unsigned default_percent, unsigned max_percent)
{
    struct theft *theft = fault->own;
    unsigned long percent;
    const char *word;
    char *end;

    fault_read_target(fault, words, layout);
    theft->percent = default_percent;
    if (words->next >= words->count || words_peek(words, "for"))
        return;
    word = words_next(words, "a percentage");
    percent = strtoul(word, &end, 10);
    if (strcmp(end, "%") != 0 || percent < 1 || percent > max_percent)
        words_refuse(words, "%s: expected a percentage from 1%% to %u%%", word, max_percent);
    theft->percent = (unsigned)percent;
}

/* ---- CPU */

static void read_cpu(struct fault *fault, struct words *words, const struct layout *layout)
{
    read_theft(fault, words, layout, CPU_PERCENT, THROTTLE_PERCENT_MAX);
}

static char *begin_cpu(struct fault *fault, struct daemon *daemon)
{
    const struct theft *theft = fault->own;
    size_t count = throttle_begin(daemon, fault, theft->percent);

    if (count == 0)
        return mem_format("%s: nothing runs there", fault->text);
    programs_count_target(fault, &daemon->inventory);
    for (size_t i = 0; i < daemon->layout->node_count && !target_is_of_tasks(fault->targets); i++)
        if (fault->targets[0].nodes[i] && supervisor_pid(daemon->supervisor, i) > 0)
            touched_add(fault->touched, TOUCHED_NODES, 1);
    fault_report(fault, "%zu %s frozen for %u ms of every 100", count,
                 count == 1 ? "process is" : "processes are", theft->percent);
    return NULL;
}

static void end_cpu(struct fault *fault, struct daemon *daemon)
{
    throttle_end(daemon, fault);
}

const struct fault_kind fault_steal_cpu = {
    .name = "steal-cpu",
    .usage = "TARGET [80%]",
    .summary = "tasks or machines lose a share of their CPU time",
    .own_size = sizeof(struct theft),
    .read = read_cpu,
    .begin = begin_cpu,
    .end = end_cpu,
};

/* ---- memory */

static void read_memory(struct fault *fault, struct words *words, const struct layout *layout)
{
    read_theft(fault, words, layout, MEMORY_PERCENT, 100);
}

static bool has(const struct theft *theft, pid_t pid)
{
    for (size_t i = 0; i < theft->count; i++)
        if (theft->squeezed[i].pid == pid)
            return true;
    return false;
}

/* Only one fault at a time changes a process's limit, so that each knows what to restore. */
static bool is_limited(const struct fault *fault, const struct daemon *daemon, pid_t pid)
{
    const struct fault *other;

    for (size_t i = 0; (other = active_faults_at(daemon->active_faults, i)); i++)
        if (other->kind == fault->kind && has(other->own, pid))
            return true;
    return has(fault->own, pid);
}

/* `task` is NULL for a node. Return NULL, or an error message that the caller frees. */
static char *limit_memory(struct fault *fault, pid_t pid, const struct lab_task *task,
                          const char *name)
{
    const uint64_t machine_bytes = (uint64_t)LAUNCH_MEMORY_MIB * MIB;
    struct theft *theft = fault->own;
    struct squeeze *squeeze;
    int r = task ? squeeze_task(task, machine_bytes, theft->percent, &squeeze)
                 : squeeze_node(pid, machine_bytes, theft->percent, &squeeze);

    if (r == -ESRCH) /* The process is starting or exiting. maintain_memory() tries again. */
        return NULL;
    if (r < 0)
        return mem_format("the memory of %s cannot be limited: %s", name, strerror(-r));
    theft->squeezed = mem_resize(theft->squeezed, theft->count + 1, sizeof *theft->squeezed);
    theft->squeezed[theft->count++] = (struct squeezed){pid, squeeze};
    touched_add(fault->touched, task ? TOUCHED_TASKS : TOUCHED_NODES, 1);
    fault_report(fault, "%s may grow by %" PRIu64 " MiB", name, squeeze_left_bytes(squeeze) / MIB);
    return NULL;
}

/* Takes ownership of `problem`. */
static void keep_first(char **first, char *problem)
{
    if (*first)
        free(problem);
    else
        *first = problem;
}

/* Return NULL, or the first error message, which the caller frees. */
static char *limit_all(struct fault *fault, struct daemon *daemon)
{
    const struct target *target = &fault->targets[0];
    char *problem = NULL;

    for (size_t i = 0; i < daemon->layout->node_count && !target_is_of_tasks(target); i++) {
        pid_t pid = target->nodes[i] ? supervisor_pid(daemon->supervisor, i) : 0;

        if (pid > 0 && !is_limited(fault, daemon, pid))
            keep_first(&problem, limit_memory(fault, pid, NULL, daemon->layout->nodes[i].name));
        if (pid > 0 && !daemon->layout->nodes[i].manager)
            touched_add(fault->touched, TOUCHED_TASKS, 0);
    }
    for (size_t i = 0; i < daemon->inventory.count; i++) {
        const struct lab_task *task = &daemon->inventory.tasks[i];

        if (target_has_task(target, task) && !is_limited(fault, daemon, task->supervisor.pid))
            keep_first(&problem, limit_memory(fault, task->supervisor.pid, task, task->id));
    }
    return problem;
}

static void end_memory(struct fault *fault, struct daemon *daemon)
{
    struct theft *theft = fault->own;

    (void)daemon;
    /* Restore in reverse order, because a task may have inherited its worker's limit. */
    while (theft->count > 0)
        squeeze_end(theft->squeezed[--theft->count].squeeze);
    free(theft->squeezed);
}

static char *begin_memory(struct fault *fault, struct daemon *daemon)
{
    const struct theft *theft = fault->own;
    char *problem = limit_all(fault, daemon);

    if (!problem && theft->count == 0)
        problem =
            mem_format("%s: nothing runs there whose memory is not already limited", fault->text);
    if (problem)
        end_memory(fault, daemon);
    return problem;
}

static bool maintain_memory(struct fault *fault, struct daemon *daemon)
{
    struct theft *theft = fault->own;
    scope(text_free) char *problem = limit_all(fault, daemon);

    if (problem && !theft->has_failed)
        log_warning("lab.memory_not_taken number=%u error=\"%s\"", fault->number, problem);
    theft->has_failed = problem != NULL;
    return true;
}

const struct fault_kind fault_steal_memory = {
    .name = "steal-memory",
    .usage = "TARGET [90%]",
    .summary = "tasks or machines lose a share of their free memory",
    .own_size = sizeof(struct theft),
    .read = read_memory,
    .begin = begin_memory,
    .maintain = maintain_memory,
    .end = end_memory,
};
