#include "server/net/owner.h"

#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/number.h"
#include "storage/files/file.h"

/* Find the socket to which the kernel would deliver a packet from `remote` to `local`. */
static int query_socket(uint8_t protocol, struct sockaddr_in local, struct sockaddr_in remote,
                        struct inet_diag_msg *out)
{
    /* For UDP, the kernel swaps the two. */
    const struct sockaddr_in source = protocol == IPPROTO_UDP ? remote : local;
    const struct sockaddr_in destination = protocol == IPPROTO_UDP ? local : remote;
    const struct {
        struct nlmsghdr header;
        struct inet_diag_req_v2 body;
    } request = {
        {.nlmsg_len = sizeof request,
         .nlmsg_type = SOCK_DIAG_BY_FAMILY,
         .nlmsg_flags = NLM_F_REQUEST},
        {.sdiag_family = AF_INET,
         .sdiag_protocol = protocol,
         .id = {.idiag_sport = source.sin_port,
                .idiag_dport = destination.sin_port,
                .idiag_src = {source.sin_addr.s_addr},
                .idiag_dst = {destination.sin_addr.s_addr},
                .idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}}},
    };
    struct {
        struct nlmsghdr header;
        struct inet_diag_msg body;
    } response = {0};
    scope(file_close) int fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);

    /* The kernel responds during send(). */
    if (fd < 0 || send(fd, &request, sizeof request, 0) < 0 ||
        recv(fd, &response, sizeof response, MSG_DONTWAIT) < 0)
        return -errno;
    if (response.header.nlmsg_type != SOCK_DIAG_BY_FAMILY)
        return -ENOENT;
    *out = response.body;
    return 0;
}

bool owner_is_user(unsigned uid)
{
    const char *sudo = geteuid() == 0 ? getenv("SUDO_UID") : NULL;
    uint32_t invoker;

    return uid == geteuid() || uid == 0 ||
           (sudo && number_parse_u32(sudo, 0, UINT32_MAX, &invoker) && uid == invoker);
}

bool owner_is_peer(int fd)
{
    struct sockaddr_in own = {0}, peer = {0};
    struct inet_diag_msg found = {0};

    if (getsockname(fd, (struct sockaddr *)&own, &(socklen_t){sizeof own}) < 0 ||
        getpeername(fd, (struct sockaddr *)&peer, &(socklen_t){sizeof peer}) < 0 ||
        own.sin_family != AF_INET || query_socket(IPPROTO_TCP, peer, own, &found) < 0)
        return false;
    /* Without such a connection, the kernel reports any listener on the peer's port. A closed
     * socket has no inode, and is reported as root's. */
    return found.idiag_state != TCP_LISTEN && found.idiag_inode != 0 &&
           owner_is_user(found.idiag_uid);
}

bool owner_is_sender(const struct sockaddr_in *sender, const struct sockaddr_in *receiver)
{
    struct inet_diag_msg found = {0};

    return query_socket(IPPROTO_UDP, *sender, *receiver, &found) == 0 &&
           owner_is_user(found.idiag_uid);
}

static int check_protocol(int type, uint8_t protocol)
{
    scope(file_close) int fd = socket(AF_INET, type | SOCK_CLOEXEC, 0);
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    struct inet_diag_msg found;

    if (fd < 0 || bind(fd, (struct sockaddr *)&at, sizeof at) < 0 ||
        (type == SOCK_STREAM && listen(fd, 1) < 0) ||
        getsockname(fd, (struct sockaddr *)&at, &(socklen_t){sizeof at}) < 0)
        return -errno;
    return query_socket(protocol, at, (struct sockaddr_in){0}, &found) < 0 ? -EOPNOTSUPP : 0;
}

int owner_check_support(void)
{
    int r = check_protocol(SOCK_STREAM, IPPROTO_TCP);

    return r < 0 ? err_new(r) : 0;
}

bool owner_knows_senders(void)
{
    return check_protocol(SOCK_DGRAM, IPPROTO_UDP) == 0;
}
