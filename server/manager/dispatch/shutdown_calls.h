/*
 * Responds to a worker's Shutdown (proto/shutdown.proto). A worker can drain only itself, and can
 * end only such a drain. The worker's side is server/worker/shutdown.h.
 */
#pragma once

#include "server/consensus/core/call.h"
#include "server/manager/remote/usage.h"
#include "server/net/grpc/grpc_server.h"
#include "storage/env/env.h"

/* Call on the RPC thread. Takes ownership of `call`. `usages` may be NULL. */
void shutdown_calls_handle(const struct core_handle *handle, struct env *env, struct usages *usages,
                           struct grpc_call *call, struct bytes message);
