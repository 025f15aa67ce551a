#include "server/policy/condition.h"

#include <stdio.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/policy/keys.h"

struct comparison {
    const char *name;
    enum operand_type type;
    enum relation relation;
    bool is_negated;
};

/* IAM's operator names, without the set operator prefix and the IfExists suffix. */
static const struct comparison comparisons[] = {
    {"StringEquals", OPERAND_TEXT, EQUAL, false},
    {"StringNotEquals", OPERAND_TEXT, EQUAL, true},
    {"StringEqualsIgnoreCase", OPERAND_CASELESS, EQUAL, false},
    {"StringNotEqualsIgnoreCase", OPERAND_CASELESS, EQUAL, true},
    {"StringLike", OPERAND_PATTERN, EQUAL, false},
    {"StringNotLike", OPERAND_PATTERN, EQUAL, true},
    {"ArnEquals", OPERAND_ARN, EQUAL, false},
    {"ArnNotEquals", OPERAND_ARN, EQUAL, true},
    {"ArnLike", OPERAND_ARN, EQUAL, false},
    {"ArnNotLike", OPERAND_ARN, EQUAL, true},
    {"NumericEquals", OPERAND_NUMBER, EQUAL, false},
    {"NumericNotEquals", OPERAND_NUMBER, EQUAL, true},
    {"NumericLessThan", OPERAND_NUMBER, LESS, false},
    {"NumericLessThanEquals", OPERAND_NUMBER, LESS_OR_EQUAL, false},
    {"NumericGreaterThan", OPERAND_NUMBER, GREATER, false},
    {"NumericGreaterThanEquals", OPERAND_NUMBER, GREATER_OR_EQUAL, false},
    {"DateEquals", OPERAND_TIME, EQUAL, false},
    {"DateNotEquals", OPERAND_TIME, EQUAL, true},
    {"DateLessThan", OPERAND_TIME, LESS, false},
    {"DateLessThanEquals", OPERAND_TIME, LESS_OR_EQUAL, false},
    {"DateGreaterThan", OPERAND_TIME, GREATER, false},
    {"DateGreaterThanEquals", OPERAND_TIME, GREATER_OR_EQUAL, false},
    {"Bool", OPERAND_BOOL, EQUAL, false},
    {"BinaryEquals", OPERAND_BINARY, EQUAL, false},
    {"IpAddress", OPERAND_NETWORK, EQUAL, false},
    {"NotIpAddress", OPERAND_NETWORK, EQUAL, true},
};

/* How many of the request's values must hold. */
enum quantifier {
    /* The key should have one value. With several, one must match, or for a negated operator
     * none. */
    SINGLE_VALUE,
    ANY_VALUE,
    ALL_VALUES,
};

struct condition {
    const struct comparison *comparison; /* NULL for the Null operator. */
    enum quantifier quantifier;
    bool if_exists;
    const char *key;
    /* Its key or a variable's key, if Cais does not support it; or NULL. */
    const char *unsupported;
    const union operand *operands; /* Booleans for the Null operator. */
    size_t count;
};

/* ---- parsing */

static const struct comparison *find_comparison(const char *name, size_t len)
{
    for (size_t i = 0; i < sizeof comparisons / sizeof comparisons[0]; i++)
        if (strlen(comparisons[i].name) == len && memcmp(comparisons[i].name, name, len) == 0)
            return &comparisons[i];
    return NULL;
}

/* Parse an operator such as "ForAnyValue:StringLikeIfExists" into the first fields of *out. */
static bool parse_operator(struct policy_parser *parser, const char *name, struct condition *out)
{
    static const char any[] = "ForAnyValue:", all[] = "ForAllValues:", if_exists[] = "IfExists";
    const char *at = name;
    size_t len;

    *out = (struct condition){0};
    if (strcmp(name, "Null") == 0)
        return true;
    if (text_starts_with(at, any)) {
        out->quantifier = ANY_VALUE;
        at += strlen(any);
    } else if (text_starts_with(at, all)) {
        out->quantifier = ALL_VALUES;
        at += strlen(all);
    }
    len = strlen(at);
    if (len > strlen(if_exists) && strcmp(at + len - strlen(if_exists), if_exists) == 0) {
        out->if_exists = true;
        len -= strlen(if_exists);
    }
    out->comparison = find_comparison(at, len);
    return out->comparison || refuse(parser, "there is no condition operator \"%.64s\"", name);
}

