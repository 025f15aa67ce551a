/*
 * The public functions run on the daemon's thread, and hand their work to the fabric's thread
 * (loop_thread.h). That thread may read the faults and conditions only during such a call. It
 * caches their effect on each link, and new connections use the cache.
 */
#include "server/lab/network/nodes/fabric.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/limits/consensus.h"
#include "server/base/err.h"
#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/rng.h"
#include "server/lab/network/nodes/acceptor.h"
#include "server/lab/network/nodes/loop_thread.h"
#include "server/lab/network/nodes/probe_ports.h"
#include "server/lab/network/nodes/relay.h"
#include "server/net/owner.h"
#include "server/system/log.h"
#include "server/system/low_latency.h"

/* A listener on one port of a manager's proxy address. */
struct proxy_port {
    struct fabric *fabric;
    size_t manager;
    unsigned port;
    struct acceptor *gate;
};

/* The link from a node to a manager and back. */
struct link {
    struct impairment lines[2];
    uint64_t busy_us[2]; /* See flow.h. */
};

/* A connection from a node to a manager. */
struct wire {
    struct list link;
    struct fabric *fabric;
    struct relay *relay;
    size_t caller, callee;
};

struct fabric {
    struct loop_thread *thread;
    const struct layout *layout;
    const struct faults *faults;
    const struct conditions *conditions; /* NULL if there are none. */
    struct timers *timers;
    struct rng rng;
    struct link *links;             /* Indexed by callee and caller. */
    struct probe_port *probe_ports; /* Indexed by node. Only workers are probed. */
    struct proxy_port *listeners;
    size_t listener_count;
    struct list wires;
    size_t wire_count;
};

/* ---- links */

static struct link *link_of(const struct fabric *fabric, size_t caller, size_t callee)
{
    return &fabric->links[callee * fabric->layout->node_count + caller];
}

static struct traffic_peer party_of(size_t node)
{
    return (struct traffic_peer){.kind = TRAFFIC_PEER_NODE, .node = node};
}

static struct impairment line_of(const struct fabric *fabric, size_t from, size_t to)
{
    struct impairment line = faults_line(fabric->faults, from, to);
    struct traffic_peer sender = party_of(from), receiver = party_of(to);

    if (!fabric->conditions)
        return line;
    return impairment_add(line, conditions_impairment(fabric->conditions, &sender, &receiver));
}

static void cache_lines(struct fabric *fabric)
{
    for (size_t callee = 0; callee < fabric->layout->manager_count; callee++) {
        for (size_t caller = 0; caller < fabric->layout->node_count; caller++) {
            struct link *link = link_of(fabric, caller, callee);

            link->lines[RELAY_OUT] = line_of(fabric, caller, callee);
            link->lines[RELAY_BACK] = line_of(fabric, callee, caller);
        }
    }
}

static void update_probe_port(struct fabric *fabric, size_t worker)
{
    struct impairment round_trips[LIMIT_MANAGERS];
    int r;

    for (size_t i = 0; i < fabric->layout->manager_count; i++) {
        const struct link *link = link_of(fabric, worker, i);

        round_trips[i] = impairment_add(link->lines[RELAY_OUT], link->lines[RELAY_BACK]);
    }
    r = probe_port_update(&fabric->probe_ports[worker], loop_thread_loop(fabric->thread),
                          fabric->layout, worker, round_trips);
    if (r < 0)
        log_error("fabric.failed error=\"%s\" trace=\"%s\"", strerror(-r), err_trace());
}

static void refresh(void *context)
{
    struct fabric *fabric = context;

    cache_lines(fabric);
    for (size_t i = fabric->layout->manager_count; i < fabric->layout->node_count; i++)
        update_probe_port(fabric, i);
    list_each (link, &fabric->wires) {
        struct wire *wire = list_entry(link, struct wire, link);

        for (int direction = 0; direction < 2; direction++)
            relay_set_line(wire->relay, direction,
                           link_of(fabric, wire->caller, wire->callee)->lines[direction]);
    }
}

void fabric_refresh(struct fabric *fabric)
{
    loop_thread_call(fabric->thread, refresh, fabric);
}

struct halting {
    struct fabric *fabric;
    size_t worker;
    bool is_halted;
};

static void set_halted(void *context)
{
    const struct halting *halting = context;

    halting->fabric->probe_ports[halting->worker].is_halted = halting->is_halted;
    update_probe_port(halting->fabric, halting->worker);
}

