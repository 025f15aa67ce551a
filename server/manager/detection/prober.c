#include "server/manager/detection/prober.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/base/list.h"
#include "proto/base/mem.h"
#include "proto/base/must.h"
#include "server/net/address.h"

enum { ATTEMPTS_MAX = 256 }; /* Each has a descriptor. */

struct attempt {
    struct list link;
    struct prober *prober;
    struct machine_probe probe;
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

/* Other errors come from routers, or from this machine. */
static bool has_answer(int fd)
{
    struct sockaddr_storage peer;
    int error = 0;

    getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof error});
    return error == ECONNREFUSED || error == ECONNRESET ||
           getpeername(fd, (struct sockaddr *)&peer, &(socklen_t){sizeof peer}) == 0;
}

static void attempt_finish(struct attempt *attempt)
{
    const struct prober_config *config = &attempt->prober->config;

    if (has_answer(attempt->fd))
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

/* Return a connecting socket, or -1. Closing it resets the connection, and leaves no TIME_WAIT. */
static int dial(const struct prober_config *config, const char *address)
{
    static const struct linger reset = {.l_onoff = 1};
    const struct sockaddr_storage *source = &config->source;
    struct sockaddr_storage to = {0};
    int fd;

    if (uv_ip4_addr(address, config->port, (struct sockaddr_in *)&to) != 0 &&
        uv_ip6_addr(address, config->port, (struct sockaddr_in6 *)&to) != 0)
        return -1;
    fd = socket(to.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return -1;
    setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    setsockopt(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &(int){1}, sizeof(int));
    if ((source->ss_family != to.ss_family || address_is_any(source) ||
         bind(fd, (const struct sockaddr *)source, sizeof *source) == 0) &&
        (connect(fd, (struct sockaddr *)&to, sizeof to) == 0 || errno == EINPROGRESS))
        return fd;
    close(fd);
    return -1;
}

bool prober_send(struct prober *prober, const char *address, const struct machine_probe *probe)
{
    int fd = prober->count < ATTEMPTS_MAX ? dial(&prober->config, address) : -1;
    uv_loop_t *loop = prober->timer.loop;
    struct attempt *attempt;

    if (fd < 0)
        return false;
    attempt = mem_new(struct attempt);
    *attempt = (struct attempt){.prober = prober,
                                .probe = *probe,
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
