#include "server/worker/network/public/public.h"

#include <errno.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/balancing/node_addresses.h"
#include "server/model/network/cidr.h"
#include "server/model/network/map_merge.h"
#include "server/system/log.h"
#include "server/worker/network/network_conntrack.h"
#include "server/worker/network/public/public_pool.h"
#include "server/worker/network/public/public_ports.h"
#include "server/worker/network/public/public_settings.h"

/* ---- choosing an address */

/* A subnet that is not in the map yet counts as public: the packet filter enforces its routes
 * anyway. */
bool public_is_needed(const char *dir, const Network__Attachment *attachment)
{
    scope(map_free) Network__Map *map = NULL;
    const Network__Subnet *subnet;

    if (!attachment || !attachment->public_address)
        return false;
    map = map_saved(dir);
    subnet = map ? layout_subnet(map->layout, attachment) : NULL;
    for (size_t i = 0; subnet && i < subnet->n_routes; i++)
        if (subnet->routes[i]->internet && !strchr(subnet->routes[i]->cidr, ':'))
            return true;
    return !subnet;
}

static void share_address(const struct port_users *users, const char *address,
                          const Supervise__Network *network, Supervise__Public *public)
{
    uint32_t numeric;

    if (!ipv4_parse(address, &numeric)) {
        message_set_text(&public->notice,
                         mem_string("no public address: the worker's address is not IPv4 and "
                                    "--public-addresses has no free address"));
        return;
    }
    public->address = mem_string(address);
    public_ports_lend(users, network, public);
}

static int find_address(const struct worker_net *net, const struct network_request *request,
                        const struct records *others, const Supervise__Network *network,
                        Supervise__Public *public)
{
    scope(public_settings_free) Supervise__PublicSettings *settings = NULL;
    scope(public_records_free) struct public_records publics = {0};
    struct port_users users = {.net = net, .records = others, .publics = &publics};
    int r = public_settings_read(request->dir, &settings);

    if (r == 0)
        r = public_records_read(net, &publics);
    if (r < 0)
        return err_up(r);
    if (*settings->pool) {
        r = pool_choose(settings->pool, request->address, &publics, public);
        if (r != POOL_EXHAUSTED)
            return err_up(r);
        public->notice = mem_string("the --public-addresses pool is exhausted, so the task uses "
                                    "ports on the worker's address");
    }
    users.has_balancer = node_addresses_contain(settings->balancer, request->address);
    share_address(&users, request->address, network, public);
    return 0;
}

int public_choose(const struct worker_net *net, const struct network_request *request,
                  const struct records *others, const Supervise__Network *network)
{
    scope(public_free) Supervise__Public *public = NULL;
    int r = 0;

    if (!request->attachment || !request->attachment->public_address)
        return 0;
    public = (Supervise__Public *)message_new(&supervise__public__descriptor);
    public->task_id = mem_string(request->task_id);
    if (public_is_needed(request->dir, request->attachment))
        r = find_address(net, request, others, network, public);
    else
    public->notice =
        mem_string("no public address: the task's subnet has no route to an internet gateway");
    return err_up(r < 0 ? r : public_write(net, public));
}

int public_reclaim_ports(const struct worker_net *net, const struct network_request *request,
                         const Supervise__Network *network, char **out_problem)
{
    scope(public_records_free) struct public_records publics = {0};
    scope(records_free) struct records records = {0};
    const struct port_users users = {.net = net, .records = &records, .publics = &publics};
    bool has_fixed;
    int r = public_ports_reserve_fixed(net, request, network, &has_fixed);

    if (r == 0 && has_fixed)
        r = public_records_read(net, &publics);
    if (r == 0 && publics.count > 0)
        r = records_read(net, &records);
    if (r == 0)
        r = public_ports_move(&users, out_problem);
    return r < 0 ? err_up(r) : r;
}

int public_fill_interface(const struct worker_net *net, const char *task_id,
                          State__NetworkInterface *interface)
{
    scope(public_free) Supervise__Public *public = NULL;
    int r = public_read(net, task_id, &public);

    if (public)
        message_set_text(&interface->public_address, mem_string(public->address));
    return err_up(r);
}

Supervise__Public *network_public(const char *dir, const char *task_id)
{
    scope(worker_net_free) struct worker_net *net = NULL;
    Supervise__Public *public = NULL;

    if (worker_net_find(dir, &net) == 0)
        (void)public_read(net, task_id, &public);
    return public;
}

/* ---- opening and closing */

/* Log a failure to delete flows. Stale flows only affect their own clients, so they never stop a
 * task from starting or stopping. Takes ownership of `problem`. */
static void log_flow_error(const Supervise__Public *public, int r, char *problem)
{
    if (r != 0)
        log_warning("network.flows_left task=%s error=\"%s\"", public->task_id,
                    r < 0 ? strerror(-r) : problem);
    free(problem);
}

