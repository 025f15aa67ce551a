#include "server/worker/network/routes/routes.h"

#include <errno.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/log.h"
#include "server/worker/network/filter/filter_rules.h"
#include "server/worker/network/loopback.h"
#include "server/worker/network/network.h"
#include "server/worker/network/network_range.h"
#include "server/worker/network/routes/overlay.h"
#include "server/worker/network/routes/overlay_report.h"
#include "server/worker/network/routes/redirects.h"
#include "server/worker/network/routes/route_apply.h"
#include "server/worker/network/routes/route_rules.h"
#include "server/worker/network/routes/routing.h"
#include "server/worker/network/routes/subnet_agreement.h"
#include "storage/files/file.h"

struct routes {
    char *dir, *zone, *address;
    bool is_balancer_node, has_processes;
    Network__Overlay overlay;
    uint16_t first_port;
    bool has_key;
    uint8_t public_key[OVERLAY_KEY_BYTES];
    int range_fd;
    struct netlink *watch; /* NULL in a lab, whose workers have no routes to each other. */

    char bridge[IF_NAMESIZE]; /* Bridge name in the last round. */
    struct route_applier applier;
    struct buffer last_input; /* The input of the last successful round. */
    char *no_overlay;         /* Why there can be no overlay, or NULL. */
    char *logged_missing;     /* The last message logged about missing routes. */
    bool logged_conflict;     /* The subnet conflict has been logged. */
};

/* ---- the worker's description of itself */

static void set_bytes(ProtobufCBinaryData *field, const void *bytes, size_t len)
{
    free(field->data);
    *field = (ProtobufCBinaryData){len, len ? mem_copy(bytes, len) : NULL};
}

/* Reserve the overlay's port. Return NULL, or the reason that there can be no overlay, which the
 * caller frees. */
static char *find_overlay(const struct routes *routes, const struct worker_net *net,
                          uint16_t *out_port)
{
    char *why_not;
    int r;

    if (routes->overlay == NETWORK__OVERLAY__OVERLAY_NEVER)
        return mem_string("this worker has --overlay never");
    if (loopback_contains(routes->address) || !routes->has_key)
        return mem_string("no other machine can reach this worker");
    why_not = overlay_unavailable_reason();
    r = why_not ? 0 : overlay_reserve_port(net, routes->first_port, out_port);
    if (r < 0)
        return mem_format(
            "no UDP port is available from %u up (%s): choose another with --overlay-port",
            routes->first_port, strerror(-r));
    return why_not;
}

static void describe(struct routes *routes, const struct worker_net *net,
                     const struct segment *segment, Network__Host *out)
{
    uint16_t port = 0;

    free(routes->no_overlay);
    routes->no_overlay = find_overlay(routes, net, &port);
    out->subnet = net->subnet;
    out->segment_prefix = segment->prefix;
    set_bytes(&out->link_local, segment->link_local.bytes,
              segment->link_local.is_ipv6 ? sizeof segment->link_local.bytes : 0);
    out->overlay =
        port && overlay_is_needed_by_pool() ? NETWORK__OVERLAY__OVERLAY_ALWAYS : routes->overlay;
    set_bytes(&out->overlay_key, routes->public_key, port ? OVERLAY_KEY_BYTES : 0);
    out->overlay_port = port;
}

/* ---- warnings for the operator. These conditions last long, so they are not errors of the round,
 * which would rerun all reconcilers every second. */

static void log_conflict(struct routes *routes, bool is_contested)
{
    scope(text_free) char *refusal =
        is_contested && !routes->logged_conflict ? agreement_refusal(routes->dir) : NULL;

    if (refusal)
        log_warning("network.subnet_contested reason=\"%s\"", refusal);
    routes->logged_conflict = is_contested;
}

/* Describe the missing routes, or return NULL if there are none. The caller frees the result. An
 * operator who disabled the overlay is assumed to provide routes. */
static char *describe_missing_routes(const struct routes *routes, const struct route_plan *plan)
{
    const struct peer_route *first = NULL;
    size_t count = 0;

    for (const struct peer_route *peer_route = plan->list; peer_route < plan->list + plan->count;
         peer_route++) {
        bool is_intended = routes->overlay == NETWORK__OVERLAY__OVERLAY_NEVER ||
                           peer_route->peer->host->overlay == NETWORK__OVERLAY__OVERLAY_NEVER;

        if (!peer_route->is_manual &&
            (peer_route->kind == PEER_ROUTE_BLOCKED ||
             (peer_route->kind == PEER_ROUTE_EXTERNAL && !is_intended)) &&
            count++ == 0)
            first = peer_route;
    }
    if (!first)
        return NULL;
    return mem_format("workers=%zu first=%s reason=\"%s\"", count, first->peer->address,
                      routes->no_overlay ? routes->no_overlay
                                         : "that worker has no overlay; see its log");
}

