/* Tests the decisions of a replicated instance's member. tests/sim/replication tests their safety,
 * and tests/e2e/test_rds_member.py the program. */
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/services/rds/member/settings.h"
#include "tests/unit/cases.h"

#define VOTERS " voters=0:a,1:b,2:c"
#define LOG    .has_data = true, .system = 7, .redo = 80, .lsn = 100

enum {
    FENCE = MEMBER_STOP_JOB | MEMBER_MEASURE,
    FENCE_STANDBY = FENCE | MEMBER_STOP_RECEIVER,
    FENCE_PRIMARY = FENCE | MEMBER_STOP_ENGINE,
    JOB = MEMBER_STOP_JOB | MEMBER_START_JOB,
    JOIN = JOB | MEMBER_START_RECEIVER | MEMBER_START_STANDBY,
    REPAIR = JOB | MEMBER_KILL_ENGINE,
    MINUTE_S = 60,
};

static const struct member_log whole = {LOG, .timeline = 4, .control_timeline = 4};

/* Member 1, and what its volume has. */
static struct member subject;
static struct member_log on_disk;
static uint64_t clock_ms;

static unsigned step(struct member_event event)
{
    unsigned actions;

    event.now_ms = ++clock_ms;
    actions = member_step(&subject, &event);
    if (actions & MEMBER_MEASURE)
        ck_assert_uint_eq(member_step(&subject, &(struct member_event){MEMBER_MEASURED, clock_ms,
                                                                       .log = on_disk}),
                          0);
    return actions;
}

#define STEP(what, ...) step((struct member_event){.kind = MEMBER_##what, __VA_ARGS__})

static unsigned give_order(const char *line)
{
    struct db_order order;

    ck_assert(db_order_parse(line, &order));
    return STEP(ORDERED, .order = order);
}

/* Return the actions of its first tick. */
static unsigned start_with(struct member_log log, const char *order)
{
    subject = (struct member){.number = 1, .id = "b", .has_order = true, .may_create = true};
    on_disk = log;
    ck_assert(db_order_parse(order, &subject.order));
    STEP(STARTED);
    return STEP(TICK);
}

static void assert_report(const char *part)
{
    const struct db_report report = member_report(&subject);
    scope(text_free) char *line = db_report_format(&report);

    ck_assert_msg(strstr(line, part), "no %s in %s", part, line);
}

static void become_joining(struct member_log log)
{
    start_with(log, "term=5 primary=0" VOTERS);
    ck_assert_uint_eq(STEP(INSPECTED, .source = {7, 5, .fork = 101}), JOIN);
}

static void become_standby(void)
{
    become_joining(whole);
    STEP(SAW_STANDBY, .standby = {true, true, .flushed = 200, .primary_lsn = 200});
    assert_report("state=standby timeline=5");
}

static void become_promoting(void)
{
    start_with(whole, "term=5 primary=1" VOTERS);
}

static void become_primary(void)
{
    become_promoting();
    STEP(SAW_PRIMARY, .primary = {5, 200, .acknowledges = {true}});
    assert_report("state=primary timeline=5 lsn=0/C8 acks=0");
}

static void become_fenced(void)
{
    start_with(whole, "term=5 primary=none" VOTERS);
}

static void become_copying(void)
{
    start_with((struct member_log){0}, "term=5 primary=0" VOTERS);
    ck_assert_uint_eq(STEP(INSPECTED, .source = {.system = 7, .timeline = 5}), REPAIR);
}

/* ---- tables */

