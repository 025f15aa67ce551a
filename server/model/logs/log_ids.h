/*
 * Ids of container log lines. The high half identifies the output stream, and the low half is the
 * line's position in it. Pure.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* Return the high half of the id for a container's standard output or standard error. */
uint64_t log_id_source(const char *task_id, const char *container, bool errors);
