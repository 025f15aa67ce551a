/*
 * Lists a service's tasks for `cais logs`, which follows all of them: the tasks that have not
 * stopped, and why others have failed recently.
 */
#pragma once

#include "proto/ask.pb-c.h"
#include "storage/env/env.h"

enum ask_tasks_outcome {
    ASK_TASKS_NONE = 1, /* Not about a service with tasks; use ask_find() instead. */
};

/* The caller frees *out. Return 0, ASK_TASKS_NONE or -errno. */
int ask_tasks(struct env *env, const Ask__Question *question, Ask__Tasks **out);
