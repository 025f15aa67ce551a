#include "server/lab/network/nodes/front.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/limits/consensus.h"
#include "server/base/err.h"
#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/lab/network/nodes/acceptor.h"
#include "server/lab/network/nodes/relay.h"
#include "server/net/owner.h"
#include "server/system/log.h"

enum {
    TICK_MS = 250,
    TICK_FAST_MS = 50, /* Used while there is no leader, because clients may be waiting. */
    /* Used while a request has waited for about an election timeout. Older ones are long polls. */
    TICK_STALLED_MS = 15,
    STALLED_FROM_MS = 90,
    STALLED_UNTIL_MS = 400,
    LEAVE_MS = 500, /* Time for a client to read an error. */
    /* A manager that knows no leader for this long, while another one leads, counts as cut off. */
    CUT_OFF_MS = 1500,
    WAITING_MAX = 4096,
};

enum client_state { CLIENT_WAITING, CLIENT_LEAVING, CLIENT_RELAYED };

struct client {
    struct list link;
    struct front *front;
    enum client_state state;
    int fd;                /* Valid unless CLIENT_RELAYED. */
    uint64_t deadline_ms;  /* Valid unless CLIENT_RELAYED. */
    size_t manager;        /* Valid if CLIENT_RELAYED. */
    uint64_t requested_ms; /* When it connected, or started its last request. */
    struct relay *relay;
};

struct server {
    struct front *front;
    bool running;
    struct probe *probe;
    uint64_t cut_off_ms; /* When it first appeared to be cut off, or 0. */
    uint64_t led_term;   /* The last term in which it was seen to lead, or 0. */
};

struct front {
    uv_loop_t *loop;
    const struct layout *layout;
    unsigned wait_ms;
    struct acceptor *gate;
    uv_timer_t timer;
    struct server servers[LIMIT_MANAGERS];
    struct list relayed;
    struct list held; /* Clients that are waiting or leaving, oldest first. */
    size_t relayed_count;
    size_t held_count;
    bool closing;
    bool timer_closed;
};

static void on_tick(uv_timer_t *timer);

static void free_if_done(struct front *front)
{
    if (front->closing && front->timer_closed && front->relayed_count == 0)
        free(front);
}

/* ---- choosing a manager */

const struct health *front_health(const struct front *front, size_t manager)
{
    must(manager < front->layout->manager_count);
    return probe_health(front->servers[manager].probe);
}

int front_leader(const struct front *front)
{
    int best = FRONT_NONE;

    for (size_t i = 0; i < front->layout->manager_count; i++) {
        const struct health *health = front_health(front, i);

        if (!front->servers[i].running || strcmp(health->role, "leader") != 0 || !health->ready)
            continue;
        if (best == FRONT_NONE || health->term > front_health(front, (size_t)best)->term)
            best = (int)i;
    }
    return best;
}

uint64_t front_term(const struct front *front)
{
    int leader = front_leader(front);
    uint64_t term = 0;

    if (leader != FRONT_NONE)
        return front_health(front, (size_t)leader)->term;
    for (size_t i = 0; i < front->layout->manager_count; i++)
        if (front_health(front, i)->term > term)
            term = front_health(front, i)->term;
    return term;
}

/* Choose a manager for a client that has waited long enough: one that responds, preferably one that
 * knows a leader. */
static int fallback_manager(const struct front *front)
{
    int best = FRONT_NONE;

    for (size_t i = 0; i < front->layout->manager_count; i++) {
        const struct health *health = front_health(front, i);

        if (!front->servers[i].running || !health->answering)
            continue;
        if (best == FRONT_NONE ||
            (health->leader > 0 && front_health(front, (size_t)best)->leader == 0))
            best = (int)i;
    }
    return best;
}

/* ---- clients */

static void client_ended(void *owner)
{
    struct client *client = owner;
    struct front *front = client->front;

    list_remove(&client->link);
    free(client);
    front->relayed_count--;
    free_if_done(front);
}

static void client_requested(void *owner)
{
    struct client *client = owner;
    struct front *front = client->front;

    client->requested_ms = uv_now(front->loop);
    if (uv_timer_get_due_in(&front->timer) > STALLED_FROM_MS)
        uv_timer_start(&front->timer, on_tick, STALLED_FROM_MS, 0);
}

static void release_held(struct client *client)
{
    list_remove(&client->link);
    client->front->held_count--;
}

static void close_held(struct client *client)
{
    release_held(client);
    close(client->fd);
    free(client);
}

