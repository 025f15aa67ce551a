/*
 * Test rehearsal reports, from measurements to each output format: recovery, verdicts and
 * comparisons.
 */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/reply.h"
#include "server/lab/report/compare.h"
#include "server/lab/report/recovery.h"
#include "server/lab/report/report.h"
#include "server/lab/report/result.h"
#include "tests/unit/cases.h"

enum { END_MS = 10000, SAMPLES_MAX = 6 };

/* A sample of a service that should have `wanted` tasks. The first sample is at 1 ms, because 0
 * terminates a list. */
#define SAMPLE(ms, wanted, running, failing)                                                       \
    {                                                                                              \
        ms, ms, (failing) ? WATCH_PARTIAL : WATCH_ANSWERED, WATCH_NO_BALANCER, wanted, running,    \
            failing, 0, 0                                                                          \
    }
#define BALANCED(ms, how)                                                                          \
    {                                                                                              \
        ms, ms, WATCH_ANSWERED, WATCH_BALANCER_##how, 3, 3, 0, 0, 0                                \
    }

static struct scenario *scenario;
static struct timeline account;
static struct watched watched;

static void record_leader(unsigned at_ms, int leader)
{
    watched.observations =
        mem_resize(watched.observations, watched.count + 1, sizeof *watched.observations);
    watched.observations[watched.count++] = (struct lab_observation){at_ms, leader, {2}};
}

static void record_service(const struct service_observation *looks)
{
    struct watched_service *seen = &watched.services[0];

    while (seen->count < SAMPLES_MAX && looks[seen->count].at_ms > 0)
        seen->requests.tasks_failed += looks[seen->count++].failing;
    seen->observations = mem_copy(looks, SAMPLES_MAX * sizeof *looks);
    seen->requests.to_tasks = 100;
}

static void record_fault(const char *command, const char *text, int began_ms, int ended_ms)
{
    json_array_append_new(json_object_get(watched.fault_log, "faults"),
                          json_pack("{s:s, s:s, s:i, s:o*}", "verb", command, "text", text,
                                    "beganMs", began_ms, "endedMs",
                                    ended_ms ? json_integer(ended_ms) : NULL));
}

static void record_line(unsigned at_ms, enum timeline_mark mark, size_t step, const char *text)
{
    account.lines = mem_resize(account.lines, account.line_count + 1, sizeof *account.lines);
    account.lines[account.line_count++] = (struct timeline_line){
        .at_ms = at_ms, .mark = mark, .step = step, .text = mem_string(text)};
}

/* Record 100 requests per second. Those from `lost_ms` up to but excluding `found_ms` fail with the
 * given outcome. */
static void load(uint32_t took_us, unsigned lost_ms, unsigned found_ms,
                 enum load_stats_outcome fate)
{
    for (unsigned ms = 0; ms < END_MS; ms += 10)
        load_stats_add(&account.stats[0],
                       (struct load_stats_request){.due_us = ms * UINT64_C(1000),
                                                   .latency_us = took_us,
                                                   .outcome = ms >= lost_ms && ms < found_ms
                                                                  ? (uint8_t)fate
                                                                  : LOAD_STATS_FIRST_TRY});
}

static void setup(void)
{
    struct layout_options options;

    layout_options_default(&options);
    ck_assert_ptr_null(scenario_read("service web count 3\nkill leader\nkill w1\nexpect leader\n"
                                     "expect leader",
                                     &options, false, &scenario));
    watched = (struct watched){.end_ms = END_MS, .fault_log = json_pack("{s:[]}", "faults")};
    record_leader(0, 0);
}

static void teardown(void)
{
    scenario_free(scenario);
    timeline_fini(&account);
    watched_fini(&watched);
}

static void assert_contains(const char *text, const char *what)
{
    ck_assert_msg(strstr(text, what) != NULL, "%s: not in %.3000s", what, text);
}

/* ---- recovery from a fault at 2 s, with no other fault until 6 s */

static void check_recovery(enum recovery_outcome outcome, unsigned ms, const char *cause)
{
    struct disturbances found = disturbances_find(scenario, &watched, &account);
    struct recovery recovery = recovery_of(&found, 2000, 6000);

    ck_assert_int_eq(recovery.outcome, outcome);
    ck_assert_uint_eq(recovery.ms, ms);
    ck_assert_pstr_eq(recovery.cause, cause);
    disturbances_fini(&found);
}

