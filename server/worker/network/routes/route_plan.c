#include "server/worker/network/routes/route_plan.h"

#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/endian.h"
#include "server/base/mem.h"
#include "server/model/network/map_merge.h"
#include "server/worker/network/filter/filter_rules.h"

enum {
    VPC_PREFIX_BITS = 10,
};

bool peer_route_keeps_sources(const struct peer_route *peer_route)
{
    return peer_route->kind == PEER_ROUTE_DIRECT || peer_route->kind == PEER_ROUTE_OVERLAY ||
           peer_route->machine.is_guarded;
}

bool peer_route_has_tunnel(const struct peer_route *peer_route)
{
    return peer_route->kind == PEER_ROUTE_OVERLAY || peer_route->is_tried;
}

bool peer_route_protects_ports(const struct route_plan *route_plan,
                               const struct peer_route *peer_route)
{
    return (peer_route->kind == PEER_ROUTE_OVERLAY || peer_route->kind == PEER_ROUTE_BLOCKED) &&
           !peer_route->is_manual && route_plan->machine.ports.count > 0 &&
           peer_route->machine.ports.count > 0;
}

/* ---- machines */

/* A segment as wide as 10.64.0.0/10 would leave no free subnet, so then only the address counts. */
static void add_segment(const Network__Peer *peer, struct subnet_set *out)
{
    uint32_t prefix = peer->host->segment_prefix, address, size = WORKER_SUBNET_ADDRESSES;

    if (!ipv4_parse(peer->address, &address) || !vpc_has_address(address))
        return;
    if (prefix > VPC_PREFIX_BITS && prefix < WORKER_SUBNET_PREFIX)
        size = 1U << (32 - prefix);
    for (uint32_t at = 0; at < size; at += WORKER_SUBNET_ADDRESSES)
        subnet_set_add(out, address / size * size + at);
}

void subnets_of_machines(const Network__Map *map, struct subnet_set *out)
{
    *out = (struct subnet_set){0};
    for (size_t i = 0; i < map->n_peers; i++)
        add_segment(map->peers[i], out);
}

static bool is_loopback(const struct cidr *address)
{
    return address->is_ipv6 ? !memcmp(address->bytes, &in6addr_loopback, sizeof in6addr_loopback)
                            : address->bytes[0] == IN_LOOPBACKNET;
}

bool machine_has_address(const struct machine_addresses *machine, uint32_t address)
{
    for (size_t i = 0; i < machine->count; i++)
        if (machine->list[i] == address)
            return true;
    return false;
}

static void machine_add(struct machine_addresses *machine, uint32_t address)
{
    machine->list = mem_grow(machine->list, machine->count, sizeof address);
    machine->list[machine->count++] = address;
}

static void add_address(struct machine_addresses *machine, const char *text)
{
    uint32_t address;

    if (ipv4_parse(text, &address) && address != INADDR_ANY && address >> 24 != IN_LOOPBACKNET &&
        !machine_has_address(machine, address))
        machine_add(machine, address);
}

static void add_worker(struct machine_addresses *machine, const Network__Peer *peer)
{
    add_address(machine, peer->address);
    machine->is_guarded = peer->n_group_ids > 0;
    for (size_t i = 0; machine->count > 0 && i < peer->host->n_ports; i++)
        port_ranges_add(&machine->ports, peer->host->ports[i]->first, peer->host->ports[i]->last);
}

static void add_listener_port(struct machine_addresses *machine, const Network__Listener *listener)
{
    const uint32_t port = listener_known_port(listener);
    uint32_t address;

    if (machine->ports.count > 0 && ipv4_parse(listener->address, &address) &&
        (address == INADDR_ANY || address == machine->list[0]))
        port_ranges_add(&machine->ports, port, port);
}

static void add_node(struct machine_addresses *machine, const Network__Node *node)
{
    for (size_t i = 0; i < node->n_listeners; i++) {
        if (listener_known_port(node->listeners[i]) == 0)
            continue;
        add_address(machine, node->listeners[i]->address);
        add_listener_port(machine, node->listeners[i]);
        machine->is_guarded |= listener_is_guarded(node->listeners[i]);
    }
}

/* ---- building the plan */

static int compare_seq(const void *key, const void *item)
{
    uint64_t seq = *(const uint64_t *)key, other = ((const struct peer_route *)item)->peer->seq;

    return (seq > other) - (seq < other);
}

struct peer_route *route_plan_find(const struct route_plan *route_plan, uint64_t seq)
{
    return bsearch(&seq, route_plan->list, route_plan->count, sizeof *route_plan->list,
                   compare_seq);
}

static void add_nodes(const Network__Layout *layout, const Network__Peer *own,
                      struct route_plan *route_plan)
{
    for (size_t i = 0; i < layout->n_nodes; i++) {
        const Network__Node *node = layout->nodes[i];
        struct peer_route *peer_route = route_plan_find(route_plan, node->worker_seq);

        if (peer_route)
            add_node(&peer_route->machine, node);
        else if (node->worker_seq == own->seq)
            add_node(&route_plan->machine, node);
    }
}

static bool is_shared(const struct route_plan *route_plan, const struct peer_route *peer_route,
                      uint32_t address)
{
    for (const struct peer_route *other = route_plan->list;
         other < route_plan->list + route_plan->count; other++)
        if (other != peer_route && machine_has_address(&other->machine, address))
            return true;
    return machine_has_address(&route_plan->machine, address);
}

