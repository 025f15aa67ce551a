/*
 * Reads and prints the managers' JSON responses. Returned strings point into the response.
 */
#pragma once

#include <jansson.h>

#include "server/base/bytes.h"
#include "server/cli/arguments.h"

/* Return a member's value, or NULL or 0 if it is missing or has another type. */
const char *reply_text(const json_t *object, const char *key);
json_int_t reply_number(const json_t *object, const char *key);
/* Return whether a member is this string. */
bool reply_has_text(const json_t *object, const char *key, const char *text);

/* Print an untrusted string to standard output, masked so that it stays on one line
 * (server/base/safe_text.h). */
void reply_print_text(const char *text);
/* The same for a message, whose advice is completed (advice.h). */
void reply_print_message(const char *text);

/* Return a size such as "1.5 MiB". The caller frees it. */
char *reply_size(uint64_t bytes);

/* Print indented JSON to standard output, for --json. */
void reply_print(const json_t *reply);
/* Like reply_print(), but takes ownership of `reply`. */
void reply_print_and_free(json_t *reply);

/* Create a JSON string from arbitrary bytes, replacing invalid UTF-8 with U+FFFD. The caller frees
 * the result. */
json_t *reply_string(const char *text);
json_t *reply_bytes(struct bytes bytes);

/* The --json flag. */
struct flag reply_json_flag(bool *json);

/* Loop over the items of the array `key`, which may be absent. */
#define reply_each(one, object, key)                                                               \
    for (size_t at_##one = 0; ((one) = json_array_get(json_object_get(object, key), at_##one));    \
         at_##one++)
