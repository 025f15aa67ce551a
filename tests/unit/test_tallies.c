/* Test that metric filters turn log events into samples, and that a manager counts each event
 * once. */
#include <errno.h>
#include <sched.h>
#include <string.h>
#include <sys/stat.h>

#include "proto/codec/message.h"
#include "proto/metrics.pb-c.h"
#include "server/api/logs/metric_filter.h"
#include "server/base/mem.h"
#include "server/manager/core_loop.h"
#include "server/manager/features/logs/counted.h"
#include "server/manager/features/logs/tallies.h"
#include "server/manager/features/metrics/missed.h"
#include "tests/unit/cases.h"
#include "tests/unit/scratch.h"

/* A log group with one filter, for the metric shop/n. */
struct group {
    State__LogGroup record;
    Logs__MetricFilter filter, *filters[1];
    Logs__MetricTransformation to, *tos[1];
    Ecs__MapEntry dimension, *dimensions[1];
};

static void group_init(struct group *g, const char *pattern, const char *value)
{
    *g = (struct group){STATE__LOG_GROUP__INIT,
                        LOGS__METRIC_FILTER__INIT,
                        {&g->filter},
                        LOGS__METRIC_TRANSFORMATION__INIT,
                        {&g->to},
                        ECS__MAP_ENTRY__INIT,
                        {&g->dimension}};
    g->record.n_metric_filters = g->filter.n_metric_transformations = 1;
    g->record.metric_filters = g->filters;
    g->filter.filter_name = (char *)"f";
    g->filter.filter_pattern = (char *)pattern;
    g->filter.metric_transformations = g->tos;
    g->to.metric_namespace = (char *)"shop";
    g->to.metric_name = g->dimension.key = (char *)"n";
    g->to.metric_value = (char *)value;
    g->to.dimensions = g->dimensions;
}

static void add_line(struct log_batch *lines, struct log_id id, uint64_t time_ms, struct bytes text)
{
    const struct log_line line = {
        .time_ms = time_ms, .id = id, .stream = log_batch_stream(lines, "s")};

    log_batch_add(lines, &line, text);
}

/* ---- samples */

static const struct {
    const char *pattern, *value, *dimension;
    bool has_default;
    const char *lines;   /* Separated by |. */
    const char *samples; /* "DIMENSION UNIT: VALUExCOUNT …" for each metric. */
} rows[] = {
    {"ERROR", "1", NULL, false, "ERROR a|INFO|ERROR b", "Count: 1x2 "},
    {"ERROR", "1", NULL, false, "INFO", ""},
    {"ERROR", "2.5", NULL, true, "INFO|ERROR|INFO", "Count: -1x2 2.5x1 "},
    {"{ $.ms = * }", "$.ms", NULL, false, "{\"ms\":7}|{\"ms\":\"8\"}|{\"ms\":\"x\"}|{\"ms\":1e200}",
     "Count: 7x1 8x1 "},
    {"[path, ms > 0]", "$ms", "$path", false, "/a 1|/b 2|/a 3|\"\" 4|\xff 5|\"\t\" 6",
     "/a Count: 1x1 3x1 /b Count: 2x1 "},
    {"{ $.ms > 0 }", "1", "$.path", false, "{\"ms\":1}|{\"ms\":1,\"path\":404}", "404 Count: 1x1 "},
};

static void print_datum(const Cloudwatch__MetricDatum *datum, struct buffer *out)
{
    ck_assert_int_eq(datum->timestamp, 5000);
    for (size_t i = 0; i < datum->n_dimensions; i++)
        buffer_append_format(out, "%s ", datum->dimensions[i]->value);
    buffer_append_format(out, "%s: ", datum->unit);
    for (size_t i = 0; i < datum->n_values; i++)
        buffer_append_format(out, "%gx%g ", datum->values[i], datum->counts[i]);
}

static bool never(void *context)
{
    (void)context;
    return false;
}

TEST(an_event_makes_its_sample, .rows = ROWS(rows))
{
    scope(metric_filter_free) struct metric_filter *filter = NULL;
    scope(log_batch_fini) struct log_batch lines = {0};
    scope(buffer_fini) struct buffer seen = {0};
    Cloudwatch__PutMetricDataRequest *samples;
    struct group g;

    group_init(&g, rows[_i].pattern, rows[_i].value);
    g.to.unit = (char *)"Count";
    g.to.has_default_value = rows[_i].has_default;
    g.to.default_value = -1;
    g.to.n_dimensions = rows[_i].dimension != NULL;
    g.dimension.value = (char *)rows[_i].dimension;
    for (const char *at = rows[_i].lines; *at; at += *at == '|') {
        add_line(&lines, (struct log_id){1, lines.count}, 5000 + lines.count,
                 (struct bytes){at, strcspn(at, "|")});
        at += strcspn(at, "|");
    }
    filter = metric_filter_new(&g.filter, false);
    samples = metric_filter_samples(filter, &lines, 0, lines.count, never, NULL);
    for (size_t i = 0; samples && i < samples->n_metric_data; i++)
        print_datum(samples->metric_data[i], &seen);
    ck_assert_str_eq(buffer_text(&seen), rows[_i].samples);
    message_free((ProtobufCMessage *)samples);
}

