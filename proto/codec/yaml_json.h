/*
 * Parses YAML into JSON values.
 */
#pragma once

#include <jansson.h>

#include "server/base/bytes.h"

/* Parse the first document. Plain scalars become numbers and booleans if they look like them.
 * Returns NULL if the input is invalid, empty, or exceeds the limits on depth, anchors and size;
 * *out_problem then says why and where (out_problem may be NULL). The caller frees the result or
 * the problem. */
json_t *yaml_read(struct bytes text, char **out_problem);

/* Like yaml_read(), for files that people write. Each node becomes an object:
 *
 *     value  a string, an array of nodes or an object of nodes
 *     line   from 1; for a member, that of its key
 *     tag    such as "!reset" or "tag:yaml.org,2002:str"
 *     plain  whether it is a scalar without quotes
 *
 * Merge keys (<<) are applied. Repeated keys and further documents are refused. */
json_t *yaml_read_tree(struct bytes text, char **out_problem);
