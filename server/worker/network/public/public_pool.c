#include "server/worker/network/public/public_pool.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <net/route.h>
#include <netinet/if_ether.h>
#include <netpacket/packet.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>

#include "server/base/crc32c.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/balancing/node_addresses.h"
#include "server/worker/network/public/sysctl.h"
#include "storage/files/file.h"

/* ---- choosing an address (in network byte order) */

static in_addr_t ipv4_in(const struct sockaddr *address)
{
    struct sockaddr_in in = {0};

    if (address && address->sa_family == AF_INET)
        memcpy(&in, address, sizeof in);
    return in.sin_addr.s_addr;
}

static bool is_taken(const char *address, const struct public_records *others,
                     const struct ifaddrs *own)
{
    in_addr_t numeric = inet_addr(address);

    for (size_t i = 0; i < others->count; i++)
        if (!strcmp(others->list[i]->address, address))
            return true;
    for (; own; own = own->ifa_next)
        if (ipv4_in(own->ifa_addr) == numeric)
            return true;
    return false;
}

/* Return the name of the ARP-capable interface whose subnet contains the address, or NULL. The
 * result points into `own`. */
static const char *device_towards(const char *address, const struct ifaddrs *own)
{
    in_addr_t numeric = inet_addr(address);

    for (; own; own = own->ifa_next)
        if ((own->ifa_flags & (IFF_BROADCAST | IFF_NOARP)) == IFF_BROADCAST &&
            ipv4_in(own->ifa_addr) &&
            ((ipv4_in(own->ifa_addr) ^ numeric) & ipv4_in(own->ifa_netmask)) == 0)
            return own->ifa_name;
    return NULL;
}

/* A segment may carry subnets in which the host has no address; then assume the worker's segment.
 * This is harmless for a pool that is routed to the host, since nobody sends ARP requests for
 * it. */
static char *device_of(const char *address, const char *worker_address, const struct ifaddrs *own)
{
    const char *label = device_towards(address, own);

    if (!label)
        label = device_towards(worker_address, own);
    return label ? mem_format("%.*s", (int)strcspn(label, ":"), label) : mem_string("");
}

/* The search starts at a hash of the task id, so that addresses are not reused soon. */
int pool_choose(const char *pool, const char *worker_address, const struct public_records *others,
                Supervise__Public *public)
{
    uint32_t count = node_addresses_count(pool);
    uint32_t first = crc32c(0, public->task_id, strlen(public->task_id)) / 2;
    struct ifaddrs *own;

    if (getifaddrs(&own) < 0)
        return err_new(-errno);
    for (uint32_t i = 0; i < count && !public->pooled; i++) {
        char address[NODE_ADDRESS_CHARS + 1];

        if (!node_address_at(pool, first + i, address) || is_taken(address, others, own))
            continue;
        public->address = mem_string(address);
        public->device = device_of(address, worker_address, own);
        public->pooled = true;
    }
    freeifaddrs(own);
    return public->pooled ? 0 : POOL_EXHAUSTED;
}

/* ---- routes and proxy ARP */

static void set_address(struct sockaddr *out, const char *address)
{
    const struct sockaddr_in in = {.sin_family = AF_INET, .sin_addr = {inet_addr(address)}};

    memcpy(out, &in, sizeof in);
}

static int socket_ioctl(unsigned long request, void *argument)
{
    scope(file_close) int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

    return fd < 0 || ioctl(fd, request, argument) < 0 ? -errno : 0;
}

/* The kernel answers proxy ARP only for addresses that it routes to another interface. */
static int change_route(unsigned long request, const struct worker_net *net, const char *address)
{
    struct rtentry route = {.rt_flags = RTF_UP | RTF_HOST, .rt_dev = (char *)net->name};

    set_address(&route.rt_dst, address);
    return socket_ioctl(request, &route);
}

static int change_proxy(unsigned long request, const Supervise__Public *public)
{
    struct arpreq entry = {.arp_flags = ATF_PUBL | ATF_PERM};

    set_address(&entry.arp_pa, public->address);
    snprintf(entry.arp_dev, sizeof entry.arp_dev, "%s", public->device);
    return socket_ioctl(request, &entry);
}

int pool_claim(const struct worker_net *net, const Supervise__Public *public)
{
    int r = change_route(SIOCADDRT, net, public->address);

    if (r < 0 && r != -EEXIST)
        return err_new(r);
    if (!*public->device)
        return 0;
    r = change_proxy(SIOCSARP, public);
    if (r < 0)
        return err_new(r);
    /* By default the kernel delays proxy ARP replies by up to 0.8 s. */
    return err_up(sysctl_set("ipv4/neigh", public->device, "proxy_delay", 0));
}

/* An ARP announcement (RFC 5227) is a request in which the address is both sender and target. */
int pool_announce(const Supervise__Public *public)
{
    struct sockaddr_ll all = {
        .sll_family = AF_PACKET, .sll_protocol = htons(ETH_P_ARP), .sll_halen = ETH_ALEN};
    struct ether_arp arp = {.ea_hdr = {htons(ARPHRD_ETHER), htons(ETH_P_IP), ETH_ALEN,
                                       sizeof(in_addr_t), htons(ARPOP_REQUEST)}};
    in_addr_t address = inet_addr(public->address);
    scope(file_close) int fd = -1;
    struct ifreq device = {0};

    if (!*public->device)
        return 0;
    snprintf(device.ifr_name, sizeof device.ifr_name, "%s", public->device);
    fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0 || ioctl(fd, SIOCGIFHWADDR, &device) < 0)
        return err_new(-errno);
    memcpy(arp.arp_sha, device.ifr_hwaddr.sa_data, ETH_ALEN);
    memcpy(arp.arp_spa, &address, sizeof address);
    memcpy(arp.arp_tpa, &address, sizeof address);
    memset(all.sll_addr, 0xff, ETH_ALEN);
    all.sll_ifindex = (int)if_nametoindex(public->device);
    if (sendto(fd, &arp, sizeof arp, 0, (const struct sockaddr *)&all, sizeof all) < 0)
        return err_new(-errno);
    return 0;
}

static bool is_removed(int r)
{
    return r == 0 || r == -ENOENT || r == -ESRCH || r == -ENODEV;
}

int pool_withdraw(const struct worker_net *net, const Supervise__Public *public)
{
    int r = *public->device ? change_proxy(SIOCDARP, public) : 0;

    if (is_removed(r))
        r = change_route(SIOCDELRT, net, public->address);
    return is_removed(r) ? 0 : err_new(r);
}
