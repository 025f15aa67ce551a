/*
 * Patterns over JSON objects: EventBridge's event patterns, and the filter policies of SNS.
 *
 *     {"source": ["shop"], "detail": {"price": [{"numeric": [">", 0, "<=", 150]}]}}
 *
 * A pattern is nested as the object is. Each of its leaves is a list, one element of which has to
 * fit: a text, a number, true, false, null, or an object with one of the operators prefix, suffix,
 * equals-ignore-case, wildcard, cidr, anything-but, numeric and exists. "$or" has a list of
 * patterns, one of which has to fit. Where the object has a list, one of its elements has to fit.
 */
#pragma once

#include "server/api/events/content/document.h"

/* What differs between the services. */
struct pattern_dialect {
    bool is_nested;        /* False: only the names of the outermost object may be asked for. */
    unsigned leaves;       /* The most that a pattern may have, */
    unsigned combinations; /* and what the lengths of its lists may multiply to. 0: no limits. */
    double accuracy;       /* Numbers that differ by no more are equal. */
};

extern const struct pattern_dialect event_patterns;

/* Why a pattern, which may be NULL, cannot be followed. Gives; NULL: it can. */
char *event_pattern_problem(const struct pattern_dialect *dialect, const json_t *pattern);

enum pattern_fit {
    PATTERN_DIFFERS,
    PATTERN_FITS,
    PATTERN_TOO_COSTLY, /* Finding out would take millions of comparisons. */
};

enum pattern_fit event_pattern_match(const struct pattern_dialect *dialect, const json_t *pattern,
                                     const json_t *object);

/* The same, and adds its steps to *steps. It is also too costly once these are more than `most`. */
enum pattern_fit event_pattern_match_within(const struct pattern_dialect *dialect,
                                            const json_t *pattern, const json_t *object,
                                            size_t most, size_t *steps);

/* Whether that is PATTERN_FITS. */
bool event_pattern_fits(const struct pattern_dialect *dialect, const json_t *pattern,
                        const json_t *object);

/* Whether an event that has this text under this name may fit, whatever else it has. */
bool event_pattern_admits(const json_t *pattern, const char *name, const char *text);
