/*
 * What the options `volume` and `members` add to a scenario's task definitions.
 */
#pragma once

#include <jansson.h>

#include "server/lab/rehearsal/scenario.h"

/* Give a user's program its volume, its address as a member, and the hosts of all members. */
void stateful_adapt(const struct scenario *scenario, const struct scenario_step *step,
                    json_t *definition);

/* Return an object with the variable NAME_HOSTS of each service whose members run a user's program.
 * The caller frees the result. */
json_t *stateful_variables(const struct scenario *scenario);
