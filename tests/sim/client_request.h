/*
 * The API calls of simulated clients. Translates a client order into the request that the API would
 * have built and into facts for the checkers, and interprets the response.
 */
#pragma once

#include "tests/sim/serve.h"
#include "tests/sim/sim_client.h"

/* The caller frees the result. */
struct sim_request *client_request_new(const struct sim_client_order *order);

/* Returns a static string. */
const char *client_request_action(const struct sim_client_order *order);

/* Return the object that the order reads or changes, borrowed from the order, or NULL if it has no
 * checked object. */
const char *client_request_object(const struct sim_client_order *order);
enum fact_op client_request_op(const struct sim_client_order *order);
uint64_t client_request_value(const struct sim_client_order *order);

/* Return the outcome of a call that ended with CALL_DONE. */
enum fact_outcome client_request_outcome(const struct sim_client_order *order,
                                         const Command__CommandResult *result);
