/*
 * The agent's side of exclusive tasks' leases (docs/dev/leases.md): decides when to renew them,
 * builds the request, and passes the grants to the runtime. Does no I/O itself.
 *
 * A task stays listed after it has stopped, until the leader refuses its lease or the agent forgets
 * it, because the leader believes only the holder's report.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/lease.pb-c.h"
#include "server/base/scope.h"
#include "server/worker/runtime/runtime.h"

struct renewals;

/* Called for a task that the leader will not let run. Borrows `task_id`. */
typedef void renewals_refused_fn(void *context, const char *task_id);

/* Borrows `runtime` until renewals_free(). */
struct renewals *renewals_new(struct runtime *runtime, renewals_refused_fn *refused, void *context);
void renewals_free(struct renewals *renewals);

/* Add a new or adopted task. Does nothing if it is not exclusive. */
void renewals_add(struct renewals *renewals, const Worker__Assignment *assignment);
void renewals_remove(struct renewals *renewals, const char *task_id);

/* Return when the next request is due on the steady clock, or UINT64_MAX if there is no lease. */
uint64_t renewals_due_ms(const struct renewals *renewals);

/* Return the claims for a request that is about to be sent, which replaces any earlier one. They
 * are valid until the next call of any of these functions. */
Lease__Claim **renewals_begin(struct renewals *renewals, uint64_t steady_ms, size_t *out_count);

/* Handle the response to the last request. Its outcome and term must have been checked. */
void renewals_finish(struct renewals *renewals, const Lease__RenewResponse *response);

SCOPED(struct renewals *, renewals_free);
