#include "server/worker/network/routes/route_rules.h"

#include <linux/netfilter.h>

#include "server/base/mem.h"
#include "server/machine_checks/probe.h"
#include "server/worker/network/nft.h"
#include "server/worker/network/routes/routing.h"

/* %1$s is the name of the bridge, %2$s and %3$s are the subnet in both families, %4$s and %5$s the
 * gateway, %6$#x is the mark. The sets hold network addresses that are matched with a mask, which
 * is faster than ranges. The chains `arriving` and `leaving` see addresses before NAT. */
static const char table[] =
    "table inet %1$s-routes {\n"
    "  set subnets { type ipv4_addr; }\n"
    "  set subnets6 { type ipv6_addr; }\n"
    "  set machines { type ipv4_addr; }\n"
    "  set own { type ipv4_addr; }\n"
    "  chain from_overlay {\n"
    "    ip daddr %2$s accept\n"
    "    ip6 daddr %3$s accept\n"
    "    ip daddr @own accept\n"
    "    drop\n"
    "  }\n"
    "  chain from_outside {\n"
    "    ip saddr %2$s drop\n"
    "    ip6 saddr %3$s drop\n"
    "  }\n"
    "  chain arriving {\n"
    "    type filter hook prerouting priority -310\n"
    "    iifname \"wg%1$s\" goto from_overlay\n"
    "    iifname != \"lo\" iifname != \"cais*\" iifname != \"wgcais*\" jump from_outside\n"
    "    ip saddr & 255.255.252.0 @subnets ip daddr %2$s drop\n"
    "    ip saddr & 255.255.252.0 @subnets ip daddr @own drop\n"
    "    ip saddr @machines ip daddr %2$s drop\n"
    "    ip6 saddr & ffff:ffff:ffff:ffff:ffff:ffff:ffff:fc00 @subnets6 ip6 daddr %3$s drop\n"
    "  }\n"
    "  chain choosing {\n"
    "    type filter hook prerouting priority 0\n"
    "    ct direction reply ct status dnat accept\n"
    "    ip saddr %2$s ip daddr @machines meta mark set meta mark | %6$#x\n"
    "  }\n"
    "  chain leaving {\n"
    "    type filter hook postrouting priority 0\n"
    "    oifname \"wg%1$s\" tcp flags & (syn | rst) == syn tcp option maxseg size set rt mtu\n"
    "    oifname \"wg%1$s\" accept\n"
    "    ip daddr & 255.255.252.0 @subnets ip saddr %2$s drop\n"
    "    ip daddr & 255.255.252.0 @subnets ip saddr @own drop\n"
    "    ip6 daddr & ffff:ffff:ffff:ffff:ffff:ffff:ffff:fc00 @subnets6 ip6 saddr %3$s drop\n"
    "    ct direction reply ct status dnat accept\n"
    "    ip daddr @machines ip saddr %2$s drop\n"
    "  }\n"
    "  chain to_gateway {\n"
    "    iifname \"lo\" accept\n"
    "    iifname \"cais*\" accept\n"
    "    ct state established,related accept\n"
    "    meta l4proto { icmp, ipv6-icmp } accept\n"
    "    reject\n"
    "  }\n"
    "  chain to_machine {\n"
    "    type filter hook input priority 0\n"
    "    ip daddr %4$s goto to_gateway\n"
    "    ip6 daddr %5$s goto to_gateway\n"
    "  }\n"
    "}\n";

/* Tasks' addresses are forged if they arrive outside the overlay, whatever their destination. */
static const char overlay_only[] =
    "add rule %1$s from_outside ip saddr & 255.255.252.0 @subnets drop\n"
    "add rule %1$s from_outside ip6 saddr & ffff:ffff:ffff:ffff:ffff:ffff:ffff:fc00 @subnets6 "
    "drop\n";

/* The rules for the ports of hosts. %1$s is the name of the bridge, %2$s the subnet, %3$s the
 * worker's address, %4$#x the mark, %5$u the overlay's port, %6$d PROBE_TTL. `partners` are
 * the hosts that have these rules too.
 *
 * In a connection's mark, the same bit confines it to the overlay. A connection that is older than
 * the rules moves there with its next packet. A datagram from a task's port may be a reply that
 * comes after connection tracking has forgotten the request. A probe can start a handshake outside
 * the overlay, but nobody can complete one. */
