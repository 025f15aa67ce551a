/*
 * Escapes text for HTML, SVG and XML. NULL is treated as an empty string.
 */
#pragma once

#include "server/base/bytes.h"

void markup_text(struct buffer *out, const char *text);

/* Append <tag>text</tag>. `tag` is not escaped, and may include attributes. */
void markup_element(struct buffer *out, const char *tag, const char *text);

/* Append a space and name="value". */
void markup_attribute(struct buffer *out, const char *name, const char *value);