void fabric_set_halted(struct fabric *fabric, size_t node, bool is_halted)
{
    if (!fabric->layout->nodes[node].manager)
        loop_thread_call(fabric->thread, set_halted, &(struct halting){fabric, node, is_halted});
}

/* ---- connections */

static void wire_ended(void *owner)
{
    struct wire *wire = owner;

    list_remove(&wire->link);
    wire->fabric->wire_count--;
    free(wire);
}

static void start_relay(struct proxy_port *listener, int fd, size_t caller)
{
    struct fabric *fabric = listener->fabric;
    struct wire *wire = mem_new(struct wire);
    struct link *link = link_of(fabric, caller, listener->manager);
    struct relay_options options = {
        .caller = fd,
        .source = {.sin_family = AF_INET, .sin_addr = fabric->layout->nodes[caller].proxy},
        .target = layout_real(fabric->layout, listener->manager, listener->port),
        .lines = {link->lines[RELAY_OUT], link->lines[RELAY_BACK]},
        .timers = fabric->timers,
        .rng = &fabric->rng,
        .busy_us = {&link->busy_us[RELAY_OUT], &link->busy_us[RELAY_BACK]},
        .ended = wire_ended,
        .owner = wire,
    };
    int r;

    wire->fabric = fabric;
    wire->caller = caller;
    wire->callee = listener->manager;
    r = relay_open(loop_thread_loop(fabric->thread), &options, &wire->relay);
    if (r < 0) {
        log_error("fabric.failed error=\"%s\" trace=\"%s\"", strerror(-r), err_trace());
        free(wire);
        return;
    }
    list_append(&fabric->wires, &wire->link);
    fabric->wire_count++;
}

static void on_accepted(void *owner, int fd, const struct sockaddr_in *from)
{
    struct proxy_port *listener = owner;
    char text[INET_ADDRSTRLEN];
    size_t caller;

    if (layout_find_address(listener->fabric->layout, from->sin_addr, &caller) == 0 &&
        owner_is_peer(fd)) {
        start_relay(listener, fd, caller);
        return;
    }
    inet_ntop(AF_INET, &from->sin_addr, text, sizeof text);
    log_warning("fabric.stranger from=%s to=%s port=%u", text,
                listener->fabric->layout->nodes[listener->manager].name, listener->port);
    acceptor_refuse(fd);
}

static int open_listener(struct fabric *fabric, size_t manager, unsigned port)
{
    struct proxy_port *listener = &fabric->listeners[fabric->listener_count];
    struct acceptor_options options = {
        .at = layout_proxy(fabric->layout, manager, port),
        .accepted = on_accepted,
        .owner = listener,
    };
    int r;

    *listener = (struct proxy_port){.fabric = fabric, .manager = manager, .port = port};
    r = acceptor_open(loop_thread_loop(fabric->thread), &options, &listener->gate);
    if (r < 0)
        return err_up(r);
    fabric->listener_count++;
    return 0;
}

struct counting {
    const struct fabric *fabric;
    size_t count;
};

static void count_wires(void *context)
{
    struct counting *counting = context;

    counting->count = counting->fabric->wire_count;
}

size_t fabric_count(const struct fabric *fabric)
{
    struct counting counting = {.fabric = fabric};

    loop_thread_call(fabric->thread, count_wires, &counting);
    return counting.count;
}

/* ---- resets */

struct reset {
    struct fabric *fabric;
    bool (*matches)(const struct wire *wire, const void *which);
    const void *which;
    bool is_dry_run;
    size_t count;
};

static void reset_matching(void *context)
{
    struct reset *reset = context;

    list_each (link, &reset->fabric->wires) {
        struct wire *wire = list_entry(link, struct wire, link);

        if (!reset->matches(wire, reset->which))
            continue;
        if (!reset->is_dry_run)
            relay_reset(wire->relay);
        reset->count++;
    }
}

static size_t reset_wires(struct reset reset)
{
    loop_thread_call(reset.fabric->thread, reset_matching, &reset);
    return reset.count;
}

static bool is_of_pairs(const struct wire *wire, const void *which)
{
    const bool *pairs = which;
    size_t n = wire->fabric->layout->node_count;

    return pairs[wire->caller * n + wire->callee] || pairs[wire->callee * n + wire->caller];
}

