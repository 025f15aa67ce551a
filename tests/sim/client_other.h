/*
 * Simulated clients' changes to the other services that managers serve: secrets, parameters,
 * scaling and discovery. No checker models them; all managers must reach the same state and keep
 * running.
 *
 * Requests are generated as in the unit tests (tests/unit/request_make.h), for every command of
 * those services, from a separate random stream.
 */
#pragma once

#include "tests/sim/serve.h"
#include "tests/sim/sim.h"

struct others;

struct others *others_new(const struct sim *sim); /* Shared by all clients. */
void others_free(struct others *others);          /* Accepts NULL. */

/* Decide at random whether the next request goes to one of these services. */
bool others_are_due(struct others *others);
/* Generate the next request. `services` is the plan's number of services. The caller frees the
 * result. */
struct sim_request *others_next_request(struct others *others, size_t services);
/* Record the result of a request of this type, so that later requests can refer to the resources
 * that it names. */
void others_learn(struct others *others, const ProtobufCMessageDescriptor *request_type,
                  const Command__CommandResult *result);
