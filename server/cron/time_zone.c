#include "server/cron/time_zone.h"

#include <ctype.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/date.h"
#include "server/base/endian.h"
#include "server/base/mem.h"

enum {
    FILE_BYTES = 64 << 10,
    HEAD_BYTES = 44,
    TYPE_BYTES = 6,
    HOUR_S = 3600,
    DAY_S = 24 * HOUR_S,
    WEEK_DAYS = 7,
    RULE_S = 2 * HOUR_S, /* Default time of day for a transition. */
    OFFSET_HOURS = 24,
    CHANGE_HOURS = 167,
    DECIMAL = 10,
};

/* "M3.5.0/2", "J60", "59": the day of the year and the time of a transition. */
struct transition_rule {
    char kind; /* 'M', 'J', or 'D' for a plain day number. */
    int month, week, day;
    int32_t at_s;
};

/* The rule that applies after the last transition listed in the file. */
struct year_rule {
    int32_t standard_s, summer_s;
    bool has_summer;
    struct transition_rule begin, end;
};

struct time_zone {
    size_t count;
    int64_t *since_s; /* Transition times in order, and the UTC offset from each one on. */
    int32_t *offset_s;
    int32_t first_s; /* Offset before the first transition. */
    bool has_rule;
    struct year_rule rule;
};

struct time_zone *time_zone_utc(void)
{
    return mem_new(struct time_zone);
}

void time_zone_free(struct time_zone *zone)
{
    if (!zone)
        return;
    free(zone->since_s);
    free(zone->offset_s);
    free(zone);
}

/* ---- the rule: "CET-1CEST,M3.5.0,M10.5.0/3" */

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

/* "[+-]hh[:mm[:ss]]" */
static bool read_time(const char **text, int max_hours, int32_t *out)
{
    bool is_negative = **text == '-';
    int part, unit = HOUR_S;

    *out = 0;
    if (**text == '-' || **text == '+')
        ++*text;
    for (int max = max_hours; unit > 0; max = 59, unit /= 60) {
        if (!read_number(text, max, &part))
            return false;
        *out += part * unit;
        if (**text != ':')
            break;
        ++*text;
    }
    *out = is_negative ? -*out : *out;
    return true;
}

/* Skip a zone abbreviation, "CET" or "<+0330>". */
static bool skip_name(const char **text)
{
    const char *begin = *text;

    if (**text == '<') {
        *text = strchr(*text, '>');
        return *text && ++*text;
    }
    while (isalpha((unsigned char)**text))
        ++*text;
    return *text > begin;
}

static bool read_transition_rule(const char **text, struct transition_rule *out)
{
    bool is_read;

    if (*(*text)++ != ',')
        return false;
    out->kind = isdigit((unsigned char)**text) ? 'D' : *(*text)++;
    out->at_s = RULE_S;
    if (out->kind == 'M')
        is_read = read_number(text, 12, &out->month) && *(*text)++ == '.' &&
                  read_number(text, 5, &out->week) && *(*text)++ == '.' &&
                  read_number(text, WEEK_DAYS - 1, &out->day) && out->month > 0 && out->week > 0;
    else
        is_read = (out->kind == 'J' || out->kind == 'D') && read_number(text, 366, &out->day);
    if (is_read && **text == '/') {
        ++*text;
        is_read = read_time(text, CHANGE_HOURS, &out->at_s);
    }
    return is_read;
}

static bool read_rule(const char *text, struct year_rule *out)
{
    int32_t west;

    if (!skip_name(&text) || !read_time(&text, OFFSET_HOURS, &west))
        return false;
    out->standard_s = -west;
    if (!*text)
        return true;
    out->has_summer = true;
    out->summer_s = out->standard_s + HOUR_S;
    if (!skip_name(&text))
        return false;
    if (*text != ',') {
        if (!read_time(&text, OFFSET_HOURS, &west))
            return false;
        out->summer_s = -west;
    }
    return read_transition_rule(&text, &out->begin) && read_transition_rule(&text, &out->end) &&
           !*text;
}

/* Return the local time of the transition in this year. */
static int64_t transition_time(const struct transition_rule *rule, int year)
{
    int64_t first = date_day(year, rule->kind == 'M' ? rule->month : 1, 1);
    int day = rule->day, in_month;

    if (rule->kind == 'J') { /* 'J' never counts February 29. */
        day--;
        if (day >= 59 && date_days_in_month(year, 2) == 29)
            day++;
    } else if (rule->kind == 'M') {
        in_month = date_days_in_month(year, rule->month);
        day = (rule->day - date_of(first).weekday + WEEK_DAYS) % WEEK_DAYS +
              (rule->week - 1) * WEEK_DAYS;
        while (day >= in_month) /* Week 5 is the last one. */
            day -= WEEK_DAYS;
    }
    return (first + day) * DAY_S + rule->at_s;
}