static const struct {
    const char *why;
    void (*before)(void);
    const char *order;
    unsigned actions;
    const char *report;
} order_rows[] = {
    {"a primary stops before it votes", become_primary, "term=6 primary=none",
     MEMBER_STORE_ORDER | FENCE_PRIMARY, "term=6 id=b state=fenced timeline=4 lsn=0/64"},
    {"a promotion may have finished unseen", become_promoting, "term=6 primary=none",
     MEMBER_STORE_ORDER | FENCE_PRIMARY, "state=fenced"},
    {"a standby's server stays", become_standby, "term=6 primary=none",
     MEMBER_STORE_ORDER | FENCE_STANDBY, "state=fenced"},
    {"a switchover drains", become_standby, "term=6 primary=none from=0",
     MEMBER_STORE_ORDER | MEMBER_DRAIN_RECEIVER | FENCE_STANDBY, "state=fenced"},
    {"a missed election still fences", become_primary, "term=7 primary=2",
     MEMBER_STORE_ORDER | FENCE_PRIMARY, "term=7 id=b state=waiting"},
    {"a copy is no vote", become_copying, "term=6 primary=none", MEMBER_STORE_ORDER | FENCE_STANDBY,
     "state=empty"},
    {"the result needs no second fence", become_fenced, "term=5 primary=0", MEMBER_STORE_ORDER,
     "state=waiting"},
    {"an earlier term is stale", become_primary, "term=4 primary=0", 0, "state=primary"},
    {"so is the term's election", become_primary, "term=5 primary=none", 0, "state=primary"},
    {"a term has one primary", become_standby, "term=5 primary=1", 0, "state=standby"},
};

TEST(orders_are_stored_and_fence, .rows = ROWS(order_rows))
{
    order_rows[_i].before();
    ck_assert_msg(give_order(order_rows[_i].order) == order_rows[_i].actions, "%s",
                  order_rows[_i].why);
    assert_report(order_rows[_i].report);
}

static const struct {
    const char *why;
    struct member_log log;
    const char *order;
    unsigned actions;
    const char *report;
} role_rows[] = {
    {"it is promoted",
     {LOG, .timeline = 4},
     "term=5 primary=1" VOTERS,
     JOB | MEMBER_START_STANDBY,
     "state=starting"},
    {"it has been promoted",
     {LOG, .timeline = 5, .control_timeline = 5},
     "term=5 primary=1" VOTERS,
     REPAIR | MEMBER_START_PRIMARY,
     "state=starting"},
    {"a power cut has interrupted that",
     {LOG, .timeline = 5, .control_timeline = 4},
     "term=5 primary=1" VOTERS,
     0,
     "state=waiting timeline=5 lsn=0/64 problem=promotion-interrupted"},
    {"another incarnation was elected",
     {LOG, .timeline = 4},
     "term=5 primary=1 voters=1:x",
     0,
     "state=waiting"},
    {"a repaired log may lack commits",
     {LOG, .timeline = 4, .repair = MEMBER_WAS_REWOUND},
     "term=5 primary=1" VOTERS,
     0,
     "problem=no-data"},
    {"it does not vote either",
     {LOG, .timeline = 4, .repair = MEMBER_WAS_COPIED},
     "term=5 primary=none",
     0,
     "state=copying"},
    {"an unreadable log has no vote",
     {.has_data = true},
     "term=5 primary=none",
     0,
     "state=empty problem=unreadable-log"},
    {"only term 0 creates data", {0}, "term=5 primary=1" VOTERS, 0, "state=empty problem=no-data"},
    {"term 0 does", {0}, "term=0 primary=1", JOB, "state=empty activity=creating"},
    {"a standby checks its log first",
     {LOG, .timeline = 4},
     "term=5 primary=0",
     JOB,
     "state=waiting timeline=4 lsn=0/64 activity=connecting"},
};

TEST(a_fenced_member_takes_the_role_that_its_log_allows, .rows = ROWS(role_rows))
{
    ck_assert_msg(start_with(role_rows[_i].log, role_rows[_i].order) == role_rows[_i].actions, "%s",
                  role_rows[_i].why);
    assert_report(role_rows[_i].report);
}

