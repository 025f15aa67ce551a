/* Test the liveness checks (check_world.h): L1 to L6, and L16. */
#include "tests/unit/check_world.h"

/* ---- L1 */

static const struct history leader[] = {
    {"in time", NULL, "",
     "1 QUIET 0\n900000 LEADS 1 term=2 ready=1\n9000000 SCAN_DONE 1 index=4\n"},
    {"again in time", NULL, "",
     "1 LEADS 1 term=2 ready=1\n1 QUIET 0\n3000000 DOWN 1\n3900000 LEADS 2 term=3 ready=1\n"
     "9000000 SCAN_DONE 1 index=4\n"},
    {"too late", "L1", "no manager is a ready leader, since 1999999 us",
     "1 QUIET 0\n2000000 LEADS 1 term=2 ready=1\n"},
    {"never", "L1", "no manager is a ready leader",
     "1 LEADS 1 term=2\n1 QUIET 0\n2000000 SCAN_DONE 1 index=4\n"},
    {"lost on the way", "L1", "no manager is",
     "1 LEADS 1 term=2 ready=1\n1 QUIET 0\n3000000 FOLLOWS 1\n5000000 SCAN_DONE 1 index=4\n"},
    {"while faults go on it may be", NULL, "",
     "1 QUIET 0\n100000 NOISE 0\n5000000 SCAN_DONE 1 index=4\n"},
};

/* ---- L2 to L6 */

#define AS_DESIRED(at)                                                                             \
    SERVICE(at, "desired=1 running=1")                                                             \
    WORKER(at, "1", W1, "a", "cpu_used=10") TASK(at, T1, "1", "state=3")
#define TOO_MANY(at) SERVICE(at, "desired=1 running=2") WORKER(at, "1", W1, "a", "")
#define TOO_FEW_LIVE(at)                                                                           \
    SERVICE(at, "desired=2 running=2")                                                             \
    WORKER(at, "1", W1, "a", "cpu_used=10") TASK(at, T1, "1", "state=3")
#define OLD_ONE_LEFT(at) SERVICE(at, "desired=1 running=1 older=1") WORKER(at, "1", W1, "a", "")
#define UNPLACED(at)     SERVICE(at, "desired=2 running=1") WORKER(at, "1", W1, "a", "")
#define UNPLACED_FULL(at)                                                                          \
    SERVICE(at, "desired=20 running=1")                                                            \
    WORKER(at, "1", W1, "a", "cpu_used=10 memory_used=95") TASK(at, T1, "1", "state=3 memory=95")
#define UNPLACED_FAILING(at)                                                                       \
    SERVICE(at, "desired=2 running=1 failures=3") WORKER(at, "1", W1, "a", "")
#define UNPLACED_GONE(at)                                                                          \
    SERVICE(at, "desired=2 running=1")                                                             \
    at " WORKER 1 seq=1 id=" W1 " zone=a connected=0 cpu=100 memory=100\n"
#define STAYING(at)                                                                                \
    SERVICE(at, "desired=1 running=1")                                                             \
    WORKER(at, "1", W1, "a", "cpu_used=10 status=1")                                               \
    WORKER(at, "2", W2, "a", "") TASK(at, T1, "1", "state=3")
#define STAYING_FULL(at)                                                                           \
    SERVICE(at, "desired=1 running=1")                                                             \
    WORKER(at, "1", W1, "a", "cpu_used=10 status=1")                                               \
    WORKER(at, "2", W2, "a", "cpu=5") TASK(at, T1, "1", "state=3")
#define FLAPPING(at)          WORKER(at, "1", W1, "a", "flapping=1")
#define FLAPPING_AND_LOST(at) at " WORKER 1 seq=1 id=" W1 " zone=a connected=0 flapping=1\n"
#define STARTING(at)          WORKER(at, "1", W1, "a", "cpu_used=10") TASK(at, T1, "1", "state=1")
#define UNWANTED(at)          TASK(at, T1, "1", "state=7 desired_stopped=1 stop_code=3")
#define DRAINING(at)          SERVICE(at, "status=1 desired=0")
#define WITH_MEMBER(at, service, worker)                                                           \
    SERVICE(at, "status=1 desired=0 " service)                                                     \
    WORKER(at, "1", W1, "a", "cpu_used=10 " worker)                                                \
    TASK(at, T1, "1", "state=3 desired_stopped=1 silent=1")
#define MEMBER_LOST(at)       WITH_MEMBER(at, "waits=1", "connected=0")
#define MEMBER_UNREPORTED(at) WITH_MEMBER(at, "waits=0", "connected=0")
#define MEMBER_REMOVED(at)    WITH_MEMBER(at, "waits=1", "connected=0 status=2")
#define INACTIVE(at)          SERVICE(at, "status=2 desired=0")

/* Manager 1 leads and has applied index 4, and manager 2 lags behind. `then` happens between
 * inspections. */
