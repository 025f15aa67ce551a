#include "server/worker/network/routes/route_rules.h"

#include <linux/netfilter.h>

#include "server/base/mem.h"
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
    "  chain arriving {\n"
    "    type filter hook prerouting priority -310\n"
    "    iifname \"wg%1$s\" goto from_overlay\n"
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

void route_rules_write_table(const struct worker_net *net, const struct route_plan *plan,
                             struct buffer *out)
{
    scope(text_free) char *name = mem_format("inet %s-routes", net->name);
    char text[CIDR_TEXT_BYTES];

    route_rules_write_removal(net, out);
    write_chains(net, out);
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
