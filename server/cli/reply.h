/*
 * Reads and prints the managers' JSON answers. Texts are borrowed from the answer.
 */
#pragma once

#include <jansson.h>

#include "proto/base/bytes.h"
#include "server/cli/arguments.h"

/* The value of a key; NULL, or 0, if it is missing or of another type. */
const char *reply_text(const json_t *object, const char *key);
json_int_t reply_number(const json_t *object, const char *key);

/* Print a text of others within a line, on standard output (proto/base/safe_text.h). */
void reply_print_text(const char *text);

/* Print for --json: indented, on standard output. */
void reply_print(const json_t *reply);
/* The same, but it takes the reply. */
void reply_give(json_t *reply);

/* A JSON string of any bytes: what is not UTF-8 is replaced by U+FFFD. Gives. */
json_t *reply_string(const char *text);
json_t *reply_bytes(struct bytes bytes);

/* The flag --json. */
struct arguments_flag reply_json_flag(bool *json);
