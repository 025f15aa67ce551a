/*
 * Reads a compose file, and merges it into the model with the files that it includes and the
 * services that it extends.
 */
#pragma once

#include "server/cli/compose/project.h"

/* Return a path without "." and "..", or its parent. A relative one starts at the current
 * directory.
 */
const char *path_absolute(struct project *project, const char *path);
const char *path_parent(struct project *project, const char *path);

/* Add the variables of a list of environment files to the project's, which take precedence. If the
 * list is empty, read the project directory's .env, if there is one. */
void compose_file_read_variables(struct project *project, const char *origin, json_t *paths);

/* Return the file as a tree of yaml_read_tree(), with its `path`, and in `file` its name for
 * messages. "-" is standard input. `origin` is where the file is named, or NULL. */
json_t *compose_file_read(struct project *project, const char *origin, const char *path);

void compose_file_merge(struct project *project, json_t *tree);
