/*
 * Listeners at floating addresses, and at the address that load balancer nodes share.
 */
#pragma once

#include <stdbool.h>

#include "proto/network.pb-c.h"

/* If the node's listener is at such an address, return the same listener at the node's own address.
 * Otherwise, and if the map lacks its port, return NULL. The result points into `node`. */
const Network__Listener *node_own_listener(const Network__Node *node,
                                           const Network__Listener *listener);

bool layout_has_shared_listeners(const Network__Layout *layout);
