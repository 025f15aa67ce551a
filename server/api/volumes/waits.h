/*
 * Describes the tasks that are tied to a worker where they cannot run or stay (state.Wait).
 */
#pragma once

#include "server/api/render.h"

/* Get a sentence that says what the task waits for, and what to do. Without `is_exact` it assumes a
 * backup and names no copy, as events did before LEVEL_EXACT_WAITS. The caller frees *out. */
int wait_text(struct txn *txn, const State__Service *service, const State__Wait *wait,
              bool is_exact, char **out);

/* Return a static name such as "worker_lost". */
const char *wait_reason_name(State__WaitReason reason);

int render_list_waits(struct render *render);
