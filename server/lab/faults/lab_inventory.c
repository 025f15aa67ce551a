#include "server/lab/faults/lab_inventory.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/cli/logs/task_files.h"
#include "server/lab/launch.h"
#include "server/worker/runtime/task_dir.h"

/* The new list, while it is being built. */
struct round {
    const struct lab_inventory *inventory;
    size_t node;
    struct lab_task *tasks;
    size_t count;
};

static void task_fini(struct lab_task *task)
{
    free(task->dir);
    if (task->spec)
        supervise__spec__free_unpacked(task->spec, NULL);
}

static int compare(const void *left, const void *right)
{
    const struct lab_task *a = left, *b = right;

    return a->node != b->node ? (a->node > b->node) - (a->node < b->node) : strcmp(a->dir, b->dir);
}

/* Set the task's spec, from the previous list or else from its file. */
static bool find_spec(const struct lab_inventory *inventory, struct lab_task *task)
{
    struct lab_task *known =
        inventory->count ? bsearch(task, inventory->tasks, inventory->count, sizeof *task, compare)
                         : NULL;

    if (!known)
        return task_dir_read_spec(task->dir, &task->spec) == 0;
    task->spec = steal(known->spec);
    return true;
}

/* The report lists the containers in the order of the spec. */
static void add_programs(struct lab_task *task, const Command__TaskReport *report, bool essential)
{
    for (size_t i = 0; i < report->n_containers && i < task->spec->n_containers; i++) {
        const State__Container *container = report->containers[i];
        pid_t pid = (pid_t)strtol(container->runtime_id, NULL, 10);

        if (pid <= 0 || task->program_count == LIMIT_CONTAINERS ||
            !task->spec->containers[i]->essential == essential ||
            container->state < STATE__TASK_STATE__TASK_RUNNING ||
            container->state == STATE__TASK_STATE__TASK_STOPPED)
            continue;
        if (task->program_count == 0)
            task->container = task->spec->containers[i]->name;
        task->programs[task->program_count++] = pid;
    }
}

static void read_state(struct lab_task *task)
{
    Supervise__State *state;

    if (task_dir_read_state(task->dir, &state) != 0)
        return;
    task->is_running = state->report->state == STATE__TASK_STATE__TASK_RUNNING;
    add_programs(task, state->report, true);
    add_programs(task, state->report, false);
    supervise__state__free_unpacked(state, NULL);
}

static void add_task(void *context, const char *path)
{
    struct round *round = context;
    struct lab_task task = {.dir = mem_string(path), .node = round->node};
    pid_t pid = task_files_supervisor(path);

    if (pid <= 0 || proc_identify(pid, &task.supervisor) != 0 ||
        !find_spec(round->inventory, &task)) {
        task_fini(&task);
        return;
    }
    task.id = task.spec->task_id;
    task.service = task.spec->assignment ? task.spec->assignment->service : "";
    read_state(&task);
    round->tasks = mem_resize(round->tasks, round->count + 1, sizeof task);
    round->tasks[round->count++] = task;
}

void lab_inventory_init(struct lab_inventory *inventory, const struct layout *layout,
                        const char *dir)
{
    *inventory = (struct lab_inventory){.layout = layout, .dir = dir};
}

void lab_inventory_fini(struct lab_inventory *inventory)
{
    for (size_t i = 0; i < inventory->count; i++)
        task_fini(&inventory->tasks[i]);
    free(steal(inventory->tasks));
    inventory->count = 0;
}

void lab_inventory_refresh(struct lab_inventory *inventory)
{
    const struct layout *layout = inventory->layout;
    struct round round = {.inventory = inventory};

    for (round.node = layout->manager_count; round.node < layout->node_count; round.node++) {
        scope(text_free) char *dir = launch_dir(layout, round.node, inventory->dir);

        task_files_each(dir, add_task, &round);
    }
    if (round.count > 0)
        qsort(round.tasks, round.count, sizeof *round.tasks, compare);
    lab_inventory_fini(inventory);
    inventory->tasks = round.tasks;
    inventory->count = round.count;
}

size_t lab_inventory_count_on(const struct lab_inventory *inventory, size_t node)
{
    size_t count = 0;

    for (size_t i = 0; i < inventory->count; i++)
        count += inventory->tasks[i].node == node;
    return count;
}

const struct lab_task *lab_inventory_find(const struct lab_inventory *inventory, const char *id)
{
    for (size_t i = 0; i < inventory->count; i++)
        if (strcmp(inventory->tasks[i].id, id) == 0)
            return &inventory->tasks[i];
    return NULL;
}

bool lab_task_is_of(const struct lab_task *task, const char *service)
{
    scope(text_free) char *full =
        *task->service ? mem_format("%s/%s", task->spec->assignment->cluster, task->service) : NULL;

    return strcmp(task->service, service) == 0 || text_equals(full, service);
}

int lab_task_member(const struct lab_task *task)
{
    static const char prefix[] = "CAIS_MEMBER=";
    const Supervise__Container *first = task->spec->n_containers ? task->spec->containers[0] : NULL;
    unsigned number;

    for (size_t i = 0; first && i < first->n_environment; i++)
        if (text_starts_with(first->environment[i], prefix) &&
            number_parse_u32(first->environment[i] + strlen(prefix), 0, INT32_MAX, &number))
            return (int)number;
    return -1;
}
