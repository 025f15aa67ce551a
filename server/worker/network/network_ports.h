/*
 * Assigns host ports to the port mappings of a task.
 */
#pragma once

#include "server/worker/network/network.h"
#include "server/worker/network/public/public_record.h"

enum network_ports_outcome {
    PORTS_REFUSED = 1,
};

/* Add bindings to the network's containers, with the host ports that the mappings specify, or else
 * free ones. `others` are the networks of the worker's other tasks. Ports that those tasks have
 * borrowed in `lent` (which may be NULL) are never chosen, but may be specified. On PORTS_REFUSED
 * the caller frees *out_problem. */
int network_ports_bind(const struct network_request *request, Supervise__Network *const *others,
                       size_t other_count, const struct public_records *lent,
                       Supervise__Network *out, char **out_problem);

/* Return whether the task has any of the `count` ports from `first` on at the worker's address. */
bool network_has_ports(const Supervise__Network *network, uint32_t first, uint32_t count, bool udp);
bool public_has_ports(const Supervise__Public *public, uint32_t first, uint32_t count, bool udp);
