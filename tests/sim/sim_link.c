#include "tests/sim/sim_link.h"

#include <stdlib.h>
#include <string.h>

#include "proto/lease.pb-c.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/manager/dispatch/rpc.h"
#include "server/worker/session/session.h"

enum { CALLS = LINK_AWAIT_LEADER + 1, HOST_CHARS = 24 };

/* The state of one kind of call. At most one of each kind is outstanding. */
struct pending {
    struct sim_link *link;
    struct event timeout;
    uint64_t number; /* 0 if no call is outstanding. */
};

/* Input that arrived while the process was paused. */
struct deferred {
    struct list link;
    struct packet *packet; /* A copy without bytes; NULL means that the connection ended. */
    enum net_reason reason;
};

struct sim_link {
    struct manager_link base;
    struct sim_link_config config;
    struct pipe *pipe;
    struct pending calls[CALLS];
    uint64_t numbers;
    struct list deferred;
    bool is_muted, is_paused;
    bool is_disconnected; /* The connection has ended, but the session does not know yet. */
};

static const struct {
    enum rpc_kind rpc;
    const ProtobufCMessageDescriptor *request;
} kinds[CALLS] = {
    [LINK_REGISTER] = {RPC_REGISTER, &worker__register_request__descriptor},
    [LINK_REPORT] = {RPC_REPORT, &worker__report_request__descriptor},
    [LINK_PULL] = {RPC_PULL, &worker__pull_request__descriptor},
    [LINK_RENEW] = {RPC_RENEW, &lease__renew_request__descriptor},
    [LINK_AWAIT_LEADER] = {RPC_AWAIT_LEADER, &worker__await_leader_request__descriptor},
};

static struct sim_link *self(struct manager_link *link)
{
    return (struct sim_link *)link;
}

static void message_free(void *message)
{
    protobuf_c_message_free_unpacked(message, NULL);
}

/* ---- completing calls */

static void answer(struct sim_link *link, enum manager_call call, enum grpc_status status,
                   const char *text, const ProtobufCMessage *response)
{
    struct manager_reply answer = {call, status, text, response};

    link->calls[call].number = 0;
    sim_unset(link->config.sim, &link->calls[call].timeout);
    link->config.owner.on_reply(link->config.owner.context, &answer);
}

static void timed_out(struct event *event)
{
    struct pending *pending = list_entry(event, struct pending, timeout);
    struct sim_link *link = pending->link;

    if (!link->is_paused)
        answer(link, (enum manager_call)(pending - link->calls), GRPC_DEADLINE_EXCEEDED,
               "the call timed out", NULL);
}

/* Fail the outstanding calls. Usually the first callback hangs up; if none does, notify the
 * session. */
static void on_connection_lost(struct sim_link *link, enum net_reason reason)
{
    static const char *const texts[] = {
        [NET_CLOSED] = "end of file",
        [NET_REFUSED] = "connection refused",
        [NET_SILENT] = "connection timed out",
    };

    for (size_t call = 0; call < CALLS; call++)
        if (link->is_disconnected && link->calls[call].number)
            answer(link, (enum manager_call)call, GRPC_UNAVAILABLE, texts[reason], NULL);
    if (link->is_disconnected && link->config.owner.on_lost)
        link->config.owner.on_lost(link->config.owner.context, texts[reason], reason == NET_SILENT);
}

static void handle_response(struct sim_link *link, enum rpc_kind kind, uint64_t number,
                            const ProtobufCMessage *response)
{
    for (size_t call = 0; call < CALLS; call++)
        if (kinds[call].rpc == kind && link->calls[call].number == number)
            answer(link, (enum manager_call)call, GRPC_OK, "", response);
}

/* ---- input */

static struct deferred *defer(struct sim_link *link)
{
    struct deferred *deferred = mem_new(struct deferred);

    list_append(&link->deferred, &deferred->link);
    return deferred;
}

static void received(void *context, struct packet *packet)
{
    struct sim_link *link = context;

    if (!packet->message)
        return;
    if (link->is_paused) {
        struct deferred *deferred = defer(link);

        deferred->packet = mem_new(struct packet);
        deferred->packet->kind = packet->kind;
        deferred->packet->number = packet->number;
        deferred->packet->message = steal(packet->message);
        return;
    }
    handle_response(link, (enum rpc_kind)packet->kind, packet->number, packet->message);
}

static void ended(void *context, enum net_reason reason)
{
    struct sim_link *link = context;

    link->pipe = NULL;
    link->is_disconnected = true;
    if (link->is_paused)
        defer(link)->reason = reason;
    else
        on_connection_lost(link, reason);
}

static void deferred_free(struct deferred *deferred)
{
    list_remove(&deferred->link);
    if (deferred->packet) {
        message_free(deferred->packet->message);
        free(deferred->packet);
    }
    free(deferred);
}

static void discard_deferred(struct sim_link *link)
{
    list_each (entry, &link->deferred)
        deferred_free(list_entry(entry, struct deferred, link));
}

/* ---- link operations */

