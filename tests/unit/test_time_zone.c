/* Test time zones against the C library's reading of the same files. */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "server/base/rng.h"
#include "server/cron/time_zone_file.h"
#include "tests/unit/cases.h"

enum { INSTANTS = 2000, YEAR_S = 365 * 86400, HOUR_S = 3600 };

static const char *const names[] = {
    "Europe/Berlin",       "America/New_York",
    "Australia/Lord_Howe", "America/Sao_Paulo",
    "Asia/Tokyo",          "Pacific/Auckland",
    "Asia/Kathmandu",      "Europe/Dublin",
    "Africa/Casablanca",   "Etc/GMT+9",
    "America/Santiago",    "Asia/Tehran",
    "America/Nuuk",        "UTC",
};

TEST(offsets_are_those_of_the_c_library, .rows = ROWS(names))
{
    scope(time_zone_free) struct time_zone *zone = time_zone_open(names[_i]);
    struct rng rng;

    ck_assert_msg(zone != NULL, "%s", names[_i]);
    setenv("TZ", names[_i], 1);
    tzset();
    rng_seed(&rng, (uint64_t)_i + 1);
    for (int i = 0; i < INSTANTS; i++) {
        time_t at = (time_t)rng_below(&rng, 120ULL * YEAR_S);
        struct tm there;

        localtime_r(&at, &there);
        ck_assert_msg(time_zone_offset(zone, at) == there.tm_gmtoff, "%s at %lld: %d and not %ld",
                      names[_i], (long long)at, time_zone_offset(zone, at), there.tm_gmtoff);
        at -= at % 60;
        if (time_zone_instant(zone, at + there.tm_gmtoff) != at) /* This local time occurs twice. */
            ck_assert_int_le(time_zone_instant(zone, at + there.tm_gmtoff), at);
    }
}

static int64_t utc(int year, int month, int day, int hour, int minute)
{
    struct tm date = {.tm_year = year - 1900,
                      .tm_mon = month - 1,
                      .tm_mday = day,
                      .tm_hour = hour,
                      .tm_min = minute};

    return timegm(&date);
}

TEST(a_time_that_is_skipped_or_shown_twice_is_one_instant)
{
    scope(time_zone_free) struct time_zone *zone = time_zone_open("Europe/Berlin");

    ck_assert_ptr_nonnull(zone);
    ck_assert_int_eq(time_zone_instant(zone, utc(2027, 3, 28, 2, 30)), utc(2027, 3, 28, 1, 30));
    ck_assert_int_eq(time_zone_instant(zone, utc(2027, 10, 31, 2, 30)), utc(2027, 10, 31, 0, 30));
    ck_assert_int_eq(time_zone_instant(zone, utc(2060, 7, 1, 12, 0)), utc(2060, 7, 1, 10, 0));
}

TEST(names_lead_to_zones_alone)
{
    static const char *const others[] = {
        "Europe/Atlantis", "../../../etc/passwd", "/etc/localtime",  "Europe",
        "zone.tab",        "tzdata.zi",           "Europe/Berlin\n", " "};
    scope(time_zone_free) struct time_zone *zone = time_zone_open(NULL);

    ck_assert_int_eq(time_zone_offset(zone, HOUR_S), 0);
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        ck_assert_msg(time_zone_open(others[i]) == NULL, "%s", others[i]);
}

/* Any file content is either parsed or refused, without a crash. */
TEST(damaged_files_are_refused_or_read)
{
    scope(buffer_fini) struct buffer file = {0};
    FILE *from = fopen("/usr/share/zoneinfo/Europe/Berlin", "rb");
    struct rng rng;
    uint8_t *base = buffer_extend(&file, 1 << 14);
    size_t len;

    ck_assert_ptr_nonnull(from);
    len = fread(base, 1, 1 << 14, from);
    fclose(from);
    rng_seed(&rng, 7);
    for (size_t cut = 0; cut < len; cut += 7)
        time_zone_free(time_zone_read((struct bytes){base, cut}));
    for (int i = 0; i < INSTANTS; i++) {
        size_t at = (size_t)rng_below(&rng, len);
        uint8_t before = base[at];
        struct time_zone *zone;

        base[at] = (uint8_t)rng_below(&rng, 256);
        zone = time_zone_read((struct bytes){base, len});
        if (zone)
            ck_assert_int_ne(time_zone_offset(zone, 2000000000), INT32_MAX);
        time_zone_free(zone);
        base[at] = before;
    }
}
