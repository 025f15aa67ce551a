/*
 * The veth pair between a task's network namespace and its worker's bridge.
 *
 * The host's end has the lowest free name of the form "vethcais7". Names must repeat, because
 * programs such as keepalived remember each one that they have seen, and would grow with every
 * task.
 */
#pragma once

#include <stdint.h>

#include "server/worker/network/network_subnet.h"

/* Create the worker's bridge if necessary, and connect the namespace to it: eth0 gets `address`, in
 * host byte order, and a default route. Returns when packets can pass. The caller frees *out_mac,
 * which is eth0's. The pair disappears with the namespace, also after a failure. */
int veth_connect(const struct worker_net *net, const char *netns_path, uint32_t address,
                 char **out_mac);
