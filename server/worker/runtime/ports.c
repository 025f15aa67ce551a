#include "server/worker/runtime/ports.h"

#include <arpa/inet.h>
#include <linux/inet_diag.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/system/tcp_listeners.h"
#include "server/worker/network/routes/netlink.h"
#include "storage/files/file.h"

enum { ADDRESS_BYTES = 16 };

static bool build_address(const char *text, uint32_t port, struct sockaddr_storage *out,
                          socklen_t *out_len)
{
    struct sockaddr_in *v4 = (struct sockaddr_in *)out;
    struct sockaddr_in6 *v6 = (struct sockaddr_in6 *)out;

    *out = (struct sockaddr_storage){0};
    if (inet_pton(AF_INET, text, &v4->sin_addr) == 1) {
        v4->sin_family = AF_INET;
        v4->sin_port = htons((uint16_t)port);
        *out_len = sizeof *v4;
        return true;
    }
    v6->sin6_family = AF_INET6;
    v6->sin6_port = htons((uint16_t)port);
    *out_len = sizeof *v6;
    return inet_pton(AF_INET6, text, &v6->sin6_addr) == 1;
}

bool port_is_free(const char *address, uint32_t port, bool udp)
{
    struct sockaddr_storage at;
    socklen_t len;
    scope(file_close) int fd = -1;
    int yes = 1;

    if (port > UINT16_MAX || !build_address(address, port, &at, &len))
        return false;
    fd = socket(at.ss_family, (udp ? SOCK_DGRAM : SOCK_STREAM) | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    if (!udp) /* Bind despite connections in TIME_WAIT, as servers do. */
        setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    return bind(fd, (struct sockaddr *)&at, len) == 0 && (udp || listen(fd, 1) == 0);
}

int port_choose(struct rng *rng, const char *address, bool udp,
                bool (*is_taken)(const void *context, uint32_t port), const void *context,
                uint32_t *out)
{
    const uint32_t count = PORT_DYNAMIC_LAST - PORT_DYNAMIC_FIRST + 1;
    uint32_t first = (uint32_t)rng_below(rng, count);

    for (uint32_t i = 0; i < count; i++) {
        uint32_t port = PORT_DYNAMIC_FIRST + (first + i) % count;

        if (is_taken(context, port) || !port_is_free(address, port, udp))
            continue;
        *out = port;
        return 0;
    }
    return PORT_NONE_FREE;
}

/* ---- listeners */

struct listeners {
    struct tcp_listener *list;
    size_t count;
};

static const uint8_t mapped[12] = {[10] = 0xff, [11] = 0xff};

static bool parse_address(const char *text, uint8_t out[ADDRESS_BYTES])
{
    memcpy(out, mapped, sizeof mapped);
    return inet_pton(AF_INET, text, out + sizeof mapped) == 1 ||
           inet_pton(AF_INET6, text, out) == 1;
}

static void add_listener(void *all, const struct nlmsghdr *message)
{
    const struct inet_diag_msg *socket = mnl_nlmsg_get_payload(message);
    struct tcp_listener listener = {0};
    size_t prefix;

    if (mnl_nlmsg_get_payload_len(message) < sizeof *socket)
        return;
    prefix = socket->idiag_family == AF_INET ? sizeof mapped : 0;
    memcpy(listener.address.s6_addr, mapped, prefix);
    memcpy(listener.address.s6_addr + prefix, socket->id.idiag_src, ADDRESS_BYTES - prefix);
    listener.port = ntohs(socket->id.idiag_sport);
    buffer_append(all, &listener, sizeof listener);
}

static bool query_family(struct netlink *netlink, uint8_t family, struct buffer *out)
{
    struct inet_diag_req_v2 request = {
        .sdiag_family = family, .sdiag_protocol = IPPROTO_TCP, .idiag_states = 1 << TCP_LISTEN};

    netlink_begin(netlink, SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, &request, sizeof request);
    return netlink_request(netlink, add_listener, out) == 0;
}

/* For /proc the kernel walks its whole hash table of connections, which takes milliseconds even if
 * that is empty. sock_diag(7) does not, but sees only our own network, and a kernel may lack it. */
static bool query_own_network(struct listeners *out)
{
    scope(netlink_close) struct netlink *netlink = NULL;
    struct buffer all = {0};

    if (netlink_open(NETLINK_SOCK_DIAG, &netlink) < 0 || !query_family(netlink, AF_INET, &all) ||
        !query_family(netlink, AF_INET6, &all)) {
        buffer_fini(&all);
        return false;
    }
    *out = (struct listeners){.list = (void *)all.base, .count = all.len / sizeof *out->list};
    return true;
}

struct listeners *listeners_read(pid_t pid)
{
    struct listeners *listeners = mem_new(struct listeners);

    if (pid != getpid() || !query_own_network(listeners))
        listeners->count = tcp_listeners_read(pid, &listeners->list);
    return listeners;
}

void listeners_free(struct listeners *listeners)
{
    if (!listeners)
        return;
    free(listeners->list);
    free(listeners);
}

/* Return whether the address is 0.0.0.0 or "::", which by default accepts IPv4 too. */
static bool is_any(const uint8_t address[ADDRESS_BYTES])
{
    static const uint8_t none[ADDRESS_BYTES];

    return !memcmp(address, none, ADDRESS_BYTES) ||
           (!memcmp(address, mapped, sizeof mapped) && !memcmp(address + 12, none, 4));
}

bool listeners_reach(const struct listeners *listeners, const char *address, uint32_t port)
{
    uint8_t wanted[ADDRESS_BYTES];

    if (address && !parse_address(address, wanted))
        return false;
    for (size_t i = 0; i < listeners->count; i++) {
        const struct tcp_listener *at = &listeners->list[i];

        if ((port == PORT_ANY || at->port == port) &&
            (!address || is_any(at->address.s6_addr) ||
             !memcmp(at->address.s6_addr, wanted, ADDRESS_BYTES)))
            return true;
    }
    return false;
}
