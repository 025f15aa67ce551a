/*
 * Byte order marks, with which Windows programs start text files. Whatever reads a user's text file
 * skips UTF-8's mark, and refuses a file that has one of UTF-16's.
 */
#pragma once

#include "server/base/bytes.h"

#define BOM_UTF8 "\xef\xbb\xbf"

/* Return the text without UTF-8's mark. */
struct bytes bom_skip(struct bytes text);

/* Return the length of the string's UTF-8 mark, or 0 if it has none. */
size_t bom_length(const char *text);

/* Return an error message if the text is marked as UTF-16, or else NULL. */
const char *bom_check(struct bytes text);

/* Remove UTF-8's mark, and return what bom_check() does. */
const char *bom_remove(struct buffer *text);
