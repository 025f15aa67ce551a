/*
 * Resets connections through sock_diag(7), and parses address blocks.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <limits.h>
#include <linux/inet_diag.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <string.h>

#include "proto/base/bytes.h"
#include "proto/base/err.h"
#include "proto/base/number.h"
#include "server/worker/impair/packets/packets.h"
#include "server/worker/network/network_namespace.h"
#include "server/worker/network/routes/netlink.h"
#include "storage/files/file.h"

enum {
    LIVE_STATES =
        1 << TCP_ESTABLISHED | 1 << TCP_CLOSE_WAIT | 1 << TCP_FIN_WAIT1 | 1 << TCP_FIN_WAIT2,
};

/* One end of a connection. */
struct endpoint {
    uint8_t family;
    const uint8_t *address;
    uint16_t port;
};

struct sweep {
    const struct packets_rule *rules;
    size_t rule_count;
    struct buffer listeners, connections; /* Arrays of struct inet_diag_msg. */
    size_t reset_count;
};

bool packets_block_parse(const char *text, struct packets_block *out)
{
    size_t len = strcspn(text, "/");
    struct packets_block block = {.family = memchr(text, ':', len) ? AF_INET6 : AF_INET};
    uint32_t max_prefix = block.family == AF_INET ? 32 : 128, prefix = max_prefix;
    char address[INET6_ADDRSTRLEN] = "";

    if (len >= sizeof address ||
        inet_pton(block.family, memcpy(address, text, len), block.address) != 1)
        return false;
    if (text[len] && !number_parse_u32(text + len + 1, 0, max_prefix, &prefix))
        return false;
    block.prefix = (uint8_t)prefix;
    *out = block;
    return true;
}

/* ---- selecting connections */

/* An IPv6 socket may carry an IPv4 connection. */
static struct endpoint endpoint_of(uint8_t family, const uint32_t address[4], uint16_t port)
{
    bool is_mapped = family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(address);

    return (struct endpoint){is_mapped ? AF_INET : family,
                             (const uint8_t *)&address[is_mapped ? 3 : 0], ntohs(port)};
}

static size_t address_len(struct endpoint endpoint)
{
    return endpoint.family == AF_INET ? sizeof(struct in_addr) : sizeof(struct in6_addr);
}

static bool endpoint_matches(struct endpoint endpoint, const struct packets_block *block,
                             struct packets_ports ports)
{
    if (block->family != AF_UNSPEC && block->family != endpoint.family)
        return false;
    for (size_t bit = 0; bit < block->prefix && bit < CHAR_BIT * address_len(endpoint); bit++)
        if ((endpoint.address[bit / CHAR_BIT] ^ block->address[bit / CHAR_BIT]) &
            0x80 >> bit % CHAR_BIT)
            return false;
    return ports.last == 0 || (ports.first <= endpoint.port && endpoint.port <= ports.last);
}

static bool have_same_address(struct endpoint a, struct endpoint b)
{
    return a.family == b.family && memcmp(a.address, b.address, address_len(a)) == 0;
}

/* The kernel does not report which side connected. It was the peer if something is listening at the
 * local end. */
static bool has_listener(const struct sweep *sweep, struct endpoint own)
{
    const struct inet_diag_msg *listeners = (const void *)sweep->listeners.base;

    for (size_t i = 0; i < sweep->listeners.len / sizeof *listeners; i++) {
        const struct inet_diag_sockid *id = &listeners[i].id;
        struct endpoint listener =
            endpoint_of(listeners[i].idiag_family, id->idiag_src, id->idiag_sport);

        if (listener.port == own.port &&
            (memcmp(listener.address, &in6addr_any, address_len(listener)) == 0 ||
             have_same_address(listener, own)))
            return true;
    }
    return false;
}

/* A lab's tasks reach other addresses in 127.0.0.0/8 through their interface
 * (network_namespace.h). */
static bool is_on_loopback(struct endpoint own, struct endpoint peer)
{
    return have_same_address(own, peer) ||
           (own.family == AF_INET && own.address[0] == IN_LOOPBACKNET);
}

