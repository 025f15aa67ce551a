#include "server/worker/network/routes/route_apply.h"

#include <errno.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/log.h"
#include "server/worker/network/network_record.h"
#include "server/worker/network/routes/overlay.h"
#include "server/worker/network/routes/route_rules.h"
#include "server/worker/network/routes/routing.h"

/* Marker file that exists from before anything is created until everything is removed. */
static const char applied_marker[] = "paved";

/* The functions in this file return NULL, or an error message that the caller frees. */
static char *failure(const char *what, int r)
{
    return r < 0 ? mem_format("%s: %s", what, strerror(-r)) : NULL;
}

static void wipe(struct buffer *buffer)
{
    if (buffer->base)
        explicit_bzero(buffer->base, buffer->len);
    buffer_fini(buffer);
}

static void remember(struct buffer *saved, const struct buffer *given)
{
    wipe(saved);
    buffer_append(saved, given->base, given->len);
}

void route_applier_forget(struct route_applier *route_applier)
{
    wipe(&route_applier->table);
    wipe(&route_applier->peers);
    wipe(&route_applier->configuration);
}

void route_applier_fini(struct route_applier *route_applier)
{
    route_applier_forget(route_applier);
    explicit_bzero(route_applier->private_key, sizeof route_applier->private_key);
}

/* ---- the packet filter */

static char *run_nft(const struct worker_net *net, const struct buffer *rules)
{
    char *problem = NULL;
    int r = records_run(net, rules, &problem);

    return r < 0 ? failure("nft", r) : problem;
}

/* `net` must be locked. */
static char *set_peers(const struct worker_net *net, const struct buffer *rules)
{
    char *problem = NULL;
    int r = records_apply_peers(net, rules, &problem);

    return r < 0 ? failure("the worker's rules", r) : problem;
}

static char *apply_table(struct route_applier *route_applier, const struct worker_net *net,
                         uint16_t port, const struct route_plan *plan)
{
    scope(buffer_fini) struct buffer rules = {0};
    char *problem;

    route_rules_write_table(net, port, plan, &rules);
    if (buffer_equals(&rules, &route_applier->table) && route_rules_exist(net->name))
        return NULL;
    problem = run_nft(net, &rules);
    if (!problem)
        remember(&route_applier->table, &rules);
    return problem;
}

static char *apply_peers(struct route_applier *route_applier, struct worker_net *net,
                         const struct route_plan *plan)
{
    scope(buffer_fini) struct buffer rules = {0};
    char *problem;

    route_rules_write_peers(net, plan, &rules);
    if (buffer_equals(&rules, &route_applier->peers))
        return NULL;
    problem = failure(net->path, worker_net_lock(net));
    if (!problem)
        problem = set_peers(net, &rules);
    worker_net_unlock(net);
    if (!problem)
        remember(&route_applier->peers, &rules);
    return problem;
}

/* ---- interfaces */

/* A host without IPv6 rejects the IPv6 address, and then gets no IPv6 routes. */
static char *add_gateway(struct netlink *netlink, uint32_t subnet, bool *out_has_ipv6)
{
    const struct cidr gateway = cidr_of_tasks(subnet + 1, 32, false);
    const struct cidr gateway6 = cidr_of_tasks(subnet + 1, 32, true);

    *out_has_ipv6 = loopback_add(netlink, &gateway6) == 0;
    return failure("cannot add the gateway address", loopback_add(netlink, &gateway));
}

static char *remove_gateway(struct netlink *netlink, uint32_t subnet)
{
    const struct cidr gateway = cidr_of_tasks(subnet + 1, 32, false);
    const struct cidr gateway6 = cidr_of_tasks(subnet + 1, 32, true);
    int r = loopback_remove(netlink, &gateway6);

    return failure("cannot remove the gateway address",
                   r < 0 ? r : loopback_remove(netlink, &gateway));
}

static char *remove_overlay(struct netlink *netlink, const struct worker_net *net)
{
    scope(text_free) char *name = overlay_name(net);

    return failure("cannot remove the overlay", interface_remove(netlink, name));
}

