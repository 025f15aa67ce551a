/*
 * IPv6 for the awsvpc tasks that request it. The addresses of a task and its gateway are derived
 * from their IPv4 addresses (ipv6_of_task()), so they are unique and skip duplicate address
 * detection.
 *
 * A bridge has IPv6 enabled only while such a task is attached to it.
 */
#pragma once

#include <stdbool.h>

#include "proto/state.pb-c.h"
#include "server/worker/network/network_subnet.h"

enum {
    IPV6_PLACE_PREFIX = 96 + WORKER_NET_PREFIX,
};

/* Return whether the kernel supports IPv6, and whether IPv6 is also enabled. */
bool ipv6_is_supported(void);
bool ipv6_is_enabled(void);

/* Ignore router advertisements and redirects in this thread's new network namespace. */
int ipv6_ignore_router_adverts(void);

/* Add the IPv6 address and a default route in the namespace at `namespace_path`, and record the
 * address in `interface`. */
int ipv6_configure_task(const char *namespace_path, State__NetworkInterface *interface);

/* Enable or disable IPv6 on the worker's bridge, if it exists. `net` must be locked. Enabling
 * requires the bridge's rules (ipv6_rules.h), and leaves IPv6 forwarding on for the host. */
int ipv6_set_enabled(const struct worker_net *net, bool on);
