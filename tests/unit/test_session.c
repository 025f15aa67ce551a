/*
 * The session by itself: no network, and a clock that the test turns.
 */
#include <errno.h>
#include <stdlib.h>

#include "server/worker/session/report.h"
#include "server/worker/session/session.h"
#include "tests/unit/cases.h"
#include "tests/unit/link_world.h"
#include "tests/unit/worker_bench.h"

enum { HEARTBEAT_MS = 300, SEED = 4, SEED_OF_M1 = 2 };

static const char *const managers[] = {"m1", "m2", "m3"};
static Worker__RegisterRequest identity;
static struct agent *agent;
static struct session *session;
static uint64_t now_ms;
static uint64_t heard;  /* The last new term. */
static unsigned obeyed; /* Answers. */
static bool obeying_fails;

static void heard_term(void *context, uint64_t term)
{
    (void)context;
    heard = term;
}

static void heard_managers(void *context, char *const *names, size_t count)
{
    (void)context, (void)names, (void)count;
}

static int pulled(void *context, uint64_t pull, const Worker__PullResponse *response)
{
    (void)context, (void)pull, (void)response;
    if (obeying_fails)
        return -ENOSPC;
    obeyed++;
    return 0;
}

static void open_session(size_t manager_count, uint64_t seed)
{
    struct session_config config = {
        .link = &test_link,
        .managers = managers,
        .manager_count = manager_count,
        .identity = &identity,
        .agent = agent,
        .seed = seed,
        .heard_term = heard_term,
        .heard_managers = heard_managers,
        .pulled = pulled,
    };

    session = session_new(&config);
}

static void set_up(void)
{
    agent = agent_new(0);
    worker__register_request__init(&identity);
    identity.worker_id = "0123456789abcdef0123456789abcdef";
    identity.session = 77;
    now_ms = 1000;
    link_is_up = link_fails = obeying_fails = false;
    heard = obeyed = 0;
}

static void tear_down(void)
{
    session_free(session);
    agent_free(agent);
    buffer_fini(&asked);
}

/* ---- what managers say */

/* Let it do what it wants to, as soon as it wants to. */
static void wait_for_it(void)
{
    ck_assert_uint_ne(session_deadline_ms(session), UINT64_MAX);
    if (session_deadline_ms(session) > now_ms)
        now_ms = session_deadline_ms(session);
    session_due(session, now_ms);
}

static void say_registered(Worker__Outcome outcome, char *leader, uint64_t term)
{
    Worker__RegisterResponse response = WORKER__REGISTER_RESPONSE__INIT;
    struct manager_answer answer = test_link_answer(LINK_REGISTER, GRPC_OK, &response.base);

    response.outcome = outcome;
    response.leader = leader;
    response.term = term;
    response.heartbeat_ms = HEARTBEAT_MS;
    session_answered(session, now_ms, &answer);
}

static void say_pulled(Worker__Outcome outcome, uint64_t term, uint64_t version)
{
    Worker__PullResponse response = WORKER__PULL_RESPONSE__INIT;
    struct manager_answer answer = test_link_answer(LINK_PULL, GRPC_OK, &response.base);

    response.outcome = outcome;
    response.term = term;
    response.version = version;
    session_answered(session, now_ms, &answer);
}

/* The same, nothing new but who the managers are. */
static void say_managers(char **names, size_t count)
{
    Worker__PullResponse response = WORKER__PULL_RESPONSE__INIT;
    struct manager_answer answer = test_link_answer(LINK_PULL, GRPC_OK, &response.base);

    response.term = 1;
    response.managers = names;
    response.n_managers = count;
    session_answered(session, now_ms, &answer);
}

static void say_reported(uint64_t term)
{
    Worker__ReportResponse response = WORKER__REPORT_RESPONSE__INIT;
    struct manager_answer answer = test_link_answer(LINK_REPORT, GRPC_OK, &response.base);

    response.term = term;
    session_answered(session, now_ms, &answer);
}

static void say_failed(enum manager_call call, enum grpc_status status)
{
    struct manager_answer answer = test_link_answer(call, status, NULL);

    session_answered(session, now_ms, &answer);
}

/* Registered with the only manager, and pulling. */
static void settle(uint64_t term)
{
    open_session(1, SEED);
    wait_for_it();
    say_registered(WORKER__OUTCOME__OK, "", term);
    asked_is("dial m1, register, pull 0, ");
}

static void observe(unsigned task, State__TaskState state)
{
    char *id = bench_id(task);
    Command__TaskReport *report = report_new(id, state);

    agent_adopt(agent, id, NULL);
    ck_assert(agent_observe(agent, report));
    report_free(report);
    free(id);
}