/* Return a value as a string, or NULL for another type. Numbers and booleans need not be quoted. */
static const char *text_of(const json_t *json, enum operand_type type, char buf[32])
{
    if (json_is_string(json))
        return json_string_value(json);
    if (json_is_boolean(json))
        return json_is_true(json) ? "true" : "false";
    if (json_is_integer(json))
        snprintf(buf, 32, "%" JSON_INTEGER_FORMAT, json_integer_value(json));
    else if (json_is_real(json) && type == OPERAND_NUMBER)
        snprintf(buf, 32, "%.17g", json_real_value(json));
    else
        return NULL;
    return buf;
}

static bool parse_values(struct policy_parser *parser, const char *name, json_t *json,
                         struct condition *condition)
{
    enum operand_type type = condition->comparison ? condition->comparison->type : OPERAND_BOOL;
    union operand *operands;

    if (!policy_parser_count(parser, condition->key, json, &condition->count))
        return false;
    operands = policy_parser_alloc(parser, condition->count, sizeof *operands);
    for (size_t i = 0; i < condition->count; i++) {
        const char *error = "a string was expected";
        char buf[32];
        const char *text = text_of(many_at(json, i), type, buf);

        if (!text ||
            !operand_parse(type, text, parser->has_variables, parser->arena, &operands[i], &error))
            return refuse(parser, "%.64s of %.128s: \"%.128s\": %s", name, condition->key,
                          text ? text : "", error);
    }
    condition->operands = operands;
    return true;
}

static bool has_globs(const struct condition *condition)
{
    return condition->comparison && (condition->comparison->type <= OPERAND_ARN ||
                                     condition->comparison->type == OPERAND_BINARY);
}

/* Requests omit the claims whose names have capital letters (server/api/sts/access.c). */
static bool is_supported_claim(const char *key)
{
    return key_is_claim(key) && !strpbrk(key + strcspn(key, ":"), "ABCDEFGHIJKLMNOPQRSTUVWXYZ");
}

static void each_variable(const struct condition *condition, policy_key_seen *seen, void *context)
{
    for (size_t n = 0; n < condition->count && has_globs(condition); n++)
        glob_each_key(&condition->operands[n].glob, seen, context);
}

static size_t count_tests(json_t *json)
{
    const char *name;
    json_t *tests;
    size_t count = 0;

    json_object_foreach(json, name, tests) count += json_object_size(tests);
    return count;
}

/* Parse the tests of one operator. *count is the number of used `items`. */
static bool parse_tests(struct policy_parser *parser, const char *name, json_t *tests,
                        struct condition *items, size_t *count)
{
    struct condition shape;
    const char *key;
    json_t *values;

    if (!parse_operator(parser, name, &shape))
        return false;
    if (!json_is_object(tests))
        return refuse(parser, "%.64s must be an object of condition keys and their values", name);
    json_object_foreach(tests, key, values)
    {
        struct condition *condition = &items[(*count)++];

        *condition = shape;
        /* The default policy of a topic has this older name. */
        condition->key = strcasecmp(key, "aws:SourceOwner") == 0 ? "aws:SourceAccount"
                                                                 : policy_parser_copy(parser, key);
        if (!key_is_valid(key))
            return refuse(parser, "there is no condition key \"%.128s\"", key);
        if (!parse_values(parser, name, values, condition))
            return false;
        each_variable(condition, key_record_unsupported, &condition->unsupported);
        if (key_is_unsupported(condition->key) &&
            !(parser->kind == POLICY_TRUST && is_supported_claim(key)))
            condition->unsupported = condition->key;
    }
    return true;
}

bool conditions_parse(struct policy_parser *parser, json_t *json, struct conditions *out)
{
    struct condition *items;
    const char *name;
    json_t *tests;
    size_t count = 0;

    if (!json_is_object(json))
        return refuse(parser, "Condition must be an object of operators");
    items = policy_parser_alloc(parser, count_tests(json), sizeof *items);
    json_object_foreach(json, name, tests)
    {
        if (!parse_tests(parser, name, tests, items, &count))
            return false;
    }
    *out = (struct conditions){items, count};
    return true;
}

void conditions_each_key(const struct conditions *conditions, policy_key_seen *seen, void *context)
{
    for (size_t i = 0; i < conditions->count; i++) {
        seen(context, conditions->items[i].key);
        each_variable(&conditions->items[i], seen, context);
    }
}

const char *conditions_unsupported_key(const struct conditions *conditions)
{
    for (size_t i = 0; i < conditions->count; i++)
        if (conditions->items[i].unsupported)
            return conditions->items[i].unsupported;
    return NULL;
}

