/*
 * Decides which of a container's lines start a log event, based on the log driver option
 * awslogs-multiline-pattern or awslogs-datetime-format. Other lines belong to the previous event.
 * Pure.
 */
#pragma once

#include <stdbool.h>

#include "proto/codec/pattern.h"
#include "proto/ecs.pb-c.h"

/* Return a regular expression that matches anywhere in a line that starts an event, or NULL if
 * every line is an event. The caller frees the result. */
char *log_events_start_pattern(const Ecs__LogConfiguration *logging);

/* Compile that expression for log_event_begins(). Results are as for pattern_parse(). */
int log_events_parse(const char *begins, struct pattern **out, char **out_problem);

/* Return whether this line starts an event. Only its first kilobyte is inspected. */
bool log_event_begins(const struct pattern *begins, const char *line, size_t len);
