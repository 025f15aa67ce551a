#include "server/lab/faults/programs.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"

enum { PIDS_SHOWN = 5 };

void programs_add(struct programs *programs, const struct lab_task *task)
{
    programs->tasks =
        mem_resize(programs->tasks, programs->count + 1, sizeof(const struct lab_task *));
    programs->tasks[programs->count++] = task;
}

void programs_fini(struct programs programs)
{
    free(programs.tasks);
}

struct programs programs_of(const struct target *target, const struct lab_inventory *inventory)
{
    struct programs programs = {0};

    for (size_t i = 0; i < inventory->count; i++)
        if (inventory->tasks[i].program_count > 0 && target_has_task(target, &inventory->tasks[i]))
            programs_add(&programs, &inventory->tasks[i]);
    return programs;
}

char *programs_lack(const struct layout_options *options)
{
    if (strcmp(options->runtime, "hollow") != 0)
        return NULL;
    return mem_string(
        "the tasks of this lab have no processes; start one without --runtime hollow");
}

/* ---- signalling */

/* The supervisor's helpers, such as the subreaper of a health check, are forks of it. */
static bool is_fork_of(pid_t pid, pid_t supervisor)
{
    char own[PROC_COMMAND_SIZE], parents[PROC_COMMAND_SIZE];

    return proc_command(pid, own) == 0 && proc_command(supervisor, parents) == 0 &&
           memcmp(own, parents, sizeof own) == 0;
}

/* Return whether a child of the supervisor is a program. Processes that a plain process leaves
 * behind, as a daemon does, become such children. In a container they stay under the main
 * process. */
static bool is_program(const struct lab_task *task, pid_t child)
{
    for (size_t i = 0; i < task->program_count; i++)
        if (task->programs[i] == child)
            return true;
    return !*task->spec->runtime && !is_fork_of(child, task->supervisor.pid);
}

static void mark_programs(struct proc_table *table, const struct lab_task *task)
{
    for (size_t i = 0; i < table->count; i++) {
        struct proc_row *row = &table->rows[i];

        if (row->parent != task->supervisor.pid || !is_program(task, row->proc.pid))
            continue;
        row->is_marked = true;
        proc_table_mark_descendants(table, row->proc.pid);
    }
}

size_t programs_signal(struct programs programs, int signal)
{
    struct proc_table table;
    size_t count;

    if (programs.count == 0)
        return 0;
    proc_table_init(&table);
    for (size_t i = 0; i < programs.count; i++)
        mark_programs(&table, programs.tasks[i]);
    count = proc_table_signal(&table, signal);
    proc_table_fini(&table);
    return count;
}

/* ---- reporting */

void programs_count_target(struct fault *fault, const struct lab_inventory *inventory)
{
    scope(programs_fini) struct programs programs = programs_of(&fault->targets[0], inventory);
    bool has_worker = false;

    for (size_t i = inventory->layout->manager_count; i < inventory->layout->node_count; i++)
        has_worker |= fault->targets[0].nodes[i];
    if (has_worker)
        touched_add(fault->touched, TOUCHED_TASKS, programs.count);
}

static bool are_reported_together(const struct layout *layout, const struct lab_task *a,
                                  const struct lab_task *b)
{
    return layout->nodes[a->node].zone == layout->nodes[b->node].zone &&
           strcmp(a->service, b->service) == 0;
}

/* Append the pids of the tasks that are reported together with this one. Return their count, or 0
 * if this task is not the first of them. */
static size_t gather(struct programs programs, size_t index, const struct layout *layout,
                     struct buffer *pids)
{
    size_t count = 0;

    for (size_t i = 0; i < programs.count; i++) {
        if (!are_reported_together(layout, programs.tasks[i], programs.tasks[index]))
            continue;
        if (i < index)
            return 0;
        if (count < PIDS_SHOWN)
            buffer_append_format(pids, "%s%d", count ? ", " : "", programs.tasks[i]->programs[0]);
        else if (count == PIDS_SHOWN)
            buffer_append_text(pids, ", ...");
        count++;
    }
    return count;
}

void programs_report(struct programs programs, struct fault *fault, const struct layout *layout,
                     const char *if_one, const char *if_several)
{
    for (size_t i = 0; i < programs.count && fault->output; i++) {
        const struct lab_task *task = programs.tasks[i];
        scope(buffer_fini) struct buffer pids = {0};
        size_t count = gather(programs, i, layout, &pids);
        const char *plural = count > 1 ? "s" : "";

        if (count > 0)
            fault_report(fault, "%zu task%s of %s in %s %s (pid%s %s)", count, plural,
                         *task->service ? task->service : "no service",
                         layout_zone_of(layout, task->node), count > 1 ? if_several : if_one,
                         plural, buffer_text(&pids));
    }
}
