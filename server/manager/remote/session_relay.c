#include "server/manager/remote/session_relay.h"

#include <stdlib.h>

#include "server/base/list.h"
#include "server/base/mem.h"

enum { SILENT_TICKS = 3 }; /* After this many silent ticks the other end counts as gone. */

struct relay {
    struct byte_stream stream;
    struct list link;
    struct relays *relays;
    uint64_t peer;
    uint64_t number;       /* Chosen by the manager that dialled. */
    bool down;             /* This is that manager, so what it sends goes down to the worker. */
    bool owes_ack;         /* The last received piece is still being handled. */
    unsigned silent_ticks; /* Ticks since the last frame from the other end. */
};

struct relays {
    struct relays_config config;
    struct list all;
    size_t count;
    uint64_t last_number;
};

static void send_frame(struct relays *relays, uint64_t to, Peer__Relay *body)
{
    scope(buffer_fini) struct buffer packed = {0};
    Peer__PeerFrame frame = PEER__PEER_FRAME__INIT;

    frame.from = relays->config.self;
    frame.body_case = PEER__PEER_FRAME__BODY_RELAY;
    frame.relay = body;
    protobuf_c_message_pack(&frame.base,
                            buffer_extend(&packed, peer__peer_frame__get_packed_size(&frame)));
    relays->config.send(relays->config.context, to, (struct bytes){packed.base, packed.len});
}

static Peer__Relay frame_of(const struct relay *relay)
{
    Peer__Relay body = PEER__RELAY__INIT;

    body.number = relay->number;
    body.down = relay->down;
    return body;
}

static void relay_send(struct byte_stream *stream, struct bytes piece)
{
    struct relay *relay = (struct relay *)stream;
    Peer__Relay body = frame_of(relay);

    body.piece = (ProtobufCBinaryData){piece.len, (uint8_t *)(uintptr_t)piece.base};
    send_frame(relay->relays, relay->peer, &body);
}

static void relay_more(struct byte_stream *stream)
{
    struct relay *relay = (struct relay *)stream;
    Peer__Relay body = frame_of(relay);

    if (!relay->owes_ack)
        return;
    relay->owes_ack = false;
    body.taken = true;
    send_frame(relay->relays, relay->peer, &body);
}

static void relay_close(struct byte_stream *stream)
{
    struct relay *relay = (struct relay *)stream;
    Peer__Relay body = frame_of(relay);

    body.end = true;
    send_frame(relay->relays, relay->peer, &body);
    list_remove(&relay->link);
    relay->relays->count--;
    free(relay);
}

static const struct byte_stream_ops relay_ops = {
    .send = relay_send,
    .more = relay_more,
    .close = relay_close,
};

static struct relay *relay_new(struct relays *relays, uint64_t peer, uint64_t number, bool down)
{
    struct relay *relay = mem_new(struct relay);

    relay->stream.ops = &relay_ops;
    relay->relays = relays;
    relay->peer = peer;
    relay->number = number;
    relay->down = down;
    list_append(&relays->all, &relay->link);
    relays->count++;
    return relay;
}

struct byte_stream *relays_dial(struct relays *relays, uint64_t peer)
{
    struct relay *relay;
    Peer__Relay body;

    if (relays->count >= RELAYS_MAX)
        return NULL;
    relay = relay_new(relays, peer, ++relays->last_number, true);
    body = frame_of(relay);
    body.begin = true;
    send_frame(relays, peer, &body);
    return &relay->stream;
}

/* A downward frame belongs to a relay that sends upward, and vice versa. */
static struct relay *find(struct relays *relays, uint64_t from, const Peer__Relay *frame)
{
    list_each (link, &relays->all) {
        struct relay *relay = list_entry(link, struct relay, link);

        if (relay->peer == from && relay->number == frame->number && relay->down != frame->down)
            return relay;
    }
    return NULL;
}

static void reject_unknown(struct relays *relays, uint64_t from, const Peer__Relay *frame)
{
    Peer__Relay body = PEER__RELAY__INIT;

    body.number = frame->number;
    body.down = !frame->down;
    body.end = true;
    send_frame(relays, from, &body);
}

static void receive_for(struct relay *relay, const Peer__Relay *frame)
{
    const struct byte_stream_owner *owner = &relay->stream.owner;

    relay->silent_ticks = 0;
    if (frame->end) {
        owner->ended(owner->context);
    } else if (frame->taken) {
        owner->sent(owner->context);
    } else if (frame->piece.len > 0 && !relay->owes_ack) {
        relay->owes_ack = true;
        owner->received(owner->context, (struct bytes){frame->piece.data, frame->piece.len});
    }
}

void relays_receive(struct relays *relays, uint64_t from, const Peer__Relay *frame)
{
    struct relay *relay = find(relays, from, frame);

    if (relay) {
        receive_for(relay, frame);
    } else if (frame->begin && frame->down && relays->count < RELAYS_MAX) {
        relay = relay_new(relays, from, frame->number, false);
        relays->config.on_session(relays->config.context, &relay->stream);
    } else if (!frame->end) {
        reject_unknown(relays, from, frame);
    }
}

static struct relay *find_silent(struct relays *relays)
{
    list_each (link, &relays->all) {
        struct relay *relay = list_entry(link, struct relay, link);

        if (relay->silent_ticks > SILENT_TICKS && !relay->stream.is_lost)
            return relay;
    }
    return NULL;
}

/* The owner of one relay may close others too, so each search starts again. */
static void end_silent(struct relays *relays)
{
    for (struct relay *relay; (relay = find_silent(relays));) {
        relay->stream.is_lost = true;
        relay->stream.owner.ended(relay->stream.owner.context);
    }
}

void relays_lost(struct relays *relays, uint64_t peer)
{
    list_each (link, &relays->all)
        if (list_entry(link, struct relay, link)->peer == peer)
            list_entry(link, struct relay, link)->silent_ticks = SILENT_TICKS + 1;
    end_silent(relays);
}

void relays_tick(struct relays *relays)
{
    list_each (link, &relays->all) {
        struct relay *relay = list_entry(link, struct relay, link);
        Peer__Relay keepalive = frame_of(relay);

        if (++relay->silent_ticks <= SILENT_TICKS)
            send_frame(relays, relay->peer, &keepalive);
    }
    end_silent(relays);
}

struct relays *relays_new(const struct relays_config *config)
{
    struct relays *relays = mem_new(struct relays);

    relays->config = *config;
    list_init(&relays->all);
    return relays;
}

void relays_free(struct relays *relays)
{
    if (!relays)
        return;
    while (!list_is_empty(&relays->all))
        relay_close(&list_entry(relays->all.next, struct relay, link)->stream);
    free(relays);
}
