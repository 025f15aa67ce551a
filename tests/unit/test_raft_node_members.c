/* Tests members that join, vote and leave, and leadership transfer (members_world.h). */
#include "tests/unit/members_world.h"

static void demote(struct server *server)
{
    outcome = raft_node_assign(server->node, target, MEMBER_STANDBY, &changed_at);
}

static void hold_back(struct server *server)
{
    outcome = raft_node_hold_as_standby(server->node, target, &changed_at);
}

static void remove_member(struct server *server)
{
    outcome = raft_node_remove(server->node, target, &changed_at);
}

static void transfer_leadership(struct server *server)
{
    outcome = raft_node_transfer(server->node, target);
}

TEST(one_manager_grows_to_three_and_loses_its_first)
{
    struct server *first;

    open_all(1);
    first = elect(2000);
    write_to(first, "one ");
    for (int i = 0; i < 2; i++) {
        join();
        ck_assert_str_eq(buffer_text(&joiner->applied), "one ");
        ck_assert_int_eq(role_at(joiner, joiner->id), MEMBER_STANDBY);
        ck_assert_uint_eq(raft_node_match(first->node, joiner->id),
                          raft_node_last_index(first->node));
        change(promote, joiner->id);
        ck_assert_int_eq(role_at(joiner, joiner->id), MEMBER_VOTER);
    }
    change(remove_member, first->id);
    ck_assert(!raft_node_leads(first->node)); /* Raft 4.2.2 */
    ck_assert(!raft_node_is_member(first->node));
    write_to(elect(2000), "two ");
    run(200);
    ck_assert_str_eq(buffer_text(&servers[1].applied), "one two ");
    ck_assert_str_eq(buffer_text(&servers[2].applied), "one two ");
    ck_assert_str_eq(buffer_text(&first->applied), "one ");
}

TEST(a_joining_manager_waits_and_disturbs_nobody)
{
    open_all(3);
    (void)elect(2000);
    start(open_one());
    run(5000);
    ck_assert_uint_eq(raft_node_term(servers[3].node), 0);
    ck_assert_uint_eq(raft_node_last_index(servers[3].node), 0);
    ck_assert(!raft_node_is_member(servers[3].node));
}

TEST(one_change_at_a_time)
{
    struct server *first;

    open_all(3);
    first = elect(2000);
    target = next_of(first)->id;
    turn(first, demote);
    ck_assert_int_eq(outcome, 0);
    target = next_of(next_of(first))->id;
    turn(first, demote);
    ck_assert_int_eq(outcome, RAFT_NODE_BUSY);
    turn(next_of(first), demote);
    ck_assert_int_eq(outcome, RAFT_NODE_NOT_LEADER);
    run(100);
    turn(first, demote);
    ck_assert_int_eq(outcome, 0);
}

static bool lose_all(const Peer__PeerFrame *frame)
{
    (void)frame;
    return false;
}

TEST(nothing_changes_before_an_entry_of_the_term_is_committed) /* Rule 2. */
{
    struct server *first = NULL;

    open_all(3);
    while (!first) {
        run(1);
        for (size_t i = 0; i < 3; i++)
            if (raft_node_leads(servers[i].node))
                first = &servers[i];
    }
    filter = lose_all;
    ck_assert(!raft_node_ready(first->node));
    target = next_of(first)->id;
    turn(first, remove_member);
    ck_assert_int_eq(outcome, RAFT_NODE_BUSY);
    ck_assert_int_eq(raft_node_read(first->node, &changed_at, &changed_at), RAFT_NODE_NOT_LEADER);
}

