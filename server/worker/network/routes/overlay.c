#include "server/worker/network/routes/overlay.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/genetlink.h>
#include <linux/wireguard.h>
#include <net/if.h>
#include <netinet/in.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "server/base/base64.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/system/program.h"
#include "server/system/program_path.h"
#include "server/worker/network/public/sysctl.h"
#include "storage/files/file.h"

enum {
    RP_FILTER_LOOSE = 2,
    PROGRAM_TIMEOUT_MS = 20000,
    KEEPALIVE_S = 25,    /* Keeps the path open through stateful firewalls. */
    ETHERNET_MTU = 1500, /* A larger local MTU says nothing about the rest of the path. */
    HEADERS_BYTES = 80,  /* IPv6, UDP and WireGuard headers. */
    IPV6_MIN_MTU = 1280,
};

static const char tun[] = "/dev/net/tun";

/* ---- host support */

/* The query also makes the kernel load its module. */
bool overlay_is_in_kernel(void)
{
    const struct genlmsghdr header = {.cmd = CTRL_CMD_GETFAMILY, .version = 1};
    scope(netlink_close) struct netlink *netlink = NULL;

    if (netlink_open(NETLINK_GENERIC, &netlink) < 0)
        return false;
    mnl_attr_put_strz(netlink_begin(netlink, GENL_ID_CTRL, 0, &header, sizeof header),
                      CTRL_ATTR_FAMILY_NAME, WG_GENL_NAME);
    return netlink_request(netlink, NULL, NULL) == 0;
}

char *overlay_unavailable_reason(void)
{
    scope(text_free) char *wg = program_path("wg");
    scope(text_free) char *daemon = program_path("wireguard-go");
    scope(file_close) int fd = -1;

    if (!wg)
        return mem_string(
            "wg, which configures WireGuard, is not installed: apt-get install wireguard-tools");
    if (overlay_is_in_kernel())
        return NULL;
    if (!daemon)
        return mem_string("the kernel has no WireGuard: apt-get install wireguard-go");
    fd = open(tun, O_RDWR | O_CLOEXEC);
    if (fd < 0)
        return mem_format(
            "the kernel has no WireGuard, and wireguard-go needs %s (%s): modprobe tun", tun,
            strerror(errno));
    return NULL;
}

/* ---- the port */

/* WireGuard listens on all addresses of both families. */
static bool is_unused(uint16_t port)
{
    const struct sockaddr_in6 both = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
    const struct sockaddr_in one = {.sin_family = AF_INET, .sin_port = htons(port)};
    scope(file_close) int fd = socket(AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    int no = 0;

    if (fd >= 0 && setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &no, sizeof no) == 0)
        return bind(fd, (const struct sockaddr *)&both, sizeof both) == 0;
    file_close(fd);
    fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    return bind(fd, (const struct sockaddr *)&one, sizeof one) == 0;
}

static char *mark_of(unsigned port)
{
    return mem_format("port-%u", port);
}

static bool is_reserved(const struct worker_net *net, unsigned port)
{
    scope(text_free) char *mark = mark_of(port);

    return worker_net_has_mark(net, mark);
}

int overlay_reserve_port(const struct worker_net *net, uint16_t first, uint16_t *out)
{
    scope(text_free) char *name = overlay_name(net);
    unsigned end = first + OVERLAY_PORTS <= UINT16_MAX ? first + OVERLAY_PORTS : UINT16_MAX + 1;
    bool listens = if_nametoindex(name) != 0;

    for (unsigned port = first; port < end && listens; port++) {
        if (!is_reserved(net, port))
            continue;
        *out = (uint16_t)port;
        return 0;
    }
    for (unsigned port = first; port < end; port++) {
        scope(text_free) char *mark = mark_of(port);
        int r = worker_net_reserve(net, mark);

        if (r == 0 && is_unused((uint16_t)port)) {
            *out = (uint16_t)port;
            return 0;
        }
        if (r == 0)
            r = worker_net_set_mark(net, mark, false);
        if (r < 0)
            return err_up(r);
    }
    return err_new(-EADDRINUSE);
}

/* ---- the configuration */

void overlay_public_key(const uint8_t private_key[OVERLAY_KEY_BYTES],
                        uint8_t out[OVERLAY_KEY_BYTES])
{
    EVP_PKEY *key =
        EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, NULL, private_key, OVERLAY_KEY_BYTES);
    size_t len = OVERLAY_KEY_BYTES;

    mem_must_have(key);
    must_do(EVP_PKEY_get_raw_public_key(key, out, &len) == 1);
    EVP_PKEY_free(key);
}

