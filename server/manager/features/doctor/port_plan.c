#include "server/manager/features/doctor/port_plan.h"

#include <errno.h>
#include <uv.h>

#include "server/api/ec2/map/map.h"
#include "server/api/ec2/map/map_encryption.h"
#include "server/api/elbv2/node_ports.h"
#include "server/api/elbv2/nodes.h"
#include "server/api/operator/addresses/api.h"
#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/migrations/state/agent_version.h"
#include "server/model/doctor/ports.h"
#include "server/model/network/peer_route.h"
#include "server/net/address.h"

enum { LISTENER_PORTS_MAX = 400 };

struct planned_worker {
    State__Worker *record;
    Network__Peer *peer; /* NULL if its tasks have no addresses of their own. */
};

struct planner {
    struct txn *txn;
    Operator__Inspection *plan;
    struct member managers[LIMIT_MANAGERS];
    size_t manager_count;
    struct planned_worker workers[INSPECTED_WORKERS_MAX]; /* Without `self`. */
    size_t worker_count;
    struct planned_worker self; /* Empty for a manager. */
    size_t listener_port_count;
    Network__TaskEncryption encryption; /* The setting, which may not apply yet. */
};

static void planned_worker_fini(struct planned_worker *worker)
{
    worker_record_free(worker->record);
    message_free((ProtobufCMessage *)worker->peer);
}

static void planner_fini_scoped(struct planner *planner)
{
    for (size_t i = 0; i < planner->worker_count; i++)
        planned_worker_fini(&planner->workers[i]);
    planned_worker_fini(&planner->self);
    inspection_free(planner->plan);
    txn_abort(planner->txn);
}

/* ---- reading */

static int read_worker(struct txn *txn, uint64_t seq, struct planned_worker *out)
{
    int r = table_get(txn, &map_peer_table, key_number(seq), &out->peer);

    if (r == 0 && !(out->peer->host && out->peer->host->subnet))
        message_free((ProtobufCMessage *)steal(out->peer));
    if (r >= 0)
        r = table_worker(txn, seq, &out->record);
    return r > 0 ? err_new(-EUCLEAN) : err_up(r);
}

static int each_worker(void *context, struct txn *txn, uint64_t seq)
{
    struct planner *planner = context;
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    int r = table_worker_usage(txn, seq, &usage);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (planner->worker_count == INSPECTED_WORKERS_MAX)
        return WALK_STOP;
    if (!usage->connected || (planner->self.record && planner->self.record->seq == seq))
        return WALK_CONTINUE;
    return err_up(read_worker(txn, seq, &planner->workers[planner->worker_count++]));
}

static int start_plan(struct planner *planner, struct live_managers *managers, const char *role,
                      const char *name)
{
    scope(text_free) char *subject = mem_format("%s %s", role, name);

    planner->plan = inspection_new(subject);
    planner->manager_count = live_managers_members(managers, planner->managers);
    return err_up(table_all_workers(planner->txn, 0, each_worker, planner));
}

/* ---- ports */

/* Record that `source` needs a port of this machine. *port is NULL until there is such a source. */
static void add_source(struct planner *planner, Operator__InspectedPort **port, const char *host,
                       enum port_use use, uint32_t number, const char *source)
{
    if (!*port)
        *port = inspection_add_inbound(planner->plan, host, use, number);
    ADD(*port, sources, mem_string(source));
}

static bool has_outbound(const Operator__Inspection *plan, const struct node_port *port)
{
    for (size_t i = 0; i < plan->n_outbound; i++)
        if (plan->outbound[i]->first == (int32_t)port->port &&
            text_equals(plan->outbound[i]->host, port->address))
            return true;
    return false;
}

