#include "server/worker/network/names/forwarding.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/net/address.h"
#include "server/system/random_bytes.h"
#include "server/worker/network/names/dns_socket.h"
#include "storage/files/file.h"

enum {
    NEXT_MS = 1000,
    /* Timeout after the last server was tried. Clients will have retried by then. */
    LAST_MS = 8000,
    AVOID_MS = 30000,
};

struct attempt {
    struct forwarding *forwarding;
    struct sockaddr_storage to;
    struct dns_socket *socket; /* NULL if the attempt has not started or has failed. */
    uint16_t id;
};

struct forwarding {
    uv_timer_t timer;
    struct name_request *request;
    struct upstreams *upstreams;
    struct buffer message;
    struct buffer failure; /* The last error answer; empty if there is none. */
    struct attempt attempts[MAX_UPSTREAMS];
    size_t count, tried;
};

/* ---- finishing */

static void on_closed(uv_handle_t *timer)
{
    struct forwarding *forwarding = timer->data;

    buffer_fini(&forwarding->message);
    buffer_fini(&forwarding->failure);
    free(forwarding);
}

static void cancel(void *work)
{
    struct forwarding *forwarding = work;

    for (size_t i = 0; i < forwarding->tried; i++)
        dns_socket_close(forwarding->attempts[i].socket);
    uv_close((uv_handle_t *)&forwarding->timer, on_closed);
}

static void set_id(struct buffer *message, uint16_t id)
{
    message->base[0] = (uint8_t)(id >> 8);
    message->base[1] = (uint8_t)id;
}

static void finish(struct forwarding *forwarding, struct buffer *answer)
{
    struct name_request *request = forwarding->request;

    if (answer->len == 0)
        dns_query_fail(&request->query, DNS_SERVFAIL, answer);
    set_id(answer, request->query.id);
    cancel(forwarding);
    request->answer(request, (struct bytes){answer->base, answer->len});
}

/* ---- attempts */

static void try_next(struct forwarding *forwarding);

static void on_attempt_failed(void *context)
{
    struct attempt *attempt = context;

    dns_socket_close(steal(attempt->socket));
    try_next(attempt->forwarding);
}

/* Servers that were tried before this one and are still silent are tried last for a while. */
static void avoid_earlier_servers(const struct attempt *answered)
{
    const struct forwarding *forwarding = answered->forwarding;
    struct upstreams *upstreams = forwarding->upstreams;

    for (const struct attempt *attempt = forwarding->attempts; attempt < answered; attempt++)
        for (size_t i = 0; i < upstreams->count; i++)
            if (attempt->socket && address_equals(&attempt->to, &upstreams->list[i].address))
                upstreams->list[i].avoid_until_ms = uv_now(forwarding->timer.loop) + AVOID_MS;
}

static void on_received(void *context, struct bytes message)
{
    struct attempt *attempt = context;
    struct forwarding *forwarding = attempt->forwarding;
    scope(buffer_fini) struct buffer answer = {0};
    enum dns_code code;

    if (!dns_query_is_answered(&forwarding->request->query, attempt->id, message))
        return;
    code = dns_code_of(message);
    if (code == DNS_SERVFAIL || code == DNS_NOTIMP || code == DNS_REFUSED) {
        buffer_clear(&forwarding->failure);
        buffer_append(&forwarding->failure, message.base, message.len);
        on_attempt_failed(attempt);
        return;
    }
    avoid_earlier_servers(attempt);
    buffer_append(&answer, message.base, message.len);
    finish(forwarding, &answer);
}

/* Return a descriptor, or -1. */
static int connect_to(const struct sockaddr_storage *to, bool is_tcp)
{
    int type = is_tcp ? SOCK_STREAM : SOCK_DGRAM;
    int fd = socket(to->ss_family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    if (fd < 0 || connect(fd, (const struct sockaddr *)to, sizeof *to) == 0 || errno == EINPROGRESS)
        return fd;
    file_close(fd);
    return -1;
}

static bool start_attempt(struct attempt *attempt)
{
    struct forwarding *forwarding = attempt->forwarding;
    struct buffer *message = &forwarding->message;
    bool is_tcp = forwarding->request->is_tcp;
    int fd;

    if (random_bytes(&attempt->id, sizeof attempt->id) < 0)
        return false;
    fd = connect_to(&attempt->to, is_tcp);
    if (fd < 0)
        return false;
    attempt->socket =
        dns_socket_open(forwarding->timer.loop, fd, is_tcp,
                        &(struct dns_socket_owner){on_received, on_attempt_failed, attempt});
    set_id(message, attempt->id);
    if (!dns_socket_send(attempt->socket, (struct bytes){message->base, message->len}))
        dns_socket_close(steal(attempt->socket));
    return attempt->socket != NULL;
}

static bool is_waiting(const struct forwarding *forwarding)
{
    for (size_t i = 0; i < forwarding->tried; i++)
        if (forwarding->attempts[i].socket)
            return true;
    return false;
}

static void on_timeout(uv_timer_t *timer)
{
    struct forwarding *forwarding = timer->data;

    if (forwarding->tried < forwarding->count)
        try_next(forwarding);
    else
        finish(forwarding, &forwarding->failure);
}

static void try_next(struct forwarding *forwarding)
{
    bool has_started = false;

    while (!has_started && forwarding->tried < forwarding->count)
        has_started = start_attempt(&forwarding->attempts[forwarding->tried++]);
    if (is_waiting(forwarding))
        must_succeed(uv_timer_start(&forwarding->timer, on_timeout,
                                    forwarding->tried < forwarding->count ? NEXT_MS : LAST_MS, 0));
    else
        finish(forwarding, &forwarding->failure);
}

static void add_attempts(struct forwarding *forwarding, bool avoided)
{
    const struct upstreams *upstreams = forwarding->upstreams;

    for (size_t i = 0; i < upstreams->count; i++)
        if ((upstreams->list[i].avoid_until_ms > uv_now(forwarding->timer.loop)) == avoided)
            forwarding->attempts[forwarding->count++] =
                (struct attempt){.forwarding = forwarding, .to = upstreams->list[i].address};
}

void forwarding_begin(uv_loop_t *loop, struct upstreams *upstreams, struct name_request *request,
                      struct bytes message)
{
    struct forwarding *forwarding = mem_new(struct forwarding);

    must_succeed(uv_timer_init(loop, &forwarding->timer));
    forwarding->timer.data = forwarding;
    forwarding->request = request;
    forwarding->upstreams = upstreams;
    buffer_append(&forwarding->message, message.base, message.len);
    add_attempts(forwarding, false);
    add_attempts(forwarding, true);
    request->cancel = cancel;
    request->work = forwarding;
    try_next(forwarding);
}
