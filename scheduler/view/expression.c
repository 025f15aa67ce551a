#include "scheduler/view/expression.h"

#include <stdlib.h>

#include "scheduler/view/view_internal.h"
#include "scheduler/view/worker_class.h"
#include "server/base/fnv.h"
#include "server/base/mem.h"
#include "server/model/cluster_query/query.h"

enum verdict { UNKNOWN, ALLOWED, REFUSED };

struct expression {
    char *text;
    size_t refs;
    struct query *query;     /* NULL: invalid. */
    bool is_static;          /* Uses attributes alone. */
    unsigned char *verdicts; /* Cached results, by index of the worker class. */
    size_t verdict_count;
};

struct expression *expression_hold(struct view *view, const char *text)
{
    struct expression *expression = textmap_get(&view->expressions, text);
    char *problem = NULL;

    if (!expression) {
        expression = mem_new(struct expression);
        expression->text = mem_string(text);
        if (query_parse(text, &expression->query, &problem) == 0)
            expression->is_static = query_is_static(expression->query);
        free(problem);
        textmap_add(&view->expressions, expression->text, expression);
    }
    expression->refs++;
    return expression;
}

const char *expression_text(const struct expression *expression)
{
    return expression->text;
}

void expression_release(struct view *view, struct expression *expression)
{
    if (!expression || --expression->refs > 0)
        return;
    textmap_remove(&view->expressions, expression->text);
    query_free(expression->query);
    free(expression->verdicts);
    free(expression->text);
    free(expression);
}

void expression_cache(struct view *view, struct expression *expression)
{
    struct expression **slot = &view->recent[text_hash(expression->text) % EXPRESSIONS_RECENT];

    if (*slot == expression)
        return;
    expression->refs++;
    expression_release(view, *slot);
    *slot = expression;
}

void expressions_fini(struct view *view)
{
    for (size_t i = 0; i < EXPRESSIONS_RECENT; i++)
        expression_release(view, view->recent[i]);
    textmap_fini(&view->expressions);
}

void expressions_clear_class(struct view *view, uint32_t worker_class_index)
{
    for (size_t i = 0; i < view->expressions.cap; i++) {
        struct expression *expression = view->expressions.slots[i].value;

        if (expression && worker_class_index < expression->verdict_count)
            expression->verdicts[worker_class_index] = UNKNOWN;
    }
}

/* ---- evaluation */

static bool evaluate_class(struct expression *expression, const struct worker_class *class)
{
    struct query_subject subject = {.attributes = class->attributes,
                                    .attribute_count = class->attribute_count};

    return query_matches(expression->query, &subject);
}

static unsigned char *verdict_at(const struct view *view, struct expression *expression,
                                 uint32_t worker_class_index)
{
    if (worker_class_index >= expression->verdict_count) {
        expression->verdicts = mem_resize(expression->verdicts, view->worker_class_count, 1);
        while (expression->verdict_count < view->worker_class_count)
            expression->verdicts[expression->verdict_count++] = UNKNOWN;
    }
    return &expression->verdicts[worker_class_index];
}

/* Return the groups of the worker's tasks, one entry per task. The caller frees the array. */
static const char **groups_on(const struct worker *worker, size_t *out_count)
{
    const char **groups = NULL;
    size_t count = 0;

    list_each (link, &worker->residents)
        count++;
    groups = mem_new_array(const char *, count);
    count = 0;
    list_each (link, &worker->residents) {
        const char *group = task_group(list_entry(link, struct task, on_worker));

        if (group)
            groups[count++] = group;
    }
    *out_count = count;
    return groups;
}

static bool evaluate_worker(const struct expression *expression, const struct worker *worker)
{
    struct query_subject subject = {
        .instance_id = worker->name,
        .container_instance_id = worker->id,
        .agent_version = worker->version,
        .agent_connected = worker->connected,
        .running_tasks = worker->running,
        .registered_ms = worker->registered_ms,
        .attributes = worker->class->attributes,
        .attribute_count = worker->class->attribute_count,
    };
    const char **groups = NULL;
    bool matches;

    if (query_needs_task_groups(expression->query))
        groups = groups_on(worker, &subject.task_group_count);
    subject.task_groups = groups;
    matches = query_matches(expression->query, &subject);
    free(groups);
    return matches;
}

bool expression_allows(const struct view *view, struct expression *expression,
                       const struct worker *worker)
{
    unsigned char *verdict;

    if (!expression->query)
        return false;
    if (!expression->is_static)
        return evaluate_worker(expression, worker);
    verdict = verdict_at(view, expression, worker->class->index);
    if (*verdict == UNKNOWN)
        *verdict = evaluate_class(expression, worker->class) ? ALLOWED : REFUSED;
    return *verdict == ALLOWED;
}