TEST(dead_tasks_that_the_api_still_lists_have_not_recovered)
{
    const struct service_observation samples[SAMPLES_MAX] = {
        SAMPLE(1, 3, 3, 0),
        {.at_ms = 2100, .done_ms = 2100, .desired = 3, .running = 3, .dead = 1}};

    record_service(samples);
    watched.services[0].requests.to_tasks = 0;
    check_recovery(RECOVERY_UNRECOVERED, 8000, "2 of 3 tasks of web ran");
}

static const struct {
    struct service_observation looks[SAMPLES_MAX];
    enum recovery_outcome outcome;
    unsigned ms;
    const char *cause;
} shortages[] = {
    {{SAMPLE(1, 3, 3, 0)}, RECOVERY_UNDISTURBED, 4000, NULL},
    /* A task hangs, is stopped, and is replaced. */
    {{SAMPLE(1, 3, 3, 0), SAMPLE(2100, 3, 3, 1), SAMPLE(5000, 3, 2, 0), SAMPLE(7000, 3, 3, 0)},
     RECOVERY_RECOVERED,
     5000,
     "2 of 3 tasks of web answered"},
    {{SAMPLE(1, 3, 3, 0), SAMPLE(2100, 3, 3, 2)},
     RECOVERY_UNRECOVERED,
     8000,
     "1 of 3 tasks of web answered"},
    /* A request to a paused task is answered when the task resumes. */
    {{SAMPLE(1, 3, 3, 0),
      SAMPLE(2100, 3, 3, 1),
      {3300, 4000, WATCH_ANSWERED, WATCH_NO_BALANCER, 3, 3, 0, 0, 0}},
     RECOVERY_RECOVERED,
     2000,
     "2 of 3 tasks of web answered"},
    /* The service is healthy only briefly. */
    {{SAMPLE(1, 3, 3, 0), SAMPLE(2100, 3, 2, 0), SAMPLE(3000, 3, 3, 0), SAMPLE(4000, 3, 2, 0),
      SAMPLE(4500, 3, 3, 0)},
     RECOVERY_RECOVERED,
     2500,
     "2 of 3 tasks of web answered"},
    /* The disturbance belongs to the next fault. */
    {{SAMPLE(1, 3, 3, 0), SAMPLE(6100, 3, 3, 1)}, RECOVERY_UNDISTURBED, 4000, NULL},
    /* The watcher had not yet seen the service start. */
    {{SAMPLE(1, 3, 0, 0), SAMPLE(2080, 3, 3, 0)}, RECOVERY_UNDISTURBED, 4000, NULL},
    /* The service is scaled; in the second row it also loses a task meanwhile. */
    {{SAMPLE(1, 3, 3, 0), SAMPLE(3000, 5, 3, 0), SAMPLE(4000, 5, 5, 0)},
     RECOVERY_UNDISTURBED,
     4000,
     NULL},
    {{SAMPLE(1, 3, 3, 0), SAMPLE(3000, 5, 3, 1), SAMPLE(4000, 5, 5, 0)},
     RECOVERY_RECOVERED,
     2000,
     "2 of 5 tasks of web answered"},
    /* A load balancer that is not yet ready, and one that fails. */
    {{BALANCED(1, FAILS), BALANCED(3000, ANSWERS)}, RECOVERY_UNDISTURBED, 4000, NULL},
    {{BALANCED(1, ANSWERS), BALANCED(2500, FAILS), BALANCED(3000, ANSWERS)},
     RECOVERY_RECOVERED,
     1000,
     "the load balancer of web did not answer"},
};

TEST(a_service_has_recovered_when_all_its_tasks_respond, .rows = ROWS(shortages))
{
    record_service(shortages[_i].looks);
    check_recovery(shortages[_i].outcome, shortages[_i].ms, shortages[_i].cause);
}

TEST(a_service_that_speaks_no_http_is_counted)
{
    record_service((struct service_observation[SAMPLES_MAX]){
        SAMPLE(1, 3, 3, 3), SAMPLE(2500, 3, 2, 2), SAMPLE(3000, 3, 3, 3)});
    watched.services[0].requests.tasks_failed = watched.services[0].requests.to_tasks;
    check_recovery(RECOVERY_RECOVERED, 1000, "2 of 3 tasks of web ran");
}

