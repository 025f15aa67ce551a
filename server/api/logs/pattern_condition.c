#include "server/api/logs/pattern_condition.h"

#include <ctype.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/api/logs/pattern_regex.h"
#include "server/base/mem.h"

enum { DEPTH_MAX = 16, REGEXES_MAX = 2 };

enum comparison {
    EQUAL,
    UNEQUAL,
    LESS,
    GREATER,
    AT_MOST,
    AT_LEAST,
    IS_NULL,
    IS_TRUE,
    IS_FALSE,
    EXISTS,
    NOT_EXISTS,
};

/* A comparison, or two joined conditions. */
struct condition {
    char connective;                /* '&' or '|'; 0 for a comparison. */
    struct condition *left, *right; /* Set if `connective` is not 0. */
    char *name; /* A field name, or the path of a JSON member such as "a.b[0]". */
    enum comparison comparison;
    char *value;
    struct pattern *regex; /* Used instead of `value`. */
    bool is_number;
    double number;
};

bool log_number_parse(struct bytes text, double *out)
{
    char digits[LOG_NUMBER_CHARS + 1], *end;
    double number;

    if (text.len == 0 || text.len > LOG_NUMBER_CHARS)
        return false;
    memcpy(digits, text.base, text.len);
    digits[text.len] = '\0';
    if (strspn(digits, "0123456789+-.eE") != text.len)
        return false;
    number = strtod(digits, &end);
    if (*end || !isfinite(number))
        return false;
    *out = number;
    return true;
}

void condition_free(struct condition *condition)
{
    if (!condition)
        return;
    condition_free(condition->left);
    condition_free(condition->right);
    free(condition->name);
    free(condition->value);
    pattern_free(condition->regex);
    free(condition);
}

/* ---- parsing */

bool pattern_accept(struct pattern_parser *parser, const char *token)
{
    size_t len = strlen(token);

    parser->at += strspn(parser->at, " \t\n");
    if (strncasecmp(parser->at, token, len) != 0 ||
        (isalpha((unsigned char)*token) && isalnum((unsigned char)parser->at[len])))
        return false;
    parser->at += len;
    return true;
}

void pattern_expect_end(struct pattern_parser *parser, const char *token, const char *if_missing)
{
    if (parser->error)
        return;
    if (!pattern_accept(parser, token))
        parser->error = if_missing;
    else if (parser->at[strspn(parser->at, " \t\n")])
        parser->error = "there is text after its end";
}

static char *parse_until(struct pattern_parser *parser, const char *end)
{
    size_t len = strcspn(parser->at, end);
    char *text = mem_format("%.*s", (int)len, parser->at);

    parser->at += len;
    return text;
}

static char *parse_quoted(struct pattern_parser *parser)
{
    char *text = mem_string(parser->at), *to = text;
    const char *at = parser->at;

    for (; *at && *at != '"'; at++) {
        if (*at == '\\' && at[1])
            at++;
        *to++ = *at;
    }
    *to = '\0';
    if (!*at)
        parser->error = "a quotation mark is not closed";
    parser->at = at + (*at != '\0');
    return text;
}

static void read_value(struct pattern_parser *parser, struct condition *out)
{
    if (pattern_accept(parser, "\"")) {
        out->value = parse_quoted(parser);
    } else if (pattern_accept(parser, "%")) {
        out->regex = log_regex_read(&parser->at, &parser->error);
        if (++parser->regexes > REGEXES_MAX)
            parser->error = "it has more than two regular expressions";
    } else {
        out->value = parse_until(parser, parser->uses_fields ? " \t\n)&|,]" : " \t\n)&|}");
        out->is_number =
            log_number_parse((struct bytes){out->value, strlen(out->value)}, &out->number);
        if (!*out->value)
            parser->error = "a value is missing";
    }
    if (!parser->error && !out->is_number && out->comparison >= LESS)
        parser->error = "only numbers can be compared with < and >";
}

static void read_comparison(struct pattern_parser *parser, struct condition *out)
{
    static const struct {
        const char *token;
        enum comparison comparison;
    } with_value[] = {{"!=", UNEQUAL}, {"<=", AT_MOST}, {">=", AT_LEAST},
                      {"=", EQUAL},    {"<", LESS},     {">", GREATER}};

    for (size_t i = 0; i < sizeof with_value / sizeof *with_value; i++)
        if (pattern_accept(parser, with_value[i].token)) {
            out->comparison = with_value[i].comparison;
            read_value(parser, out);
            return;
        }
    if (pattern_accept(parser, "IS"))
        out->comparison = pattern_accept(parser, "NULL")    ? IS_NULL
                          : pattern_accept(parser, "TRUE")  ? IS_TRUE
                          : pattern_accept(parser, "FALSE") ? IS_FALSE
                                                            : EQUAL;
    else if (pattern_accept(parser, "NOT"))
        out->comparison = pattern_accept(parser, "EXISTS") ? NOT_EXISTS : EQUAL;
    else if (pattern_accept(parser, "EXISTS"))
        out->comparison = EXISTS;
    if (out->comparison == EQUAL)
        parser->error = "a comparison is missing";
}