/* It is unknown which of several nodes holds an address that they share, and the overlay would
 * always pick the same one. So such an address is reached outside the overlay, like any external
 * address, except for tasks' calls to its listeners (redirects.h). */
static void omit_shared_addresses(struct route_plan *route_plan)
{
    struct machine_addresses *kept = mem_new_array(struct machine_addresses, route_plan->count);

    for (size_t i = 0; i < route_plan->count; i++) {
        const struct peer_route *peer_route = &route_plan->list[i];

        kept[i].is_guarded = peer_route->machine.is_guarded;
        kept[i].ports = peer_route->machine.ports;
        for (size_t j = 0; j < peer_route->machine.count; j++) {
            uint32_t address = peer_route->machine.list[j];
            bool is_worker_address =
                !peer_route->address.is_ipv6 && address == be32_get(peer_route->address.bytes);

            if (peer_route->kind != PEER_ROUTE_OVERLAY || is_worker_address ||
                !is_shared(route_plan, peer_route, address))
                machine_add(&kept[i], address);
        }
    }
    for (size_t i = 0; i < route_plan->count; i++) {
        free(route_plan->list[i].machine.list);
        route_plan->list[i].machine = kept[i];
    }
    free(kept);
}

/* A reinstalled machine has the address of a worker that is still in the map. As in the overlay's
 * configuration, the later peer counts. */
static void settle_ports(struct route_plan *route_plan)
{
    const struct peer_route *end = route_plan->list + route_plan->count;

    port_ranges_join(&route_plan->machine.ports, SIZE_MAX);
    for (struct peer_route *one = route_plan->list; one < end; one++) {
        struct port_ranges *ports = &one->machine.ports;

        port_ranges_join(ports, SIZE_MAX);
        for (const struct peer_route *later = one + 1; ports->count > 0 && later < end; later++)
            if (later->machine.count > 0 && later->machine.list[0] == one->machine.list[0])
                ports->count = 0;
    }
}

static bool is_overlay_only(const Network__Map *map,
                            const struct interface_addresses *local_addresses)
{
    struct cidr address;

    for (size_t i = 0; i < map->n_peers; i++)
        if (map->peers[i]->host->subnet &&
            map->peers[i]->host->overlay != NETWORK__OVERLAY__OVERLAY_ALWAYS &&
            cidr_of_address(map->peers[i]->address, &address) && !is_loopback(&address) &&
            interface_address_find(local_addresses, &address))
            return false;
    return true;
}

void route_plan_build(const Network__Map *map, const Network__Peer *own,
                      const struct interface_addresses *local_addresses, struct route_plan *out)
{
    struct subnet_set machine_subnets;

    subnets_of_machines(map, &machine_subnets);
    *out = (struct route_plan){.subnet = own->host->subnet,
                               .list = mem_new_array(struct peer_route, map->n_peers)};
    out->is_overlay_only = is_overlay_only(map, local_addresses);
    add_worker(&out->machine, own);
    for (size_t i = 0; i < map->n_peers; i++) {
        struct peer_route peer_route = {.peer = map->peers[i]};
        uint32_t subnet = peer_route.peer->host->subnet;

        if (peer_route.peer == own || !worker_subnet_is_valid(subnet) ||
            subnet_set_has(&machine_subnets, subnet) ||
            !cidr_of_address(peer_route.peer->address, &peer_route.address) ||
            is_loopback(&peer_route.address) ||
            interface_address_find(local_addresses, &peer_route.address))
            continue;
        peer_route.kind = peer_route_between(own, peer_route.peer);
        peer_route.is_tried =
            peer_route.kind == PEER_ROUTE_DIRECT && peers_have_overlay(own, peer_route.peer) &&
            map->layout->task_encryption != NETWORK__TASK_ENCRYPTION__ENCRYPTION_OFF;
        add_worker(&peer_route.machine, peer_route.peer);
        out->list[out->count++] = peer_route;
    }
    add_nodes(map->layout, own, out);
    omit_shared_addresses(out);
    settle_ports(out);
}

void route_plan_add_ports(struct route_plan *route_plan, const struct port_ranges *ports)
{
    if (route_plan->machine.ports.count == 0)
        return;
    port_ranges_add_all(&route_plan->machine.ports, ports);
    port_ranges_join(&route_plan->machine.ports, SIZE_MAX);
}

static void machine_free(struct machine_addresses machine)
{
    free(machine.list);
    port_ranges_free(machine.ports);
}

void route_plan_free(struct route_plan route_plan)
{
    for (size_t i = 0; i < route_plan.count; i++)
        machine_free(route_plan.list[i].machine);
    free(route_plan.list);
    free(route_plan.redirects);
    machine_free(route_plan.machine);
}

void route_plan_mark_manual(struct route_plan *route_plan, const struct subnet_set *manual)
{
    for (size_t i = 0; i < route_plan->count; i++)
        route_plan->list[i].is_manual =
            subnet_set_has(manual, route_plan->list[i].peer->host->subnet);
}

size_t route_plan_count(const struct route_plan *route_plan, enum peer_route_kind kind)
{
    size_t count = 0;

    for (size_t i = 0; i < route_plan->count; i++)
        count += route_plan->list[i].kind == kind;
    return count;
}
