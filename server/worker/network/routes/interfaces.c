#include "server/worker/network/routes/interfaces.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"

enum {
    LOOPBACK = 1, /* Index of the loopback interface in every namespace. */
};

/* ---- addresses */

/* If IFA_LOCAL is present, IFA_ADDRESS is the peer's address. */
static void on_address(void *context, const struct nlmsghdr *message)
{
    const struct ifaddrmsg *header = mnl_nlmsg_get_payload(message);
    struct interface_addresses *all = context;
    struct interface_address found = {.address.is_ipv6 = header->ifa_family == AF_INET6,
                                      .prefix = header->ifa_prefixlen,
                                      .device = (int)header->ifa_index};
    size_t len = cidr_len(&found.address);

    if (!netlink_attribute(message, sizeof *header, IFA_LOCAL, found.address.bytes, len) &&
        !netlink_attribute(message, sizeof *header, IFA_ADDRESS, found.address.bytes, len))
        return;
    found.address.prefix = (uint8_t)(8 * len);
    all->list = mem_grow(all->list, all->count, sizeof found);
    all->list[all->count++] = found;
}

int interface_addresses_read(struct netlink *netlink, struct interface_addresses *out)
{
    const struct ifaddrmsg all = {.ifa_family = AF_UNSPEC};

    *out = (struct interface_addresses){0};
    netlink_begin(netlink, RTM_GETADDR, NLM_F_DUMP, &all, sizeof all);
    return err_up(netlink_request(netlink, on_address, out));
}

void interface_addresses_free(struct interface_addresses addresses)
{
    free(addresses.list);
}

const struct interface_address *interface_address_find(const struct interface_addresses *addresses,
                                                       const struct cidr *address)
{
    for (size_t i = 0; i < addresses->count; i++)
        if (cidr_covers(&addresses->list[i].address, address))
            return &addresses->list[i];
    return NULL;
}

static int change_address(struct netlink *netlink, int device, uint16_t type, uint16_t flags,
                          const struct cidr *address)
{
    const struct ifaddrmsg header = {.ifa_family = address->is_ipv6 ? AF_INET6 : AF_INET,
                                     .ifa_prefixlen = address->prefix,
                                     .ifa_flags = IFA_F_NODAD,
                                     .ifa_index = (uint32_t)device};
    struct nlmsghdr *message = netlink_begin(netlink, type, flags, &header, sizeof header);

    mnl_attr_put(message, IFA_LOCAL, cidr_len(address), address->bytes);
    if (!address->is_ipv6 && address->prefix < 31) {
        uint32_t own;

        memcpy(&own, address->bytes, sizeof own);
        mnl_attr_put_u32(message, IFA_BROADCAST, own | htonl(UINT32_MAX >> address->prefix));
    }
    return err_up(netlink_request(netlink, NULL, NULL));
}

int interface_address_add(struct netlink *netlink, int device, const struct cidr *address)
{
    int r = change_address(netlink, device, RTM_NEWADDR, NLM_F_CREATE | NLM_F_EXCL, address);

    return r == -EEXIST ? 0 : err_up(r);
}

int loopback_add(struct netlink *netlink, const struct cidr *address)
{
    return err_up(interface_address_add(netlink, LOOPBACK, address));
}

/* A host without IPv6 returns EOPNOTSUPP or ENXIO. */
int loopback_remove(struct netlink *netlink, const struct cidr *address)
{
    int r = change_address(netlink, LOOPBACK, RTM_DELADDR, 0, address);

    return r == -EADDRNOTAVAIL || r == -EOPNOTSUPP || r == -ENXIO ? 0 : err_up(r);
}

/* ---- the segment */

static void on_interface(void *context, const struct nlmsghdr *message)
{
    const struct ifinfomsg *header = mnl_nlmsg_get_payload(message);
    struct segment *segment = context;

    netlink_attribute(message, sizeof *header, IFLA_MTU, &segment->mtu, sizeof segment->mtu);
    if ((header->ifi_flags & (IFF_BROADCAST | IFF_NOARP)) != IFF_BROADCAST)
        segment->prefix = 0; /* A next hop is meaningless on a tunnel or the loopback. */
}

static struct cidr link_local_of(const struct interface_addresses *addresses, int device)
{
    static const struct cidr link = {.is_ipv6 = true, .prefix = 10, .bytes = {0xfe, 0x80}};

    for (size_t i = 0; i < addresses->count; i++)
        if (addresses->list[i].device == device && cidr_covers(&link, &addresses->list[i].address))
            return addresses->list[i].address;
    return (struct cidr){0};
}

int segment_read(struct netlink *netlink, const struct interface_addresses *addresses,
                 const struct cidr *address, struct segment *out)
{
    const struct interface_address *own = interface_address_find(addresses, address);
    const struct ifinfomsg header = {.ifi_index = own ? own->device : 0};
    struct segment segment = {.device = header.ifi_index};
    int r = 0;

    if (own) {
        segment.prefix = address->is_ipv6 ? 0 : own->prefix;
        segment.link_local = link_local_of(addresses, own->device);
        netlink_begin(netlink, RTM_GETLINK, 0, &header, sizeof header);
        r = netlink_request(netlink, on_interface, &segment);
    }
    if (r == 0)
        *out = segment;
    return err_up(r);
}

/* ---- interfaces */

int interface_create(struct netlink *netlink, const char *name, const char *kind)
{
    const struct ifinfomsg header = {0};
    struct nlmsghdr *message =
        netlink_begin(netlink, RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, &header, sizeof header);
    struct nlattr *info;

    mnl_attr_put_strz(message, IFLA_IFNAME, name);
    info = mnl_attr_nest_start(message, IFLA_LINKINFO);
    mnl_attr_put_strz(message, IFLA_INFO_KIND, kind);
    mnl_attr_nest_end(message, info);
    return err_up(netlink_request(netlink, NULL, NULL));
}

int interface_set_up(struct netlink *netlink, int device, uint32_t mtu)
{
    const struct ifinfomsg header = {
        .ifi_index = device, .ifi_flags = IFF_UP, .ifi_change = IFF_UP};
    struct nlmsghdr *message = netlink_begin(netlink, RTM_SETLINK, 0, &header, sizeof header);

    if (mtu)
        mnl_attr_put_u32(message, IFLA_MTU, mtu);
    return err_up(netlink_request(netlink, NULL, NULL));
}

int interface_remove(struct netlink *netlink, const char *name)
{
    const struct ifinfomsg header = {0};
    int r;

    mnl_attr_put_strz(netlink_begin(netlink, RTM_DELLINK, 0, &header, sizeof header), IFLA_IFNAME,
                      name);
    r = netlink_request(netlink, NULL, NULL);
    return r == -ENODEV ? 0 : err_up(r);
}

static void on_link_kind(void *out_is_bridge, const struct nlmsghdr *message)
{
    const struct nlattr *kind = netlink_find_in(
        netlink_find(message, sizeof(struct ifinfomsg), IFLA_LINKINFO), IFLA_INFO_KIND);

    *(bool *)out_is_bridge = kind && strcmp(mnl_attr_get_str(kind), "bridge") == 0;
}

bool interface_is_bridge(struct netlink *netlink, int device)
{
    const struct ifinfomsg header = {.ifi_index = device};
    bool is_bridge = false;

    netlink_begin(netlink, RTM_GETLINK, 0, &header, sizeof header);
    return netlink_request(netlink, on_link_kind, &is_bridge) == 0 && is_bridge;
}