static bool sim_knows(struct manager_link *link, const char *manager)
{
    (void)link;
    return strchr(manager, ':') != NULL;
}

static int sim_dial(struct manager_link *base, const char *manager)
{
    struct sim_link *link = self(base);
    struct pipe_owner owner = {.received = received, .ended = ended, .context = link};
    uint64_t now_us = link->config.sim->now_us;
    uint64_t by_us = sim_clock_when_us(
        link->config.clock, sim_clock_steady_ms(link->config.clock, now_us) + CONNECT_TIMEOUT_MS);
    char host[HOST_CHARS];

    must(!link->pipe);
    snprintf(host, sizeof host, "%.*s", (int)strcspn(manager, ":"), manager);
    if (!link->is_muted)
        link->pipe = net_dial(link->config.net, link->config.host,
                              link->config.find(link->config.context, host), NET_RPC,
                              by_us - now_us, &owner);
    return 0;
}

static ProtobufCMessage *copy(const ProtobufCMessageDescriptor *type,
                              const ProtobufCMessage *message)
{
    size_t len = protobuf_c_message_get_packed_size(message);
    uint8_t *packed = mem_zeroed(1, len + 1);
    ProtobufCMessage *copied;

    protobuf_c_message_pack(message, packed);
    copied = protobuf_c_message_unpack(type, NULL, len, packed);
    free(packed);
    must(copied);
    return copied;
}

static void sim_call(struct manager_link *base, enum manager_call call,
                     const ProtobufCMessage *request, uint64_t timeout_ms)
{
    struct sim_link *link = self(base);
    struct pending *pending = &link->calls[call];
    uint64_t now_us = link->config.sim->now_us;
    uint64_t by_ms = sim_clock_steady_ms(link->config.clock, now_us) + timeout_ms;

    must(!pending->number);
    pending->number = ++link->numbers;
    sim_set(link->config.sim, &pending->timeout, sim_clock_when_us(link->config.clock, by_ms));
    if (link->is_muted)
        return;
    link->config.called(link->config.context, call, request);
    if (link->pipe)
        pipe_send(link->pipe, &(struct parcel){.kind = (uint8_t)kinds[call].rpc,
                                               .number = pending->number,
                                               .message = copy(kinds[call].request, request),
                                               .message_free = message_free});
}

static void cancel_calls(struct sim_link *link)
{
    for (size_t call = 0; call < CALLS; call++) {
        link->calls[call].number = 0;
        sim_unset(link->config.sim, &link->calls[call].timeout);
    }
    discard_deferred(link);
    link->is_disconnected = false;
}

/* Simulated connections have no keepalive: only calls time out. */
static void sim_extend_keepalive(struct manager_link *base, uint64_t extra_ms)
{
    (void)base, (void)extra_ms;
}

static void sim_hang_up(struct manager_link *base)
{
    struct sim_link *link = self(base);

    cancel_calls(link);
    pipe_close(steal(link->pipe));
}

static void sim_close(struct manager_link *base)
{
    sim_hang_up(base);
    free(self(base));
}

static const struct manager_link_ops sim_ops = {
    .can_dial = sim_knows,
    .dial = sim_dial,
    .call = sim_call,
    .extend_keepalive = sim_extend_keepalive,
    .hang_up = sim_hang_up,
    .close = sim_close,
};

/* ---- the process */

void sim_link_mute(struct sim_link *link)
{
    link->is_muted = true;
}

void sim_link_pause(struct sim_link *link)
{
    link->is_paused = true;
}

static void process_deferred(struct sim_link *link)
{
    while (!list_is_empty(&link->deferred)) {
        struct deferred *deferred = list_entry(link->deferred.next, struct deferred, link);
        struct packet *packet = steal(deferred->packet);
        enum net_reason reason = deferred->reason;

        deferred_free(deferred);
        if (packet) {
            handle_response(link, (enum rpc_kind)packet->kind, packet->number, packet->message);
            message_free(packet->message);
            free(packet);
        } else {
            on_connection_lost(link, reason);
        }
    }
}

/* Process queued input before any timeout fires, as http2_link.c does. */
void sim_link_resume(struct sim_link *link)
{
    link->is_paused = false;
    process_deferred(link);
    for (size_t call = 0; call < CALLS; call++)
        if (link->calls[call].number && !sim_is_set(&link->calls[call].timeout))
            sim_set(link->config.sim, &link->calls[call].timeout, link->config.sim->now_us);
}

void sim_link_abandon(struct sim_link *link)
{
    link->pipe = NULL;
}

/* ---- lifecycle */

struct manager_link *sim_link_ops(struct sim_link *link)
{
    return &link->base;
}

struct sim_link *sim_link_new(const struct sim_link_config *config)
{
    struct sim_link *link = mem_new(struct sim_link);

    link->base.ops = &sim_ops;
    link->config = *config;
    list_init(&link->deferred);
    for (size_t call = 0; call < CALLS; call++) {
        link->calls[call].link = link;
        link->calls[call].timeout.due = timed_out;
    }
    return link;
}
