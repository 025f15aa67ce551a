#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/limits/ecs.h"
#include "server/base/mem.h"
#include "server/model/cluster_query/query_internal.h"

#define LETTERS         "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define ATTRIBUTE_CHARS LETTERS "0123456789_./\\-"
#define WORD_CHARS      ATTRIBUTE_CHARS ":"
#define BLANKS          " \t\r\n"

/* After the first error no more tokens are consumed, so that all loops end. */
struct reader {
    const char *text;
    const char *at;
    struct query *query;
    unsigned depth;
    char *problem;
};

static const struct subject {
    const char *name;
    enum test_subject subject;
    const char *operators; /* The operators allowed for this subject. */
} subjects[] = {
    {"agentConnected", SUBJECT_AGENT_CONNECTED, "== != in !in =~ !~"},
    {"agentVersion", SUBJECT_AGENT_VERSION, "== != < <= > >="},
    {"attribute:", SUBJECT_ATTRIBUTE, "== != < <= > >= exists !exists in !in =~ !~"},
    {"ec2InstanceId", SUBJECT_INSTANCE_ID, "== != in !in =~ !~"},
    {"registeredAt", SUBJECT_REGISTERED_AT, "== != < <= > >="},
    {"runningTasksCount", SUBJECT_RUNNING_TASKS, "== != < <= > >="},
    {"task:group", SUBJECT_TASK_GROUP, "== != exists !exists in !in =~ !~"},
};

#define SUBJECTS                                                                                   \
    "agentConnected, agentVersion, attribute:NAME, ec2InstanceId, registeredAt, "                  \
    "runningTasksCount or task:group"

static const struct comparison {
    const char *symbol;
    const char *word;
    enum test_operation operation;
    bool negated;
    unsigned orders;
} comparisons[] = {
    /* Longer operators come first: "<=" before "<". */
    {"==", "equals", TEST_ONE_OF, false, ORDER_EQUAL},
    {"!=", "not_equals", TEST_ONE_OF, true, ORDER_LESS | ORDER_GREATER},
    {"<=", "less_than_equal", TEST_ORDERED, false, ORDER_LESS | ORDER_EQUAL},
    {"<", "less_than", TEST_ORDERED, false, ORDER_LESS},
    {">=", "greater_than_equal", TEST_ORDERED, false, ORDER_GREATER | ORDER_EQUAL},
    {">", "greater_than", TEST_ORDERED, false, ORDER_GREATER},
    {"exists", "exists", TEST_EXISTS, false, 0},
    {"!exists", "not_exists", TEST_EXISTS, true, 0},
    {"in", "in", TEST_ONE_OF, false, 0},
    {"!in", "not_in", TEST_ONE_OF, true, 0},
    {"=~", "matches", TEST_PATTERN, false, 0},
    {"!~", "not_matches", TEST_PATTERN, true, 0},
};

#define COUNT(array) (sizeof(array) / sizeof(array)[0])

static size_t count_characters(const char *from, const char *to)
{
    size_t count = 0;

    for (; from < to; from++)
        count += ((unsigned char)*from & 0xc0) != 0x80;
    return count;
}

__attribute__((format(printf, 3, 4))) static void parse_error(struct reader *reader, const char *at,
                                                              const char *format, ...)
{
    char text[512];
    va_list args;

    if (reader->problem)
        return;
    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    reader->problem = mem_format("column %zu: %s", count_characters(reader->text, at) + 1, text);
}

static const char *skip_blanks(struct reader *reader)
{
    reader->at += strspn(reader->at, BLANKS);
    return reader->at;
}

/* Consume the next token if it equals `token`. A word must match as a whole. */
static bool accept_token(struct reader *reader, const char *token)
{
    size_t length = strlen(token);
    const char *at = skip_blanks(reader);

    if (reader->problem || strncmp(at, token, length) != 0)
        return false;
    if (strchr(LETTERS, token[length - 1]) && at[length] && strchr(WORD_CHARS, at[length]))
        return false;
    reader->at += length;
    return true;
}

/* Return a NUL-terminated part of the query's own copy of the expression. It lives as long as the
 * query. */
static const char *store_substring(struct reader *reader, const char *at, size_t length)
{
    char *copy = reader->query->text + (at - reader->text);

    copy[length] = '\0';
    return copy;
}

static void read_attribute(struct reader *reader, struct test *test)
{
    size_t length = strspn(reader->at, ATTRIBUTE_CHARS);

    if (length == 0 || length > LIMIT_ATTRIBUTE_CHARS)
        parse_error(reader, reader->at, "expected an attribute name of 1 to %u characters",
                    LIMIT_ATTRIBUTE_CHARS);
    test->attribute = store_substring(reader, reader->at, length);
    reader->at += length;
}