static void log_missing_routes(struct routes *routes, const struct route_plan *plan)
{
    char *missing = describe_missing_routes(routes, plan);

    if (missing && (!routes->logged_missing || strcmp(missing, routes->logged_missing) != 0))
        log_warning("network.no_way %s", missing);
    else if (!missing && routes->logged_missing)
        log_info("network.all_ways");
    free(routes->logged_missing);
    routes->logged_missing = missing;
}

/* ---- the worker network */

static int hold_subnet(struct routes *routes)
{
    scope(worker_net_free) struct worker_net *net = NULL;
    int fd, r = network_hold(routes->dir, routes->zone, routes->address, &fd);

    if (r < 0)
        return err_up(r);
    file_close(routes->range_fd);
    routes->range_fd = fd;
    r = worker_net_find(routes->dir, &net);
    if (r == WORKER_NET_ABSENT)
        return err_new(-ENOENT);
    return err_up(r < 0 ? r : agreement_begin(net));
}

/* Create the network again if another program has removed its directory, as the supervisor of a
 * task of 0.1.0 does when its task is the last. */
static int restore_network(struct routes *routes)
{
    if (!range_is_removed(routes->range_fd))
        return 0;
    log_warning("network.removed");
    route_applier_forget(&routes->applier);
    buffer_clear(&routes->last_input);
    return err_up(hold_subnet(routes));
}

/* ---- rounds */

static char *failure(const char *what, int r)
{
    return mem_format("%s: %s (%s)", what, strerror(-r), err_trace());
}

/* Containers pin the network themselves. `user` is a folder in the worker's directory. */
static int pin_for(const char *user, bool is_used, const struct worker_net *net)
{
    if (is_used)
        return err_up(range_pin(net, user, user));
    range_unpin(net, user);
    return 0;
}

/* Run one round. Return NULL, or an error message that the caller frees. */
static char *run_round(struct routes *routes, const struct map_round *round, struct worker_net *net,
                       struct netlink *netlink)
{
    const struct agreement_input input = {round->map, round->own, routes->zone, routes->address};
    scope(interface_addresses_free) struct interface_addresses local_addresses = {0};
    scope(route_plan_free) struct route_plan plan = {0};
    scope(port_ranges_free) struct port_ranges ports = {0};
    struct segment segment = {0};
    struct cidr address;
    Network__TaskEncryption encryption;
    char *problem;
    int agreed = agreement_update(net, &input), r = agreed;

    if (r >= 0)
        r = round->is_check ? range_reject(net) : 0;
    if (r == 0)
        r = interface_addresses_read(netlink, &local_addresses);
    if (r == 0 && cidr_of_address(routes->address, &address))
        r = segment_read(netlink, &local_addresses, &address, &segment);
    if (r < 0)
        return failure("cannot check the worker's subnet and address", r);
    describe(routes, net, &segment, round->host);
    log_conflict(routes, agreed == AGREEMENT_CONTESTED);
    if (!round->map) /* The saved map is lost, so leave the routes unchanged. */
        return NULL;
    encryption = round->map->layout->task_encryption;
    if (encryption != NETWORK__TASK_ENCRYPTION__ENCRYPTION_UNAVAILABLE &&
        !loopback_contains(routes->address))
        ports = overlay_ports(&round->ports);
    overlay_report_ports(&ports, round->host);
    if (agreed == 0 && !loopback_contains(routes->address)) {
        route_plan_build(round->map, round->own, &local_addresses, &plan);
        redirects_plan(round->map->layout, round->own, &round->silent.answering, &plan);
    }
    route_plan_add_ports(&plan, &ports);
    r = pin_for("balancer", routes->is_balancer_node && plan.count > 0, net)
            ?: pin_for("tasks", routes->has_processes && plan.count > 0, net);
    if (r < 0)
        return failure("cannot retain the routes beyond the agent", r);
    problem = route_apply(&routes->applier, net, netlink, &segment,
                          (uint16_t)round->host->overlay_port, &plan);
    log_missing_routes(routes, &plan);
    round->host->is_overlay_ready = encryption == NETWORK__TASK_ENCRYPTION__ENCRYPTION_WHEN_READY &&
                                    agreed == 0 && !problem && overlay_is_ready(&plan);
    return problem;
}

static void append_packed(const ProtobufCMessage *message, struct buffer *out)
{
    protobuf_c_message_pack(message,
                            buffer_extend(out, protobuf_c_message_get_packed_size(message)));
}