TEST(each_invalid_membership_change_has_its_own_outcome)
{
    struct server *first;

    open_all(1);
    first = elect(2000);
    join();
    turn(first, add);
    ck_assert_int_eq(outcome, RAFT_NODE_EXISTS);
    target = 77;
    turn(first, promote);
    ck_assert_int_eq(outcome, RAFT_NODE_ABSENT);
    turn(first, remove_member);
    ck_assert_int_eq(outcome, RAFT_NODE_ABSENT);
    target = joiner->id;
    turn(first, demote);
    ck_assert_int_eq(outcome, RAFT_NODE_EXISTS);
    turn(first, transfer_leadership);
    ck_assert_int_eq(outcome, RAFT_NODE_ABSENT); /* It does not vote. */
    target = first->id;
    turn(first, demote);
    ck_assert_int_eq(outcome, RAFT_NODE_LAST_VOTER);
    turn(first, remove_member);
    ck_assert_int_eq(outcome, RAFT_NODE_LAST_VOTER);
}

static bool is_held_at(const struct server *server, uint64_t id)
{
    size_t count;
    const struct member *members = raft_node_members(server->node, &count, NULL);

    return member_find(members, count, id)->held;
}

TEST(a_held_member_stays_held_everywhere_across_restarts_until_it_is_assigned_a_role)
{
    struct server *first, *other;

    open_all(3);
    first = elect(2000);
    other = next_of(first);
    change(hold_back, other->id);
    turn(leader(), hold_back);
    ck_assert_int_eq(outcome, RAFT_NODE_EXISTS);
    crash(other);
    start(other);
    run(200);
    for (size_t i = 0; i < 3; i++) {
        ck_assert_int_eq(role_at(&servers[i], other->id), MEMBER_STANDBY);
        ck_assert(is_held_at(&servers[i], other->id));
        ck_assert(!is_held_at(&servers[i], first->id));
    }
    change(demote, other->id); /* Still a standby, but no longer held. */
    ck_assert(!is_held_at(other, other->id));
    change(hold_back, other->id);
    change(promote, other->id);
    ck_assert_int_eq(role_at(other, other->id), MEMBER_VOTER);
    ck_assert(!is_held_at(other, other->id));
}

TEST(leadership_is_transferred_to_the_chosen_target)
{
    struct server *first, *other;

    open_all(3);
    first = elect(2000);
    run(100);
    other = next_of(first);
    target = other->id;
    turn(first, transfer_leadership);
    ck_assert_int_eq(outcome, 0);
    ck_assert_uint_eq(raft_node_capacity(first->node), 0);
    run(30);
    ck_assert_ptr_eq(leader(), other);
}

static uint64_t timeout_now_count;

static void lose_frames_to(uint64_t to)
{
    list_each (link, &network) {
        struct packet *packet = list_entry(link, struct packet, link);

        if (packet->to != to)
            continue;
        list_remove(link);
        free(packet);
    }
}

static bool is_timeout_now(const Peer__PeerFrame *frame)
{
    timeout_now_count += frame->body_case == PEER__PEER_FRAME__BODY_TIMEOUT_NOW;
    return true;
}

TEST(a_target_that_is_behind_is_waited_for_and_then_given_up) /* Rule 12. */
{
    struct server *first, *other;

    open_all(3);
    first = elect(2000);
    run(100);
    other = next_of(first);
    other->cut = true;
    write_to(first, "one ");
    run(20);
    target = other->id;
    turn(first, transfer_leadership);
    other->cut = false;
    timeout_now_count = 0;
    filter = is_timeout_now;
    for (int i = 0; i < 250; i++) { /* Nothing reaches it, so it must not be sent TimeoutNow. */
        lose_frames_to(other->id);
        ck_assert(raft_node_transferring(first->node));
        run(1);
    }
    ck_assert_uint_eq(timeout_now_count, 0);
    for (int i = 0; i < 100; i++) {
        lose_frames_to(other->id);
        run(1);
    }
    ck_assert(!raft_node_transferring(first->node));
    ck_assert_uint_gt(raft_node_capacity(first->node), 0);
    write_to(first, "two ");
    run(300);
    ck_assert_str_eq(buffer_text(&other->applied), "one two ");
}

