/*
 * Test how `cais lab check-zones` judges a service from its requests and from `cais doctor`'s
 * findings, and how reports show the result.
 */
#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/reply.h"
#include "server/lab/check_zones/zone_verdict.h"
#include "server/lab/report/report.h"
#include "tests/unit/cases.h"

#define FINDING(zone, affected, cause)                                                             \
    "{\"subject\":\"zone " zone "\",\"affected\":\"" affected "\",\"cause\":\"" cause "\"}"
#define NAT      FINDING("a", "service web", "one NAT gateway")
#define DATABASE FINDING("a", "DB instance db", "single-AZ")

enum { CUT_MS = 2000, END_MS = 32000, INTERVAL_MS = 50, LIMIT_MS = 20000 };

/* Times count from the cut. Every `nth` request of [from_ms, until_ms) has the outcome. With
 * LOAD_STATS_FIRST_TRY it is answered, but only at until_ms. */
struct trouble {
    unsigned from_ms, until_ms, nth;
    enum load_stats_outcome outcome;
};

static const struct {
    const char *why;
    struct trouble troubles[2];
    const char *findings, *shortfall;
    unsigned aws_speed;
    const char *result, *outage, *cause;
} cases[] = {
    {"nothing happens", .result = "survived", .outage = "0 s"},
    {"a third fails for a while",
     {{0, 12000, 3, LOAD_STATS_HUNG}},
     .result = "survived",
     .outage = "12 s"},
    {"AWS's seconds",
     {{0, 12000, 1, LOAD_STATS_ERROR}},
     .aws_speed = 10,
     .result = "survived",
     .outage = "120 s"},
    {"the time between two outages is none",
     {{0, 2000, 1, LOAD_STATS_ERROR}, {10000, 11000, 1, LOAD_STATS_ERROR}},
     .result = "survived",
     .outage = "3.0 s"},
    {"a stall that loses nothing",
     {{0, 4000, 1, LOAD_STATS_FIRST_TRY}},
     .result = "survived",
     .outage = "4.0 s"},
    {"slow to the end",
     {{0, END_MS, 1, LOAD_STATS_FIRST_TRY}},
     .result = "failed",
     .outage = "over 32 s",
     .cause = "its requests were slow or lost for more than 20 s"},
    {"one slow request at the end",
     {{28000, 30000, 560, LOAD_STATS_FIRST_TRY}},
     .result = "survived",
     .outage = "over 2.0 s"},
    {"one request after the limit",
     {{21000, 21050, 1, LOAD_STATS_ERROR}},
     .result = "failed",
     .outage = "0.1 s",
     .cause = "it lost requests more than 20 s after the cut"},
    {"hangs to the end",
     {{0, END_MS, 1, LOAD_STATS_HUNG}},
     .result = "failed",
     .outage = "over 30 s",
     .cause = "100 of the last 100 requests hung; a client without timeouts"},
    {"errors to the end",
     {{0, END_MS, 2, LOAD_STATS_ERROR}},
     .result = "failed",
     .outage = "over 30 s",
     .cause = "50 of the last 100 requests failed"},
    {"a lost database explains it",
     {{0, END_MS, 1, LOAD_STATS_HUNG}},
     DATABASE,
     .result = "failed",
     .outage = "over 30 s",
     .cause = "hung; it may need DB instance db: single-AZ"},
    {"a lost database that it does not use", .findings = DATABASE, .result = "survived",
     .outage = "0 s"},
    {"a weakness that the load misses", .findings = NAT, .result = "failed", .outage = "0 s",
     .cause = "one NAT gateway"},
    {"a weakness in another zone", .findings = FINDING("b", "service web", "one NAT gateway"),
     .result = "survived", .outage = "0 s"},
    {"tasks that are not replaced", .shortfall = "2 of 3", .result = "failed", .outage = "0 s",
     .cause = "2 of 3"},
};

static struct zone_evidence measure(const struct trouble troubles[2])
{
    struct zone_evidence evidence = {.cut = {CUT_MS * 1000, END_MS * 1000}};

    for (unsigned ms = 0; ms < END_MS; ms += INTERVAL_MS) {
        struct load_stats_request request = {.due_us = ms * UINT64_C(1000), .latency_us = 1000};

        for (const struct trouble *trouble = troubles; trouble < troubles + 2; trouble++) {
            if (ms < CUT_MS + trouble->from_ms || ms >= CUT_MS + trouble->until_ms ||
                (ms - CUT_MS) / INTERVAL_MS % trouble->nth != 0)
                continue;
            request.outcome = (uint8_t)trouble->outcome;
            request.latency_us = (CUT_MS + trouble->until_ms - ms) * 1000;
        }
        load_stats_add(&evidence.stats, request);
    }
    return evidence;
}