static const struct {
    const char *why;
    struct member_log log;
    struct member_source source;
    enum member_phase phase;
} way_rows[] = {
    {"the same timeline", {LOG, .timeline = 5}, {7, 5, 0, 0}, MEMBER_JOINING},
    {"it ends before the fork", {LOG, .timeline = 4}, {7, 5, 100, 101}, MEMBER_JOINING},
    {"it has a record at the fork",
     {LOG, .timeline = 4, .control_timeline = 4},
     {7, 5, 80, 100},
     MEMBER_REWINDING},
    {"its timeline is no ancestor",
     {LOG, .timeline = 4, .control_timeline = 4},
     {7, 5, 0, 0},
     MEMBER_REWINDING},
    {"its checkpoint's log is gone",
     {LOG, .timeline = 4, .control_timeline = 4},
     {7, 5, 81, 100},
     MEMBER_COPYING},
    {"its control file is behind",
     {LOG, .timeline = 4, .control_timeline = 3},
     {7, 5, 0, 100},
     MEMBER_COPYING},
    {"it has diverged during a repair",
     {LOG, .timeline = 4, .control_timeline = 4, .repair = MEMBER_WAS_REWOUND},
     {7, 5, 0, 100},
     MEMBER_COPYING},
    {"its next segment is gone", {LOG, .timeline = 5}, {7, 5, 101, 0}, MEMBER_COPYING},
    {"another database", {LOG, .timeline = 5}, {8, 5, 0, 0}, MEMBER_COPYING},
    {"its log is unreadable", {LOG}, {7, 5, 0, 0}, MEMBER_COPYING},
    {"it lacks files",
     {LOG, .timeline = 5, .lacks_tablespace = true},
     {7, 5, 0, 0},
     MEMBER_COPYING},
};

TEST(a_standby_streams_only_if_its_log_is_a_prefix, .rows = ROWS(way_rows))
{
    start_with(way_rows[_i].log, "term=5 primary=0");
    ck_assert_uint_eq(STEP(INSPECTED, .source = way_rows[_i].source),
                      way_rows[_i].phase == MEMBER_JOINING ? JOIN : REPAIR);
    ck_assert_msg(subject.phase == way_rows[_i].phase, "%s", way_rows[_i].why);
}

/* ---- sequences */

TEST(a_repair_ends_when_the_standby_has_what_the_primary_had_after_it)
{
    become_joining((struct member_log){LOG, .timeline = 5, .repair = MEMBER_WAS_REWOUND});
    ck_assert_uint_eq(STEP(SAW_STANDBY, .standby = {true, true, 199, .primary_lsn = 200}), 0);
    assert_report("state=rewinding timeline=5 lsn=0/64 activity=catching-up");
    ck_assert_uint_eq(STEP(SAW_STANDBY, .standby = {true, true, 200, .primary_lsn = 300}),
                      MEMBER_END_REPAIR);
    assert_report("state=standby");
}

/* Return the second in which it has given up, or 0. `event` arrives in each. */
static int wait_for_stall(int seconds, struct member_event event, bool advances)
{
    for (int second = 1; second <= seconds; second++) {
        clock_ms += 1000;
        if (advances)
            STEP(ADVANCED, .progress = {DB_ACTIVITY_REPLAYING, 40});
        if ((step(event) | STEP(TICK)) != 0)
            return second;
    }
    return 0;
}

TEST(a_start_is_given_up_only_without_progress)
{
    const struct member_event absent = {.kind = MEMBER_SAW_STANDBY}, silent = {.kind = MEMBER_TICK};

    become_joining(whole);
    ck_assert_int_eq(wait_for_stall(600 * MINUTE_S, absent, true), 0);
    assert_report("activity=replaying percent=40 advanced=");
    ck_assert_int_eq(wait_for_stall(600 * MINUTE_S, silent, false), 0);
    assert_report("activity=connecting");
    ck_assert_int_ge(wait_for_stall(2 * MINUTE_S, absent, false), MINUTE_S - 3);
    assert_report("problem=stalled");
}

