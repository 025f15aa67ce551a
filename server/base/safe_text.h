/*
 * Sanitises untrusted strings so that they cannot control a terminal or forge log lines.
 *
 * These are unsafe: control characters (C0, DEL and C1), which start lines and escape sequences;
 * line and paragraph separators; bidirectional controls, which reorder the display; and bytes that
 * are not UTF-8.
 */
#pragma once

#include <stddef.h>

enum { SAFE_TEXT_ESCAPE_BYTES = sizeof "\\u0000" };

/* Inspect the first character of a NUL-terminated string and return its length, at least 1. Sets
 * `escape` to "" if it is safe, and otherwise to its replacement: \u001b, as in JSON, or \xff for a
 * byte that is not UTF-8. */
size_t safe_text_next(const char *text, char escape[SAFE_TEXT_ESCAPE_BYTES]);

/* Return a copy for a table cell or part of a line, with each unsafe character replaced by `?`. The
 * caller frees the result. */
char *safe_text_masked(const char *text);
