#include "server/manager/detection/prober.h"

#include <errno.h>
#include <linux/errqueue.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/net/address.h"

enum { ATTEMPTS_MAX = 256 }; /* Each has a descriptor. */

struct attempt {
    struct list link;
    struct prober *prober;
    struct machine_probe probe;
    struct sockaddr_storage to;
    uint64_t deadline_ms;
    int fd;
    uv_poll_t poll;
};

struct prober {
    struct prober_config config;
    struct list attempts; /* Oldest first. */
    size_t count;
    uv_timer_t timer;
};

static void free_owner(uv_handle_t *handle)
{
    free(handle->data);
}

static void attempt_close(struct attempt *attempt)
{
    list_remove(&attempt->link);
    attempt->prober->count--;
    uv_close((uv_handle_t *)&attempt->poll, free_owner);
    close(attempt->fd);
}

/* Return whether an ICMP error has ended the attempt, and if so its sender, with port 0. */
static bool read_icmp_sender(int fd, struct sockaddr_storage *out)
{
    struct icmp_error {
        struct sock_extended_err error;
        struct sockaddr_in6 sender; /* Or a sockaddr_in. */
    };
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(struct icmp_error))] = {0};
    struct msghdr message = {.msg_control = control, .msg_controllen = sizeof control};

    if (recvmsg(fd, &message, MSG_ERRQUEUE) < 0)
        return false;
    *out = (struct sockaddr_storage){0};
    memcpy(out, CMSG_DATA((struct cmsghdr *)control) + offsetof(struct icmp_error, sender),
           sizeof(struct sockaddr_in6));
    return true;
}

/* Other errors come from this machine. */
static bool has_tcp_answer(int fd)
{
    struct sockaddr_storage peer;
    int error = 0;

    getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof error});
    return error == ECONNREFUSED || error == ECONNRESET ||
           getpeername(fd, (struct sockaddr *)&peer, &(socklen_t){sizeof peer}) == 0;
}

/* An ICMP error from a router says nothing about the machine, whatever its code. */
static bool has_answer(struct attempt *attempt)
{
    struct sockaddr_storage sender;

    attempt->probe.is_rejected = read_icmp_sender(attempt->fd, &sender);
    if (!attempt->probe.is_rejected)
        return has_tcp_answer(attempt->fd);
    address_set_port(&attempt->to, 0);
    return address_equals(&sender, &attempt->to);
}

static void attempt_finish(struct attempt *attempt)
{
    const struct prober_config *config = &attempt->prober->config;

    if (has_answer(attempt))
        config->answered(config->context, &attempt->probe);
    attempt_close(attempt);
}

static void on_ready(uv_poll_t *poll, int status, int events)
{
    (void)status, (void)events;
    attempt_finish(poll->data);
}

/* After a stall, this runs before the loop has polled, so expired attempts may have an answer. */
static void on_timer(uv_timer_t *timer)
{
    struct prober *prober = timer->data;
    uint64_t now_ms = uv_now(timer->loop);

    list_each (link, &prober->attempts) {
        struct attempt *attempt = list_entry(link, struct attempt, link);

        if (attempt->deadline_ms > now_ms) {
            uv_timer_start(timer, on_timer, attempt->deadline_ms - now_ms, 0);
            return;
        }
        attempt_finish(attempt);
    }
}

static bool parse_address(const char *address, uint16_t port, struct sockaddr_storage *out)
{
    return uv_ip4_addr(address, port, (struct sockaddr_in *)out) == 0 ||
           uv_ip6_addr(address, port, (struct sockaddr_in6 *)out) == 0;
}

/* Return a connecting socket, or -1. Closing it resets the connection, and leaves no TIME_WAIT. */
static int dial(const struct sockaddr_storage *source, const struct sockaddr_storage *to)
{
    static const struct linger reset = {.l_onoff = 1};
    bool is_ipv6 = to->ss_family == AF_INET6;
    int fd = socket(to->ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return -1;
    setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    setsockopt(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &(int){1}, sizeof(int));
    setsockopt(fd, is_ipv6 ? IPPROTO_IPV6 : IPPROTO_IP, is_ipv6 ? IPV6_RECVERR : IP_RECVERR,
               &(int){1}, sizeof(int));
    if ((source->ss_family != to->ss_family || address_is_any(source) ||
         bind(fd, (const struct sockaddr *)source, sizeof *source) == 0) &&
        (connect(fd, (const struct sockaddr *)to, sizeof *to) == 0 || errno == EINPROGRESS))
        return fd;
    close(fd);
    return -1;
}

bool prober_send(struct prober *prober, const char *address, const struct machine_probe *probe)
{
    struct sockaddr_storage to = {0};
    int fd = prober->count < ATTEMPTS_MAX && parse_address(address, prober->config.port, &to)
                 ? dial(&prober->config.source, &to)
                 : -1;
    uv_loop_t *loop = prober->timer.loop;
    struct attempt *attempt;

    if (fd < 0)
        return false;
    attempt = mem_new(struct attempt);
    *attempt = (struct attempt){.prober = prober,
                                .probe = *probe,
                                .to = to,
                                .deadline_ms = uv_now(loop) + MACHINE_PROBE_MS,
                                .fd = fd};
    if (uv_poll_init_socket(loop, &attempt->poll, fd) < 0) {
        close(fd);
        free(attempt);
        return false;
    }
    attempt->poll.data = attempt;
    uv_poll_start(&attempt->poll, UV_WRITABLE, on_ready);
    list_append(&prober->attempts, &attempt->link);
    if (prober->count++ == 0)
        uv_timer_start(&prober->timer, on_timer, MACHINE_PROBE_MS, 0);
    return true;
}

struct prober *prober_open(uv_loop_t *loop, const struct prober_config *config)
{
    struct prober *prober = mem_new(struct prober);

    prober->config = *config;
    list_init(&prober->attempts);
    must_succeed(uv_timer_init(loop, &prober->timer));
    prober->timer.data = prober;
    return prober;
}

void prober_close(struct prober *prober)
{
    if (!prober)
        return;
    list_each (link, &prober->attempts)
        attempt_close(list_entry(link, struct attempt, link));
    uv_close((uv_handle_t *)&prober->timer, free_owner);
}
