#include "server/lab/disks_clocks/hardware.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/lab/daemon.h"
#include "server/lab/disks_clocks/defect_files.h"
#include "server/lab/disks_clocks/file_limits.h"
#include "server/lab/disks_clocks/reach.h"
#include "server/lab/faults/touched.h"

enum {
    TICK_MS = 100,
    DYING_MS = 5000, /* A node that has hit a defect may take this long to exit. */
};

static const int64_t clock_max_ms = 3650 * 24 * 60 * 60 * 1000LL;

/* A node is restarted if it failed within this window of loop time. */
struct restart_window {
    uint64_t from_ms, until_ms;
};

struct hardware {
    struct daemon *daemon;
    struct defect_files tables;
    struct file_limits limits;
    struct list defects;
    struct restart_window *restart_windows; /* Indexed by node. */
    uv_timer_t timer;                       /* Runs while there are defects or restart windows. */
};

static const struct target *target_of(const struct defect *defect)
{
    return &defect->fault->targets[0];
}

static bool is_of_clock(const struct defect *defect)
{
    return defect->clock_ms || defect->drift_ms;
}

static bool has_machine(const struct defect *defect, size_t node)
{
    return !target_is_of_tasks(target_of(defect)) && target_of(defect)->nodes[node];
}

/* ---- defect tables */

static int64_t clock_of(const struct defect *defect, size_t node, uint64_t now_ms)
{
    uint64_t age_ms = now_ms - defect->fault->began_ms;
    uint64_t percent = 100 - node * 37 % 51; /* Each machine drifts at its own rate. */

    if (defect->jump_ms && age_ms / defect->jump_ms % 2 == 1)
        return 0;
    return defect->clock_ms + (int64_t)(age_ms * defect->drift_ms / 1000 * percent / 100);
}

/* Return the sum of a machine's defects, or with `task`, of the defects that target only tasks. */
static struct defect_row row_of(const struct hardware *hardware, size_t node,
                                const struct lab_task *task)
{
    struct defect_row row = {0};

    list_each (link, &hardware->defects) {
        const struct defect *defect = list_entry(link, struct defect, link);
        const struct target *target = target_of(defect);

        if (task ? !target_is_of_tasks(target) || !target_has_task(target, task)
                 : !has_machine(defect, node))
            continue;
        row.clock_ms += clock_of(defect, node, uv_now(&hardware->daemon->loop));
        row.sync_ms += defect->sync_ms;
        row.full += defect->is_full ? defect->fault->number : 0;
        row.is_dead = row.is_dead || defect->is_dead;
        row.slots |= 1ULL << defect->slot;
    }
    if (row.clock_ms < -clock_max_ms || row.clock_ms > clock_max_ms)
        row.clock_ms = row.clock_ms < 0 ? -clock_max_ms : clock_max_ms;
    return row;
}

static bool is_healthy(const struct defect_row *row)
{
    return !row->clock_ms && !row->sync_ms && !row->full && !row->is_dead;
}

static void write_row(struct defect_row *to, const struct defect_row *from)
{
    to->slots = from->slots;
    to->clock_ms = from->clock_ms;
    to->sync_ms = from->sync_ms;
    to->full = from->full;
    to->is_dead = from->is_dead;
}

/* Return the task's row, claiming a free one if needed, or NULL if all are in use. */
static struct defect_row *claim_row(struct defect_table *table, const char *id)
{
    struct defect_task *spare = NULL;

    for (size_t i = 0; i < table->task_count; i++) {
        if (strcmp(table->tasks[i].id, id) == 0)
            return &table->tasks[i].row;
        if (is_healthy(&table->tasks[i].row))
            spare = &table->tasks[i];
    }
    if (!spare && table->task_count == DEFECT_TABLE_TASKS_MAX)
        return NULL;
    if (!spare)
        spare = &table->tasks[table->task_count++];
    snprintf(spare->id, sizeof spare->id, "%s", id);
    return &spare->row;
}

static void write_machine(const struct hardware *hardware, size_t node, struct defect_table *table)
{
    const struct defect_row machine = row_of(hardware, node, NULL), healthy = {0};

    write_row(&table->machine, &machine);
    for (size_t i = 0; i < table->task_count; i++) {
        const struct lab_task *task =
            lab_inventory_find(&hardware->daemon->inventory, table->tasks[i].id);
        const struct defect_row row = task ? row_of(hardware, node, task) : healthy;

        write_row(&table->tasks[i].row, &row);
    }
    if (list_is_empty(&hardware->defects))
        table->task_count = 0;
}

