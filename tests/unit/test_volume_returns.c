/* Test how the managers list the earlier states of volumes, and return to them. */
#include "tests/unit/volume_standby_world.h"

/* ---- earlier states */

TEST(a_return_takes_the_whole_group_to_the_newest_state_before_the_time)
{
    add_pair();
    has_store(W2, "", GIB, "a b data");
    call("RestoreVolume", "{'name':'a','time':9000}");
    ck_assert_done();
    ck_assert_ptr_null(data()->job);
    ck_assert_uint_eq(volume_named("a")->job->target_seq, W1);
    ck_assert_uint_eq(volume_named("a")->job->state_ms, 2 * HOUR_MS);
    ck_assert_uint_eq(volume_named("b")->job->state_ms, 2 * HOUR_MS);
}

TEST(a_return_can_leave_the_others_alone_and_needs_a_state_that_old)
{
    add_pair();
    call("RestoreVolume", "{'name':'a','time':3599}");
    ck_assert_refused_with("no connected worker has a state that old");
    call("RestoreVolume", "{'name':'a','time':3600,'alone':true}");
    ck_assert_done();
    ck_assert_ptr_null(volume_named("b")->job);
}

TEST(a_return_is_refused_if_a_volume_of_the_group_lacks_that_instant)
{
    add_pair();
    has_store(W1, "a b data", GIB, "a data");
    call("RestoreVolume", "{'name':'a','time':9000}");
    ck_assert_refused_with("no state of the same instant");
}

TEST(a_return_on_another_worker_is_undone_for_the_whole_group_in_one_command)
{
    add_pair();
    end_task(W1, 2);
    for (unsigned worker = W2; worker >= W1; worker--) {
        has_store(W1, "a b data", GIB, worker == W1 ? "a b" : "");
        has_store(W2, worker == W1 ? "a b" : "", GIB, worker == W2 ? "a b" : "");
        call("RestoreVolume", "{'name':'a','time':9000}");
        ck_assert_done();
        ck_assert_uint_eq(volume_named("b")->job->target_seq, worker);
        complete_step_of("a");
        complete_step_of("b");
    }
    ck_assert_contains(read_json("DescribeVolume", "{'name':'b'}"),
                       "on w2 is no longer used, but may have writes that are nowhere else");
}

TEST(a_return_abandons_the_later_states_until_it_is_undone)
{
    end_task(W1, 1);
    has_store(W1, "data", GIB, "data");
    call("RestoreVolume", "{'name':'data','time':3600}");
    complete_step_of("data");
    ck_assert_contains(read_json("ListVolumeStates", "{}"), "'abandonedTimes':[7200");
    w.now_ms += MINUTE_MS;
    call("RestoreVolume", "{'name':'data','time':10800}");
    complete_step_of("data");
    ck_assert_contains(read_json("ListVolumeStates", "{}"), "'abandonedTimes':[]");
}

#define LINE(at, worker, parent, state)                                                            \
    &(Volume__Switch)                                                                              \
    {                                                                                              \
        .at_ms = (at), .worker_seq = (worker), .parent_ms = (parent), .state_ms = (state)          \
    }

/* w1 is cut off and goes on writing. w2 fails over from 10, moves to w3, and the volume then
 * returns to what w1 had at 25. */
static Volume__Switch *switches[] = {LINE(20, W2, 0, 10), LINE(40, W3, 20, 39),
                                     LINE(60, W1, 0, 25)};

static const struct {
    const char *why;
    size_t switch_count;
    uint64_t state_ms, taker_seq;
    bool is_abandoned;
} lines[] = {
    {"nothing has happened", 0, 15, W1, false},
    {"the state that was installed", 1, 10, 0, false},
    {"written before the failover, and not copied", 1, 15, W1, true},
    {"written by the old worker after the failover", 1, 25, W1, true},
    {"written by the new worker at that time", 1, 25, W2, false},
    {"received at that time", 1, 25, 0, false},
    {"a move abandons nothing", 2, 39, W2, false},
    {"and revives nothing", 2, 45, W1, true},
    {"the return revives the old worker's line", 3, 15, W1, false},
    {"up to its state", 3, 26, W1, true},
    {"and abandons the other lines", 3, 22, W2, true},
    {"the present line", 3, 70, W1, false},
};

TEST(a_state_is_abandoned_unless_the_present_data_stems_from_it, .rows = ROWS(lines))
{
    const Volume__Volume volume = {.switches = switches, .n_switches = lines[_i].switch_count};

    ck_assert_msg(lines_is_abandoned(&volume, lines[_i].state_ms, lines[_i].taker_seq) ==
                      lines[_i].is_abandoned,
                  "%s", lines[_i].why);
}

TEST(no_round_runs_while_a_volume_returns)
{
    has_store(W1, "data", GIB, "data");
    call("RestoreVolume", "{'name':'data','time':9000}");
    ck_assert_done();
    ck_assert_uint_eq(orders_of(W1)->n_standbys, 0);
}

