/*
 * Internals shared by the raft_*.c files only.
 */
#pragma once

#include <raft.h>

#include "proto/limits/consensus.h"
#include "server/base/rng.h"
#include "server/consensus/raft/raft_node.h"
#include "server/consensus/raft/raft_wire.h"
#include "server/manager/detection/election_timer.h"

/* What is known of another voter's responses, for reads. Reset when the term or this node's state
 * changes. */
struct raft_peer {
    uint64_t id;
    uint64_t acked_seq;      /* The highest seq that it has confirmed in this term. */
    uint64_t notify_index;   /* It is waiting to learn that entries up to here are committed. */
    uint64_t notified_index; /* It was notified up to here, apart from libraft's own Appends. */
};

struct raft_node {
    struct raft raft;
    struct raft_node_config config;
    char address[24]; /* The id as a string, which is all that libraft needs as an address. */

    /* The turn. */
    struct txn *txn;
    uint64_t now_ms;
    bool term_dirty; /* Term or vote differ from what is stored. */
    bool applied_dirty;
    bool may_send_early;
    bool must_secure, must_publish; /* As of the end of the last turn. */
    bool offered_snapshot;     /* A snapshot as of the applied index was offered in this turn. */
    uint64_t stored_from;      /* First entry stored in this turn; 0 if none. */
    uint64_t unreported_index; /* Durable up to here, but libraft has not been notified yet; 0 if
                                  none. */

    /* The log and the tables. */
    uint64_t first_index; /* First retained entry; last_index + 1 if there are none. */
    uint64_t last_index;
    uint64_t trim_to;          /* libraft has dropped the entries up to here. */
    uint64_t replicated_index; /* Append.replicated, as last received. */
    /* A snapshot being fetched from this node ends here, so do not trim beyond it. */
    uint64_t hold_index;
    bool must_trim_first;  /* At least the first entry must be trimmed. */
    uint64_t commit_index; /* Never decreases (rule 6). */
    struct log_applied applied;
    uint64_t stop_before;      /* Entries from this index on are not applied; 0 for no limit. */
    uint64_t configured_index; /* RAFT_CHANGE entries up to here were fed back. */

    /* The configuration in effect: the newest in the log. */
    struct member members[LIMIT_MANAGERS];
    uint64_t heard_ms[LIMIT_MANAGERS]; /* When each member's last frame arrived. */
    size_t member_count;
    uint64_t configuration_index;

    uint64_t term_first; /* On the leader: the index of the first entry of its term (rule 2). */

    /* Leadership transfer; `to` is 0 if there is none. */
    struct {
        uint64_t to, began_ms;
        bool sent;
    } transfer;

    /* The ticket: the snapshot to fetch from this leader. `index` is 0 if there is none. */
    struct {
        uint64_t leader, term, index;
    } wanted;

    /* Reads. */
    uint64_t seq; /* The seq of the newest Append or Ping sent. */
    struct raft_peer peers[LIMIT_MANAGERS];
    size_t peer_count;
    struct {
        uint64_t id, term, seq;
    } heard; /* The newest processed Append from the current leader. */

    /* Timeouts (raft_timing.c). Both are config.election_ms unless they adapt. */
    unsigned silence_ms;  /* A leader that is silent this long is lost. */
    unsigned election_ms; /* For everything else. It is never below config.election_ms. */
    struct {
        struct election_timer timer;
        uint64_t due_ms;          /* The deadline as of the last turn's end. */
        uint64_t round, round_ms; /* The seq whose round trip is timed, or 0, and its start. */
    } timing;

    /* Early campaign (docs/dev/consensus.md). */
    uint64_t leader_heard_ms; /* When the newest Append from this term's leader arrived. */
    uint64_t grace_until_ms;  /* No leader is considered silent before this time. */
    uint64_t skew_ms;         /* How far the Raft clock is ahead of the turn's. */
    uint64_t lost_leader;     /* The leader whose connection broke; 0 if none. */
    uint64_t campaign_at_ms;  /* 0 if no campaign is scheduled. */
    unsigned campaigns;       /* Attempts since the leader was lost. */
    struct {
        struct raft_request_vote request; /* candidate_id is 0 if there is none. */
        uint64_t at_ms;
    } early; /* A pre-vote request that arrived while the leader was still reachable. */
    struct rng rng;
};

/* Run one raft_step(): feed it the event and execute libraft's updates. Return -errno if storage
 * failed, or libraft rejected an event that it must accept. */
int raft_node_step(struct raft_node *node, struct raft_event *event);

int raft_node_submit_entries(struct raft_node *node, struct raft_entry *entries, unsigned count);

/* raft_open.c. Rule 10: restart from what is stored in this transaction, with this vote. */
int raft_node_reopen(struct raft_node *node, const struct log_vote *vote);

/* raft_campaign.c. If a pre-vote request is about to be refused because the leader is still
 * reachable, save it for when this node loses the leader too. */
void raft_node_save_early_vote(struct raft_node *node, const struct raft_request_vote *request);

/* raft_timing.c. The time_ functions record the start of a turn, an Append from the leader (before
 * `heard` is updated), and an Append that was sent. */
void raft_node_init_timing(struct raft_node *node);
bool raft_node_adapts(const struct raft_node *node);
void raft_node_time_turn(struct raft_node *node);
void raft_node_time_append(struct raft_node *node, const Peer__Append *append);
void raft_node_time_send(struct raft_node *node);
void raft_node_update_timeouts(struct raft_node *node);

/* raft_members.c. */
int raft_node_pump_transfer(struct raft_node *node);

/* raft_trim.c. */
int raft_node_trim(struct raft_node *node);

/* Return the last entry that every member is known to have stored. Only trimming uses it: if it is
 * too high, a member fetches a snapshot. */
uint64_t raft_node_replicated_index(const struct raft_node *node);

/* Get the term of the entry at `index`, which may be the newest applied one. It is 0 for index 0 or
 * a missing entry. */
int raft_node_term_at(struct raft_node *node, uint64_t index, uint64_t *out);

/* raft_configuration.c. The caller frees *out of decode, and of encode with raft_free(). -EUCLEAN
 * means that the bytes are not a configuration, or that none was found. */
int raft_node_configuration_decode(struct bytes bytes, struct raft_configuration *out);
void raft_node_configuration_encode(const struct member *members, size_t count,
                                    struct raft_buffer *out);
int raft_node_configuration_set(struct raft_node *node, uint64_t index, struct bytes bytes);
int raft_node_configuration_find(struct raft_node *node);
bool raft_node_is_sole_voter(const struct raft_node *node);
void raft_node_record_contact(struct raft_node *node, uint64_t id);

/* Record a peer's confirmation that this node was the leader when `seq` was sent. */
void raft_node_record_ack(struct raft_node *node, uint64_t peer, uint64_t seq);
void raft_node_reset_acks(struct raft_node *node);

/* Send the Appends that raft_node_notify_commit() requested. */
int raft_node_send_commit_notices(struct raft_node *node);

/* Make libraft allocate through mem.h, which aborts when memory runs out. May be called
 * repeatedly. */
void raft_node_set_allocator(void);
