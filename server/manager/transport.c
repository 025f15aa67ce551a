#include "server/manager/transport.h"

#include <inttypes.h>
#include <string.h>

#include "server/base/err.h"
#include "server/manager/crash_handler.h"
#include "server/system/log.h"

/* ---- from the core */

void transport_send(struct transport *transport, uint64_t to, struct bytes frame)
{
    crash_handler_stop_if_crashed();
    if (transport->peers && !transport->is_silent)
        peers_send(transport->peers, to, frame);
}

void transport_send_vigil(struct transport *transport, uint64_t to, struct bytes frame)
{
    for (size_t i = 0; transport->peers && i < transport->member_count; i++)
        if (to == 0 || to == transport->members[i].id)
            peers_send(transport->peers, transport->members[i].id, frame);
}

bool transport_probe(struct transport *transport, const char *address,
                     const struct machine_probe *probe)
{
    return transport->prober && !transport->is_silent &&
           prober_send(transport->prober, address, probe);
}

void transport_push(struct transport *transport)
{
    if (transport->peers)
        peers_flush(transport->peers);
}

void transport_answer(struct transport *transport, uint64_t guest, struct bytes frame)
{
    if (transport->peers)
        peers_answer(transport->peers, guest, frame);
}

void transport_set_members(struct transport *transport, const struct member *members, size_t count)
{
    memcpy(transport->members, members, count * sizeof *members);
    transport->member_count = count;
    live_managers_set_members(transport->live, members, count);
    if (transport->inquiries)
        inquiries_set_members(transport->inquiries, members, count);
    if (transport->peers)
        peers_set(transport->peers, members, count);
}

/* ---- to the core */

static void on_frame(void *context, Peer__PeerFrame *frame)
{
    struct transport *transport = context;
    bool is_vigil = frame->body_case == PEER__PEER_FRAME__BODY_VIGIL;

    if (is_vigil && transport->blackout)
        blackout_receive(transport->blackout, frame);
    if (!transport->core_loop->core || is_vigil || transport->is_silent) {
        peer__peer_frame__free_unpacked(frame, NULL);
        return;
    }
    if (frame->body_case == PEER__PEER_FRAME__BODY_RELAY && transport->remote_broker) {
        remote_broker_receive(transport->remote_broker, frame);
        return;
    }
    if (transport->inquiries && inquiries_receive(transport->inquiries, frame)) {
        peer__peer_frame__free_unpacked(frame, NULL);
        return;
    }
    core_receive(transport->core_loop->core, frame);
    core_loop_due(transport->core_loop);
}

static void on_probe_answered(void *context, const struct machine_probe *probe)
{
    struct core_loop *core_loop = ((struct transport *)context)->core_loop;

    if (core_loop->core && core_probe_answered(core_loop->core, probe, core_loop_now_ms()))
        core_loop_due(core_loop);
}

static void on_peer_lost(void *context, uint64_t peer)
{
    struct transport *transport = context;

    if (!transport->core_loop->core)
        return;
    if (transport->remote_broker)
        remote_broker_lost(transport->remote_broker, peer);
    if (transport->inquiries)
        inquiries_on_lost(transport->inquiries, peer);
    core_peer_lost(transport->core_loop->core, peer);
    core_loop_due(transport->core_loop);
}

static void on_hello(void *context, uint64_t peer, const Peer__Hello *hello)
{
    struct transport *transport = context;

    if (!transport->core_loop->core)
        return;
    if (transport->inquiries)
        inquiries_on_hello(transport->inquiries, peer, hello);
    live_managers_set_connected(transport->live, peer, hello != NULL);
    core_peer_hello(transport->core_loop->core, peer, hello);
    core_loop_due(transport->core_loop);
}

static uint64_t removed_as_of(void *context, uint64_t id)
{
    struct transport *transport = context;

    return transport->core_loop->core ? core_removed_as_of(transport->core_loop->core, id) : 0;
}

static void on_goodbye(void *context, uint64_t from, const Peer__Goodbye *goodbye)
{
    struct transport *transport = context;
    const struct core *core = transport->core_loop->core;

    if (transport->removed || (core && core_is_goodbye_outdated(core, goodbye->index)))
        return;
    log_error("manager.removed said_by=%" PRIu64
              " reason=\"%.200s\" help=\"this manager was removed "
              "from the cluster; to join again, give it an empty directory\"",
              from, goodbye->reason);
    transport->removed = true;
    transport->is_unneeded = goodbye->is_witnessed;
    uv_stop(transport->core_loop->timer.loop);
}

static void on_join_request(void *context, uint64_t guest, Peer__PeerFrame *frame)
{
    struct transport *transport = context;

    if (!transport->core_loop->core || transport->is_silent) {
        peer__peer_frame__free_unpacked(frame, NULL);
        return;
    }
    core_join(transport->core_loop->core, guest, frame);
    core_loop_due(transport->core_loop);
}

/* ---- lifecycle */

void transport_init(struct transport *transport, struct core_loop *core_loop)
{
    *transport = (struct transport){.core_loop = core_loop};
}

int transport_open(struct transport *transport, const struct peers_config *config,
                   uint16_t probe_port)
{
    const struct prober_config probing = {*config->source, probe_port, on_probe_answered,
                                          transport};
    struct peers_config full_config = *config;
    int r;

    full_config.received = on_frame;
    full_config.lost = on_peer_lost;
    full_config.on_hello = on_hello;
    full_config.removed_as_of = removed_as_of;
    full_config.goodbye = on_goodbye;
    full_config.joining = on_join_request;
    full_config.context = transport;
    r = peers_open(transport->core_loop->timer.loop, &full_config, &transport->peers);
    if (r < 0)
        return err_up(r);
    peers_set(transport->peers, transport->members, transport->member_count);
    transport->prober = prober_open(transport->core_loop->timer.loop, &probing);
    return 0;
}

static void on_closed(void *context)
{
    struct transport *transport = context;

    transport->peers = NULL;
}

void transport_close(struct transport *transport)
{
    prober_close(steal(transport->prober));
    if (transport->peers)
        peers_close(transport->peers, on_closed, transport);
}