/* The caller frees the result. */
static json_t *judge(const char *findings, unsigned aws_speed, const struct zone_evidence *evidence,
                     struct timeline_evidence *out_basis)
{
    scope(text_free) char *list = mem_format("[%s]", findings ? findings : "");
    json_auto_t *parsed = json_loads(list, 0, NULL);

    return zone_verdict(&(struct zone_trial){"a", parsed, aws_speed, LIMIT_MS}, "service web",
                        evidence, out_basis);
}

TEST(a_service_is_judged, .rows = ROWS(cases))
{
    struct zone_evidence evidence = measure(cases[_i].troubles);
    struct timeline_evidence basis;
    json_auto_t *row = NULL;
    const char *cause;

    evidence.shortfall = mem_string(cases[_i].shortfall);
    row = judge(cases[_i].findings, cases[_i].aws_speed, &evidence, &basis);
    cause = reply_text(row, "cause");
    ck_assert_str_eq(reply_text(row, "service"), "web");
    ck_assert_str_eq(reply_text(row, "result"), cases[_i].result);
    ck_assert_str_eq(reply_text(row, "outage"), cases[_i].outage);
    ck_assert_msg(cases[_i].cause ? cause && strstr(cause, cases[_i].cause) : !cause, "%s: %s",
                  cases[_i].why, cause);
    /* A busy machine may explain lost requests, and nothing else. */
    ck_assert_int_eq(basis.is_certain, cases[_i].shortfall || text_equals(cases[_i].findings, NAT));
    zone_evidence_fini(&evidence);
}

TEST(nothing_survives_without_evidence)
{
    struct zone_evidence silent = {.cut = {CUT_MS * 1000, END_MS * 1000}};
    struct zone_evidence brief = measure((struct trouble[2]){0}), blocked = brief;
    const struct zone_evidence *all[] = {NULL, &silent, &brief, &blocked};
    struct timeline_evidence basis;

    brief.cut.until_us = brief.cut.from_us + 1000;
    blocked.obstacle = "it failed before the cut";
    for (int i = 0; i < ROWS(all); i++) {
        json_auto_t *row = judge(NULL, 0, all[i], &basis), *weak = judge(NAT, 0, all[i], &basis);

        ck_assert_str_eq(reply_text(row, "result"), "untested");
        ck_assert_str_eq(reply_text(weak, "result"), "failed");
        ck_assert_str_eq(reply_text(weak, "outage"), "-");
        ck_assert(!all[i] == !strstr(reply_text(weak, "cause"), "; not measured: "));
    }
    zone_evidence_fini(&brief);
}

TEST(a_failure_on_a_busy_machine_does_not_blame_the_service)
{
    json_auto_t *rows = json_pack("[{s:s, s:s}, {s:s}]", "result", "failed", "cause",
                                  "3 requests hung", "result", "survived");

    zone_rows_excuse(rows);
    ck_assert_str_eq(reply_text(json_array_get(rows, 0), "result"), "untested");
    ck_assert_str_eq(reply_text(json_array_get(rows, 0), "cause"),
                     "this machine was too busy, and 3 requests hung");
    ck_assert_str_eq(reply_text(json_array_get(rows, 1), "result"), "survived");
}

TEST(a_cause_stays_text_in_reports)
{
    json_auto_t *report =
        report_begin(&(struct report_subject){.version = "1", .command = "check-zones"});
    scope(buffer_fini) struct buffer markdown = {0};
    scope(buffer_fini) struct buffer html = {0};
    struct timeline_evidence basis;
    json_t *row = judge(FINDING("a", "service web", "a || <b>"), 0, NULL, &basis);

    json_object_set_new(
        report, "zoneCheck",
        json_pack("{s:s, s:[o], s:[s]}", "world", "Cais.", "rows", row, "notTested", "/<i>@ann"));
    report_markdown(report, &markdown);
    report_html(report, &html);
    ck_assert(strstr(buffer_text(&markdown), "| `web` | `failed` | `-` | `a \\|\\| <b>` |\n"));
    ck_assert(strstr(buffer_text(&markdown), "* `/<i>@ann`\n"));
    ck_assert(strstr(buffer_text(&html), "<td>a || &lt;b&gt;</td>"));
    ck_assert(strstr(buffer_text(&html), "<li>/&lt;i&gt;@ann</li>"));
}