TEST(each_pull_says_how_the_worker_is_once_somebody_has_looked)
{
    settle(3);
    session_impaired(session, "");
    say_pulled(WORKER__OUTCOME__OK, 3, 9);
    asked_is("pull 9, (), ");
    session_impaired(session, "no skopeo");
    say_pulled(WORKER__OUTCOME__OK, 3, 9);
    say_pulled(WORKER__OUTCOME__OK, 3, 9);
    asked_is("pull 9, (no skopeo), pull 9, (no skopeo), ");
}

/* ---- the order of things */

TEST(reports_come_before_the_first_pull_and_each_answer_brings_the_next)
{
    observe(1, STATE__TASK_STATE__TASK_RUNNING);
    open_session(1, SEED);
    ck_assert_uint_le(session_deadline_ms(session), now_ms);
    session_due(session, now_ms);
    asked_is("dial m1, register, ");
    say_registered(WORKER__OUTCOME__OK, "", 3);
    asked_is("report 1, ");
    ck_assert_uint_eq(heard, 3);
    say_reported(3);
    asked_is("pull 0, ");
    ck_assert_uint_eq(asked_timeout_ms, HEARTBEAT_MS + PULL_MARGIN_MS);
    say_pulled(WORKER__OUTCOME__OK, 3, 9);
    asked_is("pull 9, ");
    ck_assert_uint_eq(obeyed, 1);
    ck_assert_uint_eq(session_deadline_ms(session), UINT64_MAX);
}

TEST(news_goes_beside_the_waiting_pull_one_report_at_a_time)
{
    settle(1);
    observe(1, STATE__TASK_STATE__TASK_RUNNING);
    session_report(session);
    asked_is("report 1, ");
    observe(2, STATE__TASK_STATE__TASK_RUNNING);
    session_report(session);
    asked_is("");
    say_reported(1);
    asked_is("report 1, ");
    say_reported(1);
    asked_is("");
    ck_assert(!agent_owes_reports(agent));
}

/* Much later, and the manager would think us lost. */
TEST(what_could_not_be_obeyed_is_asked_for_again_a_little_later)
{
    settle(1);
    obeying_fails = true;
    say_pulled(WORKER__OUTCOME__OK, 1, 9);
    asked_is("");
    ck_assert_uint_eq(session_deadline_ms(session), now_ms + HEARTBEAT_MS / 2);
    session_due(session, now_ms + HEARTBEAT_MS / 2 - 1);
    asked_is("");
    wait_for_it();
    asked_is("pull 0, ");
}

/* ---- the search */

TEST(every_manager_is_tried_once_in_a_round_and_rounds_become_slow)
{
    uint64_t slowest = 0;

    open_session(3, SEED);
    for (unsigned round = 0; round < 40; round++) {
        uint64_t began_ms = now_ms;

        wait_for_it();
        slowest = now_ms - began_ms;
        ck_assert_uint_le(slowest, ROUND_MOST_MS);
        if (round > 0 && round < ROUNDS_EARLY)
            ck_assert_uint_le(slowest, 2 * ROUND_EARLY_MS);
        for (unsigned manager = 0; manager < 3; manager++)
            say_registered(WORKER__OUTCOME__NOT_LEADER, "", 1);
        ck_assert(strstr(buffer_text(&asked), "dial m1, "));
        ck_assert(strstr(buffer_text(&asked), "dial m2, "));
        ck_assert(strstr(buffer_text(&asked), "dial m3, "));
        buffer_clear(&asked);
        ck_assert(!link_is_up);
    }
    ck_assert_uint_ge(slowest, ROUND_MOST_MS / 2);
}

TEST(a_hint_is_followed_at_once_but_not_for_ever)
{
    open_session(1, SEED);
    wait_for_it();
    say_registered(WORKER__OUTCOME__NOT_LEADER, "m8", 1);
    say_registered(WORKER__OUTCOME__NOT_LEADER, "m9", 1);
    say_registered(WORKER__OUTCOME__NOT_LEADER, "m8", 1);
    asked_is("dial m1, register, hang up, dial m8, register, hang up, dial m9, register, hang up, "
             "dial m8, register, ");
    for (unsigned i = 0; i < 12 && link_is_up; i++) /* They name each other. */
        say_registered(WORKER__OUTCOME__NOT_LEADER, i % 2 ? "m8" : "m9", 1);
    ck_assert(!link_is_up);
    ck_assert_uint_gt(session_deadline_ms(session), now_ms);
}

TEST(a_hint_that_cannot_be_dialled_is_none)
{
    open_session(1, SEED);
    wait_for_it();
    say_registered(WORKER__OUTCOME__NOT_LEADER, "x1", 1);
    asked_is("dial m1, register, hang up, ");
    ck_assert_uint_ne(session_deadline_ms(session), UINT64_MAX);
}

