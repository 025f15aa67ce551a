/*
 * The table of family bridge. It sees every frame that a task sends, and has no connection
 * tracking.
 *
 * A frame passes only if it has the addresses of the task at that port. A packet for a neighbour
 * gets the bridge's own MAC address as its destination, so that the host routes it through the
 * table of family inet. TCP segments that do not open a connection skip that, unless an ACL must
 * see them. The only broadcasts and multicasts that pass are ARP and neighbour discovery.
 */
#include <arpa/inet.h>
#include <netinet/ether.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/model/network/map_merge.h"
#include "server/worker/network/filter/filter_draft.h"

/* The hook sees the ports of all bridges on the machine. The most frequent frames are matched
 * first. */
static const char from_ports[] = "iifname . ether saddr . ip saddr @bound-ipv4 goto sent-ipv4\n"
                                 "iifname != @ports accept\n"
                                 "iifname . ether saddr . ip6 saddr @bound-ipv6 goto sent-ipv6\n"
                                 "iifname . ether saddr . arp saddr ip @bound-ipv4 "
                                 "iifname . arp saddr ether . arp saddr ip @bound-ipv4 accept\n"
                                 "drop\n";

/* nft 1.0.6 has no name for an advertisement's target address; @th,160,32 is its last 32 bits. */
static const char discovery[] =
    "icmpv6 type nd-neighbor-solicit accept\n"
    "icmpv6 type nd-neighbor-advert iifname . @th,160,32 @targets accept\n"
    "icmpv6 type nd-neighbor-advert drop\n"
    "ip6 saddr fe80::/10 drop\n";

/* All fragments of a packet must take the same path. */
static const char unicast_ipv4[] = "ip frag-off & 0x3fff == 0 " NOT_FIRST_SYN
                                   " ip saddr != @acl-ipv4 ip daddr != @acl-ipv4 accept\n";
static const char unicast_ipv6[] =
    "ip6 nexthdr tcp " NOT_FIRST_SYN " ip6 saddr != @acl-ipv6 ip6 daddr != @acl-ipv6 accept\n";

struct bridge_sets {
    Supervise__FilterSet *ports, *bound_ipv4, *bound_ipv6, *targets, *acl_ipv4, *acl_ipv6;
};

/* Compute the link-local address that Linux derives from a MAC address (RFC 4291, appendix A).
 * Return `out`. */
static const char *link_local(const char *mac, char out[INET6_ADDRSTRLEN])
{
    struct ether_addr parsed = {0};
    uint8_t address[16] = {0xfe, 0x80, [11] = 0xff, [12] = 0xfe};

    ether_aton_r(mac, &parsed);
    memcpy(address + 8, parsed.ether_addr_octet, 3);
    memcpy(address + 13, parsed.ether_addr_octet + 3, 3);
    address[8] ^= 0x02;
    return inet_ntop(AF_INET6, address, out, INET6_ADDRSTRLEN);
}

static void bind_addresses(const struct bridge_sets *sets, const struct endpoint *endpoint)
{
    const char *port = endpoint->port, *mac = endpoint->mac;
    char text[CIDR_TEXT_BYTES];

    filter_set_add(sets->ports, "\"%s\"", port);
    filter_set_add(sets->bound_ipv4, "\"%s\" . %s . %s", port, mac,
                   ipv4_print(endpoint->address, text));
    if (!endpoint->has_ipv6)
        return;
    filter_set_add(sets->bound_ipv6, "\"%s\" . %s . %s", port, mac,
                   ipv6_of_task(endpoint->address, text));
    filter_set_add(sets->bound_ipv6, "\"%s\" . %s . %s", port, mac, link_local(mac, text));
    filter_set_add(sets->targets, "\"%s\" . %#x", port, endpoint->address);
}

/* A subnet that is missing from the layout is treated as having an ACL that drops everything. */
static bool has_acl(const struct draft *draft, const struct endpoint *endpoint)
{
    const Network__Subnet *subnet;

    if (!endpoint->attachment)
        return false;
    subnet = layout_subnet(draft->layout, endpoint->attachment);
    return !subnet || subnet->acl;
}

static Supervise__FilterSet *add_set(struct draft *draft, const char *name, const char *type)
{
    return ruleset_add_set(draft->ruleset, FAMILY_BRIDGE, name, type);
}

static void add_sets(struct draft *draft)
{
    const struct bridge_sets sets = {
        .ports = add_set(draft, "ports", "type ifname"),
        .bound_ipv4 = add_set(draft, "bound-ipv4", "type ifname . ether_addr . ipv4_addr"),
        .bound_ipv6 = add_set(draft, "bound-ipv6", "type ifname . ether_addr . ipv6_addr"),
        .targets = add_set(draft, "targets", "typeof iifname . @th,160,32"),
        .acl_ipv4 = add_set(draft, "acl-ipv4", "type ipv4_addr"),
        .acl_ipv6 = add_set(draft, "acl-ipv6", "type ipv6_addr"),
    };

    sets.acl_ipv6->ipv6 = true;
    for (size_t i = 0; i < draft->endpoint_count; i++) {
        const struct endpoint *endpoint = &draft->endpoints[i];

        bind_addresses(&sets, endpoint);
        if (!has_acl(draft, endpoint))
            continue;
        filter_set_add_address(sets.acl_ipv4, endpoint->address);
        if (endpoint->has_ipv6)
            filter_set_add_address(sets.acl_ipv6, endpoint->address);
    }
}

static void add_sent(struct draft *draft, const char *name, const char *first, const char *shortcut)
{
    const char *mac = draft->input->bridge->mac;
    scope(buffer_fini) struct buffer rules = {0};

    buffer_append_format(&rules, "%smeta pkttype host accept\nmeta pkttype != other drop\n", first);
    if (mac)
        buffer_append_format(&rules, "%smeta pkttype set host ether daddr set %s\n", shortcut, mac);
    ruleset_add_chain(draft->ruleset, FAMILY_BRIDGE, name, "", buffer_text(&rules));
}

void draft_bridge_table(struct draft *draft)
{
    add_sets(draft);
    ruleset_add_chain(draft->ruleset, FAMILY_BRIDGE, "from-ports", "prerouting priority -200",
                      from_ports);
    add_sent(draft, "sent-ipv4", "", unicast_ipv4);
    add_sent(draft, "sent-ipv6", discovery, unicast_ipv6);
}
