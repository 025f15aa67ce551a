/* Rules of composite alarms. */
#include <string.h>

#include "proto/limits/cloudwatch.h"
#include "server/api/cloudwatch/alarms/rule.h"
#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "tests/unit/cases.h"

/* Alarms whose names start with "a" are in ALARM, those with "o" are OK, and all others have
 * insufficient data. */
static State__AlarmState state_of(const char *name)
{
    if (*name == 'a')
        return STATE__ALARM_STATE__ALARM_ALARM;
    return *name == 'o' ? STATE__ALARM_STATE__ALARM_OK
                        : STATE__ALARM_STATE__ALARM_INSUFFICIENT_DATA;
}

static const struct {
    const char *rule;
    bool holds;
} rules[] = {
    {"ALARM(a)", true},
    {"ALARM(o)", false},
    {"OK(o)", true},
    {"INSUFFICIENT_DATA(i)", true},
    {"TRUE", true},
    {"false", false},
    {"NOT ALARM(a)", false},
    {"NOT NOT ALARM(a)", true},
    {"NOT (ALARM(o) OR OK(a))", true},
    {" ALARM ( \"a b (c)\" ) ", true},
    {"ALARM(a b)", true},
    {"ALARM(\"a \\\"quoted\\\" one\")", true},
    {"ALARM(arn:aws:cloudwatch:us-east-1:000000000000:alarm:a)", true},
    {"ALARM(\"arn:aws:cloudwatch:us-east-1:000000000000:alarm:o\")", false},
    /* AND binds tighter than OR, and NOT tighter than both. */
    {"TRUE OR FALSE AND FALSE", true},
    {"(TRUE OR FALSE) AND FALSE", false},
    {"NOT FALSE AND FALSE", false},
    {"FALSE OR TRUE AND NOT ALARM(o) OR FALSE", true},
    {"ALARM(a) AND OK(o) AND INSUFFICIENT_DATA(i) AND NOT OK(a)", true},
};

static const char *const bad[] = {
    "",
    "ALARM",
    "ALARM()",
    "ALARM(\"\")",
    "ALARM(a",
    "ALARM(\"a)",
    "ALARM(a) ALARM(a)",
    "ALARM(a) XOR TRUE",
    "AND TRUE",
    "TRUE AND",
    "(TRUE",
    "TRUE)",
    "NOT",
    "BROKEN(a)",
    "TRUEish",
};

TEST(a_rule_is_calculated, .rows = ROWS(rules))
{
    scope(alarm_rule_free) struct alarm_rule *rule = NULL;
    State__AlarmState states[LIMIT_ALARM_RULE_ALARMS];
    const char *error = "";

    ck_assert_msg(alarm_rule_parse(rules[_i].rule, &rule, &error) == 0, "%s: %s", rules[_i].rule,
                  error);
    for (size_t i = 0; i < alarm_rule_count(rule); i++)
        states[i] = state_of(alarm_rule_name(rule, i));
    ck_assert_msg(alarm_rule_holds(rule, states) == rules[_i].holds, "%s", rules[_i].rule);
}

TEST(an_invalid_alarm_rule_is_refused, .rows = ROWS(bad))
{
    struct alarm_rule *rule = NULL;
    const char *error = NULL;

    ck_assert_msg(alarm_rule_parse(bad[_i], &rule, &error) == ALARM_RULE_BAD, "%s", bad[_i]);
    ck_assert(error && !rule);
}

/* Return `piece` repeated `count` times, followed by `end`. */
static char *repeated(const char *piece, size_t count, const char *end)
{
    struct buffer text = {0};

    for (size_t i = 0; i < count; i++)
        buffer_append_text(&text, piece);
    buffer_append_text(&text, end);
    return (char *)(uintptr_t)buffer_text(&text);
}

TEST(a_rule_has_limits)
{
    static const struct {
        const char *piece;
        size_t count;
        const char *end;
        bool good;
    } rows[] = {
        {"ALARM(a) AND ", LIMIT_ALARM_RULE_ALARMS - 1, "OK(o)", true},
        {"ALARM(a) AND ", LIMIT_ALARM_RULE_ALARMS, "OK(o)", false},
        {"TRUE OR ", LIMIT_ALARM_RULE_STEPS, "TRUE", false},
        {"(", LIMIT_ALARM_RULE_CHARS, "", false},
        {" ", LIMIT_ALARM_RULE_CHARS - 4, "TRUE", true},
        {" ", LIMIT_ALARM_RULE_CHARS, "TRUE", false},
    };

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        scope(text_free) char *text = repeated(rows[i].piece, rows[i].count, rows[i].end);
        scope(alarm_rule_free) struct alarm_rule *rule = NULL;
        const char *error = "";

        ck_assert_msg((alarm_rule_parse(text, &rule, &error) == 0) == rows[i].good, "row %zu: %s",
                      i, error);
    }
}