/* Relay a waiting client's connection to the manager. */
static void start_relay(struct client *client, size_t manager)
{
    struct front *front = client->front;
    struct relay_options options = {
        .caller = client->fd,
        .target = layout_real(front->layout, manager, 0),
        .ended = client_ended,
        .owner = client,
        .requested = client_requested,
    };
    int r;

    release_held(client);
    r = relay_open(front->loop, &options, &client->relay);
    if (r < 0) {
        log_error("front.failed error=\"%s\" trace=\"%s\"", strerror(-r), err_trace());
        free(client);
        return;
    }
    client->state = CLIENT_RELAYED;
    client->manager = manager;
    list_append(&front->relayed, &client->link);
    front->relayed_count++;
}

/* Discard input. Return whether the client has closed its side. */
static bool drain(int fd)
{
    char bytes[16 << 10];
    ssize_t n;

    do
        n = recv(fd, bytes, sizeof bytes, MSG_DONTWAIT);
    while (n > 0);
    return n == 0 || (errno != EAGAIN && errno != EINTR);
}

static void send_error(struct client *client, const char *status, const char *type,
                       const char *message)
{
    scope(text_free) char *body =
        mem_format("{\"__type\":\"%s\",\"message\":\"%s\"}", type, message);
    char text[512];
    int len = snprintf(text, sizeof text,
                       "HTTP/1.1 %s\r\n"
                       "Content-Type: application/x-amz-json-1.1\r\n"
                       "Connection: close\r\n"
                       "Content-Length: %zu\r\n\r\n%s",
                       status, strlen(body), body);

    must(len < (int)sizeof text);
    drain(client->fd);
    send(client->fd, text, (size_t)len, MSG_NOSIGNAL | MSG_DONTWAIT);
    shutdown(client->fd, SHUT_WR);
    client->state = CLIENT_LEAVING;
    client->deadline_ms = uv_now(client->front->loop) + LEAVE_MS;
}

static void service_client(struct client *client, int leader)
{
    uint64_t now = uv_now(client->front->loop);
    int other;

    if (client->state == CLIENT_LEAVING) {
        if (drain(client->fd) || now >= client->deadline_ms)
            close_held(client);
        return;
    }
    if (leader != FRONT_NONE) {
        start_relay(client, (size_t)leader);
        return;
    }
    if (now < client->deadline_ms)
        return;
    other = fallback_manager(client->front);
    if (other != FRONT_NONE)
        start_relay(client, (size_t)other);
    else
        send_error(client, "503 Service Unavailable", "ServerException",
                   "No manager of the lab is able to serve.");
}

static void service_held_clients(struct front *front)
{
    int leader = front_leader(front);

    list_each (link, &front->held)
        service_client(list_entry(link, struct client, link), leader);
}

static void accepted(void *owner, int fd, const struct sockaddr_in *from)
{
    struct front *front = owner;
    struct client *client;

    (void)from;
    if (front->held_count >= WAITING_MAX) {
        acceptor_refuse(fd);
        return;
    }
    client = mem_new(struct client);
    client->front = front;
    client->fd = fd;
    client->deadline_ms = uv_now(front->loop) + front->wait_ms;
    list_append(&front->held, &client->link);
    front->held_count++;
    client_requested(client);
    if (owner_is_peer(fd))
        service_client(client, front_leader(front));
    else
        send_error(client, "403 Forbidden", "AccessDeniedException", OWNER_REFUSAL);
}

enum { IDLE = 1, BUSY = 2 };

static void break_connections(struct front *front, size_t manager, unsigned kinds,
                              const char *reason)
{
    bool is_logged = false;

    list_each (link, &front->relayed) {
        struct client *client = list_entry(link, struct client, link);

        if (client->manager != manager || !(kinds & (relay_is_idle(client->relay) ? IDLE : BUSY)))
            continue;
        if (!is_logged)
            log_info("front.reset manager=%s reason=\"%s\"", front->layout->nodes[manager].name,
                     reason);
        is_logged = true;
        relay_reset(client->relay);
    }
}

/* ---- managers */

/* After a transfer, or once it knows the new term, a former leader forwards its requests itself.
 * Managers are polled together, so its response may come just after its successor's. */
static bool is_deposed_unaware(const struct front *front, size_t manager)
{
    uint64_t term = front_health(front, manager)->term;
    int leader = front_leader(front);

    return leader != FRONT_NONE && front_health(front, (size_t)leader)->failed_over &&
           term == front->servers[manager].led_term && term < front_term(front) &&
           !probe_expects_response(front->servers[manager].probe, TICK_STALLED_MS);
}

