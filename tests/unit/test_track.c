/* Test target tracking, one measurement at a time. */
#include "scheduler/service/target_tracking.h"
#include "tests/unit/cases.h"

static const struct track_rules rules = {.out_after_ms = 30000, .in_after_ms = 300000};
static struct track track;
static uint64_t now_ms;

static void set_up(void)
{
    track = (struct track){0};
    now_ms = 1000;
}

/* Record `times` measurements, ten seconds apart, against a target of 50 %. */
static void measure(unsigned times, double busy, uint32_t tasks)
{
    for (unsigned i = 0; i < times; i++) {
        now_ms += 10000;
        track_record(&track, &rules, now_ms, &(struct track_load){busy * 100, tasks, false}, 50);
    }
}

static uint32_t wanted(uint32_t desired)
{
    return track_wanted(&track, &rules, now_ms, desired);
}

TEST(a_load_above_the_target_brings_tasks_after_a_while)
{
    measure(3, 2, 2); /* Two tasks at 100 %. */
    ck_assert_uint_eq(wanted(2), 2);
    measure(1, 2, 2);
    ck_assert_uint_eq(wanted(2), 4);
}

TEST(one_measurement_that_is_fine_begins_the_while_again)
{
    measure(3, 2, 2);
    measure(1, 1, 2);
    measure(3, 2, 2);
    ck_assert_uint_eq(wanted(2), 2);
}

TEST(pending_tasks_are_not_requested_again)
{
    measure(4, 2, 2);
    ck_assert_uint_eq(wanted(4), 4);
    ck_assert_uint_eq(wanted(7), 7); /* A high load does not scale in either. */
}

TEST(the_wanted_count_is_the_average_rounded_up)
{
    measure(2, 2, 2);
    measure(2, 1.5, 2);
    ck_assert_uint_eq(wanted(2), 4); /* 3.5 */
    track_reset(&track);
    measure(4, 1.5, 2);
    ck_assert_uint_eq(wanted(2), 3); /* 3, and not 3.0000001. */
}

TEST(a_low_load_sends_tasks_home_after_a_longer_while)
{
    measure(30, 0.5, 4);
    ck_assert_uint_eq(wanted(4), 4);
    measure(1, 0.5, 4);
    ck_assert_uint_eq(wanted(4), 1);
}

TEST(as_many_stay_as_were_needed_at_any_moment_of_it)
{
    measure(15, 0.1, 4);
    measure(1, 1.2, 4);
    measure(15, 0.1, 4);
    ck_assert_uint_eq(wanted(4), 3);
}

TEST(near_the_target_nothing_happens)
{
    measure(100, 1.95, 4); /* 48.75 % */
    ck_assert_uint_eq(wanted(4), 4);
}

TEST(an_idle_service_keeps_one_that_can_be_measured)
{
    measure(31, 0, 3);
    ck_assert_uint_eq(wanted(3), 1);
    ck_assert_uint_eq(wanted(0), 0); /* A desired count of 0 set by someone else is left alone. */
}

TEST(a_load_that_falls_in_steps_sends_tasks_home_at_last)
{
    measure(31, 0.85, 2); /* 1.7 tasks: two. */
    ck_assert_uint_eq(wanted(2), 2);
    measure(60, 0.05, 2);
    ck_assert_uint_eq(wanted(2), 1);
}

TEST(a_load_of_long_ago_brings_no_tasks)
{
    measure(360, 25, 10); /* The service was limited to ten tasks. */
    ck_assert_uint_eq(wanted(10), 50);
    measure(8, 6, 10);
    ck_assert_uint_eq(wanted(10), 12);
}

TEST(a_load_of_which_a_part_is_known_sends_nobody_home)
{
    measure(30, 0.5, 4);
    now_ms += 10000;
    track_record(&track, &rules, now_ms, &(struct track_load){10, 2, true}, 50);
    ck_assert_uint_eq(wanted(4), 4);
    measure(31, 0.5, 4);
    ck_assert_uint_eq(wanted(4), 1); /* The partial measurement of two tasks is not used. */
}

TEST(a_reset_discards_earlier_measurements)
{
    measure(4, 2, 2);
    track_reset(&track);
    ck_assert_uint_eq(wanted(2), 2);
    measure(1, 1e300, 1);
    measure(3, 1e300, 1);
    ck_assert_uint_eq(wanted(2), INT32_MAX);
}

SUITE(.set_up = set_up);
