#include "server/manager/remote/remote.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/core_loop.h"
#include "server/manager/remote/protect.h"
#include "server/manager/remote/remote_sessions.h"
#include "server/manager/remote/session_relay.h"
#include "server/manager/remote/task_credentials.h"
#include "server/net/local.h"
#include "server/net/queue.h"

enum { BACKLOG = 16, EVENTS_MAX = 1024 };

struct remote_broker {
    struct remote_broker_config config;
    uv_loop_t *loop;
    int socket;
    uv_poll_t accept_poll;
    uv_timer_t timer;
    struct queue *peer_events;
    struct remote_sessions *sessions;
    struct protect_server *protect;
    struct relays *relays;
    struct list joined; /* Local operators' streams that are spliced to the leader. */
    unsigned ticks;
    unsigned open_handles;
};

/* An event from the core's thread, which owns the links to other managers. */
struct peer_event {
    struct list link;
    Peer__PeerFrame *frame; /* NULL if the link to `lost` broke. */
    uint64_t lost;
};

/* ---- operators */

static void send_relay(void *context, uint64_t to, struct bytes frame)
{
    const struct remote_broker *broker = context;

    peer_mailbox_send(broker->config.mailbox, to, frame);
}

/* Runs on the leader. Catch up first, since the operator may name a task that was only just
 * started. */
static void begin_session(struct remote_broker *broker, struct byte_stream *stream)
{
    if (read_catch_up(&CORE_HANDLE(broker->config.core)) == 0)
        remote_sessions_begin(broker->sessions, stream, uv_now(broker->loop));
    else
        remote_refuse(stream, "this manager is stopping, or its disk is full: try again");
}

static bool is_leader(void *context)
{
    const struct remote_broker *broker = context;
    struct core_status status;

    core_status(broker->config.core, &status);
    return status.ready;
}

static uint64_t cluster_time_ms(void *context)
{
    const struct remote_broker *broker = context;
    struct core_status status;

    core_status(broker->config.core, &status);
    if (status.is_clock_odd && status.clock_ahead_ms == 0)
        return 0;
    return core_loop_wall_ms() - (uint64_t)status.clock_ahead_ms;
}

/* The other manager believes this one to be the leader, or has a request about this machine. */
static void on_relayed_session(void *context, struct byte_stream *stream)
{
    struct remote_broker *broker = context;

    if (is_leader(broker))
        begin_session(broker, stream);
    else
        remote_sessions_begin(broker->sessions, stream, uv_now(broker->loop));
}

static void relay_to_leader(struct remote_broker *broker, struct byte_stream *stream,
                            uint64_t leader)
{
    struct byte_stream *relay = relays_dial(broker->relays, leader);

    if (relay)
        byte_streams_splice(stream, relay, &broker->joined);
    else
        remote_refuse(stream, "this manager has too many sessions");
}

static void route_session(struct remote_broker *broker, struct byte_stream *stream)
{
    struct core_status status;

    core_status(broker->config.core, &status);
    if (status.ready)
        begin_session(broker, stream);
    else if (status.leader != 0 && status.leader != status.id)
        relay_to_leader(broker, stream, status.leader);
    else
        remote_refuse(stream, "there is no leader at the moment: try again");
}

static void on_connection(uv_poll_t *accept_poll, int status, int events)
{
    struct remote_broker *broker = accept_poll->data;
    struct byte_stream *stream;
    int fd = accept4(broker->socket, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);

    (void)status, (void)events;
    if (fd < 0)
        return;
    stream = byte_stream_new_unix(broker->loop, fd);
    if (stream)
        route_session(broker, stream);
}

/* ---- other managers */

static void handle_peer_event(struct remote_broker *broker, const struct peer_event *peer_event)
{
    if (peer_event->frame)
        relays_receive(broker->relays, peer_event->frame->from, peer_event->frame->relay);
    else
        relays_lost(broker->relays, peer_event->lost);
}

static void on_peer_events(void *context, struct list *items)
{
    struct remote_broker *broker = context;

    list_each (link, items) {
        struct peer_event *peer_event = list_entry(link, struct peer_event, link);

        list_remove(link);
        if (broker->relays)
            handle_peer_event(broker, peer_event);
        if (peer_event->frame)
            peer__peer_frame__free_unpacked(peer_event->frame, NULL);
        free(peer_event);
    }
}

