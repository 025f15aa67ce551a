#include "server/worker/network/routes/routing.h"

#include <assert.h>
#include <errno.h>
#include <linux/fib_rules.h>
#include <linux/rtnetlink.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/endian.h"
#include "server/base/err.h"
#include "server/base/mem.h"

enum {
    PROTOCOL = 202,
    /* Manual routes have a lower metric, and `unreachable` routes a higher one
     * (network_range.c). */
    METRIC_FIRST = 5000,
    SUBNETS_FIRST = 20210000, /* First routing table numbers. */
    MACHINES_FIRST = 20220000,
    RULE_PRIORITY = 32000, /* The main table's rule has priority 32766. */
    ANY_SOURCE_PRIORITY = 32001,
};

static_assert(sizeof(struct routing_entry) == sizeof(struct cidr) + 2 + 4 + 4 + 16 + 16, "padding");

static uint32_t metric_of(uint32_t subnet)
{
    return METRIC_FIRST + worker_subnet_index(subnet);
}

static uint32_t table_of_subnets(uint32_t subnet)
{
    return SUBNETS_FIRST + worker_subnet_index(subnet);
}

static uint32_t table_of_machines(uint32_t subnet)
{
    return MACHINES_FIRST + worker_subnet_index(subnet);
}

static void append(struct routing *routing, struct routing_entry entry)
{
    routing->list = mem_grow(routing->list, routing->count, sizeof entry);
    routing->list[routing->count++] = entry;
}

void routing_free(struct routing routing)
{
    free(routing.list);
}

/* ---- desired entries */

/* A manual route wins in the main table through its metric, and the other tables must not override
 * it. */
static void plan_subnet(const struct route_plan *plan, const struct peer_route *peer_route,
                        bool is_ipv6, int device, const uint8_t *via, struct routing *out)
{
    const struct cidr gateway = cidr_of_tasks(plan->subnet + 1, 32, is_ipv6);
    struct routing_entry route = {
        .block = cidr_of_tasks(peer_route->peer->host->subnet, WORKER_SUBNET_PREFIX, is_ipv6),
        .table = RT_TABLE_MAIN,
        .device = device,
    };

    memcpy(route.source, gateway.bytes, sizeof route.source);
    if (via)
        memcpy(route.via, via, cidr_len(&route.block));
    append(out, route);
    route.table = table_of_subnets(plan->subnet);
    if (!peer_route->is_manual)
        append(out, route);
}

static void plan_direct(const struct route_plan *plan, const struct peer_route *peer_route,
                        const struct routing_devices *devices, struct routing *out)
{
    const ProtobufCBinaryData *link_local = &peer_route->peer->host->link_local;

    plan_subnet(plan, peer_route, false, devices->segment, peer_route->address.bytes, out);
    if (devices->has_ipv6 && link_local->len == sizeof peer_route->address.bytes)
        plan_subnet(plan, peer_route, true, devices->segment, link_local->data, out);
}

static void plan_overlay(const struct route_plan *plan, const struct peer_route *peer_route,
                         const struct routing_devices *devices, struct routing *out)
{
    plan_subnet(plan, peer_route, false, devices->overlay, NULL, out);
    if (devices->has_ipv6)
        plan_subnet(plan, peer_route, true, devices->overlay, NULL, out);
    for (size_t i = 0; i < peer_route->machine.count && !peer_route->is_manual; i++)
        append(out, (struct routing_entry){
                        .block = cidr_of_tasks(peer_route->machine.list[i], 32, false),
                        .table = table_of_machines(plan->subnet),
                        .device = devices->overlay});
}

static void plan_rule(struct cidr from, uint32_t table, struct routing *out)
{
    append(out, (struct routing_entry){.block = from, .is_rule = true, .table = table});
}

