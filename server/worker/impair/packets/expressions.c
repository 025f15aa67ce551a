#include "server/worker/impair/packets/expressions.h"

#include <arpa/inet.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_conntrack_tuple_common.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nf_tables_compat.h>
#include <linux/netfilter/xt_NFQUEUE.h>
#include <netinet/icmp6.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <netinet/udp.h>
#include <string.h>
#include <sys/param.h>

enum {
    LOOPBACK_INDEX = 1, /* The same in every namespace. */
    MLD_2_REPORT = 143, /* The last ICMPv6 type that is used for neighbour discovery. */
};

/* The two nested attributes of an expression that is being written. */
struct expression {
    struct nlattr *element, *data;
};

static struct expression begin_expression(struct nlmsghdr *rule, const char *name)
{
    struct expression expression = {.element = mnl_attr_nest_start(rule, NFTA_LIST_ELEM)};

    mnl_attr_put_strz(rule, NFTA_EXPR_NAME, name);
    expression.data = mnl_attr_nest_start(rule, NFTA_EXPR_DATA);
    return expression;
}

static void end_expression(struct nlmsghdr *rule, struct expression expression)
{
    mnl_attr_nest_end(rule, expression.data);
    mnl_attr_nest_end(rule, expression.element);
}

static void put_number(struct nlmsghdr *rule, uint16_t type, uint32_t number)
{
    mnl_attr_put_u32(rule, type, htonl(number));
}

/* ---- loading and comparing a register */

static void load_meta(struct nlmsghdr *rule, enum nft_meta_keys key)
{
    struct expression meta = begin_expression(rule, "meta");

    put_number(rule, NFTA_META_KEY, key);
    put_number(rule, NFTA_META_DREG, NFT_REG_1);
    end_expression(rule, meta);
}

static void load_payload(struct nlmsghdr *rule, enum nft_payload_bases base, size_t at, size_t len)
{
    struct expression payload = begin_expression(rule, "payload");

    put_number(rule, NFTA_PAYLOAD_BASE, base);
    put_number(rule, NFTA_PAYLOAD_OFFSET, (uint32_t)at);
    put_number(rule, NFTA_PAYLOAD_LEN, (uint32_t)len);
    put_number(rule, NFTA_PAYLOAD_DREG, NFT_REG_1);
    end_expression(rule, payload);
}

static void compare(struct nlmsghdr *rule, enum nft_cmp_ops op, const void *value, size_t len)
{
    struct expression cmp = begin_expression(rule, "cmp");
    struct nlattr *data;

    put_number(rule, NFTA_CMP_SREG, NFT_REG_1);
    put_number(rule, NFTA_CMP_OP, op);
    data = mnl_attr_nest_start(rule, NFTA_CMP_DATA);
    mnl_attr_put(rule, NFTA_DATA_VALUE, len, value);
    mnl_attr_nest_end(rule, data);
    end_expression(rule, cmp);
}

/* `first` and `last` are in network byte order. */
static void compare_range(struct nlmsghdr *rule, const void *first, const void *last, size_t len)
{
    if (memcmp(first, last, len) == 0) {
        compare(rule, NFT_CMP_EQ, first, len);
        return;
    }
    compare(rule, NFT_CMP_GTE, first, len);
    compare(rule, NFT_CMP_LTE, last, len);
}

/* ---- matches */

static void match_block(struct nlmsghdr *rule, const struct packets_block *block, bool is_source)
{
    size_t len = block->family == AF_INET ? sizeof(struct in_addr) : sizeof(struct in6_addr);
    size_t source_at = block->family == AF_INET ? offsetof(struct iphdr, saddr)
                                                : offsetof(struct ip6_hdr, ip6_src);
    uint8_t first[sizeof block->address], last[sizeof block->address];

    if (block->prefix == 0)
        return;
    for (size_t i = 0; i < len; i++) {
        uint8_t free_bits = 0xff >> MIN(MAX(block->prefix - 8 * (int)i, 0), 8);

        first[i] = block->address[i] & ~free_bits;
        last[i] = block->address[i] | free_bits;
    }
    load_payload(rule, NFT_PAYLOAD_NETWORK_HEADER, source_at + (is_source ? 0 : len), len);
    compare_range(rule, first, last, len);
}

