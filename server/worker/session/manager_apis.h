/*
 * Blocks tasks from reaching the managers' APIs, whose addresses arrive in the managers' responses
 * (network_block_addresses() in network.h).
 */
#pragma once

#include <uv.h>

#include "server/worker/session/manager_link.h"

/* Check a response for new addresses. If there are any, update the packet filter in the loop's
 * thread pool; errors are logged. Copies the arguments. */
void manager_apis_update(uv_loop_t *loop, const char *dir, const struct manager_reply *reply);
