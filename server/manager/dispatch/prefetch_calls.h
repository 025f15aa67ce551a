/*
 * Answers a worker's Prefetch: which services it could be given tasks of, and what it needs to pull
 * the images of one of them. The worker's side is server/worker/images/prefetch.h.
 */
#pragma once

#include "server/manager/dispatch/dispatch.h"

/* Respond to the call, unless this fails. Reads at most one task definition. */
int prefetch_calls_answer(struct dispatch *dispatch, uint64_t worker_seq, struct rpc *rpc);
