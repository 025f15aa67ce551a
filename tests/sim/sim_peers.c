#include "tests/sim/sim_peers.h"

#include <stdlib.h>
#include <string.h>

#include "proto/codec/unpacking.h"
#include "proto/limits/consensus.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/consensus/members/peers.h"

enum {
    DIAL_TIMEOUT_US = 1000 * SIM_MS,
    REDIAL_FIRST_US = 20 * SIM_MS,
};

/* An outgoing connection, possibly waiting to be dialled. */
struct link {
    struct list on_peers;
    struct sim_peers *peers;
    struct member member;
    struct pipe *pipe; /* NULL while disconnected. */
    bool open;
    struct event redial;
    uint64_t redial_us;
};

/* An incoming connection from a peer. */
struct incoming {
    struct list on_peers;
    struct sim_peers *peers;
    struct pipe *pipe;
    uint64_t from;  /* 0 until its Hello. */
    uint64_t guest; /* For a joining manager: the number that addresses the response. */
};

struct sim_peers {
    struct sim_peers_config config;
    struct list links;
    struct list incoming;
    struct member members[LIMIT_MANAGERS];
    size_t member_count;
    uint64_t guests;
};

/* ---- dialling */

static struct link *find_link(struct sim_peers *peers, uint64_t id)
{
    list_each (at, &peers->links) {
        struct link *link = list_entry(at, struct link, on_peers);

        if (link->member.id == id)
            return link;
    }
    return NULL;
}

static void send_frame(struct pipe *pipe, const Peer__PeerFrame *frame)
{
    size_t len = peer__peer_frame__get_packed_size(frame);
    uint8_t *packed = mem_new_array(uint8_t, len);

    peer__peer_frame__pack(frame, packed);
    pipe_send(pipe, &(struct parcel){.bytes = packed, .len = len});
    free(packed);
}

static void send_hello(struct link *link)
{
    const struct sim_peers_config *config = &link->peers->config;
    Peer__PeerFrame frame = PEER__PEER_FRAME__INIT;
    Peer__Hello hello = PEER__HELLO__INIT;
    char record[MEMBER_TEXT];

    hello.cluster = (char *)config->cluster;
    hello.name = (char *)config->self.name;
    hello.version = PEERS_VERSION;
    hello.record = (char *)member_format(&config->self, record);
    hello.highest_level = config->highest_level;
    frame.from = config->self.id;
    frame.body_case = PEER__PEER_FRAME__BODY_HELLO;
    frame.hello = &hello;
    send_frame(link->pipe, &frame);
}

static void link_opened(void *context)
{
    struct link *link = context;

    link->open = true;
    link->redial_us = REDIAL_FIRST_US;
}

static void link_lost(struct link *link)
{
    const struct sim_peers_config *config = &link->peers->config;

    link->pipe = NULL;
    link->open = false;
    sim_set(config->sim, &link->redial, config->sim->now_us + link->redial_us);
    link->redial_us =
        link->redial_us * 2 < config->redial_max_us ? link->redial_us * 2 : config->redial_max_us;
    config->lost(config->context, link->member.id);
}

static void link_ended(void *context, enum net_reason reason)
{
    (void)reason;
    link_lost(context);
}

/* The only thing that a peer sends on this connection is a Goodbye: we are no longer a member. */
static void link_received(void *context, struct packet *packet)
{
    struct link *link = context;
    const struct sim_peers_config *config = &link->peers->config;
    Peer__PeerFrame *frame = peer__peer_frame__unpack(&unpacking, packet->len, packet->bytes);
    uint64_t index = 0;

    must(frame);
    if (frame->from == link->member.id && frame->body_case == PEER__PEER_FRAME__BODY_GOODBYE)
        index = frame->goodbye->index;
    peer__peer_frame__free_unpacked(frame, NULL);
    pipe_close(steal(link->pipe));
    link_lost(link);
    if (index != 0)
        config->goodbye(config->context, link->member.id, index); /* This may end the process. */
}

static void redial_due(struct event *event)
{
    struct link *link = list_entry(event, struct link, redial);
    const struct sim_peers_config *config = &link->peers->config;
    struct pipe_owner owner = {
        .opened = link_opened, .received = link_received, .ended = link_ended, .context = link};

    link->pipe =
        net_dial(config->net, config->host, config->find(config->context, link->member.host),
                 NET_PEER, DIAL_TIMEOUT_US, &owner);
    send_hello(link);
}

