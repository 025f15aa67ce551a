/*
 * The task definitions of a scenario's services, as requests of RegisterTaskDefinition: those of
 * samples, of a command, and of the user's files.
 */
#pragma once

#include <jansson.h>

#include "server/lab/rehearsal/scenario.h"

/* Make the definitions of the steps with `from` and `runs`. Their paths are relative to the
 * scenario's file. Returns NULL, or gives a sentence with the line. */
char *definition_read_all(struct scenario *scenario, const char *scenario_path);

/* The definition of a step's sample or store. A sample that calls another service looks for its
 * tasks at this endpoint. Gives; NULL: this program's file has no name that JSON can hold. */
json_t *definition_of_sample(const struct scenario *scenario, const struct scenario_step *step,
                             const char *endpoint);

/* Give a variable to each container, in place of one of that name, unless the value is NULL or not
 * UTF-8. */
void definition_set_variable(json_t *definition, const char *name, const char *value);

/* Whether its tasks are containers with a 127.0.0.1 of their own, in a lab with this runtime. */
bool definition_has_own_loopback(const json_t *definition, const char *runtime);

/* Give a sample's or a command's container the name and the port to which the service's load
 * balancer leads. The service may have none, or be NULL. */
void definition_fit_balancer(json_t *definition, const json_t *service);

/* The request that registers a definition, which may be in the form that DescribeTaskDefinition
 * gives, with or without the answer around it. Borrows; gives. */
json_t *definition_request(const json_t *document);
