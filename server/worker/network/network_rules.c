#include "server/worker/network/network_rules.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "server/base/number.h"
#include "server/base/text.h"
#include "server/model/network/cidr.h"
#include "server/worker/network/network_namespace.h"

/* A lab's clients have loopback addresses, to which a task could not reply. For the task's host
 * ports, such a source crosses the bridge as 245.x.y.z, and gets its 127 back in the task's
 * namespace. 127.0.0.1 is masqueraded, as in Docker, because programs trust it. */
#define DISGUISED "245.0.0.0/8"
#define DISGUISE  "ip saddr & 0.255.255.255 | 245.0.0.0"
#define RESTORE   "ip saddr & 0.255.255.255 | 127.0.0.0"

/* %1$s is the name of both bridge and table, %2$s the subnet, %3$s the gateway. An existing table
 * is replaced in the same transaction. "cais*" matches the bridges of all workers here. */
static const char table[] =
    "table ip %1$s\n"
    "delete table ip %1$s\n"
    "table ip %1$s {\n"
    "  map tcp_ports { type ipv4_addr . inet_service : ipv4_addr . inet_service; }\n"
    "  map udp_ports { type ipv4_addr . inet_service : ipv4_addr . inet_service; }\n"
    "  map name_server { type ipv4_addr : ipv4_addr; }\n"
    "  map lent_ports { type ipv4_addr . inet_proto . inet_service : ipv4_addr . inet_service; }\n"
    "  map pool_to_task { type ipv4_addr : ipv4_addr; }\n"
    "  map task_to_pool { type ipv4_addr : ipv4_addr; }\n"
    "  set own_addresses { type ipv4_addr; }\n"
    "  set machine_callers { type ipv4_addr; }\n"
    "  set unprivileged { type ipv4_addr; }\n"
    "  set lab_host_ports { type ipv4_addr . inet_proto . inet_service; }\n"
    "  set kept_from { type ipv4_addr . inet_service; }\n"
    "  set listeners { type ipv4_addr . inet_service; }\n"
    "  set listeners_anywhere { type inet_service; }\n"
    "  set udp_listeners { type ipv4_addr . inet_service; }\n"
    "  set udp_listeners_anywhere { type inet_service; }\n"
    "  set peer_subnets { type ipv4_addr; }\n"
    "  set peer_addresses { type ipv4_addr; }\n"
    "  chain published {\n"
    "    dnat ip to ip daddr . tcp dport map @tcp_ports\n"
    "    dnat ip to ip daddr . udp dport map @udp_ports\n"
    "    dnat to ip daddr map @pool_to_task\n"
    "  }\n"
    "  chain lent {\n"
    "    meta l4proto { tcp, udp } dnat ip to ip daddr . meta l4proto . th dport map @lent_ports\n"
    "  }\n"
    "  chain lent_if_unheard {\n"
    "    goto lent\n"
    "  }\n"
    "  chain nat_arriving {\n"
    "    type nat hook prerouting priority -100\n"
    "    jump published\n"
    "    jump lent_if_unheard\n"
    "    iifname \"%1$s\" meta l4proto { tcp, udp } th dport 53 dnat to ip daddr map @name_server\n"
    "  }\n"
    /* A DNS server on a loopback address may answer only local clients, so these requests are made
     * to look local. A lab's listener sees the task's address. */
    "  chain nat_to_machine {\n"
    "    type nat hook input priority 100\n"
    "    iifname \"%1$s\" ip daddr 127.0.0.0/8 ct status dnat snat to 127.0.0.1\n"
    "  }\n"
    "  chain nat_local {\n"
    "    type nat hook output priority -100\n"
    "    jump published\n"
    "    jump lent\n"
    "  }\n"
    /* Other workers' machines see awsvpc tasks with their own addresses, and everything else with
     * this machine's. */
    "  chain nat_to_peer {\n"
    "    ip saddr @own_addresses accept\n"
    "    snat to %3$s\n"
    "  }\n"
    /* The source address is replaced where the reply would not pass through this machine again:
     * from a loopback address to a task, and between neighbours on the bridge. */
    "  chain nat_leaving {\n"
    "    type nat hook postrouting priority 100\n"
    "    ip saddr 127.0.0.2-127.255.255.255 ct status dnat"
    " ip daddr . meta l4proto . th dport @lab_host_ports snat to " DISGUISE "\n"
    "    oifname \"%1$s\" ip saddr 127.0.0.0/8 masquerade\n"
    "    oifname \"cais*\" ct status dnat snat to ip saddr map @task_to_pool\n"
    "    oifname \"%1$s\" ip saddr %2$s ct status dnat masquerade\n"
    "    ip saddr %2$s ip daddr & 255.255.252.0 @peer_subnets goto nat_to_peer\n"
    "    ip saddr %2$s oifname \"wg%1$s\" goto nat_to_peer\n"
    "    ip saddr @own_addresses ip daddr @peer_addresses accept\n"
    "    oifname != \"cais*\" snat to ip saddr map @task_to_pool\n"
    "    oifname != \"cais*\" ip saddr %2$s masquerade\n"
    "  }\n"
    /* Loopback addresses are routed on the bridge (network_bridge.c). 127.0.0.0/16 is a task's own
     * loopback network and never valid here. A lab's workers publish ports on the other addresses:
     * packets for a published port pass, and to_machine rejects the rest. */
    "  chain arriving {\n"
    "    type filter hook prerouting priority -300\n"
    "    iifname \"%1$s\" ip saddr != %2$s drop\n"
    "    iifname \"%1$s\" ip daddr 127.0.0.0/16 drop\n"
    "  }\n"
    "  chain to_machine {\n"
    "    type filter hook input priority 0\n"
    "    iifname != \"%1$s\" accept\n"
    "    ct state established,related accept\n"
    "    ip daddr . tcp dport @listeners accept\n"
    "    tcp dport @listeners_anywhere accept\n"
    "    ip daddr . udp dport @udp_listeners accept\n"
    "    udp dport @udp_listeners_anywhere accept\n"
    "    ip daddr 127.0.0.0/8 ct status ! dnat reject\n"
    "    meta l4proto icmp accept\n"
    "    meta l4proto { tcp, udp } th dport 53 accept\n"
    "    ip daddr . tcp dport @kept_from reject\n"
    "    ip saddr @machine_callers ip daddr %3$s accept\n"
    "    reject\n"
    "  }\n"
    "  chain through_machine {\n"
    "    type filter hook forward priority 0\n"
    /* Tasks announce segments for an MTU of 1,500, and ICMP may not reach their peers. */
    "    tcp flags & (syn | rst) == syn iifname \"%1$s\" tcp option maxseg size set rt mtu\n"
    "    tcp flags & (syn | rst) == syn oifname \"%1$s\" tcp option maxseg size set rt mtu\n"
    "    iifname \"%1$s\" ip daddr 169.254.0.0/16 meta l4proto { tcp, udp } th dport != 53 reject\n"
    "    iifname \"%1$s\" ip daddr . tcp dport @kept_from reject\n"
    "    " RULES_NFS_AS_ROOT " ip saddr @unprivileged reject\n"
    /* A connection opened before its peer was known was masqueraded, and would appear to come from
     * the machine. */
    "    ip saddr @own_addresses ip daddr & 255.255.252.0 @peer_subnets"
    " ct status & (snat | seen-reply) == snat reject\n"
    "    oifname != \"%1$s\" accept\n"
    "    ip saddr " DISGUISED " drop\n"
    "    iifname \"%1$s\" accept\n"
    "    ct state established,related accept\n"
    "    ct status dnat accept\n"
    "    ip daddr @own_addresses accept\n"
    "    reject\n"
    "  }\n"
    "}\n";

