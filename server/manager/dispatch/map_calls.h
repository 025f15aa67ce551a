/*
 * The Watch calls that workers keep waiting at their leader (proto/network.proto): answered when
 * the map of the network has changed (map_pace.h), or after a while. What a worker says of itself
 * goes into the log if it is news.
 *
 * All of it happens on the worker RPC's thread, by read transactions.
 */
#pragma once

#include <stdbool.h>
#include <uv.h>

#include "proto/base/bytes.h"
#include "server/manager/core/core.h"
#include "server/net/grpc/grpc_server.h"

struct map_calls;

/* Borrows core and env, which is only read, until map_calls_close(). */
struct map_calls *map_calls_open(uv_loop_t *loop, struct core *core, struct env *env);

/* Handle a worker's call. False: it is for somebody else. Takes call on true. */
bool map_calls_called(struct map_calls *calls, struct grpc_call *call, const char *path,
                      struct bytes message);

/* Fail every call. Takes calls; the loop has to run until it is freed. NULL is fine. */
void map_calls_close(struct map_calls *calls);
