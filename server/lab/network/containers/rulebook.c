#include "server/lab/network/containers/rulebook.h"

#include <arpa/inet.h>
#include <string.h>
#include <sys/param.h>

#include "server/base/crc32c.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/model/balancing/node_addresses.h"
#include "server/model/network/cidr.h"
#include "server/model/task/task_network.h"

enum { DNS_PORT = 53, BALANCERS_PREFIX = 24 /* See layout.h. */ };

_Static_assert((int)IMPAIRMENT_LOSS_ALL == (int)PACKETS_ALL_LOST, "both count in millionths");

static const struct traffic_peer outside;

/* A rulebook under construction. */
struct writer {
    const struct scene *scene;
    uint16_t
        port; /* The current rules are for connections to this port, or if 0, for all others. */
    struct rulebook book;
    /* Index past the last rule. book.count covers only the rules up to the last one with an
     * effect. */
    size_t end;
    size_t capacity;
};

static struct packets_block block_of(const char *text)
{
    struct packets_block block;

    must_do(packets_block_parse(text, &block));
    return block;
}

static uint32_t hash_of(const struct traffic_peer *party)
{
    return crc32c(crc32c(0, &party->node, sizeof party->node), party->id, strlen(party->id)) +
           party->kind;
}

struct counting {
    const struct packet_counters *counters;
    uint64_t bits;
};

static void add_counter(void *context, unsigned fault)
{
    struct counting *counting = context;

    counting->bits |= packet_counters_bit(counting->counters, fault);
}

/* A line's jitter only ever adds delay. Each pair has its own bandwidth limit. */
static struct packets_effect effect_of(const struct writer *writer, const struct traffic_peer *from,
                                       const struct traffic_peer *to)
{
    struct impairment line =
        conditions_impairment_at(writer->scene->conditions, from, to, writer->port);
    struct counting counting = {.counters = &writer->scene->counters};

    conditions_each(writer->scene->conditions, from, to, writer->port, false, add_counter,
                    &counting);
    return (struct packets_effect){
        .delay_us = (uint32_t)MIN(line.delay_us + line.jitter_us / 2, UINT32_MAX),
        .jitter_us = (uint32_t)MIN(line.jitter_us / 2, UINT32_MAX),
        .loss_ppm = line.cut ? PACKETS_ALL_LOST : line.loss_ppm,
        .bits_per_s = line.rate_bps,
        .share = line.rate_bps ? (uint64_t)hash_of(from) << 32 | hash_of(to) : 0,
        .counters = counting.counters->values,
        .counted = counting.bits,
    };
}

static void append_rule(struct writer *writer, enum packets_direction direction,
                        struct packets_match match, struct packets_effect effect)
{
    mem_reserve(writer->book.rules, writer->end, writer->capacity);
    writer->book.rules[writer->end++] = (struct packets_rule){direction, match, effect};
    if (!packets_effect_is_none(&effect))
        writer->book.count = writer->end;
}

/* Add a rule, even one whose only purpose is to shadow later rules. Unless it is for a published
 * port, it is narrowed to the writer's port at the callee's end. */
static void add(struct writer *writer, enum packets_direction direction, struct packets_match match,
                struct packets_effect effect)
{
    const struct packets_ports ports = {writer->port, writer->port};
    struct packets_match incoming = match;

    if (writer->port && match.caller == PACKETS_EITHER_CALLS) {
        incoming.own_ports = ports;
        incoming.caller = PACKETS_PEER_CALLS;
        append_rule(writer, direction, incoming, effect);
        match.caller = PACKETS_WE_CALL;
    }
    if (!match.peer_ports.last)
        match.peer_ports = ports;
    append_rule(writer, direction, match, effect);
}

/* Get one of a task's endpoints. Return false if it is a published port that does not lead to the
 * writer's port. */
static bool endpoint_at(const struct writer *writer, const struct task_location *task, size_t index,
                        struct packets_match *out)
{
    const struct packets_ports published = task->endpoints[index].peer_ports;
    int port = published.first + writer->port - task->container_ports[index];