static void add_listener(void *context, const struct node_port *port)
{
    static const struct finding_kind too_many = {SEVERITY_UNCHECKED, "port",
                                                 "Try the others from a client."};
    struct planner *planner = context;
    scope(text_free) char *owner = port->is_shared ? mem_format("address %s", port->address)
                                                   : mem_format("worker %s", port->worker->name);
    Operator__InspectedPort *added;

    if (planner->self.record && planner->self.record->seq == port->worker->seq)
        inspection_add_inbound(planner->plan, port->address,
                               port->is_udp ? USE_UDP_LISTENER : USE_LISTENER, port->port);
    if (port->is_udp || planner->listener_port_count > LISTENER_PORTS_MAX ||
        has_outbound(planner->plan, port))
        return;
    if (planner->listener_port_count++ == LISTENER_PORTS_MAX) {
        inspection_add(planner->plan, &too_many, "cluster",
                       "only %d addresses and ports of listeners are probed", LISTENER_PORTS_MAX);
        return;
    }
    added = inspection_add_outbound(planner->plan, owner, port->address, USE_LISTENER, port->port);
    SET(added, shared, port->is_shared);
    SET(added, guarded, port->is_guarded);
}

static void add_manager(struct planner *planner, const struct member *manager)
{
    scope(text_free) char *owner = mem_format("manager %s", manager->name);

    inspection_add_outbound(planner->plan, owner, manager->host, USE_API, manager->api_port);
    if (planner->self.record)
        inspection_add_outbound(planner->plan, owner, manager->host, USE_RPC, manager->rpc_port);
    else
        inspection_add_outbound(planner->plan, owner, manager->host, USE_PEERS, manager->peer_port);
}

/* The managers probe only numeric addresses. Loopback has no firewall, only a lab's faults. */
static bool is_probed(const char *address)
{
    struct sockaddr_storage at;

    return (uv_ip4_addr(address, 0, (struct sockaddr_in *)&at) == 0 ||
            uv_ip6_addr(address, 0, (struct sockaddr_in6 *)&at) == 0) &&
           !address_is_loopback((struct sockaddr *)&at);
}

static void add_probed_workers(struct planner *planner, uint16_t probe_port)
{
    for (size_t i = 0; probe_port != 0 && i < planner->worker_count; i++) {
        const State__Worker *worker = planner->workers[i].record;
        scope(text_free) char *owner = mem_format("worker %s", worker->name);

        if (is_probed(worker->address))
            inspection_add_outbound(planner->plan, owner, worker->address, USE_PROBES, probe_port);
    }
}

static void add_probing_managers(struct planner *planner, uint16_t probe_port)
{
    const char *host = planner->self.record->address;
    Operator__InspectedPort *probes = NULL;

    if (probe_port == 0 || !is_probed(host))
        return;
    for (size_t i = 0; i < planner->manager_count; i++)
        add_source(planner, &probes, host, USE_PROBES, probe_port, planner->managers[i].host);
}

int port_plan_for_manager(struct env *env, struct live_managers *managers,
                          const struct member *self, uint16_t probe_port,
                          Operator__Inspection **out)
{
    scope(planner_fini) struct planner planner = {0};
    Operator__InspectedPort *rpc = NULL, *peers = NULL;
    int r = read_stale(env, &planner.txn);

    if (r == 0)
        r = start_plan(&planner, managers, "manager", self->name);
    if (r < 0)
        return err_up(r);
    inspection_add_inbound(planner.plan, self->host, USE_API, self->api_port);
    for (size_t i = 0; i < planner.worker_count; i++)
        add_source(&planner, &rpc, self->host, USE_RPC, self->rpc_port,
                   planner.workers[i].record->address);
    for (size_t i = 0; i < planner.manager_count; i++) {
        const struct member *other = &planner.managers[i];

        if (other->id == self->id)
            continue;
        add_source(&planner, &peers, self->host, USE_PEERS, self->peer_port, other->host);
        add_manager(&planner, other);
    }
    r = node_ports_visit(planner.txn, add_listener, &planner);
    if (r != 0)
        return err_up(r);
    add_probed_workers(&planner, probe_port);
    *out = steal(planner.plan);
    return 0;
}

static bool use_overlay(const struct planned_worker *a, const struct planned_worker *b)
{
    return a->peer && b->peer && peer_route_between(a->peer, b->peer) == PEER_ROUTE_OVERLAY;
}

