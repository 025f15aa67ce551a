/*
 * Internals shared by peers.c and peer_link.c only.
 */
#pragma once

#include "proto/limits/consensus.h"
#include "server/base/list.h"
#include "server/consensus/members/peers.h"
#include "server/net/grpc/frame.h"
#include "server/net/occupancy.h"
#include "server/net/stream.h"
#include "server/system/log.h"

/* The outgoing link to one peer. */
struct peer_link {
    struct list on_peers;
    struct peers *peers;
    struct member member;
    struct stream *stream; /* NULL while waiting to redial, or for name resolution. */
    struct frame_reader reader;
    bool open;
    bool logged_lost; /* The loss has already been logged. */
    bool is_closing;  /* It is being closed. */
    bool resolving;
    bool timer_closed;
    uint64_t redial_ms;
    uv_timer_t redial;
    uv_getaddrinfo_t resolve;
};

struct peers {
    struct peers_config config;
    struct sockaddr_storage source;
    uv_loop_t *loop;
    struct listener *listener;
    struct list links;
    struct list incoming;
    struct occupancy unidentified; /* The incoming connections without a Hello. */
    struct member members[LIMIT_MANAGERS];
    size_t member_count;
    uint64_t departed[LIMIT_MANAGERS]; /* A ring of the ids that have left `members`. */
    size_t departed_count;
    uint64_t last_join_id;    /* The id of the last join request. */
    struct log_quota refused; /* For refused handshakes. */
    unsigned references;      /* What peers_close() waits for. */
    void (*closed)(void *context);
    void *closed_context;
};

/* Dial a peer, and keep redialling until the link is closed. */
void peer_link_new(struct peers *peers, const struct member *member);
void peer_link_close(struct peer_link *link);
void peer_link_send(struct peer_link *link, struct bytes packed);

/* Redial now instead of waiting, because the peer has just connected to this manager. */
void peer_link_redial_now(struct peers *peers, uint64_t id);

struct peer_link *peer_link_find(struct peers *peers, uint64_t id);

/* Drop one of `references`. */
void peers_release(struct peers *peers);