    *out = task->endpoints[index];
    if (!writer->port || !published.last)
        return true;
    out->peer_ports = (struct packets_ports){(uint16_t)port, (uint16_t)port};
    return published.first <= port && port <= published.last;
}

/* Go on to the next port that a fault names. Return false after the last, with the port 0. */
static bool next_port(struct writer *writer)
{
    writer->port = conditions_next_port(writer->scene->conditions, writer->port);
    return writer->port != 0;
}

static void add_if_any(struct writer *writer, enum packets_direction direction,
                       struct packets_match match, struct packets_effect effect)
{
    if (!packets_effect_is_none(&effect))
        add(writer, direction, match, effect);
}

/* Add rules for both directions of the connections that this namespace initiates. */
static void add_calls(struct writer *writer, struct packets_match match,
                      const struct traffic_peer *caller, const struct traffic_peer *callee)
{
    match.caller = PACKETS_WE_CALL;
    add(writer, PACKETS_OUT, match, effect_of(writer, caller, callee));
    add(writer, PACKETS_IN, match, effect_of(writer, callee, caller));
}

/* Return the addresses of the node's listeners, or NULL if it has no load balancers. The caller
 * frees the result. */
static char *balancer_at(const struct layout *layout, size_t node, struct traffic_peer *out)
{
    *out = (struct traffic_peer){.kind = TRAFFIC_PEER_BALANCER, .node = node};
    return layout_balancer(layout, node);
}

/* ---- in a task */

static void add_other_task(struct writer *writer, const struct traffic_peer *own,
                           const struct task_location *other)
{
    struct packets_effect in = effect_of(writer, &other->party, own);

    for (size_t i = 0; i < other->endpoint_count; i++) {
        struct packets_match match;

        if (!endpoint_at(writer, other, i, &match))
            continue;
        add_if_any(writer, PACKETS_IN, match, in);
        if (match.peer_ports.last && other->party.node == own->node)
            add_if_any(writer, PACKETS_OUT, match, effect_of(writer, own, &other->party));
    }
}

static void add_balancers(struct writer *writer, const struct traffic_peer *own)
{
    for (size_t node = 0; node < writer->scene->layout->node_count; node++) {
        struct traffic_peer balancer;
        scope(text_free) char *addresses = balancer_at(writer->scene->layout, node, &balancer);
        char first[NODE_ADDRESS_CHARS + 1];
        struct packets_match match = {0};

        if (!addresses || !node_address_at(addresses, 0, first))
            continue;
        match.peer = block_of(first);
        match.peer.prefix = BALANCERS_PREFIX;
        add_calls(writer, match, own, &balancer);
    }
}

/* A task in the gateway's own zone shares its fate anyway. */
static bool has_dead_gateway(const struct scene *scene, const struct traffic_peer *own,
                             const struct task_route *route)
{
    unsigned zone;

    return *route->nat_zone && layout_find_zone(scene->layout, route->nat_zone, &zone) == 0 &&
           zone != scene->layout->nodes[own->node].zone &&
           !conditions_reach_through(scene->conditions, own, zone);
}

static void add_route(struct writer *writer, const struct traffic_peer *own,
                      const struct task_route *route)
{
    const struct packets_match match = {.peer = route->to, .caller = PACKETS_WE_CALL};
    const struct packets_effect lost = {.loss_ppm = PACKETS_ALL_LOST};

    if (!has_dead_gateway(writer->scene, own, route)) {
        add_calls(writer, match, own, &outside);
        return;
    }
    add(writer, PACKETS_OUT, match, lost);
    add(writer, PACKETS_IN, match, lost);
}

static void add_outside(struct writer *writer, const struct task_location *task)
{
    const struct traffic_peer *own = &task->party;
    static const char *const inside[] = {VPC_ADDRESSES, VPC_IPV6_ADDRESSES, "127.0.0.0/8"};

    for (size_t i = 0; i < sizeof inside / sizeof *inside; i++)
        add_calls(writer, (struct packets_match){.peer = block_of(inside[i])}, own, own);
    for (size_t i = 0; i < task->route_count; i++)
        add_route(writer, own, &task->routes[i]);
    add_calls(writer, (struct packets_match){0}, own, &outside);
}

