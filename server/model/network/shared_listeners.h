/*
 * Listeners at an address that several load balancer nodes share. The overlay does not lead there,
 * so the tasks of a worker that uses it arrive with their machine's address.
 */
#pragma once

#include "proto/network.pb-c.h"

/* Return such a listener whose security groups admit some tasks as tasks, and not everyone, or
 * NULL. The result points into `layout`. */
const Network__Listener *layout_shared_listener_for_tasks(const Network__Layout *layout);
