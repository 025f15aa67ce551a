#include "server/worker/network/public/ipv6.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <net/route.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/network/cidr.h"
#include "server/worker/network/ip_forwarding.h"
#include "server/worker/network/network_namespace.h"
#include "server/worker/network/public/sysctl.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

enum {
    RA_UNLESS_FORWARDING = 1, /* Values of accept_ra. */
    RA_ALWAYS = 2,
};

static const char conf[] = "ipv6/conf";

bool ipv6_is_supported(void)
{
    return access("/proc/sys/net/ipv6", F_OK) == 0;
}

bool ipv6_is_enabled(void)
{
    return sysctl_is(conf, "all", "disable_ipv6", 0);
}

int ipv6_ignore_router_adverts(void)
{
    int r = sysctl_set(conf, "default", "accept_ra", 0);

    return err_up(r < 0 ? r : sysctl_set(conf, "default", "accept_redirects", 0));
}

/* Add an address unless it exists. Uses netlink, because an address added with ioctl() is not
 * usable immediately. */
static int add_address(unsigned device, const char *address, uint8_t prefix)
{
    struct {
        struct nlmsghdr header;
        struct ifaddrmsg message;
        struct rtattr attribute;
        struct in6_addr address;
    } request = {
        .header = {.nlmsg_len = sizeof request,
                   .nlmsg_type = RTM_NEWADDR,
                   .nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK | NLM_F_CREATE | NLM_F_EXCL},
        .message = {AF_INET6, prefix, IFA_F_NODAD, RT_SCOPE_UNIVERSE, device},
        .attribute = {RTA_LENGTH(sizeof request.address), IFA_LOCAL},
    };
    struct {
        struct nlmsghdr header;
        struct nlmsgerr result;
    } response;
    scope(file_close) int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);

    inet_pton(AF_INET6, address, &request.address);
    if (fd < 0 || send(fd, &request, sizeof request, 0) < 0 ||
        recv(fd, &response, sizeof response, 0) < 0)
        return err_new(-errno);
    return response.result.error < 0 && response.result.error != -EEXIST
               ? err_new(response.result.error)
               : 0;
}

/* ---- task configuration */

static int add_default_route(unsigned device, const char *gateway)
{
    scope(file_close) int fd = socket(AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct in6_rtmsg route = {.rtmsg_flags = RTF_UP | RTF_GATEWAY, .rtmsg_ifindex = (int)device};

    inet_pton(AF_INET6, gateway, &route.rtmsg_gateway);
    return fd < 0 || ioctl(fd, SIOCADDRT, &route) < 0 ? err_new(-errno) : 0;
}

static int configure(void *context)
{
    const uint32_t *ipv4 = context;
    unsigned device = if_nametoindex("eth0");
    char text[CIDR_TEXT_BYTES];
    int r = add_address(device, ipv6_of_task(*ipv4, text), IPV6_PLACE_PREFIX);

    if (r == 0)
        r = add_default_route(device, ipv6_of_task(worker_net_bridge_address(*ipv4), text));
    return err_up(r);
}

int ipv6_configure_task(const char *namespace_path, State__NetworkInterface *interface)
{
    char text[CIDR_TEXT_BYTES];
    uint32_t ipv4;
    int r = ipv4_parse(interface->address, &ipv4) ? netns_run(namespace_path, configure, &ipv4)
                                                  : err_new(-EINVAL);

    if (r == 0)
        interface->ipv6_address = mem_string(ipv6_of_task(ipv4, text));
    return err_up(r);
}

/* ---- host configuration */

/* Enabling forwarding makes the kernel drop routes from router advertisements and ignore new ones,
 * except on interfaces that always accept them. "default" is one of the entries, and covers
 * interfaces created later. */
static int keep_accepting_router_adverts(void)
{
    scope(directory_close) DIR *dir = opendir("/proc/sys/net/ipv6/conf");
    int r = dir ? 0 : err_new(-errno);

    for (const char *entry; r == 0 && (entry = directory_read(dir, &r));)
        if (sysctl_is(conf, entry, "accept_ra", RA_UNLESS_FORWARDING) &&
            sysctl_is(conf, entry, "forwarding", 0))
            r = sysctl_set(conf, entry, "accept_ra", RA_ALWAYS);
    return err_up(r);
}

static int enable_forwarding(void)
{
    int r = sysctl_is(conf, "all", "forwarding", 0) ? keep_accepting_router_adverts() : 0;

    return err_up(r < 0 ? r : ip_forwarding_enable(true));
}

/* To forward a packet, the bridge sends neighbour solicitations from a link-local address. The one
 * that the kernel generates is unusable for a second or two, so add a fixed one. */
static int enable_on_bridge(const struct worker_net *net, unsigned device)
{
    char gateway[CIDR_TEXT_BYTES];
    int r = sysctl_set(conf, net->name, "accept_ra", 0);

    if (r == 0)
        r = enable_forwarding();
    if (r == 0)
        r = sysctl_set(conf, net->name, "disable_ipv6", 0);
    if (r == 0)
        r = add_address(device, "fe80::1", 64);
    if (r == 0)
        r = add_address(device, ipv6_of_task(net->subnet + 1, gateway), IPV6_PLACE_PREFIX);
    return err_up(r);
}

int ipv6_set_enabled(const struct worker_net *net, bool on)
{
    unsigned device = on && ipv6_is_enabled() ? if_nametoindex(net->name) : 0;

    return err_up(device ? enable_on_bridge(net, device)
                         : sysctl_set(conf, net->name, "disable_ipv6", 1));
}
