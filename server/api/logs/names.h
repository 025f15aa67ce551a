/*
 * Names of log groups and their streams.
 *
 * A group's ARN is arn:aws:logs:REGION:ACCOUNT:log-group:NAME. Policies and older API members
 * append ":*", which means the group's streams.
 */
#pragma once

#include <stdbool.h>

#include "proto/state.pb-c.h"

/* A name has letters, digits and . - _ / #. The limit, LIMIT_NAME_CHARS, is shorter than in AWS. */
bool log_group_name_is_valid(const char *name);

/* The caller frees the result. */
char *log_group_arn(const State__Settings *settings, const char *name);

/* Return the group name from a name or an ARN, with or without ":*", or NULL if `text` is neither.
 * The region and account are ignored. The caller frees the result. */
char *log_group_of(const char *text);

/* Return the group that a container with this configuration writes to, or NULL if there is none.
 * The result is borrowed from `logging`, which may be NULL. */
const char *log_group_of_container(const Ecs__LogConfiguration *logging);
/* Return the container's stream in that group. The caller frees the result. */
char *log_stream_of_container(const Ecs__LogConfiguration *logging, const char *container,
                              const char *task_id);