static char *configure_overlay(struct route_applier *route_applier, const struct worker_net *net,
                               int device, uint16_t port, const struct route_plan *plan)
{
    struct buffer configuration = {0};
    char *problem = NULL;

    overlay_write(route_applier->private_key, port, plan, &configuration);
    if (device != route_applier->device ||
        !buffer_equals(&configuration, &route_applier->configuration))
        problem = overlay_configure(net, &configuration);
    if (!problem && device != route_applier->device)
        log_info("network.overlay_up interface=wg%s port=%u", net->name, port);
    if (!problem) {
        remember(&route_applier->configuration, &configuration);
        route_applier->device = device;
    }
    wipe(&configuration);
    return problem;
}

static bool has_tunnels(const struct route_plan *plan)
{
    for (size_t i = 0; i < plan->count; i++)
        if (peer_route_has_tunnel(&plan->list[i]))
            return true;
    return false;
}

static char *apply_overlay(struct route_applier *route_applier, const struct worker_net *net,
                           struct netlink *netlink, const struct segment *segment, uint16_t port,
                           const struct route_plan *plan, int *out_device)
{
    char *problem;

    if (port == 0 || !has_tunnels(plan))
        return remove_overlay(netlink, net);
    problem = overlay_bring_up(netlink, net, segment->mtu, out_device);
    return problem ? problem : configure_overlay(route_applier, net, *out_device, port, plan);
}

/* ---- applying and removing */

/* `net` must be locked. */
static char *remove_all(const struct worker_net *net)
{
    scope(netlink_close) struct netlink *netlink = NULL;
    scope(routing_free) struct routing current = {0};
    scope(buffer_fini) struct buffer table = {0}, peers = {0};
    struct subnet_set manual;
    char *problem = failure("netlink", netlink_open(NETLINK_ROUTE, &netlink));

    route_rules_write_removal(net, &table);
    route_rules_write_peers(net, &(struct route_plan){0}, &peers);
    if (!problem)
        problem =
            failure("cannot read routes", routing_read(netlink, net->subnet, &current, &manual));
    if (!problem)
        problem = routing_change(netlink, net->subnet, &current, &(struct routing){0});
    if (!problem)
        problem = remove_overlay(netlink, net);
    if (!problem)
        problem = remove_gateway(netlink, net->subnet);
    if (!problem)
        problem = set_peers(net, &peers);
    if (!problem)
        problem = run_nft(net, &table);
    return problem ? problem : failure(net->path, worker_net_set_mark(net, applied_marker, false));
}

int route_apply_remove(const struct worker_net *net)
{
    scope(text_free) char *problem =
        worker_net_has_mark(net, applied_marker) ? remove_all(net) : NULL;

    if (!problem)
        return 0;
    log_error("network.routes_left error=\"%s\"", problem);
    return err_new(-EIO);
}

static char *apply_empty_plan(struct route_applier *route_applier, struct worker_net *net)
{
    char *problem;

    route_applier_forget(route_applier);
    if (!worker_net_has_mark(net, applied_marker))
        return NULL;
    problem = failure(net->path, worker_net_lock(net));
    if (!problem)
        problem = remove_all(net);
    worker_net_unlock(net);
    return problem;
}

char *route_apply(struct route_applier *route_applier, struct worker_net *net,
                  struct netlink *netlink, const struct segment *segment, uint16_t port,
                  struct route_plan *plan)
{
    scope(routing_free) struct routing current = {0}, wanted = {0};
    scope(text_free) char *overlay_problem = NULL;
    struct routing_devices devices = {.segment = segment->device};
    struct subnet_set manual;
    char *problem;

    if (plan->count == 0)
        return apply_empty_plan(route_applier, net);
    problem = failure(net->path, worker_net_set_mark(net, applied_marker, true));
    if (!problem)
        problem =
            failure("cannot read routes", routing_read(netlink, net->subnet, &current, &manual));
    if (problem)
        return problem;
    route_plan_mark_manual(plan, &manual);
    problem = apply_table(route_applier, net, port, plan);
    if (!problem)
        problem = apply_peers(route_applier, net, plan);
    if (!problem)
        problem = add_gateway(netlink, net->subnet, &devices.has_ipv6);
    if (problem)
        return problem;
    /* Direct routes do not depend on the overlay. */
    overlay_problem =
        apply_overlay(route_applier, net, netlink, segment, port, plan, &devices.overlay);
    routing_build_entries(plan, &devices, &wanted);
    problem = routing_change(netlink, net->subnet, &current, &wanted);
    return problem ? problem : steal(overlay_problem);
}