static void write_binding(const char *bridge, const State__Binding *binding, const char *to,
                          struct buffer *out)
{
    for (uint32_t i = 0; i < (binding->count ? binding->count : 1); i++)
        buffer_append_format(out, "add element ip %s %s_ports { %s . %u : %s . %u }\n", bridge,
                             binding->udp ? "udp" : "tcp", binding->address, binding->host_port + i,
                             to, binding->container_port + i);
}

/* A lab's workers share a machine, whose user also expects the port at 127.0.0.1. */
static void write_host_binding(const char *bridge, const State__Binding *binding, const char *to,
                               struct buffer *out)
{
    State__Binding local = *binding;

    write_binding(bridge, binding, to, out);
    if (!netns_is_beyond_loopback(binding->address))
        return;
    local.address = "127.0.0.1";
    write_binding(bridge, &local, to, out);
    buffer_append_format(out, "add element ip %s lab_host_ports { %s . %s . %u }\n", bridge, to,
                         binding->udp ? "udp" : "tcp", binding->container_port);
}

static void write_container(const char *bridge, const Supervise__ContainerNetwork *container,
                            struct buffer *out)
{
    if (!container->interface) /* The mode is `none`, or the container has no address yet. */
        return;
    for (size_t i = 0; i < container->n_bindings; i++)
        write_binding(bridge, container->bindings[i], container->interface->address, out);
}

