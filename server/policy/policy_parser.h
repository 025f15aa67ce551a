/*
 * The state of parsing a policy document, including its first error.
 */
#pragma once

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

#include "proto/codec/arena.h"
#include "server/policy/policy.h"

struct policy_parser {
    enum policy_kind kind;
    bool has_variables; /* The document's Version supports variables. */
    struct arena *arena;
    size_t statement; /* From 1; 0 outside of statements. */
    size_t values;    /* Values seen so far. */
    char *error;      /* NULL until something is refused. */
    bool is_resource_optional;
};

/* Record an error with its statement number, and return false. Only the first call counts. */
bool refuse(struct policy_parser *parser, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Allocate zeroed memory from the arena. */
void *policy_parser_alloc(struct policy_parser *parser, size_t count, size_t size);

/* Copy a string into the arena. */
const char *policy_parser_copy(struct policy_parser *parser, const char *text);

/* Access a list, or a single value as a list of one. */
size_t many_count(const json_t *json);
json_t *many_at(json_t *json, size_t index);

/* Count the values of a list. Return false if there are none, or the document has too many. */
bool policy_parser_count(struct policy_parser *parser, const char *element, const json_t *json,
                         size_t *out_count);
