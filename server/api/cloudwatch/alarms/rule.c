#include "server/api/cloudwatch/alarms/rule.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "proto/limits/cloudwatch.h"
#include "proto/limits/ecs.h"
#include "server/base/mem.h"

/* A rule is stored in postfix order, as steps for a stack machine. */
enum op { OP_TRUE, OP_FALSE, OP_STATE, OP_NOT, OP_AND, OP_OR };

struct step {
    enum op op;
    State__AlarmState state; /* For OP_STATE: true while the alarm is in this state. */
};

struct alarm_rule {
    struct step steps[LIMIT_ALARM_RULE_STEPS];
    size_t step_count;
    char *names[LIMIT_ALARM_RULE_ALARMS];
    size_t name_count;
};

struct parser {
    const char *at;
    struct alarm_rule *rule;
    unsigned depth;
    const char *error; /* First error message, or NULL. */
};

static bool fail(struct parser *parser, const char *error)
{
    if (!parser->error)
        parser->error = error;
    return false;
}

static bool add_step(struct parser *parser, enum op op, State__AlarmState state)
{
    struct alarm_rule *rule = parser->rule;

    if (rule->step_count == LIMIT_ALARM_RULE_STEPS)
        return fail(parser, "it has too many elements");
    rule->steps[rule->step_count++] = (struct step){op, state};
    return true;
}

static void skip_blanks(struct parser *parser)
{
    while (isspace((unsigned char)*parser->at))
        parser->at++;
}

/* Consume `word` if it comes next as a whole word. */
static bool consume_word(struct parser *parser, const char *word)
{
    size_t len = strlen(word);

    skip_blanks(parser);
    if (strncasecmp(parser->at, word, len) != 0 || isalnum((unsigned char)parser->at[len]) ||
        parser->at[len] == '_')
        return false;
    parser->at += len;
    return true;
}

static bool consume_char(struct parser *parser, char expected)
{
    skip_blanks(parser);
    if (*parser->at != expected)
        return false;
    parser->at++;
    return true;
}

/* ---- alarm names */

/* Return NULL if the closing quote is missing. The caller frees the result. */
static char *quoted_name(struct parser *parser)
{
    char name[LIMIT_ALARM_RULE_CHARS];
    size_t len = 0;

    for (; *parser->at && *parser->at != '"'; parser->at++) {
        if (*parser->at == '\\' && (parser->at[1] == '"' || parser->at[1] == '\\'))
            parser->at++;
        name[len++] = *parser->at;
    }
    if (*parser->at != '"')
        return NULL;
    parser->at++;
    name[len] = '\0';
    return mem_string(name);
}

static char *plain_name(struct parser *parser)
{
    size_t len = strcspn(parser->at, "()\"");
    const char *from = parser->at;

    parser->at += len;
    while (len > 0 && isspace((unsigned char)from[len - 1]))
        len--;
    return mem_format("%.*s", (int)len, from);
}

/* Replace an ARN with the alarm name in it, in place. */
static void strip_arn(char *name)
{
    const char *part = strncmp(name, "arn:", 4) == 0 ? strstr(name, ":alarm:") : NULL;

    if (part)
        memmove(name, part + strlen(":alarm:"), strlen(part + strlen(":alarm:")) + 1);
}

static bool parse_alarm(struct parser *parser, State__AlarmState state)
{
    struct alarm_rule *rule = parser->rule;
    char *name;

    if (!consume_char(parser, '('))
        return fail(parser, "an alarm name in parentheses is missing");
    name = consume_char(parser, '"') ? quoted_name(parser) : plain_name(parser);
    if (!name || !consume_char(parser, ')')) {
        free(name);
        return fail(parser, "the quotes or parentheses around an alarm name are not closed");
    }
    strip_arn(name);
    if (!*name || rule->name_count == LIMIT_ALARM_RULE_ALARMS) {
        fail(parser, *name ? "it has too many alarms" : "an alarm's name is empty");
        free(name);
        return false;
    }
    rule->names[rule->name_count++] = name;
    return add_step(parser, OP_STATE, state);
}

/* ---- the expression */

