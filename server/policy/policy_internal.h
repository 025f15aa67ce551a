/*
 * The internals of a parsed document, for the parser and the evaluator.
 */
#pragma once

#include "proto/codec/arena.h"
#include "server/policy/condition.h"
#include "server/policy/glob.h"
#include "server/policy/policy.h"
#include "server/policy/principal.h"

/* Action and NotAction, Resource and NotResource. */
struct globs {
    const struct glob *items;
    size_t count;
    bool is_except; /* NotAction or NotResource: the listed items are excluded. */
};

struct statement {
    const char *sid; /* May be NULL. */
    bool is_deny;
    struct globs actions; /* In lower case. */
    struct globs resources;
    struct principals principals; /* Empty in an identity policy. */
    struct conditions conditions;
};

struct policy {
    struct arena arena; /* Owns everything below. */
    enum policy_kind kind;
    size_t chars;
    const struct statement *statements;
    size_t count;
};