TEST(a_silent_manager_is_left_out_for_a_while)
{
    uint64_t silent_ms;

    open_session(2, SEED_OF_M1);
    wait_for_it();
    ck_assert_str_eq(buffer_text(&asked), "dial m1, register, ");
    now_ms += REGISTER_TIMEOUT_MS;
    silent_ms = now_ms;
    say_failed(LINK_REGISTER, GRPC_DEADLINE_EXCEEDED);
    buffer_clear(&asked);
    while (now_ms + ROUND_EARLY_MS * 2 < silent_ms + SHUN_MS) {
        say_registered(WORKER__OUTCOME__NOT_LEADER, "m1", 1); /* The hint does not help. */
        wait_for_it();
    }
    ck_assert(!strstr(buffer_text(&asked), "dial m1"));
    now_ms = silent_ms + SHUN_MS;
    say_registered(WORKER__OUTCOME__NOT_LEADER, "m1", 1);
    ck_assert(strstr(buffer_text(&asked), "dial m1"));
}

TEST(a_refused_connection_is_not_silence_and_one_never_made_is)
{
    open_session(2, SEED_OF_M1);
    wait_for_it();
    say_failed(LINK_REGISTER, GRPC_UNAVAILABLE);
    asked_is("dial m1, register, hang up, dial m2, register, ");
    now_ms += CONNECT_TIMEOUT_MS;
    say_failed(LINK_REGISTER, GRPC_UNAVAILABLE);
    asked_is("hang up, ");
    wait_for_it();
    say_registered(WORKER__OUTCOME__NOT_LEADER, "m2", 1);
    ck_assert(!strstr(buffer_text(&asked), "dial m2"));
}

TEST(a_machine_that_cannot_connect_tries_later)
{
    open_session(3, SEED);
    link_fails = true;
    wait_for_it();
    ck_assert(!link_is_up);
    ck_assert_uint_gt(session_deadline_ms(session), now_ms);
    ck_assert_uint_le(session_deadline_ms(session), now_ms + 2 * ROUND_FIRST_MS);
}

TEST(who_is_refused_asks_again_later)
{
    open_session(1, SEED);
    wait_for_it();
    say_registered(WORKER__OUTCOME__REFUSED, "", 1);
    asked_is("dial m1, register, hang up, ");
    ck_assert_uint_eq(session_deadline_ms(session), now_ms + ROUND_MOST_MS);
    wait_for_it();
    asked_is("dial m1, register, ");
}

/* ---- the fence */

TEST(nothing_of_an_older_term_is_obeyed)
{
    settle(5);
    say_pulled(WORKER__OUTCOME__OK, 4, 9);
    ck_assert_uint_eq(obeyed, 0);
    ck_assert(!session_is_registered(session));
    asked_is("hang up, dial m1, register, ");
}

TEST(an_acknowledgement_of_an_older_term_is_none)
{
    settle(5);
    observe(1, STATE__TASK_STATE__TASK_STOPPED);
    session_report(session);
    say_reported(4);
    ck_assert(agent_owes_reports(agent));
    ck_assert(!session_is_registered(session));
}

TEST(a_newer_term_is_remembered_before_it_is_obeyed)
{
    settle(5);
    say_pulled(WORKER__OUTCOME__OK, 6, 9);
    ck_assert_uint_eq(heard, 6);
    ck_assert_uint_eq(obeyed, 1);
}

/* ---- what is lost */

TEST(a_lost_connection_loses_no_report)
{
    settle(1);
    observe(1, STATE__TASK_STATE__TASK_STOPPED);
    session_report(session);
    session_lost(session, now_ms, "connection reset", false);
    ck_assert(agent_has_reports(agent));
    say_registered(WORKER__OUTCOME__OK, "", 2);
    asked_is("report 1, hang up, dial m1, register, report 1, ");
}

TEST(a_manager_that_asks_again_and_again_is_left)
{
    settle(1);
    for (unsigned i = 0; i < 3; i++) {
        say_pulled(WORKER__OUTCOME__REGISTER, 1, 0);
        say_registered(WORKER__OUTCOME__OK, "", 1);
    }
    say_pulled(WORKER__OUTCOME__REGISTER, 1, 0);
    say_registered(WORKER__OUTCOME__NOT_LEADER, "", 1); /* Its turn is over. */
    ck_assert(!link_is_up);
    ck_assert_uint_gt(session_deadline_ms(session), now_ms);
}

/* The simulator's seed 5063: managers were replaced one by one while this worker was registered
 * with one that stayed, until that one went too. */