/* Delete the flows that predate the task's rules and would keep bypassing them. */
static int delete_earlier_flows(const Supervise__Public *public, char **out_problem)
{
    int r = public->pooled ? flows_delete_to(public->address, NULL, out_problem) : 0;

    for (size_t i = 0; i < public->n_containers; i++)
        for (size_t j = 0; j < public->containers[i]->n_bindings && r == 0; j++)
            r = flows_delete_binding(public->containers[i]->bindings[j], out_problem);
    return r;
}

int public_open(const struct worker_net *net, const char *task_id)
{
    scope(public_free) Supervise__Public *public = NULL;
    char *problem = NULL;
    int r = public_read(net, task_id, &public);

    if (!public)
        return err_up(r);
    r = delete_earlier_flows(public, &problem);
    log_flow_error(public, r, problem);
    if (!public->pooled)
        return 0;
    r = pool_claim(net, public);
    /* If this fails, neighbours send a new ARP request eventually. */
    if (r == 0)
        (void)pool_announce(public);
    return err_up(r);
}

static int delete_task_flows(const struct worker_net *net, const Supervise__Public *public,
                             char **out_problem)
{
    Supervise__Network *network;
    int r = *public->address ? record_read_removed(net, public->task_id, &network) : RECORD_ABSENT;

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    if (network->interface)
        r = flows_delete_to(public->address, network->interface->address, out_problem);
    if (r == 0 && public->pooled)
        r = flows_delete_from(public->address, out_problem);
    message_free(&network->base);
    return r;
}

int public_close(const struct worker_net *net, const char *task_id)
{
    scope(public_free) Supervise__Public *public = NULL;
    char *problem = NULL;
    int r = public_read(net, task_id, &public);

    if (!public)
        return err_up(r);
    r = delete_task_flows(net, public, &problem);
    log_flow_error(public, r, problem);
    return public->pooled ? err_up(pool_withdraw(net, public)) : 0;
}

/* ---- reconciler */

/* Restore routes and proxy ARP entries. Skips tasks without a network record, because
 * public_close() may already have run for them. */
static int restore_pool_addresses(const struct port_users *users)
{
    int r = 0;

    for (size_t i = 0; i < users->records->count && r == 0; i++) {
        const Supervise__Network *network = users->records->list[i];
        scope(public_free) Supervise__Public *public = NULL;

        if (network->interface && *network->interface->public_address)
            r = public_read(users->net, network->task_id, &public);
        if (public && public->pooled)
            r = pool_claim(users->net, public);
    }
    return err_up(r);
}

static bool address_has_balancer(const Supervise__PublicSettings *settings,
                                 const struct public_records *publics)
{
    for (size_t i = 0; i < publics->count; i++)
        if (publics->list[i]->n_containers > 0)
            return node_addresses_contain(settings->balancer, publics->list[i]->address);
    return false;
}

static int check(const char *dir, struct worker_net *net, char **out_problem)
{
    scope(public_settings_free) Supervise__PublicSettings *settings = NULL;
    scope(public_records_free) struct public_records publics = {0};
    scope(records_free) struct records records = {0};
    struct port_users users = {.net = net, .records = &records, .publics = &publics};
    int r = worker_net_lock(net);

    if (r < 0)
        return r == -ENOENT ? 0 : err_new(r);
    r = public_records_read(net, &publics);
    if (r < 0 || publics.count == 0)
        return err_up(r);
    r = public_settings_read(dir, &settings);
    if (r == 0)
        r = records_read(net, &records);
    if (r < 0)
        return err_up(r);
    users.has_balancer = address_has_balancer(settings, &publics);
    r = public_ports_reserve_wanted(&users);
    if (r == 0)
        r = public_ports_move(&users, out_problem);
    if (r == 0)
        r = restore_pool_addresses(&users);
    return r < 0 ? err_up(r) : r;
}

struct reconciler {
    char *dir;
    bool has_failed;
};

static char *reconcile(void *context, const struct map_round *round)
{
    struct reconciler *reconciler = context;
    scope(worker_net_free) struct worker_net *net = NULL;
    char *problem = NULL;
    int r = 0;

    if (round->is_check || reconciler->has_failed)
        r = worker_net_find(reconciler->dir, &net);
    if (r == WORKER_NET_ABSENT)
        r = 0;
    if (net)
        r = check(reconciler->dir, net, &problem);
    reconciler->has_failed = r != 0;
    return r < 0 ? mem_format("%s (%s)", strerror(-r), err_trace()) : problem;
}

static void close_reconciler(void *context)
{
    struct reconciler *reconciler = context;

    free(reconciler->dir);
    free(reconciler);
}

struct map_reconciler public_reconciler(const char *dir)
{
    struct reconciler *reconciler = mem_new(struct reconciler);

    reconciler->dir = mem_string(dir);
    return (struct map_reconciler){
        .name = "public", .reconcile = reconcile, .close = close_reconciler, .context = reconciler};
}
