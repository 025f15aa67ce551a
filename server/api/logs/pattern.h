/*
 * Filter patterns of CloudWatch Logs. Pure.
 *
 *   ERROR "no route"            all of these words and phrases are in the line
 *   ?ERROR ?WARN                any of them is
 *   ERROR -timeout              this one is not
 *   { $.level = "ERROR" && ($.ms > 500 || $.path = "/api*") }      the line is JSON, and fits
 *   [ip, ..., status = 5*, bytes]   the line has these fields (pattern_fields.h)
 *   %timed? ?out%               this regular expression is found in it
 *
 * Case counts, and a term is also found within a word. pattern_condition.h has the comparisons of
 * JSON's members and of fields.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "proto/base/bytes.h"

enum { LOG_PATTERN_CHARS = 1024, LOG_PATTERN_PARTS = 64 };

enum log_pattern_outcome {
    LOG_PATTERN_REFUSED = 1,
};

struct log_pattern;

/* text: NULL and "" fit all lines. Gives *out; or refuses, and gives a sentence. */
int log_pattern_parse(const char *text, struct log_pattern **out, char **out_problem);
void log_pattern_free(struct log_pattern *pattern); /* NULL is fine. */

bool log_pattern_fits(const struct log_pattern *pattern, struct bytes line);

/* Something that is wanted of a line. */
struct log_selection {
    const char *selector; /* "$.a.b" of JSON, "$status" or "$3" of fields. */
    char *value;          /* NULL: the line has no text or number there. */
};

/* Can this selector be used with the pattern? */
bool log_pattern_has(const struct log_pattern *pattern, const char *selector);

/* As log_pattern_fits(). If the line fits, this gives the values of selectors that the pattern has.
 */
bool log_pattern_select(const struct log_pattern *pattern, struct bytes line,
                        struct log_selection *selections, size_t count);

/* name: NULL if the pattern gives the field none. number counts from 1. */
typedef void log_field_taker(void *context, const char *name, size_t number, struct bytes value);

/* Call for each field of a line that fits, if it is a pattern of fields. */
void log_pattern_fields(const struct log_pattern *pattern, struct bytes line, log_field_taker *take,
                        void *context);

/* Words and phrases that each line has which fits. Borrowed. */
size_t log_pattern_words(const struct log_pattern *pattern, const char *const **out);

SCOPED(struct log_pattern *, log_pattern_free);
