/*
 * Serves workers' long-polling Impair calls (proto/impair.proto). A call is answered when the
 * worker's orders change, or after a timeout. Any manager that knows a leader answers from its own
 * tables. New outcomes are written to the log.
 *
 * Everything runs on the worker RPC thread, using read transactions.
 */
#pragma once

#include <stdbool.h>
#include <uv.h>

#include "server/base/bytes.h"
#include "server/consensus/core/call.h"
#include "server/net/grpc/grpc_server.h"
#include "storage/env/env.h"

struct impair_calls;

/* Borrows `core` and `env` (read only) until impair_calls_close(). */
struct impair_calls *impair_calls_open(uv_loop_t *loop, struct core *core, struct env *env);

/* Return false if `path` belongs to another handler. Otherwise takes ownership of `call`. */
bool impair_calls_handle(struct impair_calls *calls, struct grpc_call *call, const char *path,
                         struct bytes message);

/* Report that the tables or the leader have changed. */
void impair_calls_notify(struct impair_calls *calls);

/* Fail every call and free `calls`. The loop must run until it is freed. Accepts NULL. */
void impair_calls_close(struct impair_calls *calls);
