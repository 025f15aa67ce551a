/*
 * The kind of filter pattern that splits lines into fields: [ip, ..., status = 5*, bytes]
 * (pattern.h).
 *
 * Whitespace separates the fields of a line. Text in "quotes" or [brackets] is one field, without
 * the delimiters. An ellipsis stands for any number of fields, and may appear once in a pattern.
 * Without one, the last field gets the rest of the line.
 */
#pragma once

#include "server/api/logs/pattern.h"

struct field_pattern;

/* Parse `text`, which starts at the opening bracket. If it is malformed, return NULL and set
 * *out_error. The caller frees the result. */
struct field_pattern *field_pattern_parse(const char *text, const char **out_error);
void field_pattern_free(struct field_pattern *pattern); /* Accepts NULL. */

/* `name` is a name in the pattern, or a field number. */
bool field_pattern_has(const struct field_pattern *pattern, const char *name);

/* Like log_pattern_select() and log_pattern_fields(). */
bool field_pattern_select(const struct field_pattern *pattern, struct bytes line,
                          struct log_selection *selections, size_t count);
void field_pattern_each(const struct field_pattern *pattern, struct bytes line,
                        log_field_callback *callback, void *context);
