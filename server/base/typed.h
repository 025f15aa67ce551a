/*
 * Text as people type it, or paste it from a web page, into a settings file. No-break spaces count
 * as whitespace.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

/* Return the length of the whitespace character at `text`, or 0. */
size_t typed_space(const char *text);

/* Strip whitespace from both ends, in place. The result points into `text`. */
char *typed_trim(char *text);

/* Strip whitespace, the quotes around the whole value, and a trailing comment, in place. A comment
 * starts with one of the characters in `marks`, at the start of a word. The result points into
 * `text`. */
char *typed_value(char *text, const char *marks);

/* Return NULL, or a static error message with the fix if a value that was not in quotes ends in
 * what other files take as a comment or as the end of a line. A shell command may have `;`. */
const char *typed_check_comment(const char *value, bool is_command);

bool typed_starts_with_curly_quote(const char *text);

/* These return NULL, or a static error message with the fix. The first finds an opening quote that
 * is curly or not closed. The second finds characters that no editor shows. */
const char *typed_check_quotes(const char *value);
const char *typed_check_visible(const char *line);