static bool limits_callers(const struct condition *condition)
{
    static const char *const keys[] = {
        "aws:PrincipalAccount", "aws:PrincipalArn", "aws:PrincipalOrgID", "aws:SourceAccount",
        "aws:SourceArn",        "aws:SourceVpc",    "aws:SourceVpce",     "aws:userid"};
    const struct comparison *comparison = condition->comparison;

    if (!comparison || comparison->type != OPERAND_TEXT || comparison->is_negated ||
        condition->if_exists || condition->quantifier == ALL_VALUES)
        return false;
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        if (strcasecmp(condition->key, keys[i]) == 0)
            return true;
    return false;
}

bool conditions_limit_callers(const struct conditions *conditions)
{
    for (size_t i = 0; i < conditions->count; i++)
        if (limits_callers(&conditions->items[i]))
            return true;
    return false;
}

/* A variable counts as a wildcard, because the caller may choose its value. */
static bool is_particular(const struct glob *glob, const char *common_prefix)
{
    const char *text = glob->text.base;
    size_t len = glob->prefix_len;

    while (len > 0 && strchr("*?", text[len - 1])) /* These are literal in StringEquals. */
        len--;
    return len > 0 && strncasecmp(text, common_prefix, len) != 0 &&
           memchr(text, ':', len) != text + len - 1;
}

static bool lists_particular_values(const struct condition *condition, const char *common_prefix)
{
    const struct comparison *comparison = condition->comparison;

    if (!comparison || comparison->is_negated || comparison->relation != EQUAL)
        return false;
    if (comparison->type > OPERAND_PATTERN)
        return comparison->type == OPERAND_NUMBER;
    for (size_t i = 0; i < condition->count; i++)
        if (!is_particular(&condition->operands[i].glob, common_prefix))
            return false;
    return true;
}

bool conditions_restrict_key(const struct conditions *conditions, const char *key,
                             const char *common_prefix, bool may_be_absent)
{
    for (size_t i = 0; i < conditions->count; i++) {
        const struct condition *condition = &conditions->items[i];
        bool accepts_absent = condition->if_exists || condition->quantifier == ALL_VALUES;

        if (strcasecmp(condition->key, key) == 0 && !(may_be_absent && accepts_absent) &&
            lists_particular_values(condition, common_prefix))
            return true;
    }
    return false;
}

/* ---- evaluation */

/* Return whether one value of the request holds: it matches one of the policy's values, or for a
 * negated operator none. */
static bool holds_for(const struct condition *condition, const char *value,
                      const struct policy_request *request)
{
    const struct comparison *comparison = condition->comparison;

    for (size_t i = 0; i < condition->count; i++)
        if (operand_matches(comparison->type, comparison->relation, &condition->operands[i], value,
                            request))
            return !comparison->is_negated;
    return comparison->is_negated;
}

static bool holds_absent(const struct condition *condition)
{
    switch (condition->quantifier) {
    case SINGLE_VALUE:
        return condition->if_exists || condition->comparison->is_negated;
    case ANY_VALUE:
        return condition->if_exists;
    case ALL_VALUES:
        return true;
    }
    return false;
}

static bool null_test_holds(const struct condition *condition, bool is_null)
{
    for (size_t i = 0; i < condition->count; i++)
        if (condition->operands[i].boolean == is_null)
            return true;
    return false;
}

static bool holds(const struct condition *condition, const struct policy_request *request)
{
    const struct policy_key *key = key_in_request(request, condition->key);
    bool needs_all;

    if (!condition->comparison)
        return null_test_holds(condition, !key);
    if (!key)
        return holds_absent(condition);
    needs_all = condition->quantifier == ALL_VALUES ||
                (condition->quantifier == SINGLE_VALUE && condition->comparison->is_negated);
    for (size_t i = 0; i < key->count; i++)
        if (holds_for(condition, key->values[i], request) != needs_all)
            return !needs_all;
    return needs_all;
}

/* Requests to other services do not have the key in AWS either. */
static bool is_undecidable(const struct condition *condition, const struct policy_request *request)
{
    for (const char *const *key = request->unknown_keys; key && *key; key++)
        if (strcasecmp(*key, condition->key) == 0)
            return true;
    if (request->has_unknown_tags && strcasestr(condition->key, ":ResourceTag/"))
        return true;
    return condition->unsupported && key_may_apply(condition->unsupported, request->action) &&
           !key_in_request(request, condition->unsupported);
}

bool conditions_hold(const struct conditions *conditions, const struct policy_request *request,
                     bool is_deny)
{
    for (size_t i = 0; i < conditions->count; i++) {
        const struct condition *condition = &conditions->items[i];
        bool fails_closed = !request->lenient && is_undecidable(condition, request);

        if (!(fails_closed ? is_deny : holds(condition, request)))
            return false;
    }
    return true;
}
