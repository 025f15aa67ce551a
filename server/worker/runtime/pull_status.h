/*
 * Reports image pull progress in the reason of a task's PENDING containers. Pulls of a few seconds
 * are not reported, and longer ones at growing intervals, so that a thousand waiting tasks do not
 * burden the managers.
 */
#pragma once

#include <uv.h>

#include "server/base/list.h"

struct pull_status;

/* `dir` is the worker's directory and `tasks` a list of struct supervised. Borrows both until
 * pull_status_close(). The caller closes the result. */
struct pull_status *pull_status_open(uv_loop_t *loop, const char *dir, struct list *tasks);

/* Call when a task was added. */
void pull_status_start_polling(struct pull_status *pull_status);

/* Close `pull_status`, which a later loop iteration frees. Accepts NULL. */
void pull_status_close(struct pull_status *pull_status);
