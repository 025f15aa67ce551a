#include "server/manager/features/dns/dns_balancer.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "server/api/cloudmap/names.h"
#include "server/api/ecs/instance/flapping.h"
#include "server/api/ecs/instance/shutdown.h"
#include "server/api/elbv2/balancer_health.h"
#include "server/api/elbv2/dns_name.h"
#include "server/api/elbv2/nodes.h"
#include "server/api/elbv2/targets.h"
#include "server/model/balancing/node_addresses.h"
#include "server/model/task/attributes.h"

enum {
    CACHE_MS = 300,
    TTL_S = 2, /* A dead node disappears from all answers within five seconds. */
};

struct found {
    char *addresses, *zone;
    bool is_shutting_down, is_flapping;
    char *first_ipv6; /* May be NULL. */
};

/* The nodes that appear in a load balancer's answers. */
struct chosen {
    uint64_t balancer_seq;
    bool *is_included; /* Indexed by node. */
    bool has_health, is_healthy;
};

struct dns_nodes {
    uint64_t read_ms; /* 0 if never read. */
    struct found *items;
    size_t count;
    struct chosen *chosen; /* For the load balancers that were queried since `read_ms`. */
    size_t chosen_count;
    Operator__UnreachableListeners *unreachable;
};

static void clear_cache(struct dns_nodes *nodes)
{
    for (size_t i = 0; i < nodes->count; i++) {
        free(nodes->items[i].addresses);
        free(nodes->items[i].zone);
        free(nodes->items[i].first_ipv6);
    }
    for (size_t i = 0; i < nodes->chosen_count; i++)
        free(nodes->chosen[i].is_included);
    free(nodes->chosen);
    free(nodes->items);
    *nodes = (struct dns_nodes){.unreachable = nodes->unreachable};
}

struct dns_nodes *dns_nodes_new(void)
{
    return mem_new(struct dns_nodes);
}

void dns_nodes_free(struct dns_nodes *nodes)
{
    if (!nodes)
        return;
    clear_cache(nodes);
    dns_nodes_set_unreachable(nodes, NULL);
    free(nodes);
}

void dns_nodes_set_unreachable(struct dns_nodes *nodes, Operator__UnreachableListeners *list)
{
    message_free((ProtobufCMessage *)nodes->unreachable);
    nodes->unreachable = list;
}

/* ---- nodes */

static int each_worker(void *context, struct txn *txn, uint64_t seq)
{
    struct dns_nodes *nodes = context;
    scope(worker_record_free) State__Worker *worker = NULL;
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    const char *addresses;
    int r = table_worker(txn, seq, &worker);

    if (r == 0)
        r = table_worker_usage(txn, seq, &usage);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    addresses = node_addresses_of(worker);
    if (!addresses || !usage->connected)
        return WALK_CONTINUE;
    nodes->items = mem_resize(nodes->items, nodes->count + 1, sizeof *nodes->items);
    nodes->items[nodes->count++] = (struct found){
        .addresses = mem_string(addresses),
        .zone = mem_string(worker->zone),
        .is_shutting_down = worker_is_shutting_down(worker),
        .is_flapping = worker_is_flapping(worker),
        .first_ipv6 = mem_string(node_ipv6_of(worker)),
    };
    return WALK_CONTINUE;
}

static int find_nodes(struct dns_nodes *nodes, struct txn *txn, uint64_t now_ms)
{
    int r;

    if (nodes->read_ms != 0 && now_ms < nodes->read_ms + CACHE_MS)
        return 0;
    clear_cache(nodes);
    r = table_all_workers(txn, 0, each_worker, nodes);
    if (r < 0)
        return err_up(r);
    nodes->read_ms = now_ms;
    return 0;
}

/* ---- zones without a healthy target */

struct node_filter {
    const struct dns_nodes *nodes;
    struct txn *txn;
    uint64_t balancer_seq;
    bool *is_included;     /* By node: it is still included in the answers. */
    bool *has_target;      /* By node: its zone has a healthy target of the group being read. */
    State__Worker *worker; /* For target_zone(). */
};