/* Only numeric values from the peer are written, never its strings. */
static void write_peer(const struct peer_route *peer_route, struct buffer *out)
{
    const Network__Host *host = peer_route->peer->host;
    const struct cidr subnet = cidr_of_tasks(host->subnet, WORKER_SUBNET_PREFIX, false);
    const struct cidr subnet6 = cidr_of_tasks(host->subnet, WORKER_SUBNET_PREFIX, true);
    char text[CIDR_TEXT_BYTES];

    buffer_append_text(out, "[Peer]\nPublicKey = ");
    base64_append((struct bytes){host->overlay_key.data, host->overlay_key.len}, out);
    cidr_print(&peer_route->address, text);
    text[strcspn(text, "/")] = '\0';
    buffer_append_format(
        out, peer_route->address.is_ipv6 ? "\nEndpoint = [%s]:%u" : "\nEndpoint = %s:%u", text,
        host->overlay_port);
    buffer_append_format(out, "\nPersistentKeepalive = %d", KEEPALIVE_S);
    buffer_append_format(out, "\nAllowedIPs = %s", cidr_print(&subnet, text));
    buffer_append_format(out, ", %s", cidr_print(&subnet6, text));
    for (size_t i = 0; i < peer_route->machine.count; i++)
        buffer_append_format(out, ", %s/32", ipv4_print(peer_route->machine.list[i], text));
    buffer_append_text(out, "\n");
}

/* If two peers have the same address, the later one gets it: it is the worker of a reinstalled
 * machine. */
void overlay_write(const uint8_t private_key[OVERLAY_KEY_BYTES], uint16_t port,
                   const struct route_plan *plan, struct buffer *out)
{
    buffer_append_text(out, "[Interface]\nPrivateKey = ");
    base64_append((struct bytes){private_key, OVERLAY_KEY_BYTES}, out);
    buffer_append_format(out, "\nListenPort = %u\n", port);
    for (size_t i = 0; i < plan->count; i++)
        if (peer_route_has_tunnel(&plan->list[i]))
            write_peer(&plan->list[i], out);
}

/* ---- the interface */

char *overlay_name(const struct worker_net *net)
{
    return mem_format("wg%s", net->name);
}

/* Run the program named argv[0] with an empty environment, because both programs react to
 * environment variables. */
static char *run(const char **argv, struct bytes input)
{
    static const char *const environment[] = {NULL};
    scope(text_free) char *path = program_path(argv[0]);
    const struct program program = {.argv = argv,
                                    .environment = environment,
                                    .input = input,
                                    .timeout_ms = PROGRAM_TIMEOUT_MS,
                                    .is_foreign = true};
    char *problem = NULL;
    int r;

    if (path)
        argv[0] = path;
    r = program_run(&program, NULL, &problem);
    return r < 0 ? mem_format("%s: %s", argv[0], strerror(-r)) : problem;
}

/* wireguard-go returns once the interface and its socket exist, and leaves a daemon running. */
static char *create_interface(struct netlink *netlink, const char *name)
{
    int r = interface_create(netlink, name, WG_GENL_NAME);

    if (r == -EOPNOTSUPP)
        return run((const char *[]){"wireguard-go", name, NULL}, (struct bytes){0});
    return r < 0 ? mem_format("cannot create the interface %s: %s", name, strerror(-r)) : NULL;
}

static uint32_t mtu_over(uint32_t segment_mtu)
{
    uint32_t outer = segment_mtu && segment_mtu < ETHERNET_MTU ? segment_mtu : ETHERNET_MTU;

    return outer > IPV6_MIN_MTU + HEADERS_BYTES ? outer - HEADERS_BYTES : IPV6_MIN_MTU;
}

/* Without a packet mark, the return route to a host bypasses the overlay, so strict reverse-path
 * filtering would drop that host's packets. The kernel is always strict on an interface without an
 * address. WireGuard checks source addresses itself. */
static int loosen_rp_filter(struct netlink *netlink, const struct worker_net *net, const char *name,
                            int device)
{
    const struct cidr gateway = cidr_of_tasks(net->subnet + 1, 32, false);
    int r = interface_address_add(netlink, device, &gateway);

    return err_up(r < 0 ? r : sysctl_set("ipv4/conf", name, "rp_filter", RP_FILTER_LOOSE));
}

char *overlay_bring_up(struct netlink *netlink, const struct worker_net *net, uint32_t segment_mtu,
                       int *out_device)
{
    scope(text_free) char *name = overlay_name(net);
    char *problem = if_nametoindex(name) ? NULL : create_interface(netlink, name);
    int device = (int)if_nametoindex(name), r;

    if (problem)
        return problem;
    r = device ? interface_set_up(netlink, device, mtu_over(segment_mtu)) : -ENODEV;
    if (r == 0)
        r = loosen_rp_filter(netlink, net, name, device);
    if (r < 0)
        return mem_format("cannot bring up the interface %s: %s", name, strerror(-r));
    *out_device = device;
    return NULL;
}

/* The configuration goes through stdin so that the key is never on disk. */
char *overlay_configure(const struct worker_net *net, const struct buffer *configuration)
{
    scope(text_free) char *name = overlay_name(net);

    return run((const char *[]){"wg", "syncconf", name, "/dev/stdin", NULL},
               (struct bytes){configuration->base, configuration->len});
}
