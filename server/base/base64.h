/*
 * Base64 as in JSON: RFC 4648, padded, without line breaks.
 */
#pragma once

#include <stdbool.h>

#include "server/base/bytes.h"

/* Append the base64 encoding of the bytes. */
void base64_append(struct bytes bytes, struct buffer *out);

/* Decode a string and append its bytes. Returns false, with nothing appended, if it is not padded
 * base64. */
bool base64_read(const char *text, struct buffer *out);
