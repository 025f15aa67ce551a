#include "server/cron/schedule.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "server/base/date.h"
#include "server/base/timestamp.h"

enum {
    MINUTE_S = 60,
    HOUR_S = 60 * MINUTE_S,
    DAY_S = 24 * HOUR_S,
    EVERY_HOUR = (1 << 24) - 1,
    SKIPPED_S = 3 * HOUR_S, /* More than any single clock change skips. */
    WEEK_DAYS = 7,
    FIRST_YEAR = 1970,
    LAST_YEAR = 2199,
    WORD_BITS = 64,
    DECIMAL = 10,
    RATE_MAX = 1000000,
};

/* ---- cron fields */

struct field {
    int min, max;
    const char *names; /* Three letters for each value, starting at `min`; NULL: no names. */
};

static const struct field minute = {0, 59, NULL}, hour = {0, 23, NULL},
                          day_of_month = {1, 31, NULL},
                          month = {1, 12, "JANFEBMARAPRMAYJUNJULAUGSEPOCTNOVDEC"},
                          day_of_week = {1, WEEK_DAYS, "SUNMONTUEWEDTHUFRISAT"},
                          year = {FIRST_YEAR, LAST_YEAR, NULL};

static bool has_bit(const uint64_t *set, int bit)
{
    return set[bit / WORD_BITS] >> bit % WORD_BITS & 1;
}

static void set_bit(uint64_t *set, int bit)
{
    set[bit / WORD_BITS] |= 1ULL << bit % WORD_BITS;
}

static bool read_number(const char **text, int max, int *out)
{
    int value = 0;

    if (!isdigit((unsigned char)**text))
        return false;
    for (; isdigit((unsigned char)**text) && value <= max; ++*text)
        value = value * DECIMAL + (**text - '0');
    *out = value;
    return value <= max;
}

static bool read_value(const char **text, const struct field *field, int *out)
{
    for (int i = 0; field->names && i <= field->max - field->min; i++)
        if (strncasecmp(*text, field->names + 3 * (ptrdiff_t)i, 3) == 0) {
            *text += 3;
            *out = field->min + i;
            return true;
        }
    return read_number(text, field->max, out) && *out >= field->min;
}

/* Parse "*", "5", "1-5", "MON-FRI", "10/15" or "0-30/10". A range may wrap around: "FRI-MON". */
static bool read_item(const char **text, const struct field *field, uint64_t *set)
{
    int from = field->min, to = field->max, step = 1, size = field->max - field->min + 1;

    if (**text == '*') {
        ++*text;
    } else {
        if (!read_value(text, field, &from))
            return false;
        if (**text == '-') {
            ++*text;
            if (!read_value(text, field, &to))
                return false;
        } else if (**text != '/') {
            to = from;
        }
    }
    if (**text == '/') {
        ++*text;
        if (!read_number(text, size, &step) || step == 0)
            return false;
    }
    for (int i = 0; i <= (to - from + size) % size; i += step)
        set_bit(set, (from - field->min + i) % size);
    return true;
}

static bool read_set(const char *text, const struct field *field, uint64_t *set)
{
    do {
        if (!read_item(&text, field, set))
            return false;
    } while (*text++ == ',');
    return text[-1] == '\0';
}

static bool read_days(const char *text, struct cron *out)
{
    const char *at = text;

    out->last_day = strcasecmp(text, "L") == 0;
    out->last_workday = strcasecmp(text, "LW") == 0;
    if (out->last_day || out->last_workday)
        return true;
    if (read_value(&at, &day_of_month, &out->near_day) && strcasecmp(at, "W") == 0)
        return true;
    out->near_day = 0;
    return read_set(text, &day_of_month, &out->days);
}

static bool read_weekdays(const char *text, struct cron *out)
{
    const char *at = text;
    int weekday;

    if (strcasecmp(text, "L") == 0)
        text = "SAT";
    if (!read_value(&at, &day_of_week, &weekday))
        return read_set(text, &day_of_week, &out->weekdays);
    if (strcasecmp(at, "L") == 0) {
        set_bit(&out->last_weekday, weekday - 1);
        return true;
    }
    if (*at == '#') {
        at++;
        out->nth_weekday = weekday - 1;
        return read_number(&at, 5, &out->nth) && out->nth > 0 && !*at;
    }
    return read_set(text, &day_of_week, &out->weekdays);
}

enum { CRON_FIELDS = 6, FIELD_CHARS = 128 };

