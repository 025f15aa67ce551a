/*
 * Records calls in the audit trail: every response to a mutating call, including refusals.
 *
 * A record is started once the caller is authenticated (authorize.h). Unauthenticated calls are
 * only counted in /metrics, so that nobody without a key can push other records out.
 */
#pragma once

#include "server/manager/http/http_internal.h"

/* Return whether calls of the exchange's operation are audited. */
bool is_recorded(const struct http_exchange *exchange);

/* Call this before the response is queued. `error` is NULL if the call succeeded. */
void record_answer(struct http_exchange *exchange, const char *error, const char *message);
