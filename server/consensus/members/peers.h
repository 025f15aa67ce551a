/*
 * The links between managers. Each manager connects to every other one, sends on its outgoing
 * connections and receives on its incoming ones. Frames are lost when a link breaks: Raft
 * retransmits, and forwarded calls get the outcome "unknown".
 *
 * Links are made to, and accepted from, the members last given to peers_set(). A manager that has
 * just joined and knows no members yet accepts every manager of its cluster, and dials back any
 * that announces its address.
 *
 * Both ends of a link present a manager certificate of the cluster before any frame is sent. A
 * joining manager presents none, and may only ask to join (server/net/tls/tls.h).
 *
 * Runs on the core's loop.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>
#include <uv.h>

#include "proto/peer.pb-c.h"
#include "server/base/bytes.h"
#include "server/consensus/members/member.h"
#include "server/net/tls/tls.h"

struct peers;

/* The protocol versions that this program supports. A new field needs no new version, since
 * protobuf skips unknown fields; a frame that an older manager would misinterpret does. Commands in
 * the log use levels instead: proto/level/level.h. */
enum { PEERS_OLDEST = 4, PEERS_VERSION = 4 };

/* Return whether this program supports one of the peer's versions. `oldest` 0 means that the peer
 * supports only `newest`. */
bool peers_version_supported(uint32_t oldest, uint32_t newest);

struct peers_config {
    struct member self;
    const char *cluster; /* A Hello from another cluster is refused. Borrowed permanently. */
    struct tls_identity *identity; /* Borrowed until everything is closed. NULL for no TLS. */
    const struct sockaddr_storage *listen; /* Copied, like `source`. */
    int socket;                            /* As in listener_config. */
    bool is_for_owner;                     /* Likewise. */
    uint32_t highest_level;                /* Announced in Hello. */
    uint32_t previous_level;               /* Peers that do not support it are refused. */
    const struct sockaddr_storage *source; /* The address to dial from (port 0). */

    /* Called for a frame other than Hello or Join. The callback takes ownership of `frame`. */
    void (*received)(void *context, Peer__PeerFrame *frame);
    /* Called when an outgoing link breaks or cannot be established. Also called from inside
     * peers_send() when the link is dropped because the peer is not reading. */
    void (*lost)(void *context, uint64_t peer);
    /* Called with the Hello of a manager that has connected, or with NULL when it disconnects.
     * Borrows `hello`. May be NULL. */
    void (*on_hello)(void *context, uint64_t peer, const Peer__Hello *hello);
    /* Return the index of a committed entry as of which this is no member, to notify it; or 0. */
    uint64_t (*removed_as_of)(void *context, uint64_t id);
    /* Called when a member reports that this manager was removed. */
    void (*goodbye)(void *context, uint64_t from, const Peer__Goodbye *goodbye);
    /* Called for a join request; respond with peers_answer(). The callback takes ownership of
     * `frame`. May be NULL. */
    void (*joining)(void *context, uint64_t join_id, Peer__PeerFrame *frame);
    void *context;
};

/* Start listening. The caller closes *out. */
int peers_open(uv_loop_t *loop, const struct peers_config *config, struct peers **out);

/* Set the members: open links to new ones, close links to former ones, and redial where the address
 * has changed. This manager itself is skipped. Copies `members`. */
void peers_set(struct peers *peers, const struct member *members, size_t count);

/* Send a packed PeerFrame, or drop it if there is no link. Borrows `packed`. */
void peers_send(struct peers *peers, uint64_t to, struct bytes packed);

/* Flush pending writes. Call this when the loop is about to block. */
void peers_flush(struct peers *peers);

/* Respond once to a join request; does nothing if the sender has disconnected. Borrows `packed`, a
 * packed PeerFrame. */
void peers_answer(struct peers *peers, uint64_t join_id, struct bytes packed);

/* Close every link and free `peers`. `closed` is called when nothing is left on the loop. */
void peers_close(struct peers *peers, void (*closed)(void *context), void *context);
