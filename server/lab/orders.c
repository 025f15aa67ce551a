#include "server/lab/orders.h"

#include <errno.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/cli/reply.h"
#include "server/lab/control.h"
#include "server/lab/daemon.h"
#include "server/lab/faults/kinds/kinds.h"
#include "server/lab/network/containers/filters.h"
#include "server/lab/spares.h"
#include "server/lab/status.h"
#include "server/model/arn/arn.h"
#include "server/system/log.h"

enum { ARGS_MAX = 6, DELAY_MAX_MS = 60 * 1000 };

/* A request, and the response being built for it. */
struct order {
    struct daemon *daemon;
    const char *command;
    const char *args[ARGS_MAX];
    size_t arg_count;
    bool one_way;
    bool tasks;
    struct control_call *call;
    json_t *request; /* Owns the strings of `verb` and `args`. */
    json_t *output;
    /* The target that a fault's `leader` or `random` resolved to. */
    char chosen[TARGET_PLACE_SIZE];
    char *error; /* The first error. */
};

static void add_output(struct order *order, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
static void refuse(struct order *order, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static void add_output(struct order *order, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    json_array_append_new(order->output, json_vsprintf(format, args));
    va_end(args);
}

static void refuse(struct order *order, const char *format, ...)
{
    va_list args;
    char *text;

    va_start(args, format);
    text = mem_vformat(format, args);
    va_end(args);
    if (order->error)
        free(text);
    else
        order->error = text;
}

static const char *name_of(const struct order *order, size_t node)
{
    return order->daemon->layout->nodes[node].name;
}

static void touch(struct order *order, enum touched_unit unit, size_t count)
{
    touched_add(order->daemon->fault_log.touched, unit, count);
}

/* ---- processes */

/* Return "zone:ZONE", which the caller frees, or NULL after setting the error. */
static char *zone_of_leader(struct order *order)
{
    int leader = front_leader(order->daemon->front);

    if (leader != FRONT_NONE)
        return mem_format("zone:%s", layout_zone_of(order->daemon->layout, (size_t)leader));
    refuse(order, "there is no leader now");
    return NULL;
}

/* Return an array that marks the selected nodes, which the caller frees, or NULL after setting the
 * error if the argument selects none. */
static bool *targets(struct order *order)
{
    struct daemon *daemon = order->daemon;
    scope(text_free) char *zone =
        strcmp(order->args[0], "zone of leader") == 0 ? zone_of_leader(order) : NULL;
    const char *word = zone ? zone : order->args[0];
    bool *members = mem_new_array(bool, daemon->layout->node_count);
    int leader = front_leader(daemon->front);

    if (strcmp(word, "leader") == 0 && leader != FRONT_NONE) {
        members[leader] = true;
        return members;
    }
    if (strcmp(word, "leader") == 0)
        refuse(order, "there is no leader now");
    else if (strcmp(word, "*") != 0 && layout_select(daemon->layout, word, members) == 0)
        return members;
    else
        refuse(order, "%s: no such node or zone; expected a node, leader or zone:ZONE", word);
    free(members);
    return NULL;
}

/* An action on a node. Returns false, with the reason in *out_why, if it does not apply. */
typedef bool (*node_action)(struct order *order, size_t node, const char **out_why);

/* With `tasks` this only reports, and the caller then switches all machines off at once. */
static bool kill_node(struct order *order, size_t node, const char **out_why)
{
    struct daemon *daemon = order->daemon;
    bool is_alive = supervisor_state(daemon->supervisor, node) != PROC_GONE;
    pid_t pid = supervisor_pid(daemon->supervisor, node);
    size_t tasks = order->tasks ? lab_inventory_count_on(&daemon->inventory, node) : 0;

    if (is_alive && (order->tasks || supervisor_signal(daemon->supervisor, node, SIGKILL) == 0))
        add_output(order, "%s killed (pid %d)", name_of(order, node), (int)pid);
    if (order->tasks && !daemon->layout->nodes[node].manager)
        touch(order, TOUCHED_TASKS, tasks);
    if (tasks > 0)
        add_output(order, "%s lost %zu task%s", name_of(order, node), tasks, tasks == 1 ? "" : "s");
    touch(order, TOUCHED_NODES, is_alive);
    *out_why = "is already dead";
    return is_alive || tasks > 0;
}

static bool signal_node(struct order *order, size_t node, enum proc_state when, int signal)
{
    struct supervisor *supervisor = order->daemon->supervisor;

    return supervisor_state(supervisor, node) == when &&
           supervisor_signal(supervisor, node, signal) == 0;
}

static bool stop_node(struct order *order, size_t node, const char **out_why)
{
    *out_why = supervisor_state(order->daemon->supervisor, node) == PROC_STOPPED
                   ? "is already stopped"
                   : "is dead";
    if (!signal_node(order, node, PROC_RUNNING, SIGSTOP))
        return false;
    touch(order, TOUCHED_NODES, 1);
    add_output(order, "%s stopped (pid %d)", name_of(order, node),
               (int)supervisor_pid(order->daemon->supervisor, node));
    return true;
}

static bool cont_node(struct order *order, size_t node, const char **out_why)
{
    *out_why = supervisor_state(order->daemon->supervisor, node) == PROC_RUNNING
                   ? "is not stopped"
                   : "is dead: start it";
    if (pause_of_node(order->daemon->active_faults, node)) {
        *out_why = "is held by a pause: use `heal pause`";
        return false;
    }
    if (!signal_node(order, node, PROC_STOPPED, SIGCONT))
        return false;
    add_output(order, "%s resumed (pid %d)", name_of(order, node),
               (int)supervisor_pid(order->daemon->supervisor, node));
    return true;
}

static bool start_node(struct order *order, size_t node, const char **out_why)
{
    struct daemon *daemon = order->daemon;
    enum proc_state state = supervisor_state(daemon->supervisor, node);
    int r;

    *out_why = state == PROC_STOPPED ? "is stopped: use cont" : "is already running";
    if (state != PROC_GONE || supervisor_pid(daemon->supervisor, node) > 0)
        return false;
    *out_why = "is a spare worker, which managed scaling starts";
    if (spare_is_unused(daemon, node))
        return false;
    *out_why = "is in a zone without power: use restore-zone";
    if (faults_zone_has_failed(daemon->faults, daemon->layout->nodes[node].zone))
        return false;
    *out_why = "has lost power because of a fault: use heal";
    if (power_is_cut(daemon->power, node))
        return false;
    r = supervisor_start(daemon->supervisor, node);
    if (r < 0)
        refuse(order, "%s cannot be started: %s", name_of(order, node), strerror(-r));
    else
        add_output(order, "%s started (pid %d)", name_of(order, node),
                   (int)supervisor_pid(daemon->supervisor, node));
    return true;
}

/* Apply an action to all selected nodes. It is an error, with a reason, if it applies to none. */
static void apply_to_nodes(struct order *order, node_action action)
{
    bool *members = targets(order);
    const char *why = NULL;
    size_t done = 0, last = 0, count = 0;

    if (!members)
        return;
    for (size_t i = 0; i < order->daemon->layout->node_count; i++) {
        if (!members[i])
            continue;
        done += action(order, i, &why);
        last = i;
        count++;
    }
    if (done == 0 && count == 1)
        refuse(order, "%s %s", name_of(order, last), why);
    else if (done == 0)
        refuse(order, "%s: nothing there to %s", order->args[0], order->command);
    free(members);
}

static void order_kill(struct order *order)
{
    struct daemon *daemon = order->daemon;
    bool *machines = order->tasks ? targets(order) : NULL;

    if (machines)
        lab_inventory_refresh(&daemon->inventory);
    apply_to_nodes(order, kill_node);
    if (machines)
        power_off(daemon->power, machines, order->output, daemon->fault_log.touched);
    free(machines);
}

static void order_stop(struct order *order)
{
    apply_to_nodes(order, stop_node);
}

static void order_cont(struct order *order)
{
    apply_to_nodes(order, cont_node);
}

static void order_start(struct order *order)
{
    apply_to_nodes(order, start_node);
}

/* ---- links */

static struct faults_between between(const struct order *order)
{
    return (struct faults_between){order->args[0], order->args[1], order->one_way};
}

static bool check_link_outcome(struct order *order, int outcome)
{
    switch (outcome) {
    case FAULTS_UNKNOWN_A:
    case FAULTS_UNKNOWN_B:
        refuse(order, "%s: no such node or zone; expected a node, zone:ZONE or *",
               order->args[outcome == FAULTS_UNKNOWN_B]);
        return false;
    case FAULTS_NO_LINK:
        refuse(order, "no link runs between %s and %s", order->args[0], order->args[1]);
        return false;
    case FAULTS_TOO_MANY:
        refuse(order, "there are already %d faults; heal some", FAULTS_MAX);
        return false;
    default:
        fabric_refresh(order->daemon->fabric);
        return true;
    }
}

/* Like check_link_outcome(), for a fault. */
static bool check_link_fault(struct order *order, int outcome)
{
    size_t n = order->daemon->layout->node_count;
    bool *pairs = mem_new_array(bool, n *n);

    if (faults_pairs(order->daemon->layout, between(order), pairs) == 0)
        touch(order, TOUCHED_LINKS, fabric_count_between(order->daemon->fabric, pairs));
    free(pairs);
    return check_link_outcome(order, outcome);
}

/* Task traffic is handled by faults/kinds/traffic.c. */
#define NOT_TASKS " (managers and workers; add `all` after the command to include tasks)"

static void order_cut(struct order *order)
{
    if (check_link_fault(order, faults_cut(order->daemon->faults, between(order))))
        add_output(order, "cut: %s %s %s" NOT_TASKS, order->args[0], order->one_way ? "->" : "<->",
                   order->args[1]);
}

static void order_heal(struct order *order)
{
    if (order->arg_count == 1) {
        refuse(order, "heal takes two names, or none for everything");
        return;
    }
    if (order->arg_count == 0) {
        active_faults_heal(order->daemon->active_faults, "", order->output);
        faults_heal_all(order->daemon->faults);
        fabric_refresh(order->daemon->fabric);
        add_output(order, "every link is healed");
        return;
    }
    if (check_link_outcome(order, faults_heal(order->daemon->faults, between(order))))
        add_output(order, "healed: %s %s %s", order->args[0], order->one_way ? "->" : "<->",
                   order->args[1]);
}

static bool read_ms(struct order *order, const char *text, unsigned *out)
{
    if (number_parse_u32(text, 0, DELAY_MAX_MS, out))
        return true;
    refuse(order, "%s: expected milliseconds, 0 to %d", text, DELAY_MAX_MS);
    return false;
}

static void order_delay(struct order *order)
{
    unsigned delay_ms, jitter_ms = 0;

    if (!read_ms(order, order->args[2], &delay_ms))
        return;
    if (order->arg_count == 4 && !read_ms(order, order->args[3], &jitter_ms))
        return;
    if (check_link_fault(order,
                         faults_delay(order->daemon->faults, between(order), delay_ms, jitter_ms)))
        add_output(order, "delay: %s %s %s, %u ms + 0..%u ms" NOT_TASKS, order->args[0],
                   order->one_way ? "->" : "<->", order->args[1], delay_ms, jitter_ms);
}

static void order_reset(struct order *order)
{
    struct daemon *daemon = order->daemon;
    size_t n = daemon->layout->node_count;
    bool *pairs = mem_new_array(bool, n *n);

    if (check_link_fault(order, faults_pairs(daemon->layout, between(order), pairs)))
        add_output(order, "%zu connections reset" NOT_TASKS, fabric_reset(daemon->fabric, pairs));
    free(pairs);
}

/* ---- zones */

static bool find_zone(struct order *order, unsigned *out)
{
    scope(text_free) char *leaders =
        strcmp(order->args[0], "of leader") == 0 ? zone_of_leader(order) : NULL;
    const char *name = leaders ? leaders : order->args[0];

    if (text_starts_with(name, "zone:"))
        name += strlen("zone:");
    if (layout_find_zone(order->daemon->layout, name, out) == 0)
        return true;
    refuse(order, "%s: no such zone", order->args[0]);
    return false;
}

/* Return an array that marks the zone's nodes. The caller frees it. */
static bool *nodes_of(const struct layout *layout, unsigned zone)
{
    bool *nodes = mem_new_array(bool, layout->node_count);

    for (size_t i = 0; i < layout->node_count; i++)
        nodes[i] = layout->nodes[i].zone == zone;
    return nodes;
}

static void order_fail_zone(struct order *order)
{
    struct daemon *daemon = order->daemon;
    const char *why;
    unsigned zone;
    bool *nodes;

    if (!find_zone(order, &zone))
        return;
    if (faults_zone_has_failed(daemon->faults, zone)) {
        refuse(order, "%s has already failed", daemon->layout->zones[zone]);
        return;
    }
    faults_set_zone_failed(daemon->faults, zone, true);
    lab_inventory_refresh(&daemon->inventory);
    nodes = nodes_of(daemon->layout, zone);
    order->tasks = true;
    for (size_t i = 0; i < daemon->layout->node_count; i++)
        if (nodes[i])
            kill_node(order, i, &why);
    power_cut(daemon->power, nodes, order->output, daemon->fault_log.touched);
    free(nodes);
    add_output(order, "%s has no power", daemon->layout->zones[zone]);
}

/* This also starts the nodes that were dead before the zone failed. */
static void order_restore_zone(struct order *order)
{
    struct daemon *daemon = order->daemon;
    const char *why;
    unsigned zone;
    bool *nodes;

    if (!find_zone(order, &zone))
        return;
    if (!faults_zone_has_failed(daemon->faults, zone)) {
        refuse(order, "%s has not failed", daemon->layout->zones[zone]);
        return;
    }
    faults_set_zone_failed(daemon->faults, zone, false);
    nodes = nodes_of(daemon->layout, zone);
    power_restore(daemon->power, nodes, order->output);
    free(nodes);
    for (size_t i = 0; i < daemon->layout->node_count; i++) {
        if (daemon->layout->nodes[i].zone != zone)
            continue;
        start_node(order, i, &why);
        if (power_is_cut(daemon->power, i) && !spare_is_unused(daemon, i)) {
            power_start(daemon->power, i);
            add_output(order, "%s starts when its outage is healed", name_of(order, i));
        }
    }
}

/* ---- all other faults */

static void order_inject(struct order *order)
{
    const json_t *seed = json_object_get(order->request, "seed");
    const char *old = json_string_value(json_object_get(order->request, "old"));
    struct fault_request injection = {
        .statement = order->args[0],
        .old = old ? old : "",
        .seed = seed ? (uint64_t)json_integer_value(seed) : uv_hrtime(),
    };

    order->error = active_faults_inject(order->daemon->active_faults, &injection, order->output,
                                        order->chosen);
}

static void order_withdraw(struct order *order)
{
    struct daemon *daemon = order->daemon;
    unsigned number = (unsigned)reply_number(order->request, "number");

    if (number)
        lab_inventory_refresh(&daemon->inventory);
    if (number ? !active_faults_end(daemon->active_faults, number, order->output)
               : active_faults_heal(daemon->active_faults, order->args[0], order->output) == 0)
        refuse(order, "%s: no such fault is active", order->args[0]);
}

/* ---- experiments */

static void order_power(struct order *order)
{
    struct daemon *daemon = order->daemon;
    size_t node;

    if (layout_find(daemon->layout, order->args[0], &node) != 0 ||
        daemon->layout->nodes[node].manager)
        refuse(order, "%s: no such worker", order->args[0]);
    else if (!faults_has_power(daemon->faults, node))
        refuse(order, "%s has no power", order->args[0]);
    else if (strcmp(order->args[1], "off") == 0)
        power_off_tasks(daemon->power, node, order->output);
    else if (strcmp(order->args[1], "on") == 0)
        power_on(daemon->power, node);
    else
        refuse(order, "%s: expected off or on", order->args[1]);
}

/* ---- managed scaling */

static void grow(struct order *order, const struct layout_pool *pool, const char *count)
{
    unsigned total;

    if (number_parse_u32(count, 0, UINT32_MAX, &total))
        order->error =
            spares_grow(order->daemon, pool, total, order->arg_count > 4 ? order->args[4] : NULL,
                        order->arg_count > 5);
    else
        refuse(order, "%s: expected a number of workers", count);
}

static void order_capacity(struct order *order)
{
    struct layout_pool pool;

    if (!name_is_valid(order->args[1]) || !name_is_valid(order->args[2])) {
        refuse(order, "expected the names of a cluster and a pool");
        return;
    }
    snprintf(pool.cluster, sizeof pool.cluster, "%s", order->args[1]);
    snprintf(pool.name, sizeof pool.name, "%s", order->args[2]);
    if (strcmp(order->args[0], "grow") == 0)
        grow(order, &pool, order->args[3]);
    else if (strcmp(order->args[0], "remove") == 0)
        spares_remove(order->daemon, &pool, order->args[3]);
    else
        refuse(order, "%s: expected grow or remove", order->args[0]);
}

/* ---- the table of orders */

static const struct {
    const char *command;
    size_t min_args, max_args; /* Number of arguments. */
    void (*execute)(struct order *order);
} orders[] = {
    {"kill", 1, 1, order_kill},
    {"stop", 1, 1, order_stop},
    {"cont", 1, 1, order_cont},
    {"start", 1, 1, order_start},
    {"cut", 2, 2, order_cut},
    {"heal", 0, 2, order_heal},
    {"delay", 3, 4, order_delay},
    {"reset", 2, 2, order_reset},
    {"fail-zone", 1, 1, order_fail_zone},
    {"restore-zone", 1, 1, order_restore_zone},
    {"inject", 1, 1, order_inject},
    {"withdraw", 1, 1, order_withdraw},
    {"power", 2, 2, order_power},
    {"capacity", 4, 6, order_capacity},
};

static bool read_order(struct order *order, const json_t *request)
{
    const json_t *args = json_object_get(request, "args"), *arg;
    size_t i;

    order->command = json_string_value(json_object_get(request, "verb"));
    order->one_way = json_is_true(json_object_get(request, "one_way"));
    order->tasks = json_is_true(json_object_get(request, "tasks"));
    if (!order->command || json_array_size(args) > ARGS_MAX)
        return false;
    json_array_foreach(args, i, arg)
    {
        if (!json_is_string(arg))
            return false;
        order->args[order->arg_count++] = json_string_value(arg);
    }
    return true;
}

static void execute(struct order *order)
{
    for (size_t i = 0; i < sizeof orders / sizeof *orders; i++) {
        if (strcmp(orders[i].command, order->command) != 0)
            continue;
        if (order->arg_count < orders[i].min_args || order->arg_count > orders[i].max_args)
            refuse(order, "%s: wrong number of arguments", order->command);
        else
            orders[i].execute(order);
        return;
    }
    refuse(order, "%s: unknown command", order->command);
}

static void log_order(const struct order *order)
{
    log_info("lab.order verb=%s a=\"%s\" b=\"%s\" outcome=\"%s\"", order->command,
             order->arg_count > 0 ? order->args[0] : "", order->arg_count > 1 ? order->args[1] : "",
             order->error ? order->error : "done");
}

/* Takes ownership of the order. `problem` is the error from one of its background jobs. */
static void finish_order(void *context, const char *problem)
{
    struct order *order = context;
    json_t *response;

    if (problem)
        refuse(order, "%s", problem);
    log_order(order);
    if (!order->error && strcmp(order->command, "capacity") != 0 &&
        strcmp(order->command, "power") != 0)
        panel_note_order(order->daemon->panel, order->request);
    response = json_pack("{s:b, s:o}", "ok", !order->error, "said", order->output);
    if (order->error)
        json_object_set_new(response, "error", reply_string(order->error));
    if (*order->chosen)
        json_object_set_new(response, "chosen", json_string(order->chosen));
    filters_respond(order->daemon->filters, order->call, response);
    json_decref(order->request);
    free(order->error);
    free(order);
}

static bool is_command(const json_t *request, const char *command)
{
    return text_equals(reply_text(request, "verb"), command);
}

void orders_handle(struct daemon *daemon, struct control_call *call, const json_t *request)
{
    struct order *order;

    if (!daemon->down && is_command(request, "down")) {
        daemon_shut_down(daemon, call);
        return;
    }
    if (!daemon->down && is_command(request, "status")) {
        fault_log_update(daemon);
        control_respond(call, json_pack("{s:b, s:o}", "ok", 1, "status", status_of(daemon)));
        return;
    }
    if (!daemon->down && is_command(request, "admit")) {
        daemon_admit_workers(daemon, (size_t)reply_number(request, "count"));
        control_respond(call, json_pack("{s:b}", "ok", 1));
        return;
    }
    if (!daemon->down && is_command(request, "faultLog")) {
        control_respond(call,
                        json_pack("{s:b, s:o}", "ok", 1, "faultLog", fault_log_describe(daemon)));
        return;
    }
    order = mem_new(struct order);
    *order = (struct order){
        .daemon = daemon, .call = call, .request = json_deep_copy(request), .output = json_array()};
    if (!read_order(order, order->request)) {
        order->command = "?";
        refuse(order, "malformed request");
    } else if (daemon->down) {
        refuse(order, "the lab is being taken down");
    } else {
        fault_log_before_order(daemon);
        execute(order);
        fault_log_after_order(daemon, order->error ? NULL : request);
    }
    fault_jobs_await(daemon->jobs, order->output, finish_order, order);
}