TEST(an_election_between_two_polls_is_a_disturbance)
{
    record_leader(2100, 1);
    check_recovery(RECOVERY_RECOVERED, 100, "there was no leader");
    record_leader(3000, -1);
    check_recovery(RECOVERY_UNRECOVERED, 8000, "there was no leader");
    record_leader(3500, 2);
    check_recovery(RECOVERY_RECOVERED, 1500, "there was no leader");
}

TEST(lost_requests_are_a_disturbance)
{
    load(500, 2000, 3000, LOAD_STATS_UNSENT);
    check_recovery(RECOVERY_UNDISTURBED, 4000, NULL);
    load(500, 2000, 2700, LOAD_STATS_HUNG);
    check_recovery(RECOVERY_RECOVERED, 700, "web lost requests");
    load(500, 2000, END_MS, LOAD_STATS_ERROR);
    check_recovery(RECOVERY_UNRECOVERED, 8000, "web lost requests");
}

/* The load loses requests from 2 s on, until it is switched off. */
static const struct {
    unsigned off_ms;
    struct service_observation looks[SAMPLES_MAX];
    int fault_ended_ms; /* 0: the fault never ends. */
    enum recovery_outcome outcome;
    unsigned ms;
} switched_off[] = {
    {8000, {SAMPLE(1, 3, 3, 0)}, 8500, RECOVERY_RECOVERED, 6500},
    {3000, {SAMPLE(1, 3, 3, 0)}, 8500, RECOVERY_RECOVERED, 6500},
    {8000, {SAMPLE(1, 3, 3, 0)}, 2001, RECOVERY_RECOVERED, 6000},
    {8000, {SAMPLE(1, 3, 3, 0)}, 0, RECOVERY_UNRECOVERED, 8000},
    {3000, {SAMPLE(1, 3, 3, 0)}, 0, RECOVERY_UNRECOVERED, 8000},
    /* The watcher sees the same disturbance, and its end. */
    {8000,
     {SAMPLE(1, 3, 3, 0), SAMPLE(2100, 3, 3, 1), SAMPLE(9000, 3, 3, 0)},
     0,
     RECOVERY_RECOVERED,
     7000},
    {8000, {SAMPLE(1, 3, 3, 0), SAMPLE(2100, 3, 3, 1)}, 8500, RECOVERY_UNRECOVERED, 8000},
    /* The disturbance that the watcher saw ended long before. */
    {8000,
     {SAMPLE(1, 3, 3, 0), SAMPLE(2100, 3, 3, 1), SAMPLE(3000, 3, 3, 0)},
     0,
     RECOVERY_UNRECOVERED,
     8000},
};

TEST(to_switch_a_load_off_neither_fixes_nor_breaks, .rows = ROWS(switched_off))
{
    struct disturbances found;
    struct recovery recovery;

    load(500, 2000, END_MS, LOAD_STATS_ERROR);
    account.stats[0].count = switched_off[_i].off_ms / 10;
    account.stats[0].off_us = switched_off[_i].off_ms * UINT64_C(1000);
    record_service(switched_off[_i].looks);
    record_fault("inject", "loss web 30%", 2000, switched_off[_i].fault_ended_ms);
    found = disturbances_find(scenario, &watched, &account);
    recovery = recovery_of(&found, 2000, END_MS);
    ck_assert_int_eq(recovery.outcome, switched_off[_i].outcome);
    ck_assert_uint_eq(recovery.ms, switched_off[_i].ms);
    disturbances_fini(&found);
}

TEST(the_wait_for_the_last_requests_that_hang_is_no_recovery)
{
    load(5000 * 1000, 2000, END_MS, LOAD_STATS_HUNG);
    watched.end_ms += 5000;
    check_recovery(RECOVERY_UNRECOVERED, 13000, "web lost requests");
}

/* ---- reports */

/* Both kills happen in the same millisecond. The first check fails with the message `failure`,
 * unless that is NULL. */