static void write_network(const char *bridge, const Supervise__Network *network, struct buffer *out)
{
    const State__NetworkInterface *shared = network->interface;

    for (size_t i = 0; network->calls_machine && i < network->n_containers; i++)
        if (network->containers[i]->interface)
            buffer_append_format(out, "add element ip %s machine_callers { %s }\n", bridge,
                                 network->containers[i]->interface->address);
    if (shared)
        buffer_append_format(out, "add element ip %s own_addresses { %s }\n", bridge,
                             shared->address);
    for (size_t i = 0; i < network->n_containers; i++) {
        const Supervise__ContainerNetwork *container = network->containers[i];

        if (network->is_unprivileged && container->interface)
            buffer_append_format(out, "add element ip %s unprivileged { %s }\n", bridge,
                                 container->interface->address);
        if (!shared)
            write_container(bridge, container, out);
        for (size_t j = 0; shared && j < container->n_host_bindings; j++)
            write_host_binding(bridge, container->host_bindings[j], shared->address, out);
    }
}

void rules_write_table(const struct worker_net *net, struct buffer *out)
{
    struct in_addr first = {htonl(net->subnet)};
    char address[INET_ADDRSTRLEN], subnet[INET_ADDRSTRLEN + sizeof "/22"];
    char gateway[CIDR_TEXT_BYTES];

    inet_ntop(AF_INET, &first, address, sizeof address);
    snprintf(subnet, sizeof subnet, "%s/%d", address, WORKER_NET_PREFIX);
    buffer_append_format(out, table, net->name, subnet, ipv4_print(net->subnet + 1, gateway));
}

void rules_write_flush(const struct worker_net *net, struct buffer *out)
{
    buffer_append_format(out,
                         "flush map ip %1$s tcp_ports\n"
                         "flush map ip %1$s udp_ports\n"
                         "flush map ip %1$s name_server\n"
                         "flush map ip %1$s lent_ports\n"
                         "flush map ip %1$s pool_to_task\n"
                         "flush map ip %1$s task_to_pool\n"
                         "flush set ip %1$s own_addresses\n"
                         "flush set ip %1$s machine_callers\n"
                         "flush set ip %1$s unprivileged\n"
                         "flush set ip %1$s lab_host_ports\n"
                         "flush set ip %1$s listeners\n"
                         "flush set ip %1$s listeners_anywhere\n"
                         "flush set ip %1$s udp_listeners\n"
                         "flush set ip %1$s udp_listeners_anywhere\n"
                         "flush set ip %1$s kept_from\n",
                         net->name);
}

/* The first command changes nothing, but fails if there is no table. */
void rules_write_sets(const struct worker_net *net, Supervise__Network *const *networks,
                      size_t count, struct buffer *out)
{
    buffer_append_format(out, "add set ip %s own_addresses { type ipv4_addr; }\n", net->name);
    for (size_t i = 0; i < count; i++)
        write_network(net->name, networks[i], out);
}

/* `socket` matches only if a host socket would receive the packet. It does not work for packets
 * that the machine itself sends. */
void rules_write_precedence(const struct worker_net *net, struct buffer *out)
{
    buffer_append_format(
        out, "insert rule ip %s lent_if_unheard socket transparent { 0, 1 } return\n", net->name);
}

static void write_lent(const char *bridge, const State__Binding *binding, const char *to,
                       struct buffer *out)
{
    for (uint32_t i = 0; i < (binding->count ? binding->count : 1); i++)
        buffer_append_format(out, "add element ip %s lent_ports { %s . %s . %u : %s . %u }\n",
                             bridge, binding->address, binding->udp ? "udp" : "tcp",
                             binding->host_port + i, to, binding->container_port + i);
}

void rules_write_public(const struct worker_net *net, const Supervise__Public *public,
                        const char *task_address, struct buffer *out)
{
    if (public->pooled)
        buffer_append_format(out,
                             "add element ip %1$s pool_to_task { %2$s : %3$s }\n"
                             "add element ip %1$s task_to_pool { %3$s : %2$s }\n",
                             net->name, public->address, task_address);
    for (size_t i = 0; i < public->n_containers; i++)
        for (size_t j = 0; j < public->containers[i]->n_bindings; j++)
            write_lent(net->name, public->containers[i]->bindings[j], task_address, out);
}

void rules_write_dns_server(const struct worker_net *net, const char *server, struct buffer *out)
{
    struct in_addr bridge = {htonl(net->subnet + 1)};
    char address[INET_ADDRSTRLEN];

    buffer_append_format(out, "add element ip %s name_server { %s : %s }\n", net->name,
                         inet_ntop(AF_INET, &bridge, address, sizeof address), server);
}