TEST(who_is_registered_hears_of_managers_that_come)
{
    char *names[] = {"m1", "m7"};

    settle(1);
    say_managers(names, 2);
    asked_is("pull 0, ");
    session_lost(session, now_ms, "connection reset", false);
    say_failed(LINK_REGISTER, GRPC_UNAVAILABLE);
    asked_is("hang up, dial m7, register, hang up, dial m1, register, ");
}

TEST(managers_that_went_leave_room_for_those_that_come)
{
    char name[16], *names[] = {"m1", name};

    settle(1);
    for (int i = 2; i < 50; i++) {
        snprintf(name, sizeof name, "m%d", i);
        say_managers(names, 2);
    }
    buffer_clear(&asked);
    session_lost(session, now_ms, "connection reset", false);
    say_failed(LINK_REGISTER, GRPC_UNAVAILABLE);
    asked_is("hang up, dial m49, register, hang up, dial m1, register, ");
}

/* Thousands lose their leader at once: each comes back when its turn is, and only once so. */
TEST(where_there_are_many_each_comes_back_in_its_turn)
{
    Worker__PullResponse response = WORKER__PULL_RESPONSE__INIT;
    struct manager_answer answer;

    settle(1);
    response.term = 1;
    response.spread_ms = 1000;
    answer = test_link_answer(LINK_PULL, GRPC_OK, &response.base);
    session_answered(session, now_ms, &answer);
    session_lost(session, now_ms, "connection reset", false);
    asked_is("pull 0, hang up, ");
    ck_assert_uint_ge(session_deadline_ms(session), now_ms + ELECTION_MS);
    ck_assert_uint_lt(session_deadline_ms(session), now_ms + ELECTION_MS + 1000);
    wait_for_it();
    say_failed(LINK_REGISTER, GRPC_UNAVAILABLE);
    ck_assert_uint_le(session_deadline_ms(session), now_ms + ROUND_EARLY_MS);
}

TEST(many_turn_to_who_will_probably_lead_and_then_to_the_others)
{
    Worker__PullResponse response = WORKER__PULL_RESPONSE__INIT;
    struct manager_answer answer;

    open_session(3, SEED_OF_M1); /* Of two. */
    wait_for_it();
    say_registered(WORKER__OUTCOME__OK, "", 1);
    response.term = 1;
    response.spread_ms = 1000;
    response.successor = "m1";
    answer = test_link_answer(LINK_PULL, GRPC_OK, &response.base);
    session_answered(session, now_ms, &answer);
    asked_is("dial m2, register, pull 0, pull 0, ");
    session_lost(session, now_ms, "connection reset", false);
    wait_for_it();
    asked_is("hang up, dial m1, register, ");
    say_failed(LINK_REGISTER, GRPC_UNAVAILABLE);
    asked_is("hang up, dial m3, register, ");
}

/* The next leader may be lost before it has answered a Pull. */
TEST(who_has_just_come_back_knows_where_to_turn_next)
{
    Worker__RegisterResponse response = WORKER__REGISTER_RESPONSE__INIT;
    struct manager_answer answer;

    open_session(3, SEED_OF_M1);
    wait_for_it();
    response.outcome = WORKER__OUTCOME__OK;
    response.term = 1;
    response.spread_ms = 1000;
    response.successor = "m1";
    answer = test_link_answer(LINK_REGISTER, GRPC_OK, &response.base);
    session_answered(session, now_ms, &answer);
    session_lost(session, now_ms, "connection reset", false);
    ck_assert_uint_ge(session_deadline_ms(session), now_ms + ELECTION_MS);
    wait_for_it();
    asked_is("dial m2, register, pull 0, hang up, dial m1, register, ");
}

TEST(who_finds_a_crowd_waits_for_longer)
{
    open_session(1, SEED);
    wait_for_it();
    say_failed(LINK_REGISTER, GRPC_RESOURCE_EXHAUSTED);
    asked_is("dial m1, register, hang up, ");
    ck_assert_uint_ge(session_deadline_ms(session), now_ms + CROWD_MS / 2);
}

TEST(a_manager_with_a_crowd_is_tried_again_before_the_others)
{
    open_session(3, SEED);
    for (unsigned i = 0; i < 3; i++) {
        wait_for_it();
        asked_is("dial m1, register, ");
        say_failed(LINK_REGISTER, GRPC_RESOURCE_EXHAUSTED);
        asked_is("hang up, ");
    }
    wait_for_it();
    asked_is("dial m2, register, ");
}

TEST(who_begins_where_is_the_seeds)
{
    bool began[3] = {false};

    for (uint64_t seed = 0; seed < 20; seed++) {
        open_session(3, seed);
        wait_for_it();
        began[buffer_text(&asked)[strlen("dial m")] - '1'] = true;
        session_free(session);
        buffer_clear(&asked);
    }
    session = NULL;
    ck_assert(began[0] && began[1] && began[2]);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