static char *read_name(struct pattern_parser *parser)
{
    char *name;

    if (!parser->uses_fields && !pattern_accept(parser, "$.")) {
        parser->error = "a JSON member must be written as $.NAME";
        return NULL;
    }
    name = parse_until(parser, parser->uses_fields ? FIELD_NAME_ENDS : " \t\n=!<>)}&|");
    if (strchr(name, '*'))
        parser->error = "* in a selector is not supported by Cais";
    parser->names[parser->name_count++] = name;
    return name;
}

static struct condition *read_one(struct pattern_parser *parser)
{
    struct condition *out;

    if (++parser->parts > LOG_PATTERN_PARTS || parser->depth > DEPTH_MAX) {
        parser->error = "it has too many parts";
        return NULL;
    }
    if (pattern_accept(parser, "(")) {
        parser->depth++;
        out = condition_parse(parser);
        parser->depth--;
        if (!parser->error && !pattern_accept(parser, ")"))
            parser->error = "a parenthesis is not closed";
        return out;
    }
    out = mem_new(struct condition);
    out->name = read_name(parser);
    if (!parser->error)
        read_comparison(parser, out);
    return out;
}

static struct condition *join(char connective, struct condition *left, struct condition *right)
{
    struct condition *out = mem_new(struct condition);

    out->connective = connective;
    out->left = left;
    out->right = right;
    return out;
}

static struct condition *read_conjunction(struct pattern_parser *parser)
{
    struct condition *out = read_one(parser);

    while (!parser->error && pattern_accept(parser, "&&"))
        out = join('&', out, read_one(parser));
    return out;
}

struct condition *condition_parse(struct pattern_parser *parser)
{
    struct condition *out = read_conjunction(parser);

    while (!parser->error && pattern_accept(parser, "||"))
        out = join('|', out, read_conjunction(parser));
    return out;
}

/* ---- evaluation */

/* Match `value` against `glob`, in which * matches any text. */
static bool matches_glob(struct bytes value, const char *glob)
{
    const char *text = value.base, *star = NULL;
    size_t at = 0, from = 0;

    while (at < value.len)
        if (*glob == '*') {
            star = glob++;
            from = at;
        } else if (*glob && *glob == text[at]) {
            glob++;
            at++;
        } else if (star) {
            glob = star + 1;
            at = ++from;
        } else {
            return false;
        }
    return glob[strspn(glob, "*")] == '\0';
}

static bool is_equal(const struct condition *condition, const struct log_value *value)
{
    if (value->kind != LOG_VALUE_TEXT)
        return false;
    if (condition->regex)
        return log_regex_matches(condition->regex, value->text);
    if (condition->is_number && value->is_number)
        return value->number == condition->number;
    return matches_glob(value->text, condition->value);
}

static bool compares(const struct condition *condition, const struct log_value *value)
{
    const double number = value->number;
    const bool is_number = value->is_number, exists = value->kind != LOG_VALUE_ABSENT;

    switch (condition->comparison) {
    case EQUAL:
        return is_equal(condition, value);
    case UNEQUAL:
        return exists && !is_equal(condition, value);
    case LESS:
        return is_number && number < condition->number;
    case GREATER:
        return is_number && number > condition->number;
    case AT_MOST:
        return is_number && number <= condition->number;
    case AT_LEAST:
        return is_number && number >= condition->number;
    case IS_NULL:
        return value->kind == LOG_VALUE_NULL;
    case IS_TRUE:
        return value->kind == LOG_VALUE_TRUE;
    case IS_FALSE:
        return value->kind == LOG_VALUE_FALSE;
    case EXISTS:
        return exists;
    case NOT_EXISTS:
        return !exists;
    }
    return false;
}

bool condition_holds(const struct condition *condition, log_value_finder *find, const void *event)
{
    struct log_value value = {.kind = LOG_VALUE_ABSENT};

    if (condition->connective == '&')
        return condition_holds(condition->left, find, event) &&
               condition_holds(condition->right, find, event);
    if (condition->connective == '|')
        return condition_holds(condition->left, find, event) ||
               condition_holds(condition->right, find, event);
    find(event, condition->name, &value);
    return compares(condition, &value);
}
