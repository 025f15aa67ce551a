/*
 * There is one table per address family. A stage is a base chain that jumps to one of two rule
 * lists. New rules are written into the inactive list, in as many transactions as needed, and the
 * last transaction switches over. The base chains are never removed, because the kernel drops all
 * queued packets of a namespace when one is.
 */
#include "server/worker/impair/packets/sorter.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <stdalign.h>
#include <stdio.h>
#include <string.h>

#include "server/base/bytes.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/worker/impair/packets/expressions.h"

enum {
    MESSAGE_BYTES = 2048,
    /* Together with the switch-over, this fits a socket's default buffer. */
    BATCH_BYTES = 128 << 10,
};

/* The priorities make rules see packets as sockets do: before address translation on the way out
 * (at -100), and after it on the way in (at 100). Connection tracking is available from -200 on. */
static const struct {
    const char *name;
    enum packets_direction direction;
    int priority;
} stages[STAGES] = {
    [STAGE_OUT] = {"out", PACKETS_OUT, -140},
    [STAGE_OUT_DELAY] = {"out-delay", PACKETS_OUT, -139},
    [STAGE_REPLIES] = {"answers", PACKETS_IN, 140},
    [STAGE_IN] = {"in", PACKETS_IN, 141},
};

static const uint8_t families[] = {AF_INET, AF_INET6};
_Static_assert(AF_INET == NFPROTO_IPV4 && AF_INET6 == NFPROTO_IPV6, "they are used as both");

struct sorter {
    struct mnl_socket *socket;
    char table[sizeof "cais-impair-4294967295"];
    unsigned list; /* The active rule list, 0 or 1. */
};

/* A transaction that is being built. */
struct batch {
    const struct sorter *sorter;
    struct buffer messages;
    alignas(struct nlmsghdr) char next[MESSAGE_BYTES];
};

/* A stage in the table of one family. */
struct chain {
    uint8_t family;
    enum stage stage;
};

enum { CHAINS = STAGES * sizeof families };

struct list_name {
    char text[sizeof "out-delay-0"];
};

static struct chain chain_at(size_t index)
{
    return (struct chain){families[index / STAGES], (enum stage)(index % STAGES)};
}

static struct list_name list_name(enum stage stage, unsigned list)
{
    struct list_name name;

    snprintf(name.text, sizeof name.text, "%s-%c", stages[stage].name, list ? '1' : '0');
    return name;
}

/* ---- transactions */

static struct nlmsghdr *begin_message(struct batch *batch, uint16_t type, uint8_t family)
{
    struct nlmsghdr *message = mnl_nlmsg_put_header(memset(batch->next, 0, sizeof batch->next));
    struct nfgenmsg *header = mnl_nlmsg_put_extra_header(message, sizeof *header);

    message->nlmsg_type = type;
    message->nlmsg_flags = NLM_F_REQUEST;
    header->nfgen_family = family;
    header->res_id = htons(NFNL_SUBSYS_NFTABLES);
    return message;
}

static void add_message(struct batch *batch, const struct nlmsghdr *message)
{
    buffer_append(&batch->messages, message, message->nlmsg_len);
}

/* Tables, chains and rules all name their table in their first attribute. */
static struct nlmsghdr *begin_command(struct batch *batch, enum nf_tables_msg_types type,
                                      uint8_t family)
{
    struct nlmsghdr *message;

    if (batch->messages.len == 0)
        add_message(batch, begin_message(batch, NFNL_MSG_BATCH_BEGIN, AF_UNSPEC));
    message = begin_message(batch, (uint16_t)(NFNL_SUBSYS_NFTABLES << 8 | type), family);
    if (type != NFT_MSG_DELRULE)
        message->nlmsg_flags |= NLM_F_CREATE | NLM_F_APPEND;
    mnl_attr_put_strz(message, NFTA_TABLE_NAME, batch->sorter->table);
    return message;
}

/* The kernel has processed the batch by the time it is sent, and responds only to failed
 * messages. */
