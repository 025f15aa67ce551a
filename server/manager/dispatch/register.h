/*
 * Registration of workers: proposes a command, and responds once it is applied. A worker that
 * reconnects to a new leader is already in the tables, and needs no log entry.
 */
#pragma once

#include "server/manager/dispatch/dispatch.h"

#define DISPATCH_REMOVED "this worker was removed: give it an empty directory and join again"

/* Answer this Register, immediately or once its command is applied. Call within a turn. Takes
 * ownership of `rpc`. */
int dispatch_register(struct dispatch *dispatch, struct rpc *rpc);

/* Set *out to the worker that a call names, which the caller frees, or to NULL if it is unknown.
 * Also sets rpc->is_removed. */
int dispatch_find_caller(struct dispatch *dispatch, struct rpc *rpc, const char *worker_id,
                         State__Worker **out);

/* Answer this Certify, which comes before a worker's first Register (worker_certificates.c). */
int dispatch_certify(struct dispatch *dispatch, struct rpc *rpc);
