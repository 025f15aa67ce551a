#include "server/lab/disks_clocks/coverage.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/lab/daemon.h"
#include "server/lab/disks_clocks/reach.h"
#include "server/model/task/short_id.h"
#include "server/system/log.h"

enum {
    REPORTED_MAX = 5, /* Unreachable tasks that are listed individually. */
    CHECKS_PER_POLL = 2,
};

struct counts {
    size_t nodes, tasks; /* Those that are reached. */
    size_t missed;       /* A task with several programs may count as both reached and missed. */
    char *why;           /* The reason for the latest miss. */
};

static struct reach reach_by_library(const struct coverage *coverage, const struct layout *layout,
                                     const struct lab_task *task)
{
    if (layout->options.preload_tasks)
        return reach_of(task, coverage->use == COVERAGE_SETS_CLOCKS);
    return (struct reach){.missed =
                              mem_string("tasks need a lab that was started with --preload-tasks")};
}

/* Count the tasks that use the node's disk, and are not the fault's target. */
static size_t count_bystanders(const struct fault *fault, const struct lab_inventory *inventory,
                               size_t node)
{
    size_t count = 0;

    for (size_t i = 0; i < inventory->count; i++) {
        const struct lab_task *task = &inventory->tasks[i];

        count += task->node == node && disks_are_used_by(task) &&
                 !target_has_task(&fault->targets[0], task);
    }
    return count;
}

static void count_process(void *calls, pid_t pid)
{
    failed_calls_add(calls, pid);
}

/* Later tasks and the commands of `cais exec` descend from the agent. */
static void count_calls(struct coverage *coverage, const struct fault *fault,
                        const struct daemon *daemon, size_t node)
{
    failed_calls_add(&coverage->failed_calls, supervisor_pid(daemon->supervisor, node));
    for (size_t i = 0; i < daemon->inventory.count; i++) {
        const struct lab_task *task = &daemon->inventory.tasks[i];

        if (task->node == node && target_has_task(&fault->targets[0], task))
            proc_each_in_tree(task->supervisor.pid, count_process, &coverage->failed_calls);
    }
}

/* The library is preferred, because it spares other tasks and can be undone while a program runs.
 * But it misses some calls of every program, so a disk is also filled if that harms nobody else. */
static struct reach reach_task(struct coverage *coverage, const struct fault *fault,
                               const struct daemon *daemon, const struct lab_task *task)
{
    struct reach reach = reach_by_library(coverage, daemon->layout, task);
    bool has_volume = disks_are_used_by(task);
    scope(text_free) char *missed = NULL;
    const char *why_none;

    if (!has_volume || coverage->use == COVERAGE_NOTHING || coverage->use == COVERAGE_SETS_CLOCKS) {
        coverage->has_missed_volume |= has_volume && reach.missed;
        return reach;
    }
    missed = steal(reach.missed);
    why_none = disks_why_none(daemon->disks, task->node);
    if (why_none) {
        coverage->has_missed_volume |= missed != NULL;
        reach.missed = missed ? mem_format("%s, and %s", missed, why_none) : NULL;
    } else if (missed || (coverage->use == COVERAGE_FILLS &&
                          count_bystanders(fault, &daemon->inventory, task->node) == 0)) {
        buffer_append_format(&coverage->reported, "%s ", task->id);
        if (!coverage->disks[task->node])
            count_calls(coverage, fault, daemon, task->node);
        coverage->disks[task->node] = reach.has_some = true;
    }
    return reach;
}

/* Takes ownership of `why`. */
static void set_reason(struct counts *counts, char *why)
{
    free(counts->why);
    counts->why = why;
}

static void count_node(struct counts *counts, struct fault *fault, const char *name, pid_t pid)
{
    if (!reach_lacks_library(pid)) {
        counts->nodes++;
        return;
    }
    set_reason(counts,
               mem_format("%s has not loaded the lab's library; its log may say why", name));
    fault_report(fault, "not reached: %s", counts->why);
}

