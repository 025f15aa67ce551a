/*
 * The queue workload of a simulated client. It uses a standard and a FIFO queue, each with a dead
 * letter queue. It sends messages, including duplicates, and receives them. It deletes a received
 * message, changes its visibility timeout or forgets it, and sometimes it uses a stale receipt
 * handle.
 *
 * In the calm phase it only receives, from each queue in turn, and deletes everything.
 */
#pragma once

#include "tests/sim/queue_facts.h"
#include "tests/sim/serve.h"
#include "tests/sim/sim.h"

struct queue_user;

/* to->node is the client's number. Copies the listener. The caller frees the result. */
struct queue_user *queue_user_new(const struct sim *sim, const struct queue_listener *to);
void queue_user_free(struct queue_user *user); /* Accepts NULL. */

/* Return the next request. The caller frees the result. */
struct sim_request *queue_user_next_request(struct queue_user *user, bool is_calm);
/* Handle the response to the last request. Not called if the outcome is unknown. */
void queue_user_on_response(struct queue_user *user, const Command__CommandResult *result);
/* Return how long to wait before the next request. */
uint64_t queue_user_think_us(struct queue_user *user);
