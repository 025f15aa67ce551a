/*
 * Frozen processes, as in a long garbage collection or a suspended virtual machine: `pause`, and
 * `stop` and `cont` for tasks.
 *
 * `stop` pauses only the tasks that are running at that moment, and `cont` can resume them one by
 * one.
 */

#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/lab/daemon.h"
#include "server/lab/faults/kinds/kinds.h"
#include "server/lab/faults/programs.h"

enum { STOPPING_MS = 100 };

struct pause {
    /* Indexed by node: its process is stopped by a pause fault, not by `cais lab stop`. */
    bool *holds;
    bool is_settled; /* The last scan found no running process. */
};

static bool is_pause(const struct fault *fault)
{
    return fault->kind == &fault_pause || fault->kind == &fault_stop;
}

static bool is_of_machines(const struct fault *fault)
{
    return !target_is_of_tasks(&fault->targets[0]);
}

/* ---- what the active faults hold */

const struct fault *pause_of_node(const struct active *active, size_t node)
{
    const struct fault *fault;

    for (size_t i = 0; (fault = active_faults_at(active, i)); i++)
        if (is_pause(fault) && ((const struct pause *)fault->own)->holds[node])
            return fault;
    return NULL;
}

/* With `of_machine`, only a pause of the task's whole machine counts. */
static bool is_held(const struct active *active, const struct lab_task *task, bool of_machine)
{
    const struct fault *fault;

    for (size_t i = 0; (fault = active_faults_at(active, i)); i++)
        if (is_pause(fault) && (!of_machine || is_of_machines(fault)) &&
            target_has_task(&fault->targets[0], task))
            return true;
    return false;
}

/* ---- stopping */

/* Return how many nodes the fault holds. */
static size_t stop_nodes(struct fault *fault, struct daemon *daemon)
{
    struct pause *pause = fault->own;
    size_t count = 0;

    for (size_t i = 0; i < daemon->layout->node_count; i++) {
        enum proc_state state =
            fault->targets[0].nodes[i] ? supervisor_state(daemon->supervisor, i) : PROC_GONE;

        if (state == PROC_RUNNING)
            pause->holds[i] = supervisor_signal(daemon->supervisor, i, SIGSTOP) == 0;
        else
            pause->holds[i] = state == PROC_STOPPED && pause_of_node(daemon->active_faults, i);
        if (!pause->holds[i])
            continue;
        fabric_set_halted(daemon->fabric, i, true);
        fault_report(fault, "%s hangs (pid %d)", daemon->layout->nodes[i].name,
                     (int)supervisor_pid(daemon->supervisor, i));
        count++;
    }
    return count;
}

static bool any_runs(struct programs programs)
{
    for (size_t i = 0; i < programs.count; i++) {
        for (size_t k = 0; k < programs.tasks[i]->program_count; k++) {
            struct proc program;

            if (proc_identify(programs.tasks[i]->programs[k], &program) == 0 &&
                proc_state(&program) == PROC_RUNNING)
                return true;
        }
    }
    return false;
}

/* A process may fork before it is stopped, so the scan is repeated until it finds nothing. */
static void stop_tasks(struct fault *fault, struct programs programs)
{
    struct pause *pause = fault->own;

    for (size_t i = 0; i < programs.count && is_of_machines(fault); i++)
        if (proc_state(&programs.tasks[i]->supervisor) == PROC_RUNNING)
            proc_signal(&programs.tasks[i]->supervisor, SIGSTOP);
    if (!pause->is_settled || any_runs(programs))
        pause->is_settled = programs_signal(programs, SIGSTOP) == 0;
}

/* A process's other threads keep running until one of them has handled the signal. */
static void await_stop(struct programs programs)
{
    uint64_t until_ns = uv_hrtime() + STOPPING_MS * UINT64_C(1000000);

    while (any_runs(programs) && uv_hrtime() < until_ns)
        uv_sleep(1);
}

static char *begin_pause(struct fault *fault, struct daemon *daemon)
{
    scope(programs_fini) struct programs programs =
        programs_of(&fault->targets[0], &daemon->inventory);
    struct pause *pause = fault->own;
    size_t nodes;

    pause->holds = mem_new_array(bool, daemon->layout->node_count);
    nodes = is_of_machines(fault) ? stop_nodes(fault, daemon) : 0;
    if (nodes + programs.count == 0) {
        free(pause->holds);
        return mem_format("%s: nothing runs there", fault->text);
    }
    if (nodes > 0)
        touched_add(fault->touched, TOUCHED_NODES, nodes);
    programs_count_target(fault, &daemon->inventory);
    stop_tasks(fault, programs);
    await_stop(programs);
    programs_report(programs, fault, daemon->layout, "hangs", "hang");
    return NULL;
}

static bool maintain_pause(struct fault *fault, struct daemon *daemon)
{
    scope(programs_fini) struct programs programs =
        programs_of(&fault->targets[0], &daemon->inventory);

    if (is_of_machines(fault))
        stop_nodes(fault, daemon);
    stop_tasks(fault, programs);
    return true;
}

/* ---- resuming */

/* Resume those of the tasks that no active fault holds. */
static void continue_tasks(struct fault *fault, struct daemon *daemon, struct programs programs)
{
    scope(programs_fini) struct programs freed = {0};

    for (size_t i = 0; i < programs.count; i++)
        if (!is_held(daemon->active_faults, programs.tasks[i], false))
            programs_add(&freed, programs.tasks[i]);
    programs_signal(freed, SIGCONT);
    programs_report(freed, fault, daemon->layout, "resumes", "resume");
    if (freed.count < programs.count)
        fault_report(fault, "another fault still holds %zu of the tasks",
                     programs.count - freed.count);
}

