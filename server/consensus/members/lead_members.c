/*
 * Manages the set of voters: the leader executes what members.h advises, one change at a time, and
 * logs the reason.
 */
#include "proto/limits/consensus.h"
#include "server/base/err.h"
#include "server/consensus/members/members.h"
#include "server/consensus/members/membership.h"
#include "server/system/log.h"

enum { CHECK_EVERY_MS = 20 };

static size_t collect_states(const struct membership *membership,
                             struct members_state out[LIMIT_MANAGERS])
{
    uint64_t last = raft_node_last_index(membership->turn->raft);
    size_t count;
    const struct member *members = raft_node_members(membership->turn->raft, &count, NULL);

    for (size_t i = 0; i < count; i++) {
        uint64_t match = raft_node_match(membership->turn->raft, members[i].id);
        bool is_leader = members[i].id == membership->config->id;

        out[i] = (struct members_state){
            .member = &members[i],
            .silent_ms = manage_silent_ms(membership, &members[i]),
            .match_lag = match < last ? last - match : 0,
            .responds = is_leader || (match > 0 && manage_is_reachable(membership, &members[i])),
            .is_leader = is_leader,
        };
    }
    return count;
}

static const char *reason_of(const struct membership *membership, enum members_change change,
                             const struct members_state *states, size_t count, uint64_t id)
{
    size_t voters = 0;
    bool lost = false;

    for (size_t i = 0; i < count; i++) {
        bool is_lost = states[i].silent_ms > membership->config->manager_lost_ms;

        if (states[i].member->id == id && change == MEMBERS_DEMOTE)
            return is_lost ? "it is silent" : "other voters give a better spread over the zones";
        voters += states[i].member->role == MEMBER_VOTER;
        lost = lost || (is_lost && states[i].member->role == MEMBER_VOTER);
    }
    if (voters < membership->config->voters)
        return "it has caught up, and there are too few voters";
    return lost ? "a voter is silent" : "it spreads the voters over the zones";
}

static int execute(struct membership *membership, struct members_advice advice,
                   const struct members_state *states, size_t count)
{
    const struct member *members = raft_node_members(membership->turn->raft, &(size_t){0}, NULL);
    const struct member member = *member_find(members, count, advice.id);
    const char *reason = reason_of(membership, advice.change, states, count, advice.id);
    bool promotes = advice.change == MEMBERS_PROMOTE;
    uint64_t index;
    int r = raft_node_assign(membership->turn->raft, advice.id,
                             promotes ? MEMBER_VOTER : MEMBER_STANDBY, &index);

    if (r < 0)
        return err_up(r);
    if (r > 0)
        return 0; /* Raft is busy: retry later. */
    if (promotes)
        log_info("member.promoted id=%llu name=%s zone=%s reason=\"%s\"",
                 (unsigned long long)member.id, member.name, member.zone, reason);
    else
        log_info("member.demoted id=%llu name=%s zone=%s reason=\"%s\"",
                 (unsigned long long)member.id, member.name, member.zone, reason);
    return 0;
}

static void start_round(struct membership *membership, uint64_t member)
{
    membership->round_member = member;
    membership->round = raft_node_next_round(membership->turn->raft);
    membership->round_term = membership->turn->term;
    membership->round_ends_ms = membership->turn->now_ms + MEMBER_REACHABLE_MS;
}

/* Return the advice that counts only members that have acknowledged the round. Until the round
 * ends, wait for those that would make a better choice possible. */
static struct members_advice confirmed_advice(struct membership *membership,
                                              struct members_state *states, size_t count)
{
    const struct members_policy policy = {membership->config->voters,
                                          membership->config->manager_lost_ms};
    const struct members_advice best = members_advise(states, count, &policy);
    struct members_advice confirmed;

    if (best.change == MEMBERS_NOTHING) {
        membership->round = 0;
        return best;
    }
    if (membership->round == 0 || membership->round_term != membership->turn->term ||
        membership->round_member != best.id)
        start_round(membership, best.id);
    for (size_t i = 0; i < count; i++)
        if (!raft_node_has_acked(membership->turn->raft, states[i].member->id, membership->round))
            states[i].responds = false;
    confirmed = members_advise(states, count, &policy);
    if (confirmed.id != best.id && membership->turn->now_ms < membership->round_ends_ms)
        return (struct members_advice){MEMBERS_NOTHING, 0};
    membership->round = 0;
    return confirmed;
}

int lead_members_turn(struct membership *membership)
{
    struct members_state states[LIMIT_MANAGERS] = {0};
    struct members_advice advice;
    size_t count;

    if (membership->config->voters == 0 || membership->turn->now_ms < membership->check_at_ms)
        return 0;
    membership->check_at_ms = membership->turn->now_ms + CHECK_EVERY_MS;
    count = collect_states(membership, states);
    advice = confirmed_advice(membership, states, count);
    return advice.change == MEMBERS_NOTHING ? 0
                                            : err_up(execute(membership, advice, states, count));
}
