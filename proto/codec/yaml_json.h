/*
 * Parses YAML into JSON values.
 */
#pragma once

#include <jansson.h>

#include "proto/base/bytes.h"

/* Parse the first document. Plain scalars become numbers and booleans if they look like them.
 * Returns NULL if the input is invalid, empty, or exceeds the limits on depth, anchors and size;
 * *out_problem then says why and where (out_problem may be NULL). The caller frees the result or
 * the problem. */
json_t *yaml_read(struct bytes text, char **out_problem);
