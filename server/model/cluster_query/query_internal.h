/*
 * A parsed expression, for server/model/cluster_query/ only: a tree whose nodes are in one array.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/codec/pattern.h"
#include "server/model/cluster_query/query.h"

enum test_subject {
    SUBJECT_AGENT_CONNECTED,
    SUBJECT_AGENT_VERSION,
    SUBJECT_ATTRIBUTE,
    SUBJECT_INSTANCE_ID,
    SUBJECT_REGISTERED_AT,
    SUBJECT_RUNNING_TASKS,
    SUBJECT_TASK_GROUP,
};

enum test_operation {
    TEST_EXISTS,
    TEST_ONE_OF,  /* Uses `values`. */
    TEST_ORDERED, /* Uses `orders`, and values[0] or `number`. */
    TEST_PATTERN, /* Uses `pattern`. */
};

/* The result of comparing an instance's value with the argument. */
enum test_order {
    ORDER_LESS = 1,
    ORDER_EQUAL = 2,
    ORDER_GREATER = 4,
};

struct test {
    enum test_subject subject;
    enum test_operation operation;
    bool negated;    /* !exists, !=, !in, !~ */
    unsigned orders; /* The bits of enum test_order that match. */
    const char *attribute;
    const char **values;
    size_t value_count;
    int64_t number; /* A task count, or seconds since 1970. */
    struct pattern *pattern;
};

enum node_kind {
    NODE_TEST,
    NODE_AND,
    NODE_OR,
};

struct node {
    enum node_kind kind;
    bool inverted; /* Preceded by !. */
    size_t left;   /* Left and right are indexes into query.nodes. */
    size_t right;
    struct test test;
};

struct query {
    char *text; /* A copy of the expression; names and values point into it. */
    struct node *nodes;
    size_t node_count;
    size_t root;
};

/* Compare as strcmp() does, but runs of digits as numbers. */
int value_compare(const char *one, const char *other);

/* Parse a number of tasks: decimal digits only. */
bool value_count_parse(const char *text, int64_t *out);

/* Parse 2018-06-18, or 2018-06-18T22:28:28 with an optional Z or +00:00, into seconds since
 * 1970. */
bool value_time_parse(const char *text, int64_t *out_s);