static void count_task(struct counts *counts, struct coverage *coverage, struct fault *fault,
                       const struct daemon *daemon, const struct lab_task *task)
{
    struct reach reach = reach_task(coverage, fault, daemon, task);

    counts->tasks += reach.has_some;
    if (!reach.missed)
        return;
    buffer_append_format(&coverage->reported, "%s ", task->id);
    if (++counts->missed <= REPORTED_MAX && daemon->layout->options.preload_tasks)
        fault_report(fault, "not reached: in task %s, %s", short_id(task->id), reach.missed);
    set_reason(counts, reach.missed);
}

static const char *plural(size_t count)
{
    return count == 1 ? "" : "s";
}

static void report_disk(struct fault *fault, const struct lab_inventory *inventory, size_t node)
{
    const char *name = inventory->layout->nodes[node].name;
    size_t others = count_bystanders(fault, inventory, node);

    if (others == 0)
        fault_report(fault, "reached: the disk of %s's volumes", name);
    else
        fault_report(fault, "reached: the disk of %s's volumes, and so %zu other task%s", name,
                     others, plural(others));
}

char *coverage_begin(struct coverage *coverage, enum coverage_use use, struct fault *fault,
                     const struct daemon *daemon)
{
    const struct target *target = &fault->targets[0];
    const struct layout *layout = daemon->layout;
    scope(text_free) char *why = NULL;
    struct counts counts = {0};

    *coverage = (struct coverage){.use = use,
                                  .disks = mem_new_array(bool, layout->node_count),
                                  .failed_calls.is_full = use == COVERAGE_FILLS};
    for (size_t i = 0; i < layout->node_count && !target_is_of_tasks(target); i++)
        if (target->nodes[i] && supervisor_pid(daemon->supervisor, i) > 0)
            count_node(&counts, fault, layout->nodes[i].name,
                       supervisor_pid(daemon->supervisor, i));
    for (size_t i = 0; i < daemon->inventory.count; i++)
        if (target_has_task(target, &daemon->inventory.tasks[i]))
            count_task(&counts, coverage, fault, daemon, &daemon->inventory.tasks[i]);
    why = counts.why;
    if (counts.nodes + counts.tasks == 0) {
        coverage_end(coverage, fault);
        return mem_format("%s: %s", fault->text, why ? why : "nothing runs there");
    }
    fault_report(fault, "reached: %zu node%s, %zu task%s", counts.nodes, plural(counts.nodes),
                 counts.tasks, plural(counts.tasks));
    coverage->has_missed = why != NULL;
    coverage->nodes = counts.nodes;
    coverage->tasks = counts.tasks;
    for (size_t i = 0; i < layout->node_count; i++)
        if (coverage->disks[i])
            report_disk(fault, &daemon->inventory, i);
    if (counts.missed > (layout->options.preload_tasks ? REPORTED_MAX : 0))
        fault_report(fault, "not reached: %zu task%s; %s", counts.missed, plural(counts.missed),
                     why);
    return NULL;
}

void coverage_poll(struct coverage *coverage, const struct fault *fault,
                   const struct daemon *daemon)
{
    const struct lab_inventory *inventory = &daemon->inventory;
    size_t checks = 0;

    for (size_t i = 0; i < inventory->count && checks < CHECKS_PER_POLL; i++) {
        const struct lab_task *task = &inventory->tasks[coverage->next++ % inventory->count];
        scope(text_free) char *why = NULL;

        if (!task->is_running || !target_has_task(&fault->targets[0], task) ||
            strstr(buffer_text(&coverage->reported), task->id))
            continue;
        checks++;
        why = reach_task(coverage, fault, daemon, task).missed;
        if (!why || coverage->late)
            continue;
        coverage->has_missed = true;
        coverage->late = mem_format("in task %s, %s", short_id(task->id), why);
        log_warning("lab.fault_missed number=%u task=%s error=\"%s\"", fault->number, task->id,
                    why);
    }
}

void coverage_end(struct coverage *coverage, struct fault *fault)
{
    if (coverage->late)
        fault_report(fault, "not reached, as was found later: %s", coverage->late);
    free(coverage->late);
    free(coverage->disks);
    failed_calls_fini(&coverage->failed_calls);
    buffer_fini(&coverage->reported);
}
