/*
 * What a worker reports about the traffic that the overlay is to carry (network.Host).
 */
#pragma once

#include "server/worker/network/routes/route_plan.h"

/* Return whether this machine has a replicated pool whose filter admits only the overlay. */
bool overlay_is_needed_by_pool(void);

/* Return whether it has one with the filter of 0.4.0, which also admits plain text. */
bool overlay_is_optional_for_pool(void);

/* Return the ports at which other machines must use the overlay: the tasks' `fixed` ports, the
 * dynamic ones, and those of a replicated pool. The caller frees the result. */
struct port_ranges overlay_ports(const struct port_ranges *fixed);

/* Replace the ports of `host`. */
void overlay_report_ports(const struct port_ranges *ports, Network__Host *host);

/* Return whether no call would fail if all routes of `plan` used the overlay. Blocks. */
bool overlay_is_ready(const struct route_plan *plan);
