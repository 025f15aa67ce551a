/* Tests metric math: how expressions evaluate, and which are refused. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/problem.h"
#include "server/api/cloudwatch/query.h"
#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "tests/unit/cases.h"

enum { POINTS = 4, QUERIES = 4, BEGIN_S = 6000 };

#define GAP (-999)

/* m1 and m2, one point per minute. */
static const double given[2][POINTS] = {{1, 2, GAP, 4}, {10, 0, 30, -40}};

static Cloudwatch__MetricDataQuery queries[QUERIES], *all[QUERIES];
static Cloudwatch__MetricStat stats[QUERIES];
static Cloudwatch__Metric metric = CLOUDWATCH__METRIC__INIT;
static struct metric_sets sets[QUERIES];

static void make_metric(size_t index, const char *id)
{
    cloudwatch__metric_stat__init(&stats[index]);
    metric.namespace_ = "a";
    metric.metric_name = "b";
    stats[index].metric = &metric;
    stats[index].has_period = true;
    stats[index].period = 60;
    stats[index].stat = "Sum";
    queries[index].id = (char *)(uintptr_t)id;
    queries[index].metric_stat = &stats[index];
    queries[index].has_return_data = true;
    for (unsigned i = 0; i < POINTS; i++)
        if (given[index][i] != GAP)
            metric_sets_add_value(&sets[index], BEGIN_S + 60 * i, given[index][i], 1);
}

static void set_up(void)
{
    for (size_t i = 0; i < QUERIES; i++) {
        cloudwatch__metric_data_query__init(&queries[i]);
        all[i] = &queries[i];
    }
    make_metric(0, "m1");
    make_metric(1, "m2");
    queries[2].id = "e1";
    queries[2].expression = "m1 * 2";
    queries[2].has_return_data = true;
    queries[3].id = "e2";
}

static void tear_down(void)
{
    for (size_t i = 0; i < QUERIES; i++)
        metric_sets_fini(&sets[i]);
}

/* Format the points as "1 2 - 4", with bars between series. */
static void print(const struct math_value *value, char *out, size_t capacity)
{
    size_t at = 0;

    *out = '\0';
    for (size_t i = 0; i < value->count; i++) {
        const struct math_series *series = &value->items[i];
        size_t next = 0;

        for (unsigned n = 0; n < POINTS; n++) {
            const struct metric_point *point =
                math_point(series, (BEGIN_S + 60 * (uint64_t)n) * 1000, &next);

            at += (size_t)snprintf(out + at, capacity - at, point ? "%s%g" : "%s-",
                                   n > 0   ? " "
                                   : i > 0 ? " | "
                                           : "",
                                   point ? point->value : 0);
        }
    }
}

static const struct {
    const char *expression, *points;
} good[] = {
    {"m1", "1 2 - 4"},
    {"m1 + m2", "11 2 30 -36"},
    {"100 * m1 / m2", "10 - 0 -10"},
    {"m2 - m1 * 2 ^ 2", "6 -8 30 -56"},
    {"m2 / m1", "10 0 - -10"},
    {"m1 * m2", "10 0 0 -160"},
    {"m1 < m2", "1 0 1 0"},
    {"m1 + e1", "3 6 - 12"},
    {"[m1, e1] + m2", "11 2 30 -36 | 12 4 30 -32"},
    {"IF(m2 > 0, m1)", "1 - 0 -"},
    {"IF(m2 < 0, 7, m1)", "1 2 - 7"},
    {"-m1 ^ 2", "-1 -4 - -16"},
    {"(m1 + 1) * 2", "4 6 - 10"},
    {"e1 + 1", "3 5 - 9"},
    {"m1 > 1 AND m2 >= 0", "0 1 0 0"},
    {"m1 == 1 || m1 == 4", "1 0 - 1"},
    {"FILL(m1, 0)", "1 2 0 4"},
    {"FILL(m1, REPEAT)", "1 2 2 4"},
    {"FILL(m1, LINEAR)", "1 2 3 4"},
    {"IF(m1 > 1, m2)", "- 0 - -40"},
    {"IF(m2 < 5, 0, m2)", "10 0 30 0"},
    {"SUM([m1, m2])", "11 2 30 -36"},
    {"AVG(METRICS())", "5.5 1 15 -18"},
    {"SUM(METRICS(\"m2\"))", "10 0 30 -40"},
    {"MAX([m1, m2])", "10 2 30 4"},
    {"m1 - AVG(m2)", "1 2 - 4"},
    {"m1 / SUM(m1) * 7", "1 2 - 4"},
    {"RATE(m1) * 60", "- 1 - 1"},
    {"DIFF(m2)", "- -10 30 -70"},
    {"RUNNING_SUM(m2)", "10 10 40 0"},
    {"ABS(m2) / PERIOD(m2) * 60", "10 0 30 40"},
    {"METRICS() * METRIC_COUNT(METRICS())", "2 4 - 8 | 20 0 60 -80"},
    {"TIME_SERIES(CEIL(1.2) + FLOOR(1.9))", "3 3 3 3"},
    {"FIRST([m2, m1])", "10 0 30 -40"},
};

