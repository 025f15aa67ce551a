/*
 * Gives workers credentials of their tasks' roles: the call /worker.Dispatcher/Credentials. Nothing
 * is written for them, so they cost Raft nothing.
 */
#pragma once

#include "server/manager/core/call.h"
#include "server/net/grpc/grpc_server.h"
#include "storage/env/env.h"

/* Answer a call, for a task that runs on the calling worker. Takes call. */
void task_credentials_called(const struct core_door *door, struct env *env, struct grpc_call *call,
                             struct bytes message);