static bool should_reset(const struct sweep *sweep, const struct inet_diag_msg *socket)
{
    struct endpoint own =
        endpoint_of(socket->idiag_family, socket->id.idiag_src, socket->id.idiag_sport);
    struct endpoint peer =
        endpoint_of(socket->idiag_family, socket->id.idiag_dst, socket->id.idiag_dport);
    enum packets_caller caller = has_listener(sweep, own) ? PACKETS_PEER_CALLS : PACKETS_WE_CALL;

    for (size_t i = 0; i < sweep->rule_count; i++) {
        const struct packets_match *match = &sweep->rules[i].match;

        if ((!match->protocol || match->protocol == IPPROTO_TCP) &&
            (match->caller == PACKETS_EITHER_CALLS || match->caller == caller) &&
            (match->with_loopback || !is_on_loopback(own, peer)) &&
            endpoint_matches(own, &match->own, match->own_ports) &&
            endpoint_matches(peer, &match->peer, match->peer_ports))
            return !packets_effect_is_none(&sweep->rules[i].effect);
    }
    return false;
}

/* ---- the kernel */

static void collect_socket(void *context, const struct nlmsghdr *message)
{
    struct sweep *sweep = context;
    const struct inet_diag_msg *socket = mnl_nlmsg_get_payload(message);

    if (mnl_nlmsg_get_payload_len(message) >= sizeof *socket)
        buffer_append(socket->idiag_state == TCP_LISTEN ? &sweep->listeners : &sweep->connections,
                      socket, sizeof *socket);
}

static int list_sockets(struct netlink *netlink, uint8_t family, struct sweep *sweep)
{
    struct inet_diag_req_v2 request = {.sdiag_family = family,
                                       .sdiag_protocol = IPPROTO_TCP,
                                       .idiag_states = LIVE_STATES | 1 << TCP_LISTEN};

    netlink_begin(netlink, SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, &request, sizeof request);
    return err_up(netlink_request(netlink, collect_socket, sweep));
}

/* The request carries the socket's cookie, so it cannot hit another socket. A socket without an
 * inode has no owning program, yet or any more, and old kernels refuse to destroy some of those. */
static int destroy(struct netlink *netlink, const struct inet_diag_msg *socket, struct sweep *sweep)
{
    struct inet_diag_req_v2 request = {
        .sdiag_family = socket->idiag_family, .sdiag_protocol = IPPROTO_TCP, .id = socket->id};
    int r;

    netlink_begin(netlink, SOCK_DESTROY, 0, &request, sizeof request);
    r = netlink_request(netlink, NULL, NULL);
    sweep->reset_count += r == 0;
    return r == -ENOENT || r == -ESTALE || socket->idiag_inode == 0 ? 0 : err_up(r);
}

static int run_sweep(void *context)
{
    struct sweep *sweep = context;
    scope(netlink_close) struct netlink *netlink = NULL;
    const struct inet_diag_msg *sockets;
    int r = netlink_open(NETLINK_SOCK_DIAG, &netlink);

    if (r == 0)
        r = list_sockets(netlink, AF_INET, sweep);
    if (r == 0)
        r = list_sockets(netlink, AF_INET6, sweep);
    sockets = (const void *)sweep->connections.base;
    for (size_t i = 0; i < sweep->connections.len / sizeof *sockets && r == 0; i++)
        if (should_reset(sweep, &sockets[i]))
            r = destroy(netlink, &sockets[i], sweep);
    return err_up(r);
}

int packets_reset(const char *netns_path, const struct packets_rule *rules, size_t rule_count,
                  size_t *count)
{
    struct sweep sweep = {.rules = rules, .rule_count = rule_count};
    scope(file_close) int fd = -1;
    int r = netns_open(netns_path, &fd);

    if (r == 0)
        r = netns_run_in(fd, run_sweep, &sweep);
    *count += sweep.reset_count;
    buffer_fini(&sweep.listeners);
    buffer_fini(&sweep.connections);
    return err_up(r);
}
