/*
 * The member list and the incoming connections. Outgoing connections are in peer_link.c.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/unpacking.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/consensus/members/peers_internal.h"
#include "server/system/log.h"

enum {
    INCOMING_MAX = 4 * LIMIT_MANAGERS,
    UNIDENTIFIED_MAX =
        LIMIT_MANAGERS, /* Max incoming connections that have not sent a Hello yet. */
};

/* A connection that a peer has dialled. */
struct incoming {
    struct list on_peers;
    struct peers *peers;
    struct stream *stream;
    struct frame_reader reader;
    struct occupant occupant;
    uint64_t from;    /* 0 until its Hello arrives. */
    uint64_t join_id; /* Identifies a join request, for peers_answer(). */
};

bool peers_version_supported(uint32_t oldest, uint32_t newest)
{
    return newest >= PEERS_OLDEST && (oldest ? oldest : newest) <= PEERS_VERSION;
}

/* ---- sending */

void peers_send(struct peers *peers, uint64_t to, struct bytes packed)
{
    struct peer_link *link = peer_link_find(peers, to);

    if (link)
        peer_link_send(link, packed);
}

void peers_flush(struct peers *peers)
{
    list_each (at, &peers->links) {
        struct peer_link *link = list_entry(at, struct peer_link, on_peers);

        if (link->open)
            stream_push(link->stream);
    }
}

/* ---- incoming connections */

static bool is_connected(const struct peers *peers, uint64_t id)
{
    list_each (at, &peers->incoming)
        if (list_entry(at, struct incoming, on_peers)->from == id)
            return true;
    return false;
}

static void notify_hello(const struct peers *peers, uint64_t peer, const Peer__Hello *hello)
{
    if (peers->config.on_hello)
        peers->config.on_hello(peers->config.context, peer, hello);
}

static void incoming_close(struct incoming *incoming)
{
    list_remove(&incoming->on_peers);
    occupancy_remove(&incoming->occupant);
    if (incoming->from != 0 && !is_connected(incoming->peers, incoming->from))
        notify_hello(incoming->peers, incoming->from, NULL);
    stream_close(incoming->stream, NULL, NULL);
    frame_reader_fini(&incoming->reader);
    free(incoming);
}

/* A peer has one connection at a time: data left in an older one must not be read after the new
 * one's. */
static void close_older(struct incoming *newest)
{
    list_each (at, &newest->peers->incoming) {
        struct incoming *other = list_entry(at, struct incoming, on_peers);

        if (other != newest && other->from == newest->from)
            incoming_close(other);
    }
}

static void send_frame(struct incoming *incoming, const Peer__PeerFrame *frame)
{
    scope(buffer_fini) struct buffer bytes = {0};

    peer__peer_frame__pack(frame, frame_open(&bytes, peer__peer_frame__get_packed_size(frame)));
    /* The first write on a stream always fits its buffer. */
    (void)stream_write_buffer(incoming->stream, &bytes);
}

static void send_goodbye_if_removed(struct incoming *incoming, uint64_t id)
{
    const struct peers_config *config = &incoming->peers->config;
    Peer__PeerFrame frame = PEER__PEER_FRAME__INIT;
    Peer__Goodbye goodbye = PEER__GOODBYE__INIT;

    goodbye.index = config->removed_as_of(config->context, id);
    if (goodbye.index == 0)
        return;
    goodbye.reason = (char *)"it is no longer a member";
    for (size_t i = 0; i < LIMIT_MANAGERS; i++)
        goodbye.is_witnessed |= incoming->peers->departed[i] == id;
    frame.from = config->self.id;
    frame.body_case = PEER__PEER_FRAME__BODY_GOODBYE;
    frame.goodbye = &goodbye;
    send_frame(incoming, &frame);
}

/* The members are not known yet, so connect back to any manager that connects. */
static void dial_back(struct peers *peers, const Peer__PeerFrame *frame)
{
    struct member member = {.id = frame->from, .role = MEMBER_VOTER};

    unsigned count = 0;

    list_each (at, &peers->links)
        count++;
    if (count == LIMIT_MANAGERS || peer_link_find(peers, frame->from) ||
        member_parse(frame->hello->record, &member) != 0)
        return;
    peer_link_new(peers, &member);
}

static int admit(struct incoming *incoming, const Peer__PeerFrame *frame)
{
    struct peers *peers = incoming->peers;

    if (peers->member_count == 0) {
        dial_back(peers, frame);
        return 0;
    }
    if (member_find(peers->members, peers->member_count, frame->from))
        return 0;
    send_goodbye_if_removed(incoming, frame->from);
    return -EACCES;
}