static void continue_machines(struct fault *fault, struct daemon *daemon)
{
    const struct pause *pause = fault->own;

    for (size_t i = 0; i < daemon->inventory.count; i++) {
        const struct lab_task *task = &daemon->inventory.tasks[i];

        if (target_has_task(&fault->targets[0], task) &&
            !is_held(daemon->active_faults, task, true) && !power_is_cut(daemon->power, task->node))
            proc_signal(&task->supervisor, SIGCONT);
    }
    for (size_t i = 0; i < daemon->layout->node_count; i++) {
        if (!pause->holds[i] || pause_of_node(daemon->active_faults, i) ||
            supervisor_signal(daemon->supervisor, i, SIGCONT) != 0)
            continue;
        fabric_set_halted(daemon->fabric, i, false);
        fault_report(fault, "%s resumes", daemon->layout->nodes[i].name);
    }
}

static void end_pause(struct fault *fault, struct daemon *daemon)
{
    scope(programs_fini) struct programs programs =
        programs_of(&fault->targets[0], &daemon->inventory);

    continue_tasks(fault, daemon, programs);
    if (is_of_machines(fault))
        continue_machines(fault, daemon);
    free(((struct pause *)fault->own)->holds);
}

/* ---- stop and cont */

static char *begin_stop(struct fault *fault, struct daemon *daemon)
{
    target_pin(&fault->targets[0], &daemon->inventory);
    return begin_pause(fault, daemon);
}

/* `cont` targets stopped tasks, which may have been replaced since. */
static void read_cont(struct fault *fault, struct words *words, const struct layout *layout)
{
    fault_read_tasks(fault, words, layout);
    fault->targets[0].is_loose = true;
}

static bool holds_any(const struct fault *stop, const struct lab_inventory *inventory)
{
    scope(programs_fini) struct programs held = programs_of(&stop->targets[0], inventory);

    return held.count > 0;
}

/* Return the target's tasks that a `stop` holds. The caller frees the result. */
static struct programs find_stopped(const struct target *target, const struct daemon *daemon)
{
    scope(programs_fini) struct programs targeted = programs_of(target, &daemon->inventory);
    struct programs stopped = {0};
    const struct fault *fault;

    for (size_t i = 0; i < targeted.count; i++) {
        bool is_stopped = false;

        for (size_t k = 0; (fault = active_faults_at(daemon->active_faults, k)); k++)
            is_stopped |= fault->kind == &fault_stop &&
                          target_has_task(&fault->targets[0], targeted.tasks[i]);
        if (is_stopped)
            programs_add(&stopped, targeted.tasks[i]);
    }
    if (target->count > 0 && target_wanted(target, stopped.count) < stopped.count)
        stopped.count = target_wanted(target, stopped.count);
    return stopped;
}

/* Remove these tasks from a `stop`. Return whether the `cont` targeted it. */
static bool release(struct fault *stop, const struct target *cont, struct programs programs)
{
    struct target *target = &stop->targets[0];
    bool is_targeted =
        strcmp(target->service, cont->service) == 0 && strcmp(target->task, cont->task) == 0;

    for (size_t i = 0; i < programs.count; i++)
        is_targeted |= target_drop(target, programs.tasks[i]);
    return is_targeted;
}

static char *begin_cont(struct fault *fault, struct daemon *daemon)
{
    scope(programs_fini) struct programs stopped = find_stopped(&fault->targets[0], daemon);
    unsigned finished[ACTIVE_FAULTS_MAX];
    size_t finished_count = 0;
    struct fault *stop;

    for (size_t i = 0; (stop = active_faults_at(daemon->active_faults, i)); i++)
        if (stop->kind == &fault_stop && release(stop, &fault->targets[0], stopped) &&
            !holds_any(stop, &daemon->inventory))
            finished[finished_count++] = stop->number;
    if (stopped.count + finished_count == 0)
        return mem_format("%s: no such task was stopped by `stop`", fault->text);
    if (stopped.count == 0)
        fault_report(fault, "the stopped tasks have exited in the meantime");
    continue_tasks(fault, daemon, stopped);
    for (size_t i = 0; i < finished_count; i++)
        active_faults_end(daemon->active_faults, finished[i], NULL);
    return NULL;
}

const struct fault_kind fault_pause = {
    .name = "pause",
    .usage = "TARGET",
    .summary = "tasks (including later ones) or whole machines freeze",
    .own_size = sizeof(struct pause),
    .read = fault_read_any,
    .begin = begin_pause,
    .maintain = maintain_pause,
    .end = end_pause,
};

const struct fault_kind fault_stop = {
    .name = "stop",
    .usage = "TASKS",
    .summary = "the currently running tasks hang (SIGSTOP) until `cont` or `heal`",
    .own_size = sizeof(struct pause),
    .claims = fault_claims_tasks,
    .lacks = programs_lack,
    .read = fault_read_tasks,
    .begin = begin_stop,
    .maintain = maintain_pause,
    .end = end_pause,
};

const struct fault_kind fault_cont = {
    .name = "cont",
    .usage = "TASKS",
    .summary = "tasks that `stop` has stopped resume",
    .claims = fault_claims_tasks,
    .lacks = programs_lack,
    .read = read_cont,
    .begin = begin_cont,
};
