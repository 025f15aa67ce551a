#include "server/worker/network/virtual/virtual_flows.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>

#include "server/base/err.h"

struct search {
    const struct virtual_client *client;
    struct buffer *tuples; /* The CTA_TUPLE_ORIG attributes of the stale flows. */
    bool has_routed;       /* One of them is to a routed service. */
};

static struct nlmsghdr *begin_request(struct netlink *netlink, uint8_t type, uint16_t flags)
{
    const struct nfgenmsg header = {.nfgen_family = AF_INET, .version = NFNETLINK_V0};

    return netlink_begin(netlink, NFNL_SUBSYS_CTNETLINK << 8 | type, flags, &header, sizeof header);
}

/* Return 0 for a missing attribute. */
static uint32_t number_of(const struct nlattr *attribute)
{
    return attribute ? ntohl(mnl_attr_get_u32(attribute)) : 0;
}

static uint32_t reached_of(const struct nlmsghdr *message)
{
    const struct nlattr *reply = netlink_find(message, sizeof(struct nfgenmsg), CTA_TUPLE_REPLY);

    return number_of(netlink_find_in(netlink_find_in(reply, CTA_TUPLE_IP), CTA_IP_V4_SRC));
}

static void read_reached(void *out, const struct nlmsghdr *message)
{
    *(uint32_t *)out = reached_of(message);
}

/* Return 0 unless the address is IPv4, which an IPv6 socket may have too. */
static uint32_t ipv4_of(uint8_t family, const uint32_t address[4])
{
    if (family == AF_INET)
        return ntohl(address[0]);
    return IN6_IS_ADDR_V4MAPPED(address) ? ntohl(address[3]) : 0;
}

struct virtual_connection virtual_connection_of(const struct tcp_socket *socket)
{
    const struct inet_diag_msg *diag = &socket->diag;

    return (struct virtual_connection){
        .source = ipv4_of(diag->idiag_family, diag->id.idiag_src),
        .called = ipv4_of(diag->idiag_family, diag->id.idiag_dst),
        .source_port = ntohs(diag->id.idiag_sport),
        .called_port = ntohs(diag->id.idiag_dport),
    };
}

int virtual_flow_find(struct netlink *netlink, const struct virtual_connection *connection,
                      uint32_t *out_reached)
{
    struct nlmsghdr *request = begin_request(netlink, IPCTNL_MSG_CT_GET, 0);
    struct nlattr *tuple = mnl_attr_nest_start(request, CTA_TUPLE_ORIG);
    struct nlattr *part = mnl_attr_nest_start(request, CTA_TUPLE_IP);

    mnl_attr_put_u32(request, CTA_IP_V4_SRC, htonl(connection->source));
    mnl_attr_put_u32(request, CTA_IP_V4_DST, htonl(connection->called));
    mnl_attr_nest_end(request, part);
    part = mnl_attr_nest_start(request, CTA_TUPLE_PROTO);
    mnl_attr_put_u8(request, CTA_PROTO_NUM, IPPROTO_TCP);
    mnl_attr_put_u16(request, CTA_PROTO_SRC_PORT, htons(connection->source_port));
    mnl_attr_put_u16(request, CTA_PROTO_DST_PORT, htons(connection->called_port));
    mnl_attr_nest_end(request, part);
    mnl_attr_nest_end(request, tuple);
    return err_up(netlink_request(netlink, read_reached, out_reached));
}

static bool is_routed(const Network__Layout *layout, uint32_t address)
{
    for (size_t i = 0; i < layout->n_virtual_services; i++)
        if (layout->virtual_services[i]->address == address)
            return layout->virtual_services[i]->is_routed;
    return false;
}

static void collect_if_stale(void *context, const struct nlmsghdr *message)
{
    struct search *search = context;
    const struct nlattr *original = netlink_find(message, sizeof(struct nfgenmsg), CTA_TUPLE_ORIG);
    const struct nlattr *status = netlink_find(message, sizeof(struct nfgenmsg), CTA_STATUS);
    const struct nlattr *protocol =
        netlink_find_in(netlink_find_in(original, CTA_TUPLE_PROTO), CTA_PROTO_NUM);
    const struct virtual_flow flow = {
        .called =
            number_of(netlink_find_in(netlink_find_in(original, CTA_TUPLE_IP), CTA_IP_V4_DST)),
        .reached = reached_of(message),
        .is_tcp = protocol && mnl_attr_get_u8(protocol) == IPPROTO_TCP,
        .has_reply = number_of(status) & IPS_SEEN_REPLY,
    };

    if (!original || !virtual_flow_is_stale(search->client, &flow))
        return;
    buffer_append(search->tuples, original, original->nla_len);
    search->has_routed |= is_routed(search->client->layout, flow.called);
}

static int delete_flow(struct netlink *netlink, const struct nlattr *tuple)
{
    int r;

    mnl_attr_put(begin_request(netlink, IPCTNL_MSG_CT_DELETE, 0), tuple->nla_type,
                 mnl_attr_get_payload_len(tuple), mnl_attr_get_payload(tuple));
    r = netlink_request(netlink, NULL, NULL);
    return r == -ENOENT ? 0 : err_up(r);
}

/* Reset the connections to routed services that have lost their flows. A client that waits for a
 * response sends nothing, and one that is connecting waits longer after each attempt. */
static int reset_routed(struct netlink *conntrack, const Network__Layout *layout)
{
    scope(netlink_close) struct netlink *diag = NULL;
    scope(buffer_fini) struct buffer found = {0};
    const struct tcp_socket *sockets;
    int r = netlink_open(NETLINK_SOCK_DIAG, &diag);

    if (r == 0)
        r = sockets_list(diag, SOCKETS_LIVE | 1 << TCP_SYN_SENT, &found);
    sockets = (const void *)found.base;
    for (size_t i = 0; i < found.len / sizeof *sockets && r == 0; i++) {
        const struct virtual_connection connection = virtual_connection_of(&sockets[i]);

        if (is_routed(layout, connection.called) &&
            virtual_flow_find(conntrack, &connection, &(uint32_t){0}) == -ENOENT)
            r = socket_abort(diag, &sockets[i], &(size_t){0});
    }
    return r == -EOPNOTSUPP ? 0 : err_up(r); /* The connection's next segment resets it then. */
}

int virtual_flows_prune(const struct virtual_client *client)
{
    scope(netlink_close) struct netlink *netlink = NULL;
    scope(buffer_fini) struct buffer tuples = {0};
    struct search search = {.client = client, .tuples = &tuples};
    int r = netlink_open(NETLINK_NETFILTER, &netlink);

    if (r < 0)
        return err_up(r);
    begin_request(netlink, IPCTNL_MSG_CT_GET, NLM_F_DUMP);
    r = netlink_request(netlink, collect_if_stale, &search);
    for (size_t at = 0; r == 0 && at < tuples.len;) {
        const struct nlattr *tuple = (const void *)(tuples.base + at);

        r = delete_flow(netlink, tuple);
        at += tuple->nla_len;
    }
    return err_up(r == 0 && search.has_routed ? reset_routed(netlink, client->layout) : r);
}