TEST(expressions_evaluate_as_cloudwatch_documents, .rows = ROWS(good))
{
    struct math_value values[QUERIES] = {0};
    struct check check = {0};
    char points[200];
    char *why;

    queries[3].expression = (char *)(uintptr_t)good[_i].expression;
    check_metric_queries(&check, "M", (struct metric_queries){all, QUERIES});
    ck_assert_msg(!check.problem, "%s: %s", good[_i].expression,
                  check.problem ? check.problem->text : "");
    why = metric_queries_evaluate((struct metric_queries){all, QUERIES}, sets, BEGIN_S * 1000,
                                  (BEGIN_S + 60 * POINTS) * 1000, values);
    ck_assert_msg(!why, "%s: %s", good[_i].expression, why ? why : "");
    print(&values[3], points, sizeof points);
    ck_assert_str_eq(points, good[_i].points);
    for (size_t i = 0; i < QUERIES; i++)
        math_value_fini(&values[i]);
}

static const struct {
    const char *expression, *why;
} bad[] = {
    {"", "a value is missing"},
    {"m1 +", "a value is missing"},
    {"m1 m2", "is unexpected"},
    {"(m1", ") is missing"},
    {"m3", "m3 is not the id of a query"},
    {"e2 + 1", "e2 refers to itself"},
    {"SEARCH('{AWS/ECS} CPU', 'Sum', 300)", "SEARCH is not supported by Cais"},
    {"ANOMALY_DETECTION_BAND(m1, 2)", "ANOMALY_DETECTION_BAND is not supported by Cais"},
    {"SELECT AVG(CPU) FROM x", "SELECT is not supported by Cais"},
    {"1 + 1", "evaluates to a number"},
    {"SUM(m1)", "evaluates to a number"},
    {"[m1] + [m2]", "two arrays"},
    {"IF(m1)", "too few or too many"},
    {"FILL(m1, m2)", "FILL takes"},
    {"METRICS(m1)", "a quoted string is missing"},
};

TEST(others_are_refused_with_a_reason, .rows = ROWS(bad))
{
    struct check check = {0};

    queries[3].expression = (char *)(uintptr_t)bad[_i].expression;
    check_metric_queries(&check, "M", (struct metric_queries){all, QUERIES});
    ck_assert_msg(check.problem && strstr(check.problem->text, bad[_i].why), "%s: %s",
                  bad[_i].expression, check.problem ? check.problem->text : "taken");
    problem_free(check.problem);
}

