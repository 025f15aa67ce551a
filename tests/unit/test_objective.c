/*
 * Tests request statistics and how a scenario's expectations evaluate them.
 */
#include <check.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/lab/load/writes.h"
#include "server/lab/rehearsal/scenario.h"
#include "tests/unit/cases.h"

/* Build one request per letter, 100 ms apart: . answered in 1 ms, s in 300 ms, r by another task, h
 * hung, e error, u unsent, l answered in 1 ms but sent 300 ms late. */
static struct load_stats tally_of(const char *letters)
{
    static const char known[] = ".srheul";
    static const struct load_stats_request requests[] = {
        {0, 1000, 0, LOAD_STATS_FIRST_TRY, 0},     {0, 300000, 0, LOAD_STATS_FIRST_TRY, 0},
        {0, 2000, 0, LOAD_STATS_RETRIED, 0},       {0, 1000000, 0, LOAD_STATS_HUNG, 0},
        {0, 1000, 0, LOAD_STATS_ERROR, 0},         {0, 0, 0, LOAD_STATS_UNSENT, 0},
        {0, 301000, 300, LOAD_STATS_FIRST_TRY, 0},
    };
    struct load_stats tally = {0};

    for (size_t i = 0; letters[i]; i++) {
        struct load_stats_request request = requests[strchr(known, letters[i]) - known];

        request.due_us = i * 100000;
        load_stats_add(&tally, request);
    }
    return tally;
}

static const struct {
    const char *letters, *expected;
    bool is_met;
    const char *found; /* Expected prefix. */
} rows[] = {
    {".r..", "answers 100%", true, "100% answered: 4 requests, 3 answered at once, 1 by another"},
    {"..h", "answers 66.67%", false, "66.67% answered"},
    {"..e", "answers at least 66.66%", true, "66.67% answered"},
    {"...s", "answers 75% under 200ms", true, "75% answered in time"},
    {"...l", "answers 76% under 200ms", false, "75% answered in time"},
    {"", "answers 0%", false, "no request was sent"},
    {"", "lost at most 100%", false, "no request was sent"},
    {"", "gap under 1s", false, "no request was sent"},
    {"...h", "lost at most 25%", true, "25% lost"},
    {"...u", "lost at most 0", false, "25% lost"},
    {"...u", "lost at least 1", false, "0% lost"},
    {"..eh", "lost at least 50%", true, "50% lost"},
    {"...s", "p75 under 2ms", true, "p75 is 1.0 ms"},
    {"...s", "p75.1 under 2ms", false, "p75.1 is 300 ms"},
    {"..h", "p99 under 5s", false, "p99 is an unanswered request"},
    {"ss.", "p50 over 80ms", true, "p50 is 300 ms"},
    {"hh.", "p50 over 80ms", false, "p50 is 1.0 ms"},
    {"hhh", "p50 over 80ms", false, "p50 is an unanswered request"},
    {"lll", "p50 over 80ms", false, "p50 is 1.0 ms"},
    {"....", "gap under 2ms", true, "1.0 ms"},
    {".eee.", "longest gap over 300ms", true, "301 ms"},
    {".hh", "gap under 1s", false, "1.1 s"},
    {"lll", "gap over 100ms", false, "1.0 ms"},
    {".uuu.", "gap over 100ms", false, "1.0 ms"},
    {"eee", "gap under 1s", false, "no request was answered"},
};

TEST(doubtful_requests_count_against_an_expectation, .rows = ROWS(rows))
{
    scope(text_free) char *text = mem_format("load web 1/s; expect web %s", rows[_i].expected);
    scope(scenario_free) struct scenario *scenario = NULL;
    scope(buffer_fini) struct buffer found = {0};
    struct load_stats tally = tally_of(rows[_i].letters);
    struct layout_options options;

    layout_options_default(&options);
    ck_assert_pstr_eq(scenario_read(text, &options, false, &scenario), NULL);
    ck_assert_int_eq(
        objective_is_met(&scenario->steps[1].objective, &tally, LOAD_STATS_ALL, &found),
        rows[_i].is_met);
    ck_assert_msg(strncmp(buffer_text(&found), rows[_i].found, strlen(rows[_i].found)) == 0, "%s",
                  buffer_text(&found));
    load_stats_fini(&tally);
}

TEST(a_span_has_the_requests_that_were_due_in_it)
{
    struct load_stats tally = tally_of("e.rlhhe.");
    const struct load_stats_summary sum =
        load_stats_summary(&tally, (struct load_stats_span){100000, 700000});
    scope(text_free) char *text = load_stats_format(&sum);

    ck_assert_str_eq(text, "6 requests, 2 answered at once, 1 by another task, 3 not (1 with an "
                           "error status, 2 hung); p99 301 ms; longest gap 301 ms; the load "
                           "generator fell behind and sent 1 up to 300 ms late");
    load_stats_fini(&tally);
}

TEST(only_acknowledged_writes_can_be_missing)
{
    static const char keys[] = "\n400007\n\n1000\n7\n\n300007";
    struct load_stats tally = tally_of("..h..");
    struct writes_check check = writes_check(&tally, 7, (struct bytes){keys, sizeof keys - 1});

    ck_assert_uint_eq(check.acknowledged, 4);
    ck_assert_uint_eq(check.missing, 2);
    ck_assert_uint_eq(check.first_us, 100000);
    ck_assert_uint_eq(check.last_us, 300000);
    load_stats_fini(&tally);
}