/* Return whether the peer presented the certificate of manager `id`. */
static bool is_certified(const struct incoming *incoming, uint64_t id)
{
    const struct identity *identity = stream_identity(incoming->stream);

    if (!incoming->peers->config.identity)
        return true;
    return stream_protocol(incoming->stream) == TLS_PEER && identity && identity->id == id;
}

/* Return whether this connection may carry a join request. */
static bool is_for_joining(const struct incoming *incoming)
{
    return !incoming->peers->config.identity || stream_protocol(incoming->stream) == TLS_JOIN;
}

/* Rate-limit the log: a refused peer keeps retrying, possibly for months. */
static void log_refused(struct peers *peers, const char *reason)
{
    uint64_t suppressed;

    if (log_quota_admits(&peers->refused, uv_now(peers->loop), &suppressed))
        log_warning("peer.refused reason=\"%s\" unsaid=%llu", reason,
                    (unsigned long long)suppressed);
}

static int handle_hello(struct incoming *incoming, const Peer__PeerFrame *frame)
{
    const struct peers_config *config = &incoming->peers->config;
    int r;

    if (!is_certified(incoming, frame->from)) {
        log_warning("peer.refused peer=%llu name=\"%.64s\" reason=\"its certificate belongs to "
                    "another manager\"",
                    (unsigned long long)frame->from, frame->hello->name);
        return -EACCES;
    }
    if (frame->from == config->self.id || !member_id_is_valid(frame->from))
        return -EACCES;
    if (!peers_version_supported(frame->hello->oldest_version, frame->hello->version) ||
        strcmp(frame->hello->cluster, config->cluster) != 0) {
        log_warning("peer.refused peer=%llu name=\"%.64s\" reason=\"another cluster or version\"",
                    (unsigned long long)frame->from, frame->hello->name);
        return -EACCES;
    }
    if (frame->hello->highest_level < config->previous_level) {
        scope(text_free) char *reason =
            mem_format("%.64s supports only level %u: its version %.40s is too old for this "
                       "manager, or its --max-level is too low (docs/guides/upgrades.md)",
                       frame->hello->name, frame->hello->highest_level, frame->hello->release);

        log_refused(incoming->peers, reason);
        return -EACCES;
    }
    r = admit(incoming, frame);
    if (r < 0)
        return r;
    incoming->from = frame->from;
    occupancy_remove(&incoming->occupant);
    close_older(incoming);
    /* It gets no responses without the outgoing link. */
    peer_link_redial_now(incoming->peers, frame->from);
    notify_hello(incoming->peers, frame->from, frame->hello);
    return 0;
}

/* The first frame determines the connection's purpose. Takes ownership of `frame`. */
static int handle_first_frame(struct incoming *incoming, Peer__PeerFrame *frame)
{
    const struct peers_config *config = &incoming->peers->config;
    int r = -EPROTO;

    if (frame->body_case == PEER__PEER_FRAME__BODY_JOIN && incoming->join_id == 0 &&
        config->joining && is_for_joining(incoming)) {
        incoming->join_id = ++incoming->peers->last_join_id;
        config->joining(config->context, incoming->join_id, frame);
        return 0;
    }
    if (frame->body_case == PEER__PEER_FRAME__BODY_HELLO && incoming->join_id == 0)
        r = handle_hello(incoming, frame);
    peer__peer_frame__free_unpacked(frame, NULL);
    return r;
}

static int incoming_message(struct incoming *incoming, struct bytes message)
{
    Peer__PeerFrame *frame = peer__peer_frame__unpack(&unpacking, message.len, message.base);

    if (!frame)
        return -EPROTO;
    if (incoming->from == 0)
        return handle_first_frame(incoming, frame);
    if (frame->from == incoming->from) {
        incoming->peers->config.received(incoming->peers->config.context, frame);
        return 0;
    }
    peer__peer_frame__free_unpacked(frame, NULL);
    return -EPROTO;
}

static void incoming_received(void *context, struct bytes bytes)
{
    struct incoming *incoming = context;
    struct bytes message;
    int r;

    frame_feed(&incoming->reader, bytes);
    while ((r = frame_next(&incoming->reader, &message)) == 0) {
        r = incoming_message(incoming, message);
        if (r < 0)
            break;
    }
    if (r >= 0)
        return;
    if (r != -EACCES)
        log_warning("peer.malformed peer=%llu error=\"%s\"", (unsigned long long)incoming->from,
                    strerror(-r));
    incoming_close(incoming);
}

static void incoming_ended(void *context, int reason)
{
    struct incoming *incoming = context;

    /* The outgoing link already logs when a peer is gone. */
    if (reason == -EACCES || (reason == -EPROTO && incoming->from == 0))
        log_refused(incoming->peers, stream_error(incoming->stream, reason));
    incoming_close(incoming);
}

