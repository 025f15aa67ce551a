#include "server/worker/network/public/ipv6_rules.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "server/model/network/cidr.h"
#include "server/worker/network/network_rules.h"
#include "server/worker/network/public/ipv6.h"

/* Cloud metadata endpoints, which serve the host's credentials. Each cloud has its own IPv6
 * address. */
#define CLOUD_METADATA                                                                             \
    "fd00:ec2::/32, fd20:ce::254, fd00:c1::a9fe:a9fe, fd00:a9fe:a9fe::1, fd00:42::42"

/* %1$s is the name of both bridge and table, %2$s/%3$d the subnet. */
static const char table[] =
    "table ip6 %1$s {\n"
    "  set kept_from { type ipv6_addr . inet_service; }\n"
    "  set listeners { type ipv6_addr . inet_service; }\n"
    "  set unprivileged { type ipv6_addr; }\n"
    "  chain nat_leaving {\n"
    "    type nat hook postrouting priority 100\n"
    "    ip6 saddr %2$s/%3$d ip6 daddr != { " VPC_IPV6_ADDRESSES ", fe80::/10, ff00::/8 }"
    " masquerade\n"
    "  }\n"
    /* Neighbour discovery needs the other two sources, which the kernel never forwards. */
    "  chain arriving {\n"
    "    type filter hook prerouting priority -300\n"
    "    iifname != \"%1$s\" accept\n"
    "    icmpv6 type { nd-router-advert, nd-redirect } drop\n"
    "    ip6 saddr != { %2$s/%3$d, fe80::/10, :: } drop\n"
    "  }\n"
    "  chain to_machine {\n"
    "    type filter hook input priority 0\n"
    "    iifname != \"%1$s\" accept\n"
    "    ct state established,related accept\n"
    "    ip6 daddr . tcp dport @listeners accept\n"
    "    meta l4proto ipv6-icmp accept\n"
    "    reject\n"
    "  }\n"
    "  chain through_machine {\n"
    "    type filter hook forward priority 0\n"
    "    tcp flags & (syn | rst) == syn oifname \"%1$s\" tcp option maxseg size set rt mtu\n"
    "    iifname != \"%1$s\" accept\n"
    "    tcp flags & (syn | rst) == syn tcp option maxseg size set rt mtu\n"
    "    ip6 daddr { " CLOUD_METADATA " } meta l4proto { tcp, udp } th dport != 53 reject\n"
    "    ip6 daddr . tcp dport @kept_from reject\n"
    "    " RULES_NFS_AS_ROOT " ip6 saddr @unprivileged reject\n"
    "  }\n"
    "}\n";

void ipv6_rules_write_table(const struct worker_net *net, struct buffer *out)
{
    char subnet[CIDR_TEXT_BYTES];

    ipv6_rules_write_removal(net, out);
    buffer_append_format(out, table, net->name, ipv6_of_task(net->subnet, subnet),
                         IPV6_PLACE_PREFIX);
}

/* Add a set element for an endpoint such as "[2001:db8::1]:4510". Skips non-IPv6 hosts. */
static void write_element(const char *bridge, const char *set, const char *text, struct buffer *out)
{
    char host[INET6_ADDRSTRLEN], port[sizeof "65535"];
    struct in6_addr address;

    if (sscanf(text, "[%45[^]]]:%5[0-9]", host, port) == 2 &&
        inet_pton(AF_INET6, host, &address) == 1)
        buffer_append_format(out, "add element ip6 %s %s { %s . %s }\n", bridge, set, host, port);
}

void ipv6_rules_write_sets(const struct worker_net *net, const Supervise__Apis *apis,
                           const char *listeners, struct buffer *out)
{
    buffer_append_format(out, "flush set ip6 %1$s kept_from\nflush set ip6 %1$s listeners\n",
                         net->name);
    for (size_t i = 0; apis && i < apis->n_addresses; i++)
        write_element(net->name, "kept_from", apis->addresses[i], out);
    for (const char *end; (end = strchr(listeners, '\n')); listeners = end + 1)
        write_element(net->name, "listeners", listeners, out);
}

void ipv6_rules_write_tasks(const struct worker_net *net, Supervise__Network *const *networks,
                            size_t count, struct buffer *out)
{
    buffer_append_format(out, "flush set ip6 %s unprivileged\n", net->name);
    for (size_t i = 0; i < count; i++)
        if (networks[i]->is_unprivileged && networks[i]->interface &&
            *networks[i]->interface->ipv6_address)
            buffer_append_format(out, "add element ip6 %s unprivileged { %s }\n", net->name,
                                 networks[i]->interface->ipv6_address);
}

void ipv6_rules_write_removal(const struct worker_net *net, struct buffer *out)
{
    buffer_append_format(out, "table ip6 %1$s\ndelete table ip6 %1$s\n", net->name);
}
