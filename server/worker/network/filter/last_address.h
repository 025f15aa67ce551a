/*
 * Prevents an address from being reused soon, because other workers attribute it to its previous
 * task until the map says otherwise.
 *
 * The host-local plugin assigns the address after the last one that it assigned. It stores that in
 * the worker network's directory, which disappears on a reboot or with the worker's last task. So
 * DIR/last-address holds a copy.
 */
#pragma once

#include "proto/supervise.pb-c.h"
#include "server/worker/network/network_subnet.h"

/* Call before addresses are assigned. `net` must be locked. */
int last_address_restore(const struct worker_net *net);

/* Call when a task has its addresses. Errors are ignored, so a full disk does not prevent the task
 * from starting. */
void last_address_save(const struct worker_net *net, const Supervise__Network *network);