static void queue_peer_event(struct remote_broker *broker, Peer__PeerFrame *frame, uint64_t lost)
{
    struct peer_event *peer_event = mem_new(struct peer_event);

    list_init(&peer_event->link);
    peer_event->frame = frame;
    peer_event->lost = lost;
    if (queue_push(broker->peer_events, &peer_event->link))
        return;
    if (frame)
        peer__peer_frame__free_unpacked(frame, NULL);
    free(peer_event);
}

void remote_broker_receive(struct remote_broker *broker, Peer__PeerFrame *frame)
{
    queue_peer_event(broker, frame, 0);
}

void remote_broker_lost(struct remote_broker *broker, uint64_t peer)
{
    queue_peer_event(broker, NULL, peer);
}

/* ---- workers */

bool remote_broker_handle(struct remote_broker *broker, struct grpc_call *call, const char *path,
                          struct bytes message)
{
    if (strcmp(path, "/worker.Dispatcher/Protect") == 0) {
        protect_server_handle(broker->protect, call, message);
        return true;
    }
    if (strcmp(path, "/worker.Dispatcher/Credentials") == 0) {
        task_credentials_handle(&CORE_HANDLE(broker->config.core), broker->config.env, call,
                                message);
        return true;
    }
    return remote_sessions_handle(broker->sessions, call, path, message, uv_now(broker->loop));
}

static void on_tick(uv_timer_t *timer)
{
    struct remote_broker *broker = timer->data;

    remote_sessions_tick(broker->sessions, uv_now(broker->loop));
    if (++broker->ticks % (RELAY_TICK_MS / REMOTE_SESSIONS_TICK_MS) == 0)
        relays_tick(broker->relays);
}

/* ---- lifecycle */

int remote_broker_open(uv_loop_t *loop, const struct remote_broker_config *config,
                       struct remote_broker **out)
{
    struct remote_broker *broker = mem_new(struct remote_broker);
    const struct queue_config peer_events = {
        .max = EVENTS_MAX, .on_items = on_peer_events, .context = broker};
    const struct relays_config relays = {.self = config->self,
                                         .send = send_relay,
                                         .on_session = on_relayed_session,
                                         .context = broker};
    int r = local_listen(config->dir, ASK_SOCKET, BACKLOG, &broker->socket);

    if (r < 0) {
        free(broker);
        return err_up(r);
    }
    broker->config = *config;
    broker->loop = loop;
    list_init(&broker->joined);
    broker->protect = protect_server_new(loop, config->core, config->env);
    broker->relays = relays_new(&relays);
    broker->sessions = remote_sessions_new(&(struct remote_sessions_config){
        .loop = loop,
        .env = config->env,
        .usages = config->usages,
        .managers = config->managers,
        .relays = broker->relays,
        .self = config->self,
        .reboot_command = config->reboot_command,
        .probe_port = config->probe_port,
        .is_leader = is_leader,
        .cluster_time_ms = cluster_time_ms,
        .context = broker,
    });
    must_succeed(queue_open(loop, &peer_events, &broker->peer_events));
    must_succeed(uv_poll_init(loop, &broker->accept_poll, broker->socket));
    must_succeed(uv_timer_init(loop, &broker->timer));
    broker->accept_poll.data = broker->timer.data = broker;
    must_succeed(uv_poll_start(&broker->accept_poll, UV_READABLE, on_connection));
    must_succeed(
        uv_timer_start(&broker->timer, on_tick, REMOTE_SESSIONS_TICK_MS, REMOTE_SESSIONS_TICK_MS));
    broker->open_handles = 4;
    *out = broker;
    return 0;
}

static void part_closed(struct remote_broker *broker)
{
    if (--broker->open_handles > 0)
        return;
    queue_free(broker->peer_events);
    close(broker->socket);
    free(broker);
}

static void handle_closed(uv_handle_t *handle)
{
    part_closed(handle->data);
}

static void on_part_closed(void *context)
{
    part_closed(context);
}

void remote_broker_close(struct remote_broker *broker)
{
    if (!broker)
        return;
    local_remove(broker->config.dir, ASK_SOCKET);
    remote_sessions_free(broker->sessions);
    byte_streams_close_all(&broker->joined);
    relays_free(steal(broker->relays));
    uv_close((uv_handle_t *)&broker->accept_poll, handle_closed);
    uv_close((uv_handle_t *)&broker->timer, handle_closed);
    queue_close(broker->peer_events, on_part_closed, broker);
    protect_server_close(broker->protect, on_part_closed, broker);
}