/* Return the number of tasks for which no row was free. */
static size_t write_tables(struct hardware *hardware)
{
    const struct lab_inventory *inventory = &hardware->daemon->inventory;
    size_t left_out = 0;

    for (size_t i = 0; i < inventory->layout->node_count; i++)
        if (hardware->tables.mapped[i])
            write_machine(hardware, i, hardware->tables.mapped[i]);
    for (size_t i = 0; i < inventory->count; i++) {
        const struct lab_task *task = &inventory->tasks[i];
        const struct defect_row row = row_of(hardware, task->node, task);
        struct defect_table *table = hardware->tables.mapped[task->node];
        struct defect_row *to = table && !is_healthy(&row) ? claim_row(table, task->id) : NULL;

        if (to)
            write_row(to, &row);
        left_out += !to && !is_healthy(&row);
    }
    return left_out;
}

/* ---- clocks of programs without the library */

/* Give the defect's tasks the sum of the current defects. Return whether a program was reached for
 * the first time. */
static bool set_clocks(const struct hardware *hardware, const struct defect *defect)
{
    const struct lab_inventory *inventory = &hardware->daemon->inventory;
    bool has_new = false;

    if (!is_of_clock(defect) || !inventory->layout->options.preload_tasks)
        return false;
    for (const struct lab_task *task = inventory->tasks; task < inventory->tasks + inventory->count;
         task++) {
        if (!target_has_task(target_of(defect), task))
            continue;
        const struct defect_row machine = row_of(hardware, task->node, NULL);
        const struct defect_row own = row_of(hardware, task->node, task);

        has_new |= reach_set_clocks(task, machine.clock_ms + own.clock_ms);
    }
    return has_new;
}

/* ---- disks of volumes */

/* The disk must still be dead, or this could drop what the program has written again. */
static void forget_failed_syncs(struct hardware *hardware, struct defect *defect)
{
    uint64_t key;

    while (defect->is_dead &&
           (key = defect_files_failed_sync(&hardware->tables, defect->slot, defect->failed_syncs)))
        if (++defect->failed_syncs == DEFECT_FAILED_SYNCS_MAX ||
            disks_forget_file(hardware->daemon->disks, key) < 0)
            touched_doubt(defect->fault->touched, "kept some pages whose sync had failed");
}

/* `fault` is the one that has just started or ended, or NULL. */
static void update_disks(struct hardware *hardware, struct fault *fault)
{
    const struct layout *layout = hardware->daemon->layout;

    for (size_t i = layout->manager_count; i < layout->node_count; i++) {
        bool is_full = false, is_dead = false;
        int r;

        list_each (link, &hardware->defects) {
            const struct defect *defect = list_entry(link, struct defect, link);
            bool has_disk = defect->coverage.disks && defect->coverage.disks[i];

            is_full |= has_disk && defect->is_full;
            is_dead |= has_disk && defect->is_dead;
        }
        r = disks_set_defects(hardware->daemon->disks, i, is_full, is_dead);
        if (fault && r > 0)
            fault_report(fault, "the disk of %s is mounted again, which killed %d task%s",
                         layout->nodes[i].name, r, r == 1 ? "" : "s");
        if (fault && r < 0) {
            fault_report(fault, "not reached: the disk of %s: %s", layout->nodes[i].name,
                         strerror(-r));
            touched_doubt(fault->touched, "could not change a disk");
        }
    }
}

/* ---- counts */

static unsigned free_slot(const struct hardware *hardware)
{
    uint64_t used = 0;

    list_each (link, &hardware->defects)
        used |= 1ULL << list_entry(link, struct defect, link)->slot;
    return ~used ? (unsigned)__builtin_ctzll(~used) : 0;
}

static uint64_t hits_of(const struct hardware *hardware, const struct defect *defect)
{
    return defect_files_hits(&hardware->tables, defect->slot,
                             defect->is_dead   ? DEFECT_HIT_DEAD
                             : defect->is_full ? DEFECT_HIT_FULL
                                               : DEFECT_HIT_SLOW);
}