TEST(deleted_volumes_of_one_instant_come_back_together)
{
    has_store(W3, "", GIB, "data gone too");
    call("RestoreVolume", "{'name':'gone','time':99999}");
    ck_assert_done();
    ck_assert_uint_eq(volume_named("too")->job->state_ms, 3 * HOUR_MS);
    ck_assert_ptr_null(data()->job);
}

TEST(a_deleted_volume_is_listed_and_comes_back)
{
    has_store(W3, "", GIB, "gone");
    ck_assert_contains(read_json("ListVolumeStates", "{}"),
                       "'name':'gone','cluster':'default','worker':'w3','isDeleted':true");
    ck_assert_contains(read_json("DescribeVolume", "{'name':'gone'}"),
                       "`cais volumes restore gone --to 1s` brings it back");
    ck_assert_lacks(read_json("DescribeVolume", "{'name':'gone','cluster':'other'}"), "restore");
    call("RestoreVolume", "{'name':'gone','time':99999}");
    ck_assert_done();
    complete_step_of("gone");
    ck_assert_contains(read_json("DescribeVolume", "{'name':'gone'}"), "'state':'present'");
}

/* ---- the members of requests */

/* The generated requests of test_requests.c find no states, and check no results. */
static const struct {
    const char *operation, *members;
    const char *refusal; /* NULL: a job starts. */
} job_requests[] = {
    {"RestoreVolume", "'time':253402300799", NULL},
    {"RestoreVolume", "'time':9000,'alone':false,'automatic':false,'worker':'','cluster':''", NULL},
    {"RestoreVolume", "'time':9000,'worker':'w1','replace':false", NULL},
    {"RestoreVolume", "'time':9000,'worker':'w2'", "that state is on worker"},
    {"RestoreVolume", "'time':0", "time must be after 1970"},
    {"RestoreVolume", "'time':0.001", "a state that old"},
    {"RestoreVolume", "'time':null,'alone':true", "alone requires a time"},
    {"RestoreVolume", "'time':9000,'plan':{}", "specify one"},
    {"RestoreVolume", "'time':9000,'snapshot':''", "specify one"},
    {"RestoreVolume", "'automatic':true", "nothing has asked for a failover"},
    {"RestoreVolume", "'automatic':true,'time':9000", "automatic"},
    {"RestoreVolume", "'automatic':true,'snapshot':'abcd'", "automatic"},
    {"RestoreVolume", "'automatic':true,'plan':{}", "automatic"},
    {"MoveVolume", "'toStandby':true", NULL},
    {"MoveVolume", "'toStandby':true,'toPool':false,'worker':''", NULL},
    {"MoveVolume", "'toStandby':true,'worker':'w2'", NULL},
    {"MoveVolume", "'toStandby':true,'worker':'w3'", "no current standby copy"},
    {"MoveVolume", "'toStandby':true,'toPool':true", "toStandby"},
    {"MoveVolume", "'toStandby':true,'toPool':true,'create':true", "toStandby"},
};

TEST(a_member_of_a_job_request_acts_or_is_refused, .rows = ROWS(job_requests))
{
    has_store(W1, "data", GIB, "data");
    call(job_requests[_i].operation, "{'name':'data',%s}", job_requests[_i].members);
    if (job_requests[_i].refusal) {
        ck_assert_refused_with(job_requests[_i].refusal);
        ck_assert_ptr_null(data()->job);
    } else {
        ck_assert_done();
        ck_assert(data()->job->from_state);
    }
}

static const struct {
    const char *request, *has, *lacks;
} state_listings[] = {
    {"{}", "'name':'data2'", "truncated"},
    {"{'name':null,'cluster':null}", "'name':'data2'", "truncated"},
    {"{'name':'data','cluster':'default'}", "'times':[3600", "data2"},
    {"{'name':'dat'}", "{", "data"},
    {"{'name':''}", "Volume name is invalid", "times"},
    {"{'name':'../data'}", "Volume name is invalid", "times"},
    {"{'cluster':'other'}", "luster", "times"},
};

TEST(states_are_listed_by_exact_name_and_cluster, .rows = ROWS(state_listings))
{
    const char *listed;

    has_store(W1, "data", GIB, "data data2");
    listed = read_json("ListVolumeStates", state_listings[_i].request);
    ck_assert_contains(listed, state_listings[_i].has);
    ck_assert_lacks(listed, state_listings[_i].lacks);
}

TEST(a_listing_of_states_is_truncated_only_beyond_its_limit, .rows = 2)
{
    scope(buffer_fini) struct buffer names = {0};

    for (unsigned i = 0; i < 1000; i++)
        buffer_append_format(&names, "v%04u ", i);
    has_store(W2, "", GIB, buffer_text(&names));
    has_store(W3, "", GIB, buffer_text(&names));
    has_store(W1, "data", GIB, _i ? "data" : "");
    ck_assert_int_eq(strstr(read_json("ListVolumeStates", "{}"), "'truncated':true") != NULL, _i);
    ck_assert_lacks(read_json("ListVolumeStates", "{'name':'v0999'}"), "truncated");
}

SUITE(.set_up = standby_world_open, .tear_down = world_close);