/* ---- deduplication */

TEST(an_evicted_entry_is_not_counted_again)
{
    struct counted *counted = counted_new(4, 100);

    /* Earlier than the set's start time. */
    ck_assert_int_eq(counted_add(counted, 99, 100, 200), COUNTED_UNKNOWN);
    for (uint64_t i = 1; i <= 20; i++) {
        ck_assert_int_eq(counted_add(counted, 8 * i, 100 + i, 200), COUNTED_NOT_YET);
        for (uint64_t j = 1; j <= i; j++)
            ck_assert_int_ne(counted_add(counted, 8 * j, 100 + j, 200), COUNTED_NOT_YET);
    }
    ck_assert_int_eq(counted_add(counted, 8, 101, 200), COUNTED_UNKNOWN);
    ck_assert_int_eq(counted_add(counted, 160, 120, 200), COUNTED_ALREADY);
    counted_free(counted);
}

TEST(a_clock_that_is_ahead_keeps_nobody_from_counting)
{
    struct counted *counted = counted_new(1, 100);

    ck_assert_int_eq(counted_add(counted, 1, 9000, 200), COUNTED_NOT_YET);
    for (uint64_t i = 2; i < 6; i++)
        ck_assert_int_eq(counted_add(counted, i, 200 + i, 200 + i), COUNTED_NOT_YET);
    counted_free(counted);
}

/* ---- a manager that sends tallies to itself */

enum { WAITED_MS = 600000 }; /* Lines were written before the manager's start, and sent after it. */

static struct {
    uv_loop_t loop;
    struct inquiries *inquiries;
    struct metrics *metrics;
    struct tallies *tallies;
    _Atomic unsigned answers;
} manager;

static int answer(void *context, const struct peer_query *question, struct buffer *out)
{
    int r = tallies_answer(manager.tallies, question, out);

    (void)context;
    return manager.answers++ == 0 ? -ENOENT : r; /* The first response is lost. */
}

static double sum_at(uint64_t at_ms)
{
    const uint32_t minute_s = (uint32_t)(at_ms / 60000 * 60);
    Cloudwatch__Metric metric = CLOUDWATCH__METRIC__INIT;
    scope(metric_sets_fini) struct metric_sets sets = {0};

    metric.namespace_ = (char *)"shop";
    metric.metric_name = (char *)"n";
    metrics_find(manager.metrics, &metric, NULL,
                 &(struct metric_range){minute_s, minute_s + 60, 60, minute_s}, &sets);
    return sets.count > 0 ? sets.items[0].sum : 0;
}

/* Simulate a worker's call with `count` lines from each source, `first` to `last`. */
static void ship(uint64_t first, uint64_t last, uint64_t from, size_t count, uint64_t sent_ms)
{
    scope(log_batch_fini) struct log_batch lines = {0};
    struct tally_run runs[2];
    struct group g;

    group_init(&g, "ERROR", "1");
    for (uint64_t source = first; source <= last; source++) {
        for (size_t i = 0; i < count; i++)
            add_line(&lines, (struct log_id){source, from + i}, sent_ms - WAITED_MS,
                     (struct bytes){"ERROR", 5});
        runs[source - first] = (struct tally_run){lines.count, sent_ms};
    }
    tallies_count(manager.tallies, &g.record, &lines, runs, last - first + 1,
                  &(uint64_t){TALLIES_CALL_US});
}

static struct metrics *open_metrics(const char *dir)
{
    const struct metrics_config config = {.manager_dir = dir, .max_bytes = 1 << 24};
    struct metrics *metrics;

    ck_assert_int_eq(metrics_open(&config, &metrics), 0);
    return metrics;
}

static void manager_open(void)
{
    const struct member self = {.id = 1};

    scratch_make();
    ck_assert_int_eq(uv_loop_init(&manager.loop), 0);
    manager.answers = 0;
    manager.metrics = open_metrics(scratch);
    manager.inquiries =
        inquiries_open(&manager.loop, &(struct inquiries_config){.self = 1, .answer = answer});
    inquiries_set_members(manager.inquiries, &self, 1);
    manager.tallies = tallies_open(&manager.loop, manager.inquiries, manager.metrics, 60000);
}

static void manager_close(void)
{
    tallies_close(manager.tallies);
    inquiries_close(manager.inquiries);
    uv_run(&manager.loop, UV_RUN_DEFAULT);
    ck_assert_int_eq(uv_loop_close(&manager.loop), 0);
    tallies_free(manager.tallies);
    metrics_close(manager.metrics);
    scratch_remove();
}

