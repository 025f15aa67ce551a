#include "server/base/timestamp.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/date.h"

#define DAY_MS INT64_C(86400000)

enum { DECIMAL = 10 };

void timestamp_print(int64_t ms, struct buffer *out)
{
    int64_t ms_of_day = ms % DAY_MS;
    struct date date = date_of(ms / DAY_MS);

    buffer_append_format(out,
                         "%04d-%02d-%02dT%02" PRId64 ":%02" PRId64 ":%02" PRId64 ".%03" PRId64 "Z",
                         date.year, date.month, date.day, ms_of_day / 3600000,
                         ms_of_day / 60000 % 60, ms_of_day / 1000 % 60, ms_of_day % 1000);
}

/* Parse a fraction of a second, truncated to milliseconds. Returns what follows it. */
static const char *read_fraction(const char *text, int64_t *out_ms)
{
    int64_t weight = 100;

    *out_ms = 0;
    if (*text != '.')
        return text;
    for (text++; isdigit((unsigned char)*text); text++, weight /= 10)
        *out_ms += (*text - '0') * weight;
    return text;
}

/* Read how many seconds local time is ahead of UTC. */
static bool read_offset(const char *text, int64_t *out_s)
{
    int hours, minutes, end = 0;

    *out_s = 0;
    if (strcmp(text, "Z") == 0)
        return true;
    if ((*text != '+' && *text != '-') ||
        sscanf(text + 1, "%2d:%2d%n", &hours, &minutes, &end) != 2 || text[1 + end])
        return false;
    *out_s = (*text == '-' ? -1 : 1) * (hours * INT64_C(3600) + minutes * INT64_C(60));
    return true;
}

static bool read_seconds(const char *text, int64_t *out_ms)
{
    char *end;
    long long seconds = strtoll(text, &end, DECIMAL);
    int64_t fraction;

    if (*read_fraction(end, &fraction) || seconds > INT64_MAX / 1000 - 1)
        return false;
    *out_ms = seconds * 1000 + fraction;
    return true;
}

/* Parse "2026-12-24T08:00:00" and set *out to what follows it. Returns false if it is malformed. */
static bool read_date(const char *text, int64_t *out_s, const char **out)
{
    static const char shape[] = "0000-00-00T00:00:00";
    int year, month, day, hour, minute, second;

    for (size_t i = 0; shape[i]; i++)
        if (shape[i] == '0' ? !isdigit((unsigned char)text[i]) : text[i] != shape[i])
            return false;
    sscanf(text, "%d-%d-%dT%d:%d:%d", &year, &month, &day, &hour, &minute, &second);
    if (month < 1 || month > 12 || day < 1 || day > date_days_in_month(year, month) || hour > 23 ||
        minute > 59 || second > 60)
        return false;
    *out_s = date_day(year, month, day) * (DAY_MS / 1000) + hour * 3600 + minute * 60 + second;
    *out = text + strlen(shape);
    return true;
}

bool timestamp_read(const char *text, int64_t *out_ms)
{
    int64_t seconds, fraction, offset_s;
    const char *end;

    if (!isdigit((unsigned char)*text))
        return false;
    if (!read_date(text, &seconds, &end))
        return read_seconds(text, out_ms);
    if (!read_offset(read_fraction(end, &fraction), &offset_s))
        return false;
    *out_ms = (seconds - offset_s) * 1000 + fraction;
    return *out_ms >= 0;
}
