/*
 * Lets a task protect itself from being stopped (ECS's agent API): its worker calls, and the core
 * makes the same change as for a user's UpdateTaskProtection.
 */
#pragma once

#include <uv.h>

#include "server/manager/core/core.h"
#include "server/net/grpc/grpc_server.h"

struct ask_protect;

/* Gives. */
struct ask_protect *ask_protect_new(uv_loop_t *loop, struct core *core, struct env *env);

/* Answer the worker's call /worker.Dispatcher/Protect. Takes call. */
void ask_protect_called(struct ask_protect *protect, struct grpc_call *call, struct bytes message);

/* Takes protect, after core_stop(), which has ended every change. The loop calls `closed` at the
 * end. */
void ask_protect_close(struct ask_protect *protect, void (*closed)(void *context), void *context);
