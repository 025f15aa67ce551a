#include "server/net/floating.h"

#include <errno.h>
#include <ifaddrs.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/model/network/cidr.h"

enum { BACKLOG = 512, OFFER_BACKLOG = 8, USABLE = IFF_RUNNING | IFF_MULTICAST };

/* ---- interfaces */

static uint32_t ipv4_of(const struct sockaddr *address)
{
    return ntohl(((const struct sockaddr_in *)(const void *)address)->sin_addr.s_addr);
}

static void compare(const struct ifaddrs *entry, uint32_t address, struct floating_site *site)
{
    uint32_t own = ipv4_of(entry->ifa_addr), hosts = ~ipv4_of(entry->ifa_netmask);

    if (hosts == 0) {
        site->is_held |= own == address;
    } else if ((own | hosts) == (address | hosts)) {
        site->is_reserved |= own == address || !(address & hosts) || (address & hosts) == hosts;
        if (!*site->interface && (entry->ifa_flags & USABLE) == USABLE) /* Without its label. */
            snprintf(site->interface, sizeof site->interface, "%.*s",
                     (int)strcspn(entry->ifa_name, ":"), entry->ifa_name);
    }
}

int floating_locate(const char *address, struct floating_site *out)
{
    struct ifaddrs *all;
    uint32_t number;

    if (!ipv4_parse(address, &number))
        return err_new(-EINVAL);
    if (getifaddrs(&all) < 0)
        return err_new(-errno);
    *out = (struct floating_site){0};
    for (const struct ifaddrs *entry = all; entry; entry = entry->ifa_next)
        if (entry->ifa_addr && entry->ifa_netmask && entry->ifa_addr->sa_family == AF_INET)
            compare(entry, number, out);
    freeifaddrs(all);
    return 0;
}

/* ---- sockets */

int floating_listen(const struct sockaddr_storage *at, int type, int *out)
{
    static const int yes = 1;
    int fd = socket(AF_INET, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), r;

    if (fd < 0)
        return err_new(-errno);
    if (setsockopt(fd, IPPROTO_IP, IP_FREEBIND, &yes, sizeof yes) < 0 ||
        setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) < 0 ||
        bind(fd, (const struct sockaddr *)at, sizeof(struct sockaddr_in)) < 0 ||
        (type == SOCK_STREAM && listen(fd, BACKLOG) < 0)) {
        r = -errno;
        close(fd);
        return err_new(r);
    }
    *out = fd;
    return 0;
}

/* ---- offers */

static int offer_socket(const char *address, struct sockaddr_un *out_name)
{
    *out_name = (struct sockaddr_un){.sun_family = AF_UNIX};
    snprintf(out_name->sun_path + 1, sizeof out_name->sun_path - 1, "cais/api/%s", address);
    return socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
}

int floating_offer(const char *address, int *out)
{
    struct sockaddr_un name;
    int fd = offer_socket(address, &name), r;

    if (fd < 0)
        return err_new(-errno);
    if (bind(fd, (struct sockaddr *)&name, sizeof name) < 0 || listen(fd, OFFER_BACKLOG) < 0) {
        r = -errno;
        close(fd);
        return err_new(r);
    }
    *out = fd;
    return 0;
}

void floating_offer_renew(int offer)
{
    int fd;

    for (int i = 0; i <= OFFER_BACKLOG && (fd = accept4(offer, NULL, NULL, SOCK_CLOEXEC)) >= 0; i++)
        close(fd);
}

bool floating_is_offered(const char *address)
{
    struct sockaddr_un name;
    int fd = offer_socket(address, &name);
    bool is_offered = fd >= 0 && connect(fd, (struct sockaddr *)&name, sizeof name) == 0;

    if (fd >= 0)
        close(fd);
    return is_offered;
}
