/*
 * Test the session in isolation, with no network and a fake clock.
 */
#include <errno.h>
#include <stdlib.h>

#include "server/worker/session/renewals.h"
#include "server/worker/session/report.h"
#include "server/worker/session/session.h"
#include "tests/unit/cases.h"
#include "tests/unit/link_world.h"
#include "tests/unit/worker_bench.h"

enum { HEARTBEAT_MS = 300, SEED = 4, SEED_OF_M1 = 2 };

static const char *const managers[] = {"m1", "m2", "m3"};
static Worker__RegisterRequest identity;
static struct agent *agent;
static struct renewals *renewals; /* NULL in most tests. */
static struct session *session;
static uint64_t now_ms;
static uint64_t last_term;     /* The last new term received. */
static unsigned applied_count; /* Number of Pull responses applied. */
static bool apply_fails;

static void on_term(void *context, uint64_t term)
{
    (void)context;
    last_term = term;
}

static void on_managers(void *context, char *const *names, size_t count)
{
    (void)context, (void)names, (void)count;
}

static int on_pulled(void *context, uint64_t pull, const Worker__PullResponse *response)
{
    (void)context, (void)pull, (void)response;
    if (apply_fails)
        return -ENOSPC;
    applied_count++;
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
        .renewals = renewals,
        .seed = seed,
        .on_term = on_term,
        .on_managers = on_managers,
        .on_pull_response = on_pulled,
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
    link_is_up = link_fails = apply_fails = false;
    last_term = applied_count = 0;
}

static void tear_down(void)
{
    session_free(session);
    renewals_free(steal(renewals));
    agent_free(agent);
    buffer_fini(&link_log);
}

/* ---- responses from managers */

/* Advance the clock to the session's deadline and run it. */
static void run_until_deadline(void)
{
    ck_assert_uint_ne(session_deadline_ms(session), UINT64_MAX);
    if (session_deadline_ms(session) > now_ms)
        now_ms = session_deadline_ms(session);
    session_due(session, now_ms);
}

static void reply_register(Worker__Outcome outcome, char *leader, uint64_t term)
{
    Worker__RegisterResponse response = WORKER__REGISTER_RESPONSE__INIT;
    struct manager_reply answer = test_link_answer(LINK_REGISTER, GRPC_OK, &response.base);

    response.outcome = outcome;
    response.leader = leader;
    response.term = term;
    response.heartbeat_ms = HEARTBEAT_MS;
    session_on_reply(session, now_ms, &answer);
}

static void reply_pull(Worker__Outcome outcome, uint64_t term, uint64_t version)
{
    Worker__PullResponse response = WORKER__PULL_RESPONSE__INIT;
    struct manager_reply answer = test_link_answer(LINK_PULL, GRPC_OK, &response.base);

    response.outcome = outcome;
    response.term = term;
    response.version = version;
    session_on_reply(session, now_ms, &answer);
}

/* Respond to a Pull with only a new manager list. */
static void reply_managers(char **names, size_t count)
{
    Worker__PullResponse response = WORKER__PULL_RESPONSE__INIT;
    struct manager_reply answer = test_link_answer(LINK_PULL, GRPC_OK, &response.base);

    response.term = 1;
    response.managers = names;
    response.n_managers = count;
    session_on_reply(session, now_ms, &answer);
}

static void reply_report(uint64_t term)
{
    Worker__ReportResponse response = WORKER__REPORT_RESPONSE__INIT;
    struct manager_reply answer = test_link_answer(LINK_REPORT, GRPC_OK, &response.base);

    response.term = term;
    session_on_reply(session, now_ms, &answer);
}

static void fail_call(enum manager_call call, enum grpc_status status)
{
    struct manager_reply answer = test_link_answer(call, status, NULL);

    session_on_reply(session, now_ms, &answer);
}