/* Host names are skipped: resolving them could take long while other processes wait for the
 * rules. A manager on this machine may listen at the gateway too. */
static void write_blocked(const struct worker_net *net, const char *text, struct buffer *out)
{
    static const char format[] = "add element ip %s kept_from { %s . %lu }\n";
    const char *colon = strrchr(text, ':');
    char host[INET_ADDRSTRLEN], gateway[CIDR_TEXT_BYTES];
    struct in_addr address;
    uint64_t port;

    if (!colon || !number_parse(colon + 1, 1, UINT16_MAX, &port))
        return;
    buffer_append_format(out, format, net->name, ipv4_print(net->subnet + 1, gateway), port);
    if (colon - text >= INET_ADDRSTRLEN)
        return;
    snprintf(host, sizeof host, "%.*s", (int)(colon - text), text);
    if (inet_pton(AF_INET, host, &address) == 1)
        buffer_append_format(out, format, net->name, host, port);
}

void rules_write_blocked(const struct worker_net *net, const Supervise__Apis *apis,
                         struct buffer *out)
{
    for (size_t i = 0; i < apis->n_addresses; i++)
        write_blocked(net, apis->addresses[i], out);
}

static void write_listener(const char *bridge, const char *line, struct buffer *out)
{
    bool is_udp = text_starts_with(line, "udp ");
    const char *set = is_udp ? "udp_listeners" : "listeners";
    char host[INET_ADDRSTRLEN], port[sizeof "65535"];
    uint32_t address;

    line += is_udp ? strlen("udp ") : 0;
    if (sscanf(line, "%15[0-9.]:%5[0-9]", host, port) != 2 || !ipv4_parse(host, &address))
        return;
    if (address == INADDR_ANY)
        buffer_append_format(out, "add element ip %s %s_anywhere { %s }\n", bridge, set, port);
    else
        buffer_append_format(out, "add element ip %s %s { %s . %s }\n", bridge, set, host, port);
}

void rules_write_listeners(const struct worker_net *net, const char *list, struct buffer *out)
{
    for (const char *end; (end = strchr(list, '\n')); list = end + 1)
        write_listener(net->name, list, out);
}

/* These rules must be inside the namespace: neighbours on the bridge reach the container without
 * passing through the host's rules. */
static const char loopback_rules[] =
    "table ip cais {\n"
    "  chain loopback {\n"
    "    type filter hook prerouting priority -150\n" /* Connection tracking runs at -200. */
    "    iifname != \"lo\" ip daddr 127.0.0.0/8 drop\n"
    "    iifname != \"lo\" ip saddr 127.0.0.0/8 ct state != { established, related } drop\n"
    "  }\n"
    "  chain lab_clients {\n"
    "    type nat hook input priority 100\n"
    "    ip saddr " DISGUISED " snat to " RESTORE "\n"
    "  }\n"
    "}\n";

void rules_write_netns(bool short_loopback, struct buffer *out)
{
    if (short_loopback)
        buffer_append_text(out, loopback_rules);
    buffer_append_format(out,
                         "table ip cais {\n"
                         "  chain metadata {\n"
                         "    type nat hook output priority -100\n"
                         "    ip daddr %1$s tcp dport 80 dnat to %1$s:%2$d\n"
                         "    ip daddr %1$s tcp dport %3$d dnat to %1$s:%4$d\n"
                         "  }\n"
                         "}\n",
                         NETNS_METADATA_ADDRESS, NETNS_METADATA_PORT, NETNS_API_VISIBLE_PORT,
                         NETNS_API_PORT);
}

/* Configuration files name the address of Docker's DNS server. */
void rules_write_netns_dns(uint32_t gateway, struct buffer *out)
{
    char text[CIDR_TEXT_BYTES];
    const char *const addresses[] = {ipv4_print(gateway, text), "127.0.0.11"};

    for (size_t i = 0; i < sizeof addresses / sizeof *addresses; i++)
        buffer_append_format(
            out,
            "add rule ip cais metadata ip daddr %1$s udp dport 53 dnat to %2$s:%3$d\n"
            "add rule ip cais metadata ip daddr %1$s tcp dport 53 dnat to %2$s:%3$d\n",
            addresses[i], NETNS_METADATA_ADDRESS, NETNS_DNS_PORT);
}

void rules_write_removal(const struct worker_net *net, struct buffer *out)
{
    buffer_append_format(out, "table ip %1$s\ndelete table ip %1$s\n", net->name);
}
