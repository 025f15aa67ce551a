/*
 * Keeps others' texts from acting on a terminal or in a log.
 *
 * Unsafe are the control characters (C0, DEL and C1), which begin lines and escape sequences; the
 * separators of lines and paragraphs; the controls of bidirectional text, which reorder what is
 * shown; and bytes that are not UTF-8.
 */
#pragma once

#include <stddef.h>

enum { SAFE_TEXT_ESCAPE_BYTES = sizeof "\\u0000" };

/* Look at the first character of a text, which ends with a NUL. Returns its length, at least 1.
 * Sets `escape` to "" if it is safe, and otherwise to what stands for it: \u001b, as in JSON, or
 * \xff for a byte that is not UTF-8. */
size_t safe_text_next(const char *text, char escape[SAFE_TEXT_ESCAPE_BYTES]);

/* A copy for a cell or a part of a line: each unsafe character becomes `?`. Gives. */
char *safe_text_masked(const char *text);
