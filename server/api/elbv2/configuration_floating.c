#include "server/api/elbv2/configuration_floating.h"

#include <errno.h>
#include <stdlib.h>

#include "server/api/ecs/instance/flapping.h"
#include "server/api/elbv2/nodes.h"
#include "server/api/elbv2/words.h"
#include "server/api/operator/addresses/api.h"
#include "server/api/operator/tables.h"
#include "server/base/mem.h"

/* ---- listeners */

struct owner {
    uint64_t seq; /* Of a listener. */
    uint32_t port;
    bool is_udp;
};

struct owners {
    struct owner *items;
    size_t count;
};

static void owners_offer(struct owners *owners, struct owner candidate)
{
    for (struct owner *owner = owners->items; owner < owners->items + owners->count; owner++) {
        if (owner->port == candidate.port && owner->is_udp == candidate.is_udp) {
            owner->seq = candidate.seq < owner->seq ? candidate.seq : owner->seq;
            return;
        }
    }
    owners->items = mem_grow(owners->items, owners->count, sizeof candidate);
    owners->items[owners->count++] = candidate;
}

static int offer_listeners(struct txn *txn, uint64_t balancer_seq, struct owners *out)
{
    scope(scan_fini) struct scan scan = scan_listeners(txn, balancer_seq);
    const State__Listener *record;

    while (scan_next(&scan, &record)) {
        const Elbv2__CreateListenerRequest *spec = record->spec;

        if (spec && protocol_has_tcp(spec->protocol))
            owners_offer(out, (struct owner){record->seq, (uint32_t)spec->port, false});
        if (spec && protocol_has_udp(spec->protocol))
            owners_offer(out, (struct owner){record->seq, (uint32_t)spec->port, true});
    }
    return err_up(scan.error);
}

static int owners_read(struct txn *txn, const char *address, struct owners *out)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &load_balancer_table);
    const State__LoadBalancer *record;

    while (scan_next(&scan, &record))
        if (record->spec && balancer_may_float(record, address))
            scan.error = offer_listeners(txn, record->seq, out);
    return err_up(scan.error);
}

static Balancer__Listener *find_listener(const Balancer__Configuration *all,
                                         const struct owner *owner)
{
    Balancer__Listener *const *listeners = owner->is_udp ? all->udp_listeners : all->listeners;

    for (size_t i = 0; i < (owner->is_udp ? all->n_udp_listeners : all->n_listeners); i++)
        if (listeners[i]->seq == owner->seq)
            return listeners[i];
    return NULL;
}

static void add_to_owners(const struct owners *owners, const char *address,
                          Balancer__Configuration *out)
{
    for (size_t i = 0; i < owners->count; i++) {
        Balancer__Listener *listener = find_listener(out, &owners->items[i]);

        if (listener)
            ADD(listener, floating_addresses, mem_string(address));
        else if (!*out->missing_listener)
            out->missing_listener = mem_format(
                "the load balancer with port %u has no subnet in this zone", owners->items[i].port);
    }
}

int configuration_float_listeners(struct txn *txn, Balancer__Configuration *out)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &floating_address_table);
    const Operator__FloatingAddress *record;
    struct owners owners = {0};

    while (scan_next(&scan, &record)) {
        if (owners.count == 0)
            scan.error = owners_read(txn, record->address, &owners);
        add_to_owners(&owners, record->address, out);
    }
    free(owners.items);
    return err_up(scan.error);
}

/* ---- ranks */

enum { OTHER_NODES_MAX = 3 };

struct standing {
    Balancer__Configuration *out;
    uint64_t node_seq;
    uint32_t older_count, other_count; /* Of the other nodes. */
};

static int each_worker(void *context, struct txn *txn, uint64_t seq)
{
    struct standing *standing = context;
    scope(worker_record_free) State__Worker *worker = NULL;
    int r = table_worker(txn, seq, &worker);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (seq != standing->node_seq && worker->status != STATE__WORKER_STATUS__WORKER_INACTIVE &&
        node_addresses_of(worker)) {
        if (standing->other_count++ < OTHER_NODES_MAX)
            ADD(standing->out, other_nodes, mem_string(worker->address));
        standing->older_count += seq < standing->node_seq;
    }
    return WALK_CONTINUE;
}

/* The address at place N prefers the Nth node, and then those after it. */
static Balancer__FloatingAddress *address_new(const Operator__FloatingAddress *record,
                                              const struct standing *standing)
{
    Balancer__FloatingAddress *address = mem_new(Balancer__FloatingAddress);
    uint32_t count = standing->other_count + 1;

    balancer__floating_address__init(address);
    address->address = mem_string(record->address);
    address->router_id = (uint32_t)record->router_id;
    address->has_api = record->api;
    address->rank = (standing->older_count + count - (uint32_t)record->place % count) % count;
    return address;
}

static int read_standing(struct txn *txn, const State__Worker *node, struct standing *standing)
{
    State__ZoneStatus zone;
    int r = table_zone_status(txn, node->zone, &zone);

    if (r < 0)
        return err_up(r);
    standing->out->is_flapping = worker_is_flapping(node);
    standing->out->is_leaving = node->status != STATE__WORKER_STATUS__WORKER_ACTIVE ||
                                zone != STATE__ZONE_STATUS__ZONE_OPEN;
    return err_up(table_all_workers(txn, 0, each_worker, standing));
}

int configuration_add_floating(struct txn *txn, const State__Worker *node,
                               Balancer__Configuration *out)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &floating_address_table);
    struct standing standing = {.out = out, .node_seq = node->seq};
    const Operator__FloatingAddress *record;

    while (scan_next(&scan, &record)) {
        if (out->n_floating_addresses == 0)
            scan.error = read_standing(txn, node, &standing);
        ADD(out, floating_addresses, address_new(record, &standing));
    }
    return err_up(scan.error);
}