size_t fabric_reset(struct fabric *fabric, const bool *pairs)
{
    return reset_wires((struct reset){.fabric = fabric, .matches = is_of_pairs, .which = pairs});
}

size_t fabric_count_between(struct fabric *fabric, const bool *pairs)
{
    return reset_wires((struct reset){fabric, is_of_pairs, pairs, .is_dry_run = true});
}

static bool is_of_node(const struct wire *wire, const void *which)
{
    const size_t *node = which;

    return wire->caller == *node || wire->callee == *node;
}

void fabric_reset_node(struct fabric *fabric, size_t node)
{
    reset_wires((struct reset){.fabric = fabric, .matches = is_of_node, .which = &node});
}

/* ---- the traffic back end */

static bool is_of_rule(const struct wire *wire, const void *rule)
{
    struct traffic_peer caller = party_of(wire->caller), callee = party_of(wire->callee);

    return traffic_rule_touches(rule, wire->fabric->layout, &caller, &callee) ||
           traffic_rule_touches(rule, wire->fabric->layout, &callee, &caller);
}

size_t fabric_count_of_rule(struct fabric *fabric, const struct traffic_rule *rule)
{
    return reset_wires((struct reset){fabric, is_of_rule, rule, .is_dry_run = true});
}

static size_t reset_joined(void *fabric, const struct traffic_rule *rule)
{
    return reset_wires((struct reset){.fabric = fabric, .matches = is_of_rule, .which = rule});
}

static char *conditions_changed(void *owner, const struct conditions *conditions)
{
    struct fabric *fabric = owner;

    fabric->conditions = conditions;
    fabric_refresh(fabric);
    return NULL;
}

void fabric_attach(struct fabric *fabric, struct traffic *traffic)
{
    struct traffic_back_end back_end = {
        .changed = conditions_changed, .reset = reset_joined, .owner = fabric};

    traffic_attach(traffic, TRAFFIC_LINKS, &back_end);
}

/* ---- lifecycle */

struct opening {
    struct fabric *fabric;
    int r;
};

static void open_listeners(void *context)
{
    struct opening *opening = context;
    struct fabric *fabric = opening->fabric;
    int r = timers_open(loop_thread_loop(fabric->thread), &fabric->timers);

    low_latency_enable();
    cache_lines(fabric);
    for (size_t i = 0; r == 0 && i < fabric->layout->manager_count * LAYOUT_PORTS; i++)
        r = open_listener(fabric, i / LAYOUT_PORTS, (unsigned)(i % LAYOUT_PORTS));
    opening->r = r;
}

int fabric_open(const struct layout *layout, const struct faults *faults, uint64_t seed,
                struct fabric **out)
{
    struct opening opening = {0};
    struct loop_thread *thread;
    struct fabric *fabric;
    int r = loop_thread_open("fabric", &thread);

    if (r < 0)
        return err_up(r);
    opening.fabric = fabric = mem_new(struct fabric);
    fabric->thread = thread;
    fabric->layout = layout;
    fabric->faults = faults;
    fabric->listeners = mem_new_array(struct proxy_port, layout->manager_count * LAYOUT_PORTS);
    fabric->links = mem_new_array(struct link, layout->manager_count * layout->node_count);
    fabric->probe_ports = mem_new_array(struct probe_port, layout->node_count);
    rng_seed(&fabric->rng, seed);
    list_init(&fabric->wires);
    loop_thread_call(thread, open_listeners, &opening);
    if (opening.r < 0) {
        fabric_close(fabric);
        return err_new(opening.r);
    }
    *out = fabric;
    return 0;
}

static void close_handles(void *context)
{
    struct fabric *fabric = context;

    for (size_t i = 0; i < fabric->listener_count; i++)
        acceptor_close(fabric->listeners[i].gate);
    for (size_t i = 0; i < fabric->layout->node_count; i++)
        probe_port_close(&fabric->probe_ports[i]);
    list_each (link, &fabric->wires)
        relay_reset(list_entry(link, struct wire, link)->relay);
    timers_close(fabric->timers);
}

void fabric_close(struct fabric *fabric)
{
    if (!fabric)
        return;
    loop_thread_call(fabric->thread, close_handles, fabric);
    loop_thread_close(fabric->thread);
    must(fabric->wire_count == 0);
    free(fabric->links);
    free(fabric->probe_ports);
    free(fabric->listeners);
    free(fabric);
}
