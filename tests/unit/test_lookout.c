/* Test the worker's wait for a new leader, with a mock link. */
#include "server/base/mem.h"
#include "server/worker/session/lookout.h"
#include "tests/unit/cases.h"
#include "tests/unit/link_world.h"

enum { TERM = 7, HELD_MS = 10000 };

static struct lookout lookout;

static void set_up(void)
{
    lookout = (struct lookout){.link = &test_link, .worker_id = "w"};
    lookout_watch(&lookout, 0, "m2", TERM);
    expect_link_log("dial m2, await 7, ");
}

static void tear_down(void)
{
    lookout_stop(&lookout);
    buffer_fini(&link_log);
}

/* Respond to the call, and check which leader is reported; "" is none. */
static void respond(uint64_t now_ms, uint64_t term, char *leader, const char *expected)
{
    Worker__AwaitLeaderResponse response = WORKER__AWAIT_LEADER_RESPONSE__INIT;
    struct manager_reply reply = test_link_answer(LINK_AWAIT_LEADER, GRPC_OK, &response.base);
    scope(text_free) char *reported = NULL;

    response.term = term;
    response.leader = leader;
    reported = lookout_on_reply(&lookout, now_ms, &reply);
    ck_assert_str_eq(reported ? reported : "", expected);
}

TEST(only_the_leader_of_a_later_term_is_reported)
{
    respond(HELD_MS, TERM, "m1", "");
    expect_link_log("await 7, ");
    respond(HELD_MS + 1, TERM + 1, "m3", "m3");
    expect_link_log("hang up, ");
}

TEST(a_lookout_that_names_no_leader_leads_itself)
{
    respond(1, TERM + 1, "", "m2");
}

TEST(a_manager_that_responds_at_once_is_not_called_in_a_loop)
{
    respond(1, 0, "", "");
    lookout_watch(&lookout, 2, "m2", TERM);
    expect_link_log("hang up, ");
}

TEST(an_older_manager_is_tried_again_later)
{
    struct manager_reply reply = test_link_answer(LINK_AWAIT_LEADER, GRPC_UNIMPLEMENTED, NULL);

    ck_assert_ptr_null(lookout_on_reply(&lookout, 1, &reply));
    lookout_watch(&lookout, 1000, "m2", TERM);
    expect_link_log("hang up, ");
    lookout_watch(&lookout, HELD_MS, "m2", TERM);
    expect_link_log("dial m2, await 7, ");
}

TEST(the_lookout_is_the_one_that_the_leader_named_last)
{
    lookout_watch(&lookout, HELD_MS, "m2", TERM);
    expect_link_log("");
    lookout_watch(&lookout, HELD_MS, "m3", TERM);
    expect_link_log("hang up, dial m3, await 7, ");
    lookout_watch(&lookout, HELD_MS, "unresolved", TERM);
    lookout_watch(&lookout, HELD_MS, "", TERM);
    expect_link_log("hang up, ");
}

SUITE(.set_up = set_up, .tear_down = tear_down);
