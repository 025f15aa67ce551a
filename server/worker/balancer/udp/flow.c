/*
 * Forwards the datagrams of flows. Nothing is queued: a datagram that the kernel does not accept at
 * once is dropped.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <search.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/worker/balancer/source.h"
#include "server/worker/balancer/udp/plan.h"
#include "server/worker/balancer/udp/udp_relay_internal.h"
#include "storage/files/file.h"

enum { MAX_BATCH = 32 }; /* Datagrams read from one socket before other sockets are served. */

/* The PROXY protocol's header, version 2, for UDP over IPv4. */
struct proxy_header {
    uint8_t start[16];
    struct in_addr source, destination;
    in_port_t source_port, destination_port;
};

/* Space for the single control message of a port's datagrams. */
union pktinfo_space {
    struct cmsghdr header;
    uint8_t bytes[CMSG_SPACE(sizeof(struct in_pktinfo))];
};

static int compare_keys(const void *a, const void *b)
{
    const struct flow_key *one = a, *other = b;
    int order = memcmp(&one->client, &other->client, sizeof one->client);

    if (order == 0)
        order = memcmp(&one->local, &other->local, sizeof one->local);
    return order != 0 ? order : one->client_port - other->client_port;
}

static void mark_used(struct flow *flow)
{
    flow->used_ms = uv_now(flow->poll.loop);
    list_remove(&flow->link);
    list_append(&flow->port->flows, &flow->link);
}

/* ---- closing a flow */

static void on_flow_closed(uv_handle_t *poll)
{
    free(poll->data);
}

void udp_flow_close(struct flow *flow)
{
    tdelete(flow, &flow->port->flow_tree, compare_keys);
    list_remove(&flow->link);
    flow->port->flow_count--;
    flow->port->relay->flow_count--;
    uv_close((uv_handle_t *)&flow->poll, on_flow_closed);
    close(flow->fd);
}

/* Evict from the port with the most flows, so that a flood at one listener does not affect the
 * others. */
static void evict_one(struct port *requester)
{
    struct port *fullest = requester;

    list_each (link, &requester->relay->ports) {
        struct port *port = list_entry(link, struct port, link);

        if (port->flow_count > fullest->flow_count)
            fullest = port;
    }
    udp_flow_close(list_entry(fullest->flows.next, struct flow, link));
    requester->relay->evicted_flows++;
}

/* ---- from targets to clients */

/* Send from the address that the client sent to. */
static void send_to_client(const struct flow *flow, struct iovec datagram)
{
    const struct in_pktinfo from = {.ipi_spec_dst = flow->key.local};
    struct sockaddr_in to = {
        .sin_family = AF_INET, .sin_addr = flow->key.client, .sin_port = flow->key.client_port};
    union pktinfo_space control = {.bytes = {0}};
    const struct msghdr message = {.msg_name = &to,
                                   .msg_namelen = sizeof to,
                                   .msg_iov = &datagram,
                                   .msg_iovlen = 1,
                                   .msg_control = &control,
                                   .msg_controllen = sizeof control};

    control.header.cmsg_level = IPPROTO_IP;
    control.header.cmsg_type = IP_PKTINFO;
    control.header.cmsg_len = CMSG_LEN(sizeof from);
    memcpy(control.bytes + CMSG_LEN(0), &from, sizeof from);
    if (sendmsg(flow->port->fd, &message, 0) >= 0)
        flow->port->bytes += datagram.iov_len;
}

/* An error means that the target refused a datagram by ICMP. The client's next datagram starts a
 * new flow. */
static void on_flow_readable(uv_poll_t *poll, int status, int events)
{
    struct flow *flow = poll->data;
    uint8_t *datagram = flow->port->relay->datagram;
    bool has_failed = status < 0;

    (void)events;
    for (int i = 0; i < MAX_BATCH; i++) {
        ssize_t len = recv(flow->fd, datagram, MAX_DATAGRAM_BYTES, 0);

        if (len < 0 && errno == EAGAIN)
            break;
        has_failed |= len < 0;
        if (len >= 0)
            send_to_client(flow, (struct iovec){datagram, (size_t)len});
    }
    if (has_failed)
        udp_flow_close(flow);
    else
        mark_used(flow);
}

/* ---- opening a flow */

/* Allow routers to fragment the datagrams, because "fragmentation needed" would look like a
 * refusal. */
