#include "server/worker/network/network_veth.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_ether.h>
#include <linux/rtnetlink.h>
#include <linux/veth.h>
#include <net/if.h>
#include <string.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/clock.h"
#include "server/worker/network/ip_forwarding.h"
#include "server/worker/network/network_namespace.h"
#include "server/worker/network/public/sysctl.h"
#include "server/worker/network/routes/interfaces.h"
#include "storage/files/file.h"

/* NetworkManager and others ignore interfaces whose names start with "veth". */
#define HOST_NAME "vethcais%d"
#define TASK_NAME "eth0"

enum { CARRIER_TIMEOUT_MS = 5000, CARRIER_POLL_US = 1000 };

struct link_state {
    int peer; /* The index of the other end, in that end's namespace. */
    bool is_running;
    uint8_t mac[ETH_ALEN];
};

struct veth {
    const struct worker_net *net;
    uint32_t address;
    struct link_state task_end;
};

static void on_link(void *context, const struct nlmsghdr *message)
{
    const struct ifinfomsg *header = mnl_nlmsg_get_payload(message);
    struct link_state *state = context;

    state->is_running = header->ifi_flags & IFF_RUNNING;
    state->peer = header->ifi_index; /* Old kernels omit IFLA_LINK if it is the same. */
    netlink_attribute(message, sizeof *header, IFLA_LINK, &state->peer, sizeof state->peer);
    netlink_attribute(message, sizeof *header, IFLA_ADDRESS, state->mac, sizeof state->mac);
}

static int read_link(struct netlink *netlink, int device, struct link_state *out)
{
    const struct ifinfomsg header = {.ifi_index = device};

    netlink_begin(netlink, RTM_GETLINK, 0, &header, sizeof header);
    return err_up(netlink_request(netlink, on_link, out));
}

/* The kernel activates a link in the background, and drops its packets until then. */
static int wait_until_running(struct netlink *netlink, int device)
{
    const uint64_t deadline_ms = clock_steady_ms() + CARRIER_TIMEOUT_MS;

    for (;;) {
        const bool is_late = clock_steady_ms() >= deadline_ms;
        struct link_state state = {0};
        int r = read_link(netlink, device, &state);

        if (r < 0 || state.is_running)
            return err_up(r);
        if (is_late)
            return err_new(-ENETDOWN);
        usleep(CARRIER_POLL_US);
    }
}

/* Give an interface an address in the worker's subnet, and bring it up. */
static int bring_up(struct netlink *netlink, int device, uint32_t address)
{
    const struct cidr own = cidr_of_tasks(address, WORKER_NET_PREFIX, false);
    int r = interface_address_add(netlink, device, &own);

    return err_up(r < 0 ? r : interface_set_up(netlink, device, 0));
}

/* ---- the host's side */

/* Without a MAC address of its own, a bridge would change it whenever the lowest port's does. */
static int create_bridge(struct netlink *host, const struct worker_net *net)
{
    const struct ifinfomsg header = {0};
    struct nlmsghdr *message =
        netlink_begin(host, RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, &header, sizeof header);
    const uint32_t gateway = htonl(net->subnet + 1);
    uint8_t mac[ETH_ALEN] = {0x02, 0xca}; /* Locally administered. */
    struct nlattr *info;
    int r;

    memcpy(mac + 2, &gateway, sizeof gateway);
    mnl_attr_put_strz(message, IFLA_IFNAME, net->name);
    mnl_attr_put(message, IFLA_ADDRESS, sizeof mac, mac);
    info = mnl_attr_nest_start(message, IFLA_LINKINFO);
    mnl_attr_put_strz(message, IFLA_INFO_KIND, "bridge");
    mnl_attr_nest_end(message, info);
    r = netlink_request(host, NULL, NULL);
    return r == -EEXIST ? 0 : err_up(r);
}

/* Every step is idempotent, because tasks start concurrently and may be killed in between. */
static int prepare_bridge(struct netlink *host, const struct worker_net *net, int *out_device)
{
    int r = create_bridge(host, net);

    if (r < 0)
        return err_up(r);
    *out_device = (int)if_nametoindex(net->name);
    r = *out_device ? sysctl_set("ipv6/conf", net->name, "accept_ra", 0) : err_new(-errno);
    if (r == 0) /* Ports may be published on loopback addresses. */
        r = sysctl_set("ipv4/conf", net->name, "route_localnet", 1);
    if (r == 0)
        r = ip_forwarding_enable(false);
    return err_up(r < 0 ? r : bring_up(host, *out_device, net->subnet + 1));
}

