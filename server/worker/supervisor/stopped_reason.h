/*
 * Builds the line that tells users why a task stopped or is UNHEALTHY: the container, its exit code
 * and its last error. For example: "container app, exit code 1: ModuleNotFoundError: No module
 * named 'flask'"
 */
#pragma once

#include "server/worker/supervisor/container.h"

/* Describe a container that exited by itself, or one whose health checks fail. The caller frees the
 * result. */
char *stopped_reason_exited(const struct container *container);
char *stopped_reason_unhealthy(const struct container *container);