#define BEHIND(voters, then)                                                                       \
    "1 QUIET 0\n1 UP 1 index=4\n1 VOTERS 1 bits=" voters                                           \
    " index=1\n1 LEADS 1 term=1 ready=1\n1 UP 2 index=2\n" SCAN("1") SCAN_DONE("1") SCAN("2")      \
        SCAN_DONE("2") then SCAN("6000000") SCAN_DONE("6000000")

static const struct history liveness[] = {
    {"as desired", NULL, "", "1 START 1 id=" T1 "\n" TWICE(AS_DESIRED)},
    {"too many", "L2", "service web is to have 1 tasks, and has 2 running", TWICE(TOO_MANY)},
    {"flapping for good", "L16", "still flapping", TWICE(FLAPPING)},
    {"flapping and lost", NULL, "", TWICE(FLAPPING_AND_LOST)},
    {"for a moment", NULL, "", "1 QUIET 0\n" SCAN("1") TOO_MANY("1") SCAN_DONE("1")},
    {"counted, but not running on workers", "L2", "1 run on workers",
     "1 START 1 id=" T1 "\n" TWICE(TOO_FEW_LIVE)},
    {"an old revision is left", "L2", "1 older", TWICE(OLD_ONE_LEFT)},
    {"while faults go on", NULL, "",
     SCAN("1") TOO_MANY("1") SCAN_DONE("1") SCAN("9000000") TOO_MANY("9000000")
         SCAN_DONE("9000000")},
    {"waits while there is room", "L4",
     "service web has 1 running and 0 pending of 2 tasks since 1 us, and worker 1 has room",
     TWICE(UNPLACED)},
    {"waits for room", NULL, "", "1 START 1 id=" T1 "\n" TWICE(UNPLACED_FULL)},
    {"waits since its tasks fail", NULL, "", TWICE(UNPLACED_FAILING)},
    {"waits for the only worker", NULL, "", TWICE(UNPLACED_GONE)},
    {"a task stays on a worker that drains", "L4",
     "task " T1 " stays on worker 1, which drains, since 1 us, and worker 2 has room",
     "1 START 1 id=" T1 "\n" TWICE(STAYING)},
    {"it stays for want of room", NULL, "", "1 START 1 id=" T1 "\n" TWICE(STAYING_FULL)},
    {"a task does not start", "L4", "task " T1 " on worker 1 does not start", TWICE(STARTING)},
    {"a stopped task runs", "L5", "task " T1 " runs on w1, and nobody wants it since 1 us",
     "1 START 1 id=" T1 "\n" TWICE(UNWANTED)},
    {"a task that nobody knows runs", "L5", "nobody wants it",
     "1 QUIET 0\n1 START 1 id=" T1 "\n" SCAN("1") SCAN_DONE("1") SCAN("6000000")
         SCAN_DONE("6000000")},
    {"a deleted service does not end", "L5", "service web was deleted", TWICE(DRAINING)},
    {"it waits for a lost member", NULL, "", TWICE(MEMBER_LOST)},
    {"it does not report that wait", "L5", "service web was deleted", TWICE(MEMBER_UNREPORTED)},
    {"it waits for a removed worker", "L5", "service web was deleted", TWICE(MEMBER_REMOVED)},
    {"a deleted service ended", NULL, "", TWICE(INACTIVE)},
    {"a voter stays behind", "L6", "m2 votes and has applied 2, m1 had 4 at 2 us", BEHIND("3", "")},
    {"a voter catches up", NULL, "", BEHIND("3", "3 APPLIED 2 index=4\n")},
    {"who does not vote may stay behind", NULL, "", BEHIND("1", "")},
    {"as many are placed as desired", NULL, "",
     "1 QUIET 0\n2 PLACED 1 index=9 service_seq=1 tasks=2 desired=2\n"},
    {"a plan was made twice", "L2", "is to have 2 tasks, and is given 4 at index 9",
     "1 QUIET 0\n2 PLACED 1 index=9 service_seq=1 tasks=4 desired=2\n"},
    {"what is desired may be lowered meanwhile", NULL, "",
     "2 PLACED 1 index=9 service_seq=1 tasks=4 desired=2\n"},
};

/* ---- L3: three quiet inspections, a new deployment, then two further apart than the bound */

#define ZONES(at, used) WORKER(at, "1", W1, "a", used) WORKER(at, "2", W2, "b", "")
#define QUIET_SCAN(at)  SCAN(at) ZONES(at, "") SCAN_DONE(at)
#define NEWER(at, worker)                                                                          \
    at " SERVICE 1 seq=1 name=web deployment_seq=2 cpu=10 memory=10 desired=3 running=3\n" at      \
       " TASK 1 id=" T1 " worker_seq=1 service_seq=1 deployment_seq=2 state=3 version=1\n" at      \
       " TASK 1 id=" T2 " worker_seq=1 service_seq=1 deployment_seq=2 state=3 version=1\n" at      \
       " TASK 1 id=" T3 " worker_seq=" worker                                                      \
       " service_seq=1 deployment_seq=2 state=3 version=1\n"
#define SPREAD_SCAN(at, worker, used) SCAN(at) ZONES(at, used) NEWER(at, worker) SCAN_DONE(at)
#define RUNNING                       "1 START 1 id=" T1 "\n1 START 1 id=" T2 "\n1 START 1 id=" T3 "\n1 QUIET 0\n"

