#include "server/services/rds/api/member_lines.h"

#include <inttypes.h>
#include <stdlib.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"

#define ID_CHARS      "0123456789abcdefghijklmnopqrstuvwxyz"
#define PROBLEM_CHARS ID_CHARS "-_"

enum { TERM_MAX = INT32_MAX, HALF_LSN_DIGITS = 8 };

static const char *const state_names[] = {
    [DB_MEMBER_UNKNOWN] = "unknown",   [DB_MEMBER_EMPTY] = "empty",
    [DB_MEMBER_COPYING] = "copying",   [DB_MEMBER_REWINDING] = "rewinding",
    [DB_MEMBER_STARTING] = "starting", [DB_MEMBER_FENCED] = "fenced",
    [DB_MEMBER_WAITING] = "waiting",   [DB_MEMBER_STANDBY] = "standby",
    [DB_MEMBER_PRIMARY] = "primary",
};

const char *db_member_state_name(enum db_member_state state)
{
    return state_names[state];
}

char *db_order_format(const struct db_election *election, const char *authority_id)
{
    scope(buffer_fini) struct buffer line = {0};
    const char *comma = "";

    buffer_append_format(&line, "term=%" PRIu64, election->term);
    if (election->stage == DB_STAGE_ELECTING)
        buffer_append_text(&line, " primary=none voters=");
    else
        buffer_append_format(&line, " primary=%d voters=", election->primary);
    db_each_member (number) {
        if (!*election->voters[number].id)
            continue;
        buffer_append_format(&line, "%s%d:%s", comma, number, election->voters[number].id);
        comma = ",";
    }
    if (election->is_planned)
        buffer_append_format(&line, " from=%d", election->primary);
    if (authority_id)
        buffer_append_format(&line, " authority=%s", authority_id);
    return mem_string(buffer_text(&line));
}

/* ---- reports. Each parser returns whether its value is valid. */

static bool parse_state(const char *text, enum db_member_state *out)
{
    for (*out = DB_MEMBER_PRIMARY; *out > DB_MEMBER_UNKNOWN; --*out)
        if (text_equals(text, state_names[*out]))
            return true;
    return false;
}

static bool parse_word(const char *text, const char *alphabet, char *out, size_t size)
{
    size_t len = strspn(text, alphabet);

    if (text[len] || len >= size)
        return false;
    memcpy(out, text, len + 1);
    return true;
}

/* Return what follows the digits, or NULL. */
static const char *scan_half_lsn(const char *text, uint64_t *lsn)
{
    size_t len = strspn(text, "0123456789ABCDEFabcdef");

    if (len == 0 || len > HALF_LSN_DIGITS)
        return NULL;
    *lsn <<= 32;
    for (size_t i = 0; i < len; i++)
        *lsn |= (uint64_t)(text[i] <= '9' ? text[i] - '0' : (text[i] | ' ') - 'a' + 10)
                << 4 * (len - 1 - i);
    return text + len;
}

static bool parse_lsn(const char *text, uint64_t *out)
{
    text = scan_half_lsn(text, out);
    text = text && *text == '/' ? scan_half_lsn(text + 1, out) : NULL;
    return text && !*text;
}

/* Parse "0,2", or "0:96,2:0" if there is a place for the values. */
static bool parse_members(const char *text, bool *out_listed, uint64_t *out_values)
{
    for (uint64_t number; *text; text += *text == ',') {
        text = number_scan(text, 0, DB_MEMBERS - 1, &number);
        if (text && out_values)
            text = *text == ':' ? number_scan(text + 1, 0, INT64_MAX, &out_values[number]) : NULL;
        if (!text)
            return false;
        out_listed[number] = true;
    }
    return true;
}

static bool parse_pair(const char *key, const char *value, struct db_report *report)
{
    if (text_equals(key, "state"))
        return parse_state(value, &report->state);
    if (text_equals(key, "term"))
        return number_parse(value, 0, TERM_MAX, &report->term);
    if (text_equals(key, "id"))
        return parse_word(value, ID_CHARS, report->id, sizeof report->id);
    if (text_equals(key, "timeline"))
        return number_parse(value, 0, TERM_MAX, &report->timeline);
    if (text_equals(key, "lsn"))
        return parse_lsn(value, &report->lsn);
    if (text_equals(key, "acks"))
        return parse_members(value, report->acknowledges, NULL);
    if (text_equals(key, "lag"))
        return parse_members(value, report->has_lag, report->lag_bytes);
    if (text_equals(key, "disk"))
        return number_parse_u32(value, 0, 100, &report->disk_percent);
    if (text_equals(key, "problem"))
        return parse_word(value, PROBLEM_CHARS, report->problem, sizeof report->problem);
    return true;
}

/* A vote without a position would count for every candidate. */
static bool is_complete(const struct db_report *report)
{
    if (report->state == DB_MEMBER_FENCED && (report->timeline == 0 || report->lsn == 0))
        return false;
    return report->state < DB_MEMBER_FENCED ? report->state != DB_MEMBER_UNKNOWN
                                            : *report->id != '\0';
}

struct db_report db_report_parse(const char *line)
{
    scope(text_free) char *words = mem_string(line);
    struct db_report report = {0};
    char *rest = words;

    for (char *value; (value = strsep(&rest, " "));) {
        const char *key = strsep(&value, "=");

        if (value && *value && !parse_pair(key, value, &report))
            return (struct db_report){0};
    }
    return is_complete(&report) ? report : (struct db_report){0};
}
