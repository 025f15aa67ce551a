/* Target tracking, measurement by measurement. */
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

/* Every ten seconds, so many times; a target of 50 %. */
static void note(unsigned times, double busy, uint32_t tasks)
{
    for (unsigned i = 0; i < times; i++) {
        now_ms += 10000;
        track_note(&track, &rules, now_ms, &(struct track_load){busy * 100, tasks, false}, 50);
    }
}

static uint32_t wanted(uint32_t desired)
{
    return track_wanted(&track, &rules, now_ms, desired);
}

TEST(a_load_above_the_target_brings_tasks_after_a_while)
{
    note(3, 2, 2); /* Two tasks at 100 %. */
    ck_assert_uint_eq(wanted(2), 2);
    note(1, 2, 2);
    ck_assert_uint_eq(wanted(2), 4);
}

TEST(one_measurement_that_is_fine_begins_the_while_anew)
{
    note(3, 2, 2);
    note(1, 1, 2);
    note(3, 2, 2);
    ck_assert_uint_eq(wanted(2), 2);
}

TEST(those_that_were_asked_for_and_do_not_run_yet_are_not_asked_for_again)
{
    note(4, 2, 2);
    ck_assert_uint_eq(wanted(4), 4);
    ck_assert_uint_eq(wanted(7), 7); /* Nor is anybody sent home for that. */
}

TEST(what_is_needed_is_an_average_and_whole_tasks)
{
    note(2, 2, 2);
    note(2, 1.5, 2);
    ck_assert_uint_eq(wanted(2), 4); /* 3.5 */
    track_forget(&track);
    note(4, 1.5, 2);
    ck_assert_uint_eq(wanted(2), 3); /* 3, and not 3.0000001. */
}

TEST(a_low_load_sends_tasks_home_after_a_longer_while)
{
    note(30, 0.5, 4);
    ck_assert_uint_eq(wanted(4), 4);
    note(1, 0.5, 4);
    ck_assert_uint_eq(wanted(4), 1);
}

TEST(as_many_stay_as_were_needed_at_any_moment_of_it)
{
    note(15, 0.1, 4);
    note(1, 1.2, 4);
    note(15, 0.1, 4);
    ck_assert_uint_eq(wanted(4), 3);
}

TEST(near_the_target_nothing_happens)
{
    note(100, 1.95, 4); /* 48.75 % */
    ck_assert_uint_eq(wanted(4), 4);
}

TEST(an_idle_service_keeps_one_that_can_be_measured)
{
    note(31, 0, 3);
    ck_assert_uint_eq(wanted(3), 1);
    ck_assert_uint_eq(wanted(0), 0); /* Nobody else's wish is changed. */
}

TEST(a_load_that_falls_in_steps_sends_tasks_home_at_last)
{
    note(31, 0.85, 2); /* 1.7 tasks: two. */
    ck_assert_uint_eq(wanted(2), 2);
    note(60, 0.05, 2);
    ck_assert_uint_eq(wanted(2), 1);
}

TEST(a_load_of_long_ago_brings_no_tasks)
{
    note(360, 25, 10); /* No more than ten were allowed. */
    ck_assert_uint_eq(wanted(10), 50);
    note(8, 6, 10);
    ck_assert_uint_eq(wanted(10), 12);
}

TEST(a_load_of_which_a_part_is_known_sends_nobody_home)
{
    note(30, 0.5, 4);
    now_ms += 10000;
    track_note(&track, &rules, now_ms, &(struct track_load){10, 2, true}, 50);
    ck_assert_uint_eq(wanted(4), 4);
    note(31, 0.5, 4);
    ck_assert_uint_eq(wanted(4), 1); /* And not by what was known of two. */
}

TEST(what_was_forgotten_counts_for_nothing)
{
    note(4, 2, 2);
    track_forget(&track);
    ck_assert_uint_eq(wanted(2), 2);
    note(1, 1e300, 1);
    note(3, 1e300, 1);
    ck_assert_uint_eq(wanted(2), INT32_MAX);
}

SUITE(.set_up = set_up);
