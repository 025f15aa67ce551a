/*
 * Conditions in filter patterns, on JSON members or on fields: $.ms > 500 && ($.a = b* || …).
 *
 * The operators are = != < > <= >=, IS NULL, IS TRUE, IS FALSE, EXISTS and NOT EXISTS. Equality
 * compares with a number, a string in which * is a wildcard, or a %regular expression%.
 */
#pragma once

#include "server/api/logs/pattern.h"

#define FIELD_NAME_ENDS " \t\n=!<>()&|,]"

enum { LOG_NUMBER_CHARS = 63 };

/* Parse a finite decimal number. Return false if `text` is not one. */
bool log_number_parse(struct bytes text, double *out);

/* ---- parsing */

/* The parser's state. */
struct pattern_parser {
    const char *at;
    bool uses_fields;  /* Conditions name fields rather than JSON members. */
    const char *error; /* The error message, or NULL. */
    /* The names that conditions compare, borrowed from the conditions. */
    const char *names[LOG_PATTERN_PARTS];
    size_t name_count;
    unsigned depth, parts, regexes;
};

/* Skip whitespace, then consume `token` if it comes next. Return whether it did. */
bool pattern_accept(struct pattern_parser *parser, const char *token);

/* Require the pattern to end here with `token`. */
void pattern_expect_end(struct pattern_parser *parser, const char *token, const char *if_missing);

struct condition;

/* Parse a condition, which the caller frees even on failure. On failure parser->error is set, and
 * the condition may only be freed. */
struct condition *condition_parse(struct pattern_parser *parser);
void condition_free(struct condition *condition); /* Accepts NULL. */

/* ---- evaluation */

enum log_value_kind {
    LOG_VALUE_ABSENT,
    LOG_VALUE_TEXT, /* Includes numbers. */
    LOG_VALUE_NULL,
    LOG_VALUE_TRUE,
    LOG_VALUE_FALSE,
    LOG_VALUE_NESTED, /* An object or an array. */
};

struct log_value {
    enum log_value_kind kind;
    struct bytes text; /* Borrowed from the event, or from `digits`. */
    bool is_number;
    double number;
    char digits[LOG_NUMBER_CHARS + 1];
};

/* Fill in the event's value with this name, if it has one. */
typedef void log_value_finder(const void *event, const char *name, struct log_value *out);

bool condition_holds(const struct condition *condition, log_value_finder *find, const void *event);
