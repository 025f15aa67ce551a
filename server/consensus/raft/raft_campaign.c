/*
 * Timers: heartbeats, elections, and early campaigns, which start before the election timer expires
 * when the leader is known to be lost (docs/dev/consensus.md).
 */
#include <stdio.h>
#include <sys/param.h>

#include "server/base/err.h"
#include "server/consensus/raft/raft_internal.h"

enum {
    CAMPAIGNS_MAX = 3, /* More would prevent elections on a slow network from finishing. */
    CAMPAIGN_FIRST_MS = 4,
    CAMPAIGN_RESTART_MS = 60, /* The managers have to connect to each other first. */
    CAMPAIGN_RANK_MS = 20,
    CAMPAIGN_JITTER_MS = 6,
    CAMPAIGN_GAP_MS = 100,
    ISOLATED_ELECTIONS =
        2, /* In election timeouts: libraft notices within two that nobody responds. */
};

/* Return this node's rank, in configuration order, among the voters that may succeed the lost
 * leader. The first campaigns first. */
static unsigned rank(const struct raft_node *node)
{
    unsigned before = 0;

    for (size_t i = 0; i < node->member_count && node->members[i].id != node->config.self; i++)
        if (node->members[i].role == MEMBER_VOTER && node->members[i].id != node->lost_leader)
            before++;
    return before;
}

static void schedule_campaign(struct raft_node *node, uint64_t lost_leader, uint64_t after_ms)
{
    node->lost_leader = lost_leader;
    node->campaigns = 0;
    node->campaign_at_ms = node->now_ms + after_ms + CAMPAIGN_RANK_MS * rank(node) +
                           rng_below(&node->rng, CAMPAIGN_JITTER_MS);
}

void raft_node_peer_lost(struct raft_node *node, uint64_t peer)
{
    if (!raft_node_leads(node) && peer != 0 && raft_node_leader(node) == peer &&
        node->lost_leader != peer)
        schedule_campaign(node, peer, CAMPAIGN_FIRST_MS);
}

/* The node's own previous process stands in for the leader, whom it does not know. */
void raft_node_restarted(struct raft_node *node)
{
    if (!raft_node_leads(node))
        schedule_campaign(node, node->config.self, CAMPAIGN_RESTART_MS);
}

bool raft_node_failed_over(const struct raft_node *node)
{
    return raft_node_leads(node) && node->lost_leader != 0;
}

/* Expire libraft's election timer by giving it a time ahead of the turn's, which is its only
 * clock. */
static void campaign_early(struct raft_node *node)
{
    uint64_t due = raft_timeout(&node->raft);

    if (raft_node_leads(node) || node->lost_leader == 0) {
        node->campaign_at_ms = 0;
        return;
    }
    if (due > node->now_ms + node->skew_ms)
        node->skew_ms = due - node->now_ms;
    node->campaigns++;
    node->campaign_at_ms = node->campaigns < CAMPAIGNS_MAX
                               ? node->now_ms + ((uint64_t)CAMPAIGN_GAP_MS << node->campaigns)
                               : 0;
}

static bool is_early_fresh(const struct raft_node *node)
{
    return node->early.request.candidate_id != 0 &&
           node->now_ms < node->early.at_ms + node->election_ms;
}

void raft_node_save_early_vote(struct raft_node *node, const struct raft_request_vote *request)
{
    if (!request->pre_vote || request->disrupt_leader || raft_node_leads(node) ||
        raft_node_leader(node) == 0 || is_early_fresh(node))
        return; /* The first to ask has the highest rank. */
    node->early.request = *request;
    node->early.at_ms = node->now_ms;
}

static bool may_replay_early_vote(const struct raft_node *node)
{
    return is_early_fresh(node) && node->lost_leader != 0 &&
           raft_node_leader(node) == node->lost_leader;
}

/* A dying leader's connections break one by one, so the highest-ranked voter may have asked too
 * early and been refused. Grant its vote now, or the next in rank would overtake it. To libraft
 * this looks like a duplicated message. */
static int replay_early_vote(struct raft_node *node)
{
    char address[24];
    struct raft_message message = {.type = RAFT_REQUEST_VOTE,
                                   .server_id = node->early.request.candidate_id,
                                   .server_address = address};
    struct raft_event event = {.type = RAFT_RECEIVE, .receive.message = &message};

    snprintf(address, sizeof address, "%llu", (unsigned long long)message.server_id);
    message.request_vote = node->early.request;
    message.request_vote.disrupt_leader = true; /* As receive_vote() sets it. */
    node->early.request.candidate_id = 0;
    return err_up(raft_node_step(node, &event));
}

