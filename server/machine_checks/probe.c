#include "server/machine_checks/probe.h"

#include <errno.h>
#include <netinet/icmp6.h>
#include <netinet/ip6.h>
#include <netinet/ip_icmp.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/net/address.h"
#include "server/system/clock.h"

enum { PING_INTERVAL_MS = 300 };

static bool is_ipv6(const struct probe *probe)
{
    return probe->to.ss_family == AF_INET6;
}

static int ip_level(const struct probe *probe)
{
    return is_ipv6(probe) ? IPPROTO_IPV6 : IPPROTO_IP;
}

static void set_option(int fd, int level, int name, int value)
{
    setsockopt(fd, level, name, &value, sizeof value);
}

static int get_option(int fd, int level, int name)
{
    int value = 0;

    getsockopt(fd, level, name, &value, &(socklen_t){sizeof value});
    return value;
}

/* ---- TCP */

static int open_tcp(const struct probe *probe)
{
    const struct linger reset = {.l_onoff = 1};
    int fd = socket(probe->to.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return fd;
    set_option(fd, IPPROTO_TCP, TCP_QUICKACK, 0); /* Delays the handshake's ACK by 200 ms. */
    set_option(fd, ip_level(probe), is_ipv6(probe) ? IPV6_RECVERR : IP_RECVERR, 1);
    set_option(fd, IPPROTO_IP, IP_TTL, PROBE_TTL);
    setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    return fd;
}

/* A firewall's "port unreachable" is ECONNREFUSED too, but only ICMP fills the error queue. */
static void finish_tcp(struct probe *probe, int fd)
{
    probe->error = get_option(fd, SOL_SOCKET, SO_ERROR);
    if (probe->error == 0 || probe->error == ECONNRESET || probe->error == EPIPE)
        probe->result = PROBE_PASSED;
    else if (probe->error == ECONNREFUSED && recv(fd, &(char){0}, 1, MSG_ERRQUEUE) < 0)
        probe->result = PROBE_CLOSED;
    else
        probe->result = PROBE_REJECTED;
}

/* ---- ping */

/* Even root has ping sockets only if net.ipv4.ping_group_range allows it. */
static int open_ping(const struct probe *probe)
{
    int protocol = is_ipv6(probe) ? IPPROTO_ICMPV6 : IPPROTO_ICMP;
    int fd = socket(probe->to.ss_family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, protocol);

    if (fd < 0)
        fd = socket(probe->to.ss_family, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, protocol);
    if (fd >= 0)
        set_option(fd, ip_level(probe), is_ipv6(probe) ? IPV6_MTU_DISCOVER : IP_MTU_DISCOVER,
                   IP_PMTUDISC_DO);
    return fd;
}

/* The payload is zeroes, which add nothing to the checksum. The kernel computes that of ICMPv6. */
static void send_ping(const struct probe *probe, int fd, size_t len)
{
    struct icmphdr *header = mem_zeroed(1, len);

    header->type = is_ipv6(probe) ? ICMP6_ECHO_REQUEST : ICMP_ECHO;
    header->checksum = htons((uint16_t) ~(ICMP_ECHO << 8));
    send(fd, header, len, 0);
    free(header);
}

static int large_ping_len(const struct probe *probe)
{
    return probe->mtu - (int)(is_ipv6(probe) ? sizeof(struct ip6_hdr) : sizeof(struct iphdr));
}

/* The MTU is read each time, because a router may have reported a smaller one, which is fine. */
static void send_pings(struct probe *probe, int fd)
{
    probe->mtu = get_option(fd, ip_level(probe), is_ipv6(probe) ? IPV6_MTU : IP_MTU);
    if (large_ping_len(probe) < (int)sizeof(struct icmphdr))
        return;
    send_ping(probe, fd, (size_t)large_ping_len(probe));
    send_ping(probe, fd, sizeof(struct icmphdr));
}

/* A reply to another program's ping is equally good evidence. Raw IPv4 sockets also receive the IP
 * header. */
static void receive_ping(struct probe *probe, int fd)
{
    uint8_t packet[IP_MAXPACKET];
    ssize_t len = recv(fd, packet, sizeof packet, 0), at = 0;

    if (len > 0 && !is_ipv6(probe) && get_option(fd, SOL_SOCKET, SO_TYPE) == SOCK_RAW)
        at = (ssize_t)(packet[0] & 0xf) * 4;
    if (len > at && packet[at] == (is_ipv6(probe) ? ICMP6_ECHO_REPLY : ICMP_ECHOREPLY))
        probe->result = len - at >= large_ping_len(probe) ? PROBE_PASSED : PROBE_ONLY_SMALL;
}

/* ---- both */

/* Return the socket, or -1 if the probe already has its result. */
static int start(struct probe *probe)
{
    int fd = probe->kind == PROBE_CONNECT ? open_tcp(probe) : open_ping(probe);

    probe->result = PROBE_SILENT;
    if (fd >= 0 &&
        (connect(fd, (struct sockaddr *)&probe->to, sizeof probe->to) == 0 || errno == EINPROGRESS))
        return fd;
    probe->error = errno;
    probe->result = fd < 0 || errno == EADDRNOTAVAIL ? PROBE_IMPOSSIBLE : PROBE_REJECTED;
    if (fd >= 0)
        close(fd);
    return -1;
}

/* Wait for responses, and close the sockets that are done. Return whether any is left. */
static bool collect(struct probe *probes, struct pollfd *fds, size_t count, int timeout_ms)
{
    bool is_pending = false;

    poll(fds, count, timeout_ms);
    for (size_t i = 0; i < count; i++) {
        bool is_tcp = probes[i].kind == PROBE_CONNECT;

        if (fds[i].fd >= 0 && fds[i].revents) {
            (is_tcp ? finish_tcp : receive_ping)(&probes[i], fds[i].fd);
            if (is_tcp || probes[i].result == PROBE_PASSED) {
                close(fds[i].fd);
                fds[i].fd = -1;
            }
        }
        is_pending |= fds[i].fd >= 0;
    }
    return is_pending;
}

/* The timeout is counted in intervals, so that a stall of this process costs only one of them. */
static void run_batch(struct probe *probes, size_t count, unsigned timeout_ms)
{
    struct pollfd fds[PROBES_AT_ONCE];
    bool is_pending = true;

    for (size_t i = 0; i < count; i++)
        fds[i] = (struct pollfd){.fd = start(&probes[i]),
                                 .events = probes[i].kind == PROBE_CONNECT ? POLLOUT : POLLIN};
    for (unsigned round = 0; is_pending && round < timeout_ms / PING_INTERVAL_MS; round++) {
        uint64_t now_ms = clock_steady_ms(), end_ms = now_ms + PING_INTERVAL_MS;

        for (size_t i = 0; i < count; i++)
            if (fds[i].fd >= 0 && probes[i].kind == PROBE_MTU)
                send_pings(&probes[i], fds[i].fd);
        for (; is_pending && now_ms < end_ms; now_ms = clock_steady_ms())
            is_pending = collect(probes, fds, count, (int)(end_ms - now_ms));
    }
    for (size_t i = 0; i < count; i++)
        if (fds[i].fd >= 0)
            close(fds[i].fd);
}

void probes_run(struct probe *probes, size_t count, unsigned timeout_ms)
{
    for (size_t at = 0; at < count; at += PROBES_AT_ONCE)
        run_batch(probes + at, count - at < PROBES_AT_ONCE ? count - at : PROBES_AT_ONCE,
                  timeout_ms);
}

/* ---- addresses */

bool probe_resolve(const char *host, uint16_t port, struct sockaddr_storage *out)
{
    scope(text_free) char *text = mem_format(strchr(host, ':') ? "[%s]:%u" : "%s:%u", host, port);

    return address_parse(text, out, NULL) == 0;
}

struct ifaddrs *own_addresses_read(void)
{
    struct ifaddrs *all;

    return getifaddrs(&all) < 0 ? NULL : all;
}

const char *own_interface_of(const struct ifaddrs *all, const struct sockaddr_storage *address)
{
    size_t len =
        address->ss_family == AF_INET ? sizeof(struct sockaddr_in) : sizeof(struct sockaddr_in6);

    for (const struct ifaddrs *one = all; one; one = one->ifa_next) {
        struct sockaddr_storage own = {0};

        if (!one->ifa_addr || one->ifa_addr->sa_family != address->ss_family)
            continue;
        memcpy(&own, one->ifa_addr, len);
        address_set_port(&own, address_port(address));
        if (address_equals(&own, address))
            return one->ifa_name;
    }
    return address_is_loopback((const struct sockaddr *)address) ? "lo" : NULL;
}