/* Split the string into CRON_FIELDS words. Returns false if it has more or fewer. */
static bool split(const char *text, char words[CRON_FIELDS][FIELD_CHARS])
{
    static const char blanks[] = " \t";

    for (int i = 0; i < CRON_FIELDS; i++) {
        size_t len;

        text += strspn(text, blanks);
        len = strcspn(text, blanks);
        if (len == 0 || len >= FIELD_CHARS)
            return false;
        memcpy(words[i], text, len);
        words[i][len] = '\0';
        text += len;
    }
    return text[strspn(text, blanks)] == '\0';
}

static bool parse_cron(const char *text, struct cron *out, const char **out_why)
{
    char words[CRON_FIELDS][FIELD_CHARS];
    bool any_day, any_weekday;

    *out_why =
        "cron must have six fields: minutes, hours, day of month, month, day of week and year";
    if (!split(text, words))
        return false;
    any_day = strcmp(words[2], "?") == 0;
    any_weekday = strcmp(words[4], "?") == 0;
    *out_why = "exactly one of day of month and day of week must be ?";
    if (any_day == any_weekday)
        return false;
    *out_why = "a cron field has an invalid value";
    return read_set(words[0], &minute, &out->minutes) && read_set(words[1], &hour, &out->hours) &&
           (any_day || read_days(words[2], out)) && read_set(words[3], &month, &out->months) &&
           (any_weekday || read_weekdays(words[4], out)) && read_set(words[5], &year, out->years);
}

/* ---- at and rate */

static bool parse_at(const char *text, int64_t *out)
{
    char utc[sizeof "2026-12-24T18:00:00Z"];
    int64_t ms;

    if (strlen(text) != sizeof utc - 2)
        return false;
    snprintf(utc, sizeof utc, "%.19sZ", text);
    if (!timestamp_read(utc, &ms))
        return false;
    *out = ms / 1000;
    return true;
}

static bool parse_rate(const char *text, int64_t *out)
{
    static const struct {
        const char *one, *several;
        int seconds;
    } units[] = {
        {"minute", "minutes", MINUTE_S}, {"hour", "hours", HOUR_S}, {"day", "days", DAY_S}};
    int value;

    if (!read_number(&text, RATE_MAX, &value) || value == 0 || *text != ' ')
        return false;
    text += strspn(text, " ");
    for (size_t i = 0; i < sizeof units / sizeof *units; i++)
        if (strcasecmp(text, units[i].one) == 0 || strcasecmp(text, units[i].several) == 0) {
            *out = (int64_t)value * units[i].seconds;
            return true;
        }
    return false;
}

/* If `text` has the form "name(...)", copy what is inside the parentheses. */
static bool unwrap_call(const char *text, const char *name, char inside[CRON_FIELDS * FIELD_CHARS])
{
    size_t len = strlen(name), all = strlen(text);

    if (strncmp(text, name, len) != 0 || text[len] != '(' || text[all - 1] != ')' ||
        all - len - 2 >= (size_t)CRON_FIELDS * FIELD_CHARS)
        return false;
    memcpy(inside, text + len + 1, all - len - 2);
    inside[all - len - 2] = '\0';
    return true;
}

bool schedule_parse(const char *text, struct schedule *out, const char **out_why)
{
    char inside[CRON_FIELDS * FIELD_CHARS];

    *out = (struct schedule){0};
    if (unwrap_call(text, "at", inside)) {
        *out_why = "at must have a date and a time: at(2026-12-24T18:00:00)";
        return parse_at(inside, &out->at_s);
    }
    if (unwrap_call(text, "rate", inside)) {
        out->kind = SCHEDULE_RATE;
        *out_why = "rate must have a number and a unit: rate(5 minutes), hours or days";
        return parse_rate(inside, &out->rate_s);
    }
    out->kind = SCHEDULE_CRON;
    *out_why = "it must be at(...), rate(...) or cron(...)";
    return unwrap_call(text, "cron", inside) && parse_cron(inside, &out->cron, out_why);
}

/* ---- times */

/* Return the workday (Monday to Friday) nearest to `day` within the month, or 0 if the month is too
 * short. */
static int workday_near(const struct date *date, int day, int last)
{
    int weekday;

    if (day > last)
        return 0;
    weekday = (date->weekday + day - date->day + 6 * WEEK_DAYS) % WEEK_DAYS;
    if (weekday == 6)
        return day > 1 ? day - 1 : day + 2;
    if (weekday == 0)
        return day < last ? day + 1 : day - 2;
    return day;
}