static void link_new(struct sim_peers *peers, const struct member *member)
{
    struct link *link = mem_new(struct link);

    link->peers = peers;
    link->member = *member;
    link->redial_us = REDIAL_FIRST_US;
    link->redial.due = redial_due;
    list_append(&peers->links, &link->on_peers);
    sim_set(peers->config.sim, &link->redial, 0);
}

static void link_free(struct link *link)
{
    list_remove(&link->on_peers);
    sim_unset(link->peers->config.sim, &link->redial);
    free(link);
}

/* Choose the delivery guarantee for a packed frame, whose field 1 is a varint followed by the body.
 * Calls are never duplicated: they would run twice, which no real connection causes. */
static enum net_delivery delivery_of(struct bytes packed)
{
    const uint8_t *at = packed.base;
    size_t i = 1;
    unsigned field;

    if (packed.len < 4 || at[0] != 0x08)
        return NET_RELIABLE;
    while (i < packed.len && (at[i] & 0x80))
        i++;
    i++;
    if (i >= packed.len || (at[i] & 0x80))
        return NET_LOSSY;
    field = at[i] >> 3;
    return field >= PEER__PEER_FRAME__BODY_VOTE && field <= PEER__PEER_FRAME__BODY_PONG
               ? NET_LOSSY_UNORDERED
               : NET_LOSSY;
}

void sim_peers_send(struct sim_peers *peers, uint64_t to, struct bytes packed, uint64_t after_us)
{
    struct link *link = find_link(peers, to);

    if (!link || !link->open)
        return;
    pipe_send(link->pipe, &(struct parcel){.bytes = packed.base,
                                           .len = packed.len,
                                           .delivery = delivery_of(packed),
                                           .after_us = after_us});
}

/* ---- incoming connections */

static bool is_connected(const struct sim_peers *peers, uint64_t id)
{
    list_each (at, &peers->incoming)
        if (list_entry(at, struct incoming, on_peers)->from == id)
            return true;
    return false;
}

static void incoming_free(struct incoming *incoming)
{
    const struct sim_peers_config *config = &incoming->peers->config;

    list_remove(&incoming->on_peers);
    if (incoming->from != 0 && !is_connected(incoming->peers, incoming->from))
        config->greeted(config->context, incoming->from, NULL);
    free(incoming);
}

static void incoming_end(struct incoming *incoming)
{
    pipe_close(incoming->pipe);
    incoming_free(incoming);
}

static void incoming_ended(void *context, enum net_reason reason)
{
    (void)reason;
    incoming_free(context);
}

static void send_goodbye_if_removed(struct incoming *incoming, uint64_t id)
{
    const struct sim_peers_config *config = &incoming->peers->config;
    Peer__PeerFrame frame = PEER__PEER_FRAME__INIT;
    Peer__Goodbye goodbye = PEER__GOODBYE__INIT;

    goodbye.index = config->removed_as_of(config->context, id);
    if (goodbye.index == 0)
        return;
    goodbye.reason = (char *)"it is no longer a member";
    frame.from = config->self.id;
    frame.body_case = PEER__PEER_FRAME__BODY_GOODBYE;
    frame.goodbye = &goodbye;
    send_frame(incoming->pipe, &frame);
}

/* While the members are still unknown, dial back any peer that connects. */
static void dial_back(struct sim_peers *peers, const Peer__PeerFrame *frame)
{
    struct member member = {.id = frame->from, .role = MEMBER_VOTER};

    if (!find_link(peers, frame->from) && member_parse(frame->hello->record, &member) == 0)
        link_new(peers, &member);
}

static bool admits(struct incoming *incoming, const Peer__PeerFrame *frame)
{
    struct sim_peers *peers = incoming->peers;

    if (peers->member_count == 0) {
        dial_back(peers, frame);
        return true;
    }
    if (member_find(peers->members, peers->member_count, frame->from))
        return true;
    send_goodbye_if_removed(incoming, frame->from);
    return false;
}

/* A peer has one connection at a time: data left on an older one must not be read after data from
 * the new one. */
