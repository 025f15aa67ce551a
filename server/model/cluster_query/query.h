/*
 * ECS's cluster query language: expressions that select container instances.
 *
 *     attribute:ecs.instance-type =~ g2.* and attribute:ecs.availability-zone != us-east-1d
 *
 *     expression   test | ! expression | (expression)
 *                  expression && expression | expression || expression
 *     test         subject operator [argument]
 *     subject      agentConnected agentVersion attribute:NAME ec2InstanceId
 *                  registeredAt runningTasksCount task:group
 *     operator     == != < <= > >= exists !exists in !in =~ !~
 *     argument     a value; [value, value] for in and !in; a regular expression for =~ and !~
 *
 * Each operator also has a word form: equals, not_equals, less_than, less_than_equal, greater_than,
 * greater_than_equal, not_exists, not_in, matches, not_matches; and, or, not. && binds tighter than
 * ||. A value with spaces, commas or parentheses needs quotes, '...' or "...", which have no
 * escapes. (A regular expression may have parentheses without quotes.)
 *
 * An instance without the attribute matches only !exists: `attribute:retiring != true` selects
 * instances that have the attribute with another value, while `not(attribute:retiring == true)`
 * also selects those without it. An attribute without a value counts as empty. An instance has many
 * task groups: `task:group == web` matches if any of them is web; !=, !in and !~ match if none
 * does. < and > compare runs of digits as numbers: 1.9.0 < 1.14.5. A date means its first second,
 * in UTC unless it has a time zone.
 *
 * The result depends only on the expression and the subject, and takes bounded time: an expression
 * with a pattern that needs too many steps (proto/codec/pattern.h) matches nothing.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/base/scope.h"

/* A parsed expression. Immutable: any number of threads may match with it. */
struct query;

enum query_outcome {
    QUERY_INVALID = 1, /* *out_problem says where and why: "column 15: expected a value". */
};

/* Parse an expression. Returns 0 and sets *out, or QUERY_INVALID and sets *out_problem. The caller
 * frees either. */
int query_parse(const char *text, struct query **out, char **out_problem);
void query_free(struct query *query);

struct query_attribute {
    const char *name;
    const char *value; /* NULL: no value. */
};

/* The properties of a container instance that an expression can test. Borrowed during the call. */
struct query_subject {
    const char *instance_id; /* If this or agent_version is NULL, it matches nothing. */
    /* Also compared with ec2InstanceId. May be NULL. */
    const char *container_instance_id;
    const char *agent_version;
    bool agent_connected;
    uint32_t running_tasks;
    uint64_t registered_ms;
    const struct query_attribute
        *attributes; /* Sorted by name (strcmp), with the built-in ecs.* ones. */
    size_t attribute_count;
    const char *const *task_groups; /* Groups of its tasks that are not STOPPED. */
    size_t task_group_count;
};

bool query_matches(const struct query *query, const struct query_subject *subject);

/* Return whether the result depends only on attributes, so that it can be cached for workers with
 * equal attributes. */
bool query_is_static(const struct query *query);

/* Return whether the expression tests task:group. If not, task_groups may be omitted. */
bool query_needs_task_groups(const struct query *query);

SCOPED(struct query *, query_free);
