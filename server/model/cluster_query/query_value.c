#include <string.h>

#include "server/model/cluster_query/query_internal.h"

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

static int sign_of(long difference)
{
    return (difference > 0) - (difference < 0);
}

/* Compare two numbers of any length, and advance both pointers past them. */
static int compare_digits(const char **one, const char **other)
{
    size_t one_length, other_length;
    int order;

    *one += strspn(*one, "0");
    *other += strspn(*other, "0");
    one_length = strspn(*one, "0123456789");
    other_length = strspn(*other, "0123456789");
    order = one_length == other_length ? strncmp(*one, *other, one_length)
                                       : sign_of((long)one_length - (long)other_length);
    *one += one_length;
    *other += other_length;
    return order;
}

int value_compare(const char *one, const char *other)
{
    int order = 0;

    while (order == 0 && (*one || *other)) {
        if (is_digit(*one) && is_digit(*other))
            order = compare_digits(&one, &other);
        else
            order = (unsigned char)*one++ - (unsigned char)*other++;
    }
    return order;
}

/* Consume exactly `count` digits with a value from low to high; otherwise consume nothing. */
static bool read_digits(const char **at, size_t count, int64_t low, int64_t high, int64_t *out)
{
    int64_t value = 0;

    for (size_t i = 0; i < count; i++) {
        if (!is_digit((*at)[i]))
            return false;
        value = value * 10 + ((*at)[i] - '0');
    }
    if (value < low || value > high)
        return false;
    *at += count;
    *out = value;
    return true;
}

static bool accept_char(const char **at, char sign)
{
    if (**at != sign)
        return false;
    (*at)++;
    return true;
}

bool value_count_parse(const char *text, int64_t *out)
{
    size_t length = strlen(text);

    return length > 0 && length <= 10 && read_digits(&text, length, 0, UINT32_MAX, out);
}

static bool is_leap(int64_t year)
{
    return (year % 4 == 0 && year % 100 != 0) || year % 400 == 0;
}

static int64_t days_of_month(int64_t year, int64_t month)
{
    static const int64_t days[] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};

    return month == 2 && is_leap(year) ? 29 : days[month - 1];
}

/* The number of days from 1970-01-01 to a day of the Gregorian calendar. */
static int64_t days_since_1970(int64_t year, int64_t month, int64_t day)
{
    int64_t before = year - 1;
    int64_t days = before * 365 + before / 4 - before / 100 + before / 400 - 719162;

    for (int64_t past = 1; past < month; past++)
        days += days_of_month(year, past);
    return days + day - 1;
}

static bool read_date(const char **at, int64_t *out_s)
{
    int64_t year, month, day;

    if (!read_digits(at, 4, 1, 9999, &year) || !accept_char(at, '-') ||
        !read_digits(at, 2, 1, 12, &month) || !accept_char(at, '-') ||
        !read_digits(at, 2, 1, days_of_month(year, month), &day))
        return false;
    *out_s = days_since_1970(year, month, day) * 86400;
    return true;
}

static bool read_hours_and_minutes(const char **at, int64_t *out_s)
{
    int64_t hours, minutes;

    if (!read_digits(at, 2, 0, 23, &hours) || !accept_char(at, ':') ||
        !read_digits(at, 2, 0, 59, &minutes))
        return false;
    *out_s = hours * 3600 + minutes * 60;
    return true;
}

/* Read Z, +hh:mm, -hh:mm or nothing; *out_s is how far the zone is ahead of UTC. */
static bool read_zone(const char **at, int64_t *out_s)
{
    bool behind = **at == '-';

    *out_s = 0;
    if (accept_char(at, 'Z') || !**at)
        return true;
    if (!accept_char(at, '+') && !accept_char(at, '-'))
        return false;
    if (!read_hours_and_minutes(at, out_s))
        return false;
    *out_s = behind ? -*out_s : *out_s;
    return true;
}

bool value_time_parse(const char *text, int64_t *out_s)
{
    int64_t date, minutes = 0, seconds = 0, ahead = 0;

    if (!read_date(&text, &date))
        return false;
    if (accept_char(&text, 'T') &&
        (!read_hours_and_minutes(&text, &minutes) || !accept_char(&text, ':') ||
         !read_digits(&text, 2, 0, 59, &seconds) || !read_zone(&text, &ahead)))
        return false;
    if (*text)
        return false;
    *out_s = date + minutes + seconds - ahead;
    return true;
}