static void add_peers(struct writer *writer, const struct task_location *task)
{
    for (size_t i = 0; i < writer->scene->task_count; i++)
        add_other_task(writer, &task->party, &writer->scene->tasks[i]);
    add_balancers(writer, &task->party);
    add_outside(writer, task);
}

struct rulebook rulebook_of_task(const struct scene *scene, const struct task_location *task)
{
    struct writer writer = {.scene = scene};

    if (task->dns_faults)
        add(&writer, PACKETS_OUT, (struct packets_match){.peer_ports = {DNS_PORT, DNS_PORT}},
            (struct packets_effect){.loss_ppm = PACKETS_ALL_LOST,
                                    .counters = scene->counters.values,
                                    .counted = task->dns_faults});
    while (next_port(&writer))
        add_peers(&writer, task);
    add_peers(&writer, task);
    return writer.book;
}

/* ---- on the machine */

static bool is_clear(const struct writer *writer, const struct traffic_peer *a,
                     const struct traffic_peer *b)
{
    return impairment_is_none(conditions_impairment(writer->scene->conditions, a, b)) &&
           impairment_is_none(conditions_impairment(writer->scene->conditions, b, a));
}

/* Published ports are at loopback addresses. */
static void add_caller(struct writer *writer, const struct traffic_peer *caller,
                       struct packets_block from)
{
    for (size_t i = 0; i < writer->scene->task_count; i++) {
        const struct task_location *task = &writer->scene->tasks[i];
        bool needs_rules = writer->port || !is_clear(writer, caller, &task->party);

        for (size_t j = 0; j < task->endpoint_count && needs_rules; j++) {
            struct packets_match match;

            if (!endpoint_at(writer, task, j, &match))
                continue;
            match.own = from;
            match.with_loopback = true;
            add_calls(writer, match, caller, &task->party);
        }
    }
}

static void add_callers(struct writer *writer)
{
    const struct scene *scene = writer->scene;

    for (size_t node = 0; node < scene->layout->node_count; node++) {
        struct traffic_peer balancer;
        scope(text_free) char *addresses = balancer_at(scene->layout, node, &balancer);
        struct packets_match own = {.own = {.family = AF_INET, .prefix = 32},
                                    .with_loopback = true};

        if (!addresses)
            continue;
        memcpy(own.own.address, &scene->layout->nodes[node].real, sizeof(struct in_addr));
        add_caller(writer, &balancer, own.own);
        /* Load balancer traffic must not match the rules for the outside. For one port,
         * add_caller() has seen to that. */
        if (!writer->port)
            add_calls(writer, own, &balancer, &balancer);
    }
    add_caller(writer, &outside, (struct packets_block){0});
}

struct rulebook rulebook_of_machine(const struct scene *scene)
{
    struct writer writer = {.scene = scene};

    while (next_port(&writer))
        add_callers(&writer);
    add_callers(&writer);
    return writer.book;
}

/* ---- rulebooks */

static bool match_equals(const struct packets_match *a, const struct packets_match *b)
{
    return memcmp(&a->peer, &b->peer, sizeof a->peer) == 0 &&
           memcmp(&a->own, &b->own, sizeof a->own) == 0 &&
           memcmp(&a->peer_ports, &b->peer_ports, sizeof a->peer_ports) == 0 &&
           memcmp(&a->own_ports, &b->own_ports, sizeof a->own_ports) == 0 &&
           a->protocol == b->protocol && a->caller == b->caller &&
           a->with_loopback == b->with_loopback;
}

bool rulebook_equals(const struct rulebook *a, const struct rulebook *b)
{
    for (size_t i = 0; i < a->count && i < b->count; i++)
        if (a->rules[i].direction != b->rules[i].direction ||
            !match_equals(&a->rules[i].match, &b->rules[i].match) ||
            !packets_effect_equals(&a->rules[i].effect, &b->rules[i].effect))
            return false;
    return a->count == b->count;
}

void rulebook_free(struct rulebook book)
{
    free(book.rules);
}
