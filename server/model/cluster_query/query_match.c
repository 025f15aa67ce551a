#include <string.h>

#include "server/model/cluster_query/query_internal.h"

struct match_state {
    const struct query *query;
    const struct query_subject *subject;
    bool gave_up; /* A pattern took too many steps, so no further pattern is tried. */
};

static bool matches_pattern(struct match_state *match_state, const struct pattern *pattern,
                            const char *text)
{
    enum pattern_result answer =
        match_state->gave_up ? PATTERN_GAVE_UP : pattern_match(pattern, text);

    match_state->gave_up = answer == PATTERN_GAVE_UP;
    return answer == PATTERN_MATCHES;
}

static bool test_has_value(const struct test *test, const char *text)
{
    for (size_t i = 0; i < test->value_count; i++)
        if (strcmp(test->values[i], text) == 0)
            return true;
    return false;
}

static bool order_matches(const struct test *test, int64_t difference)
{
    enum test_order order = difference < 0    ? ORDER_LESS
                            : difference == 0 ? ORDER_EQUAL
                                              : ORDER_GREATER;

    return (test->orders & order) != 0;
}

/* Apply the operator, ignoring test->negated. */
static bool apply_operator(struct match_state *match_state, const struct test *test,
                           const char *text)
{
    switch (test->operation) {
    case TEST_ONE_OF:
        return test_has_value(test, text);
    case TEST_ORDERED:
        return order_matches(test, value_compare(text, test->values[0]));
    case TEST_PATTERN:
        return matches_pattern(match_state, test->pattern, text);
    case TEST_EXISTS:
        break;
    }
    return true;
}

/* A NULL `text` means that the instance has no such value, which matches only !exists. */
static bool text_matches(struct match_state *match_state, const struct test *test, const char *text)
{
    if (!text)
        return test->operation == TEST_EXISTS && test->negated;
    return apply_operator(match_state, test, text) != test->negated;
}

static const char *attribute_value(const struct query_subject *subject, const char *name)
{
    size_t low = 0, high = subject->attribute_count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;
        int order = strcmp(name, subject->attributes[middle].name);

        if (order == 0)
            return subject->attributes[middle].value ? subject->attributes[middle].value : "";
        if (order < 0)
            high = middle;
        else
            low = middle + 1;
    }
    return NULL;
}

static bool any_task_group_matches(struct match_state *match_state, const struct test *test)
{
    for (size_t i = 0; i < match_state->subject->task_group_count; i++)
        if (apply_operator(match_state, test, match_state->subject->task_groups[i]))
            return true;
    return false;
}

static bool test_matches(struct match_state *match_state, const struct test *test)
{
    const struct query_subject *subject = match_state->subject;

    switch (test->subject) {
    case SUBJECT_ATTRIBUTE:
        return text_matches(match_state, test, attribute_value(subject, test->attribute));
    case SUBJECT_AGENT_CONNECTED:
        return text_matches(match_state, test, subject->agent_connected ? "true" : "false");
    case SUBJECT_AGENT_VERSION:
        return text_matches(match_state, test, subject->agent_version);
    case SUBJECT_INSTANCE_ID:
        if (test->operation == TEST_ONE_OF && subject->container_instance_id &&
            test_has_value(test, subject->container_instance_id))
            return !test->negated;
        return text_matches(match_state, test, subject->instance_id);
    case SUBJECT_REGISTERED_AT:
        return order_matches(test, (int64_t)(subject->registered_ms / 1000) - test->number);
    case SUBJECT_RUNNING_TASKS:
        return order_matches(test, subject->running_tasks - test->number);
    case SUBJECT_TASK_GROUP:
        return any_task_group_matches(match_state, test) != test->negated;
    }
    return false;
}

static bool node_matches(struct match_state *match_state, size_t index)
{
    const struct node *node = &match_state->query->nodes[index];
    bool matches;

    if (node->kind == NODE_TEST)
        matches = test_matches(match_state, &node->test);
    else if (node->kind == NODE_AND)
        matches = node_matches(match_state, node->left) && node_matches(match_state, node->right);
    else
        matches = node_matches(match_state, node->left) || node_matches(match_state, node->right);
    return matches != node->inverted;
}

bool query_matches(const struct query *query, const struct query_subject *subject)
{
    struct match_state match_state = {.query = query, .subject = subject};

    return node_matches(&match_state, query->root) && !match_state.gave_up;
}

bool query_is_static(const struct query *query)
{
    for (size_t i = 0; i < query->node_count; i++)
        if (query->nodes[i].kind == NODE_TEST && query->nodes[i].test.subject != SUBJECT_ATTRIBUTE)
            return false;
    return true;
}

bool query_needs_task_groups(const struct query *query)
{
    for (size_t i = 0; i < query->node_count; i++)
        if (query->nodes[i].kind == NODE_TEST && query->nodes[i].test.subject == SUBJECT_TASK_GROUP)
            return true;
    return false;
}
