#include "server/worker/network/routes/netlink.h"

#include <errno.h>
#include <stdalign.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"

enum {
    REQUEST_BYTES = 1024,
    RESPONSE_BYTES = 32768, /* The kernel's maximum for one datagram of a dump. */
};

struct netlink {
    struct mnl_socket *socket;
    uint32_t sequence;
    alignas(struct nlmsghdr) char request[REQUEST_BYTES];
    alignas(struct nlmsghdr) char response[RESPONSE_BYTES];
};

int netlink_open(int bus, struct netlink **out)
{
    scope(netlink_close) struct netlink *netlink = mem_new(struct netlink);

    netlink->socket = mnl_socket_open2(bus, SOCK_CLOEXEC);
    if (!netlink->socket || mnl_socket_bind(netlink->socket, 0, MNL_SOCKET_AUTOPID) < 0)
        return err_new(-errno);
    *out = steal(netlink);
    return 0;
}

void netlink_close(struct netlink *netlink)
{
    if (netlink && netlink->socket)
        mnl_socket_close(netlink->socket);
    free(netlink);
}

int netlink_subscribe(struct netlink *netlink, int group)
{
    return mnl_socket_setsockopt(netlink->socket, NETLINK_ADD_MEMBERSHIP, &group, sizeof group) < 0
               ? err_new(-errno)
               : 0;
}

struct nlmsghdr *netlink_begin(struct netlink *netlink, uint16_t type, uint16_t flags,
                               const void *header, size_t header_len)
{
    struct nlmsghdr *message = mnl_nlmsg_put_header(netlink->request);

    message->nlmsg_type = type;
    message->nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK | flags;
    message->nlmsg_seq = ++netlink->sequence;
    memcpy(mnl_nlmsg_put_extra_header(message, header_len), header, header_len);
    return message;
}

/* Both an acknowledgement and the end of a dump start with 0 or -errno. */
static int result_of(const struct nlmsghdr *message)
{
    int result = -EBADMSG;

    if (mnl_nlmsg_get_payload_len(message) >= sizeof result)
        memcpy(&result, mnl_nlmsg_get_payload(message), sizeof result);
    return result < 0 ? err_new(result) : 0;
}

/* mnl_cb_run() is not used because it aborts a dump during which something changes, which happens
 * constantly as tasks start and stop. */
int netlink_request(struct netlink *netlink, netlink_each *each, void *context)
{
    const struct nlmsghdr *request = (const struct nlmsghdr *)netlink->request;

    if (mnl_socket_sendto(netlink->socket, request, request->nlmsg_len) < 0)
        return err_new(-errno);
    for (;;) {
        int left = (int)mnl_socket_recvfrom(netlink->socket, netlink->response, RESPONSE_BYTES);

        if (left < 0 && errno != EINTR)
            return err_new(-errno);
        for (const struct nlmsghdr *message = (const struct nlmsghdr *)netlink->response;
             mnl_nlmsg_ok(message, left); message = mnl_nlmsg_next(message, &left)) {
            if (message->nlmsg_seq != netlink->sequence)
                continue;
            if (message->nlmsg_type == NLMSG_ERROR || message->nlmsg_type == NLMSG_DONE)
                return err_up(result_of(message));
            if (each)
                each(context, message);
        }
    }
}

int netlink_drain(struct netlink *netlink, netlink_each *each, void *context)
{
    const int fd = mnl_socket_get_fd(netlink->socket);
    int left;

    while ((left = (int)recv(fd, netlink->response, RESPONSE_BYTES, MSG_DONTWAIT)) >= 0)
        for (const struct nlmsghdr *message = (const struct nlmsghdr *)netlink->response;
             mnl_nlmsg_ok(message, left); message = mnl_nlmsg_next(message, &left))
            each(context, message);
    return errno == EAGAIN ? 0 : err_new(-errno);
}

static const struct nlattr *find_between(const void *first, const char *end, uint16_t type)
{
    for (const struct nlattr *attribute = first;
         mnl_attr_ok(attribute, (int)(end - (const char *)attribute));
         attribute = mnl_attr_next(attribute))
        if (mnl_attr_get_type(attribute) == type)
            return attribute;
    return NULL;
}

const struct nlattr *netlink_find(const struct nlmsghdr *message, size_t header_len, uint16_t type)
{
    return find_between(mnl_nlmsg_get_payload_offset(message, header_len),
                        mnl_nlmsg_get_payload_tail(message), type);
}

const struct nlattr *netlink_find_in(const struct nlattr *nest, uint16_t type)
{
    if (!nest)
        return NULL;
    return find_between(mnl_attr_get_payload(nest), (const char *)nest + nest->nla_len, type);
}

bool netlink_attribute(const struct nlmsghdr *message, size_t header_len, uint16_t type, void *out,
                       size_t len)
{
    const struct nlattr *attribute = netlink_find(message, header_len, type);

    if (!attribute || mnl_attr_get_payload_len(attribute) != len)
        return false;
    memcpy(out, mnl_attr_get_payload(attribute), len);
    return true;
}
