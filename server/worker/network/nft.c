#include "server/worker/network/nft.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/system/clock.h"
#include "server/system/program.h"
#include "server/worker/network/routes/netlink.h"
#include "storage/files/file.h"

enum {
    FEW_TABLES = 16,
    LOCK_WAIT_MS = 15000,
    LOCK_RETRY_US = 20000,
};

/* ---- reading */

static struct nlmsghdr *begin_request(struct netlink *netlink, uint8_t type, uint16_t flags,
                                      uint8_t family)
{
    const struct nfgenmsg header = {.nfgen_family = family, .version = NFNETLINK_V0};

    return netlink_begin(netlink, NFNL_SUBSYS_NFTABLES << 8 | type, flags, &header, sizeof header);
}

static void count_message(void *count, const struct nlmsghdr *message)
{
    (void)message;
    ++*(size_t *)count;
}

static int query_table(struct netlink *netlink, uint8_t family, const char *table)
{
    mnl_attr_put_strz(begin_request(netlink, NFT_MSG_GETTABLE, 0, family), NFTA_TABLE_NAME, table);
    return err_up(netlink_request(netlink, NULL, NULL));
}

bool nft_has_table(uint8_t family, const char *table)
{
    scope(netlink_close) struct netlink *netlink = NULL;

    return netlink_open(NETLINK_NETFILTER, &netlink) == 0 &&
           query_table(netlink, family, table) == 0;
}

/* Append the set's name with its terminating NUL. Anonymous sets are part of a rule, and are
 * skipped. */
static void collect_set_name(void *names, const struct nlmsghdr *message)
{
    const struct nlattr *name = netlink_find(message, sizeof(struct nfgenmsg), NFTA_SET_NAME);
    uint32_t flags = 0;

    netlink_attribute(message, sizeof(struct nfgenmsg), NFTA_SET_FLAGS, &flags, sizeof flags);
    if (name && !(ntohl(flags) & NFT_SET_ANONYMOUS))
        buffer_append(names, mnl_attr_get_str(name), strlen(mnl_attr_get_str(name)) + 1);
}

static int count_attribute(const struct nlattr *attribute, void *count)
{
    (void)attribute;
    ++*(size_t *)count;
    return MNL_CB_OK;
}

static void count_elements(void *count, const struct nlmsghdr *message)
{
    const struct nlattr *list =
        netlink_find(message, sizeof(struct nfgenmsg), NFTA_SET_ELEM_LIST_ELEMENTS);

    if (list)
        mnl_attr_parse_nested(list, count_attribute, count);
}

static int count_in_sets(struct netlink *netlink, uint8_t family, const char *table, size_t *count)
{
    scope(buffer_fini) struct buffer names = {0};
    int r;

    mnl_attr_put_strz(begin_request(netlink, NFT_MSG_GETSET, NLM_F_DUMP, family), NFTA_SET_TABLE,
                      table);
    r = netlink_request(netlink, collect_set_name, &names);
    for (size_t at = 0; r == 0 && at < names.len;) {
        const char *name = (const char *)names.base + at;
        struct nlmsghdr *request = begin_request(netlink, NFT_MSG_GETSETELEM, NLM_F_DUMP, family);

        mnl_attr_put_strz(request, NFTA_SET_ELEM_LIST_TABLE, table);
        mnl_attr_put_strz(request, NFTA_SET_ELEM_LIST_SET, name);
        r = netlink_request(netlink, count_elements, count);
        at += strlen(name) + 1;
    }
    return err_up(r);
}

int nft_table_size(uint8_t family, const char *table, size_t *out)
{
    scope(netlink_close) struct netlink *netlink = NULL;
    size_t size = 0;
    int r = netlink_open(NETLINK_NETFILTER, &netlink);

    if (r == 0)
        r = count_in_sets(netlink, family, table, &size);
    if (r == 0) {
        mnl_attr_put_strz(begin_request(netlink, NFT_MSG_GETRULE, NLM_F_DUMP, family),
                          NFTA_RULE_TABLE, table);
        r = netlink_request(netlink, count_message, &size);
    }
    if (r < 0 && r != -ENOENT)
        return err_up(r);
    *out = r == 0 ? size : 0;
    return 0;
}

/* ---- changing
 *
 * nft 1.0.6 first reads all tables of the machine, at half a MiB each, and starts over whenever
 * another nft has changed one. Where many workers share a machine, as in a lab, concurrent calls
 * would keep each other from ever finishing. */

static bool has_many_tables(void)
{
    scope(netlink_close) struct netlink *netlink = NULL;
    size_t count = 0;

    if (netlink_open(NETLINK_NETFILTER, &netlink) < 0)
        return false;
    begin_request(netlink, NFT_MSG_GETTABLE, NLM_F_DUMP, NFPROTO_UNSPEC);
    return netlink_request(netlink, count_message, &count) == 0 && count > FEW_TABLES;
}

static int run(const struct buffer *commands, int held_fd, char **out_problem)
{
    const char *argv[] = {NFT_PROGRAM, "-f", "-", NULL};
    const struct program program = {.argv = argv,
                                    .input = {commands->base, commands->len},
                                    .timeout_ms = NFT_TIMEOUT_MS,
                                    .held_fd = held_fd};
    int r = program_run(&program, NULL, out_problem);

    return r == PROGRAM_FAILED ? NFT_REFUSED : err_up(r);
}

/* Serialize nft calls by locking the network namespace, which holds the tables. The lock only saves
 * work, so the caller continues without it if its holder is stuck. Return a descriptor that the
 * caller closes, or -1. */
static int lock_netns(void)
{
    const uint64_t deadline_ms = clock_steady_ms() + LOCK_WAIT_MS;
    int fd = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);

    while (flock(fd, LOCK_EX | LOCK_NB) < 0 && errno == EWOULDBLOCK &&
           clock_steady_ms() < deadline_ms)
        usleep(LOCK_RETRY_US);
    return fd;
}

int nft_apply(const struct buffer *commands, int held_fd, char **out_problem)
{
    int lock_fd = has_many_tables() ? lock_netns() : -1;
    int r = run(commands, held_fd, out_problem);

    file_close(lock_fd);
    return r < 0 ? err_up(r) : r;
}

/* If the last command lists a chain, nft reads only that chain's table. It then also reads the
 * elements of the table's sets, which is not worthwhile when there are few tables. */
int nft_apply_within(const char *chain, const struct buffer *commands, int held_fd,
                     char **out_problem)
{
    scope(buffer_fini) struct buffer all = {0};
    int r;

    buffer_append(&all, commands->base, commands->len);
    if (has_many_tables())
        buffer_append_format(&all, "list chain %s\n", chain);
    r = run(&all, held_fd, out_problem);
    return r < 0 ? err_up(r) : r;
}
