/*
 * Generates the configuration of a task's log router, with the same sections as the ECS agent:
 *
 *   inputs    the Unix socket; with bridge and awsvpc also TCP, and Fluent Bit's health check port
 *   filters   include-pattern and exclude-pattern of each container, then ECS's metadata
 *   include   the user's own file
 *   outputs   one for each container whose log options name a plugin
 *
 * Relies on validate_firelens.c to ensure that no option contains a line break. Does no I/O.
 */
#pragma once

#include <stddef.h>

#include "proto/worker.pb-c.h"

/* The socket path and port inside the router's container. */
#define ROUTER_SOCKET_DIR  "/var/run"
#define ROUTER_SOCKET_NAME "fluent.sock"
#define ROUTER_PORT        "24224"

/* Generate the configuration for a definition that has a router. The caller frees the result. */
char *router_config_new(const Ecs__RegisterTaskDefinitionRequest *definition,
                        const Worker__Assignment *assignment);

/* Return the paths at which the router reads its configuration and the user's file from S3. The
 * strings are static. */
const char *router_config_path(const Ecs__ContainerDefinition *router);
const char *router_config_included_path(const Ecs__ContainerDefinition *router);

/* Return the name of the router's environment variable for one of secretOptions. The configuration
 * refers to this variable instead of containing the secret. `container_index` is the container's
 * position in the definition. The caller frees the result. */
char *router_config_variable(const char *option, size_t container_index);