static int read_failures(const struct sorter *sorter)
{
    struct {
        struct nlmsghdr header;
        struct nlmsgerr body;
    } response;
    int r = 0;

    for (;;) {
        ssize_t len =
            recv(mnl_socket_get_fd(sorter->socket), &response, sizeof response, MSG_DONTWAIT);

        if (len < 0 && errno != ENOBUFS)
            return errno == EAGAIN ? err_new(r) : err_new(-errno);
        if (r == 0 && len == sizeof response && response.header.nlmsg_type == NLMSG_ERROR)
            r = response.body.error;
    }
}

/* The batch is empty afterwards. */
static int commit(struct batch *batch)
{
    ssize_t sent;

    add_message(batch, begin_message(batch, NFNL_MSG_BATCH_END, AF_UNSPEC));
    sent = mnl_socket_sendto(batch->sorter->socket, batch->messages.base, batch->messages.len);
    buffer_clear(&batch->messages);
    return sent < 0 ? err_new(-errno) : err_up(read_failures(batch->sorter));
}

/* ---- rules */

struct rule {
    struct nlmsghdr *message;
    struct nlattr *expressions;
};

static struct rule begin_rule(struct batch *batch, uint8_t family, const char *chain)
{
    struct rule rule = {.message = begin_command(batch, NFT_MSG_NEWRULE, family)};

    mnl_attr_put_strz(rule.message, NFTA_RULE_CHAIN, chain);
    rule.expressions = mnl_attr_nest_start(rule.message, NFTA_RULE_EXPRESSIONS);
    return rule;
}

static void add_rule(struct batch *batch, struct rule rule)
{
    mnl_attr_nest_end(rule.message, rule.expressions);
    add_message(batch, rule.message);
}

static void add_flush(struct batch *batch, uint8_t family, const char *chain)
{
    struct nlmsghdr *message = begin_command(batch, NFT_MSG_DELRULE, family);

    mnl_attr_put_strz(message, NFTA_RULE_CHAIN, chain);
    add_message(batch, message);
}

static void add_sorting_for(struct batch *batch, const struct sorting *sorting, uint8_t family,
                            uint8_t protocol)
{
    struct list_name list = list_name(sorting->stage, !batch->sorter->list);
    struct rule rule = begin_rule(batch, family, list.text);
    struct packets_match match = *sorting->match;

    match.protocol = protocol;
    expressions_match(rule.message, (struct chain_view){family, stages[sorting->stage].direction},
                      &match);
    if (sorting->queue)
        expressions_queue(rule.message, sorting->queue);
    else
        expressions_accept(rule.message);
    add_rule(batch, rule);
}

static bool has_family(const struct packets_block *block, uint8_t family)
{
    return block->family == AF_UNSPEC || block->family == family;
}

static void add_sorting(struct batch *batch, const struct sorting *sorting, uint8_t family)
{
    const struct packets_match *match = sorting->match;

    if (!has_family(&match->peer, family) || !has_family(&match->own, family))
        return;
    if (!match->peer_ports.last && !match->own_ports.last) {
        add_sorting_for(batch, sorting, family, match->protocol);
        return;
    }
    if (!match->protocol || match->protocol == IPPROTO_TCP)
        add_sorting_for(batch, sorting, family, IPPROTO_TCP);
    if (!match->protocol || match->protocol == IPPROTO_UDP)
        add_sorting_for(batch, sorting, family, IPPROTO_UDP);
}

/* Neighbour discovery is left alone, as ARP is. */
static void add_switch_over(struct batch *batch, struct chain chain)
{
    const char *hooked = stages[chain.stage].name;
    struct rule rule;

    add_flush(batch, chain.family, hooked);
    add_flush(batch, chain.family, list_name(chain.stage, batch->sorter->list).text);
    if (chain.family == AF_INET6) {
        rule = begin_rule(batch, chain.family, hooked);
        expressions_neighbour_discovery(rule.message);
        expressions_accept(rule.message);
        add_rule(batch, rule);
    }
    rule = begin_rule(batch, chain.family, hooked);
    if (chain.stage == STAGE_OUT_DELAY || chain.stage == STAGE_REPLIES)
        expressions_protocol(rule.message, IPPROTO_TCP, chain.stage == STAGE_REPLIES);
    expressions_goto(rule.message, list_name(chain.stage, !batch->sorter->list).text);
    add_rule(batch, rule);
}