static void play(const char *failure)
{
    record_line(0, TIMELINE_STEP, 0, "");
    record_line(2000, TIMELINE_STEP, 1, "");
    record_line(2000, TIMELINE_STEP, 2, "");
    record_fault("kill", "kill m1", 2000, 0);
    record_fault("kill", "kill w1", 2000, 4000);
    record_line(2001, TIMELINE_STEP, 3, "");
    record_line(5000, failure ? TIMELINE_FAILED : TIMELINE_PASSED, 3,
                failure ? failure : "m2 leads");
    record_line(5000, TIMELINE_STEP, 4, "");
    record_line(6000, TIMELINE_PASSED, 4, "m2 leads");
}

static json_t *result(const char *file, enum run_outcome end)
{
    return result_of(
        &(struct scenario_run){file, file, "cais lab run", scenario, &account, &watched, end});
}

/* Takes ownership of `first`. */
static json_t *report_of(json_t *first)
{
    json_t *report =
        report_begin(&(struct report_subject){"0.2.0", 0, 7, "cais lab run", "abc1234", false});

    report_add(report, first);
    return report;
}

static void assert_output_contains(void (*make)(const json_t *, struct buffer *),
                                   const json_t *report, const char *what)
{
    scope(buffer_fini) struct buffer text = {0};

    make(report, &text);
    assert_contains(buffer_text(&text), what);
}

static void first_text(const json_t *report, struct buffer *out)
{
    report_text(report, json_array_get(json_object_get(report, "scenarios"), 0), out);
}

TEST(every_format_names_the_world_and_gives_outages_in_its_seconds)
{
    void (*const formats[])(const json_t *, struct buffer *) = {
        first_text, report_html, report_markdown, report_junit, report_json};
    json_t *own, *aws;

    play("nobody leads");
    record_leader(2300, 1);
    own = report_of(result("a.lab", RUN_COMPLETE));
    scenario->layout->options.aws_speed = 10;
    aws = report_of(result("a.lab", RUN_COMPLETE));
    for (size_t i = 0; i < sizeof formats / sizeof *formats; i++) {
        assert_output_contains(formats[i], own, "This is about Cais");
        assert_output_contains(formats[i], aws, "This is about AWS");
        assert_output_contains(formats[i], aws, "recovered after 0.3 s (3 s on AWS)");
    }
    json_decref(own);
    json_decref(aws);
}

TEST(faults_have_their_statements_and_spans)
{
    json_t *report;

    play("nobody leads");
    record_leader(2300, 1);
    record_fault("inject", "pause w2", 5500,
                 5600); /* A fault injected from outside the scenario. */
    report = report_of(result("a.lab", RUN_COMPLETE));
    assert_output_contains(
        first_text, report,
        "kill leader (line 2): the lab recovered after 0.3 s\n"
        "kill w1 (line 3): the lab recovered after 0.3 s\n"
        "pause w2 (line 5): the lab was not disturbed in 4.5 s\n"
        "This is about Cais, which recovers faster than AWS (see --like-aws).\n"
        "to repeat it: cais lab run\n1 held, 1 did not\n  line 4, expect leader: nobody leads\n");
    assert_output_contains(report_html, report, "<title>kill leader, 2.0 s to 10.0 s</title>");
    assert_output_contains(report_html, report, "<title>kill w1, 2.0 s to 4.0 s</title>");
    assert_output_contains(report_html, report, "<title>m2, 2.3 s to 10.0 s</title>");
    assert_output_contains(report_html, report, "<line class=\"failure\" x1=\"50.00%\"");
    assert_output_contains(report_html, report, "<header class=\"failed\">");
    assert_output_contains(report_junit, report,
                           "name=\"expect leader (2)\" time=\"5.000\"></testcase>");
    assert_output_contains(report_junit, report,
                           "<failure message=\"a.lab, line 4: nobody leads\">");
    json_decref(report);
}

/* Faults start at 2 s, and a check fails at 5 s. */
static const struct {
    int lost_ms;
    bool has_faults;
    const char *verdict;
} lost_workers[] = {
    {1000, true, "busy"}, {3000, true, "failed"}, {3000, false, "busy"}, {6000, false, "failed"}};