static const char port_rules[] =
    "table inet %1$s-routes {\n"
    "  set partners { type ipv4_addr; }\n"
    "  set partner_ports { type ipv4_addr . inet_service; flags interval; }\n"
    "  set own_ports { type inet_service; flags interval; }\n"
    "  chain from_partner {\n"
    "    iifname \"wg%1$s\" ct mark set ct mark | %4$#x\n"
    "    iifname \"wgcais*\" accept\n"
    "    udp dport %5$u accept\n"
    "    ct mark & %4$#x != 0 drop\n"
    "    ip ttl > 128 ip ttl <= %6$d tcp flags & (syn | ack) == syn accept\n"
    "    ip ttl > 128 ip ttl <= %6$d tcp flags & rst == rst accept\n"
    "    ct direction original ip daddr %3$s meta l4proto { tcp, udp } th dport @own_ports drop\n"
    "  }\n"
    "  chain to_partner {\n"
    "    ct direction original meta l4proto { tcp, udp } ip daddr . th dport @partner_ports"
    " ct mark set ct mark | %4$#x\n"
    "    ct mark & %4$#x != 0 meta mark set meta mark | %4$#x\n"
    "  }\n"
    "  chain partners_arriving {\n"
    "    type filter hook prerouting priority -160\n"
    "    ip saddr @partners goto from_partner\n"
    "  }\n"
    "  chain partners_of_tasks {\n"
    "    type filter hook prerouting priority 0\n"
    "    ip saddr %2$s ip daddr @partners goto to_partner\n"
    "  }\n"
    "  chain from_machine {\n"
    "    udp sport %5$u accept\n"
    "    ip ttl %6$d tcp flags & (syn | rst) != 0 accept\n"
    "    ip saddr %3$s udp sport @own_ports ct mark set ct mark | %4$#x\n"
    "    goto to_partner\n"
    "  }\n"
    "  chain partners_of_machine {\n"
    "    type route hook output priority -160\n"
    "    ip daddr @partners goto from_machine\n"
    "  }\n"
    "  chain partners_leaving {\n"
    "    type filter hook postrouting priority 0\n"
    "    ip daddr @partners oifname != \"wgcais*\" meta mark & %4$#x != 0 drop\n"
    "  }\n"
    "  chain as_machine {\n"
    "    type nat hook postrouting priority 99\n"
    "    oifname \"wg%1$s\" ip daddr @partners ip saddr != %2$s snat ip to %3$s\n"
    "  }\n"
    "}\n";

/* `table_name` includes the family, as in "ip cais7-203". */
static void write_element(const char *table_name, const char *set, const char *address,
                          struct buffer *out)
{
    buffer_append_format(out, "add element %s %s { %s }\n", table_name, set, address);
}

static void write_machine(const char *table_name, const char *set,
                          const struct machine_addresses *machine, struct buffer *out)
{
    char text[CIDR_TEXT_BYTES];

    for (size_t i = 0; i < machine->count; i++)
        write_element(table_name, set, ipv4_print(machine->list[i], text), out);
}

/* Bridge containers call partners with their machine's address, as they do without the overlay. */
static void write_bridged_source(const struct worker_net *net, const struct route_plan *plan,
                                 struct buffer *out)
{
    scope(buffer_fini) struct buffer partners = {0};
    char text[CIDR_TEXT_BYTES];

    buffer_append_format(out,
                         "add chain ip %1$s as_machine { type nat hook postrouting priority 99; }\n"
                         "flush chain ip %1$s as_machine\n",
                         net->name);
    for (size_t i = 0; i < plan->count; i++)
        if (peer_route_protects_ports(plan, &plan->list[i]))
            buffer_append_format(&partners, "%s, ",
                                 ipv4_print(plan->list[i].machine.list[0], text));
    if (partners.len > 0)
        buffer_append_format(out,
                             "add rule ip %1$s as_machine oifname \"wg%1$s\" ip daddr { %2$s}"
                             " ip saddr != @own_addresses snat to %3$s\n",
                             net->name, buffer_text(&partners),
                             ipv4_print(plan->machine.list[0], text));
}

void route_rules_write_peers(const struct worker_net *net, const struct route_plan *plan,
                             struct buffer *out)
{
    scope(text_free) char *name = mem_format("ip %s", net->name);
    char text[CIDR_TEXT_BYTES];

    buffer_append_format(out, "flush set %1$s peer_subnets\nflush set %1$s peer_addresses\n", name);
    for (const struct peer_route *peer_route = plan->list; peer_route < plan->list + plan->count;
         peer_route++) {
        write_element(name, "peer_subnets", ipv4_print(peer_route->peer->host->subnet, text), out);
        if (peer_route_keeps_sources(peer_route))
            write_machine(name, "peer_addresses", &peer_route->machine, out);
    }
    write_bridged_source(net, plan, out);
}

