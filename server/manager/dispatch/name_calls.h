/*
 * Handles the Resolve call, with which workers forward their containers' DNS queries. Any manager
 * answers from its own tables. Runs on the worker RPC thread.
 */
#pragma once

#include "server/net/grpc/grpc_server.h"
#include "storage/env/env.h"

struct live_managers;
struct unreachable;
struct name_calls;

/* Borrows all arguments. `managers` may be NULL. */
struct name_calls *name_calls_new(uv_loop_t *loop, struct env *env, struct live_managers *managers,
                                  struct unreachable *unreachable);
void name_calls_free(struct name_calls *calls);

/* Takes ownership of `call`, unless the path is for another handler, in which case it returns
 * false. */
bool name_calls_handle(struct name_calls *calls, struct grpc_call *call, const char *path,
                       struct bytes message);