/* Open a session, register with the only manager and start pulling. */
static void open_registered(uint64_t term)
{
    open_session(1, SEED);
    run_until_deadline();
    reply_register(WORKER__OUTCOME__OK, "", term);
    expect_link_log("dial m1, register, pull 0, ");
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

TEST(each_pull_carries_the_worker_s_health_once_it_is_known)
{
    open_registered(3);
    session_set_impairment(session, "");
    reply_pull(WORKER__OUTCOME__OK, 3, 9);
    expect_link_log("pull 9, (), ");
    session_set_impairment(session, "no skopeo");
    reply_pull(WORKER__OUTCOME__OK, 3, 9);
    reply_pull(WORKER__OUTCOME__OK, 3, 9);
    expect_link_log("pull 9, (no skopeo), pull 9, (no skopeo), ");
}

/* ---- call order */

TEST(reports_precede_the_first_pull_and_each_response_triggers_the_next)
{
    observe(1, STATE__TASK_STATE__TASK_RUNNING);
    open_session(1, SEED);
    ck_assert_uint_le(session_deadline_ms(session), now_ms);
    session_due(session, now_ms);
    expect_link_log("dial m1, register, ");
    reply_register(WORKER__OUTCOME__OK, "", 3);
    expect_link_log("report 1, ");
    ck_assert_uint_eq(last_term, 3);
    reply_report(3);
    expect_link_log("pull 0, ");
    ck_assert_uint_eq(link_timeout_ms, HEARTBEAT_MS + PULL_MARGIN_MS);
    reply_pull(WORKER__OUTCOME__OK, 3, 9);
    expect_link_log("pull 9, ");
    ck_assert_uint_eq(applied_count, 1);
    ck_assert_uint_eq(session_deadline_ms(session), UINT64_MAX);
}

TEST(news_goes_beside_the_waiting_pull_one_report_at_a_time)
{
    open_registered(1);
    observe(1, STATE__TASK_STATE__TASK_RUNNING);
    session_report(session);
    expect_link_log("report 1, ");
    observe(2, STATE__TASK_STATE__TASK_RUNNING);
    session_report(session);
    expect_link_log("");
    reply_report(1);
    expect_link_log("report 1, ");
    reply_report(1);
    expect_link_log("");
    ck_assert(!agent_has_unacked_reports(agent));
}

/* With a much longer delay, the manager would consider the worker lost. */
TEST(orders_that_could_not_be_applied_are_pulled_again_after_a_delay)
{
    open_registered(1);
    apply_fails = true;
    reply_pull(WORKER__OUTCOME__OK, 1, 9);
    expect_link_log("");
    ck_assert_uint_eq(session_deadline_ms(session), now_ms + HEARTBEAT_MS / 2);
    session_due(session, now_ms + HEARTBEAT_MS / 2 - 1);
    expect_link_log("");
    run_until_deadline();
    expect_link_log("pull 0, ");
}

/* ---- finding the leader */

TEST(every_manager_is_tried_once_in_a_round_and_rounds_become_slow)
{
    uint64_t slowest = 0;

    open_session(3, SEED);
    for (unsigned round = 0; round < 40; round++) {
        uint64_t began_ms = now_ms;

        run_until_deadline();
        slowest = now_ms - began_ms;
        ck_assert_uint_le(slowest, ROUND_MAX_MS);
        if (round > 0 && round < ROUNDS_EARLY)
            ck_assert_uint_le(slowest, 2 * ROUND_EARLY_MS);
        for (unsigned manager = 0; manager < 3; manager++)
            reply_register(WORKER__OUTCOME__NOT_LEADER, "", 1);
        ck_assert(strstr(buffer_text(&link_log), "dial m1, "));
        ck_assert(strstr(buffer_text(&link_log), "dial m2, "));
        ck_assert(strstr(buffer_text(&link_log), "dial m3, "));
        buffer_clear(&link_log);
        ck_assert(!link_is_up);
    }
    ck_assert_uint_ge(slowest, ROUND_MAX_MS / 2);
}

TEST(a_hint_is_followed_at_once_but_not_for_ever)
{
    open_session(1, SEED);
    run_until_deadline();
    reply_register(WORKER__OUTCOME__NOT_LEADER, "m8", 1);
    reply_register(WORKER__OUTCOME__NOT_LEADER, "m9", 1);
    reply_register(WORKER__OUTCOME__NOT_LEADER, "m8", 1);
    expect_link_log(
        "dial m1, register, hang up, dial m8, register, hang up, dial m9, register, hang up, "
        "dial m8, register, ");
    for (unsigned i = 0; i < 12 && link_is_up; i++) /* The managers redirect to each other. */
        reply_register(WORKER__OUTCOME__NOT_LEADER, i % 2 ? "m8" : "m9", 1);
    ck_assert(!link_is_up);
    ck_assert_uint_gt(session_deadline_ms(session), now_ms);
}

TEST(outdated_hints_do_not_hide_the_next_managers_hint)
{
    open_session(3, SEED);
    run_until_deadline();
    for (unsigned manager = 0; manager < 2; manager++) {
        reply_register(WORKER__OUTCOME__NOT_LEADER, "m8", 1);
        reply_register(WORKER__OUTCOME__NOT_LEADER, "", 1); /* m8 is the former leader. */
    }
    buffer_clear(&link_log);
    reply_register(WORKER__OUTCOME__NOT_LEADER, "m9", 1);
    expect_link_log("hang up, dial m9, register, ");
}

TEST(a_hint_that_cannot_be_dialled_is_none)
{
    open_session(1, SEED);
    run_until_deadline();
    reply_register(WORKER__OUTCOME__NOT_LEADER, "x1", 1);
    expect_link_log("dial m1, register, hang up, ");
    ck_assert_uint_ne(session_deadline_ms(session), UINT64_MAX);
}

TEST(a_silent_manager_is_left_out_for_a_while)
{
    uint64_t silent_ms;

    open_session(2, SEED_OF_M1);
    run_until_deadline();
    ck_assert_str_eq(buffer_text(&link_log), "dial m1, register, ");
    now_ms += REGISTER_TIMEOUT_MS;
    silent_ms = now_ms;
    fail_call(LINK_REGISTER, GRPC_DEADLINE_EXCEEDED);
    buffer_clear(&link_log);
    while (now_ms + ROUND_EARLY_MS * 2 < silent_ms + SKIP_MANAGER_MS) {
        reply_register(WORKER__OUTCOME__NOT_LEADER, "m1", 1); /* The hint does not help. */
        run_until_deadline();
    }
    ck_assert(!strstr(buffer_text(&link_log), "dial m1"));
    now_ms = silent_ms + SKIP_MANAGER_MS;
    reply_register(WORKER__OUTCOME__NOT_LEADER, "m1", 1);
    ck_assert(strstr(buffer_text(&link_log), "dial m1"));
}

TEST(a_refused_connection_is_not_silence_and_one_never_made_is)
{
    open_session(2, SEED_OF_M1);
    run_until_deadline();
    fail_call(LINK_REGISTER, GRPC_UNAVAILABLE);
    expect_link_log("dial m1, register, hang up, dial m2, register, ");
    now_ms += CONNECT_TIMEOUT_MS;
    fail_call(LINK_REGISTER, GRPC_UNAVAILABLE);
    expect_link_log("hang up, ");
    run_until_deadline();
    reply_register(WORKER__OUTCOME__NOT_LEADER, "m2", 1);
    ck_assert(!strstr(buffer_text(&link_log), "dial m2"));
}

TEST(a_machine_that_cannot_connect_tries_later)
{
    open_session(3, SEED);
    link_fails = true;
    run_until_deadline();
    ck_assert(!link_is_up);
    ck_assert_uint_gt(session_deadline_ms(session), now_ms);
    ck_assert_uint_le(session_deadline_ms(session), now_ms + 2 * ROUND_FIRST_MS);
}

TEST(a_refused_worker_registers_again_later)
{
    open_session(1, SEED);
    run_until_deadline();
    reply_register(WORKER__OUTCOME__REFUSED, "", 1);
    expect_link_log("dial m1, register, hang up, ");
    ck_assert_uint_eq(session_deadline_ms(session), now_ms + ROUND_MAX_MS);
    run_until_deadline();
    expect_link_log("dial m1, register, ");
}

static void reply_removed(uint64_t term)
{
    Worker__RegisterResponse response = WORKER__REGISTER_RESPONSE__INIT;
    struct manager_reply answer = test_link_answer(LINK_REGISTER, GRPC_OK, &response.base);

    response.outcome = WORKER__OUTCOME__REFUSED;
    response.is_removed = true;
    response.term = term;
    session_on_reply(session, now_ms, &answer);
}

TEST(only_a_removal_ends_the_session)
{
    open_session(1, SEED);
    run_until_deadline();
    reply_register(WORKER__OUTCOME__REFUSED, "", 1);
    ck_assert(!session_is_removed(session));
    run_until_deadline();
    reply_removed(1);
    ck_assert(session_is_removed(session));
    session_on_lost(session, now_ms, "closed", false);
    expect_link_log("dial m1, register, hang up, dial m1, register, hang up, ");
    ck_assert_uint_eq(session_deadline_ms(session), UINT64_MAX);
}

/* ---- fencing by term */

TEST(a_leader_of_an_older_term_cannot_remove_the_worker)
{
    open_registered(5);
    reply_pull(WORKER__OUTCOME__REGISTER, 5, 0);
    reply_removed(4);
    ck_assert(!session_is_removed(session));
    ck_assert(!session_is_refused(session));
}

TEST(nothing_of_an_older_term_is_obeyed)
{
    open_registered(5);
    reply_pull(WORKER__OUTCOME__OK, 4, 9);
    ck_assert_uint_eq(applied_count, 0);
    ck_assert(!session_is_registered(session));
    expect_link_log("hang up, dial m1, register, ");
}

TEST(an_acknowledgement_of_an_older_term_is_none)
{
    open_registered(5);
    observe(1, STATE__TASK_STATE__TASK_STOPPED);
    session_report(session);
    reply_report(4);
    ck_assert(agent_has_unacked_reports(agent));
    ck_assert(!session_is_registered(session));
}

TEST(a_newer_term_is_remembered_before_it_is_obeyed)
{
    open_registered(5);
    reply_pull(WORKER__OUTCOME__OK, 6, 9);
    ck_assert_uint_eq(last_term, 6);
    ck_assert_uint_eq(applied_count, 1);
}

/* ---- lost connections */

TEST(a_lost_connection_loses_no_report)
{
    open_registered(1);
    observe(1, STATE__TASK_STATE__TASK_STOPPED);
    session_report(session);
    session_on_lost(session, now_ms, "connection reset", false);
    ck_assert(agent_has_reports(agent));
    reply_register(WORKER__OUTCOME__OK, "", 2);
    expect_link_log("report 1, hang up, dial m1, register, report 1, ");
}

TEST(a_manager_that_keeps_demanding_registration_is_abandoned)
{
    open_registered(1);
    for (unsigned i = 0; i < 3; i++) {
        reply_pull(WORKER__OUTCOME__REGISTER, 1, 0);
        reply_register(WORKER__OUTCOME__OK, "", 1);
    }
    reply_pull(WORKER__OUTCOME__REGISTER, 1, 0);
    reply_register(WORKER__OUTCOME__NOT_LEADER, "", 1); /* This manager has used up its attempts. */
    ck_assert(!link_is_up);
    ck_assert_uint_gt(session_deadline_ms(session), now_ms);
}

/* Simulator seed 5063: managers were replaced one by one while the worker stayed registered with
 * one of them, until that one was removed too. */
TEST(a_registered_worker_learns_of_new_managers)
{
    char *names[] = {"m1", "m7"};

    open_registered(1);
    reply_managers(names, 2);
    expect_link_log("pull 0, ");
    session_on_lost(session, now_ms, "connection reset", false);
    fail_call(LINK_REGISTER, GRPC_UNAVAILABLE);
    expect_link_log("hang up, dial m7, register, hang up, dial m1, register, ");
}

TEST(managers_that_went_leave_room_for_those_that_come)
{
    char name[16], *names[] = {"m1", name};

    open_registered(1);
    for (int i = 2; i < 50; i++) {
        snprintf(name, sizeof name, "m%d", i);
        reply_managers(names, 2);
    }
    buffer_clear(&link_log);
    session_on_lost(session, now_ms, "connection reset", false);
    fail_call(LINK_REGISTER, GRPC_UNAVAILABLE);
    expect_link_log("hang up, dial m49, register, hang up, dial m1, register, ");
}

/* When thousands of workers lose their leader at once, each staggers its reconnect, but only the
 * first attempt. */
TEST(where_there_are_many_each_comes_back_in_its_turn)
{
    Worker__PullResponse response = WORKER__PULL_RESPONSE__INIT;
    struct manager_reply answer;

    open_registered(1);
    response.term = 1;
    response.spread_ms = 1000;
    answer = test_link_answer(LINK_PULL, GRPC_OK, &response.base);
    session_on_reply(session, now_ms, &answer);
    session_on_lost(session, now_ms, "connection reset", false);
    expect_link_log("pull 0, hang up, ");
    ck_assert_uint_ge(session_deadline_ms(session), now_ms + ELECTION_MS);
    ck_assert_uint_lt(session_deadline_ms(session), now_ms + ELECTION_MS + 1000 / 3 + 1);
    run_until_deadline();
    ck_assert_uint_eq(link_timeout_ms, REGISTER_TIMEOUT_MS + 1000); /* It may wait in a queue. */
    fail_call(LINK_REGISTER, GRPC_UNAVAILABLE);
    ck_assert_uint_le(session_deadline_ms(session), now_ms + ROUND_EARLY_MS);
}

/* A mass reconnect would make a slow leader slower still. */
TEST(an_overdue_pull_stays_pending_through_the_reconnect_delay)
{
    Worker__RegisterResponse response = WORKER__REGISTER_RESPONSE__INIT;
    uint64_t earliest_ms = HEARTBEAT_DEFAULT_MS + PULL_MARGIN_MS + ELECTION_MS;
    struct manager_reply answer;

    open_session(3, SEED_OF_M1);
    run_until_deadline();
    response.term = 1;
    response.spread_ms = 1000;
    response.successor = "m1";
    answer = test_link_answer(LINK_REGISTER, GRPC_OK, &response.base);
    session_on_reply(session, now_ms, &answer);
    expect_link_log("dial m2, register, pull 0, ");
    ck_assert_uint_ge(link_timeout_ms, earliest_ms);
    ck_assert_uint_lt(link_timeout_ms, earliest_ms + response.spread_ms);

    now_ms += link_timeout_ms;
    fail_call(LINK_PULL, GRPC_DEADLINE_EXCEEDED);
    expect_link_log("hang up, dial m1, register, ");
    reply_register(WORKER__OUTCOME__NOT_LEADER, "m2", 1);
    expect_link_log("hang up, dial m2, register, ");
}

static void reply_pull_with_spread(uint32_t spread_ms)
{
    Worker__PullResponse response = WORKER__PULL_RESPONSE__INIT;
    struct manager_reply answer = test_link_answer(LINK_PULL, GRPC_OK, &response.base);

    response.term = 1;
    response.spread_ms = spread_ms;
    session_on_reply(session, now_ms, &answer);
}

TEST(the_keepalive_follows_the_reconnect_window)
{
    open_registered(1);
    ck_assert_uint_eq(link_extra_ms, 0);
    reply_pull_with_spread(3000);
    ck_assert_uint_eq(link_extra_ms, 3000);
    reply_pull_with_spread(0);
    ck_assert_uint_eq(link_extra_ms, 0);
}

TEST(a_report_waits_longer_in_a_large_cluster)
{
    open_registered(1);
    observe(1, STATE__TASK_STATE__TASK_RUNNING);
    session_report(session);
    ck_assert_uint_eq(link_timeout_ms, REPORT_TIMEOUT_MS);
    reply_pull_with_spread(3000);
    observe(2, STATE__TASK_STATE__TASK_RUNNING);
    reply_report(1);
    ck_assert_uint_gt(link_timeout_ms, REPORT_TIMEOUT_MS);
}

static void reply_pull_with_extra_timeout(uint32_t extra_ms)
{
    Worker__PullResponse response = WORKER__PULL_RESPONSE__INIT;
    struct manager_reply answer = test_link_answer(LINK_PULL, GRPC_OK, &response.base);

    response.term = 1;
    response.extra_timeout_ms = extra_ms;
    response.max_extra_timeout_ms = 4000;
    session_on_reply(session, now_ms, &answer);
}

TEST(an_overloaded_leader_gets_more_time_also_after_a_reconnect)
{
    open_registered(1);
    reply_pull_with_extra_timeout(3000);
    ck_assert_uint_eq(link_timeout_ms, HEARTBEAT_MS + PULL_MARGIN_MS + 3000);
    ck_assert_uint_eq(link_extra_ms, 3000);
    fail_call(LINK_PULL, GRPC_DEADLINE_EXCEEDED);
    ck_assert_uint_eq(link_timeout_ms, REGISTER_TIMEOUT_MS + 3000);
    reply_register(WORKER__OUTCOME__OK, "", 1);
    reply_pull_with_extra_timeout(0);
    ck_assert_uint_eq(link_timeout_ms, HEARTBEAT_MS + PULL_MARGIN_MS);
}

TEST(the_first_register_gets_more_time_if_it_keeps_timing_out)
{
    open_session(1, SEED);
    run_until_deadline();
    for (int i = 0; i < 3; i++) {
        ck_assert_uint_eq(link_timeout_ms, REGISTER_TIMEOUT_MS);
        fail_call(LINK_REGISTER, GRPC_DEADLINE_EXCEEDED);
        run_until_deadline();
    }
    ck_assert_uint_eq(link_timeout_ms, REGISTER_TIMEOUT_MS + MAX_EXTRA_DEFAULT_MS);
    reply_register(WORKER__OUTCOME__OK, "", 1);
    reply_pull(WORKER__OUTCOME__OK, 1, 1);
    ck_assert_uint_eq(link_timeout_ms, HEARTBEAT_MS + PULL_MARGIN_MS);
}

TEST(register_gets_more_time_if_it_keeps_timing_out)
{
    open_registered(1);
    reply_pull_with_extra_timeout(0);
    fail_call(LINK_PULL, GRPC_DEADLINE_EXCEEDED);
    for (int i = 0; i < 3; i++) {
        ck_assert_uint_eq(link_timeout_ms, REGISTER_TIMEOUT_MS);
        fail_call(LINK_REGISTER, GRPC_DEADLINE_EXCEEDED);
        run_until_deadline();
    }
    ck_assert_uint_eq(link_timeout_ms, REGISTER_TIMEOUT_MS + 4000);
}

static bool holds_lease(struct runtime *runtime, const char *task_id)
{
    (void)runtime, (void)task_id;
    return true;
}

TEST(a_lease_holder_keeps_the_short_timeouts)
{
    static const struct runtime_ops ops = {.holds_lease = holds_lease};
    static struct runtime runtime = {.ops = &ops};
    const Worker__Assignment exclusive = {.task_id = "1", .lease_ms = 10000};

    renewals = renewals_new(&runtime, NULL, NULL);
    open_registered(1);
    renewals_add(renewals, &exclusive);
    reply_pull_with_extra_timeout(3000);
    ck_assert_uint_eq(link_timeout_ms, HEARTBEAT_MS + PULL_MARGIN_MS);
    reply_pull_with_spread(3000);
    ck_assert_uint_eq(link_extra_ms, 0);
    renewals_remove(renewals, exclusive.task_id);
    reply_pull_with_spread(3000);
    ck_assert_uint_eq(link_extra_ms, 3000);
}

TEST(workers_try_the_likely_successor_and_then_the_other_managers)
{
    Worker__PullResponse response = WORKER__PULL_RESPONSE__INIT;
    struct manager_reply answer;

    open_session(3, SEED_OF_M1); /* The seed picks m1 only if there are two managers. */
    run_until_deadline();
    reply_register(WORKER__OUTCOME__OK, "", 1);
    response.term = 1;
    response.spread_ms = 1000;
    response.successor = "m1";
    answer = test_link_answer(LINK_PULL, GRPC_OK, &response.base);
    session_on_reply(session, now_ms, &answer);
    expect_link_log("dial m2, register, pull 0, pull 0, ");
    session_on_lost(session, now_ms, "connection reset", false);
    run_until_deadline();
    expect_link_log("hang up, dial m1, register, ");
    fail_call(LINK_REGISTER, GRPC_UNAVAILABLE);
    expect_link_log("hang up, dial m3, register, ");
}

/* The next leader may be lost before it has answered a Pull. */
TEST(a_newly_registered_worker_knows_the_leader_s_successor)
{
    Worker__RegisterResponse response = WORKER__REGISTER_RESPONSE__INIT;
    struct manager_reply answer;

    open_session(3, SEED_OF_M1);
    run_until_deadline();
    response.outcome = WORKER__OUTCOME__OK;
    response.term = 1;
    response.spread_ms = 1000;
    response.successor = "m1";
    answer = test_link_answer(LINK_REGISTER, GRPC_OK, &response.base);
    session_on_reply(session, now_ms, &answer);
    session_on_lost(session, now_ms, "connection reset", false);
    ck_assert_uint_ge(session_deadline_ms(session), now_ms + ELECTION_MS);
    run_until_deadline();
    expect_link_log("dial m2, register, pull 0, hang up, dial m1, register, ");
}

TEST(an_overloaded_manager_causes_a_longer_retry_delay)
{
    open_session(1, SEED);
    run_until_deadline();
    fail_call(LINK_REGISTER, GRPC_RESOURCE_EXHAUSTED);
    expect_link_log("dial m1, register, hang up, ");
    ck_assert_uint_ge(session_deadline_ms(session), now_ms + OVERLOAD_RETRY_MS / 2);
}

TEST(retries_at_an_overloaded_manager_slow_down_and_get_more_time)
{
    static const uint64_t means_ms[] = {1000, 2000, 4000, 4000, 4000};

    open_session(1, SEED);
    run_until_deadline();
    ck_assert_uint_eq(link_timeout_ms, REGISTER_TIMEOUT_MS);
    for (size_t i = 0; i < ROWS(means_ms); i++) {
        fail_call(LINK_REGISTER, GRPC_RESOURCE_EXHAUSTED);
        ck_assert_uint_ge(session_deadline_ms(session), now_ms + means_ms[i] / 2);
        ck_assert_uint_lt(session_deadline_ms(session), now_ms + means_ms[i] * 3 / 2);
        run_until_deadline();
        ck_assert_uint_eq(link_timeout_ms, OVERLOAD_TIMEOUT_MS);
    }
}

TEST(a_manager_with_a_crowd_is_tried_again_before_the_others)
{
    open_session(3, SEED);
    for (unsigned i = 0; i < 3; i++) {
        run_until_deadline();
        expect_link_log("dial m1, register, ");
        fail_call(LINK_REGISTER, GRPC_RESOURCE_EXHAUSTED);
        expect_link_log("hang up, ");
    }
    run_until_deadline();
    expect_link_log("dial m2, register, ");
}

TEST(the_seed_determines_the_first_manager_dialled)
{
    bool began[3] = {false};

    for (uint64_t seed = 0; seed < 20; seed++) {
        open_session(3, seed);
        run_until_deadline();
        began[buffer_text(&link_log)[strlen("dial m")] - '1'] = true;
        session_free(session);
        buffer_clear(&link_log);
    }
    session = NULL;
    ck_assert(began[0] && began[1] && began[2]);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