void hardware_count(const struct hardware *hardware, const struct defect *defect, json_t *tally)
{
    const struct coverage *coverage = &defect->coverage;
    uint64_t hits = hits_of(hardware, defect) - defect->earlier_hits +
                    failed_calls_total(&coverage->failed_calls);

    if (coverage->nodes > 0)
        touched_add(tally, TOUCHED_NODES, coverage->nodes);
    if (coverage->has_missed)
        touched_doubt(tally, "did not reach every program");
    if (!defect->sync_ms && !defect->is_full && !defect->is_dead) {
        touched_add(tally, TOUCHED_TASKS, coverage->tasks);
        return;
    }
    if (hits > 0 || !coverage->failed_calls.is_incomplete)
        touched_add(tally, TOUCHED_WRITES, hits);
    else
        touched_doubt(tally, "broke a disk, but this machine cannot count refused writes");
    if (coverage->has_missed_volume)
        touched_doubt(tally, "did not reach a program that has a volume");
}

/* ---- descriptors */

struct holding {
    struct file_limits *limits;
    pid_t owner;
    size_t held, refused; /* Processes. */
    size_t nodes, tasks;
};

static void hold(void *context, pid_t pid)
{
    struct holding *holding = context;
    int r = file_limits_hold(holding->limits, pid, holding->owner);

    holding->held += r == 0;
    holding->refused += r == -EPERM || r == -EACCES;
}

static struct holding hold_target(struct hardware *hardware, const struct defect *defect)
{
    const struct daemon *daemon = hardware->daemon;
    struct holding holding = {.limits = &hardware->limits};

    for (size_t i = 0; i < daemon->layout->node_count; i++) {
        holding.owner = has_machine(defect, i) ? supervisor_pid(daemon->supervisor, i) : 0;
        if (holding.owner > 0)
            hold(&holding, holding.owner);
    }
    holding.nodes = holding.held;
    for (size_t i = 0; i < daemon->inventory.count; i++) {
        size_t before = holding.held;

        holding.owner = daemon->inventory.tasks[i].supervisor.pid;
        if (target_has_task(target_of(defect), &daemon->inventory.tasks[i]))
            reach_each_program(&daemon->inventory.tasks[i], hold, &holding);
        holding.tasks += holding.held > before;
    }
    return holding;
}

static void hold_all(struct hardware *hardware)
{
    list_each (link, &hardware->defects) {
        const struct defect *defect = list_entry(link, struct defect, link);

        if (defect->lacks_descriptors)
            hold_target(hardware, defect);
    }
    file_limits_sweep(&hardware->limits);
}

/* ---- failed nodes */

/* Return whether the node was started. A node without power starts when power returns. */
static bool restart_if_failed(struct hardware *hardware, size_t node)
{
    struct daemon *daemon = hardware->daemon;
    struct restart_window *window = &hardware->restart_windows[node];
    uint64_t failed_ms = supervisor_failed_ms(daemon->supervisor, node);

    if (uv_now(&daemon->loop) > window->until_ms || daemon->down)
        *window = (struct restart_window){0};
    if (!window->until_ms || !failed_ms || failed_ms < window->from_ms)
        return false;
    *window = (struct restart_window){0};
    power_start(daemon->power, node);
    return supervisor_pid(daemon->supervisor, node) > 0;
}

static void on_tick(uv_timer_t *timer)
{
    struct hardware *hardware = timer->data;
    bool is_needed = !list_is_empty(&hardware->defects);

    write_tables(hardware);
    hold_all(hardware);
    list_each (link, &hardware->defects) {
        struct defect *defect = list_entry(link, struct defect, link);

        forget_failed_syncs(hardware, defect);
        if (set_clocks(hardware, defect))
            touched_doubt(defect->fault->touched,
                          "reached a Go or static program only after it had started");
        if (!defect->lacks_descriptors)
            coverage_poll(&defect->coverage, defect->fault, hardware->daemon);
    }
    update_disks(hardware, NULL);
    for (size_t i = 0; i < hardware->daemon->layout->node_count; i++) {
        restart_if_failed(hardware, i);
        is_needed |= hardware->restart_windows[i].until_ms > 0;
    }
    if (!is_needed)
        uv_timer_stop(timer);
}

/* ---- what a defect reaches */

