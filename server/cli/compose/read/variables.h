/*
 * Interpolation and environment files, as Docker Compose defines them.
 */
#pragma once

#include "server/cli/compose/project.h"

/* Return a variable of the project, or else of `more` (may be NULL), or NULL. */
const char *variable_get(struct project *project, const json_t *more, const char *name);

/* Replace $$, $NAME, ${NAME} and its forms with -, + and ?. Errors are added to the project. */
const char *variables_interpolate(struct project *project, const char *origin, const json_t *more,
                                  const char *text);

/* Add the variables of an environment file to `out`. With `is_raw`, values are taken literally. */
void variables_parse(struct project *project, const char *path, const char *text, bool is_raw,
                     json_t *out);
void variables_read(struct project *project, const char *origin, const char *path, bool is_raw,
                    json_t *out);
