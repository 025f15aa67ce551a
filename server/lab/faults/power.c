#include "server/lab/faults/power.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"
#include "server/base/log.h"
#include "server/lab/daemon.h"
#include "server/lab/machine.h"
#include "server/lab/spares.h"

struct supply {
    unsigned cuts;  /* Number of faults that keep the machine off. */
    bool is_wanted; /* Start the node when `cuts` reaches 0. */
};

struct power {
    struct daemon *daemon;
    struct supply *supplies; /* Indexed by node. */
};

/* The state of a background job. */
struct switching {
    const struct daemon *daemon;
    bool *nodes;
};

struct power *power_new(struct daemon *daemon)
{
    struct power *power = mem_new(struct power);

    power->daemon = daemon;
    power->supplies = mem_new_array(struct supply, daemon->layout->node_count);
    return power;
}

void power_free(struct power *power)
{
    if (!power)
        return;
    free(power->supplies);
    free(power);
}

bool power_is_cut(const struct power *power, size_t node)
{
    return power->supplies[node].cuts > 0;
}

void power_start(struct power *power, size_t node)
{
    struct daemon *daemon = power->daemon;
    int r;

    power->supplies[node].is_wanted = power_is_cut(power, node);
    if (daemon->down || !faults_has_power(daemon->faults, node) || spare_is_unused(daemon, node) ||
        supervisor_pid(daemon->supervisor, node) > 0)
        return;
    r = supervisor_start(daemon->supervisor, node);
    if (r < 0)
        log_error("node.start_failed node=%s error=\"%s\"", daemon->layout->nodes[node].name,
                  strerror(-r));
}

static struct switching *switching_new(const struct daemon *daemon, const bool *nodes)
{
    struct switching *switching = mem_new(struct switching);

    switching->daemon = daemon;
    switching->nodes = mem_copy(nodes, daemon->layout->node_count * sizeof *nodes);
    return switching;
}

static void switching_free(struct switching *switching)
{
    free(switching->nodes);
    free(switching);
}

/* ---- off */

/* Supervisors are stopped first, so that none notices its programs dying. */
static void halt_tasks(const struct lab_inventory *inventory, const bool *nodes)
{
    struct proc_table table;

    for (size_t i = 0; i < inventory->count; i++)
        if (nodes[inventory->tasks[i].node])
            proc_signal(&inventory->tasks[i].supervisor, SIGSTOP);
    proc_table_init(&table);
    for (size_t i = 0; i < inventory->count; i++)
        if (nodes[inventory->tasks[i].node])
            proc_table_mark_descendants(&table, inventory->tasks[i].supervisor.pid);
    proc_table_signal(&table, SIGKILL);
    proc_table_fini(&table);
}

static char *clear_machines(struct fault_job *job, void *own)
{
    const struct switching *switching = own;
    const struct layout *layout = switching->daemon->layout;

    (void)job;
    for (size_t i = layout->manager_count; i < layout->node_count; i++) {
        scope(text_free) char *dir = daemon_node_dir(switching->daemon, i);

        if (!switching->nodes[i])
            continue;
        machine_destroy_strays(dir); /* Also catches supervisors that were just starting. */
        machine_destroy_tasks(dir);
    }
    return NULL;
}

static void cleared(struct fault_job *job, struct daemon *daemon, void *own)
{
    (void)job, (void)daemon;
    switching_free(own);
}

static void report_loss(struct fault *fault, const struct lab_inventory *inventory, size_t node)
{
    const char *name = inventory->layout->nodes[node].name;
    size_t tasks = 0;

    for (size_t i = 0; i < inventory->count; i++)
        tasks += inventory->tasks[i].node == node;
    touched_add(fault->touched, TOUCHED_NODES, 1);
    if (!inventory->layout->nodes[node].manager)
        touched_add(fault->touched, TOUCHED_TASKS, tasks);
    if (tasks == 0)
        fault_report(fault, "%s has no power", name);
    else
        fault_report(fault, "%s has no power, and lost %zu task%s", name, tasks,
                     tasks > 1 ? "s" : "");
}

/* Links are cut first, so that no other node notices the processes dying. */
void power_cut(struct power *power, struct fault *fault, const bool *nodes)
{
    struct daemon *daemon = power->daemon;

    for (size_t i = 0; i < daemon->layout->node_count; i++) {
        power->supplies[i].cuts += nodes[i];
        faults_set_off(daemon->faults, i, power_is_cut(power, i));
    }
    fabric_refresh(daemon->fabric);
    for (size_t i = 0; i < daemon->layout->node_count; i++) {
        if (!nodes[i] || spare_is_unused(daemon, i))
            continue;
        power->supplies[i].is_wanted |= supervisor_signal(daemon->supervisor, i, SIGKILL) == 0;
        report_loss(fault, &daemon->inventory, i);
    }
    halt_tasks(&daemon->inventory, nodes);
    for (size_t i = daemon->layout->manager_count; i < daemon->layout->node_count; i++)
        if (nodes[i] && !spare_is_unused(daemon, i))
            disks_power_off(daemon->disks, i, fault->output, fault->touched);
    fault_jobs_add(daemon->jobs, fault,
                   (struct fault_job_plan){FAULT_JOB_MACHINES, clear_machines, cleared,
                                           switching_new(daemon, nodes)});
}

/* ---- on */

/* A restarted machine knows none of its old connections. */
static void switch_on(struct fault_job *job, struct daemon *daemon, void *own)
{
    struct switching *switching = own;
    struct power *power = daemon->power;

    for (size_t i = 0; i < daemon->layout->node_count; i++) {
        if (!switching->nodes[i] || --power->supplies[i].cuts > 0)
            continue;
        faults_set_off(daemon->faults, i, false);
        fabric_reset_node(daemon->fabric, i);
    }
    fabric_refresh(daemon->fabric);
    for (size_t i = 0; i < daemon->layout->node_count; i++) {
        if (!switching->nodes[i] || power_is_cut(power, i))
            continue;
        if (power->supplies[i].is_wanted)
            power_start(power, i);
        if (supervisor_pid(daemon->supervisor, i) > 0)
            fault_job_report(job, "%s started (pid %d)", daemon->layout->nodes[i].name,
                             (int)supervisor_pid(daemon->supervisor, i));
    }
    switching_free(switching);
}

/* This is a background job, so that it runs after the one that clears the machines. */
void power_restore(struct power *power, struct fault *fault, const bool *nodes)
{
    fault_jobs_add(power->daemon->jobs, fault,
                   (struct fault_job_plan){FAULT_JOB_MACHINES, NULL, switch_on,
                                           switching_new(power->daemon, nodes)});
}
