/*
 * Picks one line to show to users from the end of a failed program's log: the last unindented line
 * that mentions an error, exception, panic or something fatal, or else the last line. For a stack
 * trace that is the headline: "ModuleNotFoundError: No module named 'flask'".
 */
#pragma once

#include <stddef.h>

enum { ERROR_LINE_BYTES = 200 }; /* Longer lines are truncated. */

/* Return that line as valid UTF-8 without control characters, or NULL if the text has no line. The
 * caller frees the result. */
char *error_line_in(const char *text, size_t len);
