/*
 * The workload for a simulated cluster's controllers (sim_controllers.h), and the facts that it
 * produces. A client sets this up through the API:
 *
 *     PutEvents ──> rule ──┬──> API destination
 *                          v
 *     schedule ─────────> topic ──> two HTTP subscriptions
 *                          ^
 *     metric ──> alarm ────┴──> step policies ──> a service's desired count <── scheduled action
 *
 * Then, until automation_quiesce(), it puts numbered events and moves the metric across the alarm's
 * threshold. The service has no tasks, so its count is only a number.
 */
#pragma once

#include "proto/command.pb-c.h"
#include "proto/state.pb-c.h"
#include "server/base/rng.h"
#include "storage/env/env.h"

struct automation;
struct world;

/* Borrows world until automation_free(). */
struct automation *automation_new(struct world *world);
void automation_free(struct automation *automation); /* Accepts NULL. */

/* From now on no events are put, the metric is constant, and receivers accept everything. */
void automation_quiesce(struct automation *automation);
bool automation_is_quiet(const struct automation *automation);

/* Accessors for the simulated receivers and metric store. */
struct rng *automation_rng(struct automation *automation);
double automation_metric(const struct automation *automation);
/* The receiver number used in FACT_POSTED. */
uint64_t automation_receiver(const char *endpoint);

/* Call when a manager has applied a command; `txn` shows the tables after it. Only the first
 * manager to apply an index produces facts, so they are in log order. */
void automation_applied(struct automation *automation, uint64_t index, struct bytes command,
                        const Command__CommandResult *result, struct txn *txn);