TEST(only_an_earlier_loss_without_a_fault_excuses_a_failure, .rows = ROWS(lost_workers))
{
    json_t *report;

    play("nobody leads");
    if (!lost_workers[_i].has_faults)
        json_array_clear(json_object_get(watched.fault_log, "faults"));
    watched.lost_workers.losses =
        json_pack("[{s:s, s:i}]", "name", "w2", "atMs", lost_workers[_i].lost_ms);
    report = report_of(result("a.lab", RUN_COMPLETE));
    ck_assert_str_eq(reply_text(report, "verdict"), lost_workers[_i].verdict);
    json_decref(report);
}

static const struct {
    const char *fault, *verdict;
    size_t doubts;
} idle_faults[] = {{"dead-disk web", "inconclusive", 1},
                   {"dead-disk w1", "held", 1},
                   {"dead-disk leader", "held", 0}};

TEST(a_fault_that_touched_nothing_is_judged_by_its_target, .rows = ROWS(idle_faults))
{
    scope(text_free) char *text =
        mem_format("service web count 3; %s; expect leader", idle_faults[_i].fault);
    const struct layout_options options = scenario->layout->options;
    json_auto_t *judged = NULL;

    scenario_free(steal(scenario));
    ck_assert_pstr_eq(scenario_read(text, &options, false, &scenario), NULL);
    for (unsigned step = 0; step < 3; step++)
        record_line(1000 * step, TIMELINE_STEP, step, "");
    record_line(3000, TIMELINE_PASSED, 2, "m1 leads");
    record_fault("inject", idle_faults[_i].fault, 1500, 0);
    json_object_set_new(json_array_get(json_object_get(watched.fault_log, "faults"), 0), "touched",
                        json_pack("{s:i}", "writes", 0));
    judged = result("a.lab", RUN_COMPLETE);
    ck_assert_str_eq(reply_text(judged, "verdict"), idle_faults[_i].verdict);
    ck_assert_uint_eq(json_array_size(json_object_get(judged, "doubts")), idle_faults[_i].doubts);
}

TEST(overlapping_stalls_count_once)
{
    stalls_add(&watched.stalls, -5, 10);
    stalls_add(&watched.stalls, 20, 30);
    stalls_add(&watched.stalls, 40, 50);
    stalls_add(&watched.stalls, 25, 60);
    stalls_add(&watched.stalls, 70, 69);
    ck_assert_uint_eq(stalls_within_ms(&watched.stalls, -100, 100), 50);
    ck_assert_uint_eq(stalls_within_ms(&watched.stalls, 5, 35), 20);
}

/* The check runs from 2 s to 8 s. The requests that are due from 3 s to 3.2 s end in `outcome`. */
static const struct {
    const char *check;
    unsigned stall_from_ms, stall_ms;
    const char *verdict;
    enum load_stats_outcome outcome;
    unsigned latency_ms;
    bool is_certain;
} stalled_checks[] = {
    {"web stable within 6s", 3000, 2500, .verdict = "busy"},
    {"web stable within 6s", 3000, 1500, .verdict = "failed"},
    {"web stable within 6s", 0, 2500, .verdict = "failed"},
    {"web stable within 6s", 3000, 2500, "failed", .is_certain = true},
    {"command false", 3000, 300, .verdict = "failed"},
    {"no task restarted", 0, 2000, .verdict = "busy"},
    {"no task restarted", 0, 1000, .verdict = "failed"},
    {"web p99 under 200ms", 3000, 600, "busy", .latency_ms = 500},
    {"web p99 under 200ms", 3200, 100, "failed", .latency_ms = 500},
    {"web p99 under 200ms", 4000, 4000, "failed", .latency_ms = 500},
    {"web p99 under 10ms", 3100, 8, "busy", .latency_ms = 15},
    {"web p99 over 600ms", 3000, 4000, "failed", .latency_ms = 500},
    {"web answers 99%", 3000, 1000, "busy", LOAD_STATS_HUNG, 1000, false},
    {"web answers 99%", 3000, 400, "failed", LOAD_STATS_HUNG, 1000, false},
    {"web answers 99%", 3000, 1000, "busy", LOAD_STATS_ERROR, 1000, false},
    {"web answers 99%", 3000, 4000, "failed", LOAD_STATS_ERROR, 5, false},
};

