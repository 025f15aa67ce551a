#include "server/model/network/peer_route.h"

#include "server/model/network/cidr.h"

static bool is_on_segment(const Network__Host *host, uint32_t own, uint32_t other)
{
    uint32_t prefix = host->segment_prefix;

    return prefix > 0 && prefix < 32 && (own ^ other) >> (32 - prefix) == 0;
}

static bool share_segment(const Network__Peer *a, const Network__Peer *b)
{
    uint32_t one, other;

    return ipv4_parse(a->address, &one) && ipv4_parse(b->address, &other) &&
           is_on_segment(a->host, one, other) && is_on_segment(b->host, other, one);
}

static bool has_overlay(const Network__Host *host)
{
    return host->overlay_key.len == OVERLAY_KEY_BYTES && host->overlay_port > 0 &&
           host->overlay_port <= UINT16_MAX;
}

bool peers_have_overlay(const Network__Peer *a, const Network__Peer *b)
{
    return has_overlay(a->host) && has_overlay(b->host);
}

static bool requires_overlay(const Network__Peer *peer)
{
    return peer->host->overlay == NETWORK__OVERLAY__OVERLAY_ALWAYS;
}

enum peer_route_kind peer_route_between(const Network__Peer *a, const Network__Peer *b)
{
    bool both_have_overlay = peers_have_overlay(a, b);

    if (requires_overlay(a) || requires_overlay(b))
        return both_have_overlay ? PEER_ROUTE_OVERLAY : PEER_ROUTE_BLOCKED;
    if (share_segment(a, b))
        return PEER_ROUTE_DIRECT;
    return both_have_overlay ? PEER_ROUTE_OVERLAY : PEER_ROUTE_EXTERNAL;
}