static void plan_rules(const struct route_plan *plan, bool has_ipv6, struct routing *out)
{
    const struct cidr subnet = cidr_of_tasks(plan->subnet, WORKER_SUBNET_PREFIX, false);
    uint32_t table = table_of_subnets(plan->subnet);

    plan_rule(subnet, table, out);
    plan_rule(subnet, table_of_machines(plan->subnet), out);
    for (size_t i = 0; i < plan->machine.count; i++) {
        const struct cidr address = cidr_of_tasks(plan->machine.list[i], 32, false);

        plan_rule(address, table, out);
        if (plan->machine.ports.count > 0)
            plan_rule(address, table_of_machines(plan->subnet), out);
    }
    if (plan->machine.ports.count > 0)
        plan_rule((struct cidr){0}, table_of_machines(plan->subnet), out);
    if (has_ipv6)
        plan_rule(cidr_of_tasks(plan->subnet, WORKER_SUBNET_PREFIX, true), table, out);
}

void routing_build_entries(const struct route_plan *plan, const struct routing_devices *devices,
                           struct routing *out)
{
    *out = (struct routing){0};
    for (const struct peer_route *peer_route = plan->list; peer_route < plan->list + plan->count;
         peer_route++) {
        if (peer_route->kind == PEER_ROUTE_DIRECT && devices->segment)
            plan_direct(plan, peer_route, devices, out);
        else if (peer_route->kind == PEER_ROUTE_OVERLAY && devices->overlay)
            plan_overlay(plan, peer_route, devices, out);
    }
    if (out->count > 0)
        plan_rules(plan, devices->has_ipv6, out);
}

/* ---- current entries */

struct dump_state {
    uint32_t subnet;
    struct routing *own;
    struct subnet_set *manual;
};

static uint32_t attribute_u32(const struct nlmsghdr *message, size_t header_len, uint16_t type)
{
    uint32_t number = 0;

    netlink_attribute(message, header_len, type, &number, sizeof number);
    return number;
}

/* Wider routes do not count, because the kernel prefers ours. Nor do bridge subnets and
 * `unreachable` routes, which a local worker has until it finds that the subnet belongs to
 * another. */
static bool is_manual_route(const struct rtmsg *header, uint32_t table)
{
    return header->rtm_family == AF_INET && table == RT_TABLE_MAIN &&
           header->rtm_type == RTN_UNICAST && header->rtm_dst_len >= WORKER_SUBNET_PREFIX &&
           header->rtm_protocol != PROTOCOL && header->rtm_protocol != RTPROT_KERNEL;
}

static void on_route(void *context, const struct nlmsghdr *message)
{
    const struct rtmsg *header = mnl_nlmsg_get_payload(message);
    struct dump_state *dump_state = context;
    struct routing_entry route = {
        .block = {.is_ipv6 = header->rtm_family == AF_INET6, .prefix = header->rtm_dst_len},
        .table = attribute_u32(message, sizeof *header, RTA_TABLE),
        .device = (int)attribute_u32(message, sizeof *header, RTA_OIF),
    };
    size_t len = cidr_len(&route.block);

    netlink_attribute(message, sizeof *header, RTA_DST, route.block.bytes, len);
    netlink_attribute(message, sizeof *header, RTA_GATEWAY, route.via, len);
    netlink_attribute(message, sizeof *header, RTA_PREFSRC, route.source, len);
    if (is_manual_route(header, route.table))
        subnet_set_add(dump_state->manual, be32_get(route.block.bytes));
    if (header->rtm_protocol == PROTOCOL &&
        attribute_u32(message, sizeof *header, RTA_PRIORITY) == metric_of(dump_state->subnet))
        append(dump_state->own, route);
}