static bool parse_or(struct parser *parser);

static bool parse_parentheses(struct parser *parser)
{
    bool is_valid;

    if (++parser->depth > LIMIT_QUERY_DEPTH)
        return fail(parser, "its parentheses are nested too deeply");
    is_valid = parse_or(parser);
    parser->depth--;
    return is_valid &&
           (consume_char(parser, ')') || fail(parser, "a closing parenthesis is missing"));
}

static bool parse_operand(struct parser *parser)
{
    static const struct {
        const char *word;
        State__AlarmState state;
    } functions[] = {
        {"ALARM", STATE__ALARM_STATE__ALARM_ALARM},
        {"OK", STATE__ALARM_STATE__ALARM_OK},
        {"INSUFFICIENT_DATA", STATE__ALARM_STATE__ALARM_INSUFFICIENT_DATA},
    };

    if (consume_char(parser, '('))
        return parse_parentheses(parser);
    if (consume_word(parser, "TRUE"))
        return add_step(parser, OP_TRUE, 0);
    if (consume_word(parser, "FALSE"))
        return add_step(parser, OP_FALSE, 0);
    for (size_t i = 0; i < sizeof functions / sizeof *functions; i++)
        if (consume_word(parser, functions[i].word))
            return parse_alarm(parser, functions[i].state);
    return fail(parser, "ALARM(...), OK(...), INSUFFICIENT_DATA(...), TRUE or FALSE is missing");
}

static bool parse_not(struct parser *parser)
{
    bool is_not = false;

    while (consume_word(parser, "NOT"))
        is_not = !is_not;
    return parse_operand(parser) && (!is_not || add_step(parser, OP_NOT, 0));
}

static bool parse_and(struct parser *parser)
{
    if (!parse_not(parser))
        return false;
    while (consume_word(parser, "AND"))
        if (!parse_not(parser) || !add_step(parser, OP_AND, 0))
            return false;
    return true;
}

static bool parse_or(struct parser *parser)
{
    if (!parse_and(parser))
        return false;
    while (consume_word(parser, "OR"))
        if (!parse_and(parser) || !add_step(parser, OP_OR, 0))
            return false;
    return true;
}

int alarm_rule_parse(const char *text, struct alarm_rule **out, const char **out_error)
{
    struct parser parser = {.at = text, .rule = mem_new(struct alarm_rule)};

    if (strlen(text) > LIMIT_ALARM_RULE_CHARS)
        fail(&parser, "it is too long");
    else if (parse_or(&parser)) {
        skip_blanks(&parser);
        if (*parser.at)
            fail(&parser, "it has unexpected text at the end");
    }
    if (parser.error) {
        alarm_rule_free(parser.rule);
        *out_error = parser.error;
        return ALARM_RULE_BAD;
    }
    *out = parser.rule;
    return 0;
}

void alarm_rule_free(struct alarm_rule *rule)
{
    if (!rule)
        return;
    for (size_t i = 0; i < rule->name_count; i++)
        free(rule->names[i]);
    free(rule);
}

size_t alarm_rule_count(const struct alarm_rule *rule)
{
    return rule->name_count;
}

const char *alarm_rule_name(const struct alarm_rule *rule, size_t at)
{
    return rule->names[at];
}

/* ---- evaluation */

bool alarm_rule_holds(const struct alarm_rule *rule, const State__AlarmState *states)
{
    bool stack[LIMIT_ALARM_RULE_STEPS] = {false};
    size_t top = 0, name = 0;

    for (size_t i = 0; i < rule->step_count; i++) {
        switch (rule->steps[i].op) {
        case OP_TRUE:
        case OP_FALSE:
            stack[top++] = rule->steps[i].op == OP_TRUE;
            break;
        case OP_STATE:
            stack[top++] = states[name++] == rule->steps[i].state;
            break;
        case OP_NOT:
            stack[top - 1] = !stack[top - 1];
            break;
        default:
            top--;
            stack[top - 1] = rule->steps[i].op == OP_AND ? stack[top - 1] && stack[top]
                                                         : stack[top - 1] || stack[top];
        }
    }
    return top == 1 && stack[0];
}