static int connect_target(const Balancer__UdpTarget *target, const char *source, int *out)
{
    static const int fragments = IP_PMTUDISC_DONT;
    scope(file_close) int fd = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    struct sockaddr_in from, to;

    if (fd < 0 || setsockopt(fd, IPPROTO_IP, IP_MTU_DISCOVER, &fragments, sizeof fragments) < 0)
        return err_new(-errno);
    if (uv_ip4_addr(target->address, (int)target->port, &to) < 0)
        return err_new(-EINVAL);
    if (uv_ip4_addr(source, 0, &from) == 0 && source_reaches(target->address) &&
        bind(fd, (const struct sockaddr *)&from, sizeof from) < 0)
        return err_new(-errno);
    if (connect(fd, (const struct sockaddr *)&to, sizeof to) < 0)
        return err_new(-errno);
    *out = fd;
    fd = -1;
    return 0;
}

/* Return NULL if there is no target or it is unreachable. */
static struct flow *flow_open(struct port *port, const struct flow_key *key)
{
    struct udp_relay *relay = port->relay;
    const struct udp_plan_choice choice = udp_plan_choose(
        relay->plan, port->plan, ntohl(key->client.s_addr), ntohs(key->client_port));
    struct flow *flow;
    int fd;

    if (!choice.target || connect_target(choice.target, relay->plan->source, &fd) < 0)
        return NULL;
    if (relay->flow_count == relay->limits.flows)
        evict_one(port);
    flow = mem_new(struct flow);
    *flow = (struct flow){.key = *key,
                          .port = port,
                          .group_seq = choice.group->seq,
                          .target_number = choice.target->number,
                          .sends_proxy = choice.group->sends_proxy,
                          .fd = fd};
    must_succeed(uv_poll_init(port->poll.loop, &flow->poll, fd));
    must_succeed(uv_poll_start(&flow->poll, UV_READABLE, on_flow_readable));
    flow->poll.data = flow;
    must_do(tsearch(flow, &port->flow_tree, compare_keys) != NULL);
    list_append(&port->flows, &flow->link);
    port->flow_count++;
    port->new_flows++;
    relay->flow_count++;
    return flow;
}

/* ---- from clients to targets */

static void send_to_target(struct flow *flow, struct iovec datagram)
{
    struct proxy_header header = {
        .start = {'\r', '\n', '\r', '\n', 0, '\r', '\n', 'Q', 'U', 'I', 'T', '\n', 0x21, 0x12, 0,
                  12},
        .source = flow->key.client,
        .destination = flow->key.local,
        .source_port = flow->key.client_port,
        .destination_port = htons((uint16_t)flow->port->plan->port),
    };
    struct iovec parts[] = {{&header, flow->sends_proxy ? sizeof header : 0}, datagram};
    const struct msghdr message = {.msg_iov = parts, .msg_iovlen = 2};

    if (!flow->is_orphan)
        mark_used(flow);
    if (sendmsg(flow->fd, &message, 0) >= 0)
        flow->port->bytes += datagram.iov_len;
    else if (errno == ECONNREFUSED)
        udp_flow_close(flow);
}

/* Read a datagram into the relay's buffer. Return its length, or -1 if none is waiting. */
static ssize_t receive_from_client(const struct port *port, struct flow_key *out)
{
    struct iovec space = {port->relay->datagram, MAX_DATAGRAM_BYTES};
    union pktinfo_space control = {.bytes = {0}};
    struct sockaddr_in from;
    struct in_pktinfo to;
    struct msghdr message = {.msg_name = &from,
                             .msg_namelen = sizeof from,
                             .msg_iov = &space,
                             .msg_iovlen = 1,
                             .msg_control = &control,
                             .msg_controllen = sizeof control};
    ssize_t len = recvmsg(port->fd, &message, 0);

    if (len < 0)
        return -1;
    memcpy(&to, control.bytes + CMSG_LEN(0), sizeof to);
    *out = (struct flow_key){from.sin_addr, to.ipi_spec_dst, from.sin_port};
    return len;
}

void udp_port_readable(uv_poll_t *poll, int status, int events)
{
    struct port *port = poll->data;
    struct flow_key key;
    ssize_t len;

    (void)status, (void)events; /* An unconnected socket gets no errors. */
    for (int i = 0; i < MAX_BATCH && (len = receive_from_client(port, &key)) >= 0; i++) {
        struct flow **found = tfind(&key, &port->flow_tree, compare_keys);
        struct flow *flow = found ? *found : flow_open(port, &key);

        if (flow)
            send_to_target(flow, (struct iovec){port->relay->datagram, (size_t)len});
    }
}
