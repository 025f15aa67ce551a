/*
 * Parses the command of a health check. ECS's documentation requires CMD and arguments, or
 * CMD-SHELL and a shell command line. ECS also accepts:
 *
 *   ["NONE"]                                   no check
 *   ["/healthcheck", "--quick"]                arguments, without CMD
 *   ["curl -f http://localhost/ || exit 1"]    a command line, without CMD-SHELL
 *   ["CMD-SHELL, curl -f http://localhost/"]   one string, as entered in AWS's console
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "proto/ecs.pb-c.h"

enum health_command {
    HEALTH_COMMAND_NONE = 1, /* The health check is explicitly disabled. */
    HEALTH_COMMAND_MALFORMED,
};

/* Parse the command. Returns 0 or HEALTH_COMMAND_*. *out_argv is the argument list or, if
 * *out_shell, one line for the container's shell. The caller frees the array, but not its
 * strings. */
int health_command_read(const Ecs__HealthCheck *check, bool *out_shell, const char ***out_argv,
                        size_t *out_argc);
