/* Tests that a manager that was down backfills each missed minute exactly once. */
#include <check.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/metrics.pb-c.h"
#include "server/api/render.h"
#include "server/base/mem.h"
#include "server/manager/features/metrics/metrics.h"
#include "server/manager/features/metrics/missed.h"
#include "tests/unit/cases.h"
#include "tests/unit/scratch.h"

enum { BEGIN_S = 1700000040 / 60 * 60, MINUTES = 30, SERIES = 200, SLICES = 64 };

static struct metrics *present, *away;

static void set_up(void)
{
    scope(text_free) char *first = NULL, *second = NULL;

    scratch_make();
    first = mem_format("%s/a", scratch);
    second = mem_format("%s/b", scratch);
    ck_assert_int_eq(
        metrics_open(&(struct metrics_config){.manager_dir = first, .max_bytes = 1 << 20},
                     &present),
        0);
    ck_assert_int_eq(
        metrics_open(&(struct metrics_config){.manager_dir = second, .max_bytes = 1 << 20}, &away),
        0);
}

static void tear_down(void)
{
    metrics_close(present);
    metrics_close(away);
    scratch_remove();
}

static struct bytes key_of(unsigned series, char text[16])
{
    return (struct bytes){text, (size_t)snprintf(text, 16, "series %u", series)};
}

static void add(struct metrics *metrics, unsigned series, unsigned minute)
{
    char text[16];

    ck_assert_int_eq(metric_store_add(metrics_store(metrics), key_of(series, text),
                                      &(struct metric_set){.at_s = BEGIN_S + 60 * minute,
                                                           .count = 1,
                                                           .sum = minute,
                                                           .min = minute,
                                                           .max = minute},
                                      false),
                     0);
}

/* Backfill one slice. Return the number of series filled. */
static size_t backfill_slice(uint32_t slice)
{
    Metrics__Missed missed = METRICS__MISSED__INIT;
    struct inquiry_part parts[2] = {{.has_answered = true}, {.has_answered = false}};
    scope(buffer_fini) struct buffer request = {0};
    struct peer_query question = {.action = METRICS_MISSED};
    size_t filled;

    SET(&missed, from_s, BEGIN_S);
    SET(&missed, to_s, BEGIN_S + 60 * (MINUTES - 1)); /* The last minute is not over. */
    SET(&missed, slice, slice);
    peer_query_pack(&missed.base, &request);
    question.request = (struct bytes){request.base, request.len};
    ck_assert_int_eq(missed_answer(present, &question, &parts[0].response), 0);
    filled = missed_merge(away, &question, parts, 2);
    buffer_fini(&parts[0].response);
    return filled;
}

TEST(each_minute_is_there_once)
{
    const struct metric_range range = {BEGIN_S, BEGIN_S + 60 * MINUTES, 60, BEGIN_S + 3600};

    for (unsigned series = 0; series < SERIES; series++)
        for (unsigned minute = 0; minute < MINUTES; minute++) {
            add(present, series, minute);
            if (minute < 10 || minute + 1 == MINUTES)
                add(away, series, minute);
        }
    for (unsigned again = 0; again < 2; again++) {
        size_t filled = 0;

        for (uint32_t slice = 0; slice < SLICES; slice++)
            filled += backfill_slice(slice);
        ck_assert_uint_eq(filled, again ? 0 : SERIES);
    }
    for (unsigned series = 0; series < SERIES; series++) {
        scope(metric_sets_fini) struct metric_sets sets = {0};
        char text[16];

        metric_store_read(metrics_store(away), key_of(series, text), &range, &sets);
        ck_assert_uint_eq(sets.count, MINUTES);
        for (unsigned minute = 0; minute < MINUTES; minute++) {
            ck_assert_double_eq(sets.items[minute].count, 1);
            ck_assert_double_eq(sets.items[minute].sum, minute);
        }
    }
}

static void add_values(struct metrics *metrics, const char *key, unsigned count, bool is_fine)
{
    for (unsigned i = 0; i < count; i++) {
        struct metric_set set = {.at_s = BEGIN_S + i};

        metric_set_add_sample(&set, i + 1);
        ck_assert_int_eq(metric_store_add(metrics_store(metrics), (struct bytes){key, strlen(key)},
                                          &set, is_fine),
                         0);
    }
}

/* The first row uses high-resolution samples. */
TEST(a_minute_that_it_has_in_part_becomes_whole, .rows = 2)
{
    scope(metric_sets_fini) struct metric_sets minutes = {0}, seconds = {0};
    const struct bytes key = {"a", 1};
    double median;

    add_values(present, "a", 60, _i == 0);
    add_values(away, "a", 20, _i == 0);
    for (uint32_t slice = 0; slice < 2 * SLICES; slice++)
        backfill_slice(slice % SLICES);
    metric_store_read(metrics_store(away), key,
                      &(struct metric_range){BEGIN_S, BEGIN_S + 60, 60, BEGIN_S}, &minutes);
    metric_store_read(metrics_store(away), key,
                      &(struct metric_range){BEGIN_S, BEGIN_S + 60, 1, BEGIN_S}, &seconds);
    ck_assert_uint_eq(seconds.count, _i == 0 ? 60 : 0);
    ck_assert_double_eq(minutes.items[0].count, 60);
    ck_assert_double_eq(minutes.items[0].sum, 1830);
    ck_assert_double_eq(minutes.items[0].max, 60);
    ck_assert(metric_set_percentile(&minutes.items[0], 50, &median));
}

SUITE(.set_up = set_up, .tear_down = tear_down);
