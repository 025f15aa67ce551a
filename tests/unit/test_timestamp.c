#include <check.h>
#include <string.h>

#include "server/base/timestamp.h"
#include "tests/unit/cases.h"

static const struct {
    const char *text;
    int64_t ms; /* Negative: the text is invalid. */
} rows[] = {
    {"1970-01-01T00:00:00Z", 0},
    {"2015-01-01T00:00:00.000Z", 1420070400000},
    {"2015-01-01T00:00:00.5Z", 1420070400500},
    {"2015-01-01T00:00:00.123456789Z", 1420070400123},
    {"2015-01-01T02:30:00+02:30", 1420070400000},
    {"2014-12-31T23:00:00-01:00", 1420070400000},
    {"9999-12-31T23:59:59Z", 253402300799000},
    {"1420070400", 1420070400000},
    {"1420070400.25", 1420070400250},
    {"", -1},
    {"-5", -1},
    {"1420070400x", -1},
    {"99999999999999999999", -1},
    {"2015-01-01", -1},
    {"2015-01-01T00:00:00", -1},
    {"2015-01-01T00:00:00+1", -1},
    {"2015-01-01T00:00:00Zx", -1},
    {"1969-12-31T23:59:59Z", -1},
    {"2015-13-01T00:00:00Z", -1},
    {"2015-01-01T24:00:00Z", -1},
    {"2015-01-01 00:00:00Z", -1},
    {"now", -1},
};

TEST(a_text_is_a_moment_or_none, .rows = ROWS(rows))
{
    int64_t ms = -1;

    ck_assert_int_eq(timestamp_read(rows[_i].text, &ms), rows[_i].ms >= 0);
    if (rows[_i].ms >= 0)
        ck_assert_int_eq(ms, rows[_i].ms);
}

/* Also on the last day of February, and in the last hour of the year 9999. */
TEST(printed_timestamps_parse_back)
{
    for (int64_t ms = 0; ms < INT64_C(253402300800000); ms += INT64_C(12345678901)) {
        scope(buffer_fini) struct buffer text = {0};
        int64_t again;

        timestamp_print(ms, &text);
        ck_assert(timestamp_read(buffer_text(&text), &again));
        ck_assert_int_eq(again, ms);
    }
}
