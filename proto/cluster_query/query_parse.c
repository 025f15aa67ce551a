#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/cluster_query/query_inner.h"
#include "proto/limits/ecs.h"

#define LETTERS         "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define ATTRIBUTE_CHARS LETTERS "0123456789_./\\-"
#define WORD_CHARS      ATTRIBUTE_CHARS ":"
#define BLANKS          " \t\r\n"

/* After the first problem no more tokens are taken, so that all loops end. */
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
    const char *signs; /* The operators that it may have. */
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
    const char *sign;
    const char *word;
    enum test_operation operation;
    bool opposite;
    unsigned orders;
} comparisons[] = {
    /* Longer signs come first: "<=" before "<". */
    {"==", "equals", TEST_ONE_OF, false, ORDER_SAME},
    {"!=", "not_equals", TEST_ONE_OF, true, ORDER_LESS | ORDER_MORE},
    {"<=", "less_than_equal", TEST_ORDERED, false, ORDER_LESS | ORDER_SAME},
    {"<", "less_than", TEST_ORDERED, false, ORDER_LESS},
    {">=", "greater_than_equal", TEST_ORDERED, false, ORDER_MORE | ORDER_SAME},
    {">", "greater_than", TEST_ORDERED, false, ORDER_MORE},
    {"exists", "exists", TEST_EXISTS, false, 0},
    {"!exists", "not_exists", TEST_EXISTS, true, 0},
    {"in", "in", TEST_ONE_OF, false, 0},
    {"!in", "not_in", TEST_ONE_OF, true, 0},
    {"=~", "matches", TEST_PATTERN, false, 0},
    {"!~", "not_matches", TEST_PATTERN, true, 0},
};

#define COUNT(array) (sizeof(array) / sizeof(array)[0])

static size_t characters(const char *from, const char *to)
{
    size_t count = 0;

    for (; from < to; from++)
        count += ((unsigned char)*from & 0xc0) != 0x80;
    return count;
}

__attribute__((format(printf, 3, 4))) static void wrong(struct reader *reader, const char *at,
                                                        const char *format, ...)
{
    char text[512];
    va_list args;

    if (reader->problem)
        return;
    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    reader->problem = mem_format("column %zu: %s", characters(reader->text, at) + 1, text);
}

static const char *next(struct reader *reader)
{
    reader->at += strspn(reader->at, BLANKS);
    return reader->at;
}

/* Take the next token if it is this one; a word must match as a whole. */
static bool take(struct reader *reader, const char *token)
{
    size_t length = strlen(token);
    const char *at = next(reader);

    if (reader->problem || strncmp(at, token, length) != 0)
        return false;
    if (strchr(LETTERS, token[length - 1]) && at[length] && strchr(WORD_CHARS, at[length]))
        return false;
    reader->at += length;
    return true;
}

/* Copy a part of the expression, with a NUL at its end; it lives as long as the query. */
static const char *keep(struct reader *reader, const char *at, size_t length)
{
    char *copy = reader->query->text + (at - reader->text);

    copy[length] = '\0';
    return copy;
}

static void read_attribute(struct reader *reader, struct test *test)
{
    size_t length = strspn(reader->at, ATTRIBUTE_CHARS);

    if (length == 0 || length > LIMIT_ATTRIBUTE_CHARS)
        wrong(reader, reader->at, "expected an attribute's name of 1 to %u characters",
              LIMIT_ATTRIBUTE_CHARS);
    test->attribute = keep(reader, reader->at, length);
    reader->at += length;
}

static const struct subject *read_subject(struct reader *reader, struct test *test)
{
    const char *at = next(reader);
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
    wrong(reader, at, "expected " SUBJECTS);
    return NULL;
}

static bool has_sign(const char *signs, const char *sign)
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
    const char *at = next(reader);

    for (size_t i = 0; i < COUNT(comparisons); i++)
        if (has_sign(subject->signs, comparisons[i].sign) &&
            (take(reader, comparisons[i].sign) || take(reader, comparisons[i].word)))
            return &comparisons[i];
    wrong(reader, at, "expected one of %s", subject->signs);
    return NULL;
}

enum place {
    PLACE_ALONE,
    PLACE_IN_LIST,
    PLACE_PATTERN, /* Parentheses in pairs belong to it. */
};

/* The length of a value without quotes. */
static size_t bare_length(const char *text, enum place place)
{
    const char *ends = place == PLACE_IN_LIST ? BLANKS "()[],'\"" : BLANKS;
    const char *at = text;
    size_t open = 0;

    for (; *at && !strchr(ends, *at) && strncmp(at, "&&", 2) != 0 && strncmp(at, "||", 2) != 0;
         at++) {
        if (place == PLACE_PATTERN && *at == '\\' && at[1])
            at++;
        else if (*at == '(' && place == PLACE_PATTERN)
            open++;
        else if (*at == '(' || (*at == ')' && open == 0))
            break;
        else if (*at == ')')
            open--;
    }
    return (size_t)(at - text);
}

