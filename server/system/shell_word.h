/*
 * Builds command lines for a POSIX shell.
 */
#pragma once

#include "server/base/bytes.h"

/* Append one argument, quoted if necessary. */
void shell_append_word(struct buffer *line, const char *word);

/* Append " --NAME VALUE", with the value as one argument. */
void shell_append_flag(struct buffer *line, const char *name, const char *value);