static void close_older(struct incoming *newest)
{
    list_each (at, &newest->peers->incoming) {
        struct incoming *old = list_entry(at, struct incoming, on_peers);

        if (old != newest && old->from == newest->from)
            incoming_end(old);
    }
}

/* Handle a connection's first frame, taking ownership of it. Return false if the peer is not
 * admitted. */
static bool handle_first_frame(struct incoming *incoming, Peer__PeerFrame *frame)
{
    const struct sim_peers_config *config = &incoming->peers->config;
    bool admitted = false;

    if (frame->body_case == PEER__PEER_FRAME__BODY_JOIN) {
        incoming->guest = ++incoming->peers->guests;
        config->joining(config->context, incoming->guest, frame);
        return true;
    }
    if (frame->body_case == PEER__PEER_FRAME__BODY_HELLO)
        admitted = admits(incoming, frame);
    if (admitted) {
        incoming->from = frame->from;
        close_older(incoming);
        config->greeted(config->context, frame->from, frame->hello);
    }
    peer__peer_frame__free_unpacked(frame, NULL);
    return admitted;
}

static void incoming_received(void *context, struct packet *packet)
{
    struct incoming *incoming = context;
    Peer__PeerFrame *frame = peer__peer_frame__unpack(&unpacking, packet->len, packet->bytes);

    must(frame);
    if (incoming->from != 0)
        incoming->peers->config.received(incoming->peers->config.context, frame);
    else if (!handle_first_frame(incoming, frame))
        incoming_end(incoming);
}

void sim_peers_accept(struct sim_peers *peers, struct pipe *pipe)
{
    struct incoming *incoming = mem_new(struct incoming);
    struct pipe_owner owner = {
        .received = incoming_received, .ended = incoming_ended, .context = incoming};

    incoming->peers = peers;
    incoming->pipe = pipe;
    list_append(&peers->incoming, &incoming->on_peers);
    pipe_own(pipe, &owner);
}

void sim_peers_answer(struct sim_peers *peers, uint64_t guest, struct bytes packed,
                      uint64_t after_us)
{
    list_each (at, &peers->incoming) {
        struct incoming *incoming = list_entry(at, struct incoming, on_peers);

        if (incoming->guest != guest)
            continue;
        pipe_send(incoming->pipe,
                  &(struct parcel){.bytes = packed.base, .len = packed.len, .after_us = after_us});
        return;
    }
}

/* ---- members */

static bool stays(const struct link *link, const struct member *members, size_t count)
{
    const struct member *member = member_find(members, count, link->member.id);

    return member && strcmp(member->host, link->member.host) == 0;
}

static void close_removed(struct sim_peers *peers)
{
    list_each (at, &peers->links) {
        struct link *link = list_entry(at, struct link, on_peers);

        if (stays(link, peers->members, peers->member_count))
            continue;
        pipe_close(link->pipe);
        link_free(link);
    }
    list_each (at, &peers->incoming) {
        struct incoming *incoming = list_entry(at, struct incoming, on_peers);

        if (incoming->from != 0 &&
            !member_find(peers->members, peers->member_count, incoming->from))
            incoming_end(incoming); /* It is told of its removal when it dials again. */
    }
}

void sim_peers_set(struct sim_peers *peers, const struct member *members, size_t count)
{
    must(count <= LIMIT_MANAGERS);
    memcpy(peers->members, members, count * sizeof *members);
    peers->member_count = count;
    if (count == 0)
        return; /* The members are not known yet; keep the links that were dialled back. */
    close_removed(peers);
    for (size_t i = 0; i < count; i++)
        if (members[i].id != peers->config.self.id && !find_link(peers, members[i].id))
            link_new(peers, &members[i]);
}

/* ---- lifecycle */

struct sim_peers *sim_peers_new(const struct sim_peers_config *config)
{
    struct sim_peers *peers = mem_new(struct sim_peers);

    peers->config = *config;
    list_init(&peers->links);
    list_init(&peers->incoming);
    return peers;
}

void sim_peers_free(struct sim_peers *peers)
{
    if (!peers)
        return;
    list_each (at, &peers->links)
        link_free(list_entry(at, struct link, on_peers));
    list_each (at, &peers->incoming)
        incoming_free(list_entry(at, struct incoming, on_peers));
    free(peers);
}