/* Neither may exhaust the stack or memory. */
TEST(deep_and_greedy_expressions_are_refused)
{
    scope(text_free) char *deep = mem_zeroed(1, 2001);
    struct math_value values[QUERIES] = {0};
    struct check check = {0};
    char *why;

    memset(deep, '(', 2000);
    queries[3].expression = deep;
    check_metric_queries(&check, "M", (struct metric_queries){all, QUERIES});
    ck_assert_ptr_nonnull(check.problem);
    ck_assert_ptr_nonnull(strstr(check.problem->text, "nested too deeply"));
    problem_free(check.problem);
    queries[3].expression = "TIME_SERIES(1)";
    why = metric_queries_evaluate((struct metric_queries){all, QUERIES}, sets, 0, UINT64_MAX / 4,
                                  values);
    ck_assert(why && strstr(why, "too many points"));
    free(why);
    for (size_t i = 0; i < QUERIES; i++)
        math_value_fini(&values[i]);
}

/* Replace each # with `id`. The caller frees the result. */
static char *with_id(const char *expression, const char *id)
{
    scope(buffer_fini) struct buffer text = {0};

    for (; *expression; expression++)
        buffer_append(&text, *expression == '#' ? id : expression,
                      *expression == '#' ? strlen(id) : 1);
    return mem_string(buffer_text(&text));
}

/* e0 is `first`; each further expression is `next`, with # replaced by the previous id. */
static const struct {
    const char *first, *next;
    size_t count;
    uint64_t days;
    const char *why; /* NULL if evaluation succeeds. */
} chains[] = {
    {"FILL(m1, 0)", "[#, #]", 15, 1, "too many points"},
    {"m1", "[#, #]", 40, 0, "at most 500 series"},
    {"FILL(m1, 0)", "[#, #]", 9, 30, "too many points"},
    {"FILL(m1, 0)", "# + 1", 40, 30, "too many points"},
    {"FILL(m1, 0)", "# + # - # + # - #", 5, 30, NULL},
};

TEST(the_points_that_expressions_hold_at_one_time_are_limited, .rows = ROWS(chains))
{
    enum { MAX_QUERIES = 41 };
    Cloudwatch__MetricDataQuery chain[MAX_QUERIES], *items[MAX_QUERIES] = {&queries[0]};
    struct metric_sets none[MAX_QUERIES] = {0};
    struct math_value values[MAX_QUERIES] = {0};
    size_t count = chains[_i].count;
    scope(text_free) char *why = NULL;

    for (size_t i = 0; i < count; i++) {
        cloudwatch__metric_data_query__init(&chain[i]);
        chain[i].id = mem_format("e%zu", i);
        chain[i].expression =
            i > 0 ? with_id(chains[_i].next, chain[i - 1].id) : mem_string(chains[_i].first);
        chain[i].has_return_data = i + 1 < count;
        items[i + 1] = &chain[i];
    }
    why = metric_queries_evaluate((struct metric_queries){items, count + 1}, none, 0,
                                  chains[_i].days * 86400000, values);
    ck_assert_msg(chains[_i].why ? why && strstr(why, chains[_i].why) : !why, "%s",
                  why ? why : "worked out");
    math_value_fini(&values[0]);
    for (size_t i = 0; i < count; i++) {
        math_value_fini(&values[i + 1]);
        free(chain[i].id);
        free(chain[i].expression);
    }
}

TEST(periods_are_counted_from_the_start)
{
    const uint64_t now_ms = 2000000000000, minute_ms = 60000, day_ms = 1440 * minute_ms;
    const uint64_t from_ms = now_ms - now_ms % (60 * minute_ms) + 7 * minute_ms + 1;
    struct metric_range range =
        metric_range_of(from_ms, from_ms + 11 * minute_ms, 300, now_ms + day_ms);

    ck_assert_uint_eq(range.from_s, from_ms / 1000);
    ck_assert_uint_eq(range.to_s, range.from_s + 900);
    range = metric_range_of(from_ms, from_ms + minute_ms, 300, now_ms + 20 * day_ms);
    ck_assert_uint_eq(range.from_s, from_ms / 1000 - 120);
    range = metric_range_of(from_ms + 19000, from_ms + minute_ms, 10, now_ms);
    ck_assert_uint_eq(range.from_s, from_ms / 1000 + 10);
    ck_assert_uint_eq(range.to_s, range.from_s + 60);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