static bool matches_day(const struct cron *cron, const struct date *date)
{
    int last;

    if (!has_bit(&cron->months, date->month - 1) || !has_bit(cron->years, date->year - FIRST_YEAR))
        return false;
    last = date_days_in_month(date->year, date->month);
    return has_bit(&cron->days, date->day - 1) || has_bit(&cron->weekdays, date->weekday) ||
           (cron->last_day && date->day == last) ||
           (cron->last_workday && date->day == workday_near(date, last, last)) ||
           (cron->near_day && date->day == workday_near(date, cron->near_day, last)) ||
           (has_bit(&cron->last_weekday, date->weekday) && date->day + WEEK_DAYS > last) ||
           (cron->nth && date->weekday == cron->nth_weekday &&
            (date->day - 1) / WEEK_DAYS + 1 == cron->nth);
}

/* Return this day's first scheduled time after after_s, or 0. */
static int64_t next_of_day(const struct cron *cron, const struct time_zone *zone, int64_t day_s,
                           int64_t after_s)
{
    for (int h = 0; h < 24; h++)
        for (int m = 0; m < 60 && has_bit(&cron->hours, h); m++) {
            int64_t at_s;

            if (!has_bit(&cron->minutes, m))
                continue;
            at_s = time_zone_instant(zone, day_s + h * HOUR_S + m * MINUTE_S);
            if (at_s > after_s)
                return at_s;
        }
    return 0;
}

static int64_t next_cron(const struct cron *cron, const struct time_zone *zone, int64_t after_s)
{
    int64_t local_s = after_s + time_zone_offset(zone, after_s) - SKIPPED_S;
    int64_t day = local_s > 0 ? local_s / DAY_S : 0;

    for (struct date date; date = date_of(day), date.year <= LAST_YEAR; day++) {
        int64_t at_s = matches_day(cron, &date) ? next_of_day(cron, zone, day * DAY_S, after_s) : 0;

        if (at_s)
            return at_s;
    }
    return SCHEDULE_NEVER;
}

/* Return the first scheduled minute in (after_s, before_s) that the zone's clocks show for the
 * second time, or before_s. */
static int64_t next_repeated(const struct cron *cron, const struct time_zone *zone, int64_t after_s,
                             int64_t before_s)
{
    if (time_zone_offset(zone, after_s - SKIPPED_S) <= time_zone_offset(zone, after_s + SKIPPED_S))
        return before_s;
    for (int64_t at_s = (after_s / MINUTE_S + 1) * MINUTE_S;
         at_s < before_s && at_s <= after_s + 2 * SKIPPED_S; at_s += MINUTE_S) {
        int64_t local_s = at_s + time_zone_offset(zone, at_s);
        struct date date = date_of(local_s / DAY_S);

        if (local_s >= 0 && date.year <= LAST_YEAR && matches_day(cron, &date) &&
            has_bit(&cron->minutes, (int)(local_s % HOUR_S / MINUTE_S)))
            return at_s;
    }
    return before_s;
}

int64_t schedule_next(const struct schedule *schedule, const struct time_zone *zone,
                      int64_t begin_s, int64_t after_s)
{
    int64_t at_s;

    if (schedule->kind == SCHEDULE_CRON) {
        at_s = next_cron(&schedule->cron, zone, after_s);
        return schedule->cron.hours == EVERY_HOUR
                   ? next_repeated(&schedule->cron, zone, after_s, at_s)
                   : at_s;
    }
    if (schedule->kind == SCHEDULE_RATE)
        return after_s < begin_s
                   ? begin_s
                   : begin_s + ((after_s - begin_s) / schedule->rate_s + 1) * schedule->rate_s;
    at_s = time_zone_instant(zone, schedule->at_s);
    return at_s > after_s ? at_s : SCHEDULE_NEVER;
}

int64_t schedule_last(const struct schedule *schedule, const struct time_zone *zone,
                      int64_t begin_s, int64_t after_s, int64_t until_s)
{
    int64_t last = SCHEDULE_NEVER, next;

    /* For a long interval, search its last day first, since a schedule may fire every minute. */
    if (until_s - after_s > DAY_S) {
        last = schedule_last(schedule, zone, begin_s, until_s - DAY_S, until_s);
        if (last != SCHEDULE_NEVER)
            return last;
    }
    while ((next = schedule_next(schedule, zone, begin_s, after_s)) <= until_s)
        last = after_s = next;
    return last;
}
