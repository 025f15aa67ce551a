/*
 * The links between simulated managers, modelled on server/consensus/members/peers.h. Each
 * manager dials every other, sends on the connections that it dialled and receives on those that it
 * accepted.
 *
 * This replaces peers.c, whose libuv and TLS are not simulated, and must behave the same way: the
 * first frame identifies the sender, a newer connection replaces an older one, a removed manager is
 * told so, and a manager that knows no members yet accepts anyone and dials back.
 */
#pragma once

#include "proto/peer.pb-c.h"
#include "server/base/bytes.h"
#include "server/consensus/members/member.h"
#include "tests/sim/net.h"

struct sim_peers;

struct sim_peers_config {
    struct sim *sim;
    struct net *net;
    size_t host;
    struct member self;
    const char *cluster;    /* Must outlive the peers. */
    uint32_t highest_level; /* Sent in Hello. */
    uint64_t redial_max_us; /* The longest delay between two connection attempts. */
    /* Resolves the host name in a member record. */
    size_t (*find)(void *context, const char *host);
    void (*received)(void *context, Peer__PeerFrame *frame);
    void (*lost)(void *context, uint64_t peer);
    void (*greeted)(void *context, uint64_t peer, const Peer__Hello *hello);
    uint64_t (*removed_as_of)(void *context, uint64_t id);
    void (*goodbye)(void *context, uint64_t from, uint64_t index);
    void (*joining)(void *context, uint64_t guest, Peer__PeerFrame *frame);
    void *context;
};

struct sim_peers *sim_peers_new(const struct sim_peers_config *config);

/* Free the links without sending anything. Call when the process ends, after net_stop. */
void sim_peers_free(struct sim_peers *peers);

/* As in peers.h. */
void sim_peers_set(struct sim_peers *peers, const struct member *members, size_t count);
void sim_peers_send(struct sim_peers *peers, uint64_t to, struct bytes packed, uint64_t after_us);
void sim_peers_answer(struct sim_peers *peers, uint64_t guest, struct bytes packed,
                      uint64_t after_us);

/* Accept a connection on the peer port. */
void sim_peers_accept(struct sim_peers *peers, struct pipe *pipe);