static bool will_use_overlay(const struct planner *planner, const struct planned_worker *other)
{
    const Network__Peer *own = planner->self.peer;

    return planner->encryption != NETWORK__TASK_ENCRYPTION__ENCRYPTION_OFF && own && other->peer &&
           peers_have_overlay(own, other->peer) &&
           peer_route_between(own, other->peer) == PEER_ROUTE_DIRECT;
}

/* The check of the tables reports that (doctor/task_encryption.h). */
static bool lacks_overlay(const struct planner *planner, const struct planned_worker *other)
{
    return planner->encryption != NETWORK__TASK_ENCRYPTION__ENCRYPTION_OFF &&
           peer_route_between(planner->self.peer, other->peer) == PEER_ROUTE_BLOCKED;
}

static void add_other_worker(struct planner *planner, const struct planned_worker *other)
{
    scope(text_free) char *owner = mem_format("worker %s", other->record->name);
    char gateway[CIDR_TEXT_BYTES];

    inspection_add_outbound(planner->plan, owner, other->record->address, USE_VOLUME_MOVES, 0);
    if (node_addresses_of(planner->self.record))
        inspection_add_outbound(planner->plan, owner, other->record->address, USE_TASK_PORTS, 0);
    if (planner->self.peer && other->peer && !lacks_overlay(planner, other))
        inspection_add_outbound(
            planner->plan, owner, ipv4_print(other->peer->host->subnet + 1, gateway), USE_GATEWAY,
            use_overlay(&planner->self, other) ? other->peer->host->overlay_port : 0);
    if (will_use_overlay(planner, other) && agent_tries_tunnels(other->record->version))
        inspection_add_outbound(planner->plan, owner, other->record->address, USE_OVERLAY,
                                other->peer->host->overlay_port);
}

static int add_own_worker_ports(struct planner *planner)
{
    scope(scan_fini) struct scan addresses = scan_all(planner->txn, &floating_address_table);
    const struct planned_worker *self = &planner->self;
    const Operator__FloatingAddress *floating;
    const char *host = self->record->address;
    bool needs_vrrp = node_addresses_of(self->record) && scan_next(&addresses, &floating);
    Operator__InspectedPort *moves = NULL, *tasks = NULL, *overlay = NULL, *vrrp = NULL;

    for (size_t i = 0; i < planner->worker_count; i++) {
        const State__Worker *other = planner->workers[i].record;

        add_source(planner, &moves, host, USE_VOLUME_MOVES, 0, other->address);
        if (node_addresses_of(other))
            add_source(planner, &tasks, host, USE_TASK_PORTS, 0, other->address);
        if (node_addresses_of(other) && needs_vrrp)
            add_source(planner, &vrrp, host, USE_VRRP, 0, other->address);
        if (use_overlay(self, &planner->workers[i]) ||
            will_use_overlay(planner, &planner->workers[i]))
            add_source(planner, &overlay, host, USE_OVERLAY, self->peer->host->overlay_port,
                       other->address);
    }
    return err_up(addresses.error);
}

int port_plan_for_worker(struct env *env, struct live_managers *managers, const char *worker_id,
                         uint16_t probe_port, Operator__Inspection **out)
{
    scope(planner_fini) struct planner planner = {0};
    uint64_t seq;
    int r = read_stale(env, &planner.txn);

    if (r == 0)
        r = table_worker_seq(planner.txn, worker_id, &seq);
    if (r == 0)
        r = read_worker(planner.txn, seq, &planner.self);
    if (r == 0)
        r = map_encryption_setting(planner.txn, &planner.encryption);
    if (r == 0)
        r = start_plan(&planner, managers, "worker", planner.self.record->name);
    if (r != 0)
        return r > 0 ? err_new(-ENOENT) : err_up(r);
    for (size_t i = 0; i < planner.manager_count; i++)
        add_manager(&planner, &planner.managers[i]);
    for (size_t i = 0; i < planner.worker_count; i++)
        add_other_worker(&planner, &planner.workers[i]);
    add_probing_managers(&planner, probe_port);
    r = add_own_worker_ports(&planner);
    if (r == 0)
        r = node_ports_visit(planner.txn, add_listener, &planner);
    if (r == 0)
        *out = steal(planner.plan);
    return err_up(r);
}