static void run_until_delivered(void)
{
    while (manager.answers < 2)
        uv_run(&manager.loop, UV_RUN_ONCE);
}

TEST(lines_that_come_again_count_once)
{
    const uint64_t now_ms = core_loop_wall_ms() + 1;

    ship(1, 2, 0, 300, now_ms);
    ship(1, 2, 0, 300, now_ms); /* The same lines arrive at a second manager. */
    ship(2, 3, 0, 300, now_ms); /* Once more, in a call with other lines. */
    ship(1, 1, 300, 7, now_ms);
    run_until_delivered();
    ck_assert_double_eq(sum_at(now_ms - WAITED_MS), 907);
}

TEST(an_event_outside_the_time_window_does_not_drop_the_others)
{
    const uint64_t now_ms = core_loop_wall_ms() + 1, day_ms = 86400000;
    const uint64_t times_ms[] = {now_ms - 15 * day_ms, now_ms, now_ms + day_ms};
    scope(log_batch_fini) struct log_batch lines = {0};
    struct group g;

    group_init(&g, "ERROR", "1");
    for (size_t i = 0; i < 3; i++)
        add_line(&lines, (struct log_id){1, i}, times_ms[i], (struct bytes){"ERROR", 5});
    tallies_count(manager.tallies, &g.record, &lines, &(struct tally_run){3, now_ms}, 1,
                  &(uint64_t){TALLIES_CALL_US});
    run_until_delivered();
    ck_assert_double_eq(sum_at(now_ms), 1);
    ck_assert_double_eq(sum_at(times_ms[2]), 0);
}

/* Count 200 lines with the same IDs each time: one that matches quickly, and then copies of
 * `text`. */
static void count_with(const char *text, uint64_t now_ms)
{
    scope(log_batch_fini) struct log_batch lines = {0};
    struct group g;

    group_init(&g, "%(a+)+b%", "1");
    add_line(&lines, (struct log_id){1, 0}, now_ms, (struct bytes){"ab", 2});
    for (size_t i = 1; i < 200; i++)
        add_line(&lines, (struct log_id){1, i}, now_ms, (struct bytes){text, strlen(text)});
    tallies_count(manager.tallies, &g.record, &lines, &(struct tally_run){200, now_ms}, 1,
                  &(uint64_t){200000});
}

TEST(a_tally_that_ran_out_of_time_hides_no_whole_one)
{
    const uint64_t now_ms = core_loop_wall_ms() + 1;

    count_with("aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa b", now_ms);
    count_with("ab", now_ms); /* As on a manager that is fast enough. */
    run_until_delivered();
    ck_assert_double_eq(sum_at(now_ms), 200);
}

/* Fetch the last hour of metrics from another manager, as after an outage. */
static void catch_up(struct metrics *other)
{
    Metrics__Missed missed = METRICS__MISSED__INIT;

    SET(&missed, to_s, (uint32_t)(core_loop_wall_ms() / 60000 * 60));
    SET(&missed, from_s, missed.to_s - 3600);
    for (uint32_t slice = 0; slice < 64; slice++) {
        scope(buffer_fini) struct buffer packed = {0};
        struct inquiry_part part = {.has_answered = true};
        struct peer_query question = {.action = METRICS_MISSED};

        SET(&missed, slice, slice);
        peer_query_pack(&missed.base, &packed);
        question.request = (struct bytes){packed.base, packed.len};
        ck_assert_int_eq(missed_answer(other, &question, &part.response), 0);
        missed_merge(manager.metrics, &question, &part, 1);
        buffer_fini(&part.response);
    }
}

TEST(a_line_included_in_a_catch_up_is_not_counted_again)
{
    const uint64_t sent_ms = core_loop_wall_ms() + 1;
    Cloudwatch__PutMetricDataRequest samples = CLOUDWATCH__PUT_METRIC_DATA_REQUEST__INIT;
    Cloudwatch__MetricDatum datum = CLOUDWATCH__METRIC_DATUM__INIT, *data = &datum;
    scope(text_free) char *dir = mem_format("%s/other", scratch);
    struct metrics *other;

    ck_assert_int_eq(mkdir(dir, 0700), 0);
    other = open_metrics(dir);
    samples.namespace_ = (char *)"shop";
    samples.n_metric_data = 1;
    samples.metric_data = &data;
    datum.metric_name = (char *)"n";
    SET(&datum, value, 1);
    ck_assert_uint_eq(metrics_put(other, &samples, sent_ms - WAITED_MS), 0);
    while (core_loop_wall_ms() < sent_ms)
        sched_yield();
    catch_up(other);
    metrics_close(other);
    ship(1, 1, 0, 1, sent_ms); /* The line that the other manager has counted. */
    run_until_delivered();
    ck_assert_double_eq(sum_at(sent_ms - WAITED_MS), 1);
}

SUITE(.set_up = manager_open, .tear_down = manager_close);
