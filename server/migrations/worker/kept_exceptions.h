/*
 * Finds the traffic on a worker of 0.4.0 that a later version would stop, so that its upgrade can
 * keep it (kept_access.h, server/worker/network/exceptions.h). Calls block.
 */
#pragma once

#include <stdbool.h>

#include "server/model/doctor/findings.h"

/* Return the exceptions that the worker in `dir` needs, or NULL. `has_groups`: it has security
 * groups of its own. `balancer` is that setting, or NULL. The caller frees the result. */
char *exceptions_in_use(const char *dir, bool has_groups, const char *balancer);

/* Report the tasks that now call an NFS server in a way that their successors may not. */
void inspect_nfs_callers(const char *dir, Operator__Inspection *inspection);