TEST(a_stall_excuses_only_what_it_explains, .rows = ROWS(stalled_checks))
{
    scope(text_free) char *text =
        mem_format("wait until web stable; load web 100/s; expect %s\nexpect leader",
                   stalled_checks[_i].check);
    const struct layout_options options = scenario->layout->options;
    json_auto_t *alone = NULL, *with_another = NULL;

    scenario_free(steal(scenario));
    ck_assert_pstr_eq(scenario_read(text, &options, false, &scenario), NULL);
    load(1000, 3000, 3200, stalled_checks[_i].outcome);
    for (size_t i = 300; i < 320; i++)
        account.stats[0].requests[i].latency_us = stalled_checks[_i].latency_ms * 1000;
    stalls_add(&watched.stalls, stalled_checks[_i].stall_from_ms,
               stalled_checks[_i].stall_from_ms + stalled_checks[_i].stall_ms);
    record_line(2000, TIMELINE_STEP, 2, "");
    record_line(8000, TIMELINE_FAILED, 2, "no");
    timeline_attach(&account,
                    (struct timeline_evidence){stalled_checks[_i].is_certain, {0, 8000000}});
    alone = result("a.lab", RUN_COMPLETE);
    ck_assert_str_eq(reply_text(alone, "verdict"), stalled_checks[_i].verdict);

    record_line(8000, TIMELINE_STEP, 3, "");
    record_line(8001, TIMELINE_FAILED, 3, "no");
    with_another = result("a.lab", RUN_COMPLETE);
    ck_assert_str_eq(reply_text(with_another, "verdict"), "failed");
}

TEST(an_order_to_every_node_is_one_fault)
{
    struct layout_options options;
    json_t *report;

    layout_options_default(&options);
    scenario_free(steal(scenario));
    ck_assert_ptr_null(
        scenario_read("kill every manager\nkill w1\nexpect leader", &options, false, &scenario));
    record_line(2000, TIMELINE_STEP, 0, "");
    record_fault("kill", "kill m1", 2000, 3000);
    record_fault("kill", "kill m2", 2050, 4000);
    record_fault("kill", "kill m3", 2100, 3500);
    record_line(2100, TIMELINE_STEP, 1, "");
    record_fault("kill", "kill w1", 2100, 0);
    record_line(2101, TIMELINE_STEP, 2, "");
    record_line(5000, TIMELINE_PASSED, 2, "m2 leads");
    report = report_of(result("a.lab", RUN_COMPLETE));
    ck_assert_uint_eq(json_array_size(json_object_get(
                          json_array_get(json_object_get(report, "scenarios"), 0), "faults")),
                      2);
    assert_output_contains(report_html, report,
                           "<title>kill every manager, 2.0 s to 4.0 s</title>");
    assert_output_contains(first_text, report, "kill w1 (line 2)");
    json_decref(report);
}

TEST(the_failing_tasks_are_those_of_the_longest_span)
{
    const struct service_observation samples[SAMPLES_MAX] = {
        SAMPLE(1, 3, 3, 2), SAMPLE(500, 3, 3, 0), SAMPLE(2000, 3, 3, 1), SAMPLE(5000, 3, 3, 0)};
    json_auto_t *report = NULL;

    play(NULL);
    record_service(samples);
    report = report_of(result("a.lab", RUN_COMPLETE));
    assert_output_contains(first_text, report, "for up to 3.0 s: 1 of its 3 tasks did not");
}

TEST(a_service_whose_tasks_hang_is_reported_as_partly_responding)
{
    json_t *report;

    play(NULL);
    record_service(shortages[1].looks);
    report = report_of(result("a.lab", RUN_COMPLETE));
    assert_output_contains(first_text, report,
                           "web answered in part for up to 2.9 s: 1 of its 3 tasks did not\n"
                           "  its tasks answered 99 of 100 requests for /\n");
    json_decref(report);
}

TEST(load_is_reported_and_charted)
{
    json_t *report;

    play(NULL);
    record_service(shortages[0].looks);
    load(3000, 2000, 2030, LOAD_STATS_HUNG);
    report = report_of(result("a.lab", RUN_COMPLETE));
    assert_output_contains(first_text, report, "web answered the watch, but not all of its load\n");
    assert_output_contains(report_markdown, report, "`web`: 1000 requests, 997 answered at once");
    assert_output_contains(report_html, report, "<title>3 not answered, 2.0 s to 2.1 s</title>");
    assert_output_contains(report_html, report, "requests, up to 100 per second");
    assert_output_contains(report_json, report, "\"p99Us\": 3000");
    json_decref(report);
}

