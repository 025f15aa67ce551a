#include "server/worker/network/network_sockets.h"

#include <errno.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/param.h>

#include "server/base/err.h"

static void collect_socket(void *out, const struct nlmsghdr *message)
{
    struct tcp_socket socket;
    struct tcp_info info = {0};
    const struct nlattr *attribute;

    if (mnl_nlmsg_get_payload_len(message) < sizeof socket.diag)
        return;
    memcpy(&socket.diag, mnl_nlmsg_get_payload(message), sizeof socket.diag);
    attribute = netlink_find(message, sizeof socket.diag, INET_DIAG_INFO);
    if (attribute) /* Its length depends on the kernel's version. */
        memcpy(&info, mnl_attr_get_payload(attribute),
               MIN(sizeof info, mnl_attr_get_payload_len(attribute)));
    socket.silent_ms = MIN(info.tcpi_last_data_recv, info.tcpi_last_ack_recv);
    buffer_append(out, &socket, sizeof socket);
}

static int list_family(struct netlink *netlink, uint8_t family, uint32_t states, struct buffer *out)
{
    const struct inet_diag_req_v2 request = {.sdiag_family = family,
                                             .sdiag_protocol = IPPROTO_TCP,
                                             .idiag_ext = 1 << (INET_DIAG_INFO - 1),
                                             .idiag_states = states};

    netlink_begin(netlink, SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, &request, sizeof request);
    return err_up(netlink_request(netlink, collect_socket, out));
}

int sockets_list(struct netlink *netlink, uint32_t states, struct buffer *out)
{
    int r = list_family(netlink, AF_INET, states, out);

    return err_up(r < 0 ? r : list_family(netlink, AF_INET6, states, out));
}

/* The request carries the socket's cookie, so it cannot hit another socket. A socket without an
 * inode has no owning program, yet or any more, and old kernels refuse to destroy some of those. */
int socket_abort(struct netlink *netlink, const struct tcp_socket *socket, size_t *count)
{
    const struct inet_diag_req_v2 request = {.sdiag_family = socket->diag.idiag_family,
                                             .sdiag_protocol = IPPROTO_TCP,
                                             .id = socket->diag.id};
    int r;

    netlink_begin(netlink, SOCK_DESTROY, 0, &request, sizeof request);
    r = netlink_request(netlink, NULL, NULL);
    *count += r == 0;
    return r == -ENOENT || r == -ESTALE || socket->diag.idiag_inode == 0 ? 0 : err_up(r);
}
