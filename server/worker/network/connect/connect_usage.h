/*
 * Reads the counters of a task's Service Connect proxy.
 */
#pragma once

#include "proto/worker.pb-c.h"

/* Query the proxy of the task in `task_path`. Return NULL if there is none or it did not respond
 * promptly. May block briefly. The caller frees the result. */
Worker__ProxyUsage *connect_usage_query(const char *task_path);

/* Parse HAProxy's response to `show stat` and `show info`. Return NULL if it is incomplete. The
 * caller frees the result. */
Worker__ProxyUsage *connect_usage_read(const char *text);
