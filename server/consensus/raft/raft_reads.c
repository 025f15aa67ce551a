/*
 * ReadIndex (Raft 6.4). Every Append and Ping carries an increasing seq. A peer that responds
 * within the term confirms that it knew of no newer term at that time. A majority of such responses
 * to a seq sent after a read started proves that no other leader had committed anything by then.
 */
#include "server/base/err.h"
#include "server/base/must.h"
#include "server/consensus/raft/raft_internal.h"

void raft_node_reset_acks(struct raft_node *node)
{
    node->peer_count = 0;
}

/* Return NULL for a manager that is not a member. A new member reuses a former member's slot. */
static struct raft_peer *peer_of(struct raft_node *node, uint64_t id)
{
    size_t slot = node->peer_count;

    if (!member_find(node->members, node->member_count, id))
        return NULL;
    for (size_t i = 0; i < node->peer_count; i++) {
        if (node->peers[i].id == id)
            return &node->peers[i];
        if (!member_find(node->members, node->member_count, node->peers[i].id))
            slot = i;
    }
    must(slot < LIMIT_MANAGERS);
    if (slot == node->peer_count)
        node->peer_count++;
    node->peers[slot] = (struct raft_peer){.id = id};
    return &node->peers[slot];
}

void raft_node_record_ack(struct raft_node *node, uint64_t peer, uint64_t seq)
{
    struct raft_peer *known = raft_node_leads(node) ? peer_of(node, peer) : NULL;

    if (known && seq > known->acked_seq)
        known->acked_seq = seq;
}

void raft_node_notify_commit(struct raft_node *node, uint64_t peer, uint64_t index)
{
    struct raft_peer *known = raft_node_leads(node) ? peer_of(node, peer) : NULL;

    if (known && index > known->notify_index)
        known->notify_index = index;
}

/* Send an empty Append after the last entry that the peer has acknowledged, as an extra heartbeat.
 * It cannot be rejected, and carries the commit index. */
static int send_commit_notice(struct raft_node *node, struct raft_peer *peer)
{
    struct raft_message message = {.type = RAFT_APPEND_ENTRIES, .server_id = peer->id};
    struct wire_frame wire;
    raft_index match;
    uint64_t term;
    bool known;
    int r;

    if (raft_match_index(&node->raft, peer->id, &match) != 0 || match <= peer->notified_index)
        return 0;
    r = raft_node_term_at(node, match, &term);
    if (r < 0 || term == 0) /* 0 means that the entry has been trimmed. */
        return err_up(r);
    message.append_entries.term = raft_current_term(&node->raft);
    message.append_entries.prev_log_index = match;
    message.append_entries.prev_log_term = term;
    message.append_entries.leader_commit = node->commit_index;
    known = wire_encode(&message, node->config.self, &wire);
    must(known);
    wire.append.replicated = raft_node_replicated_index(node);
    wire.append.seq = ++node->seq;
    node->config.send(node->config.context, peer->id, &wire.frame);
    peer->notified_index = match < node->commit_index ? match : node->commit_index;
    return 0;
}

int raft_node_send_commit_notices(struct raft_node *node)
{
    for (size_t i = 0; raft_node_leads(node) && i < node->peer_count; i++) {
        int r = 0;

        if (node->peers[i].notify_index > node->peers[i].notified_index)
            r = send_commit_notice(node, &node->peers[i]);
        if (r < 0)
            return err_up(r);
    }
    return 0;
}

int raft_node_read(struct raft_node *node, uint64_t *out_round, uint64_t *out_index)
{
    struct wire_frame ping;

    if (!raft_node_ready(node))
        return RAFT_NODE_NOT_LEADER;
    *out_index = node->commit_index;
    *out_round = ++node->seq;
    wire_encode_ping(node->config.self, raft_node_term(node), *out_round, &ping);
    for (size_t i = 0; i < node->member_count; i++) {
        const struct member *member = &node->members[i];

        if (member->role == MEMBER_VOTER && member->id != node->config.self)
            node->config.send(node->config.context, member->id, &ping.frame);
    }
    return 0;
}

uint64_t raft_node_next_round(const struct raft_node *node)
{
    return node->seq + 1;
}

bool raft_node_has_acked(const struct raft_node *node, uint64_t id, uint64_t round)
{
    if (id == node->config.self)
        return true;
    for (size_t i = 0; i < node->peer_count; i++)
        if (node->peers[i].id == id)
            return node->peers[i].acked_seq >= round;
    return false;
}

bool raft_node_read_confirmed(const struct raft_node *node, uint64_t round)
{
    unsigned voters = 0, acked = 0;

    if (!raft_node_ready(node))
        return false;
    for (size_t i = 0; i < node->member_count; i++) {
        const struct member *member = &node->members[i];

        if (member->role != MEMBER_VOTER)
            continue;
        voters++;
        acked += raft_node_has_acked(node, member->id, round);
    }
    return acked > voters / 2;
}