static void on_probe_result(void *owner)
{
    struct server *server = owner;
    struct front *front = server->front;
    size_t manager = (size_t)(server - front->servers);
    const struct health *health = probe_health(server->probe);

    if (health->ready)
        server->led_term = health->term;
    if (!health->answering)
        break_connections(front, manager, IDLE | BUSY, "it does not respond");
    if (front->closing)
        return;
    for (size_t i = 0; i < front->layout->manager_count; i++)
        if (is_deposed_unaware(front, i))
            break_connections(front, i, BUSY, "another manager leads");
    service_held_clients(front);
}

static void check_cut_off(struct front *front, size_t manager, int leader)
{
    struct server *server = &front->servers[manager];
    const struct health *health = probe_health(server->probe);
    uint64_t now = uv_now(front->loop);

    if (leader == FRONT_NONE || !server->running || health->leader > 0) {
        server->cut_off_ms = 0;
        return;
    }
    if (server->cut_off_ms == 0)
        server->cut_off_ms = now;
    if (now - server->cut_off_ms >= CUT_OFF_MS)
        break_connections(front, manager, IDLE, "it is cut off");
}

static uint64_t next_tick_ms(struct front *front, int leader)
{
    uint64_t delay_ms = leader == FRONT_NONE ? TICK_FAST_MS : TICK_MS;

    list_each (link, &front->relayed) {
        const struct client *client = list_entry(link, struct client, link);
        uint64_t waited_ms = uv_now(front->loop) - client->requested_ms;

        if (relay_is_idle(client->relay) || waited_ms >= STALLED_UNTIL_MS)
            continue;
        if (waited_ms + TICK_STALLED_MS >= STALLED_FROM_MS)
            return TICK_STALLED_MS;
        delay_ms = MIN(delay_ms, STALLED_FROM_MS - waited_ms);
    }
    return delay_ms;
}

static void on_tick(uv_timer_t *timer)
{
    struct front *front = timer->data;
    int leader;

    for (size_t i = 0; i < front->layout->manager_count; i++) {
        if (front->servers[i].running)
            probe_poll(front->servers[i].probe);
    }
    leader = front_leader(front);
    for (size_t i = 0; i < front->layout->manager_count; i++)
        check_cut_off(front, i, leader);
    service_held_clients(front);
    uv_timer_start(timer, on_tick, next_tick_ms(front, leader), 0);
}

void front_set_running(struct front *front, size_t manager, bool running)
{
    struct server *server = &front->servers[manager];

    must(manager < front->layout->manager_count);
    server->running = running;
    if (!running)
        probe_forget(server->probe);
    uv_timer_start(&front->timer, on_tick, TICK_FAST_MS, 0); /* A new leader may be needed. */
}

/* ---- lifecycle */

static struct sockaddr_in endpoint(const struct layout *layout)
{
    struct sockaddr_in at = {
        .sin_family = AF_INET,
        .sin_port = htons((uint16_t)layout->options.api_port),
    };

    must_do(inet_pton(AF_INET, layout->options.api_host, &at.sin_addr) == 1);
    return at;
}

int front_open(uv_loop_t *loop, const struct layout *layout, unsigned wait_ms, struct front **out)
{
    struct front *front = mem_new(struct front);
    struct acceptor_options gate = {endpoint(layout), accepted, front};
    int r = acceptor_open(loop, &gate, &front->gate);

    if (r < 0) {
        free(front);
        return err_up(r);
    }
    front->loop = loop;
    front->layout = layout;
    front->wait_ms = wait_ms;
    list_init(&front->relayed);
    list_init(&front->held);
    uv_timer_init(loop, &front->timer);
    front->timer.data = front;
    for (size_t i = 0; i < layout->manager_count; i++) {
        struct server *server = &front->servers[i];
        struct probe_options probe = {layout_real(layout, i, 0), on_probe_result, server};

        server->front = front;
        server->probe = probe_new(loop, &probe);
    }
    uv_timer_start(&front->timer, on_tick, 0, 0);
    *out = front;
    return 0;
}

static void timer_closed(uv_handle_t *handle)
{
    struct front *front = handle->data;

    front->timer_closed = true;
    free_if_done(front);
}

void front_close(struct front *front)
{
    if (!front)
        return;
    front->closing = true;
    acceptor_close(front->gate);
    for (size_t i = 0; i < front->layout->manager_count; i++)
        probe_close(front->servers[i].probe);
    list_each (link, &front->held)
        close_held(list_entry(link, struct client, link));
    list_each (link, &front->relayed)
        relay_reset(list_entry(link, struct client, link)->relay);
    uv_close((uv_handle_t *)&front->timer, timer_closed);
}