TEST(a_copy_is_given_up_only_without_progress)
{
    const struct member_event tick = {.kind = MEMBER_TICK};

    become_copying();
    ck_assert_int_eq(wait_for_stall(600 * MINUTE_S, tick, true), 0);
    clock_ms += (uint64_t)600 * MINUTE_S * 1000; /* The machine was paused. */
    ck_assert_int_ge(wait_for_stall(6 * MINUTE_S, tick, false), 4 * MINUTE_S);
    assert_report("problem=stalled");
}

TEST(a_standby_whose_next_segment_is_removed_inspects_the_primary_again)
{
    become_joining(whole);
    ck_assert_uint_eq(STEP(SAW_STANDBY, .standby = {.oldest = 100}), 0);
    ck_assert_uint_eq(STEP(SAW_STANDBY, .standby = {.oldest = 101}), FENCE_STANDBY);
}

TEST(a_rewind_without_a_connection_becomes_a_copy)
{
    start_with(whole, "term=5 primary=0");
    STEP(INSPECTED, .source = {7, 5, .fork = 90});
    STEP(JOB_ENDED, .outcome = MEMBER_JOB_REFUSED);
    STEP(TICK);
    STEP(INSPECTED, .source = {7, 5, .fork = 90});
    ck_assert_int_eq(subject.phase, MEMBER_COPYING);
}

TEST(rewound_data_that_crashes_is_copied_and_other_data_fails_the_task)
{
    become_joining((struct member_log){LOG, .timeline = 5, .repair = MEMBER_WAS_REWOUND});
    for (int i = 0; i < 4; i++) {
        ck_assert(subject.must_copy == (i >= 3));
        ck_assert_uint_eq(STEP(ENGINE_EXITED), MEMBER_KILL_ENGINE | FENCE_STANDBY);
    }
    assert_report("problem=crashing");
    ck_assert_uint_eq(STEP(ENGINE_EXITED), MEMBER_FAIL);
}

TEST(a_primary_whose_write_hangs_is_unresponsive)
{
    become_primary();
    wait_for_stall(
        11, (struct member_event){MEMBER_SAW_PRIMARY, .primary = {5, 200, .is_writing = true}},
        false);
    assert_report("state=starting timeline=5 lsn=0/C8 problem=unresponsive");
}

TEST(a_primary_that_is_locked_out_stops_its_server_for_the_repair)
{
    become_primary();
    ck_assert_uint_eq(STEP(JOB_ENDED, .outcome = MEMBER_JOB_REFUSED), MEMBER_STOP_ENGINE | JOB);
    assert_report("state=starting timeline=5 lsn=0/C8 activity=unlocking");
}

TEST(names_have_the_incarnation_and_the_term)
{
    char name[MEMBER_NAME_SIZE], names[MEMBER_NAMES_SIZE];

    become_primary();
    member_standby_name(&subject, name);
    member_voter_names(&subject, names);
    ck_assert_str_eq(name, "m1_b_t5");
    ck_assert_str_eq(names, "nobody, m0_a_t5, m2_c_t5");
}

TEST(the_member_s_settings_are_removed_from_a_file_in_any_spelling)
{
    scope(text_free) char *rest = settings_without_own(
        "# fsync\nSynchronous_Commit = 'off'\n  primary_conninfo=''\nfsync_x = 1\nwal_keep_size 0");

    ck_assert_str_eq(rest, "# fsync\nfsync_x = 1\n");
}

TEST(an_invalid_order_is_ignored)
{
    static const char *const lines[] = {"",
                                        "primary=0",
                                        "term=-1",
                                        "term=1 primary=3",
                                        "term=1 voters=0",
                                        "term=1 voters=3:a",
                                        "term=1 voters=0:A"};
    struct db_order order;

    for (int i = 0; i < ROWS(lines); i++)
        ck_assert_msg(!db_order_parse(lines[i], &order), "%s", lines[i]);
    ck_assert(db_order_parse("term=0 primary=0 voters= new=1", &order));
}
