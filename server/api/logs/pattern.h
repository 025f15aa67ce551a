/*
 * CloudWatch Logs filter patterns. Pure.
 *
 *   ERROR "no route"            the line contains all of these words and phrases
 *   ?ERROR ?WARN                the line contains any of them
 *   ERROR -timeout              the line does not contain the term after -
 *   { $.level = "ERROR" && ($.ms > 500 || $.path = "/api*") }      the line is matching JSON
 *   [ip, ..., status = 5*, bytes]   the line has these fields (pattern_fields.h)
 *   %timed? ?out%               this regular expression matches part of the line
 *
 * Matching is case-sensitive, and a term also matches within a word. pattern_condition.h has the
 * comparisons of JSON members and of fields.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "server/base/bytes.h"

enum { LOG_PATTERN_CHARS = 1024, LOG_PATTERN_PARTS = 64 };

enum log_pattern_outcome {
    LOG_PATTERN_REFUSED = 1,
};

struct log_pattern;

/* Parse a pattern. NULL and "" match all lines. Set *out, or return LOG_PATTERN_REFUSED and set
 * *out_problem to an error message. The caller frees either. */
int log_pattern_parse(const char *text, struct log_pattern **out, char **out_problem);
void log_pattern_free(struct log_pattern *pattern); /* Accepts NULL. */

bool log_pattern_matches(const struct log_pattern *pattern, struct bytes line);

/* A value to extract from a line. */
struct log_selection {
    const char *selector; /* "$.a.b" for JSON; "$status" or "$3" for fields. */
    char *value;          /* NULL if the line has no string or number there. */
};

/* Return whether this selector can be used with the pattern. */
bool log_pattern_has_selector(const struct log_pattern *pattern, const char *selector);

/* Like log_pattern_matches(). If the line matches, also set the values of the selections, whose
 * selectors must be valid for the pattern. The caller frees the values. */
bool log_pattern_select(const struct log_pattern *pattern, struct bytes line,
                        struct log_selection *selections, size_t count);

/* `name` is NULL if the pattern does not name the field. `number` counts from 1. */
typedef void log_field_callback(void *context, const char *name, size_t number, struct bytes value);

/* Call `callback` for each field of a matching line, if this is a field pattern. */
void log_pattern_fields(const struct log_pattern *pattern, struct bytes line,
                        log_field_callback *callback, void *context);

/* Get the words and phrases that every matching line contains. They are borrowed. */
size_t log_pattern_words(const struct log_pattern *pattern, const char *const **out);

SCOPED(struct log_pattern *, log_pattern_free);
