/*
 * Deletes the conntrack entries that tie a virtual address to a task that has left it. Uses netlink
 * because it runs for every task of a worker, where the conntrack program would be too slow.
 */
#pragma once

#include "server/worker/network/virtual/virtual_rules.h"

/* Delete the stale flows in this thread's network namespace. */
int virtual_flows_prune(const struct virtual_client *client);