/* Serialize the parts of a round that routes depend on. Most rounds only change tasks. */
static void write_relevant(const struct map_round *round, struct buffer *out)
{
    Network__Layout layout = NETWORK__LAYOUT__INIT;
    Network__Map map = NETWORK__MAP__INIT;

    if (!round->map)
        return;
    layout.nodes = round->map->layout->nodes;
    layout.n_nodes = round->map->layout->n_nodes;
    layout.task_encryption = round->map->layout->task_encryption;
    map.layout = &layout;
    map.peers = round->map->peers;
    map.n_peers = round->map->n_peers;
    map.complete = true; /* Without peers, a map must still differ from none. */
    append_packed(&map.base, out);
    buffer_append(out, round->ports.list, round->ports.count * sizeof *round->ports.list);
    buffer_append(out, &round->silent.answering, sizeof round->silent.answering);
}

static char *reconcile(void *context, const struct map_round *round)
{
    struct routes *routes = context;
    scope(buffer_fini) struct buffer relevant = {0};
    scope(netlink_close) struct netlink *netlink = NULL;
    scope(worker_net_free) struct worker_net *net = NULL;
    char *problem;
    int r = restore_network(routes);

    if (r < 0)
        return failure("cannot create the worker's network again", r);
    write_relevant(round, &relevant);
    if (!round->is_check && !routes->logged_conflict &&
        buffer_equals(&relevant, &routes->last_input))
        return NULL;
    buffer_clear(&routes->last_input);
    r = worker_net_find(routes->dir, &net);
    if (r != 0)
        return failure(WORKER_NETS_PATH, r < 0 ? r : -ENOENT);
    r = netlink_open(NETLINK_ROUTE, &netlink);
    if (r < 0)
        return failure("netlink", r);
    problem = run_round(routes, round, net, netlink);
    snprintf(routes->bridge, sizeof routes->bridge, "%s", net->name);
    if (!problem)
        buffer_append(&routes->last_input, relevant.base, relevant.len);
    return problem;
}

static bool has_drifted(void *context)
{
    const struct routes *routes = context;

    return (routes->watch && routing_watch_saw_removal(routes->watch)) ||
           range_is_removed(routes->range_fd) ||
           (routes->applier.table.len > 0 && !route_rules_exist(routes->bridge));
}

/* ---- lifecycle */

/* Plain processes need routes only for encryption. Without WireGuard, having a subnet would cut
 * them off. */
static bool can_encrypt_processes(const struct routes_config *config)
{
    scope(text_free) char *why_not = NULL;

    if (!config->has_processes || config->overlay == NETWORK__OVERLAY__OVERLAY_NEVER ||
        !network_offers_routes(&why_not))
        return false;
    why_not = overlay_unavailable_reason();
    return !why_not;
}

/* Without containers, a worker in a lab has no other hosts to reach. */
static bool is_wanted(const struct routes_config *config)
{
    scope(text_free) char *why_not = NULL;

    if (!config->has_containers && loopback_contains(config->address))
        return false;
    if (!config->has_containers && !config->is_balancer_node)
        return can_encrypt_processes(config);
    if (network_offers_routes(&why_not))
        return true;
    log_warning("network.no_routes reason=\"%s\"", why_not);
    return false;
}

struct routes *routes_open(const struct routes_config *config)
{
    struct routes *routes;
    int r;

    if (!is_wanted(config))
        return NULL;
    routes = mem_new(struct routes);
    routes->dir = mem_string(config->dir);
    routes->zone = mem_string(config->zone);
    routes->address = mem_string(config->address);
    routes->is_balancer_node = config->is_balancer_node;
    routes->has_processes = config->has_processes;
    routes->overlay = config->overlay;
    routes->first_port = config->overlay_port;
    routes->has_key = config->private_key != NULL;
    routes->range_fd = -1;
    if (routes->has_key) {
        memcpy(routes->applier.private_key, config->private_key, OVERLAY_KEY_BYTES);
        overlay_public_key(config->private_key, routes->public_key);
    }
    r = hold_subnet(routes);
    if (r == 0 && !loopback_contains(routes->address))
        r = routing_watch_open(&routes->watch);
    if (r == 0)
        return routes;
    log_warning("network.range_failed error=\"%s\"", err_trace());
    routes_close(routes);
    return NULL;
}

void routes_close(struct routes *routes)
{
    if (!routes)
        return;
    if (routes->range_fd >= 0 && network_release(routes->dir, routes->range_fd) < 0)
        log_warning("network.range_failed error=\"%s\"", err_trace());
    netlink_close(routes->watch);
    route_applier_fini(&routes->applier);
    buffer_fini(&routes->last_input);
    free(routes->no_overlay);
    free(routes->logged_missing);
    free(routes->dir);
    free(routes->zone);
    free(routes->address);
    free(routes);
}

static void close_reconciler(void *context)
{
    routes_close(context);
}

struct map_reconciler routes_reconciler(struct routes *routes)
{
    return routes
               ? (struct map_reconciler){"routes", reconcile, close_reconciler, routes, has_drifted}
               : (struct map_reconciler){0};
}
