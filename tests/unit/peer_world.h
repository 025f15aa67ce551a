/*
 * A network map to which a test adds peers.
 */
#pragma once

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/model/network/map_merge.h"
#include "server/worker/network/routes/overlay.h"

enum {
    FIRST_SUBNET = 0x0a400000,
    SECOND_SUBNET = 0x0a400400,
    THIRD_SUBNET = 0x0a400800,
};

struct peer_spec {
    const char *address;
    uint32_t segment_prefix;
    Network__Overlay overlay;
};

static Network__Map *map;

static inline void peers_open(void)
{
    map = (Network__Map *)message_new(&network__map__descriptor);
    map->version = (Network__Version *)message_new(&network__version__descriptor);
    map->layout = (Network__Layout *)message_new(&network__layout__descriptor);
    map->layout->default_subnet = (Network__Subnet *)message_new(&network__subnet__descriptor);
    map->complete = true;
}

static inline void peers_close(void)
{
    map_free(map);
}

static inline struct peer_spec at(const char *address, uint32_t segment_prefix)
{
    return (struct peer_spec){address, segment_prefix, NETWORK__OVERLAY__OVERLAY_AUTO};
}

/* Add a peer. The map owns the result. */
static inline Network__Peer *add_peer(struct peer_spec spec, uint32_t subnet)
{
    Network__Peer *peer = (Network__Peer *)message_new(&network__peer__descriptor);
    Network__Host *host = peer->host = (Network__Host *)message_new(&network__host__descriptor);

    peer->seq = ++map->version->number;
    peer->address = mem_string(spec.address);
    peer->zone = mem_string("a");
    host->subnet = subnet;
    host->segment_prefix = spec.segment_prefix;
    host->overlay = spec.overlay;
    if (spec.overlay != NETWORK__OVERLAY__OVERLAY_NEVER) {
        host->overlay_key =
            (ProtobufCBinaryData){OVERLAY_KEY_BYTES, mem_zeroed(OVERLAY_KEY_BYTES, 1)};
        host->overlay_key.data[0] = (uint8_t)peer->seq;
        host->overlay_port = OVERLAY_PORT;
    }
    map->peers = mem_resize(map->peers, map->n_peers + 1, sizeof *map->peers);
    return map->peers[map->n_peers++] = peer;
}

/* Make the peer serve a load balancer, protected by security groups, at `address`. */
static inline void add_listener(const Network__Peer *peer, const char *address)
{
    Network__Node *node = (Network__Node *)message_new(&network__node__descriptor);
    Network__Layout *layout = map->layout;

    node->worker_seq = peer->seq;
    node->listeners = mem_new(Network__Listener *);
    node->listeners[0] = (Network__Listener *)message_new(&network__listener__descriptor);
    node->listeners[0]->port = 80;
    node->listeners[node->n_listeners++]->address = mem_string(address);
    layout->nodes = mem_resize(layout->nodes, layout->n_nodes + 1, sizeof *layout->nodes);
    layout->nodes[layout->n_nodes++] = node;
}
