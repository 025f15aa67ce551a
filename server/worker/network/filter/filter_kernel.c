#include "server/worker/network/filter/filter_kernel.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/codec/message.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/program.h"
#include "server/worker/network/filter/filter.h"
#include "server/worker/network/filter/filter_draft.h"
#include "server/worker/network/network_namespace.h"
#include "server/worker/network/network_rules.h"
#include "server/worker/network/public/sysctl.h"
#include "storage/files/file.h"

enum {
    RESPONSE_BYTES = 8192,
    ADDRESSES_SPARE = 16, /* For addresses that are added between the two ioctl() calls. */
};

/* ---- nft */

int kernel_apply(const char *chain, const struct buffer *commands, int held_fd, char **out_problem)
{
    int r = chain ? nft_apply_within(chain, commands, held_fd, out_problem)
                  : nft_apply(commands, held_fd, out_problem);

    return r == NFT_REFUSED ? FILTER_REFUSED : err_up(r);
}

int kernel_table_size(const char *table, enum ruleset_family family, size_t *out)
{
    return err_up(
        nft_table_size(family == FAMILY_INET ? NFPROTO_INET : NFPROTO_BRIDGE, table, out));
}

/* ---- what this kernel can do */

/* The host's own namespace maps all ids (user_namespaces(7)). */
static bool is_in_user_namespace(void)
{
    char map[64];
    unsigned long count;

    file_read_text("/proc/self/uid_map", map, sizeof map);
    return sscanf(map, "%*u %*u %lu", &count) == 1 && count != UINT32_MAX;
}

bool kernel_avoids_rewriting(void)
{
    return is_in_user_namespace() && sysctl_is("bridge", ".", "bridge-nf-call-iptables", 1) &&
           sysctl_is("bridge", ".", "bridge-nf-call-ip6tables", 1);
}

/* One sample of each feature that the rules use. */
static const char sample[] = "table inet cais-trial {\n"
                             "  map senders { type ipv6_addr : verdict; }\n"
                             "  chain from-tasks {\n"
                             "    type filter hook prerouting priority -150\n"
                             "    ct state established,related " SET_HERE "\n"
                             "    ip6 saddr vmap @senders\n"
                             "  }\n"
                             "}\n"
                             "table bridge cais-trial {\n"
                             "  set targets { typeof iifname . @th,160,32; }\n"
                             "  chain from-ports {\n"
                             "    type filter hook prerouting priority -200\n"
                             "    iifname . @th,160,32 @targets accept\n"
                             "  }\n"
                             "}\n";
static const char rewriting[] = "add rule bridge cais-trial from-ports "
                                "meta pkttype set host ether daddr set 02:00:00:00:00:01\n";

/* With --check the kernel validates the commands and loads the modules for them, but stores
 * nothing. Return NULL, or the first line of the error, which the caller frees. */
static char *try_sample(void)
{
    const char *argv[] = {NFT_PROGRAM, "--check", "-f", "-", NULL};
    scope(text_free) char *commands =
        mem_format("%s%s", sample, kernel_avoids_rewriting() ? "" : rewriting);
    const struct program program = {
        .argv = argv, .input = {commands, strlen(commands)}, .timeout_ms = NFT_TIMEOUT_MS};
    char *problem = NULL;
    int r = program_run(&program, NULL, &problem);

    if (r == PROGRAM_FAILED)
        problem[strcspn(problem, "\n")] = '\0';
    return r < 0 ? mem_string(strerror(-r)) : problem;
}

/* The newest kernels do not let br_netfilter work in a user namespace either. */
static const char *user_namespace_advice(void)
{
    if (!is_in_user_namespace() || kernel_avoids_rewriting())
        return "";
    return access("/sys/module/br_netfilter", F_OK) < 0
               ? "; without real root also `modprobe br_netfilter`"
               : "; it also needs real root here, because br_netfilter is loaded but inactive";
}

char *filter_impaired(void)
{
    scope(text_free) char *problem = NULL;

    if (geteuid() != 0)
        return mem_string("packet filtering needs root");
    if (access(NFT_PROGRAM, X_OK) < 0)
        return mem_string("packet filtering needs " NFT_PROGRAM ": install nftables");
    problem = try_sample();
    if (!problem)
        return NULL;
    return mem_format(
        "packet filtering needs nftables 1.0.6, and a kernel with nf_tables for the families inet "
        "and bridge%s (%s)",
        user_namespace_advice(), problem);
}

/* ---- netlink */

/* A request that the kernel answers with one message, and the 32-bit attribute to extract from
 * it. */
struct query {
    int protocol;
    struct nlmsghdr *request;
    size_t header_bytes; /* Size of the response's header, before its attributes. */
    unsigned short attribute;
};

