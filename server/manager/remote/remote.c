#include "server/manager/remote/remote.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/err.h"
#include "proto/base/list.h"
#include "proto/base/mem.h"
#include "proto/base/must.h"
#include "server/manager/core/visibility.h"
#include "server/manager/remote/protect.h"
#include "server/manager/remote/relay.h"
#include "server/manager/remote/remote_sessions.h"
#include "server/manager/remote/task_credentials.h"
#include "server/net/local.h"
#include "server/net/queue.h"

enum { BACKLOG = 16, LETTERS_MAX = 1024 };

struct remote_broker {
    struct remote_broker_config config;
    uv_loop_t *loop;
    int socket;
    uv_poll_t door;
    uv_timer_t timer;
    struct queue *letters;
    struct remote_sessions *sessions;
    struct ask_protect *protect;
    struct relays *relays;
    struct list joined; /* Wires of this manager's operator and to the leader. */
    unsigned ticks;
    unsigned open_handles;
};

/* News from the core's thread, which has the links to other managers. */
struct letter {
    struct list link;
    Peer__PeerFrame *frame; /* NULL: the link to `lost` broke. */
    uint64_t lost;
};

/* ---- who asks */

static void send_relay(void *context, uint64_t to, struct bytes frame)
{
    const struct remote_broker *asks = context;

    peer_mailbox_send(asks->config.post, to, frame);
}

/* At the leader. The operator may ask about a task that was started a moment ago. */
static void begin_session(struct remote_broker *asks, struct ask_wire *wire)
{
    if (read_catch_up(&CORE_DOOR(asks->config.core)) == 0)
        remote_sessions_begin(asks->sessions, wire, uv_now(asks->loop));
    else
        ask_refuse(wire, "this manager is stopping, or its disk is full: try again");
}

/* Another manager's operator asks: that manager took this one for the leader. */
static void relay_begun(void *context, struct ask_wire *wire)
{
    struct remote_broker *asks = context;
    struct core_status status;

    core_status(asks->config.core, &status);
    if (status.ready)
        begin_session(asks, wire);
    else
        ask_refuse(wire, "another manager leads by now: try again");
}

static void ask_leader(struct remote_broker *asks, struct ask_wire *wire, uint64_t leader)
{
    struct ask_wire *relay = relays_dial(asks->relays, leader);

    if (relay)
        ask_wires_join(wire, relay, &asks->joined);
    else
        ask_refuse(wire, "this manager is being asked enough already");
}

static void somebody_asks(struct remote_broker *asks, struct ask_wire *wire)
{
    struct core_status status;

    core_status(asks->config.core, &status);
    if (status.ready)
        begin_session(asks, wire);
    else if (status.leader != 0 && status.leader != status.id)
        ask_leader(asks, wire, status.leader);
    else
        ask_refuse(wire, "no manager leads at the moment: try again");
}

static void knocked(uv_poll_t *door, int status, int events)
{
    struct remote_broker *asks = door->data;
    struct ask_wire *wire;
    int fd = accept4(asks->socket, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);

    (void)status, (void)events;
    if (fd < 0)
        return;
    wire = ask_pipe_new(asks->loop, fd);
    if (wire)
        somebody_asks(asks, wire);
}

/* ---- other managers */

static void take_letter(struct remote_broker *asks, const struct letter *letter)
{
    if (letter->frame)
        relays_receive(asks->relays, letter->frame->from, letter->frame->relay);
    else
        relays_lost(asks->relays, letter->lost);
}

static void took_letters(void *context, struct list *items)
{
    struct remote_broker *asks = context;

    list_each (link, items) {
        struct letter *letter = list_entry(link, struct letter, link);

        list_remove(link);
        if (asks->relays)
            take_letter(asks, letter);
        if (letter->frame)
            peer__peer_frame__free_unpacked(letter->frame, NULL);
        free(letter);
    }
}

