/*
 * Processes that are killed with SIGKILL, once or repeatedly.
 */
#include <signal.h>
#include <stdlib.h>

#include "server/base/mem.h"
#include "server/lab/daemon.h"
#include "server/lab/faults/kinds/kinds.h"
#include "server/lab/faults/programs.h"

enum { EVERY_MS = 1000 };

struct crash_loop {
    unsigned every_ms;
    uint64_t crashed_ms;
    bool *needs_restart; /* Indexed by node: it was killed and must be restarted. */
};

/* Return the number of tasks killed. */
static size_t kill_tasks(struct fault *fault, struct daemon *daemon)
{
    scope(programs_fini) struct programs programs =
        programs_of(&fault->targets[0], &daemon->inventory);
    size_t killed = programs_signal(programs, SIGKILL);

    touched_add(fault->touched, TOUCHED_PROCESSES, killed);
    if (killed == 0)
        return 0;
    programs_report(programs, fault, daemon->layout, "is killed", "are killed");
    return programs.count;
}

static char *begin_kill(struct fault *fault, struct daemon *daemon)
{
    return kill_tasks(fault, daemon) ? NULL : mem_format("%s: nothing runs there", fault->text);
}

/* ---- crash-loop */

static void read_loop(struct fault *fault, struct words *words, const struct layout *layout)
{
    struct crash_loop *loop = fault->own;

    if (*fault_read_target(fault, words, layout)->task)
        words_refuse(words, "crash-loop: a task dies only once; name its service");
    loop->every_ms = fault_read_period(words, EVERY_MS);
}

static size_t kill_nodes(struct fault *fault, struct daemon *daemon)
{
    struct crash_loop *loop = fault->own;
    size_t count = 0;

    for (size_t i = 0; i < daemon->layout->node_count; i++) {
        pid_t pid = supervisor_pid(daemon->supervisor, i);

        if (!fault->targets[0].nodes[i] || supervisor_signal(daemon->supervisor, i, SIGKILL) < 0)
            continue;
        fault_report(fault, "%s killed (pid %d)", daemon->layout->nodes[i].name, (int)pid);
        loop->needs_restart[i] = true;
        count++;
    }
    touched_add(fault->touched, TOUCHED_NODES, count);
    return count;
}

static void start_nodes(struct crash_loop *loop, struct daemon *daemon)
{
    for (size_t i = 0; i < daemon->layout->node_count; i++) {
        if (loop->needs_restart[i])
            power_start(daemon->power, i);
        loop->needs_restart[i] = false;
    }
}

static size_t crash(struct fault *fault, struct daemon *daemon)
{
    ((struct crash_loop *)fault->own)->crashed_ms = uv_now(&daemon->loop);
    return target_is_of_tasks(&fault->targets[0]) ? kill_tasks(fault, daemon)
                                                  : kill_nodes(fault, daemon);
}

static char *begin_loop(struct fault *fault, struct daemon *daemon)
{
    struct crash_loop *loop = fault->own;

    loop->needs_restart = mem_new_array(bool, daemon->layout->node_count);
    if (crash(fault, daemon) == 0) {
        free(loop->needs_restart);
        return mem_format("%s: nothing runs there", fault->text);
    }
    fault_report(fault, "and again every %u ms", loop->every_ms);
    return NULL;
}

/* Nodes are dead for half of each period. Tasks are replaced by their service. */
static bool maintain_loop(struct fault *fault, struct daemon *daemon)
{
    struct crash_loop *loop = fault->own;
    uint64_t since_ms = uv_now(&daemon->loop) - loop->crashed_ms;

    if (since_ms >= loop->every_ms / 2)
        start_nodes(loop, daemon);
    if (since_ms >= loop->every_ms) {
        target_choose_again(&fault->targets[0], &daemon->inventory, &fault->rng);
        crash(fault, daemon);
    }
    return true;
}

static void end_loop(struct fault *fault, struct daemon *daemon)
{
    struct crash_loop *loop = fault->own;

    start_nodes(loop, daemon);
    free(loop->needs_restart);
}

const struct fault_kind fault_kill = {
    .name = "kill",
    .usage = "TASKS",
    .summary = "the programs of tasks are killed with SIGKILL, once",
    .claims = fault_claims_tasks,
    .lacks = programs_lack,
    .read = fault_read_tasks,
    .begin = begin_kill,
};

const struct fault_kind fault_crash_loop = {
    .name = "crash-loop",
    .usage = "TARGET [every 1s]",
    .summary = "tasks or node processes are killed repeatedly",
    .own_size = sizeof(struct crash_loop),
    .read = read_loop,
    .begin = begin_loop,
    .maintain = maintain_loop,
    .end = end_loop,
};