static int create_pair(struct netlink *host, int bridge, int netns_fd)
{
    const struct ifinfomsg header = {.ifi_flags = IFF_UP, .ifi_change = IFF_UP};
    struct nlmsghdr *message =
        netlink_begin(host, RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, &header, sizeof header);
    struct nlattr *info, *data, *peer;

    mnl_attr_put_strz(message, IFLA_IFNAME, HOST_NAME);
    mnl_attr_put_u32(message, IFLA_MASTER, (uint32_t)bridge);
    info = mnl_attr_nest_start(message, IFLA_LINKINFO);
    mnl_attr_put_strz(message, IFLA_INFO_KIND, "veth");
    data = mnl_attr_nest_start(message, IFLA_INFO_DATA);
    peer = mnl_attr_nest_start(message, VETH_INFO_PEER);
    mnl_nlmsg_put_extra_header(message, sizeof(struct ifinfomsg));
    mnl_attr_put_strz(message, IFLA_IFNAME, TASK_NAME);
    mnl_attr_put_u32(message, IFLA_NET_NS_FD, (uint32_t)netns_fd);
    mnl_attr_nest_end(message, peer);
    mnl_attr_nest_end(message, data);
    mnl_attr_nest_end(message, info);
    return err_up(netlink_request(host, NULL, NULL));
}

/* Hairpin mode is needed where bridged packets pass through the packet filter (br_netfilter): a
 * container that connects to its own published port gets its packets back through the same port. */
static int configure_port(struct netlink *host, int port)
{
    const struct ifinfomsg header = {.ifi_family = AF_BRIDGE, .ifi_index = port};
    struct nlmsghdr *message = netlink_begin(host, RTM_SETLINK, 0, &header, sizeof header);
    struct nlattr *info = mnl_attr_nest_start(message, IFLA_PROTINFO);
    char name[IF_NAMESIZE];
    int r;

    mnl_attr_put_u8(message, IFLA_BRPORT_MODE, BRIDGE_MODE_HAIRPIN);
    mnl_attr_nest_end(message, info);
    r = netlink_request(host, NULL, NULL);
    if (r == 0 && !if_indextoname((unsigned)port, name))
        r = err_new(-errno);
    return err_up(r < 0 ? r : sysctl_set("ipv6/conf", name, "accept_ra", 0));
}

/* ---- the task's side */

static int add_default_route(struct netlink *netlink, uint32_t gateway)
{
    const struct rtmsg header = {.rtm_family = AF_INET,
                                 .rtm_table = RT_TABLE_MAIN,
                                 .rtm_protocol = RTPROT_BOOT,
                                 .rtm_type = RTN_UNICAST};

    mnl_attr_put_u32(netlink_begin(netlink, RTM_NEWROUTE, NLM_F_CREATE, &header, sizeof header),
                     RTA_GATEWAY, htonl(gateway));
    return err_up(netlink_request(netlink, NULL, NULL));
}

/* Runs in the task's namespace. `arp_notify` updates the neighbours that know the address from an
 * earlier task. */
static int configure_task_end(void *context)
{
    struct veth *veth = context;
    scope(netlink_close) struct netlink *netlink = NULL;
    const int device = (int)if_nametoindex(TASK_NAME);
    int r = device ? netlink_open(NETLINK_ROUTE, &netlink) : err_new(-errno);

    if (r == 0)
        r = sysctl_set("ipv6/conf", TASK_NAME, "accept_dad", 0);
    if (r == 0)
        r = sysctl_set("ipv4/conf", TASK_NAME, "arp_notify", 1);
    if (r == 0)
        r = bring_up(netlink, device, veth->address);
    if (r == 0)
        r = add_default_route(netlink, veth->net->subnet + 1);
    if (r == 0)
        r = wait_until_running(netlink, device);
    return err_up(r < 0 ? r : read_link(netlink, device, &veth->task_end));
}

int veth_connect(const struct worker_net *net, const char *netns_path, uint32_t address,
                 char **out_mac)
{
    scope(netlink_close) struct netlink *host = NULL;
    scope(file_close) int netns_fd = -1;
    struct veth veth = {.net = net, .address = address};
    const uint8_t *mac = veth.task_end.mac;
    int bridge = 0, r = netns_open(netns_path, &netns_fd);

    if (r == 0)
        r = netlink_open(NETLINK_ROUTE, &host);
    if (r == 0)
        r = prepare_bridge(host, net, &bridge);
    if (r == 0)
        r = create_pair(host, bridge, netns_fd);
    if (r == 0)
        r = netns_run_in(netns_fd, configure_task_end, &veth);
    if (r == 0)
        r = configure_port(host, veth.task_end.peer);
    if (r == 0)
        r = wait_until_running(host, veth.task_end.peer);
    if (r == 0)
        *out_mac = mem_format("%02x:%02x:%02x:%02x:%02x:%02x", mac[0], mac[1], mac[2], mac[3],
                              mac[4], mac[5]);
    return err_up(r);
}