TEST(operations_are_plotted_and_their_errors_are_a_disturbance)
{
    static const struct {
        unsigned at_ms;
        const char *line;
    } lines[] = {
        {1000, "{\"type\":\"invoke\",\"f\":\"<b>\"}"},
        {1010, "{\"type\":\"fail\",\"f\":\"<b>\"}"},
        {2500, "{\"type\":\"invoke\",\"f\":\"<b>\"}"},
        {2950, "{\"type\":\"info\",\"f\":\"<b>\",\"error\":\"<i>\\n\"}"},
        {4000, "{\"type\":\"invoke\",\"f\":\"<b>\",\"time\":1000000}"},
        {4100, "{\"type\":\"ok\",\"f\":\"<b>\",\"time\":4000000}"},
    };
    json_auto_t *report = NULL;

    for (size_t i = 0; i < ROWS(lines); i++)
        ck_assert(op_history_add_line(&account.operations[0], text_bytes(lines[i].line),
                                      lines[i].at_ms * UINT64_C(1000)));
    play(NULL);
    record_service(shortages[0].looks);
    check_recovery(RECOVERY_RECOVERED, 1000, "operations on web failed or hung");
    report = report_of(result("a.lab", RUN_COMPLETE));
    assert_output_contains(first_text, report,
                           "web: 3 operations, 1 ok, 1 fail, 1 info; the first error: <i>?\n");
    assert_output_contains(report_markdown, report, "`3 operations, 1 ok");
    assert_output_contains(report_html, report, "latency of &lt;b&gt;: 1 ok, 1 fail, 1 info");
    assert_output_contains(report_html, report, "<title>info at 2.50 s, after 450 ms</title>");
    assert_output_contains(report_html, report, "<circle class=\"ok\" cx=\"40.00%\"");
    assert_output_contains(report_html, report, "<rect class=\"shade\" x=\"20.00%\"");
    assert_output_contains(report_json, report, "\"p99Us\": 3000");
}

TEST(uncounted_requests_are_reported)
{
    json_t *report;

    play(NULL);
    load(3000, 0, 0, LOAD_STATS_HUNG);
    account.stats[0].dropped = 7;
    report = report_of(result("a.lab", RUN_COMPLETE));
    assert_output_contains(
        first_text, report,
        "the last 7 requests of the load on web are omitted from all statistics");
    json_decref(report);
}

TEST(texts_are_no_markup)
{
    json_t *report;

    play("</table>\033\xff\"");
    report = report_of(result("<a&b>``\n# x.lab", RUN_COMPLETE));
    assert_output_contains(report_html, report,
                           "NO: &lt;/table&gt;\xef\xbf\xbd\xef\xbf\xbd&quot;</td>");
    assert_output_contains(report_html, report, "</span> &lt;a&amp;b&gt;");
    assert_output_contains(report_junit, report, "classname=\"&lt;a&amp;b&gt;");
    assert_output_contains(report_markdown, report, "* ❌ ``` <a&b>`` # x.lab ```: 1 held");
    json_decref(report);
}

TEST(only_what_was_checked_to_the_end_has_held)
{
    json_t *report;

    record_line(0, TIMELINE_STEP, 0, "");
    report = report_of(result("idle.lab", RUN_COMPLETE));
    ck_assert_str_eq(reply_text(report, "verdict"), "unchecked");
    record_line(10, TIMELINE_STEP, 3, "");
    record_line(20, TIMELINE_FAILED, 3, "nobody leads");
    report_add(report, result("cut.lab", RUN_INTERRUPTED));
    ck_assert_str_eq(reply_text(report, "verdict"), "interrupted");
    report_add(report, result("hang.lab", RUN_COMPLETE));
    timeline_fini(&account);
    watched_fini(&watched);
    report_add(report, result("runc.lab", RUN_NO_LAB));
    report_add(report, result("late.lab", RUN_INTERRUPTED));
    ck_assert_str_eq(reply_text(report, "verdict"), "failed");
    ck_assert_str_eq(reply_text(report, "summary"),
                     "5 scenarios: 0 held, 2 did not (hang.lab, line 4; runc.lab, its lab did not "
                     "start), 1 expected nothing, 1 interrupted, 1 not run");
    assert_output_contains(report_junit, report, "tests=\"15\" failures=\"1\" errors=\"3\"");
    assert_output_contains(report_html, report, "(not run)");
    json_decref(report);
}

