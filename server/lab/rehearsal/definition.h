/*
 * Builds the task definitions of a scenario's services as RegisterTaskDefinition requests: for
 * samples, for a command, and from the user's files.
 */
#pragma once

#include <jansson.h>

#include "server/lab/rehearsal/scenario.h"

/* Build the definitions for the steps with `from` and `runs`, whose paths are relative to the
 * scenario file, and give the layout disks if there are volumes. Returns NULL, or an error message
 * with the line number, which the caller frees. */
char *definition_read_all(struct scenario *scenario, const char *scenario_path);

/* Build the definition for a step's sample or store. A sample that calls another service looks up
 * its tasks at `endpoint`. The caller frees the result. Returns NULL if this executable's path
 * cannot be represented in JSON. */
json_t *definition_of_sample(const struct scenario *scenario, const struct scenario_step *step,
                             const char *endpoint);

/* Set or replace an environment variable in each container. Does nothing if `value` is NULL or not
 * UTF-8. */
void definition_set_variable(json_t *definition, const char *name, const char *value);

/* Add a volume, and mount it in each container at `path`. Takes ownership of `volume`. */
void definition_add_volume(json_t *definition, json_t *volume, const char *path);

/* Return whether, in a lab with this runtime, the tasks are containers. */
bool definition_runs_image(const json_t *definition, const char *runtime);

/* Return whether, in a lab with this runtime, the tasks are containers with their own 127.0.0.1. */
bool definition_has_own_loopback(const json_t *definition, const char *runtime);

/* Set the container name and port of a sample or a command to those that the service's load
 * balancer targets. `service` may have no load balancer, or be NULL. */
void definition_match_balancer(json_t *definition, const json_t *service);

/* Return the request that registers a definition. `document` may be in the form that
 * DescribeTaskDefinition returns, with or without the enclosing response. Borrows `document`. The
 * caller frees the result. */
json_t *definition_request(const json_t *document);
