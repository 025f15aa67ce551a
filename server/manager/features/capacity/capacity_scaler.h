/*
 * Managed scaling of capacity providers. While this manager leads, it evaluates their pools every
 * few seconds and executes the decisions of scheduler/placement/pool_scaling.h.
 *
 * A machine is removed in three steps: its worker is drained and marked in the log, the operator's
 * command removes it, and the worker is deregistered. A new leader finds the mark and runs the
 * command again.
 *
 * Pools that have an Auto Scaling group are left to group_scaler.h.
 *
 * The controller's run blocks, waiting for one command or one core call at a time.
 */
#pragma once

#include "server/base/bytes.h"
#include "server/manager/controllers/controller.h"
#include "server/manager/manager_options.h"

/* Return the interval between evaluations, which the core should also use for counting
 * reservations; 0 if no command is configured. */
unsigned capacity_scaler_interval_ms(const struct manager_options *options);

/* Borrows `options` until the controller is freed. */
struct controller *capacity_scaler_new(const struct manager_options *options);

/* Append lines for /metrics. Thread-safe; accepts NULL. */
void capacity_scaler_print(struct controller *controller, struct buffer *out);
