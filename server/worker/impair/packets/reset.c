/*
 * Resets connections through sock_diag(7), and parses address blocks.
 */
#include <arpa/inet.h>
#include <limits.h>
#include <string.h>

#include "server/base/bytes.h"
#include "server/base/err.h"
#include "server/base/number.h"
#include "server/worker/impair/packets/packets.h"
#include "server/worker/network/network_namespace.h"
#include "server/worker/network/network_sockets.h"
#include "storage/files/file.h"

/* One end of a connection. */
struct endpoint {
    uint8_t family;
    const uint8_t *address;
    uint16_t port;
};

struct sweep {
    const struct packets_rule *rules;
    size_t rule_count;
    struct buffer listeners, connections; /* Arrays of struct tcp_socket. */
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
    const struct tcp_socket *listeners = (const void *)sweep->listeners.base;

    for (size_t i = 0; i < sweep->listeners.len / sizeof *listeners; i++) {
        const struct inet_diag_sockid *id = &listeners[i].diag.id;
        struct endpoint listener =
            endpoint_of(listeners[i].diag.idiag_family, id->idiag_src, id->idiag_sport);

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

static int run_sweep(void *context)
{
    struct sweep *sweep = context;
    scope(netlink_close) struct netlink *netlink = NULL;
    const struct tcp_socket *sockets;
    int r = netlink_open(NETLINK_SOCK_DIAG, &netlink);

    if (r == 0)
        r = sockets_list(netlink, 1 << TCP_LISTEN, &sweep->listeners);
    if (r == 0)
        r = sockets_list(netlink, SOCKETS_LIVE, &sweep->connections);
    sockets = (const void *)sweep->connections.base;
    for (size_t i = 0; i < sweep->connections.len / sizeof *sockets && r == 0; i++)
        if (should_reset(sweep, &sockets[i].diag))
            r = socket_abort(netlink, &sockets[i], &sweep->reset_count);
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