static int find_attribute(const struct query *query, const uint8_t *response, size_t len,
                          uint32_t *out)
{
    struct rtattr attribute;

    for (size_t at = NLMSG_SPACE(query->header_bytes); at + sizeof attribute + sizeof *out <= len;
         at += RTA_ALIGN(attribute.rta_len)) {
        memcpy(&attribute, response + at, sizeof attribute);
        if (attribute.rta_len < sizeof attribute)
            break;
        if (attribute.rta_type == query->attribute) {
            memcpy(out, response + at + sizeof attribute, sizeof *out);
            return 0;
        }
    }
    return -ENODATA;
}

static int run_query(const struct query *query, uint32_t *out)
{
    scope(file_close) int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, query->protocol);
    union {
        struct nlmsghdr header;
        uint8_t bytes[RESPONSE_BYTES];
    } response;
    ssize_t len;

    query->request->nlmsg_flags = NLM_F_REQUEST;
    if (fd < 0 || send(fd, query->request, query->request->nlmsg_len, 0) < 0)
        return -errno;
    len = recv(fd, &response, sizeof response, 0);
    if (len < 0)
        return -errno;
    if ((size_t)len < sizeof response.header || response.header.nlmsg_type == NLMSG_ERROR)
        return -ENODATA;
    return find_attribute(query, response.bytes, (size_t)len, out);
}

uint32_t kernel_generation(void)
{
    struct {
        struct nlmsghdr header;
        struct nfgenmsg body;
    } request = {
        .header = {.nlmsg_len = sizeof request,
                   .nlmsg_type = NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETGEN},
    };
    const struct query query = {NETLINK_NETFILTER, &request.header, sizeof request.body,
                                NFTA_GEN_ID};
    uint32_t generation = 0;

    return run_query(&query, &generation) == 0 ? ntohl(generation) : 0;
}

/* Find the host's index of the peer of a task's interface. Runs in the task's namespace. */
static int find_peer_index(void *out_index)
{
    struct {
        struct nlmsghdr header;
        struct ifinfomsg body;
    } request = {
        .header = {.nlmsg_len = sizeof request, .nlmsg_type = RTM_GETLINK},
        .body = {.ifi_index = (int)if_nametoindex("eth0")},
    };
    const struct query query = {NETLINK_ROUTE, &request.header, sizeof request.body, IFLA_LINK};

    return run_query(&query, out_index);
}

int filter_find_ports(Supervise__Network *network)
{
    for (size_t i = 0; i < network->n_containers; i++) {
        Supervise__ContainerNetwork *container = network->containers[i];
        char name[IF_NAMESIZE];
        uint32_t index = 0;
        int r;

        if (!container->interface || *container->port)
            continue;
        r = netns_run(container->namespace_path, find_peer_index, &index);
        if (r < 0)
            return err_new(r);
        if (!if_indextoname(index, name))
            return err_new(-errno);
        message_set_text(&container->port, mem_string(name));
    }
    return 0;
}

/* ---- interfaces */

int kernel_mac(const char *interface, char out[MAC_TEXT_BYTES])
{
    scope(file_close) int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct ifreq request = {0};
    const uint8_t *mac = (const uint8_t *)request.ifr_hwaddr.sa_data;

    snprintf(request.ifr_name, sizeof request.ifr_name, "%s", interface);
    if (fd < 0 || ioctl(fd, SIOCGIFHWADDR, &request) < 0)
        return err_new(-errno);
    snprintf(out, MAC_TEXT_BYTES, "%02x:%02x:%02x:%02x:%02x:%02x", mac[0], mac[1], mac[2], mac[3],
             mac[4], mac[5]);
    return 0;
}

/* getifaddrs() would also list the links, and there is one per task. */
int kernel_addresses(uint32_t **out, size_t *out_count)
{
    scope(file_close) int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    scope(buffer_fini) struct buffer storage = {0};
    struct ifconf list = {0};

    if (fd < 0 || ioctl(fd, SIOCGIFCONF, &list) < 0)
        return err_new(-errno);
    list.ifc_len += (int)(ADDRESSES_SPARE * sizeof *list.ifc_req);
    list.ifc_buf = (char *)buffer_extend(&storage, (size_t)list.ifc_len);
    if (ioctl(fd, SIOCGIFCONF, &list) < 0)
        return err_new(-errno);
    *out_count = (size_t)list.ifc_len / sizeof *list.ifc_req;
    *out = mem_new_array(uint32_t, *out_count);
    for (size_t i = 0; i < *out_count; i++) {
        struct sockaddr_in address;

        memcpy(&address, &list.ifc_req[i].ifr_addr, sizeof address);
        (*out)[i] = ntohl(address.sin_addr.s_addr);
    }
    return 0;
}