/* TCP's ports are at the same offsets as UDP's. */
static void match_ports(struct nlmsghdr *rule, struct packets_ports ports, bool is_source)
{
    uint16_t first = htons(ports.first), last = htons(ports.last);

    if (ports.last == 0)
        return;
    load_payload(rule, NFT_PAYLOAD_TRANSPORT_HEADER,
                 is_source ? offsetof(struct udphdr, source) : offsetof(struct udphdr, dest),
                 sizeof first);
    compare_range(rule, &first, &last, sizeof first);
}

static void match_flow(struct nlmsghdr *rule, bool is_from_caller)
{
    struct expression ct = begin_expression(rule, "ct");
    uint8_t direction = is_from_caller ? IP_CT_DIR_ORIGINAL : IP_CT_DIR_REPLY;

    put_number(rule, NFTA_CT_KEY, NFT_CT_DIRECTION);
    put_number(rule, NFTA_CT_DREG, NFT_REG_1);
    end_expression(rule, ct);
    compare(rule, NFT_CMP_EQ, &direction, sizeof direction);
}

void expressions_protocol(struct nlmsghdr *rule, uint8_t protocol, bool is_equal)
{
    load_meta(rule, NFT_META_L4PROTO);
    compare(rule, is_equal ? NFT_CMP_EQ : NFT_CMP_NEQ, &protocol, sizeof protocol);
}

void expressions_match(struct nlmsghdr *rule, struct chain_view view,
                       const struct packets_match *match)
{
    bool is_in = view.direction == PACKETS_IN;

    match_block(rule, &match->peer, is_in);
    match_block(rule, &match->own, !is_in);
    if (match->protocol)
        expressions_protocol(rule, match->protocol, true);
    match_ports(rule, match->peer_ports, is_in);
    match_ports(rule, match->own_ports, !is_in);
    if (match->caller != PACKETS_EITHER_CALLS)
        match_flow(rule, is_in == (match->caller == PACKETS_PEER_CALLS));
    if (!match->with_loopback) {
        load_meta(rule, is_in ? NFT_META_IIF : NFT_META_OIF);
        compare(rule, NFT_CMP_NEQ, &(uint32_t){LOOPBACK_INDEX}, sizeof(uint32_t));
    }
}

void expressions_neighbour_discovery(struct nlmsghdr *rule)
{
    expressions_protocol(rule, IPPROTO_ICMPV6, true);
    load_payload(rule, NFT_PAYLOAD_TRANSPORT_HEADER, offsetof(struct icmp6_hdr, icmp6_type), 1);
    compare_range(rule, &(uint8_t){MLD_LISTENER_QUERY}, &(uint8_t){MLD_2_REPORT}, 1);
}

/* ---- verdicts */

static void put_verdict(struct nlmsghdr *rule, int code, const char *chain)
{
    struct expression immediate = begin_expression(rule, "immediate");
    struct nlattr *data, *verdict;

    put_number(rule, NFTA_IMMEDIATE_DREG, NFT_REG_VERDICT);
    data = mnl_attr_nest_start(rule, NFTA_IMMEDIATE_DATA);
    verdict = mnl_attr_nest_start(rule, NFTA_DATA_VERDICT);
    put_number(rule, NFTA_VERDICT_CODE, (uint32_t)code);
    if (chain)
        mnl_attr_put_strz(rule, NFTA_VERDICT_CHAIN, chain);
    mnl_attr_nest_end(rule, verdict);
    mnl_attr_nest_end(rule, data);
    end_expression(rule, immediate);
}

void expressions_accept(struct nlmsghdr *rule)
{
    put_verdict(rule, NF_ACCEPT, NULL);
}

void expressions_goto(struct nlmsghdr *rule, const char *chain)
{
    put_verdict(rule, NFT_GOTO, chain);
}

/* Uses the iptables target, which more kernels support than the nftables `queue` expression. */
void expressions_queue(struct nlmsghdr *rule, uint16_t queue)
{
    struct xt_NFQ_info_v3 info = {.queuenum = queue, .queues_total = 1, .flags = NFQ_FLAG_BYPASS};
    struct expression target = begin_expression(rule, "target");

    mnl_attr_put_strz(rule, NFTA_TARGET_NAME, "NFQUEUE");
    put_number(rule, NFTA_TARGET_REV, 3);
    mnl_attr_put(rule, NFTA_TARGET_INFO, sizeof info, &info);
    end_expression(rule, target);
}
