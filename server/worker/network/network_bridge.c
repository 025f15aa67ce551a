#include "server/worker/network/network_bridge.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/neighbour.h>
#include <linux/rtnetlink.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include "proto/codec/json.h"
#include "proto/codec/message.h"
#include "proto/codec/problem.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/network/cidr.h"
#include "server/system/program.h"
#include "server/worker/network/network_veth.h"
#include "server/worker/network/routes/netlink.h"
#include "storage/files/file.h"

enum {
    PLUGIN_TIMEOUT_MS = 20000,
};

static const char plugin_path[] = "CNI_PATH=" PLUGINS;
static const char one_thread[] = "GOMAXPROCS=1"; /* More threads would only wait for each other. */

/* ---- the CNI plugin */

/* Write the network configuration, in the format of the CNI specification. host-local stores
 * addresses as files in the worker network's directory: leases/10.95.44.7 contains the lease's
 * name. */
static void write_configuration(const struct worker_net *net, struct buffer *out)
{
    char subnet[CIDR_TEXT_BYTES];

    buffer_append_format(out,
                         "{\"cniVersion\":\"1.0.0\",\"name\":\"leases\",\"ipam\":{"
                         "\"dataDir\":\"%s\",\"ranges\":[[{\"subnet\":\"%s/%d\"}]]}}",
                         net->path, ipv4_print(net->subnet, subnet), WORKER_NET_PREFIX);
}

/* Read the plugin's error, which it prints as JSON on standard output. */
static char *plugin_problem(struct buffer *output, char *problem)
{
    Command__Problem *malformed = NULL;
    ProtobufCMessage *message;
    char *text = NULL;

    if (json_parse_known(&supervise__cni_error__descriptor,
                         (struct bytes){output->base, output->len}, &message, &malformed) == 0) {
        text = mem_string(((Supervise__CniError *)message)->msg);
        message_free(message);
    } else {
        problem_free(malformed);
    }
    if (!text || !*text) {
        free(text);
        return problem;
    }
    free(problem);
    return text;
}

/* One invocation of the plugin. */
struct invocation {
    const struct worker_net *net;
    const char *command;
    const char *lease;
    const char *netns_path; /* Path of the namespace; "" if the plugin needs none. */
    int held_fd;
};

/* Return 0, -errno, or BRIDGE_REFUSED with *out_problem, which the caller frees. */
static int run_plugin(const struct invocation *invocation, struct buffer *output,
                      char **out_problem)
{
    scope(text_free) char *command = mem_format("CNI_COMMAND=%s", invocation->command);
    scope(text_free) char *id = mem_format("CNI_CONTAINERID=%s", invocation->lease);
    scope(text_free) char *namespace = mem_format("CNI_NETNS=%s", invocation->netns_path);
    scope(buffer_fini) struct buffer configuration = {0};
    const char *argv[] = {ADDRESS_PLUGIN, NULL};
    const char *environment[] = {command,     id,         namespace, "CNI_IFNAME=eth0",
                                 plugin_path, one_thread, NULL};
    struct program program = {.argv = argv,
                              .environment = environment,
                              .timeout_ms = PLUGIN_TIMEOUT_MS,
                              .held_fd = invocation->held_fd};
    char *problem;
    int r;

    write_configuration(invocation->net, &configuration);
    program.input = (struct bytes){configuration.base, configuration.len};
    r = program_run(&program, output, &problem);
    if (r != PROGRAM_FAILED)
        return err_up(r);
    *out_problem = plugin_problem(output, problem);
    return BRIDGE_REFUSED;
}

/* ---- joining */

/* Return false if the output does not follow the specification. */
static bool read_address(const struct buffer *output, uint32_t *out)
{
    Command__Problem *problem = NULL;
    Supervise__CniResult *result;
    ProtobufCMessage *message;
    bool is_valid;

    if (json_parse_known(&supervise__cni_result__descriptor,
                         (struct bytes){output->base, output->len}, &message, &problem) != 0) {
        problem_free(problem);
        return false;
    }
    result = (Supervise__CniResult *)message;
    is_valid = result->n_ips > 0;
    if (is_valid) {
        const char *block = result->ips[0]->address;
        scope(text_free) char *address = mem_format("%.*s", (int)strcspn(block, "/"), block);

        is_valid = ipv4_parse(address, out);
    }
    message_free(message);
    return is_valid;
}

