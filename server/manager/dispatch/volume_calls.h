/*
 * Serves workers' long-polling SyncVolumes calls (proto/volume.proto, docs/dev/volumes.md), on the
 * leader.
 *
 * A call that reports something is answered once that is stored. It becomes a Raft command only if
 * it has results, or an inventory that differs from the tables. Any other call waits until the
 * worker's copies or orders change.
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

struct volume_calls;

/* Borrows `core` and `env` (read only) until volume_calls_close(). */
struct volume_calls *volume_calls_open(uv_loop_t *loop, struct core *core, struct env *env);

/* Return false if `path` belongs to another handler. Otherwise takes ownership of `call`. */
bool volume_calls_handle(struct volume_calls *calls, struct grpc_call *call, const char *path,
                         struct bytes message);

/* Report that the tables or the leader have changed. */
void volume_calls_notify(struct volume_calls *calls);

/* Fail every call and free `calls`. The loop must run until it is freed. Accepts NULL. */
void volume_calls_close(struct volume_calls *calls);
