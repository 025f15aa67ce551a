/*
 * Regular expressions with Java's syntax, matched against whole strings in a limited number of
 * steps.
 *
 * Implemented with PCRE2. Syntax that PCRE2 interprets differently from Java (nested classes, && in
 * classes) is refused, so a pattern either means the same as in ECS or is an error.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "server/base/scope.h"

/* Immutable, except while its limits are set: any number of threads may match with it. */
struct pattern;

enum pattern_outcome {
    PATTERN_INVALID = 1, /* *out_problem describes the error at byte *out_offset. */
};

/* Compile a pattern. Returns 0 and sets *out, or PATTERN_INVALID and sets *out_problem. The caller
 * frees either. */
int pattern_parse(const char *text, struct pattern **out, size_t *out_offset, char **out_problem);
void pattern_free(struct pattern *pattern);

/* Limit the steps that one match may take; the default is PATTERN_STEPS. A step takes about ten
 * nanoseconds. */
#define PATTERN_STEPS 10000u
void pattern_limit(struct pattern *pattern, uint32_t steps);

/* Limit the memory of one match to 16 MiB. When the limit is hit depends on PCRE2's build, so do
 * not use this for patterns that apply uses; their low step limit bounds their memory. */
void pattern_limit_memory(struct pattern *pattern);

enum pattern_result {
    PATTERN_NO_MATCH,
    PATTERN_MATCHES,
    PATTERN_GAVE_UP, /* It needs more steps or memory than allowed. */
};

enum pattern_result pattern_match(const struct pattern *pattern, const char *value);

/* Like pattern_parse(), but only for use with pattern_search(), and with a memory limit. Back
 * references are refused. */
int pattern_parse_search(const char *text, struct pattern **out, size_t *out_offset,
                         char **out_problem);

/* Search for the pattern anywhere in the value. Gives up after a million steps in total, or sooner
 * if the steps read many characters. */
enum pattern_result pattern_search(const struct pattern *pattern, const char *value);

SCOPED(struct pattern *, pattern_free);