static void put_letter(struct remote_broker *asks, Peer__PeerFrame *frame, uint64_t lost)
{
    struct letter *letter = mem_new(struct letter);

    list_init(&letter->link);
    letter->frame = frame;
    letter->lost = lost;
    if (queue_push(asks->letters, &letter->link))
        return;
    if (frame)
        peer__peer_frame__free_unpacked(frame, NULL);
    free(letter);
}

void remote_broker_receive(struct remote_broker *asks, Peer__PeerFrame *frame)
{
    put_letter(asks, frame, 0);
}

void remote_broker_lost(struct remote_broker *asks, uint64_t peer)
{
    put_letter(asks, NULL, peer);
}

/* ---- workers */

bool remote_broker_called(struct remote_broker *asks, struct grpc_call *call, const char *path,
                          struct bytes message)
{
    if (strcmp(path, "/worker.Dispatcher/Protect") == 0) {
        ask_protect_called(asks->protect, call, message);
        return true;
    }
    if (strcmp(path, "/worker.Dispatcher/Credentials") == 0) {
        task_credentials_called(&CORE_DOOR(asks->config.core), asks->config.env, call, message);
        return true;
    }
    return remote_sessions_called(asks->sessions, call, path, message, uv_now(asks->loop));
}

static void ticked(uv_timer_t *timer)
{
    struct remote_broker *asks = timer->data;

    remote_sessions_tick(asks->sessions, uv_now(asks->loop));
    if (++asks->ticks % (RELAY_TICK_MS / REMOTE_SESSIONS_TICK_MS) == 0)
        relays_tick(asks->relays);
}

/* ---- life */

int remote_broker_open(uv_loop_t *loop, const struct remote_broker_config *config,
                       struct remote_broker **out)
{
    struct remote_broker *asks = mem_new(struct remote_broker);
    const struct queue_config letters = {.max = LETTERS_MAX, .took = took_letters, .context = asks};
    const struct relays_config relays = {
        .self = config->self, .send = send_relay, .begun = relay_begun, .context = asks};
    const struct remote_sessions_config sessions = {loop, config->env, config->usages};
    int r = local_listen(config->dir, ASK_SOCKET, BACKLOG, &asks->socket);

    if (r < 0) {
        free(asks);
        return err_up(r);
    }
    asks->config = *config;
    asks->loop = loop;
    list_init(&asks->joined);
    asks->sessions = remote_sessions_new(&sessions);
    asks->protect = ask_protect_new(loop, config->core, config->env);
    asks->relays = relays_new(&relays);
    must_succeed(queue_open(loop, &letters, &asks->letters));
    must_succeed(uv_poll_init(loop, &asks->door, asks->socket));
    must_succeed(uv_timer_init(loop, &asks->timer));
    asks->door.data = asks->timer.data = asks;
    must_succeed(uv_poll_start(&asks->door, UV_READABLE, knocked));
    must_succeed(
        uv_timer_start(&asks->timer, ticked, REMOTE_SESSIONS_TICK_MS, REMOTE_SESSIONS_TICK_MS));
    asks->open_handles = 4;
    *out = asks;
    return 0;
}

static void part_closed(struct remote_broker *asks)
{
    if (--asks->open_handles > 0)
        return;
    queue_free(asks->letters);
    close(asks->socket);
    free(asks);
}

static void handle_closed(uv_handle_t *handle)
{
    part_closed(handle->data);
}

static void part_gone(void *context)
{
    part_closed(context);
}

void remote_broker_close(struct remote_broker *asks)
{
    if (!asks)
        return;
    local_remove(asks->config.dir, ASK_SOCKET);
    remote_sessions_free(asks->sessions);
    ask_wires_part(&asks->joined);
    relays_free(steal(asks->relays));
    uv_close((uv_handle_t *)&asks->door, handle_closed);
    uv_close((uv_handle_t *)&asks->timer, handle_closed);
    queue_close(asks->letters, part_gone, asks);
    ask_protect_close(asks->protect, part_gone, asks);
}