static int each_target(void *context, const struct target *target)
{
    struct node_filter *node_filter = context;
    const char *zone;
    int r;

    if (target->drain_until_ms != 0 || !target->health ||
        target->health->state != STATE__HEALTH_STATE__HEALTH_HEALTHY)
        return WALK_CONTINUE;
    r = target_zone(node_filter->txn, target, &node_filter->worker, &zone);
    if (r < 0)
        return err_up(r);
    for (size_t i = 0; i < node_filter->nodes->count; i++)
        node_filter->has_target[i] |=
            node_filter->is_included[i] &&
            (!zone || strcmp(zone, node_filter->nodes->items[i].zone) == 0);
    return WALK_CONTINUE;
}

/* A group never excludes the last nodes; they forward its traffic to other zones. */
static int filter_by_group(struct node_filter *node_filter, const State__TargetGroup *group)
{
    size_t count = node_filter->nodes->count;
    bool is_zonal = false;
    int r = group->load_balancer_seq == node_filter->balancer_seq
                ? targets_are_zonal(node_filter->txn, group, &is_zonal)
                : 0;

    if (r < 0 || !is_zonal)
        return r < 0 ? err_up(r) : 0;
    memset(node_filter->has_target, false, count);
    r = targets_read(node_filter->txn, group, each_target, node_filter);
    if (r == 0 && memchr(node_filter->has_target, true, count))
        memcpy(node_filter->is_included, node_filter->has_target, count);
    return r < 0 ? err_up(r) : 0;
}

static int reliability(const struct found *node)
{
    return node->is_shutting_down ? 0 : node->is_flapping ? 1 : 2;
}

/* Nodes that are flapping, or whose machines are shutting down, are kept only if there are no
 * better ones. */
static void drop_unreliable_nodes(struct node_filter *node_filter)
{
    const struct dns_nodes *nodes = node_filter->nodes;
    int best = 0;

    for (size_t i = 0; i < nodes->count; i++)
        if (node_filter->is_included[i] && reliability(&nodes->items[i]) > best)
            best = reliability(&nodes->items[i]);
    for (size_t i = 0; i < nodes->count; i++)
        node_filter->is_included[i] &= reliability(&nodes->items[i]) == best;
}

/* A port that no node serves is ignored, so that the others still count. */
static void drop_nodes_without(struct node_filter *node_filter, const State__LoadBalancer *balancer,
                               uint32_t port)
{
    const struct dns_nodes *nodes = node_filter->nodes;
    bool *stays = mem_new_array(bool, nodes->count + 1);
    char address[NODE_ADDRESS_CHARS + 1];

    for (size_t i = 0; i < nodes->count; i++)
        stays[i] = node_filter->is_included[i] &&
                   node_address_at(nodes->items[i].addresses, balancer->place, address) &&
                   !unreachable_list_has(nodes->unreachable, address, port);
    if (memchr(stays, true, nodes->count))
        memcpy(node_filter->is_included, stays, nodes->count);
    free(stays);
}

static void drop_unreachable_nodes(struct node_filter *node_filter,
                                   const State__LoadBalancer *balancer)
{
    const Operator__UnreachableListeners *list = node_filter->nodes->unreachable;

    for (size_t i = 0; list && i < list->n_listeners; i++)
        if (list->listeners[i]->balancer_seq == balancer->seq)
            drop_nodes_without(node_filter, balancer, list->listeners[i]->port);
}

/* Compute, for each node, whether it appears in the load balancer's answers. *out borrows from
 * `nodes`. */
static int choose_nodes(struct dns_nodes *nodes, struct txn *txn,
                        const State__LoadBalancer *balancer, const bool **out)
{
    struct node_filter node_filter = {.nodes = nodes, .txn = txn, .balancer_seq = balancer->seq};
    scope(scan_fini) struct scan scan = scan_all(txn, &target_group_table);
    const State__TargetGroup *group;
    int r = 0;

    for (size_t i = 0; i < nodes->chosen_count; i++) {
        if (nodes->chosen[i].balancer_seq == balancer->seq) {
            *out = nodes->chosen[i].is_included;
            return 0;
        }
    }
    node_filter.is_included = mem_new_array(bool, nodes->count + 1);
    node_filter.has_target = mem_new_array(bool, nodes->count + 1);
    for (size_t i = 0; i < nodes->count; i++)
        node_filter.is_included[i] = balancer_has_zone(balancer, nodes->items[i].zone);
    drop_unreachable_nodes(&node_filter, balancer);
    drop_unreliable_nodes(&node_filter);
    while (r == 0 && scan_next(&scan, &group))
        r = filter_by_group(&node_filter, group);
    if (r == 0)
        r = scan.error;
    worker_record_free(node_filter.worker);
    free(node_filter.has_target);
    if (r < 0) {
        free(node_filter.is_included);
        return err_up(r);
    }
    nodes->chosen = mem_resize(nodes->chosen, nodes->chosen_count + 1, sizeof *nodes->chosen);
    nodes->chosen[nodes->chosen_count++] =
        (struct chosen){balancer->seq, .is_included = node_filter.is_included};
    *out = node_filter.is_included;
    return 0;
}