TEST(the_report_of_an_ended_lab_has_no_faults)
{
    json_t *report;

    play("the lab has ended");
    json_decref(steal(watched.fault_log));
    report = report_of(result("a.lab", RUN_COMPLETE));
    assert_output_contains(report_html, report, "no recovery was measured");
    json_decref(report);
}

/* ---- comparisons */

struct run {
    const char *failure;
    unsigned elected_ms; /* When the new leader was elected; 0: never. */
    uint32_t took_us;
    unsigned lost_until_ms;
};

static json_t *result_after(struct run run)
{
    teardown();
    setup();
    play(run.failure);
    record_leader(2001, -1);
    if (run.elected_ms)
        record_leader(run.elected_ms, 1);
    load(run.took_us, 0, run.lost_until_ms, LOAD_STATS_HUNG);
    return result("a.lab", RUN_COMPLETE);
}

static const struct {
    struct run then, now;
    const char *expected;
} comparisons[] = {
    {{NULL, 2300, 1000, 0}, {NULL, 2700, 2500, 0}, "1970-01-01 00:00 UTC: nothing has changed\n"},
    {{NULL, 8000, 90000, 0}, {NULL, 9000, 99000, 0}, "nothing has changed"},
    {{"no", 2300, 1000, 0}, {"no", 2300, 1000, 0}, "nothing has changed"},
    {{NULL, 2300, 1000, 0},
     {"no", 2300, 1000, 0},
     ":\n  expect leader: newly fails, in line 4\nto"},
    {{"no", 2300, 1000, 0}, {NULL, 2300, 1000, 0}, "expect leader: holds again"},
    {{NULL, 2300, 1000, 0},
     {NULL, 4000, 1000, 0},
     "kill w1: recovered after 2.0 s; previously it took 0.3"},
    {{NULL, 2300, 1000, 0},
     {NULL, 0, 1000, 0},
     "kill w1: did not recover in 8.0 s; previously it took"},
    {{NULL, 0, 1000, 0}, {NULL, 2300, 1000, 0}, "after 0.3 s; previously it did not recover"},
    {{NULL, 2300, 12000, 0}, {NULL, 2300, 38000, 0}, "web: p99 is 38 ms; previously 12 ms"},
    {{NULL, 2300, 1000, 0},
     {NULL, 2300, 1000, 100},
     "web: lost 1.00% of its requests; previously 0.00%"},
};

/* Takes ownership of `earlier` and `now`. */
static void check_comparison(json_t *earlier, json_t *now, const char *expected)
{
    json_t *report = report_of(now);

    ck_assert_ptr_null(compare_problem(earlier));
    compare_begin(report, earlier);
    compare_result(now, earlier);
    assert_output_contains(first_text, report, expected);
    json_decref(report);
    json_decref(earlier);
}

TEST(a_comparison_reports_only_significant_differences, .rows = ROWS(comparisons))
{
    json_t *earlier = report_of(result_after(comparisons[_i].then));

    check_comparison(earlier, result_after(comparisons[_i].now), comparisons[_i].expected);
}

TEST(an_earlier_report_may_be_anything)
{
    static const char odd[] =
        "{\"format\": 1, \"began\": \"5\", \"seed\": 7, \"scenarios\": [3, {\"file\": \"./a.lab\", "
        "\"isWhole\": true, \"statements\": {}, \"faults\": [{\"name\": \"kill w1\"}], "
        "\"services\": [{\"name\": \"web\", \"load\": {\"requests\": 0, \"p99Us\": -1}}]}]}";
    json_t *later = json_pack("{s:i}", "format", REPORT_FORMAT + 1);

    check_comparison(
        json_loads(odd, 0, NULL), result_after((struct run){"no", 2300, 1000, 0}),
        "which had a different seed:\n  expect leader: is new, and fails, in line 4\nto");
    assert_contains(compare_problem(later), "later version");
    assert_contains(compare_problem(NULL), "not a report");
    json_decref(later);
}

SUITE(.set_up = setup, .tear_down = teardown);
