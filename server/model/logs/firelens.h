/*
 * Reads the FireLens settings of a task definition. One container is the log router (Fluent Bit or
 * Fluentd), and containers with the awsfirelens log driver send their lines to it. Pure.
 *
 * All results are borrowed from the arguments.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/ecs.pb-c.h"

/* Options of firelensConfiguration. */
#define FIRELENS_METADATA   "enable-ecs-log-metadata"
#define FIRELENS_FILE_TYPE  "config-file-type"
#define FIRELENS_FILE_VALUE "config-file-value"

/* Options of the log driver. All others are settings of the router's output. */
#define FIRELENS_INCLUDE      "include-pattern"
#define FIRELENS_EXCLUDE      "exclude-pattern"
#define FIRELENS_BUFFER_LIMIT "log-driver-buffer-limit"

/* The attributes of workers that can run such a router. */
#define FIRELENS_FLUENTBIT_ATTRIBUTE "ecs.capability.firelens.fluentbit"
#define FIRELENS_FLUENTD_ATTRIBUTE   "ecs.capability.firelens.fluentd"

enum {
    FIRELENS_BUFFER_LINES = 1 << 20, /* Docker's default. */
    FIRELENS_BUFFER_LINES_MAX = 1 << 29,
};

/* Return the task's log router, or NULL if it has none. */
const Ecs__ContainerDefinition *
firelens_router(const Ecs__RegisterTaskDefinitionRequest *definition);

/* Return true for Fluentd, false for Fluent Bit. */
bool firelens_is_fluentd(const Ecs__ContainerDefinition *router);

/* Return the attribute that a worker needs for this router. */
const char *firelens_attribute(const Ecs__ContainerDefinition *router);

/* Return an option of a router's firelensConfiguration, or NULL if it is not set. */
const char *firelens_router_option(const Ecs__ContainerDefinition *router, const char *key);

/* Return the ARN of the configuration file that this container needs from S3, or NULL if it needs
 * none. */
const char *firelens_object(const Ecs__ContainerDefinition *container);

/* Return the container's logConfiguration if its driver is awsfirelens, otherwise NULL. */
const Ecs__LogConfiguration *firelens_logging(const Ecs__ContainerDefinition *container);

/* Return a log driver option (NULL if it is not set), or whether secretOptions has this name. */
const char *firelens_option(const Ecs__LogConfiguration *logging, const char *key);
bool firelens_has_secret(const Ecs__LogConfiguration *logging, const char *name);

/* Return the key of the option that names the output plugin. */
const char *firelens_plugin_key(const Ecs__ContainerDefinition *router);

/* Return whether the option is passed on to the output plugin. */
bool firelens_is_for_plugin(const Ecs__ContainerDefinition *router, const char *key);

/* Return how many lines may be buffered for the router, or 0 if the option is malformed. */
uint32_t firelens_buffer_limit(const Ecs__LogConfiguration *logging);