/* A service that was left unbalanced and then gets one more task. */
#define LIGHT(at, id, worker)                                                                      \
    at " TASK 1 id=" id " worker_seq=" worker " service_seq=1 deployment_seq=1 state=3 "           \
       "version=1\n"
#define UNEVEN(at, rest)                                                                           \
    SCAN(at)                                                                                       \
    ZONES(at, "")                                                                                  \
    SERVICE(at, "desired=2 running=2")                                                             \
    LIGHT(at, T1, "1") LIGHT(at, T2, "1") rest SCAN_DONE(at)
#define GROWS(worker)                                                                              \
    RUNNING UNEVEN("1", "") UNEVEN("2", "") UNEVEN("3", "") UNEVEN("4", "")                        \
        UNEVEN("5", LIGHT("5", T3, worker))

/* Both tasks in zone a are being moved, so a new one may go there. */
#define LEAVING(at, id)                                                                            \
    at " TASK 1 id=" id " worker_seq=1 service_seq=1 deployment_seq=1 state=3 version=1 "          \
       "leaving=1\n"
#define MOVING(at, rest)                                                                           \
    SCAN(at)                                                                                       \
    ZONES(at, "")                                                                                  \
    SERVICE(at, "desired=2 running=2") LEAVING(at, T1) LEAVING(at, T2) rest SCAN_DONE(at)

static const struct history spread[] = {
    {"it grows where tasks are leaving", NULL, "",
     RUNNING MOVING("1", "") MOVING("2", "") MOVING("3", "") MOVING("4", "")
         MOVING("5", LIGHT("5", T3, "1"))},
    {"it grows where it is thin", NULL, "", GROWS("2")},
    {"it grows where it is thick", "L3",
     "given tasks in zone a, where it has 3 now, and has 0 in zone b", GROWS("1")},
    {"two and one", NULL, "",
     RUNNING QUIET_SCAN("1") QUIET_SCAN("2") QUIET_SCAN("3") SPREAD_SCAN("4", "2", "")
         SPREAD_SCAN("6000000", "2", "")},
    {"three and none", "L3", "service web has 3 tasks in zone a and 0 in zone b, since 4 us",
     RUNNING QUIET_SCAN("1") QUIET_SCAN("2") QUIET_SCAN("3") SPREAD_SCAN("4", "1", "")
         SPREAD_SCAN("6000000", "1", "")},
    {"placed while not all was calm", NULL, "",
     RUNNING QUIET_SCAN("1") SPREAD_SCAN("4", "1", "") SPREAD_SCAN("6000000", "1", "")},
};

/* The underused zone is full, so no task can be placed there. */
TEST(a_full_zone_holds_nobody_up)
{
    static const struct history full = {
        "full", NULL, "",
        RUNNING QUIET_SCAN("1") QUIET_SCAN("2") QUIET_SCAN("3")
            SCAN("4") "4 WORKER 1 seq=1 id=" W1 " zone=a connected=1 cpu=100 memory=100\n"
                      "4 WORKER 1 seq=2 id=" W2
                      " zone=b connected=1 cpu=5 memory=100\n" NEWER("4", "1") SCAN_DONE("4") SCAN(
                          "6000000") "6000000 WORKER 1 seq=1 id=" W1 " zone=a connected=1 cpu=100 "
                                     "memory=100\n"
                                     "6000000 WORKER 1 seq=2 id=" W2 " zone=b connected=1 cpu=5 "
                                     "memory=100\n" NEWER("6000000", "1") SCAN_DONE("6000000")};

    check_history(&full);
}

/* ---- tests */

TEST(there_is_a_leader, .rows = ROWS(leader))
{
    check_history_with(&leader_config, &leader[_i]);
}

TEST(all_comes_right_in_time, .rows = ROWS(liveness))
{
    check_history(&liveness[_i]);
}

TEST(tasks_placed_without_faults_must_be_spread, .rows = ROWS(spread))
{
    check_history(&spread[_i]);
}

TEST(a_worker_scan_is_wanted_after_capacity_was_used)
{
    scope(check_free) struct check *check = check_new(&config);

    feed_lines(check, "1 COMMITTED 1 index=4 term=1 hash=1 kind=14\n");
    ck_assert_int_eq(check_wants(check, 1), CHECK_NOTHING);
    feed_lines(check, "1 COMMITTED 1 index=5 term=1 hash=1 kind=15\n");
    ck_assert_int_eq(check_wants(check, 1), CHECK_NOTHING); /* It is not applied yet. */
    feed_lines(check, "1 APPLIED 1 index=5\n");
    ck_assert_int_eq(check_wants(check, 1), CHECK_WORKERS);
    ck_assert_int_eq(check_wants(check, 2), CHECK_NOTHING);
    feed_lines(check, "1 SCAN 1 index=5 some=1\n1 SCAN_DONE 1 index=5 some=1\n");
    ck_assert_int_eq(check_wants(check, 1), CHECK_NOTHING);
}