static void write_chains(const struct worker_net *net, struct buffer *out)
{
    const struct cidr subnet = cidr_of_tasks(net->subnet, WORKER_SUBNET_PREFIX, false);
    const struct cidr subnet6 = cidr_of_tasks(net->subnet, WORKER_SUBNET_PREFIX, true);
    char texts[4][CIDR_TEXT_BYTES];

    buffer_append_format(out, table, net->name, cidr_print(&subnet, texts[0]),
                         cidr_print(&subnet6, texts[1]), ipv4_print(net->subnet + 1, texts[2]),
                         ipv6_of_task(net->subnet + 1, texts[3]), ROUTING_MARK);
}

static void write_ports(const char *table_name, const char *set, const char *prefix,
                        const struct port_ranges *ports, struct buffer *out)
{
    buffer_append_format(out, "add element %s %s {", table_name, set);
    for (const struct port_range *range = ports->list; range < ports->list + ports->count;
         range++) {
        buffer_append_format(out, " %s%u", prefix, range->first);
        if (range->last > range->first)
            buffer_append_format(out, "-%u", range->last);
        buffer_append_text(out, ",");
    }
    buffer_append_text(out, " }\n");
}

static void write_partner(const char *table_name, const struct machine_addresses *machine,
                          struct buffer *out)
{
    char address[CIDR_TEXT_BYTES];
    scope(text_free) char *prefix = mem_format("%s . ", ipv4_print(machine->list[0], address));

    write_element(table_name, "partners", address, out);
    write_ports(table_name, "partner_ports", prefix, &machine->ports, out);
}

static void write_port_rules(const struct worker_net *net, const char *table_name, uint16_t port,
                             const struct route_plan *plan, struct buffer *out)
{
    const struct cidr subnet = cidr_of_tasks(net->subnet, WORKER_SUBNET_PREFIX, false);
    scope(buffer_fini) struct buffer partners = {0};
    char texts[2][CIDR_TEXT_BYTES];

    for (size_t i = 0; i < plan->count; i++)
        if (peer_route_protects_ports(plan, &plan->list[i]))
            write_partner(table_name, &plan->list[i].machine, &partners);
    if (partners.len == 0)
        return;
    buffer_append_format(out, port_rules, net->name, cidr_print(&subnet, texts[0]),
                         ipv4_print(plan->machine.list[0], texts[1]), ROUTING_MARK, port,
                         PROBE_TTL);
    write_ports(table_name, "own_ports", "", &plan->machine.ports, out);
    buffer_append(out, partners.base, partners.len);
}

static void write_redirects(const struct worker_net *net, const char *table_name,
                            const struct route_plan *plan, struct buffer *out)
{
    char texts[2][CIDR_TEXT_BYTES];

    if (plan->redirect_count > 0)
        buffer_append_format(out,
                             "add chain %s to_shared { type nat hook prerouting priority -100; }\n",
                             table_name);
    for (const struct redirect *each = plan->redirects;
         each < plan->redirects + plan->redirect_count; each++)
        buffer_append_format(
            out, "add rule %s to_shared iifname \"%s\" ip daddr %s %s dport %u-%u dnat ip to %s\n",
            table_name, net->name, ipv4_print(each->shared, texts[0]), each->is_udp ? "udp" : "tcp",
            each->ports.first, each->ports.last, ipv4_print(each->node, texts[1]));
}

void route_rules_write_table(const struct worker_net *net, uint16_t port,
                             const struct route_plan *plan, struct buffer *out)
{
    scope(text_free) char *name = mem_format("inet %s-routes", net->name);
    char text[CIDR_TEXT_BYTES];

    route_rules_write_removal(net, out);
    write_chains(net, out);
    if (plan->is_overlay_only)
        buffer_append_format(out, overlay_only, name);
    write_port_rules(net, name, port, plan, out);
    write_redirects(net, name, plan, out);
    write_machine(name, "own", &plan->machine, out);
    for (const struct peer_route *peer_route = plan->list; peer_route < plan->list + plan->count;
         peer_route++) {
        if (peer_route->is_manual ||
            (peer_route->kind != PEER_ROUTE_OVERLAY && peer_route->kind != PEER_ROUTE_BLOCKED))
            continue;
        write_element(name, "subnets", ipv4_print(peer_route->peer->host->subnet, text), out);
        write_element(name, "subnets6", ipv6_of_task(peer_route->peer->host->subnet, text), out);
        if (peer_route->kind == PEER_ROUTE_OVERLAY)
            write_machine(name, "machines", &peer_route->machine, out);
    }
}

void route_rules_write_removal(const struct worker_net *net, struct buffer *out)
{
    buffer_append_format(out, "table inet %1$s-routes\ndelete table inet %1$s-routes\n", net->name);
}

bool route_rules_exist(const char *bridge)
{
    scope(text_free) char *name = mem_format("%s-routes", bridge);

    return nft_has_table(NFPROTO_INET, name);
}
