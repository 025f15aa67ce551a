/*
 * User-supplied JSON as jansson trees, and the JSON paths that targets use to select parts of it:
 *
 *     $.detail.containers[0].name     one value
 *     $.detail.containers[*].name     an array of all matches; .* does the same for an object
 */
#pragma once

#include <jansson.h>
#include <stdbool.h>

#include "server/base/bytes.h"

static inline void document_free(json_t *document)
{
    json_decref(document);
}

SCOPED(json_t *, document_free);

/* Parse a JSON object or array. Return NULL if `text` is NULL or is neither. The caller frees the
 * result. */
json_t *document_parse(const char *text);

/* Return whether `document` is an object shallow enough to still parse when wrapped in an event. */
bool document_is_detail(const json_t *document);

/* Append any value as compact JSON. */
void document_print(const json_t *value, struct buffer *out);

/* Remove the whitespace between the tokens of valid JSON. Unlike parsing and printing, this
 * preserves how numbers were written. */
void document_minify(char *text);

bool json_path_is_valid(const char *path);

/* Return the value at `path`, or NULL if there is none or the path is invalid. The caller frees the
 * result. */
json_t *json_path_find(const json_t *document, const char *path);
