/*
 * Rewrites the worker's own nftables table (network_rules.h) when the machine's listeners have
 * changed, or when the table has been removed, as happens when a firewall is reloaded. Also
 * restores the table of ip_forwarding.h.
 */
#pragma once

#include "server/worker/network/map/map_watch.h"

/* Copies `dir`, the worker's directory. */
struct map_reconciler network_reconciler(const char *dir);