static int write_lists(struct batch *batch, const struct sorting *sortings, size_t count)
{
    int r = 0;

    /* A failed call may have left rules in the inactive list. */
    for (size_t i = 0; i < CHAINS; i++)
        add_flush(batch, chain_at(i).family,
                  list_name(chain_at(i).stage, !batch->sorter->list).text);
    for (size_t i = 0; i < count && r == 0; i++) {
        for (size_t j = 0; j < sizeof families; j++)
            add_sorting(batch, &sortings[i], families[j]);
        if (batch->messages.len > BATCH_BYTES)
            r = commit(batch);
    }
    if (r < 0)
        return err_up(r);
    for (size_t i = 0; i < CHAINS; i++)
        add_switch_over(batch, chain_at(i));
    return err_up(commit(batch));
}

int sorter_set(struct sorter *sorter, const struct sorting *sortings, size_t count)
{
    struct batch batch = {.sorter = sorter};
    int r = write_lists(&batch, sortings, count);

    buffer_fini(&batch.messages);
    if (r < 0)
        return err_up(r);
    sorter->list = !sorter->list;
    return 0;
}

/* ---- lifecycle */

static void add_table(struct batch *batch, uint8_t family)
{
    struct nlmsghdr *message = begin_command(batch, NFT_MSG_NEWTABLE, family);

    mnl_attr_put_u32(message, NFTA_TABLE_FLAGS, htonl(NFT_TABLE_F_OWNER));
    add_message(batch, message);
}

static void add_chains(struct batch *batch, struct chain chain)
{
    bool is_in = stages[chain.stage].direction == PACKETS_IN;
    struct nlmsghdr *message = begin_command(batch, NFT_MSG_NEWCHAIN, chain.family);
    struct nlattr *hook;

    mnl_attr_put_strz(message, NFTA_CHAIN_NAME, stages[chain.stage].name);
    hook = mnl_attr_nest_start(message, NFTA_CHAIN_HOOK);
    mnl_attr_put_u32(message, NFTA_HOOK_HOOKNUM,
                     htonl(is_in ? NF_INET_LOCAL_IN : NF_INET_LOCAL_OUT));
    mnl_attr_put_u32(message, NFTA_HOOK_PRIORITY, htonl((uint32_t)stages[chain.stage].priority));
    mnl_attr_nest_end(message, hook);
    add_message(batch, message);
    for (unsigned list = 0; list < 2; list++) {
        message = begin_command(batch, NFT_MSG_NEWCHAIN, chain.family);
        mnl_attr_put_strz(message, NFTA_CHAIN_NAME, list_name(chain.stage, list).text);
        add_message(batch, message);
    }
}

int sorter_open(struct sorter **out)
{
    scope(sorter_close) struct sorter *sorter = mem_new(struct sorter);
    struct batch batch = {.sorter = sorter};
    int r;

    sorter->socket = mnl_socket_open2(NETLINK_NETFILTER, SOCK_CLOEXEC);
    if (!sorter->socket || mnl_socket_bind(sorter->socket, 0, MNL_SOCKET_AUTOPID) < 0)
        return err_new(-errno);
    snprintf(sorter->table, sizeof sorter->table, "cais-impair-%u",
             mnl_socket_get_portid(sorter->socket));
    for (size_t i = 0; i < sizeof families; i++)
        add_table(&batch, families[i]);
    for (size_t i = 0; i < CHAINS; i++)
        add_chains(&batch, chain_at(i));
    r = commit(&batch);
    buffer_fini(&batch.messages);
    if (r < 0)
        return err_up(r);
    *out = steal(sorter);
    return 0;
}

void sorter_close(struct sorter *sorter)
{
    if (sorter && sorter->socket)
        mnl_socket_close(sorter->socket);
    free(sorter);
}