static void on_rule(void *context, const struct nlmsghdr *message)
{
    const struct fib_rule_hdr *header = mnl_nlmsg_get_payload(message);
    struct dump_state *dump_state = context;
    struct cidr from = {.is_ipv6 = header->family == AF_INET6, .prefix = header->src_len};
    uint32_t table = attribute_u32(message, sizeof *header, FRA_TABLE);
    uint8_t protocol = 0;

    netlink_attribute(message, sizeof *header, FRA_PROTOCOL, &protocol, sizeof protocol);
    netlink_attribute(message, sizeof *header, FRA_SRC, from.bytes, cidr_len(&from));
    if (protocol == PROTOCOL && (table == table_of_subnets(dump_state->subnet) ||
                                 table == table_of_machines(dump_state->subnet)))
        plan_rule(from, table, dump_state->own);
}

int routing_read(struct netlink *netlink, uint32_t subnet, struct routing *out,
                 struct subnet_set *out_manual)
{
    struct dump_state dump_state = {subnet, out, out_manual};
    const struct rtmsg routes = {.rtm_family = AF_UNSPEC};
    const struct fib_rule_hdr rules = {.family = AF_UNSPEC};
    int r;

    *out = (struct routing){0};
    *out_manual = (struct subnet_set){0};
    netlink_begin(netlink, RTM_GETROUTE, NLM_F_DUMP, &routes, sizeof routes);
    r = netlink_request(netlink, on_route, &dump_state);
    if (r < 0)
        return err_up(r);
    netlink_begin(netlink, RTM_GETRULE, NLM_F_DUMP, &rules, sizeof rules);
    return err_up(netlink_request(netlink, on_rule, &dump_state));
}

/* ---- changes */

static void put_address(struct nlmsghdr *message, uint16_t type, const struct cidr *block,
                        const uint8_t bytes[16])
{
    static const uint8_t none[16];

    if (memcmp(bytes, none, sizeof none) != 0)
        mnl_attr_put(message, type, cidr_len(block), bytes);
}

static void begin_route(struct netlink *netlink, uint32_t subnet, const struct routing_entry *route,
                        bool is_wanted)
{
    const struct rtmsg header = {.rtm_family = route->block.is_ipv6 ? AF_INET6 : AF_INET,
                                 .rtm_dst_len = route->block.prefix,
                                 .rtm_protocol = PROTOCOL,
                                 .rtm_type = RTN_UNICAST};
    struct nlmsghdr *message =
        netlink_begin(netlink, is_wanted ? RTM_NEWROUTE : RTM_DELROUTE,
                      is_wanted ? NLM_F_CREATE | NLM_F_REPLACE : 0, &header, sizeof header);

    put_address(message, RTA_DST, &route->block, route->block.bytes);
    put_address(message, RTA_GATEWAY, &route->block, route->via);
    put_address(message, RTA_PREFSRC, &route->block, route->source);
    mnl_attr_put_u32(message, RTA_OIF, (uint32_t)route->device);
    mnl_attr_put_u32(message, RTA_TABLE, route->table);
    mnl_attr_put_u32(message, RTA_PRIORITY, metric_of(subnet));
}

static void begin_rule(struct netlink *netlink, uint32_t subnet, const struct routing_entry *rule,
                       bool is_wanted)
{
    const struct fib_rule_hdr header = {.family = rule->block.is_ipv6 ? AF_INET6 : AF_INET,
                                        .src_len = rule->block.prefix,
                                        .action = FR_ACT_TO_TBL};
    struct nlmsghdr *message =
        netlink_begin(netlink, is_wanted ? RTM_NEWRULE : RTM_DELRULE,
                      is_wanted ? NLM_F_CREATE | NLM_F_EXCL : 0, &header, sizeof header);

    put_address(message, FRA_SRC, &rule->block, rule->block.bytes);
    mnl_attr_put_u32(message, FRA_TABLE, rule->table);
    mnl_attr_put_u32(message, FRA_PRIORITY,
                     rule->block.prefix ? RULE_PRIORITY : ANY_SOURCE_PRIORITY);
    mnl_attr_put_u8(message, FRA_PROTOCOL, PROTOCOL);
    if (rule->table == table_of_machines(subnet)) {
        mnl_attr_put_u32(message, FRA_FWMARK, ROUTING_MARK);
        mnl_attr_put_u32(message, FRA_FWMASK, ROUTING_MARK);
    }
}

