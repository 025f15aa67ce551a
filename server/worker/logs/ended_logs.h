/*
 * Limits the logs of ended tasks in DIR/ended/ID (task_dir.h). The oldest are removed first.
 */
#pragma once

#include <stdint.h>

enum { ENDED_KEPT = 100 }; /* Tasks. */

/* Remove the logs of all but the last ENDED_KEPT tasks, and those beyond `max_bytes` of disk space
 * (0 for no limit). The limit is lower if the logs would take more space than they leave free. The
 * last task's logs are kept unless they exceed both limits. Return 0 or -errno. */
int ended_prune(const char *dir, uint64_t max_bytes);
