/* Test schedule expressions, including the examples in AWS's guides. */
#include <stdio.h>
#include <time.h>

#include "server/base/mem.h"
#include "server/cron/schedule.h"
#include "server/cron/time_zone_file.h"
#include "tests/unit/cases.h"

static int64_t instant(const char *text)
{
    struct tm date = {0};

    ck_assert_msg(strptime(text, "%Y-%m-%d %H:%M", &date) != NULL, "%s", text);
    return timegm(&date);
}

static const struct {
    const char *expression, *zone, *after, *next; /* In UTC; NULL: never. */
} cases[] = {
    {"at(2026-12-24T18:00:00)", NULL, "2026-12-24 17:00", "2026-12-24 18:00"},
    {"at(2026-12-24T18:00:00)", NULL, "2026-12-24 18:00", NULL},
    {"at(2026-12-24T18:00:00)", "America/New_York", "2026-12-24 18:00", "2026-12-24 23:00"},
    {"rate(5 minutes)", NULL, "2026-01-01 00:02", "2026-01-01 00:05"},
    {"rate(1 hour)", NULL, "2026-01-01 03:00", "2026-01-01 04:00"},
    {"rate(2 days)", NULL, "2025-12-31 03:00", "2026-01-01 00:00"},
    {"cron(0 10 * * ? *)", NULL, "2026-12-24 10:00", "2026-12-25 10:00"},
    {"cron(15 12 * * ? *)", NULL, "2026-12-24 10:00", "2026-12-24 12:15"},
    {"cron(0 18 ? * MON-FRI *)", NULL, "2026-12-25 18:00", "2026-12-28 18:00"},
    {"cron(0 8 1 * ? *)", NULL, "2026-12-24 10:00", "2027-01-01 08:00"},
    {"cron(0/15 * * * ? *)", NULL, "2026-12-24 10:16", "2026-12-24 10:30"},
    {"cron(0/5 8-17 ? * MON-FRI *)", NULL, "2026-12-24 17:55", "2026-12-25 08:00"},
    {"cron(30 20-23,0-2 ? * mon-fri *)", NULL, "2026-12-24 23:30", "2026-12-25 00:30"},
    {"cron(0 9 ? * 2#1 *)", NULL, "2026-12-24 10:00", "2027-01-04 09:00"},
    {"cron(0 9 ? * FRIL *)", NULL, "2026-12-25 09:00", "2027-01-29 09:00"},
    {"cron(0 9 L * ? *)", NULL, "2028-02-01 00:00", "2028-02-29 09:00"},
    {"cron(0 9 LW * ? *)", NULL, "2027-01-01 00:00", "2027-01-29 09:00"},
    {"cron(0 9 3W * ? *)", NULL, "2027-01-01 00:00", "2027-01-04 09:00"},
    {"cron(0 9 1W * ? *)", NULL, "2027-05-01 00:00", "2027-05-03 09:00"},
    {"cron(0 0 ? * FRI-MON *)", NULL, "2026-12-28 00:00", "2027-01-01 00:00"},
    {"cron(0 0 29 FEB ? *)", NULL, "2026-12-28 00:00", "2028-02-29 00:00"},
    {"cron(0 0 30 2 ? *)", NULL, "2026-12-28 00:00", NULL},
    {"cron(0 0 1 1 ? 2020-2025)", NULL, "2026-12-28 00:00", NULL},
    {"cron(0 0 1 1 ? 2020,2030)", NULL, "2026-12-28 00:00", "2030-01-01 00:00"},
    {"cron(0 8 * * ? *)", "Europe/Berlin", "2026-07-01 00:00", "2026-07-01 06:00"},
    {"cron(0 8 * * ? *)", "Europe/Berlin", "2026-12-01 00:00", "2026-12-01 07:00"},
    /* Clocks go from 2 to 3 in spring, and from 3 to 2 in autumn. */
    {"cron(* * * * ? *)", "Europe/Berlin", "2027-10-31 00:59", "2027-10-31 01:00"},
    {"cron(0/15 * * * ? *)", "Europe/Berlin", "2027-10-31 01:20", "2027-10-31 01:30"},
    {"cron(0/15 * * * ? *)", "Europe/Berlin", "2027-10-31 01:45", "2027-10-31 02:00"},
    {"cron(0 * ? * MON *)", "Europe/Berlin", "2027-10-31 00:30", "2027-10-31 23:00"},
    {"cron(30 2 * * ? *)", "Europe/Berlin", "2027-03-27 12:00", "2027-03-28 01:30"},
    {"cron(30 2 * * ? *)", "Europe/Berlin", "2027-03-28 01:10", "2027-03-28 01:30"},
    {"cron(30 2 * * ? *)", "Europe/Berlin", "2027-10-30 12:00", "2027-10-31 00:30"},
    {"cron(30 2 * * ? *)", "Europe/Berlin", "2027-10-31 00:30", "2027-11-01 01:30"},
};

