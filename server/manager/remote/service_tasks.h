/*
 * Lists a service's tasks for `cais logs`, which follows all of them: the tasks that have not
 * stopped, and why others have failed recently.
 */
#pragma once

#include "proto/ask.pb-c.h"
#include "storage/env/env.h"

enum remote_tasks_outcome {
    REMOTE_TASKS_NONE = 1, /* Not about a service with tasks; use remote_find() instead. */
};

/* The caller frees *out. Return 0, REMOTE_TASKS_NONE or -errno. */
int remote_tasks(struct env *env, const Ask__Question *question, Ask__Tasks **out);