static const struct subject *read_subject(struct reader *reader, struct test *test)
{
    const char *at = skip_blanks(reader);
    size_t length = strspn(at, WORD_CHARS);

    for (size_t i = 0; i < COUNT(subjects); i++) {
        const char *name = subjects[i].name;
        bool has_name = subjects[i].subject == SUBJECT_ATTRIBUTE;

        if (strncmp(at, name, strlen(name)) != 0 || (!has_name && length != strlen(name)))
            continue;
        reader->at += strlen(name);
        test->subject = subjects[i].subject;
        if (has_name)
            read_attribute(reader, test);
        return &subjects[i];
    }
    parse_error(reader, at, "expected " SUBJECTS);
    return NULL;
}

static bool has_operator(const char *signs, const char *sign)
{
    size_t length = strlen(sign);

    for (const char *at = signs; *at; at += strspn(at, " ")) {
        size_t word = strcspn(at, " ");

        if (word == length && strncmp(at, sign, length) == 0)
            return true;
        at += word;
    }
    return false;
}

static const struct comparison *read_operator(struct reader *reader, const struct subject *subject)
{
    const char *at = skip_blanks(reader);

    for (size_t i = 0; i < COUNT(comparisons); i++)
        if (has_operator(subject->operators, comparisons[i].symbol) &&
            (accept_token(reader, comparisons[i].symbol) ||
             accept_token(reader, comparisons[i].word)))
            return &comparisons[i];
    parse_error(reader, at, "expected one of %s", subject->operators);
    return NULL;
}

enum value_context {
    VALUE_ALONE,
    VALUE_IN_LIST,
    VALUE_PATTERN, /* Balanced parentheses are part of the value. */
};

/* Return the length of an unquoted value. */
static size_t unquoted_length(const char *text, enum value_context value_context)
{
    const char *ends = value_context == VALUE_IN_LIST ? BLANKS "()[],'\"" : BLANKS;
    const char *at = text;
    size_t open = 0;

    for (; *at && !strchr(ends, *at) && strncmp(at, "&&", 2) != 0 && strncmp(at, "||", 2) != 0;
         at++) {
        if (value_context == VALUE_PATTERN && *at == '\\' && at[1])
            at++;
        else if (*at == '(' && value_context == VALUE_PATTERN)
            open++;
        else if (*at == '(' || (*at == ')' && open == 0))
            break;
        else if (*at == ')')
            open--;
    }
    return (size_t)(at - text);
}

/* Parse a value, and set *out_at to its start in the expression. */
static const char *read_value(struct reader *reader, enum value_context value_context,
                              const char **out_at)
{
    const char *at = skip_blanks(reader), *end;
    bool is_quoted = *at == '\'' || *at == '"';
    size_t length;

    if (is_quoted) {
        end = strchr(at + 1, *at);
        if (!end)
            parse_error(reader, at, "expected a closing %c for this quote", *at);
        at++;
        length = end ? (size_t)(end - at) : 0;
    } else {
        length = unquoted_length(at, value_context);
        if (length == 0)
            parse_error(reader, at, "expected a value");
    }
    *out_at = at;
    reader->at = at + length + (is_quoted && !reader->problem);
    return store_substring(reader, at, length);
}

/* Return NULL if the value is valid for this subject, or else a description of what is expected. */
static const char *check_value(struct test *test, const char *value)
{
    switch (test->subject) {
    case SUBJECT_AGENT_CONNECTED:
        return strcmp(value, "true") && strcmp(value, "false") ? "true or false" : NULL;
    case SUBJECT_AGENT_VERSION:
        return *value >= '0' && *value <= '9' ? NULL : "a version such as 1.14.5";
    case SUBJECT_REGISTERED_AT:
        return value_time_parse(value, &test->number)
                   ? NULL
                   : "a date such as 2018-06-18 or 2018-06-18T22:28:28Z";
    case SUBJECT_RUNNING_TASKS:
        return value_count_parse(value, &test->number) ? NULL : "a number of tasks";
    default:
        return NULL;
    }
}

static void add_value(struct reader *reader, struct test *test, enum value_context value_context)
{
    const char *at;
    const char *value = read_value(reader, value_context, &at);
    const char *expected = check_value(test, value);

    if (expected)
        parse_error(reader, at, "expected %s", expected);
    test->values = mem_resize(test->values, test->value_count + 1, sizeof *test->values);
    test->values[test->value_count++] = value;
}

static void read_list(struct reader *reader, struct test *test)
{
    if (!accept_token(reader, "["))
        parse_error(reader, skip_blanks(reader), "expected [ and a list of values");
    do
        add_value(reader, test, VALUE_IN_LIST);
    while (accept_token(reader, ","));
    if (!accept_token(reader, "]"))
        parse_error(reader, skip_blanks(reader), "expected , or ]");
}