int bridge_join(const struct worker_net *net, const char *lease, const char *netns_path,
                int held_fd, State__NetworkInterface **out, char **out_problem)
{
    const struct invocation invocation = {net, "ADD", lease, netns_path, held_fd};
    scope(buffer_fini) struct buffer output = {0};
    char text[CIDR_TEXT_BYTES], *mac;
    uint32_t address;
    int r = run_plugin(&invocation, &output, out_problem);

    if (r != 0)
        return r < 0 ? err_up(r) : r;
    if (!read_address(&output, &address)) {
        *out_problem = mem_format("%s returned no address", ADDRESS_PLUGIN);
        return BRIDGE_REFUSED;
    }
    r = veth_connect(net, netns_path, address, &mac);
    if (r < 0) {
        *out_problem =
            mem_format("cannot connect a veth pair to the bridge %s: %s", net->name, strerror(-r));
        return BRIDGE_REFUSED;
    }
    *out = (State__NetworkInterface *)message_new(&state__network_interface__descriptor);
    (*out)->address = mem_string(ipv4_print(address, text));
    (*out)->mac = mac;
    return 0;
}

static int delete_neighbour(struct netlink *netlink, unsigned device, int family, const char *text)
{
    struct ndmsg header = {.ndm_family = (uint8_t)family, .ndm_ifindex = (int)device};
    struct in6_addr address;
    int r;

    if (inet_pton(family, text, &address) != 1)
        return 0; /* The interface has no address of this family. */
    mnl_attr_put(netlink_begin(netlink, RTM_DELNEIGH, 0, &header, sizeof header), NDA_DST,
                 family == AF_INET ? sizeof(struct in_addr) : sizeof address, &address);
    r = netlink_request(netlink, NULL, NULL);
    return r == -ENOENT ? 0 : err_up(r);
}

int bridge_flush_neighbours(const struct worker_net *net, const State__NetworkInterface *interface)
{
    scope(netlink_close) struct netlink *netlink = NULL;
    unsigned device = if_nametoindex(net->name);
    int r = device ? netlink_open(NETLINK_ROUTE, &netlink) : err_new(-errno);

    if (r == 0)
        r = delete_neighbour(netlink, device, AF_INET, interface->address);
    if (r == 0)
        r = delete_neighbour(netlink, device, AF_INET6, interface->ipv6_address);
    return err_up(r);
}

int bridge_leave(const struct worker_net *net, const char *lease, int held_fd, char **out_problem)
{
    const struct invocation invocation = {net, "DEL", lease, "", held_fd};
    scope(buffer_fini) struct buffer output = {0};
    int r = run_plugin(&invocation, &output, out_problem);

    return r < 0 ? err_up(r) : r;
}

struct bridge_ports {
    uint32_t bridge;
    int *devices;
    size_t count;
};

static void note_bridge_port(void *context, const struct nlmsghdr *message)
{
    struct bridge_ports *ports = context;
    const struct ifinfomsg *header = mnl_nlmsg_get_payload(message);
    const struct nlattr *name = netlink_find(message, sizeof *header, IFLA_IFNAME);
    uint32_t master;

    if (!netlink_attribute(message, sizeof *header, IFLA_MASTER, &master, sizeof master) ||
        master != ports->bridge || !name || !text_starts_with(mnl_attr_get_str(name), "veth"))
        return;
    ports->devices = mem_grow(ports->devices, ports->count, sizeof *ports->devices);
    ports->devices[ports->count++] = header->ifi_index;
}

/* The kernel removes a task's veth pair with its namespace, but that happens in the background, and
 * only when no process or closing socket holds the namespace any more. So a failure is harmless. */
static void remove_bridge_ports(const struct worker_net *net)
{
    scope(netlink_close) struct netlink *netlink = NULL;
    struct bridge_ports ports = {.bridge = if_nametoindex(net->name)};
    const struct ifinfomsg header = {0};

    if (!ports.bridge || netlink_open(NETLINK_ROUTE, &netlink) < 0)
        return;
    mnl_attr_put_u32(netlink_begin(netlink, RTM_GETLINK, NLM_F_DUMP, &header, sizeof header),
                     IFLA_MASTER, ports.bridge);
    (void)netlink_request(netlink, note_bridge_port, &ports);
    for (size_t i = 0; i < ports.count; i++) {
        /* Not by name: another worker's task may have got the name meanwhile. */
        const struct ifinfomsg port = {.ifi_index = ports.devices[i]};

        netlink_begin(netlink, RTM_DELLINK, 0, &port, sizeof port);
        (void)netlink_request(netlink, NULL, NULL);
    }
    free(ports.devices);
}

int bridge_remove(const struct worker_net *net)
{
    scope(file_close) int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct ifreq down = {0};
    char name[IFNAMSIZ] = {0};

    if (fd < 0)
        return err_new(-errno);
    remove_bridge_ports(net);
    strncpy(name, net->name, sizeof name - 1);
    memcpy(down.ifr_name, name, sizeof name);
    if (ioctl(fd, SIOCSIFFLAGS, &down) < 0 || ioctl(fd, SIOCBRDELBR, name) < 0)
        return errno == ENODEV || errno == ENXIO ? 0 : err_new(-errno);
    return 0;
}