TEST(the_next_time_follows_the_expression, .rows = ROWS(cases))
{
    int64_t begin = instant("2026-01-01 00:00"), next;
    scope(time_zone_free) struct time_zone *zone = time_zone_open(cases[_i].zone);
    struct schedule schedule;
    const char *why;

    ck_assert_msg(schedule_parse(cases[_i].expression, &schedule, &why), "%s: %s",
                  cases[_i].expression, why);
    next = schedule_next(&schedule, zone, begin, instant(cases[_i].after));
    ck_assert_msg(next == (cases[_i].next ? instant(cases[_i].next) : SCHEDULE_NEVER),
                  "%s after %s is %lld, and not %s", cases[_i].expression, cases[_i].after,
                  (long long)next, cases[_i].next ? cases[_i].next : "never");
}

TEST(an_invalid_schedule_is_refused_with_a_reason)
{
    static const char *const wrong[] = {
        "",
        "at",
        "at()",
        "at(2026-02-30T00:00:00)",
        "at(2026-02-20)",
        "at(2026-02-20T00:00:00Z)",
        "rate(5)",
        "rate(0 minutes)",
        "rate(5 weeks)",
        "rate(-5 minutes)",
        "rate(99999999999 days)",
        "cron(0 10 * * ?)",
        "cron(0 10 * * * *)",
        "cron(0 10 ? * ? *)",
        "cron(60 10 * * ? *)",
        "cron(0 24 * * ? *)",
        "cron(0 10 0 * ? *)",
        "cron(0 10 * 13 ? *)",
        "cron(0 10 ? * 8 *)",
        "cron(0 10 ? * MON#6 *)",
        "cron(0/0 10 * * ? *)",
        "cron(0 10 * * ? 1969)",
        "cron(0, 10 * * ? *)",
        "cron(0 10 * * ? * *)",
        "cron(0 10 * * ? *",
        "every day",
    };

    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        struct schedule schedule;
        const char *why = NULL;

        ck_assert_msg(!schedule_parse(wrong[i], &schedule, &why), "%s", wrong[i]);
        ck_assert_msg(why != NULL, "%s", wrong[i]);
    }
}

TEST(the_last_time_is_the_newest_of_those_that_were_missed)
{
    scope(time_zone_free) struct time_zone *zone = time_zone_open(NULL);
    struct schedule schedule;
    const char *why;

    ck_assert(schedule_parse("cron(* * * * ? 2026)", &schedule, &why));
    ck_assert_int_eq(schedule_last(&schedule, zone, 0, instant("2026-03-01 00:00"),
                                   instant("2026-12-24 12:34") + 20),
                     instant("2026-12-24 12:34"));
    ck_assert_int_eq(
        schedule_last(&schedule, zone, 0, instant("2026-12-31 22:00"), instant("2027-06-01 00:00")),
        instant("2026-12-31 23:59"));
    ck_assert_int_eq(schedule_last(&schedule, zone, 0, instant("2026-03-01 00:00"),
                                   instant("2026-03-01 00:00") + 30),
                     SCHEDULE_NEVER);
}