static void read_pattern(struct reader *reader, struct test *test)
{
    const char *at;
    const char *text = read_value(reader, VALUE_PATTERN, &at);
    size_t offset = 0;
    char *problem = NULL;

    if (!reader->problem && pattern_parse(text, &test->pattern, &offset, &problem) != 0)
        parse_error(reader, at + offset, "expected a regular expression, but %s", problem);
    free(problem);
}

static bool is_ordered(const struct test *test)
{
    return test->subject == SUBJECT_AGENT_VERSION || test->subject == SUBJECT_REGISTERED_AT ||
           test->subject == SUBJECT_RUNNING_TASKS;
}

static void read_test(struct reader *reader, struct test *test)
{
    const struct subject *subject = read_subject(reader, test);
    const struct comparison *comparison = subject ? read_operator(reader, subject) : NULL;

    if (!comparison)
        return;
    test->operation = comparison->operation;
    test->negated = comparison->negated;
    test->orders = comparison->orders;
    if (comparison->operation == TEST_PATTERN)
        read_pattern(reader, test);
    else if (comparison->operation == TEST_ONE_OF && !comparison->orders)
        read_list(reader, test);
    else if (comparison->operation != TEST_EXISTS)
        add_value(reader, test, VALUE_ALONE);
    if (test->operation == TEST_ONE_OF && is_ordered(test)) { /* 1.0 equals 1.00. */
        test->operation = TEST_ORDERED;
        test->negated = false;
    }
}

static size_t add_node(struct query *query, struct node node)
{
    query->nodes = mem_resize(query->nodes, query->node_count + 1, sizeof *query->nodes);
    query->nodes[query->node_count] = node;
    return query->node_count++;
}

static size_t read_or(struct reader *reader);

static size_t read_group(struct reader *reader)
{
    const char *at = reader->at - 1;
    size_t node;

    if (++reader->depth > LIMIT_QUERY_DEPTH)
        parse_error(reader, at, "expected at most %u levels of nested parentheses",
                    LIMIT_QUERY_DEPTH);
    node = read_or(reader);
    reader->depth--;
    if (!accept_token(reader, ")"))
        parse_error(reader, skip_blanks(reader), "expected &&, || or )");
    return node;
}

static size_t read_operand(struct reader *reader)
{
    bool inverted = false;
    size_t index;

    while (accept_token(reader, "!") || accept_token(reader, "not"))
        inverted = !inverted;
    if (accept_token(reader, "(")) {
        index = read_group(reader);
    } else {
        struct node node = {.kind = NODE_TEST};

        read_test(reader, &node.test);
        index = add_node(reader->query, node);
    }
    reader->query->nodes[index].inverted ^= inverted;
    return index;
}

static size_t read_and(struct reader *reader)
{
    size_t left = read_operand(reader);

    while (accept_token(reader, "&&") || accept_token(reader, "and"))
        left =
            add_node(reader->query,
                     (struct node){.kind = NODE_AND, .left = left, .right = read_operand(reader)});
    return left;
}

static size_t read_or(struct reader *reader)
{
    size_t left = read_and(reader);

    while (accept_token(reader, "||") || accept_token(reader, "or"))
        left = add_node(reader->query,
                        (struct node){.kind = NODE_OR, .left = left, .right = read_and(reader)});
    return left;
}

/* Divide the steps that one match may take among the patterns. */
static void share_steps(struct query *query)
{
    uint32_t count = 0;

    for (size_t i = 0; i < query->node_count; i++)
        count += query->nodes[i].test.pattern != NULL;
    for (size_t i = 0; i < query->node_count; i++)
        if (query->nodes[i].test.pattern)
            pattern_limit(query->nodes[i].test.pattern, PATTERN_STEPS / count);
}

int query_parse(const char *text, struct query **out, char **out_problem)
{
    scope(query_free) struct query *query = mem_new(struct query);
    struct reader reader = {.text = text, .at = text, .query = query};

    query->text = mem_string(text);
    if (count_characters(text, text + strlen(text)) > LIMIT_QUERY_CHARS)
        reader.problem =
            mem_format("column %u: expected the end; an expression must have at most %u characters",
                       LIMIT_QUERY_CHARS + 1, LIMIT_QUERY_CHARS);
    query->root = read_or(&reader);
    if (*skip_blanks(&reader))
        parse_error(&reader, reader.at, "expected &&, || or the end");
    if (reader.problem) {
        *out_problem = reader.problem;
        return QUERY_INVALID;
    }
    share_steps(query);
    *out = steal(query);
    return 0;
}

void query_free(struct query *query)
{
    if (!query)
        return;
    for (size_t i = 0; i < query->node_count; i++) {
        pattern_free(query->nodes[i].test.pattern);
        free(query->nodes[i].test.values);
    }
    free(query->nodes);
    free(query->text);
    free(query);
}
