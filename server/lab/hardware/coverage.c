#include "server/lab/hardware/coverage.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/task/short_id.h"
#include "server/base/log.h"
#include "server/lab/daemon.h"
#include "server/lab/hardware/reach.h"

enum {
    REPORTED_MAX = 5, /* Unreachable tasks that are listed individually. */
    CHECKS_PER_POLL = 2,
};

struct counts {
    size_t nodes, tasks; /* Those that are reached. */
    size_t missed;       /* A task with several programs may count as both reached and missed. */
    char *why;           /* The reason for the latest miss. */
};

static struct reach reach_in(const struct layout *layout, const struct lab_task *task)
{
    if (layout->options.preload_tasks)
        return reach_of(task);
    return (struct reach){.missed =
                              mem_string("tasks need a lab that was started with --preload-tasks")};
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
                       const struct layout *layout, const struct lab_task *task)
{
    struct reach reach = reach_in(layout, task);

    counts->tasks += reach.has_some;
    if (!reach.missed)
        return;
    buffer_append_format(&coverage->reported, "%s ", task->id);
    if (++counts->missed <= REPORTED_MAX && layout->options.preload_tasks)
        fault_report(fault, "not reached: in task %s, %s", short_id(task->id), reach.missed);
    set_reason(counts, reach.missed);
}

static const char *plural(size_t count)
{
    return count == 1 ? "" : "s";
}

char *coverage_begin(struct coverage *coverage, struct fault *fault, const struct daemon *daemon)
{
    const struct target *target = &fault->targets[0];
    const struct layout *layout = daemon->layout;
    scope(text_free) char *why = NULL;
    struct counts counts = {0};

    *coverage = (struct coverage){0};
    for (size_t i = 0; i < layout->node_count && !target_is_of_tasks(target); i++)
        if (target->nodes[i] && supervisor_pid(daemon->supervisor, i) > 0)
            count_node(&counts, fault, layout->nodes[i].name,
                       supervisor_pid(daemon->supervisor, i));
    for (size_t i = 0; i < daemon->inventory.count; i++)
        if (target_has_task(target, &daemon->inventory.tasks[i]))
            count_task(&counts, coverage, fault, layout, &daemon->inventory.tasks[i]);
    why = counts.why;
    if (counts.nodes + counts.tasks == 0) {
        buffer_fini(&coverage->reported);
        return mem_format("%s: %s", fault->text, why ? why : "nothing runs there");
    }
    fault_report(fault, "reached: %zu node%s, %zu task%s", counts.nodes, plural(counts.nodes),
                 counts.tasks, plural(counts.tasks));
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

    for (size_t i = 0; i < inventory->count && checks < CHECKS_PER_POLL && !coverage->late; i++) {
        const struct lab_task *task = &inventory->tasks[coverage->next++ % inventory->count];
        scope(text_free) char *why = NULL;

        if (!task->is_running || !target_has_task(&fault->targets[0], task) ||
            strstr(buffer_text(&coverage->reported), task->id))
            continue;
        checks++;
        why = reach_in(daemon->layout, task).missed;
        if (!why)
            continue;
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
    buffer_fini(&coverage->reported);
}