static char *change(struct netlink *netlink, uint32_t subnet, const struct routing_entry *entry,
                    bool is_wanted)
{
    char block[CIDR_TEXT_BYTES];
    int r;

    if (entry->is_rule)
        begin_rule(netlink, subnet, entry, is_wanted);
    else
        begin_route(netlink, subnet, entry, is_wanted);
    r = netlink_request(netlink, NULL, NULL);
    if (r == 0 || (is_wanted ? r == -EEXIST : r == -ESRCH || r == -ENOENT))
        return NULL;
    return mem_format(
        "the %s %s cannot be %s: %s", entry->is_rule ? "routing rule for" : "route to",
        cidr_print(&entry->block, block), is_wanted ? "made" : "removed", strerror(-r));
}

/* Compare by the fields that identify an entry to the kernel, so that an entry that differs in
 * other fields is replaced without a gap. */
static int compare_keys(const void *a, const void *b)
{
    return memcmp(a, b, offsetof(struct routing_entry, device));
}

static const struct routing_entry *find(const struct routing *sorted,
                                        const struct routing_entry *entry)
{
    return sorted->count ? bsearch(entry, sorted->list, sorted->count, sizeof *entry, compare_keys)
                         : NULL;
}

static void sort(struct routing *routing)
{
    if (routing->count > 1)
        qsort(routing->list, routing->count, sizeof *routing->list, compare_keys);
}

/* Takes ownership of `problem`. */
static void keep_first_error(char **first, char *problem)
{
    if (*first)
        free(problem);
    else
        *first = problem;
}

char *routing_change(struct netlink *netlink, uint32_t subnet, struct routing *current,
                     struct routing *wanted)
{
    char *problem = NULL;

    sort(current);
    sort(wanted);
    for (size_t i = 0; i < wanted->count; i++) {
        const struct routing_entry *entry = &wanted->list[i], *old = find(current, entry);

        if (!old || memcmp(old, entry, sizeof *entry) != 0)
            keep_first_error(&problem, change(netlink, subnet, entry, true));
    }
    for (size_t i = 0; i < current->count; i++)
        if (!find(wanted, &current->list[i]))
            keep_first_error(&problem, change(netlink, subnet, &current->list[i], false));
    return problem;
}

/* ---- watching */

int routing_watch_open(struct netlink **out)
{
    static const int groups[] = {RTNLGRP_IPV4_ROUTE, RTNLGRP_IPV6_ROUTE, RTNLGRP_IPV4_RULE,
                                 RTNLGRP_IPV6_RULE};
    scope(netlink_close) struct netlink *watch = NULL;
    int r = netlink_open(NETLINK_ROUTE, &watch);

    for (size_t i = 0; r == 0 && i < sizeof groups / sizeof *groups; i++)
        r = netlink_subscribe(watch, groups[i]);
    if (r == 0)
        *out = steal(watch);
    return err_up(r);
}

static void on_change(void *context, const struct nlmsghdr *message)
{
    bool *is_removed = context;
    uint8_t protocol = 0;

    if (message->nlmsg_type == RTM_DELROUTE)
        protocol = ((const struct rtmsg *)mnl_nlmsg_get_payload(message))->rtm_protocol;
    else if (message->nlmsg_type == RTM_DELRULE)
        netlink_attribute(message, sizeof(struct fib_rule_hdr), FRA_PROTOCOL, &protocol,
                          sizeof protocol);
    *is_removed |= protocol == PROTOCOL;
}

bool routing_watch_saw_removal(struct netlink *watch)
{
    bool is_removed = false;

    return netlink_drain(watch, on_change, &is_removed) < 0 || is_removed;
}
