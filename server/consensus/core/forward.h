/*
 * Calls between managers. A follower forwards its calls to the leader, which handles each like its
 * own and returns the result and its index. The follower responds once it has applied that index.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/peer.pb-c.h"
#include "server/base/list.h"
#include "server/consensus/core/call.h"

struct core;

/* Calls forwarded to the leader. */
struct forwarding {
    struct list calls;
    /* Number of the last call. Starts at a random value, because responses meant for an earlier
     * process may arrive. */
    uint64_t number;
    /* Forward nothing before this time, because the known leader replied that it does not lead. */
    uint64_t after_ms;
    uint64_t silent_leader; /* The last leader, if it timed out and has no successor yet; or 0. */
    uint64_t transferring_leader; /* The last leader, if it has chosen a successor; or 0. */
};

/* Follower only: forward this call to the leader. */
void forward_call(struct core *core, struct call *call, uint64_t leader);

/* Handle a forwarded call, the response to one of ours, or a frame that shows a leadership
 * transfer. Other frames are ignored. */
void forward_receive(struct core *core, const Peer__PeerFrame *frame);

/* Handle manager `to` losing leadership. Reads forwarded to it are retried. After a transfer
 * it passes writes on to its successor, so they keep their deadline. Otherwise it may be gone, so
 * they wait briefly and then finish as CALL_UNKNOWN. */
void forward_leader_changed(struct core *core, uint64_t to);

/* Handle a known leader. Calls to a predecessor that went silent end as after a broken connection.
 */
void forward_leader_known(struct core *core, uint64_t leader);

/* Handle a broken connection to `to`. Reads forwarded to it are retried, and writes finish as
 * CALL_UNKNOWN. */
void forward_peer_lost(struct core *core, uint64_t to);

/* Return whether another manager forwarded this call. */
bool forward_is_remote(const struct call *call);

/* If another manager forwarded this call, notify it immediately that `index`, which the response
 * depends on, is committed. */
void forward_notify_commit(struct core *core, const struct call *call, uint64_t index);
