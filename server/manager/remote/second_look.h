/*
 * Calls that a task makes through its worker, and that may come before this thread sees the task:
 * a worker is told to start it from the core's open transaction (core/core_commit.c, S2 and S3).
 *
 * Such a call is kept until the tables show all that the cluster has decided, and is answered then.
 */
#pragma once

#include <stdbool.h>
#include <uv.h>

#include "server/manager/core/core.h"
#include "server/net/grpc/grpc_server.h"

struct second_looks;

/* Answers from the tables, and takes call. False, unless is_last: they do not show its task, and
 * the call was not taken. */
typedef bool task_call(void *context, struct grpc_call *call, struct bytes message, bool is_last);

/* Gives. */
struct second_looks *second_looks_new(uv_loop_t *loop, struct core *core);

/* Have a call answered, at once or at a second look. Takes call; copies message. */
void second_looks_answer(struct second_looks *looks, task_call *answer, void *context,
                         struct grpc_call *call, struct bytes message);

/* Takes looks, after core_stop(). Calls that wait fail. The loop calls `closed` at the end. */
void second_looks_close(struct second_looks *looks, void (*closed)(void *context), void *context);
