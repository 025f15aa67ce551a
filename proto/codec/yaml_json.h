/*
 * Reads YAML as JSON.
 */
#pragma once

#include <jansson.h>

#include "proto/base/bytes.h"

/* Read the first document. Plain scalars become numbers and booleans if they look like them. Gives;
 * NULL: the text is no YAML, is empty, or is beyond the limits of depth, anchors and size.
 * *out_problem (NULL is fine) then says why and where; gives. */
json_t *yaml_read(struct bytes text, char **out_problem);
