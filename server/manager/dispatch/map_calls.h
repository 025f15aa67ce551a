/*
 * The long-polling Watch calls from workers to the leader (proto/network.proto). A call is answered
 * when the network map has changed (map_pace.h), or after a timeout. A worker's report about itself
 * goes into the log if it has changed. Calls for a part of the map go on to map_part_calls.h.
 *
 * Everything runs on the worker RPC thread, using read transactions.
 */
#pragma once

#include <stdbool.h>
#include <uv.h>

#include "server/base/bytes.h"
#include "server/consensus/core/core.h"
#include "server/net/grpc/grpc_server.h"

struct map_calls;

/* Borrows `core` and `env`, which is only read, until map_calls_close(). */
struct map_calls *map_calls_open(uv_loop_t *loop, struct core *core, struct env *env);

/* Handle a worker's call and take ownership of it. Returns false, without taking it, if the call is
 * for another handler. */
bool map_calls_handle(struct map_calls *calls, struct grpc_call *call, const char *path,
                      struct bytes message);

/* Report that the tables or the leader have changed. */
void map_calls_notify(struct map_calls *calls);

/* Fail every call and free `calls`; the loop must keep running until that is done. Accepts NULL. */
void map_calls_close(struct map_calls *calls);