void peers_answer(struct peers *peers, uint64_t join_id, struct bytes packed)
{
    list_each (at, &peers->incoming) {
        struct incoming *incoming = list_entry(at, struct incoming, on_peers);
        scope(buffer_fini) struct buffer bytes = {0};

        if (incoming->join_id != join_id)
            continue;
        frame_append(&bytes, packed);
        /* The first write on a stream always fits its buffer. */
        (void)stream_write_buffer(incoming->stream, &bytes);
        return; /* The joining manager disconnects after reading it. */
    }
}

/* Connections without a Hello must not lock managers out, so one of them makes way for a new one.
 * They all count as idle, so it is never the new one. */
static void add_unidentified(struct peers *peers, struct incoming *incoming)
{
    incoming->occupant.is_idle = true;
    occupancy_add(&peers->unidentified, &incoming->occupant, stream_peer(incoming->stream));
    if (peers->unidentified.count > UNIDENTIFIED_MAX)
        incoming_close(list_entry(occupancy_evict(&peers->unidentified, &incoming->occupant),
                                  struct incoming, occupant));
}

static void on_accepted(void *context, struct stream *stream)
{
    struct peers *peers = context;
    struct incoming *incoming = mem_new(struct incoming);
    struct stream_owner owner = {
        .received = incoming_received, .ended = incoming_ended, .context = incoming};

    incoming->peers = peers;
    incoming->stream = stream;
    list_append(&peers->incoming, &incoming->on_peers);
    stream_own(stream, &owner);
    add_unidentified(peers, incoming);
}

/* ---- members */

/* Return whether the link's peer is still a member, at the same address. */
static bool is_still_member(const struct peer_link *link, const struct member *members,
                            size_t count)
{
    const struct member *member = member_find(members, count, link->member.id);

    return member && strcmp(member->host, link->member.host) == 0 &&
           member->peer_port == link->member.peer_port;
}

static void close_removed(struct peers *peers)
{
    list_each (at, &peers->links) {
        struct peer_link *link = list_entry(at, struct peer_link, on_peers);

        if (!is_still_member(link, peers->members, peers->member_count))
            peer_link_close(link);
    }
    list_each (at, &peers->incoming) {
        struct incoming *incoming = list_entry(at, struct incoming, on_peers);

        if (incoming->from != 0 &&
            !member_find(peers->members, peers->member_count, incoming->from))
            incoming_close(incoming); /* It reconnects, and is then notified that it was removed. */
    }
}

void peers_set(struct peers *peers, const struct member *members, size_t count)
{
    must(count <= LIMIT_MANAGERS);
    for (size_t i = 0; count > 0 && i < peers->member_count; i++)
        if (!member_find(members, count, peers->members[i].id))
            peers->departed[peers->departed_count++ % LIMIT_MANAGERS] = peers->members[i].id;
    if (count > 0)
        memcpy(peers->members, members, count * sizeof *members);
    peers->member_count = count;
    if (count == 0)
        return; /* The members are not known yet, so keep the links that dial_back() has made. */
    close_removed(peers);
    for (size_t i = 0; i < count; i++)
        if (members[i].id != peers->config.self.id && !peer_link_find(peers, members[i].id))
            peer_link_new(peers, &members[i]);
}

/* ---- lifecycle */

int peers_open(uv_loop_t *loop, const struct peers_config *config, struct peers **out)
{
    struct peers *peers = mem_new(struct peers);
    struct listener_config listening = {.at = config->listen,
                                        .socket = config->socket,
                                        .is_for_owner = config->is_for_owner,
                                        .tls = config->identity,
                                        .connections_max = INCOMING_MAX,
                                        .accepted = on_accepted,
                                        .context = peers};
    int r;

    must(member_is_valid(&config->self));
    peers->config = *config;
    peers->source = *config->source;
    peers->loop = loop;
    list_init(&peers->links);
    list_init(&peers->incoming);
    occupancy_init(&peers->unidentified);
    r = listener_open(loop, &listening, &peers->listener);
    if (r < 0) {
        free(peers);
        return err_up(r);
    }
    peers->references = 1;
    *out = peers;
    return 0;
}

void peers_release(struct peers *peers)
{
    must(peers->references > 0);
    if (--peers->references > 0)
        return;
    if (peers->closed)
        peers->closed(peers->closed_context);
    free(peers);
}

static void listener_closed(void *context)
{
    peers_release(context);
}

void peers_close(struct peers *peers, void (*closed)(void *context), void *context)
{
    peers->closed = closed;
    peers->closed_context = context;
    list_each (at, &peers->links)
        peer_link_close(list_entry(at, struct peer_link, on_peers));
    list_each (at, &peers->incoming)
        incoming_close(list_entry(at, struct incoming, on_peers));
    listener_close(peers->listener, listener_closed, peers);
}
