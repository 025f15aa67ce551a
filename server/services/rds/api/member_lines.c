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

static const struct {
    const char *name, *description;
} activities[] = {
    [DB_ACTIVITY_NONE] = {"", ""},
    [DB_ACTIVITY_CREATING] = {"creating", "creating the database"},
    [DB_ACTIVITY_STARTING] = {"starting", "starting PostgreSQL"},
    [DB_ACTIVITY_REPLAYING] = {"replaying", "replaying its log"},
    [DB_ACTIVITY_UNLOCKING] = {"unlocking", "restoring the role rdsadmin"},
    [DB_ACTIVITY_CONNECTING] = {"connecting", "connecting to the primary"},
    [DB_ACTIVITY_COPYING] = {"copying", "receiving the primary's data"},
    [DB_ACTIVITY_REWINDING] = {"rewinding", "undoing what the primary lacks"},
    [DB_ACTIVITY_CATCHING_UP] = {"catching-up", "receiving the primary's log"},
};

const char *db_activity_describe(enum db_activity activity)
{
    return activities[activity].description;
}

/* ---- writing */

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

static void append_members(struct buffer *line, const char *key, const bool *is_listed,
                           const uint64_t *values)
{
    const char *comma = "";

    buffer_append_format(line, " %s=", key);
    db_each_member (number) {
        if (!is_listed[number])
            continue;
        buffer_append_format(line, "%s%d", comma, number);
        if (values)
            buffer_append_format(line, ":%" PRIu64, values[number]);
        comma = ",";
    }
}

static void append_word(struct buffer *line, const char *key, const char *word)
{
    if (*word)
        buffer_append_format(line, " %s=%s", key, word);
}

static void append_number(struct buffer *line, const char *key, uint64_t number)
{
    if (number != 0)
        buffer_append_format(line, " %s=%" PRIu64, key, number);
}

char *db_report_format(const struct db_report *report)
{
    scope(buffer_fini) struct buffer line = {0};

    buffer_append_format(&line, "term=%" PRIu64 " id=%s state=%s", report->term, report->id,
                         state_names[report->state]);
    append_number(&line, "timeline", report->timeline);
    if (report->lsn != 0)
        buffer_append_format(&line, " lsn=%" PRIX64 "/%" PRIX64, report->lsn >> 32,
                             report->lsn & UINT32_MAX);
    if (report->state == DB_MEMBER_PRIMARY)
        append_members(&line, "acks", report->acknowledges, NULL);
    if (memchr(report->has_lag, true, sizeof report->has_lag))
        append_members(&line, "lag", report->has_lag, report->lag_bytes);
    append_number(&line, "disk", report->disk_percent);
    append_word(&line, "problem", report->problem);
    append_word(&line, "activity", activities[report->activity].name);
    append_number(&line, "percent", report->percent);
    append_number(&line, "advanced", report->advanced_ms / 1000);
    append_word(&line, "program", report->program);
    return mem_string(buffer_text(&line));
}

/* ---- reading. Each parser returns whether its value is valid. */

typedef bool pair_parser(const char *key, const char *value, void *out);

static bool parse_line(const char *line, pair_parser *parse_pair, void *out)
{
    scope(text_free) char *words = mem_string(line);
    char *rest = words;

    for (char *value; (value = strsep(&rest, " "));) {
        const char *key = strsep(&value, "=");

        if (value && *value && !parse_pair(key, value, out))
            return false;
    }
    return true;
}

/* A later release may have more. */
static bool parse_activity(const char *text, enum db_activity *out)
{
    for (*out = DB_ACTIVITY_COUNT - 1; *out > DB_ACTIVITY_NONE; --*out)
        if (text_equals(text, activities[*out].name))
            break;
    return true;
}

static bool parse_seconds(const char *text, uint64_t *out_ms)
{
    if (!number_parse(text, 0, INT64_MAX / 1000, out_ms))
        return false;
    *out_ms *= 1000;
    return true;
}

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

static bool parse_report_pair(const char *key, const char *value, void *out)
{
    struct db_report *report = out;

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
    if (text_equals(key, "program"))
        return parse_word(value, ID_CHARS, report->program, sizeof report->program);
    if (text_equals(key, "activity"))
        return parse_activity(value, &report->activity);
    if (text_equals(key, "percent"))
        return number_parse_u32(value, 0, 100, &report->percent);
    if (text_equals(key, "advanced"))
        return parse_seconds(value, &report->advanced_ms);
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
    struct db_report report = {0};

    return parse_line(line, parse_report_pair, &report) && is_complete(&report)
               ? report
               : (struct db_report){0};
}

static bool parse_member(const char *text, int *out)
{
    uint32_t number;

    if (!number_parse_u32(text, 0, DB_MEMBERS - 1, &number))
        return false;
    *out = (int)number;
    return true;
}

static bool parse_voters(const char *text, struct db_order *order)
{
    scope(text_free) char *list = mem_string(text);
    char *rest = list;
    int number;

    for (char *id; (id = strsep(&rest, ","));)
        if (!parse_member(strsep(&id, ":"), &number) || !id ||
            !parse_word(id, ID_CHARS, order->voters[number], DB_INCARNATION_SIZE))
            return false;
    return true;
}

static bool parse_order_pair(const char *key, const char *value, void *out)
{
    struct db_order *order = out;

    if (text_equals(key, "term"))
        return number_parse(value, 0, TERM_MAX, &order->term);
    if (text_equals(key, "primary"))
        return text_equals(value, "none") || parse_member(value, &order->primary);
    if (text_equals(key, "from"))
        return text_equals(value, "-1") || parse_member(value, &order->from);
    if (text_equals(key, "voters"))
        return parse_voters(value, order);
    if (text_equals(key, "authority"))
        return parse_word(value, ID_CHARS, order->authority_id, sizeof order->authority_id);
    return true;
}

bool db_order_parse(const char *line, struct db_order *out)
{
    struct db_order order = {.term = UINT64_MAX, .primary = DB_NO_MEMBER, .from = DB_NO_MEMBER};

    if (!parse_line(line, parse_order_pair, &order) || order.term > TERM_MAX)
        return false;
    *out = order;
    return true;
}
