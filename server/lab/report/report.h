/*
 * The report of a run of scenarios: the JSON described in docs/reference/reports.md. All other
 * formats are rendered from this JSON alone, so they always agree. Pure.
 */
#pragma once

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "server/base/bytes.h"

enum { REPORT_FORMAT = 1 }; /* Incremented when a member is removed or changes its meaning. */

/* What is tested. */
struct report_subject {
    const char *version; /* Cais version. */
    int64_t began_ms;    /* Since 1970. */
    uint64_t seed;
    const char *command; /* The command that repeats the run. */
    const char *commit;  /* NULL if unknown. */
    bool is_modified;    /* Files differ from that commit. */
};

/* Create a report without scenarios. Copies the strings. The caller frees the result. */
json_t *report_begin(const struct report_subject *subject);

/* Add a scenario, and update the verdict and summary. Takes ownership of `result` (result.h). */
void report_add(json_t *report, json_t *result);

/* Each of these appends the whole report in one format. */
void report_json(const json_t *report, struct buffer *out);
void report_html(const json_t *report, struct buffer *out);
void report_junit(const json_t *report, struct buffer *out);
void report_markdown(const json_t *report, struct buffer *out);

/* Append the summary that is printed on the terminal after one scenario. */
void report_text(const json_t *report, const json_t *result, struct buffer *out);

/* ---- helpers for the formats */

/* The members of a row of `cais lab check-zones` that tables show. Ends with NULL. */
extern const char *const report_zone_columns[];

/* Return whether a member equals this string. */
bool report_is(const json_t *object, const char *key, const char *text);

/* Return whether a report or scenario has held without any doubt. */
bool report_is_plain_pass(const json_t *object);

/* Return the verdict of a report or scenario as a heading, such as "Held" or "Did not hold". */
const char *report_heading(const json_t *object);

/* Append a scenario's doubts, if any, as "; but ..." or "; inconclusive: ...". */
void report_append_doubts(const json_t *result, struct buffer *out);

/* Return the sentence that says which world a scenario's result is about (world.h). */
const char *report_world(const json_t *result);

/* Return why a statement failed, or NULL if it did not. */
const char *report_failure(const json_t *statement);

/* Format a report's "began" as "2026-12-24 08:00 UTC". Returns `out`. */
enum { REPORT_DATE_SIZE = 24 };
const char *report_date(const char *began, char out[REPORT_DATE_SIZE]);