/* Silence for a whole election timeout counts as an unreported lost connection. It starts the same
 * ranked campaign, instead of a randomized timer of up to twice as long. */
static uint64_t silent_at(const struct raft_node *node)
{
    uint64_t at = node->leader_heard_ms + node->silence_ms;

    if (raft_node_leads(node) || node->lost_leader != 0 || raft_node_leader(node) == 0)
        return UINT64_MAX;
    return at > node->grace_until_ms ? at : node->grace_until_ms;
}

void raft_node_turn_ended(struct raft_node *node, uint64_t now_ms)
{
    uint64_t busy_ms = now_ms > node->now_ms ? now_ms - node->now_ms : 0;

    if (busy_ms >= node->config.heartbeat_ms)
        node->grace_until_ms = now_ms + (busy_ms < node->election_ms ? busy_ms : node->election_ms);
}

/* A stalled disk often stalls all managers on a machine, so the leader is probably about to
 * send. */
static bool is_in_grace_period(const struct raft_node *node)
{
    return !raft_node_leads(node) && raft_node_leader(node) != 0 && node->lost_leader == 0 &&
           node->now_ms < node->grace_until_ms;
}

/* Restart libraft as a follower with the same term and vote. */
static int restart_raft(struct raft_node *node)
{
    struct log_vote vote = {.term = raft_current_term(&node->raft),
                            .voted_for = raft_voted_for(&node->raft)};

    return err_up(raft_node_reopen(node, &vote));
}

/* Rule 5: the leader of this very term removed the other voters or made them standbys, and libraft
 * would lead the same term. After a restart, this node leads the next one. */
static bool is_left_alone(const struct raft_node *node)
{
    return raft_node_is_sole_voter(node) && raft_state((struct raft *)&node->raft) == RAFT_FOLLOWER;
}

/* Rule 17: a leader must hear from a majority of the voters. libraft counts itself even if it no
 * longer votes, so it would keep leading whatever the voters do. */
static bool has_lost_quorum(const struct raft_node *node)
{
    size_t voters = 0, heard = 0;

    if (!raft_node_leads(node))
        return false;
    for (size_t i = 0; i < node->member_count; i++) {
        if (node->members[i].role != MEMBER_VOTER)
            continue;
        if (node->members[i].id == node->config.self)
            return false; /* libraft counts correctly. */
        voters++;
        heard += node->now_ms < node->heard_ms[i] + ISOLATED_ELECTIONS * node->election_ms;
    }
    return heard <= voters / 2;
}

int raft_node_tick(struct raft_node *node)
{
    struct raft_event event = {.type = RAFT_TIMEOUT};

    raft_node_update_timeouts(node);
    if (node->now_ms >= silent_at(node))
        raft_node_peer_lost(node, raft_node_leader(node));
    if (may_replay_early_vote(node)) {
        int r = replay_early_vote(node);

        if (r < 0)
            return err_up(r);
    }
    if (node->campaign_at_ms != 0 && node->now_ms >= node->campaign_at_ms)
        campaign_early(node);
    if (node->now_ms + node->skew_ms < raft_timeout(&node->raft) || is_in_grace_period(node))
        return 0; /* Rule 13: never before it is due. */
    if (is_left_alone(node) || has_lost_quorum(node))
        return err_up(restart_raft(node));
    return err_up(raft_node_step(node, &event));
}

uint64_t raft_node_deadline(const struct raft_node *node)
{
    uint64_t due = raft_timeout((struct raft *)&node->raft);
    uint64_t at = due > node->skew_ms ? due - node->skew_ms : 0;

    if (is_in_grace_period(node) && at < node->grace_until_ms)
        at = node->grace_until_ms;
    if (node->campaign_at_ms != 0 && node->campaign_at_ms < at)
        at = node->campaign_at_ms;
    if (may_replay_early_vote(node))
        at = node->now_ms;
    if (raft_node_adapts(node) && silent_at(node) != UINT64_MAX) /* To notice its own stalls. */
        at = MIN(at, node->now_ms + node->config.heartbeat_ms * 5 / 4);
    return silent_at(node) < at ? silent_at(node) : at;
}