/* With _i == 1, a change of membership is among the entries that it cannot apply. */
TEST(a_leader_that_has_stopped_before_an_entry_hands_on, .rows = 2)
{
    struct server *first, *other;

    open_all(3);
    first = elect(2000);
    write_to(first, "one ");
    run(100);
    other = next_of(first);
    raft_node_stop_before(other->node, raft_node_last_index(other->node) + 1);
    if (_i == 1)
        change(demote, next_of(other)->id);
    target = other->id;
    turn(first, transfer_leadership);
    run(150);
    ck_assert(raft_node_leads(other->node));
    ck_assert(!raft_node_ready(other->node)); /* It never will be. */
    target = first->id;
    turn(other, transfer_leadership);
    ck_assert_int_eq(outcome, 0);
    run(150);
    ck_assert(raft_node_ready(first->node));
}

TEST(a_target_that_catches_up_in_time_leads)
{
    struct server *first, *other;

    open_all(3);
    first = elect(2000);
    run(100);
    other = next_of(first);
    other->cut = true;
    write_to(first, "one ");
    run(20);
    target = other->id;
    turn(first, transfer_leadership);
    other->cut = false;
    run(150);
    ck_assert_ptr_eq(leader(), other);
    ck_assert_str_eq(buffer_text(&other->applied), "one ");
}

TEST(a_server_that_does_not_know_that_it_votes_does_so) /* Rule 10. */
{
    struct server *first;

    open_all(1);
    first = elect(2000);
    write_to(first, "one ");
    join();
    target = joiner->id;
    joiner->cut = true; /* The change does not reach it. */
    turn(first, promote);
    crash(first);
    run(1000);
    start(first);
    joiner->cut = false;
    write_to(elect(3000), "two ");
    run(200);
    ck_assert_int_eq(role_at(joiner, joiner->id), MEMBER_VOTER);
    ck_assert_str_eq(buffer_text(&joiner->applied), "one two ");
}

TEST(the_only_remaining_voter_leads_a_new_term) /* Rule 5, treated as a restart. */
{
    struct server *first, *other;
    uint64_t term;

    open_all(2);
    first = elect(2000);
    run(100);
    other = next_of(first);
    term = raft_node_term(first->node);
    target = first->id;
    turn(first, demote); /* It demotes itself; the other is the only voter once it has the entry. */
    run(2);
    first->cut = true;
    run(1500);
    ck_assert(raft_node_leads(other->node));
    ck_assert_uint_gt(raft_node_term(other->node), term);
}

static bool is_no_answer(const Peer__PeerFrame *frame)
{
    return frame->body_case != PEER__PEER_FRAME__BODY_APPEND_RESULT;
}

TEST(a_self_demoted_leader_without_responses_from_voters_steps_down) /* Rule 17. */
{
    struct server *first;

    open_all(3);
    first = elect(2000);
    change(demote, next_of(first)->id);
    target = first->id;
    turn(first, demote); /* It demotes itself; the remaining voter's responses are lost. */
    filter = is_no_answer;
    run(2000);
    ck_assert(!raft_node_leads(first->node));
    filter = NULL;
    write_to(elect(3000), "on ");
    run(500);
    ck_assert_str_eq(buffer_text(&first->applied), "on ");
}

/* It was cut off when it was removed, and believes that it is still a voter. */
TEST(a_removed_manager_disturbs_nobody)
{
    struct server *first, *other;
    uint64_t term;

    open_all(4);
    may_refuse = true;
    first = elect(2000);
    run(100);
    other = next_of(first);
    other->cut = true;
    change(remove_member, other->id);
    other->cut = false;
    term = raft_node_term(first->node);
    run(5000);
    ck_assert(raft_node_is_member(other->node)); /* As far as it knows. */
    ck_assert_ptr_eq(leader(), first);
    ck_assert_uint_eq(raft_node_term(first->node), term);
    crash(first); /* Nor is it elected when there is no leader. */
    write_to(elect(2000), "one ");
    ck_assert_ptr_ne(leader(), other);
    run(2000);
    ck_assert_ptr_ne(leader(), other);
    ck_assert_str_eq(buffer_text(&leader()->applied), "one ");
}

SUITE(.set_up = set_up, .tear_down = tear_down);
