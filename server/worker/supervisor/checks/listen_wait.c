#include "server/worker/supervisor/checks/listen_wait.h"

#include <arpa/inet.h>
#include <linux/inet_diag.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/param.h>

#include "proto/base/err.h"
#include "proto/base/mem.h"
#include "server/worker/network/network_namespace.h"
#include "server/worker/network/routes/netlink.h"

enum {
    POLL_MS = 50,
    /* With a declared port, while other tasks serve: giving up early would fail requests. */
    LONG_WAIT_MS = 60000,
    SHORT_WAIT_MS = 10000,
    OTHER_PORTS_MS = 2000, /* From the first declared port that listens. */
};

struct listen_wait {
    const Supervise__Spec *spec;
    struct netlink *netlink; /* In the task's namespace. NULL: only the timeout ends the wait. */
    uint64_t timeout_ms, deadline_ms, due_ms;
};

/* The TCP ports on which other tasks can connect. */
struct ports {
    bool any;
    uint8_t bits[(UINT16_MAX + 1) / NBBY];
};

static bool is_reachable(const struct inet_diag_msg *listener)
{
    struct in6_addr address;
    in_addr_t ipv4;

    memcpy(&address, listener->id.idiag_src, sizeof address);
    if (listener->idiag_family == AF_INET6 && !IN6_IS_ADDR_V4MAPPED(&address))
        return IN6_IS_ADDR_UNSPECIFIED(&address);
    ipv4 = listener->id.idiag_src[listener->idiag_family == AF_INET6 ? 3 : 0];
    return ntohl(ipv4) >> IN_CLASSA_NSHIFT != IN_LOOPBACKNET &&
           ipv4 != inet_addr(NETNS_METADATA_ADDRESS);
}

static void add_port(void *context, const struct nlmsghdr *message)
{
    const struct inet_diag_msg *listener = mnl_nlmsg_get_payload(message);
    struct ports *ports = context;
    uint16_t port = ntohs(listener->id.idiag_sport);

    if (!is_reachable(listener))
        return;
    ports->any = true;
    ports->bits[port / NBBY] |= (uint8_t)(1 << port % NBBY);
}

static void read_ports(struct netlink *netlink, uint8_t family, struct ports *out)
{
    const struct inet_diag_req_v2 request = {
        .sdiag_family = family, .sdiag_protocol = IPPROTO_TCP, .idiag_states = 1 << TCP_LISTEN};

    netlink_begin(netlink, SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, &request, sizeof request);
    (void)netlink_request(netlink, add_port, out);
}

/* Count the single TCP port mappings: those in `ports`, or all if that is NULL. */
static size_t count_declared(const Supervise__Spec *spec, const struct ports *ports)
{
    size_t count = 0;

    for (size_t i = 0; i < spec->n_containers; i++) {
        const Ecs__ContainerDefinition *container = spec->containers[i]->definition;

        for (size_t j = 0; j < container->n_port_mappings; j++) {
            const Ecs__PortMapping *mapping = container->port_mappings[j];
            uint16_t port = (uint16_t)mapping->container_port;
            bool is_udp =
                mapping->has_protocol && mapping->protocol == ECS__TRANSPORT_PROTOCOL__VALUE__udp;

            if (port != 0 && !is_udp && (!ports || isset(ports->bits, port)))
                count++;
        }
    }
    return count;
}

/* Return how much longer to wait at most, given what listens now. */
static uint64_t remaining_ms(const struct listen_wait *wait)
{
    struct ports ports = {0};
    size_t listening;

    if (wait->netlink) {
        read_ports(wait->netlink, AF_INET, &ports);
        read_ports(wait->netlink, AF_INET6, &ports);
    }
    listening = count_declared(wait->spec, &ports);
    if (ports.any && listening == count_declared(wait->spec, NULL))
        return 0;
    return listening > 0 ? OTHER_PORTS_MS : wait->timeout_ms;
}

bool listen_wait_is_over(struct listen_wait *wait, uint64_t now_ms, uint64_t *next_ms)
{
    if (now_ms >= wait->due_ms) {
        uint64_t until_ms = now_ms + remaining_ms(wait);

        wait->deadline_ms = MIN(wait->deadline_ms, until_ms);
        wait->due_ms = now_ms + POLL_MS;
    }
    if (now_ms >= wait->deadline_ms)
        return true;
    *next_ms = MIN(*next_ms, wait->due_ms);
    return false;
}

static uint64_t timeout_of(const Supervise__Spec *spec)
{
    if (!*spec->runtime || !spec->assignment || !spec->assignment->virtual_address)
        return 0;
    for (size_t i = 0; i < spec->n_containers; i++)
        if (spec->containers[i]->essential && spec->containers[i]->health_check)
            return 0;
    if (count_declared(spec, NULL) > 0)
        return spec->assignment->virtual_address_served ? LONG_WAIT_MS : SHORT_WAIT_MS;
    return spec->assignment->virtual_address_served ? SHORT_WAIT_MS : 0;
}

static int open_netlink(void *out)
{
    return err_up(netlink_open(NETLINK_SOCK_DIAG, out));
}

struct listen_wait *listen_wait_open(const Supervise__Spec *spec, const Supervise__Network *network)
{
    struct listen_wait wait = {
        .spec = spec, .timeout_ms = timeout_of(spec), .deadline_ms = UINT64_MAX};

    if (wait.timeout_ms == 0)
        return NULL;
    for (size_t i = 0; i < network->n_containers && !wait.netlink; i++)
        (void)netns_run(network->containers[i]->namespace_path, open_netlink, &wait.netlink);
    return mem_copy(&wait, sizeof wait);
}

void listen_wait_close(struct listen_wait *wait)
{
    if (wait)
        netlink_close(wait->netlink);
    free(wait);
}