/* Read a value; *out_at is where it begins in the text. */
static const char *read_value(struct reader *reader, enum place place, const char **out_at)
{
    const char *at = next(reader), *end;
    bool is_quoted = *at == '\'' || *at == '"';
    size_t length;

    if (is_quoted) {
        end = strchr(at + 1, *at);
        if (!end)
            wrong(reader, at, "expected a second %c somewhere behind this one", *at);
        at++;
        length = end ? (size_t)(end - at) : 0;
    } else {
        length = bare_length(at, place);
        if (length == 0)
            wrong(reader, at, "expected a value");
    }
    *out_at = at;
    reader->at = at + length + (is_quoted && !reader->problem);
    return keep(reader, at, length);
}

/* What a value of this subject should look like, or NULL if it does. */
static const char *unfit(struct test *test, const char *value)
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

static void add_value(struct reader *reader, struct test *test, enum place place)
{
    const char *at;
    const char *value = read_value(reader, place, &at);
    const char *instead = unfit(test, value);

    if (instead)
        wrong(reader, at, "expected %s", instead);
    test->values = mem_resize(test->values, test->value_count + 1, sizeof *test->values);
    test->values[test->value_count++] = value;
}

static void read_list(struct reader *reader, struct test *test)
{
    if (!take(reader, "["))
        wrong(reader, next(reader), "expected [ and a list of values");
    do
        add_value(reader, test, PLACE_IN_LIST);
    while (take(reader, ","));
    if (!take(reader, "]"))
        wrong(reader, next(reader), "expected , or ]");
}

static void read_pattern(struct reader *reader, struct test *test)
{
    const char *at;
    const char *text = read_value(reader, PLACE_PATTERN, &at);
    size_t offset = 0;
    char *problem = NULL;

    if (!reader->problem && pattern_parse(text, &test->pattern, &offset, &problem) != 0)
        wrong(reader, at + offset, "expected a regular expression, but %s", problem);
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
    test->opposite = comparison->opposite;
    test->orders = comparison->orders;
    if (comparison->operation == TEST_PATTERN)
        read_pattern(reader, test);
    else if (comparison->operation == TEST_ONE_OF && !comparison->orders)
        read_list(reader, test);
    else if (comparison->operation != TEST_EXISTS)
        add_value(reader, test, PLACE_ALONE);
    if (test->operation == TEST_ONE_OF && is_ordered(test)) { /* 1.0 equals 1.00. */
        test->operation = TEST_ORDERED;
        test->opposite = false;
    }
}

static size_t add_node(struct query *query, struct node node)
{
    query->nodes = mem_resize(query->nodes, query->node_count + 1, sizeof *query->nodes);
    query->nodes[query->node_count] = node;
    return query->node_count++;
}

static size_t read_either(struct reader *reader);

static size_t read_group(struct reader *reader)
{
    const char *at = reader->at - 1;
    size_t node;

    if (++reader->depth > LIMIT_QUERY_DEPTH)
        wrong(reader, at, "expected at most %u parentheses within each other", LIMIT_QUERY_DEPTH);
    node = read_either(reader);
    reader->depth--;
    if (!take(reader, ")"))
        wrong(reader, next(reader), "expected &&, || or )");
    return node;
}

static size_t read_one(struct reader *reader)
{
    bool inverted = false;
    size_t index;

    while (take(reader, "!") || take(reader, "not"))
        inverted = !inverted;
    if (take(reader, "(")) {
        index = read_group(reader);
    } else {
        struct node node = {.kind = NODE_TEST};

        read_test(reader, &node.test);
        index = add_node(reader->query, node);
    }
    reader->query->nodes[index].inverted ^= inverted;
    return index;
}

static size_t read_both(struct reader *reader)
{
    size_t left = read_one(reader);

    while (take(reader, "&&") || take(reader, "and"))
        left = add_node(reader->query,
                        (struct node){.kind = NODE_BOTH, .left = left, .right = read_one(reader)});
    return left;
}

static size_t read_either(struct reader *reader)
{
    size_t left = read_both(reader);

    while (take(reader, "||") || take(reader, "or"))
        left =
            add_node(reader->query,
                     (struct node){.kind = NODE_EITHER, .left = left, .right = read_both(reader)});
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
    if (characters(text, text + strlen(text)) > LIMIT_QUERY_CHARS)
        reader.problem = mem_format("column %u: expected the end, since an expression has at most "
                                    "%u characters",
                                    LIMIT_QUERY_CHARS + 1, LIMIT_QUERY_CHARS);
    query->root = read_either(&reader);
    if (*next(&reader))
        wrong(&reader, reader.at, "expected &&, || or the end");
    if (reader.problem) {
        *out_problem = reader.problem;
        return QUERY_WRONG;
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