static char *check_library(struct hardware *hardware, struct fault *fault, struct defect *defect)
{
    enum coverage_use use = defect->is_full       ? COVERAGE_FILLS
                            : defect->is_dead     ? COVERAGE_SHUTS_DOWN
                            : is_of_clock(defect) ? COVERAGE_SETS_CLOCKS
                                                  : COVERAGE_NOTHING;
    char *problem;

    if (hardware->tables.problem)
        return mem_format("%s: %s", fault->kind->name, hardware->tables.problem);
    problem = coverage_begin(&defect->coverage, use, fault, hardware->daemon);
    if (problem || write_tables(hardware) == 0)
        return problem;
    coverage_end(&defect->coverage, fault);
    return mem_format("%s: at most %d tasks of a worker can have faults of their own", fault->text,
                      DEFECT_TABLE_TASKS_MAX);
}

static char *check_descriptors(struct hardware *hardware, struct fault *fault,
                               struct defect *defect)
{
    static const char foreign[] = "the lab may not change the limits of other users' processes";
    struct holding holding = hold_target(hardware, defect);

    defect->coverage = (struct coverage){
        .nodes = holding.nodes, .tasks = holding.tasks, .has_missed = holding.refused > 0};
    if (holding.held == 0)
        return mem_format("%s: %s", fault->text, holding.refused ? foreign : "nothing runs there");
    fault_report(fault, "reached: %zu process%s", holding.held, holding.held == 1 ? "" : "es");
    if (holding.refused)
        fault_report(fault, "not reached: %zu more; %s", holding.refused, foreign);
    return NULL;
}

/* ---- defects */

char *hardware_break(struct hardware *hardware, struct fault *fault, struct defect *defect)
{
    char *problem;

    defect->fault = fault;
    defect->slot = free_slot(hardware);
    defect->earlier_hits = hits_of(hardware, defect);
    defect_files_clear_failed_syncs(&hardware->tables, defect->slot);
    list_append(&hardware->defects, &defect->link);
    problem = defect->lacks_descriptors ? check_descriptors(hardware, fault, defect)
                                        : check_library(hardware, fault, defect);
    if (problem) {
        list_remove(&defect->link);
        write_tables(hardware);
    }
    set_clocks(hardware, defect);
    hold_all(hardware);
    update_disks(hardware, fault);
    if (!uv_is_active((uv_handle_t *)&hardware->timer))
        uv_timer_start(&hardware->timer, on_tick, TICK_MS, TICK_MS);
    return problem;
}

void hardware_repair(struct hardware *hardware, struct fault *fault, struct defect *defect)
{
    const struct layout *layout = hardware->daemon->layout;

    hold_all(hardware); /* This finds the newest children, which have inherited a low limit. */
    list_remove(&defect->link);
    hold_all(hardware);
    forget_failed_syncs(hardware, defect);
    write_tables(hardware);
    set_clocks(hardware, defect);
    update_disks(hardware, fault);
    if (!defect->lacks_descriptors)
        coverage_end(&defect->coverage, fault);
    for (size_t i = 0; i < layout->node_count; i++) {
        struct restart_window *window = &hardware->restart_windows[i];

        if (!has_machine(defect, i))
            continue;
        if (!window->until_ms || fault->began_ms < window->from_ms)
            window->from_ms = fault->began_ms;
        window->until_ms = uv_now(&hardware->daemon->loop) + DYING_MS;
        if (restart_if_failed(hardware, i))
            fault_report(fault, "%s had exited, and is restarted", layout->nodes[i].name);
    }
}

/* ---- lifecycle */

struct hardware *hardware_new(struct daemon *daemon)
{
    struct hardware *hardware = mem_new(struct hardware);

    hardware->daemon = daemon;
    defect_files_init(&hardware->tables, daemon->layout, daemon->dir, daemon->binary);
    list_init(&hardware->defects);
    hardware->restart_windows = mem_new_array(struct restart_window, daemon->layout->node_count);
    uv_timer_init(&daemon->loop, &hardware->timer);
    hardware->timer.data = hardware;
    return hardware;
}

static void closed(uv_handle_t *timer)
{
    struct hardware *hardware = timer->data;

    file_limits_fini(&hardware->limits);
    defect_files_fini(&hardware->tables);
    free(hardware->restart_windows);
    free(hardware);
}

void hardware_close(struct hardware *hardware)
{
    must(list_is_empty(&hardware->defects));
    uv_close((uv_handle_t *)&hardware->timer, closed);
}

char **hardware_environment(struct hardware *hardware, size_t node)
{
    struct defect_table *table = defect_files_table(&hardware->tables, node);

    if (table)
        write_machine(hardware, node, table);
    return defect_files_environment(&hardware->tables, node);
}
