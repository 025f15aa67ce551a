/*
 * The kind of filter pattern that matches JSON lines: { $.level = "ERROR" } (pattern.h).
 */
#pragma once

#include "server/api/logs/pattern_condition.h"

/* Parse `text`, which starts at the opening brace. If it is malformed, return NULL and set
 * *out_error. The caller frees the result. */
struct condition *json_pattern_parse(const char *text, const char **out_error);

/* Like log_pattern_select(). */
bool json_pattern_select(const struct condition *pattern, struct bytes line,
                         struct log_selection *selections, size_t count);