static int32_t offset_by_rule(const struct year_rule *rule, int64_t at_s)
{
    int year = date_of((at_s + rule->standard_s) / DAY_S).year;
    int64_t begin, end;
    bool is_summer;

    if (!rule->has_summer)
        return rule->standard_s;
    begin = transition_time(&rule->begin, year) - rule->standard_s;
    end = transition_time(&rule->end, year) - rule->summer_s;
    is_summer = begin < end ? at_s >= begin && at_s < end : at_s >= begin || at_s < end;
    return is_summer ? rule->summer_s : rule->standard_s;
}

/* ---- the file */

/* A TZif data block: counts followed by arrays. */
struct block {
    uint32_t utc_marks, standard_marks, leaps, times, types, chars;
    const uint8_t *data;
    size_t len;
};

/* time_bytes: 4 in the first block, 8 in the second. */
static bool read_block(struct bytes file, size_t time_bytes, struct block *out)
{
    const uint8_t *head = file.base;
    size_t counts[6];

    if (file.len < HEAD_BYTES || memcmp(head, "TZif", 4) != 0)
        return false;
    for (size_t i = 0; i < 6; i++) {
        counts[i] = be32_get(head + 20 + 4 * i);
        if (counts[i] > FILE_BYTES)
            return false;
    }
    *out = (struct block){
        (uint32_t)counts[0], (uint32_t)counts[1], (uint32_t)counts[2], (uint32_t)counts[3],
        (uint32_t)counts[4], (uint32_t)counts[5], head + HEAD_BYTES,   0};
    out->len = counts[3] * (time_bytes + 1) + counts[4] * TYPE_BYTES + counts[5] +
               counts[2] * (time_bytes + 4) + counts[1] + counts[0];
    return out->len <= file.len - HEAD_BYTES && out->types > 0;
}

static bool read_transitions(const struct block *block, struct time_zone *zone)
{
    const uint8_t *kinds = block->data + 8 * (size_t)block->times;
    const uint8_t *types = kinds + block->times;

    zone->count = block->times;
    zone->since_s = mem_new_array(int64_t, zone->count + 1);
    zone->offset_s = mem_new_array(int32_t, zone->count + 1);
    zone->first_s = (int32_t)be32_get(types);
    for (size_t i = 0; i < zone->count; i++) {
        zone->since_s[i] = (int64_t)be64_get(block->data + 8 * i);
        if (kinds[i] >= block->types || (i > 0 && zone->since_s[i] <= zone->since_s[i - 1]))
            return false;
        zone->offset_s[i] = (int32_t)be32_get(types + TYPE_BYTES * (size_t)kinds[i]);
    }
    return true;
}

/* Parse the footer: one line with the rule, which may be empty. */
static bool read_footer(struct bytes rest, struct time_zone *zone)
{
    const char *text = rest.base, *end = rest.len > 1 ? memchr(text + 1, '\n', rest.len - 1) : NULL;
    scope(text_free) char *line = NULL;

    if (!end || *text != '\n')
        return false;
    line = mem_format("%.*s", (int)(end - text - 1), text + 1);
    zone->has_rule = *line != '\0';
    return !zone->has_rule || read_rule(line, &zone->rule);
}

struct time_zone *time_zone_read(struct bytes file)
{
    scope(time_zone_free) struct time_zone *zone = mem_new(struct time_zone);
    const uint8_t *base = file.base;
    struct block block;
    size_t consumed;

    if (!read_block(file, 4, &block) || base[4] < '2')
        return NULL;
    consumed = HEAD_BYTES + block.len;
    if (!read_block((struct bytes){base + consumed, file.len - consumed}, 8, &block) ||
        !read_transitions(&block, zone))
        return NULL;
    consumed += HEAD_BYTES + block.len;
    return read_footer((struct bytes){base + consumed, file.len - consumed}, zone) ? steal(zone)
                                                                                   : NULL;
}

/* ---- conversions */

int32_t time_zone_offset(const struct time_zone *zone, int64_t at_s)
{
    size_t low = 0, high = zone->count; /* Binary search for the first transition after at_s. */

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (zone->since_s[middle] <= at_s)
            low = middle + 1;
        else
            high = middle;
    }
    if (low == zone->count && zone->has_rule)
        return offset_by_rule(&zone->rule, at_s);
    return low > 0 ? zone->offset_s[low - 1] : zone->first_s;
}

int64_t time_zone_instant(const struct time_zone *zone, int64_t local_s)
{
    int32_t before = time_zone_offset(zone, local_s - DAY_S);
    int32_t after = time_zone_offset(zone, local_s + DAY_S);
    int64_t first = local_s - before, second = local_s - after;

    if (time_zone_offset(zone, first) == before || time_zone_offset(zone, second) != after)
        return first;
    return second;
}
