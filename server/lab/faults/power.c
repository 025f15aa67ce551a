#include "server/lab/faults/power.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/cli/reply.h"
#include "server/lab/daemon.h"
#include "server/lab/machine.h"
#include "server/lab/network/conditions/traffic.h"
#include "server/lab/network/containers/dead_networks.h"
#include "server/lab/spares.h"
#include "server/system/log.h"

struct supply {
    unsigned cuts;  /* Number of faults that keep the machine off. */
    bool is_wanted; /* Start the node when `cuts` reaches 0. */
    bool is_silent; /* The worker's tasks and load balancer have been silenced. */
    struct dead_networks networks;
};

struct power {
    struct daemon *daemon;
    struct supply *supplies; /* Indexed by node. */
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

/* ---- off */

static void report_noise(const char *name, const char *why, json_t *output, json_t *touched)
{
    scope(text_free) char *line = mem_format("%s was not silent: %s", name, why);

    json_array_append_new(output, reply_string(line));
    touched_doubt(touched, "closed connections that a dead machine would leave open");
}

static void silence_worker(struct power *power, size_t node, json_t *output, json_t *touched)
{
    struct daemon *daemon = power->daemon;
    struct supply *supply = &power->supplies[node];
    scope(text_free) char *containers =
        dead_networks_silence(&supply->networks, &daemon->inventory, node);
    scope(text_free) char *processes = relay_process_set_off(&daemon->relay, node, true);

    supply->is_silent = true;
    if (containers || processes)
        report_noise(daemon->layout->nodes[node].name, containers ? containers : processes, output,
                     touched);
}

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

static bool is_worker(const struct daemon *daemon, size_t node)
{
    return !daemon->layout->nodes[node].manager && !spare_is_unused(daemon, node);
}

/* A zone's NAT gateways have power as long as any of its machines has. */
static void update_gateways(struct daemon *daemon)
{
    const struct layout *layout = daemon->layout;
    unsigned off = 0, on = 0;

    for (size_t i = 0; i < layout->node_count; i++)
        if (!spare_is_unused(daemon, i))
            *(faults_has_power(daemon->faults, i) ? &on : &off) |= 1U << layout->nodes[i].zone;
    traffic_set_dark_zones(daemon->traffic, off & ~on);
}

void power_off(struct power *power, const bool *nodes, json_t *output, json_t *touched)
{
    struct daemon *daemon = power->daemon;
    const size_t count = daemon->layout->node_count;

    for (size_t i = 0; i < count; i++)
        if (nodes[i] && is_worker(daemon, i))
            silence_worker(power, i, output, touched);
    for (size_t i = 0; i < count; i++)
        if (nodes[i])
            faults_set_off(daemon->faults, i, true);
    fabric_refresh(daemon->fabric);
    halt_tasks(&daemon->inventory, nodes);
    for (size_t i = 0; i < count; i++)
        if (nodes[i])
            supervisor_signal(daemon->supervisor, i, SIGKILL);
    for (size_t i = 0; i < count; i++) {
        scope(text_free) char *dir = daemon_node_dir(daemon, i);

        if (!nodes[i] || !is_worker(daemon, i))
            continue;
        machine_halt(dir);
        disks_power_off(daemon->disks, i, output, touched);
    }
    update_gateways(daemon);
}

void power_off_tasks(struct power *power, size_t node, json_t *output)
{
    struct daemon *daemon = power->daemon;
    scope(text_free) char *dir = daemon_node_dir(daemon, node);
    bool *nodes = mem_new_array(bool, daemon->layout->node_count);

    nodes[node] = true;
    lab_inventory_refresh(&daemon->inventory);
    silence_worker(power, node, output, NULL);
    halt_tasks(&daemon->inventory, nodes);
    machine_destroy_balancer(dir);
    free(nodes);
}

/* ---- on */

static void end_silence(struct power *power, size_t node)
{
    struct daemon *daemon = power->daemon;
    scope(text_free) char *dir = daemon_node_dir(daemon, node);

    machine_destroy_tasks(dir);
    lab_inventory_refresh(&daemon->inventory);
    dead_networks_release(&power->supplies[node].networks, &daemon->inventory);
    free(relay_process_set_off(&daemon->relay, node, false));
    power->supplies[node].is_silent = false;
}

void power_on(struct power *power, size_t node)
{
    struct daemon *daemon = power->daemon;

    if (power->supplies[node].is_silent)
        end_silence(power, node);
    if (faults_has_power(daemon->faults, node))
        return;
    faults_set_off(daemon->faults, node, false);
    fabric_reset_node(daemon->fabric, node);
    fabric_refresh(daemon->fabric);
    update_gateways(daemon);
}

/* ---- the supply */

bool power_is_cut(const struct power *power, size_t node)
{
    return power->supplies[node].cuts > 0;
}

void power_start(struct power *power, size_t node)
{
    struct daemon *daemon = power->daemon;
    int r;

    power->supplies[node].is_wanted = power_is_cut(power, node);
    if (daemon->down || power_is_cut(power, node) || spare_is_unused(daemon, node) ||
        supervisor_pid(daemon->supervisor, node) > 0)
        return;
    r = supervisor_start(daemon->supervisor, node);
    if (r < 0)
        log_error("node.start_failed node=%s error=\"%s\"", daemon->layout->nodes[node].name,
                  strerror(-r));
}

void power_cut(struct power *power, const bool *nodes, json_t *output, json_t *touched)
{
    struct daemon *daemon = power->daemon;

    for (size_t i = 0; i < daemon->layout->node_count; i++) {
        power->supplies[i].cuts += nodes[i];
        power->supplies[i].is_wanted |=
            nodes[i] && supervisor_state(daemon->supervisor, i) != PROC_GONE;
    }
    power_off(power, nodes, output, touched);
}

static void report_loss(struct fault *fault, const struct lab_inventory *inventory, size_t node)
{
    const char *name = inventory->layout->nodes[node].name;
    size_t tasks = lab_inventory_count_on(inventory, node);

    touched_add(fault->touched, TOUCHED_NODES, 1);
    if (!inventory->layout->nodes[node].manager)
        touched_add(fault->touched, TOUCHED_TASKS, tasks);
    if (tasks == 0)
        fault_report(fault, "%s has no power", name);
    else
        fault_report(fault, "%s has no power, and lost %zu task%s", name, tasks,
                     tasks > 1 ? "s" : "");
}

void power_cut_for(struct power *power, struct fault *fault, const bool *nodes)
{
    struct daemon *daemon = power->daemon;

    for (size_t i = 0; i < daemon->layout->node_count; i++)
        if (nodes[i] && !spare_is_unused(daemon, i))
            report_loss(fault, &daemon->inventory, i);
    power_cut(power, nodes, fault->output, fault->touched);
}

void power_restore(struct power *power, const bool *nodes, json_t *output)
{
    struct daemon *daemon = power->daemon;

    for (size_t i = 0; i < daemon->layout->node_count; i++) {
        if (!nodes[i] || --power->supplies[i].cuts > 0 || !power->supplies[i].is_wanted)
            continue;
        power_start(power, i);
        if (supervisor_pid(daemon->supervisor, i) > 0)
            json_array_append_new(output,
                                  json_sprintf("%s started (pid %d)", daemon->layout->nodes[i].name,
                                               (int)supervisor_pid(daemon->supervisor, i)));
    }
}
