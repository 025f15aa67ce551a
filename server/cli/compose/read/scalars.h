/*
 * Parses scalars, and formats them as Docker Compose does.
 */
#pragma once

#include "server/cli/compose/project.h"

/* Turns a scalar into its value in the model. Returns NULL after adding an error. */
typedef json_t *scalar_parser(struct project *project, const char *origin, const char *text);

scalar_parser parse_text, parse_boolean, parse_integer, parse_number;
scalar_parser parse_bytes;    /* "1k" becomes "1024". */
scalar_parser parse_duration; /* "90s" becomes "1m30s". */
scalar_parser parse_mode;     /* "440" becomes "0440". */
scalar_parser parse_path;     /* Becomes absolute, and is added to project->local if it was not. */

/* Return the null, boolean or number that a scalar without quotes stands for, or NULL for a
 * string. */
json_t *scalar_resolve(struct project *project, const char *text);

/* Return a string, boolean or number as a string, and "" for anything else. */
const char *scalar_text(struct project *project, const json_t *value);

/* Return the seconds in a duration such as "1m30s", or -1 if it is invalid. */
double scalar_seconds(const char *text);

/* Remove ".", ".." and superfluous slashes, without reading the disk. */
const char *path_clean(struct project *project, const char *path);
