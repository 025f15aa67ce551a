/*
 * A compiled policy pattern, with wildcards and variables.
 *
 * `*` matches any characters, `?` one character, and ${KEY} the request's value for a condition
 * key, taken literally. ${KEY, 'text'} has a default, and ${*}, ${?} and ${$} are the literal
 * characters. A variable without a value matches nothing.
 *
 * Matching needs no allocation and no recursion. It takes fewer steps than the pattern's length
 * times the text's length, both of which are limited.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/codec/arena.h"
#include "server/base/bytes.h"
#include "server/policy/policy.h"

enum glob_syntax {
    GLOB_WILDCARDS = 1,
    GLOB_VARIABLES = 2,
    GLOB_CASELESS = 4, /* ASCII letters match in either case. */
};

struct glob_variable;

/* Up to eight bytes from each end of a string, for comparing in one step. */
struct glob_ends {
    uint64_t head, tail;
};

struct glob {
    struct bytes text; /* Wildcards and variables are encoded as bytes that never occur in UTF-8. */
    size_t prefix_len; /* Literal bytes before the first wildcard or variable. */
    /* Literal bytes after the last one, if that is a '*'. Most strings differ at the ends. */
    size_t suffix_len;
    const struct glob_variable *variables;
    unsigned variable_count;
    bool is_caseless;
    /* The ends of matching strings, and a mask of the bytes that are known. */
    struct glob_ends ends, mask;
};

/* Compile a UTF-8 pattern; `syntax` is a set of glob_syntax flags. The arena owns what *out points
 * to. If a variable is malformed or unknown, return false and set *out_error to a static
 * message. */
bool glob_parse(const char *text, unsigned syntax, struct arena *arena, struct glob *out,
                const char **out_error);

struct glob_ends glob_ends_of(struct bytes text);

/* A quick check of a string's ends, which rejects most strings that do not match. */
static inline bool glob_may_match(const struct glob *glob, const struct glob_ends *ends)
{
    return (((ends->head ^ glob->ends.head) & glob->mask.head) |
            ((ends->tail ^ glob->ends.tail) & glob->mask.tail)) == 0;
}

/* Return whether the whole string matches, with the variables' values from `request`. */
bool glob_match(const struct glob *glob, struct bytes text, const struct policy_request *request);

/* Like glob_match(), for ARNs: no wildcard or variable extends beyond one of the first five
 * parts. */
bool glob_match_arn(const struct glob *glob, struct bytes text,
                    const struct policy_request *request);

/* Call `seen` for the key of each variable. */
void glob_each_key(const struct glob *glob, policy_key_seen *seen, void *context);

/* Return the offset after the fifth colon of a compiled ARN, or 0 if it has fewer colons. */
size_t glob_arn_resource(const struct glob *glob);

/* Return whether the compiled pattern has a variable before `offset`, or anywhere if `offset` is
 * 0. */
bool glob_has_variable_before(const struct glob *glob, size_t offset);