/* ---- names */

bool dns_balancer_owns(const char *name)
{
    return discovery_name_is_in(name, BALANCER_DOMAIN);
}

State__Namespace *dns_balancer_zone(void)
{
    State__Namespace *zone = mem_new(State__Namespace);

    state__namespace__init(zone);
    zone->name = mem_string(BALANCER_DOMAIN);
    zone->dns = true;
    zone->ttl_s = TTL_S;
    return zone;
}

/* ---- presenting it as a Cloud Map service */

/* `key` is DISCOVERY_IPV4 or DISCOVERY_IPV6. */
static void add_address(Discovery__Instance *instance, const char *key, const char *address)
{
    Ecs__MapEntry *entry = mem_new(Ecs__MapEntry);

    ecs__map_entry__init(entry);
    entry->key = mem_string(key);
    entry->value = mem_string(address);
    ADD(instance, attributes, entry);
}

static void add_instance(State__Registry *registry, const State__LoadBalancer *balancer,
                         const struct found *node)
{
    char ipv4[NODE_ADDRESS_CHARS + 1], ipv6[NODE_IPV6_CHARS + 1];
    Discovery__Instance *instance;

    if (!node_address_at(node->addresses, balancer->place, ipv4))
        return;
    instance = mem_new(Discovery__Instance);
    discovery__instance__init(instance);
    instance->id = mem_string(ipv4);
    add_address(instance, DISCOVERY_IPV4, ipv4);
    if (balancer_is_dualstack(balancer) &&
        node_ipv6_at(node->addresses, node->first_ipv6, balancer->place, ipv6))
        add_address(instance, DISCOVERY_IPV6, ipv6);
    ADD(registry, instances, instance);
}

static void add_record(State__Registry *registry, const char *type)
{
    Discovery__DnsRecord *record = mem_new(Discovery__DnsRecord);

    discovery__dns_record__init(record);
    record->type = mem_string(type);
    SET(record, ttl, TTL_S);
    ADD(registry->dns, dns_records, record);
}

static State__Registry *registry_new(void)
{
    State__Registry *registry = mem_new(State__Registry);

    state__registry__init(registry);
    registry->dns = mem_new(Discovery__DnsConfig);
    discovery__dns_config__init(registry->dns);
    add_record(registry, DISCOVERY_A);
    add_record(registry, DISCOVERY_AAAA);
    return registry;
}

int dns_balancer_find(struct dns_nodes *nodes, struct txn *txn, uint64_t now_ms, const char *name,
                      State__Registry **out)
{
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    State__Registry *registry;
    const bool *is_included = NULL;
    int r = dns_balancer_owns(name) ? balancer_by_dns_name(txn, name, &balancer) : TABLE_ABSENT;

    if (r == 0)
        r = find_nodes(nodes, txn, now_ms);
    if (r == 0)
        r = choose_nodes(nodes, txn, balancer, &is_included);
    if (r != 0)
        return r > 0 ? TABLE_ABSENT : err_up(r);
    registry = registry_new();
    for (size_t i = 0; i < nodes->count; i++)
        if (is_included[i])
            add_instance(registry, balancer, &nodes->items[i]);
    *out = registry;
    return 0;
}

int dns_balancer_is_healthy(struct dns_nodes *nodes, struct txn *txn, const char *name, bool *out)
{
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    int r = balancer_by_dns_name(txn, name, &balancer);

    *out = false;
    for (size_t i = 0; i < nodes->chosen_count && r == 0; i++) {
        struct chosen *chosen = &nodes->chosen[i];

        if (chosen->balancer_seq != balancer->seq)
            continue;
        if (!chosen->has_health)
            r = balancer_is_healthy(txn, balancer, &chosen->is_healthy);
        chosen->has_health = r == 0;
        *out = chosen->is_healthy;
    }
    return r < 0 ? err_up(r) : 0;
}
